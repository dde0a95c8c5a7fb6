// Imports users and aliases from a file. The server reads it, first only to say what it would do.
import { button } from '../lib/actions.js';
import { api } from '../lib/api.js';
import { dialog, formDialog } from '../lib/dialog.js';
import { h } from '../lib/dom.js';
import { checkbox, field, fieldError } from '../lib/form.js';
import { number } from '../lib/format.js';
import { said } from '../lib/server_texts.js';
import { t } from '../lib/texts.js';
import { facts, muted, notice, row } from '../lib/ui.js';

/** @typedef {{line: number, message: string}} Remark */

// The request may have 2 MiB, and JSON adds to the file.
const FILE_BYTES_MAX = 1.5 * 2 ** 20;
const REMARKS_SHOWN = 20;

/** Spreadsheets also write UTF-16 and Windows-1252. @param {File} file */
async function read(file) {
  if (file.size > FILE_BYTES_MAX) throw fieldError('file', t('import.too_large'));
  const data = new Uint8Array(await file.arrayBuffer());
  if (data[0] + data[1] === 0xff + 0xfe) return new TextDecoder(data[0] === 0xff ? 'utf-16le' : 'utf-16be').decode(data);
  try {
    return new TextDecoder('utf-8', { fatal: true }).decode(data);
  } catch {
    return new TextDecoder('windows-1252').decode(data);
  }
}

/** @param {Remark[]} list */
function remarks(list) {
  return h('ul', { class: 'remarks' },
    list.slice(0, REMARKS_SHOWN).map(({ line, message }) => h('li', {}, line > 0 && h('strong', {}, t('import.line', { line: number(line) }), ' '), said(message))),
    list.length > REMARKS_SHOWN && h('li', {}, t('import.more', { count: list.length - REMARKS_SHOWN })));
}

/** @param {Record<string, number>} result @param {string} kind */
function counts(result, kind) {
  return ['added', 'updated', 'unchanged', 'differing', 'renamed', 'displaced', 'removed'].filter((key) => result[`${kind}_${key}`] > 0)
    .map((key) => t(`import.count.${key}`, { count: result[`${kind}_${key}`] })).join(', ') || t('common.none');
}

/** @param {object} request @param {any} result of its dry run @param {() => unknown} done */
function preview(request, result, done) {
  if (result.problems.length > 0) {
    dialog(t('import.needs_corrections'), (close) => [
      notice('bad', t('import.problems', { count: result.problems.length })),
      remarks(result.problems),
      row(button(t('common.close'), close, { reads: true })),
    ]);
    return;
  }
  formDialog({ title: t('import.ready'), submit: t('common.import'), save: () => api.post('/user-imports', request), message: t('import.done'), done },
    facts([[t('nav.users'), counts(result, 'users')], [t('nav.aliases'), counts(result, 'aliases')]]),
    result.notes.length > 0 && notice('warn', remarks(result.notes)));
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
        prune: values.flag('prune') || undefined,
        force: values.flag('prune') || undefined, // the preview names what is removed
        scheme: values.flag('scheme') ? 'PLAIN' : undefined,
        domain: domain ?? undefined,
      };
      return { request, result: await api.post('/user-imports', { ...request, dry_run: true }) };
    },
    done: ({ request, result }) => preview(request, result, done),
  },
  muted(t('import.lead')),
  h('code', { class: 'sample' }, 'address,password,quota,targets\noffice@example.org,a long secret,5 GB,\ninfo@example.org,,,office@example.org'),
  field('file', t('import.file'), { type: 'file', required: true }),
  checkbox('scheme', t('import.plain'), true, t('import.plain_hint')),
  checkbox('update', t('import.update'), false),
  checkbox('prune', t('import.prune'), false,
    t('import.prune_hint')));
}
