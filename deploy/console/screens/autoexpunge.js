// The rules by which old mail leaves Trash, Junk and other folders. Users see them, and administrators change them.
import { button } from '../lib/actions.js';
import { api, path } from '../lib/api.js';
import { formDialog } from '../lib/dialog.js';
import { text } from '../lib/dom.js';
import { select } from '../lib/form.js';
import { date, duration, folderName } from '../lib/format.js';
import { live } from '../lib/live.js';
import { may } from '../lib/session.js';
import { table } from '../lib/table.js';
import { t } from '../lib/texts.js';
import { card, muted } from '../lib/ui.js';
import { origin } from './origin.js';

/** @typedef {{name: string, folder: 'trash' | 'junk' | 'mailbox', after: string, mailbox?: string | null}} Rule */
/** @typedef {{mailbox: string, after: string, set_for: string, next: number | null, skipped?: string | null}} Folder */

const KINDS = ['trash', 'junk'];
const AGES = ['7d', '14d', '30d', '60d', '90d', '365d', 'never'];
/** @type {Record<string, number>} */
const UNIT_SECONDS = { d: 86400, h: 3600, min: 60, s: 1, ms: 0.001 };

/** @param {string} after such as `30d` */
function age(after) {
  return after === 'never' ? t('common.never') : duration(parseInt(after, 10) * UNIT_SECONDS[after.replace(/^\d+/, '')]);
}

/** It sends only what was changed. @param {string} name @param {string} route @param {Rule[]} rules @param {() => unknown} done */
function rulesDialog(name, route, rules, done) {
  /** @param {string} kind */
  const own = (kind) => rules.find((rule) => rule.name === name && rule.folder === kind)?.after ?? '';
  const named = rules.filter((rule) => rule.name === name && rule.mailbox);
  /** @param {string} key @param {import('../lib/dom.js').Child} label @param {string} value @param {Rule} [inherited] */
  function period(key, label, value, inherited) {
    const usual = inherited ? t('autoexpunge.default_is', { age: age(inherited.after) }) : t('autoexpunge.default');
    return select(key, label, [...new Set(['', ...AGES, value])].map((after) => [after, after ? age(after) : usual]), { value });
  }
  /** @param {import('../lib/form.js').Values} values */
  async function save(values) {
    await api.patch(route, Object.fromEntries(KINDS.filter((kind) => values.text(kind) !== own(kind)).map((kind) => [kind, values.text(kind)])));
    for (const [i, { mailbox, after }] of named.entries()) {
      if (values.text(`named${i}`) !== after) await api.patch(route, { mailbox, after: values.text(`named${i}`) });
    }
  }
  formDialog({
    title: t('autoexpunge.change'), submit: t('common.save'), message: t('autoexpunge.saved'), done, save,
  }, muted(t('autoexpunge.effect')),
  KINDS.map((kind) => period(kind, t(`autoexpunge.kind.${kind}`), own(kind), rules.find((rule) => rule.name !== name && rule.folder === kind))),
  named.map(({ mailbox, after }, i) => period(`named${i}`, text(mailbox ?? ''), after, rules.find((rule) => rule.name !== name && rule.mailbox === mailbox))));
}

/** @param {string} name @param {Folder[]} folders */
function foldersTable(name, folders) {
  return table([
    { title: t('common.folder'), cell: (f) => text(folderName(f.mailbox)) },
    { title: t('autoexpunge.after'), cell: (f) => (f.skipped ? t('autoexpunge.renamed') : age(f.after)) },
    { title: t('limits.set_for'), cell: (f) => origin(name, f.set_for) },
    { title: t('autoexpunge.next'), cell: (f) => (f.next ? date(f.next) : muted(t('autoexpunge.nothing_due'))) },
  ], folders);
}

/** @param {string} name @param {Rule[]} rules */
function rulesTable(name, rules) {
  const applied = rules.filter((rule, i) => i === rules.findIndex((first) => first.folder === rule.folder && first.mailbox === rule.mailbox));
  return table([
    { title: t('common.folder'), cell: (r) => (r.mailbox ? text(r.mailbox) : t(`autoexpunge.kind.${r.folder}`)) },
    { title: t('autoexpunge.after'), cell: (r) => age(r.after) },
    { title: t('limits.set_for'), cell: (r) => origin(name, r.name) },
  ], applied);
}

/** @param {string} name of a user or a domain, as it is stored */
export function autoexpungeCard(name) {
  const route = name.includes('@') ? path`/users/${name}/autoexpunge` : path`/domains/${name}/autoexpunge`;
  /** @type {import('../lib/live.js').Live} */
  const part = live(async () => {
    /** @type {{rules: Rule[], folders?: Folder[]}} */
    const { rules, folders } = await api.get(route);
    const shown = folders ? folders.length > 0 && foldersTable(name, folders) : rules.length > 0 && rulesTable(name, rules);
    return card({
      title: t('autoexpunge.title'),
      actions: may('domain') && button(t('autoexpunge.change'), () => rulesDialog(name, route, rules, part.reload)),
    }, shown || muted(t('autoexpunge.none')));
  });
  return part;
}
