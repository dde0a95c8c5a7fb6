// Buttons, and the short messages that say what came of pressing one.
import { ApiError } from './api.js';
import { h, text } from './dom.js';
import { icon } from './icons.js';
import { said } from './server_texts.js';
import { whyLocked } from './session.js';
import { t } from './texts.js';

/** @typedef {import('./dom.js').Child} Child */

const TOAST_MS = { ok: 5000, info: 8000, warn: 12000, bad: 12000 };

/** @param {unknown} error */
export function messageOf(error) {
  return error instanceof Error ? error.message : String(error);
}

/** @param {unknown} error */
export function errorText(error) {
  return error instanceof ApiError && error.detail ? said(error.detail, error.coded) : text(messageOf(error));
}

/** Shows a message for some seconds, which screen readers read out. @param {Child} message @param {keyof typeof TOAST_MS} [tone] */
export function toast(message, tone = 'ok') {
  const element = h('div', { class: `toast ${tone}` }, icon(tone), h('div', {}, message));
  toastPlace().append(element);
  setTimeout(() => element.remove(), TOAST_MS[tone]);
}

/** An open dialog hides the rest of the page, so it has a place of its own. */
export function toastPlace() {
  return document.querySelector('dialog[open] .toasts') ?? /** @type {HTMLElement} */ (document.getElementById('toasts'));
}

/** Runs the work unless the element is busy already, and shows it as busy meanwhile. @param {Element} element @param {() => unknown} work */
export async function whileBusy(element, work) {
  if (element.hasAttribute('aria-busy')) return;
  element.setAttribute('aria-busy', 'true');
  try {
    await work();
  } finally {
    element.removeAttribute('aria-busy');
  }
}

/**
 * For what follows a request. It is left out if the user has gone to another screen meanwhile.
 * @template {unknown[]} A @param {(...args: A) => unknown} work @returns {(...args: A) => unknown}
 */
export function onThisScreen(work) {
  const { hash } = location;
  return (...args) => location.hash === hash && work(...args);
}

/**
 * @typedef {object} ButtonOptions
 * @property {import('./icons.js').IconName} [icon]
 * @property {'primary' | 'danger' | 'quiet'} [kind]
 * @property {string} [name] what screen readers say, where the label is not enough: "Remove info@example.org"
 * @property {boolean} [reads] it changes nothing on the server, so it also works for read-only and suspended callers
 */

/** If the action fails, a toast says why. @param {Child} label @param {() => unknown} action @param {ButtonOptions} [options] */
export function button(label, action, { icon: symbol, kind, name, reads } = {}) {
  const locked = reads ? '' : whyLocked();
  /** @type {HTMLButtonElement} */
  const element = h('button', {
    type: 'button',
    class: `button ${kind ?? ''}`,
    'aria-label': name,
    'aria-disabled': locked !== '' && 'true',
    title: locked || (!label && name),
    onclick: () => (locked ? toast(locked, 'info') : whileBusy(element, action).catch((error) => toast(errorText(error), 'bad'))),
  }, symbol && icon(symbol), label && h('span', {}, label));
  return element;
}

/** @param {string} value */
export async function copy(value) {
  // Browsers have the clipboard only with HTTPS and on loopback.
  if (!navigator.clipboard) throw new Error(t('ui.cannot_copy'));
  await navigator.clipboard.writeText(value);
  toast(t('ui.copied'));
}

/** A value in a fixed-width font, with a button that copies it. @param {string} value @param {string} name of the button, for screen readers: "Copy the key" */
export function copyable(value, name) {
  return h('span', { class: 'copyable' },
    h('code', {}, value),
    button('', () => copy(value), { icon: 'copy', kind: 'quiet', name, reads: true }));
}
