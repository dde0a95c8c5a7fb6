// The dialog that secures a stolen account. It first shows what a dry run finds.
import { button, copyable, onThisScreen } from '../lib/actions.js';
import { api, path } from '../lib/api.js';
import { dialog, formDialog } from '../lib/dialog.js';
import { h, text, texts } from '../lib/dom.js';
import { newPasswordField } from '../lib/form.js';
import { count } from '../lib/format.js';
import { may, me } from '../lib/session.js';
import { facts, muted, notice, row } from '../lib/ui.js';
import { scriptSummary, sendsMail } from './scripts.js';

/**
 * @typedef {object} Findings
 * @property {string} user
 * @property {boolean} new_password
 * @property {boolean} disables
 * @property {string | null} administrator
 * @property {{address: string}[]} sessions
 * @property {{kind: string, name: string | null, client: string | null}[]} tokens
 * @property {string[]} application_passwords
 * @property {boolean} totp
 * @property {string[]} forward
 * @property {string | null} vacation
 * @property {import('./scripts.js').Script[]} scripts
 * @property {{folder: string, grantee: string}[]} shares
 * @property {number} held_recipients
 */

const NAMES_SHOWN = 10;
const VACATION_SHOWN = 200;

/** Without repeats. @param {(string | null)[]} values */
function some(values) {
  const all = [...new Set(values.flatMap((value) => value || []))];
  return h('span', {}, texts(all.slice(0, NAMES_SHOWN)), all.length > NAMES_SHOWN && ` and ${all.length - NAMES_SHOWN} more`);
}

/** @param {Findings} found */
function ending(found) {
  const [browsers, links, tokens] = ['session', 'link', 'token'].map((kind) => found.tokens.filter((t) => t.kind === kind));
  const sessions = found.sessions.length + browsers.length;
  const clients = [...found.sessions.map((s) => s.address), ...browsers.map((b) => b.client)];
  const scripts = found.scripts.filter(sendsMail);
  return facts([
    ['Sessions', [sessions ? count(sessions, 'session') : 'None', clients.some(Boolean) && [', from ', some(clients)]]],
    found.application_passwords.length > 0 && ['Application passwords', texts(found.application_passwords)],
    tokens.length > 0 && ['Tokens', texts(tokens.map((t) => t.name ?? ''))],
    links.length > 0 && ['Sign-in links', count(links.length, 'link')],
    found.totp && ['Two-step sign-in', 'On'],
    found.forward.length > 0 && ['Forward', texts(found.forward)],
    found.vacation !== null && ['Away message', text(found.vacation.slice(0, VACATION_SHOWN))],
    scripts.length > 0 && ['Scripts', scripts.map((s) => [h('strong', {}, text(s.name)), scriptSummary(s)])],
    found.held_recipients > 0 && ['Waiting mail', `For ${count(found.held_recipients, 'recipient')}. It will be held.`],
  ]);
}

/** What somebody has to look at. @param {Findings} found */
function staying({ scripts, shares, administrator }) {
  const harmless = scripts.filter((s) => !sendsMail(s));
  const lines = [
    shares.length > 0 && h('p', {}, 'Folders stay shared with ', some(shares.map((s) => s.grantee)), ': ', some(shares.map((s) => s.folder || 'new folders'))),
    harmless.length > 0 && h('p', {}, 'The script ', texts(harmless.map((s) => s.name)), ' sends no mail and stays active. It may still hide mail.'),
    administrator && h('p', {}, 'The user stays an administrator. The audit log shows what was changed under that name.'),
  ].filter(Boolean);
  return lines.length > 0 && notice('warn', lines);
}

/** @param {Findings} found @param {string} password */
function showResult(found, password) {
  const queue = may('provider') ? h('a', { href: '#/queue?state=held' }, 'Release or drop it in the queue.') : 'Ask your provider to release or drop it.';
  dialog([text(found.user), ' is secured'], (close) => [
    found.new_password && h('p', {}, 'Give the user the new password. It is not shown again.'),
    found.new_password && h('div', { class: 'secret' }, copyable(password, 'it')),
    found.disables && notice('warn', 'The user is disabled. Secure the account at the server that signs the user in, and then enable the user here.'),
    found.held_recipients > 0 && notice('info', `Mail for ${count(found.held_recipients, 'recipient')} is held. `, queue),
    staying(found),
    row(button('Done', close, { kind: 'primary', reads: true })),
  ]);
}

/** @param {string} address @param {() => unknown} changed */
export function secureButton(address, changed) {
  const route = path`/users/${address}/secure`;
  /** @param {Findings} found */
  const confirm = (found) => formDialog({
    title: ['Secure ', text(address), '?'], submit: 'Secure account', danger: true,
    async save(values) {
      const password = values.raw('password');
      return { password, result: await api.post(route, found.new_password ? { password } : {}) };
    },
    done({ password, result }) {
      showResult(result, password);
      return changed();
    },
  },
  muted('All of this ends, which takes some seconds. Scripts and the away message are kept, switched off.'),
  ending(found),
  staying(found),
  found.disables && notice('warn', 'Another server signs this user in, so the user is disabled until you have secured the account there.'),
  address === me.mailbox && notice('warn', 'This is your own account, so you are signed out. Note the password first.'),
  found.new_password && newPasswordField());
  return button('Secure account', () => api.post(route, { dry_run: true }).then(onThisScreen(confirm)));
}
