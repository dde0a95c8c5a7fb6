// A search of the trace: its form, the messages found, and what the trace does not know.
import { button } from '../lib/actions.js';
import { api, path, withQuery } from '../lib/api.js';
import { h, text, texts, verbatim } from '../lib/dom.js';
import { field, fieldError, fieldRow, form, select } from '../lib/form.js';
import { dateTime } from '../lib/format.js';
import { live } from '../lib/live.js';
import { may } from '../lib/session.js';
import { rich, t } from '../lib/texts.js';
import { badge, card, empty, facts, muted, notice, row, stack, when } from '../lib/ui.js';
import { removalDialog } from './phishing.js';
import { forwardedTo, forwardTargets, inFull, inShort, isBlockedBy, joined, mailboxOf, OUTCOMES } from './trace_words.js';

/** @typedef {import('./trace_words.js').TraceEvent} TraceEvent */
/** @typedef {{since: number | null, refusals_since: number, header_from_since: number, incomplete?: boolean}} Period */

const PAGE_EVENTS = 100;
const RECIPIENTS_SHOWN = 3;
const STORED = ['delivered', 'junk'];
const FAILED = ['failed', 'expired', 'dropped', 'bounced'];
const FINAL = [...STORED, ...FAILED, 'forwarded', 'removed'];
const ADDRESS_OR_DOMAIN = /^(?:(?:".+"|[^\s@]+)@|(?=.*\.))[\p{L}\p{M}\p{N}_-]+(?:\.[\p{L}\p{M}\p{N}_-]+)*$/u;

/** The messages, newest first, each with its events from the oldest. @param {TraceEvent[]} events newest first */
function byMessage(events) {
  /** @type {Map<string | number, TraceEvent[]>} */
  const messages = new Map();
  events.forEach((e, i) => messages.set(e.id || i, [e, ...messages.get(e.id || i) ?? []]));
  return [...messages.values()];
}

/** Leaves out the deliveries to mailboxes from which the message was removed later. @param {TraceEvent[]} events */
function withoutRemoved(events) {
  const removed = new Set(events.filter((e) => e.event === 'removed').map(mailboxOf));
  return events.filter((e) => !STORED.includes(e.event) || !removed.has(mailboxOf(e)));
}

/**
 * The states in which copies are now. One address can stand for several copies, as that of a list does, so a final state stays.
 * @param {TraceEvent[]} events @param {string} [own]
 */
function statesOf(events, own) {
  const all = withoutRemoved(events).filter((e) => e.event in OUTCOMES && e.event !== 'account-held')
    .map((e) => (STORED.includes(e.event) && forwardTargets(e, own) ? { ...e, event: 'forwarded' } : e));
  const last = new Map(all.flatMap((e) => (e.to.length > 0 ? e.to : ['']).map((to) => [to, e.event])));
  return [...all.map((e) => e.event).filter((state) => FINAL.includes(state)), ...last.values()];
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

/**
 * @typedef {object} Search
 * @property {string} [own] the reader's address
 * @property {boolean} whole whether no event of a listed message is missing
 * @property {() => unknown} reload
 */

/** What became of a message, in a sentence or two. @param {TraceEvent[]} events @param {string[]} states @param {Search} search */
function outcomeOf(events, states, { own, whole }) {
  const forwarded = events.filter((e) => forwardTargets(e, own));
  const inMailbox = events.filter((e) => own && !forwarded.includes(e) && (e.folder || e.event === 'removed')).at(-1);
  if (inMailbox) return inShort(inMailbox, own);
  const latest = events.filter((e) => e.event !== 'dsn' && e.event !== 'skipped').at(-1) ?? events[0];
  if (forwarded.length > 0) {
    const ownEvent = events.filter((e) => !forwarded.includes(e) && e.event !== 'accepted' && e.event !== 'dsn').at(-1);
    return joined([
      forwardedTo([...new Set(forwarded.flatMap((e) => forwardTargets(e, own) ?? []))]),
      forwarded.includes(latest) && (latest.event === 'deferred' || FAILED.includes(latest.event)) && inShort(latest, own),
      ownEvent ? inShort(ownEvent, own) : whole && t('trace.no_copy')]);
  }
  const stored = states.some((s) => STORED.includes(s));
  if (stored && states.includes('removed')) return t('trace.partly_removed');
  return stored && states.some((s) => s === 'deferred' || FAILED.includes(s)) ? t('trace.partly') : inShort(latest, own);
}

/** Opens the removal for the domain of a mailbox that has got the message. @param {TraceEvent} delivery @param {() => unknown} reload */
function removeButton({ account, to, header_from, message_id, time }, reload) {
  const domain = (account || to[0]).replace(/.*@/, '');
  return button(t('find.remove'), async () => {
    const { tenant } = await api.get(path`/domains/${domain}`);
    removalDialog(domain, tenant, { from: header_from, message_id, time, removed: reload });
  });
}

/** What the reader can do about the outcome. @param {TraceEvent[]} events @param {Search} search */
function remedies(events, { own, reload }) {
  /** @param {string} label */
  const setting = (label) => h('a', { class: 'button', href: '#/away' }, label);
  const delivery = !own && withoutRemoved(events).find((e) => e.folder && (e.header_from || e.message_id));
  const controls = [
    events.some((e) => isBlockedBy(e, own)) && setting(t('find.change_blocked')),
    events.some((e) => forwardTargets(e, own)) && setting(t('find.change_forward')),
    delivery && removeButton(delivery, reload),
  ].filter(Boolean);
  return controls.length > 0 && h('div', { class: 'remedies' }, row(controls));
}

/** A journal's copy is not a recipient, so only the timeline shows it. @param {TraceEvent[]} all @param {Search} search */
function messageItem(all, search) {
  const { own } = search;
  const onlyCopies = all.every((e) => e.journal);
  const events = all.filter((e) => onlyCopies || !e.journal);
  const { from, id, time } = events[0];
  const shownFrom = events.find((e) => e.header_from)?.header_from ?? from;
  const messageId = events.find((e) => e.message_id)?.message_id;
  const to = [...new Set(events.filter((e) => e.event !== 'dsn').flatMap((e) => (e.via && (e.to.length === 0 || e.via === own) ? [e.via] : e.to)))];
  const states = statesOf(events, own);
  return h('li', {}, h('details', { class: 'message' },
    h('summary', {},
      h('span', { class: 'message-title' },
        h('strong', {}, shownFrom ? text(shownFrom) : t(onlyCopies ? 'find.journal_copy' : 'find.mail_system')),
        to.length > 0 && [h('span', { class: 'muted' }, ' ', t('find.to'), ' '), firstRecipients(to)],
        h('span', { class: 'message-last muted' }, outcomeOf(events, states, search))),
      h('span', { class: 'row' }, badges(states), h('span', { class: 'muted' }, when(time)))),
    h('ol', { class: 'timeline' }, all.map((e) => h('li', { class: OUTCOMES[e.event]?.[0] ?? 'plain' },
      muted(dateTime(e.time), ...(to.length > 1 && e.to.length > 0 ? [' · ', texts(e.to)] : [])), h('p', {}, inFull(e, own))))),
    facts([
      shownFrom !== from && [t('find.envelope'), from ? text(from) : t('find.mail_system')],
      Boolean(id) && [t('find.queue_id'), h('code', {}, id)],
      Boolean(messageId) && [t('find.message_id'), h('code', {}, verbatim(messageId ?? ''))]]),
    remedies(events, search)));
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
  /** What the form holds. The page's address has it too, so that it outlasts a reload. */
  let asked = Object.fromEntries(['from', 'to', 'since', 'id'].map((name) => [name, view.query.get(name) ?? '']));
  /** @type {{events: TraceEvent[], incomplete: boolean, next: string} | null} the pages before this one */
  let earlier = null;
  const status = h('span', { class: 'hidden', role: 'status' });
  // The server narrows a user's search by itself, but would give an administrator everybody's mail.
  const mailbox = own && may('domain') ? { subject: own } : {};

  const results = live(async () => {
    status.textContent = '';
    const { id, ...query } = asked;
    if (!own) query[id.includes('@') ? 'message_id' : 'subject'] = id;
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
    const search = { own, whole: !incomplete && !found.next && !query.to, reload: searchAgain };
    const list = messages.length === 0 && !found.next
      ? card({}, empty('search', searched ? t('find.unknown') : t('find.none'), searched && h('p', {}, t('find.unknown_hint')), h('p', {}, periodText(period))))
      : card({ title: searched ? t('find.results') : t('find.latest'), lead: periodText(period) },
        h('ul', { class: 'messages' }, messages.map((message) => messageItem(message, search))),
        found.next && row(button(t('find.older'), more, { reads: true })));
    return stack(incomplete && notice('warn', t('find.incomplete')), list, searched && gaps(own));
  });

  /** @returns {Promise<void>} */
  function searchAgain() {
    earlier = null;
    return results.reload();
  }

  /** @param {import('../lib/form.js').Values} values */
  function save(values) {
    asked = { from: side(values, 'from'), to: side(values, 'to'), since: values.text('since'), id: own ? '' : values.text('message_id') };
    history.replaceState(null, '', withQuery(location.hash.split('?')[0], asked));
    return searchAgain();
  }

  return [
    card({}, h('div', { class: 'find' }, form({ submit: t('find.submit'), save, reads: true }, fieldRow(
      field('from', t('common.from'), { value: asked.from, inputmode: 'email', placeholder: t('find.address_or_domain') }),
      field('to', t('common.to'), { value: asked.to, inputmode: 'email', placeholder: t('find.address_or_domain') }),
      !own && field('message_id', t('find.id'), { value: asked.id, placeholder: t('find.id_hint') }),
      select('since', t('find.when'), [['', t('find.any_time')], ['1h', t('find.last_hour')], ['24h', t('find.last_day')], ['7d', t('find.last_week')]],
        { value: asked.since }))))),
    status, results];
}
