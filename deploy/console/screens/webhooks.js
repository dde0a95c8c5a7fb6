// Webhooks: the receivers, and the events of each.
import { button, toast } from '../lib/actions.js';
import { api, path } from '../lib/api.js';
import { formDialog, secretDialog } from '../lib/dialog.js';
import { h, text, texts } from '../lib/dom.js';
import { field } from '../lib/form.js';
import { relative } from '../lib/format.js';
import { live } from '../lib/live.js';
import { said } from '../lib/server_texts.js';
import { pagedTable } from '../lib/table.js';
import { rich, t } from '../lib/texts.js';
import { badge, card, empty, muted, page, row, setting, when } from '../lib/ui.js';

/** @typedef {{name: string, url: string, events: string[], waiting: number, failed: number, dropped: number, failing: boolean, paused_until?: number}} Webhook */
/**
 * @typedef {{id: string, time: number, type: string, subject: string | null, state: keyof typeof STATES,
 * error_coded?: import('../lib/server_texts.js').Coded,
 *   next_attempt: number | null, status: number | null, error: string | null}} Delivery
 */

const REFRESH_S = 3;
const STATES = {
  waiting: () => badge('info', t('webhooks.waiting')),
  delivered: () => badge('ok', t('webhooks.delivered')),
  failed: () => badge('bad', t('webhooks.failed')),
};

/** @param {string} [value] */
const urlField = (value) => field('url', t('webhooks.url'), { value, required: true, inputmode: 'url', hint: t('webhooks.url_hint') });

/** @param {{secret: string}} made */
const showSecret = ({ secret }) => secretDialog(t('webhooks.secret'), secret, t('webhooks.secret_hint'));

/** @param {Webhook} hook */
function state({ waiting, failed, dropped, failing, paused_until }) {
  return row(
    Boolean(paused_until) && badge('warn', t('webhooks.paused')),
    waiting > 0 && badge(failing ? 'warn' : 'info', t('webhooks.n_waiting', { count: waiting })),
    failed > 0 && badge('bad', t('webhooks.n_failed', { count: failed })),
    dropped > 0 && badge(failing ? 'bad' : 'plain', t('webhooks.n_dropped', { count: dropped })),
    waiting + failed === 0 && badge('ok', t('webhooks.nothing_waits')));
}

function listPage() {
  const list = pagedTable({
    route: '/webhooks',
    every: REFRESH_S,
    none: empty('away', t('webhooks.none')),
    /** @type {import('../lib/table.js').Column<Webhook>[]} */
    columns: [
      { title: t('common.name'), cell: (hook) => h('a', { href: path`#/webhooks/${hook.name}` }, text(hook.name)) },
      { title: t('webhooks.url'), cell: (hook) => text(hook.url) },
      { title: t('common.state'), cell: state },
    ],
  });
  const add = () => formDialog({
    title: t('webhooks.add'), submit: t('webhooks.add'),
    save: (values) => api.create(path`/webhooks/${values.label('name')}`, { url: values.text('url') }, 'name'),
    done(made) {
      showSecret(made);
      return list.reload();
    },
  }, field('name', t('common.name'), { required: true }), urlField());
  return page({ title: t('nav.webhooks'), lead: t('webhooks.lead'), actions: button(t('webhooks.add'), add, { icon: 'plus', kind: 'primary' }) },
    card({}, list));
}

/** @param {Delivery} d */
function outcome(d) {
  return [
    STATES[d.state](),
    d.state !== 'delivered' && d.status !== null && muted(t('webhooks.answer', { status: d.status })),
    d.error && muted(said(d.error, d.error_coded)),
    d.next_attempt !== null && d.next_attempt > Date.now() / 1000 &&
      muted(t('webhooks.next', { time: d.next_attempt < Date.now() / 1000 + 45 ? t('time.soon') : relative(d.next_attempt) })),
  ];
}

/** @param {string} route of the webhook */
function eventsCard(route) {
  /** @param {string} action @param {object} body */
  async function send(action, body) {
    const { events = 1 } = await api.post(`${route}/${action}`, body);
    toast(t('webhooks.queued', { count: events }));
    await Promise.all([list.reload(), summary.reload()]);
  }
  const summary = live(async () => {
    const hook = await api.get(route);
    return row(state(hook), hook.failed > 0 && button(t('webhooks.resend_failed'), () => send('resend', {})));
  }, { every: REFRESH_S });
  const list = pagedTable({
    route: `${route}/events`,
    every: REFRESH_S,
    none: empty('clock', t('webhooks.no_events')),
    /** @type {import('../lib/table.js').Column<Delivery>[]} */
    columns: [
      { title: t('webhooks.event'), cell: (d) => [h('code', { title: d.id }, d.type), d.subject && muted(text(d.subject))] },
      { title: t('audit.when'), cell: (d) => when(d.time) },
      { title: t('common.state'), cell: outcome },
      { title: t('common.actions'), kind: 'actions', cell: (d) => button(t('webhooks.resend'), () => send('resend', { event: d.id }),
        { name: t('webhooks.resend_named', { name: `${d.type} ${d.subject ?? ''}`.trim() }) }) },
    ],
  });
  return card({ title: t('webhooks.events'), actions: button(t('webhooks.test'), () => send('test', {})) }, summary, list);
}

/** @param {import('../screens.js').View} view */
export default async function ({ params: [name], reload }) {
  if (!name) return listPage();
  const route = path`/webhooks/${name}`;
  /** @type {Webhook} */
  const hook = await api.get(route);
  const change = () => formDialog({
    title: t('webhooks.change'), submit: t('common.save'), message: t('common.saved'), done: reload,
    save: (values) => api.patch(route, { url: values.text('url') }),
  }, urlField(hook.url));
  const rotate = () => formDialog({
    title: t('webhooks.rotate'), submit: t('webhooks.rotate'), done: showSecret, save: () => api.post(`${route}/secret`, {}),
  }, h('p', {}, t('webhooks.rotate_effect')));
  const remove = () => formDialog({
    title: rich('common.remove_question', { name: text(name) }), submit: t('common.remove'), danger: true,
    save: () => api.delete(route), done: () => location.replace('#/webhooks'),
  }, h('p', {}, t('webhooks.remove_effect')));
  return page({
    title: text(name),
    lead: hook.events.length > 0 ? rich('webhooks.only', { types: texts(hook.events) }) : t('webhooks.all'),
    back: { href: '#/webhooks', label: t('nav.webhooks') },
    actions: button(t('common.remove'), remove, { kind: 'danger' }),
  },
  card({},
    setting(t('webhooks.url'), text(hook.url), button(t('webhooks.change'), change)),
    setting(t('webhooks.secret'), t('webhooks.secret_hint'), button(t('webhooks.rotate'), rotate))),
  eventsCard(route));
}
