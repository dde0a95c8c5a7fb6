// My mail: the space that is used, and what to enter into a mail program.
import { copyable } from '../lib/actions.js';
import { api, path } from '../lib/api.js';
import { h, text, texts } from '../lib/dom.js';
import { bytes, date, number } from '../lib/format.js';
import { icon } from '../lib/icons.js';
import { live } from '../lib/live.js';
import { myAddress } from '../lib/session.js';
import { table } from '../lib/table.js';
import { card, columns, facts, meter, muted, notice, page, stats } from '../lib/ui.js';
import { scriptsCard } from './scripts.js';

/**
 * @typedef {object} User
 * @property {string} user
 * @property {boolean} disabled
 * @property {number} application_passwords
 * @property {boolean} totp
 * @property {number} used_bytes
 * @property {number} used_messages
 * @property {number} quota_bytes
 * @property {number} quota_messages
 * @property {number} queued_recipients
 * @property {string | null} held
 * @property {string[]} forward
 * @property {string | null} sieve_script
 * @property {string[]} identities
 * @property {{mailbox: string, messages: number, unseen: number, bytes: number}[]} mailboxes
 * @property {{alias: string}[]} aliases
 */

const FOLDERS_SHOWN = 6;
/** @type {Record<string, string>} */
const PROTOCOLS = { imap: 'Incoming (IMAP)', smtp: 'Outgoing (SMTP)', pop3: 'Incoming (POP3)', managesieve: 'Filters (ManageSieve)' };

/** @param {User} user */
export function userStats(user) {
  const quota = user.quota_bytes;
  return stats([
    { label: 'Space used', value: bytes(user.used_bytes), note: quota ? [`of ${bytes(quota)}`, meter(user.used_bytes, quota)] : 'without a limit' },
    { label: 'Messages', value: number(user.used_messages), note: `${number(user.mailboxes.reduce((sum, m) => sum + m.unseen, 0))} unread` },
    { label: 'Waiting to be sent', value: number(user.queued_recipients), note: user.queued_recipients === 1 ? 'recipient' : 'recipients' },
  ]);
}

/** @param {User} user */
export function userNotices(user) {
  /** @param {number} used @param {number} quota */
  const part = (used, quota) => (quota ? used / quota : 0);
  const fill = Math.max(part(user.used_bytes, user.quota_bytes), part(user.used_messages, user.quota_messages));
  return [
    fill >= 1 && notice('bad', 'The mailbox is full, so new mail cannot arrive. Delete some mail, or get more space.'),
    fill >= 0.9 && fill < 1 && notice('warn', 'The mailbox is nearly full.'),
    user.held && notice('warn', 'Outgoing mail is held until the provider releases it. The reason: ', text(user.held)),
  ];
}

/** @param {User} user */
export function foldersCard(user) {
  const largest = [...user.mailboxes].sort((a, b) => b.bytes - a.bytes).slice(0, FOLDERS_SHOWN);
  return card({ title: user.mailboxes.length > FOLDERS_SHOWN ? 'Largest folders' : 'Folders' },
    h('ul', { class: 'folders' }, largest.map((m) => h('li', {},
      text(m.mailbox === 'INBOX' ? 'Inbox' : m.mailbox), meter(m.bytes, user.used_bytes, 'info'), h('span', { class: 'muted' }, bytes(m.bytes))))));
}

/** @param {User} user */
export function addressesCard(user) {
  return card({ title: 'Addresses' }, facts([
    ['Mailbox', text(user.user)],
    ['Also receives for', user.aliases.length ? texts(user.aliases.map((a) => a.alias)) : muted('No aliases')],
    user.identities.length > 0 && ['May also send as', texts(user.identities)],
    ['Forwards to', user.forward.length ? texts(user.forward) : muted(user.sieve_script ? 'No forward is set, but a filter script is active' : 'Nobody')],
  ]));
}

/** @param {string} address */
async function serverSettings(address) {
  /** @type {{username: string, servers: {protocol: string, host: string, port: number, security: string}[]}} */
  const { username, servers } = await api.get(path`/users/${address}/client-settings`);
  const preferred = Object.keys(PROTOCOLS).flatMap((protocol) => servers.find((s) => s.protocol === protocol) ?? []);
  if (preferred.length === 0) return notice('info', 'The provider has not published its servers yet.');
  return [
    table([
      { title: 'For', cell: (s) => PROTOCOLS[s.protocol] },
      { title: 'Server', cell: (s) => copyable(s.host, `the server for ${s.protocol}`) },
      { title: 'Port', cell: (s) => h('code', {}, s.port) },
      { title: 'Encryption', cell: (s) => (s.security === 'tls' ? 'SSL/TLS' : 'STARTTLS') },
    ], preferred),
    h('div', { class: 'tools' },
      h('p', {}, 'The user name is ', copyable(username, 'the user name')),
      h('a', { class: 'button', href: path`/v1/users/${address}/apple.mobileconfig`, download: 'mail.mobileconfig' }, icon('download'), 'Profile for iPhone and Mac')),
  ];
}

/** @param {string} address */
export function settingsCard(address) {
  return card({
    title: 'Set up a mail program',
    lead: 'Thunderbird and many others need only the address and the password. If a program asks for more, enter this.',
  }, live(() => serverSettings(address)));
}

export default async function () {
  const address = myAddress();
  const [user, vacation] = await Promise.all([api.get(path`/users/${address}`), api.get(path`/users/${address}/vacation`)]);
  return page({ title: 'My mail', lead: text(address) },
    userNotices(user),
    vacation.active && notice('info',
      `Your away message is on${vacation.until ? ` until ${date(vacation.until - 1)}` : ''}. `, h('a', { href: '#/away' }, 'Change it')),
    userStats(user),
    settingsCard(address),
    columns(foldersCard(user), addressesCard(user)),
    scriptsCard(address));
}
