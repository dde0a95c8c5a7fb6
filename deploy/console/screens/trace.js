// A search of the trace: its form, the messages found, and what the trace does not know.
import { button } from '../lib/actions.js';
import { api } from '../lib/api.js';
import { h, text, texts } from '../lib/dom.js';
import { field, fieldError, fieldRow, form, select } from '../lib/form.js';
import { dateTime } from '../lib/format.js';
import { live } from '../lib/live.js';
import { may } from '../lib/session.js';
import { rich, t } from '../lib/texts.js';
import { badge, card, empty, facts, muted, notice, row, stack, when } from '../lib/ui.js';
import { inFull, inShort, OUTCOMES } from './trace_words.js';

/** @typedef {import('./trace_words.js').TraceEvent} TraceEvent */
/** @typedef {{since: number | null, refusals_since: number, header_from_since: number, incomplete?: boolean}} Period */

const PAGE_EVENTS = 100;
const RECIPIENTS_SHOWN = 3;
const STORED = ['delivered', 'junk'];
const FAILED = ['failed', 'expired', 'dropped', 'bounced'];
const ADDRESS_OR_DOMAIN = /^(?:(?:".+"|[^\s@]+)@|(?=.*\.))[\p{L}\p{M}\p{N}_-]+(?:\.[\p{L}\p{M}\p{N}_-]+)*$/u;

/** The messages, newest first, each with its events from the oldest. @param {TraceEvent[]} events newest first */
function byMessage(events) {
  /** @type {Map<string | number, TraceEvent[]>} */
  const messages = new Map();
  events.forEach((e, i) => messages.set(e.id || i, [e, ...messages.get(e.id || i) ?? []]));
  return [...messages.values()];
}

/**
 * The states in which copies are now. One address can stand for several copies, as that of a list does, so a final state stays.
 * @param {TraceEvent[]} events
 */
function statesOf(events) {
  const all = events.filter((e) => e.event in OUTCOMES && e.event !== 'account-held');
  const last = new Map(all.flatMap((e) => (e.to.length > 0 ? e.to : ['']).map((to) => [to, e.event])));
  return [...all.map((e) => e.event).filter((state) => STORED.includes(state) || FAILED.includes(state)), ...last.values()];
}

/** @param {string[]} states */
function badges(states) {
  return [...new Map(states.map((state) => OUTCOMES[state]).map(([tone, label]) => [label, tone]))].map(([label, tone]) => badge(tone, label));
}

/** The opened message lists all recipients with their events. @param {string[]} to */
function firstRecipients(to) {
  const names = h('strong', {}, texts(to.slice(0, RECIPIENTS_SHOWN)));
  return to.length > RECIPIENTS_SHOWN ? rich('common.and_more', { names, count: to.length - RECIPIENTS_SHOWN }) : names;
}

/** A journal's copy is not a recipient, so only the timeline shows it. @param {TraceEvent[]} all @param {string} [own] */
function messageItem(all, own) {
  const onlyCopies = all.every((e) => e.journal);
  const events = all.filter((e) => onlyCopies || !e.journal);
  const { from, id, time } = events[0];
  const shownFrom = events.find((e) => e.header_from)?.header_from ?? from;
  const messageId = events.find((e) => e.message_id)?.message_id;
  const to = [...new Set(events.filter((e) => e.event !== 'dsn').flatMap((e) => (e.to.length === 0 && e.via ? [e.via] : e.to)))];
  const latest = events.filter((e) => own && e.folder).at(-1)
    ?? events.filter((e) => e.event !== 'dsn' && e.event !== 'skipped').at(-1) ?? events[0];
  const states = statesOf(events);
  const partly = !(own && latest.folder) && states.some((s) => STORED.includes(s)) && states.some((s) => s === 'deferred' || FAILED.includes(s));
  return h('li', {}, h('details', { class: 'message' },
    h('summary', {},
      h('span', { class: 'message-title' },
        h('strong', {}, shownFrom ? text(shownFrom) : t(onlyCopies ? 'find.journal_copy' : 'find.mail_system')),
        to.length > 0 && [h('span', { class: 'muted' }, ' ', t('find.to'), ' '), firstRecipients(to)],
        h('span', { class: 'message-last muted' }, partly ? t('trace.partly') : inShort(latest))),
      h('span', { class: 'row' }, badges(states), h('span', { class: 'muted' }, when(time)))),
    h('ol', { class: 'timeline' }, all.map((e) => h('li', { class: OUTCOMES[e.event]?.[0] ?? 'plain' },
      muted(dateTime(e.time), ...(to.length > 1 && e.to.length > 0 ? [' · ', texts(e.to)] : [])), h('p', {}, inFull(e, own))))),
    facts([
      shownFrom !== from && [t('find.envelope'), from ? text(from) : t('find.mail_system')],
      Boolean(id) && [t('find.queue_id'), h('code', {}, id)],
      Boolean(messageId) && [t('find.message_id'), h('code', {}, text(messageId ?? ''))]])));
}

/** @param {Period | null} period null: the server cannot tell */
function periodText(period) {
  if (!period?.since || period.incomplete) return t('find.period_unknown');
  return [
    t('find.period', { time: dateTime(period.since) }),
    period.refusals_since > period.since && t('find.period_refusals', { time: dateTime(period.refusals_since) }),
    period.header_from_since > period.since && t('find.period_header', { time: dateTime(period.header_from_since) }),
  ].filter(Boolean).join(' ');
}

/** Why a message may be missing although it was sent. @param {string} [own] */
function gaps(own) {
  const reasons = [t('find.gap_envelope'), t('find.gap_early'), t('find.gap_bounds'), own ? t('find.gap_own') : t('find.gap_owner')];
  return card({ title: t('find.gaps') }, h('ul', { class: 'gaps' }, reasons.map((words) => h('li', {}, words))));
}

/**
 * People paste "Shop <orders@shop.example>", or the address of a web site. A name alone would find nothing.
 * @param {import('../lib/form.js').Values} values @param {string} name
 */
function side(values, name) {
  const typed = values.text(name).replace(/^.*<(.+)>$/, '$1').replace(/^(?:https?:\/\/)?(?:www\.)?([^@/]+)(?:\/[^@]*)?$/i, '$1').replace(/^@/, '');
  if (typed === '' || typed === '<>' || ADDRESS_OR_DOMAIN.test(typed)) return typed;
  throw fieldError(name, t('find.needs_address'));
}

/** @param {import('../screens.js').View} view @param {string} [own] the reader's address, to search only that mailbox's mail */
export function traceSearch(view, own) {
  /** @type {import('../lib/api.js').Query} */
  let query = { from: view.query.get('from'), to: view.query.get('to') };
  /** @type {{events: TraceEvent[], incomplete: boolean, next: string} | null} the pages before this one */
  let earlier = null;
  const status = h('span', { class: 'hidden', role: 'status' });
  // The server narrows a user's search by itself, but would give an administrator everybody's mail.
  const mailbox = own && may('domain') ? { subject: own } : {};

  const results = live(async () => {
    status.textContent = '';
    const [found, period] = await Promise.all([
      api.get('/trace', { ...query, ...mailbox, after: earlier?.next, limit: PAGE_EVENTS }), api.get('/trace/period').catch(() => null)]);
    const events = [...earlier?.events ?? [], ...found.items];
    const incomplete = Boolean(found.incomplete || earlier?.incomplete);
    const messages = byMessage(events);
    const searched = Object.values(query).some(Boolean);
    status.textContent = t('find.found', { count: messages.length });
    const more = () => {
      earlier = { events, incomplete, next: found.next };
      return results.reload();
    };
    const list = messages.length === 0 && !found.next
      ? card({}, empty('search', searched ? t('find.unknown') : t('find.none'), searched && h('p', {}, t('find.unknown_hint')), h('p', {}, periodText(period))))
      : card({ title: searched ? t('find.results') : t('find.latest'), lead: periodText(period) },
        h('ul', { class: 'messages' }, messages.map((message) => messageItem(message, own))),
        found.next && row(button(t('find.older'), more, { reads: true })));
    return stack(incomplete && notice('warn', t('find.incomplete')), list, searched && gaps(own));
  });

  /** @param {import('../lib/form.js').Values} values */
  function save(values) {
    const id = own ? '' : values.text('message_id');
    query = { from: side(values, 'from'), to: side(values, 'to'), since: values.text('since'), [id.includes('@') ? 'message_id' : 'subject']: id };
    earlier = null;
    return results.reload();
  }

  return [
    card({}, h('div', { class: 'find' }, form({ submit: t('find.submit'), save, reads: true }, fieldRow(
      field('from', t('common.from'), { value: query.from, inputmode: 'email', placeholder: t('find.address_or_domain') }),
      field('to', t('common.to'), { value: query.to, inputmode: 'email', placeholder: t('find.address_or_domain') }),
      !own && field('message_id', t('find.id'), { placeholder: t('find.id_hint') }),
      select('since', t('find.when'), [['', t('find.any_time')], ['1h', t('find.last_hour')], ['24h', t('find.last_day')], ['7d', t('find.last_week')]]))))),
    status, results];
}
