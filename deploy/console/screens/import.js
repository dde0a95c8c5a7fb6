// Imports users and aliases from a file. The server reads it, first only to say what it would do.
import { button } from '../lib/actions.js';
import { api } from '../lib/api.js';
import { dialog, formDialog } from '../lib/dialog.js';
import { h, text } from '../lib/dom.js';
import { checkbox, field, fieldError } from '../lib/form.js';
import { number } from '../lib/format.js';
import { said } from '../lib/server_texts.js';
import { language, t } from '../lib/texts.js';
import { facts, muted, notice, row } from '../lib/ui.js';
import { invitationsDialog, inviteesPreview } from './import_invitations.js';

/** @typedef {{line: number, message: string}} Remark */

// The request may have 2 MiB, and JSON adds to the file.
const FILE_BYTES_MAX = 1.5 * 2 ** 20;
const REMARKS_SHOWN = 100;
const MORE_PROBLEMS = /^only the first \d+ problems are listed$/;
const IGNORED_COLUMN = /^the column '(.*)' is ignored$/s;

/** The server's messages that name an option which this form lacks, or names otherwise. @type {[RegExp, (value: string) => string][]} */
const REWORDED = [
  [/`columns`/, () => t('import.no_header')],
  [/^(\S+) has no password, and is no user yet/, (address) => t('import.no_password', { address })],
  [/'(.*)'.*`quota_unit`/, (value) => t('import.no_unit', { value })],
  [/'(.*)'.*`domain` gives/, (value) => t('import.no_domain', { value })],
  [/'(.*)'.*`create_domains`/, (domain) => t('import.unknown_domain', { domain })],
  [/`scheme`/, () => t('import.no_scheme')],
  [/^(\S+) has another id here/, (address) => t('import.other_id', { address })],
  [/^(\S+) .*only `update`/, (address) => t('import.differs', { address })],
  [/^(\S+) .*without `source`/, (address) => t('import.local', { address })],
];

/** @param {string} message */
function worded(message) {
  const [pattern, words] = REWORDED.find(([known]) => known.test(message)) ?? [];
  return words ? text(words(pattern?.exec(message)?.[1] ?? '')) : said(message);
}

/** By the signatures of ZIP (xlsx, ods, numbers) and OLE2 (xls). @param {File} file */
async function isWorkbook(file) {
  const start = new DataView(await file.slice(0, 4).arrayBuffer());
  return start.byteLength === 4 && [0x504b0304, 0xd0cf11e0].includes(start.getUint32(0));
}

/** Spreadsheets also write UTF-16 and Windows-1252. @param {Uint8Array} data */
function decode(data) {
  if (data[0] + data[1] === 0xff + 0xfe) return new TextDecoder(data[0] === 0xff ? 'utf-16le' : 'utf-16be').decode(data);
  if (data[0] === 0 || data[1] === 0) return new TextDecoder(data[0] === 0 ? 'utf-16be' : 'utf-16le').decode(data);
  try {
    return new TextDecoder('utf-8', { fatal: true }).decode(data);
  } catch {
    return new TextDecoder('windows-1252').decode(data);
  }
}

/** @param {File} file */
async function read(file) {
  if (await isWorkbook(file)) throw fieldError('file', t('import.workbook'));
  if (file.size > FILE_BYTES_MAX) throw fieldError('file', t('import.too_large'));
  const content = decode(new Uint8Array(await file.arrayBuffer()));
  if (content.includes('\0')) throw fieldError('file', t('import.no_text'));
  return content;
}

/** @param {Remark[]} list */
function remarks(list) {
  return h('ul', { class: 'remarks', tabindex: 0 },
    list.slice(0, REMARKS_SHOWN).map(({ line, message }) => h('li', {}, line > 0 && h('strong', {}, t('import.line', { line: number(line) }), ' '), worded(message))),
    list.length > REMARKS_SHOWN && h('li', {}, t('import.more', { count: list.length - REMARKS_SHOWN })));
}

/** @param {Record<string, number>} result @param {string} kind */
function counts(result, kind) {
  return ['added', 'updated', 'unchanged', 'differing', 'removed'].filter((key) => result[`${kind}_${key}`] > 0)
    .map((key) => t(`import.count.${key}`, { count: result[`${kind}_${key}`] })).join(', ') || t('common.none');
}

/** @param {object} request @param {any} result of its dry run @param {() => unknown} done */
function preview(request, result, done) {
  if (result.problems.length > 0) {
    const count = result.problems.length;
    const more = result.notes.some((/** @type {Remark} */ note) => MORE_PROBLEMS.test(note.message));
    dialog(t('import.needs_corrections'), (close) => [
      notice('bad', more ? t('import.many_problems', { count }) : t('import.problems', { count })),
      remarks(result.problems),
      row(button(t('common.close'), close, { reads: true })),
    ]);
    return;
  }
  /** @type {Remark[]} */
  const notes = result.notes;
  const ignored = notes.flatMap(({ message }) => IGNORED_COLUMN.exec(message)?.[1] ?? []);
  const others = notes.filter(({ message }) => !IGNORED_COLUMN.test(message));
  const invitees = result.invitations ?? [];
  /** @param {any} written is missing if another process of the API has run the job, and its result is long */
  function reveal(written) {
    const news = [...written?.problems ?? [], ...written?.notes ?? []].filter((remark) => !notes.some((note) => note.message === remark.message));
    return invitationsDialog(written?.invitations ?? invitees, Boolean(written), news.length > 0 && notice('warn', remarks(news)));
  }
  formDialog({
    title: t('import.ready'), submit: t('common.import'), save: () => api.post('/user-imports', request), message: t('import.done'), done,
    reveal: invitees.length > 0 ? reveal : undefined,
  },
  facts([[t('nav.users'), counts(result, 'users')], [t('nav.aliases'), counts(result, 'aliases')],
    ignored.length > 0 && [t('import.ignored'), text(ignored.join(', '))]]),
  invitees.length > 0 && inviteesPreview(invitees),
  others.length > 0 && notice('warn', remarks(others)));
}

/** @param {string | null} domain for names that have none @param {() => unknown} done */
export function importDialog(domain, done) {
  formDialog({
    title: t('import.title'),
    submit: t('import.check'),
    async save(values) {
      const request = {
        file: await read(/** @type {File} */ (values.data.get('file'))),
        update: values.flag('update') || values.flag('prune'),
        prune_aliases: values.flag('prune') || undefined,
        force: values.flag('prune') || undefined, // the preview names the aliases that are removed
        staff: true,
        scheme: values.flag('scheme') ? 'PLAIN' : undefined,
        domain: domain ?? undefined,
        ...(values.flag('invite') && { invite: true, language }),
      };
      return { request, result: await api.post('/user-imports', { ...request, dry_run: true }) };
    },
    done: ({ request, result }) => preview(request, result, done),
  },
  muted(t('import.lead')),
  h('code', { class: 'sample' }, t('import.sample')),
  field('file', t('import.file'), { type: 'file', required: true, hint: t('import.file_hint') }),
  checkbox('invite', t('import.invite'), true, t('import.invite_hint')),
  checkbox('scheme', t('import.plain'), true, t('import.plain_hint')),
  checkbox('update', t('import.update'), false),
  checkbox('prune', t('import.prune'), false,
    t('import.prune_hint')));
}
