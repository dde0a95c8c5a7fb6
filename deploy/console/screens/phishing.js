// Removes a harmful message from all mailboxes of a domain. The administrator first sees how many messages match.
import { button, toast } from '../lib/actions.js';
import { api } from '../lib/api.js';
import { formDialog } from '../lib/dialog.js';
import { h, text } from '../lib/dom.js';
import { addressField, field, fieldError, select } from '../lib/form.js';
import { number } from '../lib/format.js';
import { table } from '../lib/table.js';
import { t } from '../lib/texts.js';
import { card, muted, notice } from '../lib/ui.js';

/** @typedef {{accounts: {user: string, messages: number}[], unreached: {name: string}[], total_messages: number}} Removal */

const SHOWN_ACCOUNTS_MAX = 20;

/** @param {object} request @param {Removal} found */
function confirmDialog(request, found) {
  if (found.total_messages === 0 && found.unreached.length === 0) {
    toast(t('phishing.nothing_found'), 'info');
    return;
  }
  formDialog({
    title: t('phishing.question', { count: found.total_messages }), submit: t('common.remove'), danger: true,
    save: () => api.post('/messages/expunge', { ...request, write: true }),
    /** @param {Removal} removal */
    done(removal) {
      toast(t('phishing.removed', { count: removal.total_messages }));
      if (removal.unreached.length > 0) toast(t('phishing.incomplete'), 'bad');
    },
  }, h('p', {}, t('phishing.effect')), found.unreached.length > 0 && notice('warn', t('phishing.incomplete')),
  table([
    { title: t('common.address'), cell: (a) => text(a.user) },
    { title: t('deleted.amount'), cell: (a) => number(a.messages) },
  ], found.accounts.slice(0, SHOWN_ACCOUNTS_MAX)));
}

/** @param {string} domain */
export function phishingCard(domain) {
  const search = () => formDialog({
    title: t('phishing.title'), submit: t('phishing.search'),
    async save(values) {
      if (!values.text('from') && !values.text('message_id')) throw fieldError('from', t('phishing.needs_one'));
      const request = { address: domain, from: values.text('from') || undefined, message_id: values.text('message_id') || undefined, since: values.text('since') };
      return { request, found: await api.post('/messages/expunge', { ...request, dry_run: true }) };
    },
    done: ({ request, found }) => confirmDialog(request, found),
  }, muted(t('phishing.exact')), addressField('from', t('phishing.from'), { required: false }), field('message_id', t('phishing.message_id')),
  select('since', t('phishing.since'), [['2d', t('phishing.two_days')], ['7d', t('phishing.week')], ['30d', t('phishing.month')]]));
  return card({ title: t('phishing.title'), actions: button(t('phishing.begin'), search) }, muted(t('phishing.lead')));
}
