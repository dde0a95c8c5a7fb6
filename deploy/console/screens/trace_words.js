// An event of the trace in the browser's language. The API's `sentence` is English, so this goes by the other members.
import { text, texts } from '../lib/dom.js';
import { folderName } from '../lib/format.js';
import { said } from '../lib/server_texts.js';
import { rich, t } from '../lib/texts.js';

/**
 * @typedef {object} TraceEvent
 * @property {number} time
 * @property {string | null} id
 * @property {string | null} message_id
 * @property {string} event
 * @property {string} from
 * @property {string} [header_from]
 * @property {string} [via]
 * @property {string[]} to
 * @property {string} user
 * @property {string} account
 * @property {string} folder
 * @property {string} [junk_cause]
 * @property {string} [refusal_cause]
 * @property {boolean} [not_forwarded]
 * @property {boolean} [journal]
 * @property {string} host
 * @property {string} status
 * @property {string} reply
 * @property {boolean} remote
 * @property {string} reason
 * @property {import('../lib/server_texts.js').Coded} [reason_coded]
 * @property {number | null} due
 * @property {string} sentence
 */

/** @type {Record<string, [import('../lib/ui.js').Tone, string]>} the state in which an event leaves its recipients */
export const OUTCOMES = {
  accepted: ['info', t('find.on_its_way')],
  released: ['info', t('find.on_its_way')],
  retried: ['info', t('find.on_its_way')],
  delivered: ['ok', t('find.delivered')],
  forwarded: ['ok', t('find.forwarded')],
  junk: ['warn', t('find.junk')],
  deferred: ['warn', t('find.delayed')],
  held: ['warn', t('common.held')],
  'account-held': ['warn', t('common.held')],
  discarded: ['plain', t('find.discarded')],
  removed: ['plain', t('find.removed')],
  refused: ['bad', t('find.refused')],
  failed: ['bad', t('find.not_delivered')],
  expired: ['bad', t('find.not_delivered')],
  dropped: ['bad', t('find.not_delivered')],
  bounced: ['bad', t('find.not_delivered')],
};

/** @type {Record<string, string>} */
const EVENTS = {
  accepted: t('trace.accepted'),
  delivered: t('trace.delivered'),
  deferred: t('trace.deferred'),
  failed: t('trace.failed'),
  expired: t('trace.expired'),
  held: t('trace.held'),
  released: t('trace.released'),
  retried: t('trace.retried'),
  dropped: t('trace.dropped'),
  bounced: t('trace.bounced'),
  dsn: t('trace.dsn'),
  'account-held': t('trace.account_held'),
  'account-released': t('trace.account_released'),
  junk: t('trace.junk'),
  forwarded: t('trace.forwarded'),
  discarded: t('trace.discarded'),
  refused: t('trace.refused'),
  skipped: t('trace.skipped'),
  removed: t('trace.removed'),
};

/** @type {Record<string, string>} by the subject and the detail of an enhanced status code (RFC 3463) */
const MEANINGS = {
  '.1.1': t('trace.why_no_address'),
  '.1.2': t('trace.why_no_domain'),
  '.1.10': t('trace.why_no_domain'),
  '.2.1': t('trace.why_disabled'),
  '.2.2': t('trace.why_full'),
  '.2.3': t('trace.why_large'),
  '.3.1': t('trace.why_no_room'),
  '.3.4': t('trace.why_large'),
  '.4.1': t('trace.why_unreachable'),
  '.4.2': t('trace.why_broken'),
  '.4.3': t('trace.why_no_server'),
  '.4.4': t('trace.why_no_server'),
  '.4.6': t('trace.why_loop'),
  '.7.23': t('trace.why_unproven'),
  '.7.26': t('trace.why_unproven'),
};

/** @type {Record<string, string>} */
const JUNK_CAUSES = {
  dmarc: t('trace.junk_dmarc'),
  spam: t('trace.junk_spam'),
  blocked: t('trace.junk_blocked'),
  milter: t('trace.junk_milter'),
};

/** @type {Record<string, string>} */
const REFUSAL_CAUSES = {
  spam: t('trace.refused_spam'),
  blocked: t('trace.refused_blocked'),
};

/** The user whose mailbox the event is about, if it is about one. @param {TraceEvent} e */
export const mailboxOf = (e) => e.account || e.to[0];

/** Whether the reader's own list of senders has caused the event. A refusal names only the address that the sender gave. @param {TraceEvent} e @param {string} [own] */
export function isBlockedBy(e, own) {
  if (!own) return false;
  if (e.refusal_cause === 'blocked') return e.user !== own || e.to[0] === own;
  return e.junk_cause === 'blocked' && mailboxOf(e) === own;
}

/**
 * Where the reader's forward has sent this copy, or null if the event is about another copy. The list is empty if the server does not say.
 * An administrator gets the event of a colleague's mailbox, where a user gets that of a forward.
 * @param {TraceEvent} e @param {string} [own]
 */
export function forwardTargets(e, own) {
  if (!own || e.event === 'removed') return null;
  if (e.via === own) return e.to;
  return e.to[0] === own && e.account && e.account !== own ? [e.account] : null;
}

/** @param {string[]} targets */
export function forwardedTo(targets) {
  return targets.length > 0 ? rich('trace.own_forward_to', { addresses: texts(targets) }) : t('trace.own_forward');
}

/** Why a message was refused or is in Junk, and who cannot see it there. @param {TraceEvent} e @param {string} [own] */
function causes(e, own) {
  const cause = isBlockedBy(e, own) ? t('trace.own_block') : JUNK_CAUSES[e.junk_cause ?? ''] ?? REFUSAL_CAUSES[e.refusal_cause ?? ''];
  if (e.event !== 'junk') return [cause];
  return [cause, e.not_forwarded && t('trace.junk_not_forwarded'), t('trace.junk_pop3')];
}

/** @param {TraceEvent} e */
function happened(e) {
  if (e.folder === 'INBOX') return t('trace.in_inbox');
  if (e.folder) return rich(e.event === 'junk' ? 'trace.in_junk' : 'trace.in_folder', { folder: text(folderName(e.folder)) });
  if (e.event === 'delivered' && (e.remote || e.via)) return t('trace.taken');
  if (e.event === 'refused' && e.status.startsWith('4')) return t('trace.refused_for_now');
  if (e.event === 'discarded' && !e.reason) return t('trace.discarded_by_rule');
  if (e.event === 'accepted' && e.due) return t('trace.scheduled');
  return EVENTS[e.event] ?? said(e.sentence);
}

/** "The mailbox is disabled" is true only of a permanent error. @param {TraceEvent} e */
const meaning = (e) => !e.status.startsWith('2') && e.status !== '4.2.1' && MEANINGS[e.status.slice(1)];

/** @param {import('../lib/dom.js').Child[]} sentences */
export const joined = (sentences) => sentences.filter(Boolean).flatMap((one, i) => (i > 0 ? [' ', one] : [one])).flat();

/** What happened, and why. @param {TraceEvent} e @param {string} [own] the reader's address */
export function inShort(e, own) {
  return joined([happened(e), meaning(e), ...causes(e, own)]);
}

/** The same, with all that the servers said. @param {TraceEvent} e @param {string} [own] the reader's address */
export function inFull(e, own) {
  const targets = forwardTargets(e, own);
  const ownReply = !e.remote && !e.refusal_cause && !e.status.startsWith('2') && (e.host || !meaning(e) || e.status.endsWith('.3.1')) && e.reply;
  const reason = !['dsn', 'skipped', 'discarded'].includes(e.event) && e.reason;
  return joined([
    e.journal && rich('trace.journal', { address: text(e.to[0] ?? '') }),
    targets ? forwardedTo(targets) : e.via && rich('trace.via', { address: text(e.via) }),
    inShort(e, own),
    !targets && e.account && e.account !== own && e.account !== e.to[0] && rich('trace.account', { address: text(e.account) }),
    e.remote && rich('trace.answer', { host: text(e.host), reply: text(e.reply) }),
    ownReply && rich('trace.reason', { reason: said(ownReply) }),
    reason && rich('trace.reason', { reason: said(reason, e.reason_coded) }),
  ]);
}
