// My mail: the space that is used, and what to enter into a mail program.
import { copyable } from '../lib/actions.js';
import { api, BASE, path } from '../lib/api.js';
import { h, text, texts } from '../lib/dom.js';
import { bytes, date, folderName, inFolderOrder, number } from '../lib/format.js';
import { icon } from '../lib/icons.js';
import { live } from '../lib/live.js';
import { said } from '../lib/server_texts.js';
import { myAddress } from '../lib/session.js';
import { table } from '../lib/table.js';
import { rich, t } from '../lib/texts.js';
import { card, columns, facts, meter, muted, notice, page, stats } from '../lib/ui.js';
import { nameButton } from './person.js';
import { recoveryNotice } from './recovery.js';
import { restrictionsCard } from './restrictions.js';
import { scriptsCard } from './scripts.js';
import { suspendedCard, suspendedItems } from './suspended.js';

/**
 * @typedef {object} User
 * @property {import('../lib/server_texts.js').Coded} [held_coded]
 * @property {string} user
 * @property {boolean} disabled
 * @property {number} application_passwords
 * @property {boolean} totp
 * @property {number} recovery_codes
 * @property {boolean} app_passwords_only
 * @property {string | null} name
 * @property {number | null} last_login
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
const PROTOCOLS = { imap: t('mailbox.imap'), smtp: t('mailbox.smtp'), pop3: t('mailbox.pop3'), managesieve: t('mailbox.managesieve') };

/** @param {User} user */
export function userStats(user) {
  const quota = user.quota_bytes;
  return stats([
    { label: t('mailbox.used'), value: bytes(user.used_bytes),
      note: quota ? [t('common.of_limit', { limit: bytes(quota) }), meter(user.used_bytes, quota)] : t('common.without_limit') },
    { label: t('common.messages'), value: number(user.used_messages), note: t('mailbox.unread', { count: user.mailboxes.reduce((sum, m) => sum + m.unseen, 0) }) },
    { label: t('mailbox.waiting'), value: number(user.queued_recipients), note: t('mailbox.recipients', { count: user.queued_recipients }) },
  ]);
}

/** @param {User} user */
export function userNotices(user) {
  /** @param {number} used @param {number} quota */
  const part = (used, quota) => (quota ? used / quota : 0);
  const fill = Math.max(part(user.used_bytes, user.quota_bytes), part(user.used_messages, user.quota_messages));
  return [
    fill >= 1 && notice('bad', t('mailbox.full')),
    fill >= 0.9 && fill < 1 && notice('warn', t('mailbox.nearly_full')),
    user.held && notice('warn', rich('mailbox.held', { reason: said(user.held, user.held_coded) })),
  ];
}

/** @param {User} user */
export function foldersCard(user) {
  const largest = inFolderOrder(user.mailboxes).sort((a, b) => b.bytes - a.bytes).slice(0, FOLDERS_SHOWN);
  return card({ title: user.mailboxes.length > FOLDERS_SHOWN ? t('mailbox.largest_folders') : t('mailbox.folders') },
    h('ul', { class: 'folders' }, largest.map((m) => h('li', {},
      text(folderName(m.mailbox)), meter(m.bytes, user.used_bytes, 'info'), h('span', { class: 'muted' }, bytes(m.bytes))))));
}

/** A forward that keeps a copy has the user's own address among its targets. @param {{user: string, forward: string[]}} user */
export const forwardTargets = ({ user, forward }) => forward.filter((target) => target !== user);

/** @param {User} user */
export function addressesCard(user) {
  const targets = forwardTargets(user);
  const copy = muted(targets.length < user.forward.length ? t('mailbox.copy_kept') : t('mailbox.no_copy_kept'));
  return card({ title: t('mailbox.addresses') }, facts([
    [t('common.mailbox'), text(user.user)],
    [t('mailbox.receives_for'), user.aliases.length ? texts(user.aliases.map((a) => a.alias)) : muted(t('mailbox.no_aliases'))],
    user.identities.length > 0 && [t('mailbox.sends_as'), texts(user.identities)],
    [t('mailbox.forwards_to'), targets.length ? [texts(targets), copy] : muted(user.sieve_script ? t('mailbox.only_script') : t('mailbox.nobody'))],
  ]));
}

/** @param {string} address */
async function serverSettings(address) {
  /** @type {{username: string, servers: {protocol: string, host: string, port: number, security: string}[]}} */
  const { username, servers } = await api.get(path`/users/${address}/client-settings`);
  const preferred = Object.keys(PROTOCOLS).flatMap((protocol) => servers.find((s) => s.protocol === protocol) ?? []);
  if (preferred.length === 0) return notice('info', t('mailbox.no_servers'));
  return [
    table([
      { title: t('mailbox.for'), cell: (s) => PROTOCOLS[s.protocol] },
      { title: t('mailbox.server'), cell: (s) => copyable(s.host, t('mailbox.copy_server', { protocol: s.protocol })) },
      { title: t('mailbox.port'), cell: (s) => h('code', {}, s.port) },
      { title: t('mailbox.encryption'), cell: (s) => (s.security === 'tls' ? 'SSL/TLS' : 'STARTTLS') },
    ], preferred),
    h('div', { class: 'tools' },
      h('p', {}, rich('mailbox.user_name', { name: copyable(username, t('mailbox.copy_user_name')) })),
      h('a', { class: 'button', href: BASE + path`v1/users/${address}/apple.mobileconfig`, download: 'mail.mobileconfig' }, icon('download'), t('mailbox.apple'))),
  ];
}

/** @param {User} user */
export function settingsCard({ user: address, app_passwords_only }) {
  return card({
    title: t('mailbox.set_up'),
    lead: t('mailbox.set_up_lead'),
  }, app_passwords_only && notice('info', t('two_steps.set_up')), live(() => serverSettings(address)));
}

/** @param {import('../screens.js').View} view */
export default async function (view) {
  const address = myAddress();
  const [user, vacation, recovery, suspended] = await Promise.all([
    api.get(path`/users/${address}`), api.get(path`/users/${address}/vacation`), recoveryNotice(address, view.reload), suspendedItems(address)]);
  return page({ title: t('nav.mail'), lead: [user.name && [text(user.name), ' · '], text(address)], actions: nameButton(user, view.reload) },
    suspendedCard(address, suspended, view.reload),
    userNotices(user),
    vacation.active && notice('info',
      vacation.until ? t('mailbox.away_until', { date: date(vacation.until - 1) }) : t('mailbox.away'), ' ', h('a', { href: '#/away' }, t('mailbox.change_away'))),
    recovery,
    userStats(user),
    settingsCard(user),
    restrictionsCard(address, { hideIfNone: true }),
    columns(foldersCard(user), addressesCard(user)),
    scriptsCard(address));
}
