// What stands in the place of the console while the server cannot say who is signed in.
import { button } from './lib/actions.js';
import { fill, h } from './lib/dom.js';
import { clock } from './lib/format.js';
import { muted } from './lib/ui.js';
import { plainPage } from './sign_in.js';

const RETRY_MS = 10000;

/** @param {HTMLElement} root @param {() => Promise<void>} again replaces this page, or throws */
export function showOutage(root, again) {
  const tried = h('p', { class: 'muted' });
  let timer = 0;

  function later() {
    fill(tried, `This page tries again by itself. The last try was at ${clock(Date.now() / 1000)}.`);
    clearTimeout(timer);
    timer = setTimeout(retry, RETRY_MS);
  }

  async function retry() {
    clearTimeout(timer);
    if (tried.isConnected) await again().catch(later);
  }

  document.title = 'Not reachable · Pillarbox';
  fill(root, plainPage(
    h('div', { role: 'alert' }, h('h1', {}, 'The service cannot be reached'), muted('The server or your connection is down. This does not sign you out.')),
    tried,
    h('div', {}, button('Try again', retry, { reads: true }))));
  later();
}
