// Security: the password, the second step, application passwords and sessions.
import { button, copyable } from '../lib/actions.js';
import { api, events, path } from '../lib/api.js';
import { formDialog, secretDialog } from '../lib/dialog.js';
import { h, svg, text } from '../lib/dom.js';
import { expiryField, field, fieldError } from '../lib/form.js';
import { date } from '../lib/format.js';
import { live } from '../lib/live.js';
import { qrCode } from '../lib/qr.js';
import { loadMe, me, myAddress } from '../lib/session.js';
import { table } from '../lib/table.js';
import { rich, t } from '../lib/texts.js';
import { badge, card, empty, muted, page, row, setting, when } from '../lib/ui.js';

/** @typedef {{name: string, protocols: string[], created: number, expires: number | null, expired: boolean}} AppPassword */

const QR_MARGIN = 4;
/** @type {Record<string, string>} */
const PROTOCOLS = { imap: 'IMAP', pop3: 'POP3', managesieve: 'ManageSieve', submission: 'SMTP' };

/** @param {string} name */
const currentPassword = (name) => field(name, t('security.current_password'), { type: 'password', required: true, autocomplete: 'current-password' });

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
  muted(t('security.change_effect')));
}

/** @param {string} content */
function qrImage(content) {
  const grid = qrCode(content);
  if (!grid) return null;
  const size = grid.length + 2 * QR_MARGIN;
  const d = grid.flatMap((line, y) => line.map((dark, x) => (dark ? `M${x + QR_MARGIN} ${y + QR_MARGIN}h1v1h-1z` : ''))).join('');
  return svg('svg', { class: 'qr', viewBox: `0 0 ${size} ${size}`, role: 'img', 'aria-label': t('security.qr') }, svg('path', { d }));
}

/** @param {() => unknown} done */
function turnOnTotp(done) {
  /** @param {{secret: string, uri: string}} key */
  const confirm = ({ secret, uri }) => formDialog({
    title: t('security.scan'),
    submit: t('common.turn_on'),
    save: (values) => api.post('/me/totp/confirm', { code: values.text('code').replaceAll(' ', '') }),
    message: t('security.totp_is_on'),
    done,
  },
  qrImage(uri),
  h('div', {}, muted(t('security.enter_key')), copyable(secret, t('security.copy_key'))),
  field('code', t('common.code'), { required: true, autofocus: true, inputmode: 'numeric', autocomplete: 'one-time-code', hint: t('security.code_hint') }));

  formDialog({ title: t('security.totp_on_title'), submit: t('common.continue'),
    save: (values) => api.post('/me/totp', { password: values.raw('password') }), done: confirm },
  currentPassword('password'));
}

/** @param {() => unknown} done */
function turnOffTotp(done) {
  formDialog({
    title: t('common.totp_off_question'),
    submit: t('common.turn_off'),
    danger: true,
    save: (values) => api.post('/me/totp/remove', { password: values.raw('password') }),
    message: t('common.totp_is_off'),
    done,
  }, currentPassword('password'));
}

/** @param {() => unknown} changed */
function signInCard(changed) {
  return card({}, h('div', {},
    setting(t('common.password'), t('security.password_hint'), button(t('security.change'), changePassword)),
    setting(row(t('common.totp'), me.totp ? badge('ok', t('common.on')) : badge('plain', t('common.off'))),
      t('security.totp_hint'),
      me.totp ? button(t('common.turn_off'), () => turnOffTotp(changed)) : button(t('common.turn_on'), () => turnOnTotp(changed)))));
}

/** @param {string} route @param {() => unknown} changed */
function addAppPassword(route, changed) {
  formDialog({
    title: t('security.app_new'),
    submit: t('security.app_make'),
    save: (values) => api.post(route, { name: values.label('name'), expires: values.text('expires') || undefined }),
    done({ password }) {
      secretDialog(t('security.app_secret'), password, t('security.app_secret_hint'));
      return changed();
    },
  }, field('name', t('common.name'), { required: true, hint: t('security.app_name_hint') }), expiryField());
}

/** @param {string} address */
export function appPasswordsCard(address) {
  const route = path`/users/${address}/app-passwords`;
  /** @param {AppPassword} p */
  const revoke = (p) => formDialog({
    title: rich('common.revoke_question', { name: text(p.name) }),
    submit: t('common.revoke'),
    danger: true,
    save: () => api.delete(route + path`/${p.name}`),
    message: t('security.app_revoked'),
    done: list.reload,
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
export function sessionsCard(address) {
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
  });
  const disconnect = () => formDialog({
    title: t('security.disconnect_question'),
    submit: t('security.disconnect'),
    save: () => api.delete(path`/users/${address}/sessions`),
    message: t('security.disconnected'),
    done: list.reload,
  }, h('p', {}, t('security.disconnect_effect')));
  return card({ title: t('common.sessions'), lead: t('security.sessions_lead'), actions: button(t('security.disconnect_programs'), disconnect) }, list);
}

/** @param {import('../screens.js').View} view */
export default async function (view) {
  await loadMe();
  return page({ title: t('nav.security') }, signInCard(view.reload), appPasswordsCard(myAddress()), sessionsCard(myAddress()));
}
