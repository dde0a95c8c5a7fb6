// Modal dialogs. The browser keeps the focus inside, closes them on Escape, and gives the focus back.
import { button, copyable, errorText, onThisScreen, toast } from './actions.js';
import { h, newId } from './dom.js';
import { form } from './form.js';
import { t } from './texts.js';
import { notice, row } from './ui.js';

/** @typedef {import('./dom.js').Child} Child */

/** @param {Child} title @param {(close: () => void) => Child} content */
export function dialog(title, content) {
  const id = newId();
  const toasts = h('div', { class: 'toasts', role: 'status' });
  function onclose() {
    document.getElementById('toasts')?.append(...toasts.children); // they tell what its last request has done
    element.remove();
  }
  /** @type {HTMLDialogElement} */
  const element = h('dialog', { 'aria-labelledby': id, onclose });
  element.append(h('div', { class: 'stack' }, h('h2', { id }, title), content(() => element.close())), toasts);
  document.body.append(element);
  element.showModal();
  return element;
}

/**
 * A form that closes when `save` has succeeded. Then `done` gets what that returned, and `message` is shown.
 * @template T
 * @param {object} options
 * @param {Child} options.title
 * @param {string} options.submit
 * @param {(values: import('./form.js').Values) => Promise<T>} options.save
 * @param {(result: T) => unknown} [options.done]
 * @param {(result: T) => HTMLDialogElement | null} [options.reveal] shows what would be lost otherwise, also on another screen. `done` waits until that is closed
 * @param {Child} [options.message]
 * @param {boolean} [options.danger]
 * @param {...Child} fields or, to ask for a confirmation, a sentence about what will happen
 * @returns {void}
 */
export function formDialog({ title, submit, save, done, reveal, message, danger }, ...fields) {
  const after = done && onThisScreen(done);
  const cancel = button(t('common.cancel'), () => element.close(), { reads: true });
  /** @type {HTMLDialogElement} */
  const element = dialog(title, (close) => form({
    submit,
    danger,
    buttons: cancel,
    async save(values) {
      // A request that is under way cannot be cancelled. If the dialog is closed meanwhile, a toast has the error.
      cancel.textContent = t('common.close');
      const result = await Promise.resolve(values).then(save).catch((error) => {
        cancel.textContent = t('common.cancel');
        if (!element.open) toast(errorText(error), 'bad');
        throw error;
      });
      close();
      const revealed = reveal?.(result);
      if (message) toast(message);
      if (revealed) await new Promise((resolve) => { revealed.addEventListener('close', resolve); });
      await after?.(result);
    },
  }, ...fields));
  // Enter must not destroy anything by accident.
  if (danger && !element.querySelector('input')) cancel.focus();
}

/** Shows a password or token that the server does not keep. @param {Child} title @param {string} secret @param {Child} explanation */
export function secretDialog(title, secret, explanation) {
  return dialog(title, (close) => [
    h('p', {}, explanation),
    h('div', { class: 'secret' }, copyable(secret, t('common.copy_it'))),
    notice('info', t('ui.shown_once')),
    row(button(t('common.done'), close, { kind: 'primary', reads: true })),
  ]);
}
