// Removes a harmful message from many mailboxes. The administrator first sees the different messages that match, and chooses among them.
import { button, toast } from '../lib/actions.js';
import { api } from '../lib/api.js';
import { dialog, formDialog } from '../lib/dialog.js';
import { h, text } from '../lib/dom.js';
import { addressField, checkbox, field, fieldError, select } from '../lib/form.js';
import { bytes, dateTime, number } from '../lib/format.js';
import { may } from '../lib/session.js';
import { table } from '../lib/table.js';
import { t } from '../lib/texts.js';
import { card, muted, notice, row, stack } from '../lib/ui.js';

/** @typedef {{id: string, received_at: number, copies: number, deleted: number, size: number,
 *   message_id: string, return_path: string, from: string, subject?: string}} Message */
/**
 * @typedef {object} Result
 * @property {Message[]} messages only in the result of a search
 * @property {{user: string, messages: number, deleted: number}[]} accounts
 * @property {{name: string, code: string}[]} unreached
 * @property {number} total_messages
 * @property {number} [total_deleted]
 * @property {number} [journal_copies]
 * @property {string[]} [other_domains]
 * @property {number} [hidden_domains]
 * @property {number} [unlisted]
 * @property {boolean} [permanent]
 */

/** The dialogs show what the server's warnings say. @param {object} request @returns {Promise<Result>} */
const expunge = (request) => api.postWithWarnings('/messages/expunge', request);

/** Names the places in which the message may remain, and says if the removal is final. @param {Result} result */
function omissions({ unreached, other_domains, hidden_domains, journal_copies, permanent }) {
  return [
    permanent && notice('warn', t('phishing.permanent')),
    unreached.length > 0 && [notice('warn', t('phishing.incomplete')), table([
      { title: t('phishing.place'), cell: (place) => text(place.name) },
      { title: t('phishing.reason'), cell: (place) => t(`phishing.unreached.${place.code}`) },
    ], unreached)],
    other_domains && notice('warn', t('phishing.other_domains', { domains: other_domains.join(', ') })),
    hidden_domains !== undefined && notice('warn', t('phishing.hidden_domains', { count: hidden_domains })),
    journal_copies !== undefined && muted(t('phishing.journal_copies', { count: journal_copies })),
  ].flat().filter(Boolean);
}

/** Shows the sentence as a toast, or in a dialog if there is more to say. @param {string} sentence @param {Result} result */
function report(sentence, result) {
  const notes = omissions(result);
  if (notes.length === 0) toast(sentence);
  else dialog(sentence, (close) => [stack(...notes), row(button(t('common.done'), close, { kind: 'primary', reads: true }))]);
}

/** @param {Message} message @param {boolean} checked */
function messageChoice({ id, received_at, copies, deleted, size, message_id, return_path, from, subject }, checked) {
  return checkbox(id, [dateTime(received_at), ': ', text(subject || from)], checked, [
    t('phishing.copies', { count: copies }),
    deleted > 0 && t('phishing.deleted_copies', { count: deleted }),
    bytes(size),
    subject && `${t('phishing.from')}: ${from}`,
    return_path && t('phishing.return_path', { address: return_path }),
    message_id ? `Message-ID: ${message_id}` : t('phishing.no_message_id'),
  ].filter(Boolean).join(' · '));
}

/** @param {Result} found */
const mailboxList = ({ accounts }) => h('details', {}, h('summary', {}, t('phishing.mailboxes', { count: accounts.length })), table([
  { title: t('common.address'), cell: (a) => text(a.user) },
  { title: t('deleted.amount'), cell: (a) => number(a.messages + a.deleted) },
], accounts));

/** @param {object} request @param {Result} found @param {() => unknown} [removed] */
function choiceDialog(request, found, removed) {
  const { messages, unlisted } = found;
  if (messages.length === 0) return report(t('phishing.nothing_found'), { ...found, permanent: false });
  const single = messages.length === 1;
  return formDialog({
    title: single ? t('phishing.question', { count: messages[0].copies }) : t('phishing.choose', { count: messages.length }),
    submit: t('common.remove'), danger: true,
    async save(values) {
      const ids = messages.map((m) => m.id).filter((id) => values.flag(id));
      if (ids.length === 0) throw fieldError(messages[0].id, t('phishing.none_chosen'));
      return expunge({ ...request, ids, write: true });
    },
    done(result) {
      report(t('phishing.removed', { count: result.total_messages + (result.total_deleted ?? 0) }), result);
      return removed?.();
    },
  }, h('p', {}, t('phishing.effect')), unlisted !== undefined && notice('warn', t('phishing.unlisted', { most: number(messages.length) })),
  messages.map((m) => messageChoice(m, single)), mailboxList(found), omissions(found));
}

/**
 * @param {string} domain @param {string | null} [tenant]
 * @param {{from?: string, message_id?: string | null, time?: number, removed?: () => unknown}} [known] a message that was found elsewhere
 */
export function removalDialog(domain, tenant, { from, message_id, time, removed } = {}) {
  const age = time ? (Date.now() / 1000 - time) / 86400 : 0;
  const days = String([2, 7].find((most) => age < most) ?? 30);
  formDialog({
    title: t('phishing.title'), submit: t('phishing.search'),
    async save(values) {
      if (!values.text('from') && !values.text('message_id')) throw fieldError('from', t('phishing.needs_one'));
      const request = {
        ...(values.text('place') === 'tenant' ? { tenant } : { address: domain }),
        from: values.text('from') || undefined, message_id: values.text('message_id') || undefined,
        // A fixed time keeps the oldest listed copies within the period of the removal.
        since: Math.floor(Date.now() / 1000) - values.number('days') * 86400,
      };
      return { request, found: await expunge({ ...request, dry_run: true }) };
    },
    done: ({ request, found }) => choiceDialog(request, found, removed),
  }, muted(t('phishing.exact')), addressField('from', t('phishing.from'), { required: false, value: from }),
  field('message_id', t('phishing.message_id'), { value: message_id }),
  select('days', t('phishing.since'), [['2', t('phishing.two_days')], ['7', t('phishing.week')], ['30', t('phishing.month')]], { value: days }),
  Boolean(tenant) && may('tenant') && select('place', t('phishing.where'), [['tenant', t('phishing.all_domains')], ['domain', t('phishing.this_domain')]]));
}

/** @param {string} domain @param {string | null} [tenant] */
export function phishingCard(domain, tenant) {
  return card({ title: t('phishing.title'), actions: button(t('phishing.begin'), () => removalDialog(domain, tenant)) }, muted(t('phishing.lead')));
}
