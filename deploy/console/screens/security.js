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
import { badge, card, empty, muted, page, row, setting, when } from '../lib/ui.js';

/** @typedef {{name: string, protocols: string[], created: number, expires: number | null, expired: boolean}} AppPassword */

const QR_MARGIN = 4;
/** @type {Record<string, string>} */
const PROTOCOLS = { imap: 'IMAP', pop3: 'POP3', managesieve: 'ManageSieve', submission: 'SMTP' };

/** @param {string} name */
const currentPassword = (name) => field(name, 'Current password', { type: 'password', required: true, autocomplete: 'current-password' });

function changePassword() {
  const NEW = { type: 'password', required: true, autocomplete: 'new-password' };
  formDialog({
    title: 'Change your password',
    submit: 'Change password',
    async save(values) {
      if (values.raw('password') !== values.raw('again')) throw fieldError('again', 'This is not the same password.');
      await api.post(path`/users/${myAddress()}/password`, { old_password: values.raw('old_password'), password: values.raw('password') });
    },
    done: () => events.dispatchEvent(new CustomEvent('signed-out', { detail: 'Your password is changed. Sign in with the new one.' })),
  },
  currentPassword('old_password'),
  field('password', 'New password', { ...NEW, minlength: 8, hint: 'At least 8 characters. Several unrelated words make a good one.' }),
  field('again', 'New password again', NEW),
  muted('You are signed out, and mail programs will ask for the new password. Application passwords go on working.'));
}

/** @param {string} content */
function qrImage(content) {
  const grid = qrCode(content);
  if (!grid) return null;
  const size = grid.length + 2 * QR_MARGIN;
  const d = grid.flatMap((line, y) => line.map((dark, x) => (dark ? `M${x + QR_MARGIN} ${y + QR_MARGIN}h1v1h-1z` : ''))).join('');
  return svg('svg', { class: 'qr', viewBox: `0 0 ${size} ${size}`, role: 'img', 'aria-label': 'QR code' }, svg('path', { d }));
}

/** @param {() => unknown} done */
function turnOnTotp(done) {
  /** @param {{secret: string, uri: string}} key */
  const confirm = ({ secret, uri }) => formDialog({
    title: 'Scan this with your authenticator app',
    submit: 'Turn on',
    save: (values) => api.post('/me/totp/confirm', { code: values.text('code').replaceAll(' ', '') }),
    message: 'Two-step sign-in is on.',
    done,
  },
  qrImage(uri),
  h('div', {}, muted('Or enter this key into the app:'), copyable(secret, 'the key')),
  field('code', 'Code', { required: true, autofocus: true, inputmode: 'numeric', autocomplete: 'one-time-code', hint: 'The six digits that the app shows now.' }));

  formDialog({ title: 'Turn on two-step sign-in', submit: 'Continue', save: (values) => api.post('/me/totp', { password: values.raw('password') }), done: confirm },
    currentPassword('password'));
}

/** @param {() => unknown} done */
function turnOffTotp(done) {
  formDialog({
    title: 'Turn off two-step sign-in?',
    submit: 'Turn off',
    danger: true,
    save: (values) => api.post('/me/totp/remove', { password: values.raw('password') }),
    message: 'Two-step sign-in is off.',
    done,
  }, currentPassword('password'));
}

/** @param {() => unknown} changed */
function signInCard(changed) {
  return card({}, h('div', {},
    setting('Password', 'It opens this console, and your mailbox in mail programs.', button('Change password', changePassword)),
    setting(row('Two-step sign-in', me.totp ? badge('ok', 'On') : badge('plain', 'Off')),
      'With it, this console also asks for a code from an authenticator app. Mail programs do not.',
      me.totp ? button('Turn off', () => turnOffTotp(changed)) : button('Turn on', () => turnOnTotp(changed)))));
}

/** @param {string} route @param {() => unknown} changed */
function addAppPassword(route, changed) {
  formDialog({
    title: 'New application password',
    submit: 'Make password',
    save: (values) => api.post(route, { name: values.label('name'), expires: values.text('expires') || undefined }),
    done({ password }) {
      secretDialog('The application password', password, 'Enter it into the mail program in place of the mailbox’s password.');
      return changed();
    },
  }, field('name', 'Name', { required: true, hint: 'The device or program that gets it, such as “phone”.' }), expiryField());
}

/** @param {string} address */
export function appPasswordsCard(address) {
  const route = path`/users/${address}/app-passwords`;
  /** @param {AppPassword} p */
  const revoke = (p) => formDialog({
    title: ['Revoke “', text(p.name), '”?'],
    submit: 'Revoke',
    danger: true,
    save: () => api.delete(route + path`/${p.name}`),
    message: 'The password is revoked.',
    done: list.reload,
  }, h('p', {}, 'The program that uses it is signed out, and cannot sign in again.'));
  const list = live(async () => {
    /** @type {AppPassword[]} */
    const passwords = await api.all(route);
    return passwords.length === 0 ? empty('key', 'No application passwords') : table([
      { title: 'Name', cell: (p) => text(p.name) },
      { title: 'Made', cell: (p) => when(p.created) },
      { title: 'Expires', cell: (p) => (p.expired && badge('warn', 'Expired')) || (p.expires ? date(p.expires) : 'Never') },
      { title: 'Actions', kind: 'actions', cell: (p) => button('Revoke', () => revoke(p), { name: `Revoke ${p.name}` }) },
    ], passwords);
  });
  return card({
    title: 'Application passwords',
    lead: 'Give each device a password of its own. If a device is lost, revoke only that one.',
    actions: button('New password', () => addAppPassword(route, list.reload), { icon: 'plus' }),
  }, list);
}

/** @param {string} address */
export function sessionsCard(address) {
  /** @typedef {{kind: string, client: string, since: number, id?: string, current?: boolean}} Session */
  /** @param {Session} s */
  const end = ({ id, current, client }) => (current ? badge('ok', 'This browser')
    : id && button('Sign out', () => api.delete(path`/console-sessions/${id}`).then(list.reload), { name: `Sign out the browser at ${client}` }));
  const list = live(async () => {
    const [browsers, programs] = await Promise.all([api.all('/console-sessions', { address }), api.all(path`/users/${address}/sessions`)]);
    /** @type {Session[]} */
    const sessions = [
      ...browsers.map((s) => ({ ...s, kind: 'Console', since: s.created })),
      ...programs.map((s) => ({ kind: `Mail program (${PROTOCOLS[s.protocol] ?? s.protocol})`, client: s.address, since: s.since })),
    ];
    return sessions.length === 0 ? empty('lock', 'Nobody is signed in') : table([
      { title: 'Kind', cell: (s) => s.kind },
      { title: 'From', cell: (s) => text(s.client ?? '') },
      { title: 'Signed in', cell: (s) => when(s.since) },
      { title: 'Actions', kind: 'actions', cell: end },
    ], sessions);
  });
  const disconnect = () => formDialog({
    title: 'Disconnect all mail programs?',
    submit: 'Disconnect',
    save: () => api.delete(path`/users/${address}/sessions`),
    message: 'The mail programs are disconnected.',
    done: list.reload,
  }, h('p', {}, 'A program that knows a password connects again by itself. To shut a stranger out, change the password, and revoke application passwords.'));
  return card({ title: 'Sessions', lead: 'Who is signed in to this mailbox now.', actions: button('Disconnect mail programs', disconnect) }, list);
}

/** @param {import('../screens.js').View} view */
export default async function (view) {
  await loadMe();
  return page({ title: 'Security' }, signInCard(view.reload), appPasswordsCard(myAddress()), sessionsCard(myAddress()));
}
