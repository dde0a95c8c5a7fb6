// The queue of outgoing mail: by destination and reason, held accounts, and with ?domain=, ?from= or ?state= single messages.
import { button, toast } from '../lib/actions.js';
import { api, withQuery } from '../lib/api.js';
import { formDialog } from '../lib/dialog.js';
import { h, text, texts } from '../lib/dom.js';
import { addressField, field } from '../lib/form.js';
import { count, duration, number } from '../lib/format.js';
import { live } from '../lib/live.js';
import { pagedTable, table } from '../lib/table.js';
import { badge, card, empty, notice, page, row, stats, when } from '../lib/ui.js';

/** @typedef {{domain: string, state: string, reason: string | null, recipients: number, oldest: number}} Destination */
/** @typedef {Destination & {reasons: Destination[]}} Group */
/** @typedef {{filter: Record<string, string>, what: string, reload: () => unknown}} Selection `what` is the filter in words */

const REFRESH_S = 10;
const REASONS_MAX = 3;
/** @type {Record<string, [import('../lib/ui.js').Tone, string]>} */
const STATES = {
  ready: ['info', 'Ready'], sending: ['info', 'Sending'], waiting: ['warn', 'Waiting'], held: ['bad', 'Held'], notice: ['plain', 'Bouncing'],
  handoff: ['warn', 'Not stored yet'], scheduled: ['info', 'Scheduled'], quota: ['warn', 'Mailbox full'],
};
/** @type {Record<string, string>} the states of mail for our own mailboxes */
const LOCAL_STATES = {
  handoff: 'Mail that the recipient’s storage has not taken yet',
  scheduled: 'Mail that its sender has scheduled for later',
  quota: 'Mail that waits for room in a full mailbox',
};

/** @param {string} state */
const stateBadge = (state) => badge(...STATES[state] ?? ['plain', state]);

/** @param {string} change @param {string} done @param {Selection} selection @param {string} [reason] */
async function apply(change, done, { filter, reload }, reason) {
  try {
    const result = await api.post(`/queue/${change}`, { ...filter, ...(reason && { reason }) });
    if (result.recipients > 0) toast(`Mail for ${count(result.recipients, 'recipient')} ${done}.`);
    if (result.pending > 0) toast('Some of it is being sent right now. That is changed only if the attempt fails.', 'info');
    if (result.recipients + result.pending === 0 && !result.warnings?.length) toast('No such mail is in the queue any more.', 'info');
  } finally {
    await reload();
  }
}

const reasonField = () => field('reason', 'Reason', { maxlength: 200, hint: 'Senders can read it.' });

/** @param {Selection} s */
const dropButton = (s) => button('', () => formDialog(
  { title: 'Drop this mail?', submit: 'Drop', danger: true, save: () => apply('drop', 'is dropped', s) },
  h('p', {}, 'This deletes ', text(s.what), '. Nobody is told, and it cannot be undone.')), { icon: 'trash', kind: 'quiet', name: `Drop ${s.what}` });

/** @param {string} state @param {Selection} s */
function actions(state, s) {
  const hold = () => formDialog(
    { title: 'Hold this mail?', submit: 'Hold', save: (values) => apply('hold', 'is held', s, values.text('reason')) },
    h('p', {}, 'This keeps ', text(s.what),
      state === 'scheduled' ? ' from arriving until you release it.' : ' from leaving until you release it. It still expires.'), reasonField());
  return state !== 'notice' && row(
    state === 'waiting' && button('Retry', () => apply('retry', 'is tried again', s), { name: `Retry ${s.what}` }),
    state === 'held' ? button('Release', () => apply('release', 'is released', s), { name: `Release ${s.what}` }) : button('Hold', hold, { name: `Hold ${s.what}` }),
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
    all.slice(0, REASONS_MAX).map((d) => h('li', {}, all.length > 1 && h('strong', {}, `${number(d.recipients)} × `), d.reason ? text(d.reason) : 'Not tried yet')),
    all.length > REASONS_MAX && h('li', {}, `And ${count(all.length - REASONS_MAX, 'other reason')}`));
}

/** @param {Destination[]} destinations @param {() => unknown} reload */
function destinationsCard(destinations, reload) {
  const groups = groupsOf(destinations);
  if (groups.length === 0) return card({}, empty('check', 'No mail waits for other servers', 'All outgoing mail has left.'));
  /** Mail for our own users has no destination, and no filter selects it. @param {Group} g */
  const name = (g) => (g.domain ? h('a', { href: withQuery('#/queue', { domain: g.domain }) }, text(g.domain)) : 'Our own users');
  return card({ title: 'By destination', lead: destinations.length >= 100 && 'The largest ones.' }, table([
    { title: 'Destination', cell: name },
    { title: 'Recipients', kind: 'number', cell: (g) => number(g.recipients) },
    { title: 'State', cell: (g) => stateBadge(g.state) },
    { title: 'Reason', cell: reasons },
    { title: 'Oldest', cell: (g) => when(g.oldest) },
    { title: 'Actions', kind: 'actions', cell: ({ domain, state }) => domain &&
      actions(state, { filter: { domain, state }, what: `all ${state} mail for ${domain}`, reload }) },
  ], groups));
}

/** @param {{user: string, since: number, reason: string, recipients: number}[]} accounts @param {() => unknown} reload */
function heldCard(accounts, reload) {
  /** @param {string} user */
  async function release(user) {
    await api.post('/queue/release', { from: user });
    toast([text(user), ' can send again.']);
    await reload();
  }
  const lead = 'Nothing that they send leaves. If a password was stolen, change it and drop the mail before you release.';
  return accounts.length > 0 && card({ title: 'Held accounts', lead }, table([
    { title: 'Account', cell: (a) => h('a', { href: withQuery('#/queue', { from: a.user }) }, text(a.user)) },
    { title: 'Recipients', kind: 'number', cell: (a) => number(a.recipients) },
    { title: 'Reason', cell: (a) => h('span', { class: 'reasons' }, text(a.reason)) },
    { title: 'Since', cell: (a) => when(a.since) },
    { title: 'Actions', kind: 'actions', cell: ({ user, recipients }) => row(
      button('Release', () => release(user), { name: `Release ${user}` }),
      recipients > 0 && dropButton({ filter: { from: user }, what: `all queued mail from ${user}`, reload })) },
  ], accounts));
}

/** @param {any} q the queue's status */
function localCard(q) {
  const states = Object.keys(LOCAL_STATES).filter((state) => q[state] > 0);
  return states.length > 0 && card({ title: 'For our own mailboxes', lead: 'It is accepted, and is delivered by itself.' }, table([
    { title: 'Mail', cell: (state) => h('a', { href: withQuery('#/queue', { state }) }, LOCAL_STATES[state]) },
    { title: 'Recipients', kind: 'number', cell: (state) => number(q[state]) },
    { title: 'State', cell: stateBadge },
    { title: 'Due since', cell: (state) => (state === 'handoff' ? when(q.oldest_handoff) : '–') },
  ], states));
}

/** @param {{shard: number}[]} missing empty for a customer */
function incompleteNotice(missing) {
  const which = missing.length > 0 ? `Shards without a leader: ${missing.map((m) => m.shard).join(', ')}.` : 'A part of the storage does not answer.';
  return notice('warn', `${which} Mail that waits there is not shown.`);
}

/** @param {number} time */
function age(time) {
  const [figure, unit] = duration(Math.max(Date.now() / 1000 - time, 1)).split(' ');
  return [figure, h('span', { class: 'muted' }, ` ${unit}`)];
}

function overview() {
  const body = live(async () => {
    const q = await api.get('/queue/status');
    return [
      q.incomplete && incompleteNotice(q.missing_shards),
      q.stopped_shards.length > 0 && notice('warn', `The queue is stopped in ${count(q.stopped_shards.length, 'shard')}: `, text(q.stopped_shards[0].reason),
        '. No mail leaves them until an operator starts it.'),
      stats([
        { label: 'On its way', value: number(q.ready + q.sending), note: 'Due, or being sent' },
        { label: 'Waiting', value: number(q.waiting), note: 'To be tried again' },
        { label: 'Held', value: number(q.held), note: q.held_accounts.length ? count(q.held_accounts.length, 'held account') : 'No account is held' },
        { label: 'Oldest', value: q.oldest ? age(q.oldest) : '–', note: 'Time in the queue' },
      ]),
      heldCard(q.held_accounts, body.reload),
      localCard(q),
      destinationsCard(q.destinations, body.reload),
    ];
  }, { every: REFRESH_S });
  const holdAccount = () => formDialog({
    title: 'Hold an account', submit: 'Hold', message: 'The account is held.', done: body.reload,
    save: (values) => api.post('/queue/hold', { account: values.text('account'), reason: values.text('reason') || undefined }),
  }, h('p', {}, 'Its queued mail, and all that it sends later, stays here until you release it.'), addressField('account', 'Address'), reasonField());
  const hold = button('Hold an account', holdAccount, { icon: 'lock' });
  return page({ title: 'Queue', lead: 'Mail that has not left yet, counted by its recipients.', actions: hold }, body);
}

/** @param {'domain' | 'from' | 'state'} by @param {string} name */
function messages(by, name) {
  /** @param {any} m */
  function why(m) {
    const reason = m.held || m.reply;
    return h('div', { class: 'reasons' }, reason ? text(reason) : 'Not tried yet', m.state === 'waiting' && m.due && h('p', {}, 'Next attempt ', when(m.due)),
      m.state === 'scheduled' && h('p', {}, 'Due ', when(m.due)));
  }
  /** @type {import('../lib/live.js').Live} */
  const list = pagedTable({
    route: '/queue',
    query: { [by]: name },
    every: REFRESH_S,
    none: empty('check', 'No such mail is in the queue'),
    columns: [
      { title: 'From', cell: (/** @type {any} */ m) => text(m.from || '<>') },
      { title: 'To', cell: (m) => [texts(m.to.slice(0, 2)), m.to.length > 2 && ` and ${m.to.length - 2} more`] },
      { title: 'State', cell: (m) => stateBadge(m.state) },
      { title: 'Reason', cell: why },
      { title: 'Accepted', cell: (m) => when(m.accepted) },
      { title: 'Actions', kind: 'actions', cell: ({ id, domain, state }) => (domain
        ? actions(state, { filter: { id, domain }, what: `message ${id} for ${domain}`, reload: list.reload })
        : ['scheduled', 'held'].includes(state) && actions(state, { filter: { id, state }, what: `message ${id} where it is ${state}`, reload: list.reload })) },
    ],
  });
  const title = by === 'state' ? LOCAL_STATES[name] ?? 'Queued mail' : [by === 'domain' ? 'Mail for ' : 'Mail from ', text(name)];
  return page({ title, back: { href: '#/queue', label: 'Queue' } }, card({}, list));
}

/** @param {import('../screens.js').View} view */
export default async function ({ query }) {
  const by = /** @type {const} */ (['domain', 'from', 'state']).find((name) => query.get(name));
  return by ? messages(by, query.get(by) ?? '') : overview();
}
