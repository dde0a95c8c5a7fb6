// The dialog in which a rule is written.
import { formDialog } from '../lib/dialog.js';
import { h } from '../lib/dom.js';
import { addressField, checkbox, field, fieldError, fieldRow, select } from '../lib/form.js';
import { folderChoices, folderName, storedFolderName } from '../lib/format.js';
import { t } from '../lib/texts.js';
import { muted } from '../lib/ui.js';

/** @typedef {{name: string, from?: string, from_is?: string, to?: string, to_is?: string, subject?: string, list?: string, any: boolean,
 *   folder?: string, folder_missing: boolean, trash: boolean, read: boolean, flag: boolean, forward?: string, enabled: boolean}} Rule */
/** @typedef {(name: string, body: object) => Promise<unknown>} Store */

export const CONDITIONS = /** @type {const} */ (['from', 'from_is', 'to', 'to_is', 'subject', 'list']);
// No folder's name begins with a slash.
const TRASH = '/trash';
const NEW = '/new';

/** The choice of a folder, and the name of a new one. A folder that is gone is offered as new. @param {Rule | null} rule @param {string[]} folders */
function folderFields(rule, folders) {
  const unknown = rule?.folder && !folders.includes(rule.folder) ? rule.folder : '';
  const value = (rule?.trash && TRASH) || (unknown && NEW) || rule?.folder;
  const name = field('folder', t('rules.new_folder_name'), { value: folderName(unknown), dir: 'auto' });
  name.hidden = value !== NEW;
  const own = folderChoices(folders).filter(([f]) => f.toLowerCase() !== 'trash' || f === value);
  return fieldRow(select('move', t('rules.move'), [['', t('rules.stay')], [NEW, t('rules.new_folder')], ...own, [TRASH, t('rules.trash')]],
    { value, onchange: ({ target }) => { name.hidden = target.value !== NEW; } }), name);
}

/** @param {import('../lib/form.js').Values} values @param {string[]} folders */
function bodyOf(values, folders) {
  const move = values.raw('move');
  const folder = move === NEW ? storedFolderName(values.text('folder'), folders) : move;
  const actions = { folder: move === TRASH ? '' : folder, trash: move === TRASH, read: values.flag('read'), flag: values.flag('flag'), forward: values.text('forward') };
  if (!values.text('name')) throw fieldError('name', t('rules.needs_name'));
  if (!CONDITIONS.some((key) => values.text(key))) throw fieldError('from', t('rules.needs_condition'));
  if (move === NEW && !folder) throw fieldError('folder', t('rules.needs_name'));
  if (!Object.values(actions).some(Boolean)) throw fieldError('move', t('rules.needs_action'));
  return { ...Object.fromEntries(CONDITIONS.map((key) => [key, values.text(key)])), any: values.flag('any'), ...actions, create: move === NEW };
}

/** @param {Rule | null} rule null for a new one @param {string[]} folders @param {Store} store */
export function ruleDialog(rule, folders, store) {
  formDialog({
    title: rule ? t('rules.edit_title') : t('rules.add_title'), submit: t('rules.save'), message: t('rules.saved'),
    save: async (values) => store(values.text('name'), bodyOf(values, folders)),
  },
  field('name', t('common.name'), { value: rule?.name, required: true, dir: 'auto', autocapitalize: 'sentences' }),
  h('fieldset', { class: 'stack rule-part' }, h('legend', {}, t('rules.when')),
    fieldRow(CONDITIONS.map((key) => field(key, t(`rules.field.${key}`), { value: rule?.[key], dir: 'auto' }))),
    muted(t('rules.conditions_hint')),
    checkbox('any', t('rules.any'), Boolean(rule?.any))),
  h('fieldset', { class: 'stack rule-part' }, h('legend', {}, t('rules.then')),
    folderFields(rule, folders),
    fieldRow(checkbox('read', t('rules.read'), Boolean(rule?.read)), checkbox('flag', t('rules.flag'), Boolean(rule?.flag))),
    addressField('forward', t('rules.forward'), { value: rule?.forward, required: false })));
}
