// Find a message: what became of mail from or to somebody, in plain words.
import { button } from '../lib/actions.js';
import { api } from '../lib/api.js';
import { h, text, texts } from '../lib/dom.js';
import { field, fieldRow, form, select } from '../lib/form.js';
import { dateTime } from '../lib/format.js';
import { live } from '../lib/live.js';
import { t } from '../lib/texts.js';
import { badge, card, empty, facts, muted, page, row, when } from '../lib/ui.js';

/**
 * @typedef {object} TraceEvent
 * @property {number} time
 * @property {string | null} id
 * @property {string | null} message_id
 * @property {string} event
 * @property {string | null} from
 * @property {string[]} to
 * @property {string} sentence
 */

const PAGE_EVENTS = 100;
/** @type {Record<string, [import('../lib/ui.js').Tone, string]>} the state in which an event leaves its recipients */
const OUTCOMES = {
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
  refused: ['bad', t('find.refused')],
  failed: ['bad', t('find.not_delivered')],
  expired: ['bad', t('find.not_delivered')],
  dropped: ['bad', t('find.not_delivered')],
  bounced: ['bad', t('find.not_delivered')],
};

/** The messages, newest first, each with its events from the oldest. @param {TraceEvent[]} events newest first */
function byMessage(events) {
  /** @type {Map<string | number, TraceEvent[]>} */
  const messages = new Map();
  events.forEach((e, i) => messages.set(e.id || i, [e, ...messages.get(e.id || i) ?? []]));
  return [...messages.values()];
}

/** A badge for each state in which some recipient is now. @param {TraceEvent[]} events */
function outcomes(events) {
  const last = new Map(events.filter((e) => e.event in OUTCOMES).flatMap((e) => e.to.map((to) => [to, OUTCOMES[e.event]])));
  return [...new Map([...last.values()].map(([tone, label]) => [label, tone]))].map(([label, tone]) => badge(tone, label));
}

/** The server's sentence, without the names that stand above it already. @param {TraceEvent} event @param {string[]} to all recipients */
function told(event, to) {
  const start = `The message from ${event.from} to ${to.join(', ')} `;
  return event.sentence.startsWith(start) ? `It ${event.sentence.slice(start.length)}` : event.sentence;
}

/** @param {TraceEvent[]} events */
function messageItem(events) {
  const { from, id, time } = events[0];
  const messageId = events.find((e) => e.message_id)?.message_id;
  const to = [...new Set(events.filter((e) => e.event !== 'dsn').flatMap((e) => e.to))];
  const latest = events.filter((e) => e.event !== 'dsn' && e.event !== 'skipped').at(-1) ?? events[0];
  return h('li', {}, h('details', { class: 'message' },
    h('summary', {},
      h('span', { class: 'message-title' },
        h('strong', {}, from ? text(from) : t('find.mail_system')), to.length > 0 && [h('span', { class: 'muted' }, ' ', t('find.to'), ' '), h('strong', {}, texts(to))],
        h('span', { class: 'message-last muted' }, text(told(latest, to).split(' The server ')[0]))),
      h('span', { class: 'row' }, outcomes(events), h('span', { class: 'muted' }, when(time)))),
    h('ol', { class: 'timeline' }, events.map((e) => h('li', { class: OUTCOMES[e.event]?.[0] ?? 'plain' },
      muted(dateTime(e.time)), h('p', {}, text(told(e, to)))))),
    facts([Boolean(id) && [t('find.queue_id'), h('code', {}, id)], Boolean(messageId) && [t('find.message_id'), h('code', {}, text(messageId ?? ''))]])));
}

/** @param {import('../screens.js').View} view */
export default async function (view) {
  /** @type {import('../lib/api.js').Query} */
  let query = { from: view.query.get('from'), to: view.query.get('to') };
  /** @type {TraceEvent[]} of the pages before this one */
  let earlier = [];
  /** @type {string | null} */
  let after = null;
  const status = h('span', { class: 'hidden', role: 'status' });

  const results = live(async () => {
    status.textContent = '';
    const { items, next } = await api.get('/trace', { ...query, after, limit: PAGE_EVENTS });
    const events = [...earlier, ...items];
    const messages = byMessage(events);
    const searched = Object.values(query).some(Boolean);
    status.textContent = t('find.found', { count: messages.length });
    const more = () => {
      [earlier, after] = [events, next];
      return results.reload();
    };
    if (messages.length === 0 && !next) {
      return card({}, searched
        ? empty('search', t('find.unknown'),
          t('find.unknown_hint'))
        : empty('mail', t('find.none'), t('find.none_hint')));
    }
    return card({ title: searched ? t('find.results') : t('find.latest') },
      h('ul', { class: 'messages' }, messages.map(messageItem)), next && row(button(t('find.older'), more, { reads: true })));
  });

  /** @param {import('../lib/form.js').Values} values */
  function save(values) {
    const id = values.text('message_id');
    query = { from: values.text('from'), to: values.text('to'), since: values.text('since'), [id.includes('@') ? 'message_id' : 'subject']: id };
    [earlier, after] = [[], null];
    return results.reload();
  }

  return page({ title: t('nav.find'), lead: t('find.lead') },
    card({}, h('div', { class: 'find' }, form({ submit: t('find.submit'), save, reads: true }, fieldRow(
      field('from', t('common.from'), { value: query.from, inputmode: 'email', placeholder: t('find.address_or_domain') }),
      field('to', t('common.to'), { value: query.to, inputmode: 'email', placeholder: t('find.address_or_domain') }),
      field('message_id', t('find.id'), { placeholder: t('find.id_hint') }),
      select('since', t('find.when'), [['', t('find.any_time')], ['1h', t('find.last_hour')], ['24h', t('find.last_day')], ['7d', t('find.last_week')]]))))),
    status, results);
}
