// Keeps what was entered into a screen's forms from being lost without a word.
import { button } from './actions.js';
import { dialog } from './dialog.js';
import { h, texts } from './dom.js';
import { t } from './texts.js';
import { row } from './ui.js';

/** `form` of form.js gives a form this class. A form that is being saved does not count. */
const unsavedForms = () => [...document.querySelectorAll('#app form.unsaved')].filter((form) => !form.querySelector('[aria-busy]'));

export const hasUnsaved = () => unsavedForms().length > 0;

/** Asks first if a form has unsaved changes. @returns {Promise<boolean>} */
export async function mayLeave() {
  if (!hasUnsaved()) return true;
  const titles = unsavedForms().flatMap((form) => form.closest('.card')?.querySelector('h2')?.textContent ?? []);
  let leaves = false;
  const question = dialog(t('form.leave_question'), (close) => [
    h('p', {}, t('form.leave_effect')),
    titles.length > 0 && h('p', {}, h('strong', {}, texts(titles))),
    row(button(t('form.stay'), close, { kind: 'primary', reads: true }), button(t('form.leave'), () => {
      leaves = true;
      close();
    }, { kind: 'danger', reads: true })),
  ]);
  await new Promise((resolve) => { question.addEventListener('close', resolve); });
  return leaves;
}
