// A part of a screen that loads by itself, and can be loaded again.
import { button, errorText } from './actions.js';
import { fill, h } from './dom.js';
import { t } from './texts.js';
import { notice, stack } from './ui.js';

/** @typedef {import('./dom.js').Child} Child */
/** @typedef {HTMLElement & {reload: () => Promise<void>}} Live */

export function loading() {
  return h('div', { class: 'loading' }, h('span', { class: 'hidden' }, t('ui.loading')), h('i'), h('i'), h('i'));
}

/** @param {unknown} error @param {() => unknown} again */
export function failure(error, again) {
  return notice('bad', stack(h('p', {}, errorText(error)), h('div', {}, button(t('common.try_again'), again, { reads: true }))));
}

/** Replaces the children. If one had the focus, the new control of the same name gets it. @param {HTMLElement} element @param {Child} content */
export function refill(element, content) {
  /** @param {Element} control */
  const nameOf = (control) => control.getAttribute('aria-label') ?? control.getAttribute('name') ?? control.textContent;
  const focused = document.activeElement;
  const hadFocus = focused !== null && element.contains(focused);
  fill(element, content);
  if (!hadFocus) return;
  const controls = /** @type {NodeListOf<HTMLElement>} */ (element.querySelectorAll('a, button, input, select, textarea, summary'));
  ([...controls].find((control) => nameOf(control) === nameOf(focused)) ?? element).focus({ preventScroll: true });
}

/** Whether new content would disturb the reader, or not be seen. @param {HTMLElement} element */
function shouldWait(element) {
  const selection = getSelection();
  const selecting = selection !== null && !selection.isCollapsed && element.contains(selection.anchorNode);
  // A row must not move away from under the pointer, nor a plot's slider jump back.
  const inUse = element.querySelector('td button:hover, input:focus') !== null;
  return document.hidden || selecting || inUse || document.querySelector('dialog[open]') !== null;
}

/**
 * Shows what `render` gives, a placeholder until then, and an error if it fails. Of several loads the last one counts.
 * @param {() => Promise<Child>} render
 * @param {{every?: number}} [options] every: seconds after which it loads again, while it is on the screen
 * @returns {Live}
 */
export function live(render, { every } = {}) {
  const element = h('div', { class: 'live', tabindex: -1 }, loading());
  let turn = 0;
  let timer = 0;
  function later() {
    if (every) timer = setTimeout(() => element.isConnected && (shouldWait(element) ? later() : load(true)), every * 1000);
  }
  const reload = () => load(false);
  /** @param {boolean} periodic The result is then discarded if the reader has begun to use the element meanwhile. */
  async function load(periodic) {
    const mine = ++turn;
    clearTimeout(timer);
    element.setAttribute('aria-busy', 'true');
    const content = await render().catch((error) => failure(error, reload));
    if (mine !== turn) return;
    element.removeAttribute('aria-busy');
    if (!periodic || !shouldWait(element)) refill(element, content);
    later();
  }
  // The caller has the element before `render` runs, so that it may refer to it.
  queueMicrotask(reload);
  return Object.assign(element, { reload });
}
