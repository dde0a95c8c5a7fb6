// A tenant's daily usage records.
import { h } from '../lib/dom.js';
import { bytes, number } from '../lib/format.js';
import { pagedTable } from '../lib/table.js';
import { t } from '../lib/texts.js';
import { card, muted } from '../lib/ui.js';

/** @typedef {{day: string, mailboxes: number, bytes: number | null, mail_in: number, mail_out: number}} UsageRecord */

const DAYS = 30;
const DAY_MS = 86400000;

/** @param {string} tenant */
export function usageCard(tenant) {
  return card({ title: t('usage.title') }, muted(t('usage.hint')), pagedTable({
    route: '/usage-records',
    query: { tenant, from: new Date(Date.now() - (DAYS - 1) * DAY_MS).toISOString().slice(0, 10) },
    none: h('p', {}, t('usage.none')),
    /** @type {import('../lib/table.js').Column<UsageRecord>[]} */
    columns: [
      { title: t('usage.day'), cell: (r) => r.day },
      { title: t('usage.mailboxes'), kind: 'number', value: (r) => r.mailboxes, cell: (r) => number(r.mailboxes) },
      { title: t('tenants.stored'), kind: 'number', value: (r) => r.bytes, cell: (r) => (r.bytes === null ? t('usage.not_measured') : bytes(r.bytes)) },
      { title: t('usage.mail_in'), kind: 'number', value: (r) => r.mail_in, cell: (r) => number(r.mail_in) },
      { title: t('usage.mail_out'), kind: 'number', value: (r) => r.mail_out, cell: (r) => number(r.mail_out) },
    ],
  }));
}
