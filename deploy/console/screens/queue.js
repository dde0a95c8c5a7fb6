// The queue of outgoing mail: by destination and reason, held accounts and tenants, and with ?domain=, ?from=, ?tenant= or ?state= single messages.
import { button, onThisScreen, toast } from '../lib/actions.js';
import { api, path, withQuery } from '../lib/api.js';
import { dialog, formDialog } from '../lib/dialog.js';
import { h, text, texts } from '../lib/dom.js';
import { addressField, field } from '../lib/form.js';
import { duration, number } from '../lib/format.js';
import { live } from '../lib/live.js';
import { inEnglish } from '../lib/server_texts.js';
import { may } from '../lib/session.js';
import { pagedTable, table } from '../lib/table.js';
import { language, rich, t } from '../lib/texts.js';
import { badge, card, empty, facts, figureIn, muted, notice, page, row, stats, when } from '../lib/ui.js';
import { releaseTenantButton } from './tenant_hold.js';

/** @typedef {{domain: string, state: string, reason: string | null, recipients: number, oldest: number}} Destination */
/** @typedef {Destination & {reasons: Destination[]}} Group */
/** @typedef {{filter: Record<string, string | boolean>, what: string, reload: () => unknown}} Selection `what` is the filter in words */

const REFRESH_S = 10;
const REASONS_MAX = 3;
/** @type {Record<string, [import('../lib/ui.js').Tone, string]>} */
const STATES = {
  ready: ['info', t('queue.ready')], sending: ['info', t('queue.sending')], waiting: ['warn', t('queue.waiting')],
  held: ['bad', t('common.held')], notice: ['plain', t('queue.bouncing')],
  handoff: ['warn', t('queue.handoff')], scheduled: ['info', t('queue.scheduled')], quota: ['warn', t('queue.quota')],
};
/** @type {Record<string, string>} the states of mail for our own mailboxes */
const LOCAL_STATES = {
  handoff: t('queue.local_handoff'),
  scheduled: t('queue.local_scheduled'),
  quota: t('queue.local_quota'),
};

/** @param {string} state */
const stateBadge = (state) => badge(...STATES[state] ?? ['plain', state]);

/** Inside a sentence. English has the API's word. @param {string} state */
const stateName = (state) => (language !== 'en' && STATES[state]?.[1]) || state;

/** Returns whether journal copies were spared. @param {string} change @param {Selection} selection @param {string} [reason] */
async function apply(change, { filter, reload }, reason) {
  try {
    const result = await api.post(`/queue/${change}`, { ...filter, ...(reason && { reason }) });
    if (result.recipients > 0) toast(t(`queue.done.${change}`, { count: result.recipients }));
    if (result.pending > 0) toast(t('queue.being_sent'), 'info');
    if (result.recipients + result.pending === 0 && !result.warnings?.length) toast(t('queue.gone'), 'info');
    return Boolean(result.journal_spared);
  } finally {
    await reload();
  }
}

/**
 * Asks whether a change that has spared journal copies is to apply to them too.
 * @param {'hold' | 'drop'} change @param {Selection} s @param {boolean} spared @param {string} [reason]
 */
function journalQuestion(change, s, spared, reason) {
  if (!spared || !may('provider')) return;
  formDialog({
    title: t(`queue.journal.${change}_question`), submit: t(`queue.journal.${change}`), danger: true,
    save: () => apply(change, { ...s, filter: { ...s.filter, journal: true } }, reason),
  }, h('p', {}, t(`queue.journal.${change}_effect`)));
}

const reasonField = () => field('reason', t('queue.reason'), { maxlength: 200, hint: t('queue.reason_hint') });

/** @param {Selection} s */
const dropButton = (s) => button('', () => formDialog(
  { title: t('queue.drop_question'), submit: t('queue.drop'), danger: true, save: () => apply('drop', s), done: (spared) => journalQuestion('drop', s, spared) },
  h('p', {}, rich('queue.drop_effect', { what: text(s.what) }))), { icon: 'trash', kind: 'quiet', name: t('queue.drop_named', { what: s.what }) });

/** Each request leaves an audit line, so the subject is fetched only on demand. @param {string} id */
function inspectButton(id) {
  /** @param {{user: string, client: string | null, subject: string}} m */
  const show = (m) => dialog(t('queue.inspected'), (close) => [
    facts([[t('common.subject'), text(m.subject || '–')], [t('queue.client'), m.client ? h('code', {}, m.client) : t('queue.client_unknown')],
      [t('common.account'), text(m.user)], [t('find.queue_id'), h('code', {}, id)]]),
    muted(t('queue.inspect_audited')),
    row(button(t('common.close'), close, { kind: 'primary', reads: true })),
  ]);
  return button(t('queue.inspect'), () => api.get(path`/queue/held/${id}`).then(onThisScreen(show)), { reads: true, name: t('queue.inspect_named', { id }) });
}

/** @param {string} state @param {Selection} s */
function actions(state, s) {
  const hold = () => formDialog({
    title: t('queue.hold_question'), submit: t('queue.hold'),
    save: async (values) => ({ reason: values.text('reason'), spared: await apply('hold', s, values.text('reason')) }),
    done: ({ spared, reason }) => journalQuestion('hold', s, spared, reason),
  }, h('p', {}, rich(state === 'scheduled' ? 'queue.hold_scheduled_effect' : 'queue.hold_effect', { what: text(s.what) })), reasonField());
  return state !== 'notice' && row(
    state === 'held' && Boolean(s.filter.id) && inspectButton(String(s.filter.id)),
    state === 'waiting' && button(t('queue.retry'), () => apply('retry', s), { name: t('queue.retry_named', { what: s.what }) }),
    state === 'held' ? button(t('queue.release'), () => apply('release', s), { name: t('queue.release_named', { what: s.what }) })
      : button(t('queue.hold'), hold, { name: t('queue.hold_named', { what: s.what }) }),
    dropButton(s));
}

/** A change selects mail by destination and state, so each row is exactly that. @param {Destination[]} destinations */
function groupsOf(destinations) {
  /** @type {Map<string, Group>} */
  const groups = new Map();
  for (const d of destinations) {
    const key = `${d.state} ${d.domain}`;
    const group = groups.get(key) ?? { ...d, recipients: 0, reasons: [] };
    groups.set(key, { ...group, recipients: group.recipients + d.recipients, oldest: Math.min(group.oldest, d.oldest), reasons: [...group.reasons, d] });
  }
  return [...groups.values()].sort((a, b) => b.recipients - a.recipients);
}

/** @param {Group} group */
function reasons({ reasons: all }) {
  return h('ul', { class: 'reasons' },
    all.slice(0, REASONS_MAX).map((d) => h('li', {}, all.length > 1 && h('strong', {}, `${number(d.recipients)} × `),
      d.reason ? inEnglish(d.reason) : t('queue.not_tried'))),
    all.length > REASONS_MAX && h('li', {}, t('queue.other_reasons', { count: all.length - REASONS_MAX })));
}

/** @param {Destination[]} destinations @param {() => unknown} reload */
function destinationsCard(destinations, reload) {
  const groups = groupsOf(destinations);
  if (groups.length === 0) return card({}, empty('check', t('queue.none'), t('queue.none_hint')));
  /** Mail for our own users has no destination, and no filter selects it. @param {Group} g */
  const name = (g) => (g.domain ? h('a', { href: withQuery('#/queue', { domain: g.domain }) }, text(g.domain)) : t('queue.own_users'));
  return card({ title: t('queue.by_destination'), lead: destinations.length >= 100 && t('queue.largest') }, table([
    { title: t('queue.destination'), cell: name },
    { title: t('queue.recipients'), kind: 'number', cell: (g) => number(g.recipients) },
    { title: t('common.state'), cell: (g) => stateBadge(g.state) },
    { title: t('queue.reason'), cell: reasons },
    { title: t('queue.oldest'), cell: (g) => when(g.oldest) },
    { title: t('common.actions'), kind: 'actions', cell: ({ domain, state }) => domain &&
      actions(state, { filter: { domain, state }, what: t('queue.all_for', { state: stateName(state), domain }), reload }) },
  ], groups));
}

/** @param {{user: string, since: number, reason: string, recipients: number}[]} accounts @param {() => unknown} reload */
function heldCard(accounts, reload) {
  /** @param {string} user */
  async function release(user) {
    await api.post('/queue/release', { from: user });
    toast(rich('queue.can_send', { user: text(user) }));
    await reload();
  }
  const lead = t('queue.held_lead');
  return accounts.length > 0 && card({ title: t('queue.held_accounts'), lead }, table([
    { title: t('common.account'), cell: (a) => h('a', { href: withQuery('#/queue', { from: a.user }) }, text(a.user)) },
    { title: t('queue.recipients'), kind: 'number', cell: (a) => number(a.recipients) },
    { title: t('queue.reason'), cell: (a) => h('span', { class: 'reasons' }, text(a.reason)) },
    { title: t('queue.since'), cell: (a) => when(a.since) },
    { title: t('common.actions'), kind: 'actions', cell: ({ user, recipients }) => row(
      h('a', { class: 'button', href: path`#/users/${user}`, 'aria-label': t('queue.open_user_named', { user }) }, t('queue.open_user')),
      button(t('queue.release'), () => release(user), { name: t('queue.release_named', { what: user }) }),
      recipients > 0 && dropButton({ filter: { from: user }, what: t('queue.all_from', { user }), reload })) },
  ], accounts));
}

/** @param {{tenant: string, since: number, reason: string}[]} tenants @param {() => unknown} reload */
function heldTenantsCard(tenants, reload) {
  return tenants.length > 0 && card({ title: t('queue.held_tenants') }, table([
    { title: t('common.tenant'), cell: ({ tenant }) => h('a', { href: withQuery('#/queue', { tenant }) }, text(tenant)) },
    { title: t('queue.reason'), cell: (held) => h('span', { class: 'reasons' }, text(held.reason)) },
    { title: t('queue.since'), cell: (held) => when(held.since) },
    { title: t('common.actions'), kind: 'actions', cell: ({ tenant }) => row(
      h('a', { class: 'button', href: path`#/tenants/${tenant}`, 'aria-label': t('queue.open_tenant_named', { tenant }) }, t('queue.open_tenant')),
      releaseTenantButton(tenant, reload), dropButton({ filter: { tenant }, what: t('queue.all_from', { user: tenant }), reload })) },
  ], tenants));
}

/** @param {any} q the queue's status */
function localCard(q) {
  const states = Object.keys(LOCAL_STATES).filter((state) => q[state] > 0);
  return states.length > 0 && card({ title: t('queue.local'), lead: t('queue.local_lead') }, table([
    { title: t('queue.mail'), cell: (state) => h('a', { href: withQuery('#/queue', { state }) }, LOCAL_STATES[state]) },
    { title: t('queue.recipients'), kind: 'number', cell: (state) => number(q[state]) },
    { title: t('common.state'), cell: stateBadge },
    { title: t('queue.due_since'), cell: (state) => (state === 'handoff' ? when(q.oldest_handoff) : '–') },
  ], states));
}

/** @param {{shard: number}[]} missing empty for a customer */
function incompleteNotice(missing) {
  const which = missing.length > 0 ? t('queue.leaderless', { shards: missing.map((m) => m.shard).join(', ') }) : t('queue.incomplete');
  return notice('warn', which, ' ', t('queue.not_shown'));
}

/** @param {number} time */
const age = (time) => figureIn(duration(Math.max(Date.now() / 1000 - time, 1)));

function overview() {
  const body = live(async () => {
    const q = await api.get('/queue/status');
    return [
      q.incomplete && incompleteNotice(q.missing_shards),
      q.stopped_shards.length > 0 && notice('warn', rich('queue.stopped', { count: q.stopped_shards.length, reason: text(q.stopped_shards[0].reason) })),
      stats([
        { label: t('queue.on_its_way'), value: number(q.ready + q.sending), note: t('queue.on_its_way_note') },
        { label: t('queue.waiting'), value: number(q.waiting), note: t('queue.waiting_note') },
        { label: t('common.held'), value: number(q.held),
          note: q.held_accounts.length ? t('queue.held_count', { count: q.held_accounts.length }) : t('queue.none_held') },
        { label: t('queue.oldest'), value: q.oldest ? age(q.oldest) : '–', note: t('queue.oldest_note') },
      ]),
      heldTenantsCard(q.held_tenants, body.reload),
      heldCard(q.held_accounts, body.reload),
      localCard(q),
      destinationsCard(q.destinations, body.reload),
    ];
  }, { every: REFRESH_S });
  const holdAccount = () => formDialog({
    title: t('queue.hold_account'), submit: t('queue.hold'), message: t('queue.account_held'), done: body.reload,
    save: (values) => api.post('/queue/hold', { account: values.text('account'), reason: values.text('reason') || undefined }),
  }, h('p', {}, t('queue.hold_account_effect')), addressField('account', t('common.address')), reasonField());
  const hold = button(t('queue.hold_account'), holdAccount, { icon: 'lock' });
  return page({ title: t('nav.queue'), lead: t('queue.lead'), actions: hold }, body);
}

/** @param {'domain' | 'from' | 'tenant' | 'state'} by @param {string} name */
function messages(by, name) {
  /** @param {any} m */
  function why(m) {
    const reason = m.held || m.reply;
    return h('div', { class: 'reasons' }, reason ? inEnglish(reason) : t('queue.not_tried'),
      m.state === 'waiting' && m.due && h('p', {}, rich('queue.next_attempt', { when: when(m.due) })),
      m.state === 'scheduled' && h('p', {}, rich('queue.due', { when: when(m.due) })));
  }
  /** @type {import('../lib/live.js').Live} */
  const list = pagedTable({
    route: '/queue',
    query: { [by]: name },
    every: REFRESH_S,
    none: empty('check', t('queue.no_such')),
    columns: [
      { title: t('common.from'), cell: (/** @type {any} */ m) => text(m.from || '<>') },
      { title: t('common.to'), value: (m) => m.to.join(', '),
        cell: (m) => (m.to.length > 2 ? rich('common.and_more', { names: texts(m.to.slice(0, 2)), count: m.to.length - 2 }) : texts(m.to)) },
      { title: t('common.state'), cell: (m) => stateBadge(m.state) },
      { title: t('queue.reason'), cell: why },
      { title: t('queue.accepted'), cell: (m) => when(m.accepted) },
      { title: t('common.actions'), kind: 'actions', cell: ({ id, domain, state }) => (domain
        ? actions(state, { filter: { id, domain }, what: t('queue.one_for', { id, domain }), reload: list.reload })
        : ['scheduled', 'held'].includes(state) &&
          actions(state, { filter: { id, state }, what: t('queue.one_in_state', { id, state: stateName(state) }), reload: list.reload })) },
    ],
  });
  const title = by === 'state' ? LOCAL_STATES[name] ?? t('queue.queued') : rich(by === 'domain' ? 'queue.mail_for' : 'queue.mail_from', { name: text(name) });
  return page({ title, back: { href: '#/queue', label: t('nav.queue') } }, card({}, list));
}

/** @param {import('../screens.js').View} view */
export default async function ({ query }) {
  const by = /** @type {const} */ (['domain', 'from', 'tenant', 'state']).find((name) => query.get(name));
  return by ? messages(by, query.get(by) ?? '') : overview();
}
