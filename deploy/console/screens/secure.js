// The dialog that secures a stolen account. It first shows what a dry run finds.
import { button, copyable, onThisScreen } from '../lib/actions.js';
import { api, path } from '../lib/api.js';
import { dialog, formDialog } from '../lib/dialog.js';
import { h, text, texts } from '../lib/dom.js';
import { newPasswordField } from '../lib/form.js';
import { folderName } from '../lib/format.js';
import { may, me } from '../lib/session.js';
import { rich, t } from '../lib/texts.js';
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
 * @property {string} [recovery_address]
 * @property {string[]} forward
 * @property {string | null} vacation
 * @property {import('./scripts.js').Script[]} scripts
 * @property {{folder: string, grantee: string}[]} shares
 * @property {string[]} [team_members]
 * @property {string[]} [blocked_senders]
 * @property {number} held_recipients
 */

const NAMES_SHOWN = 10;
const VACATION_SHOWN = 200;

/** Without repeats. @param {(string | null)[]} values */
function some(values) {
  const all = [...new Set(values.flatMap((value) => value || []))];
  const names = texts(all.slice(0, NAMES_SHOWN));
  return all.length > NAMES_SHOWN ? h('span', {}, rich('common.and_more', { names, count: all.length - NAMES_SHOWN })) : names;
}

/** @param {Findings} found */
function ending(found) {
  const [browsers, links, tokens] = ['session', 'link', 'token'].map((kind) => found.tokens.filter((token) => token.kind === kind));
  const sessions = found.sessions.length + browsers.length;
  const clients = [...found.sessions.map((s) => s.address), ...browsers.map((b) => b.client)];
  const scripts = found.scripts.filter(sendsMail);
  const shares = found.shares.filter((s) => !found.team_members?.includes(s.grantee));
  return facts([
    [t('common.sessions'),
      sessions ? rich(clients.some(Boolean) ? 'secure.sessions_from' : 'secure.sessions', { count: sessions, clients: some(clients) }) : t('common.none')],
    found.application_passwords.length > 0 && [t('common.app_passwords'), texts(found.application_passwords)],
    tokens.length > 0 && [t('common.tokens'), texts(tokens.map((token) => token.name ?? ''))],
    links.length > 0 && [t('secure.links'), t('secure.link_count', { count: links.length })],
    found.totp && [t('common.totp'), t('common.on')],
    found.recovery_address !== undefined && [t('recovery.address'), text(found.recovery_address)],
    found.forward.length > 0 && [t('common.forward'), texts(found.forward)],
    found.vacation !== null && [t('common.away_message'), text([...found.vacation].slice(0, VACATION_SHOWN).join(''))],
    scripts.length > 0 && [t('secure.scripts'), scripts.map((s) => [h('strong', {}, text(s.name)), scriptSummary(s)])],
    shares.length > 0 && [t('nav.sharing'),
      rich('secure.shares', { people: some(shares.map((s) => s.grantee)), folders: some(shares.map((s) => folderName(s.folder) || t('secure.new_folders'))) })],
    found.held_recipients > 0 && [t('secure.waiting'), t('secure.will_hold', { count: found.held_recipients })],
  ]);
}

/** What somebody has to look at. @param {Findings} found */
function staying({ scripts, team_members, administrator, blocked_senders }) {
  const harmless = scripts.filter((s) => !sendsMail(s));
  const lines = [
    team_members && h('p', {}, rich('secure.members_stay', { people: some(team_members) })),
    harmless.length > 0 && h('p', {}, rich('secure.script_stays', { names: texts(harmless.map((s) => s.name)) })),
    blocked_senders && h('p', {}, rich('secure.blocked_stay', { senders: some(blocked_senders) })),
    administrator && h('p', {}, t('secure.administrator_stays')),
  ].filter(Boolean);
  return lines.length > 0 && notice('warn', lines);
}

/** @param {Findings} found @param {string} password */
function showResult(found, password) {
  const queue = may('provider') ? h('a', { href: '#/queue?state=held' }, t('secure.to_queue')) : t('secure.ask_provider');
  return dialog(rich('secure.done', { address: text(found.user) }), (close) => [
    found.new_password && h('p', {}, t('secure.give_password')),
    found.new_password && h('div', { class: 'secret' }, copyable(password, t('common.copy_it'))),
    found.disables && notice('warn', t('secure.disabled')),
    found.held_recipients > 0 && notice('info', t('secure.held', { count: found.held_recipients }), ' ', queue),
    staying(found),
    row(button(t('common.done'), close, { kind: 'primary', reads: true })),
  ]);
}

/** @param {string} address @param {() => unknown} changed */
export function secureButton(address, changed) {
  const route = path`/users/${address}/secure`;
  /** @param {Findings} found */
  const confirm = (found) => formDialog({
    title: rich('secure.question', { address: text(address) }), submit: t('secure.submit'), danger: true,
    async save(values) {
      const password = values.raw('password');
      return { password, result: await api.post(route, found.new_password ? { password } : {}) };
    },
    reveal: ({ password, result }) => showResult(result, password),
    done: changed,
  },
  muted(t('secure.lead')),
  ending(found),
  staying(found),
  found.disables && notice('warn', t('secure.will_disable')),
  address === me.mailbox && notice('warn', t('secure.own_account')),
  found.new_password && newPasswordField());
  return button(t('secure.submit'), () => api.post(route, { dry_run: true }).then(onThisScreen(confirm)));
}
