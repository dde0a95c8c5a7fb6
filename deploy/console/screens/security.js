// Security: the password, the second step, application passwords and sessions.
import { button } from '../lib/actions.js';
import { api, events, path } from '../lib/api.js';
import { formDialog, secretDialog } from '../lib/dialog.js';
import { h, text } from '../lib/dom.js';
import { currentPassword, expiryField, field, fieldError } from '../lib/form.js';
import { date } from '../lib/format.js';
import { live } from '../lib/live.js';
import { may, myAddress } from '../lib/session.js';
import { table } from '../lib/table.js';
import { rich, t } from '../lib/texts.js';
import { badge, card, empty, muted, notice, page, setting, when } from '../lib/ui.js';
import { recoveryCard } from './recovery.js';
import { twoStepSettings } from './two_steps.js';

/** @typedef {{name: string, protocols: string[], created: number, expires: number | null, expired: boolean}} AppPassword */

/** A session may outlast its password by a moment. */
const SESSIONS_REFRESH_S = 5;
/** @type {Record<string, string>} */
const PROTOCOLS = { imap: 'IMAP', pop3: 'POP3', managesieve: 'ManageSieve', submission: 'SMTP' };

function changePassword() {
  const NEW = { type: 'password', required: true, autocomplete: 'new-password' };
  formDialog({
    title: t('security.change_title'),
    submit: t('security.change'),
    async save(values) {
      if (values.raw('password') !== values.raw('again')) throw fieldError('again', t('security.other_password'));
      await api.post(path`/users/${myAddress()}/password`, { old_password: values.raw('old_password'), password: values.raw('password') });
    },
    done: () => events.dispatchEvent(new CustomEvent('signed-out', { detail: t('security.changed') })),
  },
  currentPassword('old_password'),
  field('password', t('security.new_password'), { ...NEW, minlength: 8, hint: t('security.new_password_hint') }),
  field('again', t('security.again'), NEW),
  muted(t('security.change_effect')),
  may('domain') && notice('warn', t('security.change_ends_invitations')));
}

/** @param {import('./mail.js').User} user @param {() => unknown} changed */
function signInCard(user, changed) {
  return card({}, h('div', {},
    setting(t('common.password'), user.app_passwords_only ? t('two_steps.password_hint') : t('security.password_hint'), button(t('security.change'), changePassword)),
    twoStepSettings(user, changed)));
}

/** @param {string} route @param {() => unknown} changed */
function addAppPassword(route, changed) {
  formDialog({
    title: t('security.app_new'),
    submit: t('security.app_make'),
    save: (values) => api.post(route, { name: values.label('name'), expires: values.text('expires') || undefined }),
    reveal: ({ password }) => secretDialog(t('security.app_secret'), password, t('security.app_secret_hint')),
    done: changed,
  }, field('name', t('common.name'), { required: true, hint: t('security.app_name_hint') }), expiryField());
}

/** @param {string} address @param {() => unknown} revoked */
function appPasswordsCard(address, revoked) {
  const route = path`/users/${address}/app-passwords`;
  /** @param {AppPassword} p */
  const revoke = (p) => formDialog({
    title: rich('common.revoke_question', { name: text(p.name) }),
    submit: t('common.revoke'),
    danger: true,
    save: () => api.delete(route + path`/${p.name}`),
    message: t('security.app_revoked'),
    done: () => Promise.all([list.reload(), revoked()]),
  }, h('p', {}, t('security.app_revoke_effect')));
  const list = live(async () => {
    /** @type {AppPassword[]} */
    const passwords = await api.all(route);
    return passwords.length === 0 ? empty('key', t('security.app_none')) : table([
      { title: t('common.name'), cell: (p) => text(p.name) },
      { title: t('common.made'), cell: (p) => when(p.created) },
      { title: t('common.expires'), cell: (p) => (p.expired && badge('warn', t('common.expired'))) || (p.expires ? date(p.expires) : t('common.never')) },
      { title: t('common.actions'), kind: 'actions', cell: (p) => button(t('common.revoke'), () => revoke(p), { name: t('common.revoke_named', { name: p.name }) }) },
    ], passwords);
  });
  return card({
    title: t('common.app_passwords'),
    lead: t('security.app_lead'),
    actions: button(t('security.new_password'), () => addAppPassword(route, list.reload), { icon: 'plus' }),
  }, list);
}

/** @param {string} address */
function sessionsCard(address) {
  /** @typedef {{kind: string, client: string, since: number, id?: string, current?: boolean}} Session */
  /** @param {Session} s */
  const end = ({ id, current, client }) => (current ? badge('ok', t('common.this_browser'))
    : id && button(t('common.sign_out'), () => api.delete(path`/console-sessions/${id}`).then(list.reload), { name: t('security.sign_out_browser', { client }) }));
  const list = live(async () => {
    const [browsers, programs] = await Promise.all([api.all('/console-sessions', { address }), api.all(path`/users/${address}/sessions`)]);
    /** @type {Session[]} */
    const sessions = [
      ...browsers.map((s) => ({ ...s, kind: t('security.console'), since: s.created })),
      ...programs.map((s) => ({ kind: t('security.program', { protocol: PROTOCOLS[s.protocol] ?? s.protocol }), client: s.address, since: s.since })),
    ];
    return sessions.length === 0 ? empty('lock', t('security.no_sessions')) : table([
      { title: t('security.kind'), cell: (s) => s.kind },
      { title: t('common.from'), cell: (s) => text(s.client ?? '') },
      { title: t('common.signed_in'), cell: (s) => when(s.since) },
      { title: t('common.actions'), kind: 'actions', cell: end },
    ], sessions);
  }, { every: SESSIONS_REFRESH_S });
  const disconnect = () => formDialog({
    title: t('security.disconnect_question'),
    submit: t('security.disconnect'),
    save: () => api.delete(path`/users/${address}/sessions`),
    message: t('security.disconnected'),
    done: list.reload,
  }, h('p', {}, t('security.disconnect_effect')));
  const element = card({ title: t('common.sessions'), lead: t('security.sessions_lead'), actions: button(t('security.disconnect_programs'), disconnect) }, list);
  return { element, reload: list.reload };
}

/** The application passwords, and the sessions, which end with their password. @param {string} address */
export function loginCards(address) {
  const sessions = sessionsCard(address);
  return [appPasswordsCard(address, sessions.reload), sessions.element];
}

/** @param {import('../screens.js').View} view */
export default async function (view) {
  const user = await api.get(path`/users/${myAddress()}`);
  return page({ title: t('nav.security') }, signInCard(user, view.reload), recoveryCard(myAddress()), loginCards(myAddress()));
}
