// What stands in the place of the console while the server cannot say who is signed in.
import { button } from './lib/actions.js';
import { setTitle } from './lib/brand.js';
import { fill, h } from './lib/dom.js';
import { clock } from './lib/format.js';
import { t } from './lib/texts.js';
import { muted } from './lib/ui.js';
import { plainPage } from './sign_in.js';

const RETRY_MS = 10000;

/** @param {HTMLElement} root @param {() => Promise<void>} again replaces this page, or throws */
export function showOutage(root, again) {
  const tried = h('p', { class: 'muted' });
  let timer = 0;

  function later() {
    fill(tried, t('outage.tried', { time: clock(Date.now() / 1000) }));
    clearTimeout(timer);
    timer = setTimeout(retry, RETRY_MS);
  }

  async function retry() {
    clearTimeout(timer);
    if (tried.isConnected) await again().catch(later);
  }

  setTitle(t('outage.tab'));
  fill(root, plainPage(
    h('div', { role: 'alert' }, h('h1', {}, t('outage.title')), muted(t('outage.lead'))),
    tried,
    h('div', {}, button(t('common.try_again'), retry, { reads: true }))));
  later();
}
