// Imports users and aliases from a file. The server reads it, first only to say what it would do.
import { button, onThisScreen } from '../lib/actions.js';
import { api } from '../lib/api.js';
import { dialog, formDialog } from '../lib/dialog.js';
import { h, text } from '../lib/dom.js';
import { checkbox, field, form } from '../lib/form.js';
import { number } from '../lib/format.js';
import { codesOf, said } from '../lib/server_texts.js';
import { language, t } from '../lib/texts.js';
import { facts, muted, notice, row } from '../lib/ui.js';
import { readFile } from './import_file.js';
import { invitationsDialog, inviteesPreview } from './import_invitations.js';
import { skipFields, skipsOf } from './import_skip.js';
import { warnings } from './warnings.js';

/** @typedef {{line: number, message: string, message_coded?: import('../lib/server_texts.js').Coded}} Remark */
/** @typedef {import('../lib/dom.js').Child} Child */
/** @typedef {{request: import('./import_skip.js').Skips & {file: string}, guess?: string, result: any}} Checked a request, and the result of its dry run */

const REMARKS_SHOWN = 100;

/** The console's words for the codes of messages that name an option which this form lacks, or names otherwise. @type {Record<string, string>} */
const REWORDED = {
  'import.format_unclear': 'import.no_header',
  'import.no_header': 'import.no_header',
  'import.no_password': 'import.no_password',
  'import.no_unit': 'import.no_unit',
  'import.no_domain': 'import.no_domain',
  'import.unknown_domain': 'import.unknown_domain',
  'import.password_remark': 'import.remark',
  'import.passwords_ignored': 'import.passwords_ignored',
  'import.no_scheme': 'import.no_scheme',
  'import.hash_no_scheme': 'import.no_scheme',
  'import.other_id': 'import.other_id',
  'import.other_staff_id': 'import.other_id',
  'import.differs': 'import.differs',
  'import.local': 'import.local',
};

/** The server quotes the values that come from the file. @param {string} [value] */
const unquoted = (value = '') => value.replace(/^'(.*)'$/s, '$1');

/** @param {Remark} remark */
const isIgnoredColumn = (remark) => remark.message_coded?.code === 'import.ignored';

/** @param {Remark} remark */
function worded({ message, message_coded: coded }) {
  const key = codesOf(coded).map((code) => REWORDED[code]).find(Boolean);
  return key ? text(t(key, { ...coded?.args, value: unquoted(coded?.args.value ?? coded?.args.address) })) : said(message, coded);
}

/** @param {Remark[]} list */
function remarks(list) {
  return h('ul', { class: 'remarks', tabindex: 0 },
    list.slice(0, REMARKS_SHOWN).map((remark) => h('li', {}, remark.line > 0 && h('strong', {}, t('import.line', { line: number(remark.line) }), ' '), worded(remark))),
    list.length > REMARKS_SHOWN && h('li', {}, t('import.more', { count: list.length - REMARKS_SHOWN })));
}

/** @param {Record<string, number>} result @param {string} kind */
function counts(result, kind) {
  return ['added', 'updated', 'unchanged', 'differing', 'removed'].filter((key) => result[`${kind}_${key}`] > 0)
    .map((key) => t(`import.count.${key}`, { count: result[`${kind}_${key}`] })).join(', ') || t('common.none');
}

/** Asks the server what it would do. @param {Omit<Checked, 'result'>} file @returns {Promise<Checked>} */
async function check({ request, guess }) {
  return { request, guess, result: await api.postWithWarnings('/user-imports', { ...request, dry_run: true }) };
}

/** Offers to skip rows and columns, and then checks the file again. @param {Checked} checked @param {() => unknown} done @param {string} title @param {...Child} lead */
function skipDialog({ request, guess, result }, done, title, ...lead) {
  const next = onThisScreen((/** @type {Checked} */ again) => preview(again, done));
  dialog(title, (close) => form({
    submit: t('import.check_again'),
    buttons: button(t('common.close'), close, { reads: true }),
    async save(values) {
      const again = await check({ request: { ...request, ...skipsOf(values, result.columns) }, guess });
      close();
      next(again);
    },
  }, ...lead, skipFields(request, result.columns, result.problems.length > 0)));
}

/** @param {Checked} checked @param {() => unknown} done */
function problemsDialog(checked, done) {
  /** @type {{problems: Remark[], notes: Remark[], columns: unknown[]}} */
  const { problems, notes, columns } = checked.result;
  const count = problems.length;
  const more = notes.some((note) => note.message_coded?.code === 'import.more_problems');
  const lead = [notice('bad', more ? t('import.many_problems', { count }) : t('import.problems', { count })), remarks(problems)];
  if (columns.length > 0 || problems.some(({ line }) => line > 0)) skipDialog(checked, done, t('import.needs_corrections'), lead);
  else dialog(t('import.needs_corrections'), (close) => [...lead, row(button(t('common.close'), close, { reads: true }))]);
}

/** @param {Checked} checked @param {() => unknown} done */
function preview(checked, done) {
  const { request, guess, result } = checked;
  /** @type {{problems: Remark[], notes: Remark[]}} */
  const { problems, notes } = result;
  const hasOthers = Object.entries(result).some(([key, count]) => /^(users|aliases)_/.test(key) && Number(count) > 0);
  if (problems.length > 0 && !(request.skip_bad && hasOthers)) {
    problemsDialog(checked, done);
    return;
  }
  const ignored = notes.filter(isIgnoredColumn).map((note) => unquoted(note.message_coded?.args.name));
  const others = notes.filter((note) => !isIgnoredColumn(note));
  const invitees = result.invitations ?? [];
  /** @param {any} written is missing if another process of the API has run the job, and its result is long */
  function reveal(written) {
    const shown = new Set([...problems, ...notes].map(({ message }) => message));
    const news = [...written?.problems ?? [], ...written?.notes ?? []].filter(({ message }) => !shown.has(message));
    return invitationsDialog(written?.invitations ?? invitees, Boolean(written), news.length > 0 && notice('warn', remarks(news)));
  }
  /** @type {HTMLButtonElement} */
  const skip = button(t('import.skip'), () => {
    skip.closest('dialog')?.close();
    skipDialog(checked, done, t('import.skip'));
  }, { reads: true });
  formDialog({
    title: t('import.ready'), submit: t('common.import'), save: () => api.post('/user-imports', request), message: t('import.done'), done,
    reveal: invitees.length > 0 ? reveal : undefined,
  },
  facts([[t('nav.users'), counts(result, 'users')], [t('nav.aliases'), counts(result, 'aliases')],
    ignored.length > 0 && [t('import.ignored'), text(ignored.join(', '))]]),
  guess && notice('info', t(`import.encoding.${guess}`)),
  invitees.length > 0 && inviteesPreview(invitees),
  problems.length > 0 && notice('warn', h('p', {}, t('import.left_out')), remarks(problems)),
  warnings(result),
  others.length > 0 && notice('warn', remarks(others)),
  result.columns.length > 0 && row(skip));
}

/** @param {string | null} domain for names that have none @param {() => unknown} done */
export function importDialog(domain, done) {
  formDialog({
    title: t('import.title'),
    submit: t('import.check'),
    async save(values) {
      const { content, guess } = await readFile(/** @type {File} */ (values.data.get('file')));
      const request = {
        file: content,
        update: values.flag('update') || values.flag('prune'),
        prune_aliases: values.flag('prune') || undefined,
        force: values.flag('prune') || undefined, // the preview names the aliases that are removed
        staff: true,
        plain_passwords: values.flag('plain_passwords') || undefined,
        domain: domain ?? undefined,
        ...(values.flag('invite') && { invite: true, language }),
      };
      return check({ request, guess });
    },
    done: (checked) => preview(checked, done),
  },
  muted(t('import.lead')),
  h('code', { class: 'sample' }, t('import.sample')),
  field('file', t('import.file'), { type: 'file', required: true, hint: t('import.file_hint') }),
  checkbox('invite', t('import.invite'), true, t('import.invite_hint')),
  checkbox('plain_passwords', t('import.plain'), false, t('import.plain_hint')),
  checkbox('update', t('import.update'), false),
  checkbox('prune', t('import.prune'), false,
    t('import.prune_hint')));
}
