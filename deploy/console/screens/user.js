// One user, as an administrator sees it.
import { button, onThisScreen } from '../lib/actions.js';
import { api, path } from '../lib/api.js';
import { formDialog } from '../lib/dialog.js';
import { h, text, texts } from '../lib/dom.js';
import { addressField, checkbox, newPasswordField, sizeField } from '../lib/form.js';
import { bytes, duration } from '../lib/format.js';
import { may, me } from '../lib/session.js';
import { rich, t } from '../lib/texts.js';
import { badge, card, columns, muted, notice, page, row, setting, tabs } from '../lib/ui.js';
import { signInAs } from './access.js';
import { passwordDialog } from './add_user.js';
import { autoexpungeCard } from './autoexpunge.js';
import { awayCards } from './away.js';
import { deletedMail } from './deleted.js';
import { journalCard } from './journal.js';
import { leaveButton } from './leave.js';
import { addressesCard, foldersCard, forwardTargets, settingsCard, userNotices, userStats } from './mail.js';
import { invitationCard } from './recovery.js';
import { lastLogin, nameButton, nameOf } from './person.js';
import { lockoutConfirmation, restrictionsCard } from './restrictions.js';
import { rulesCards } from './rules.js';
import { scriptsCard } from './scripts.js';
import { secureButton } from './secure.js';
import { loginCards } from './security.js';
import { sendingCards } from './sending.js';
import { sharingCards } from './sharing.js';
import { suspendedCard, suspendedItems } from './suspended.js';
import { warnings } from './warnings.js';

/** @typedef {import('./mail.js').User} User */

/** The dialogs that change a user. @param {User} user @param {() => unknown} done */
function changes({ user: address, quota_bytes, disabled, application_passwords, forward, aliases }, done) {
  const route = path`/users/${address}`;
  const targets = forwardTargets({ user: address, forward });
  /** The change ends the session of an administrator who is this user. @param {string} words */
  const ownAccount = (words) => address === me.mailbox && notice('warn', words);
  return {
    space: () => formDialog({
      title: t('user.space_title'), submit: t('common.save'), message: t('user.space_changed'), done,
      save: (values) => api.patch(route, { quota_bytes: values.bytes('quota_bytes') }),
    }, sizeField('quota_bytes', t('common.space'), quota_bytes)),

    password: () => formDialog({
      title: rich('user.reset_title', { address: text(address) }), submit: t('user.reset'), message: t('user.reset_done'), done,
      save: (values) => api.patch(route, { password: values.raw('password') }).then(() => values.raw('password')),
      reveal: (password) => passwordDialog(address, password),
    }, newPasswordField(), muted(t('user.reset_effect')), ownAccount(t('secure.own_account')),
    application_passwords > 0 && notice('warn', t('user.reset_warning'))),

    totp: () => formDialog({
      title: t('common.totp_off_question'), submit: t('common.turn_off'), message: t('common.totp_is_off'), danger: true, done,
      save: () => api.delete(`${route}/totp`),
    }, h('p', {}, rich('user.totp_off_effect', { address: text(address) }))),

    rename() {
      const lockout = lockoutConfirmation();
      return formDialog({
        title: rich('user.rename_title', { address: text(address) }), submit: t('user.rename'), message: t('user.renamed'),
        save: (values) => api.post(`${route}/rename`, { to: values.text('to'), no_alias: !values.flag('alias'), force: values.flag('force') }).catch(lockout.offer),
        done: ({ to }) => location.replace(path`#/users/${to}`),
      }, addressField('to', t('user.new_address'), { value: address }), checkbox('alias', t('user.keep_alias'), true),
      ownAccount(t('user.own_rename')), lockout.place);
    },

    /** @param {import('./warnings.js').Warned} [effect] */
    toggle: (effect) => formDialog({
      title: rich(disabled ? 'user.enable_question' : 'user.disable_question', { address: text(address) }), submit: disabled ? t('user.enable') : t('user.disable'), done,
      message: disabled ? t('user.enabled') : t('user.disabled'),
      save: () => api.patch(route, { disabled: !disabled }),
    }, h('p', {}, disabled ? t('user.enable_effect') : t('user.disable_effect')), ownAccount(t('user.own_lockout')), warnings(effect),
    !disabled && targets.length > 0 && notice('warn', rich('user.still_forwarded', { targets: texts(targets) }))),

    /** @param {[{retention_ms: number}, import('./warnings.js').Warned]} answers */
    remove: ([{ retention_ms }, effect]) => formDialog({
      title: rich('common.remove_question', { name: text(address) }), submit: t('user.remove'), message: t('user.removed'), danger: true,
      save: () => api.delete(route),
      done: () => location.replace('#/users'),
    }, h('p', {}, t('user.remove_effect')), ownAccount(t('user.own_lockout')), warnings(effect),
    aliases.length > 0 && notice('warn', rich('user.remove_aliases', { aliases: texts(aliases.map((a) => a.alias)) })),
    retention_ms ? muted(t('user.restorable', { duration: duration(retention_ms / 1000) })) : notice('warn', t('user.erased'))),
  };
}

/** @param {User} user @param {() => unknown} changed */
function accountCard(user, changed) {
  const change = changes(user, changed);
  const route = path`/users/${user.user}`;
  const toggle = () => (user.disabled ? change.toggle() : api.postWithWarnings(`${route}/disable`, { dry_run: true }).then(onThisScreen(change.toggle)));
  const remove = () => Promise.all([api.get(`${route}/deleted`), api.previewDelete(route)]).then(onThisScreen(change.remove));
  return card({ title: t('common.account') }, h('div', {},
    setting(t('common.name'), nameOf(user), nameButton(user, changed)),
    setting(t('person.last_login'), lastLogin(user), null),
    setting(t('common.space'), user.quota_bytes ? bytes(user.quota_bytes) : t('common.no_limit'), button(t('user.change_space'), change.space)),
    setting(t('common.password'), t('user.password_hint'), button(t('user.reset'), change.password)),
    setting(t('user.stolen'), t('user.stolen_hint'), secureButton(user.user, changed)),
    setting(t('common.totp'), user.totp ? [t('user.totp_on'), user.app_passwords_only && [' ', t('two_steps.set_up')]] : t('user.totp_off'),
      user.totp && button(t('common.turn_off'), change.totp)),
    setting(t('common.address'), t('user.rename_hint'), button(t('user.rename'), change.rename)),
    setting(t('user.signing_in'), user.disabled ? t('user.refused') : t('user.allowed'), button(user.disabled ? t('user.enable') : t('user.disable'), toggle)),
    setting(t('leave.setting'), t('leave.setting_hint'), leaveButton(user, changed)),
    setting(t('common.removal'), t('user.removal_hint'), button(t('common.remove'), remove, { kind: 'danger' }))));
}

/** @param {import('../screens.js').View} view */
export async function userScreen({ params: [name, part = ''], reload }) {
  /** @type {User} */
  const user = await api.get(path`/users/${name}`);
  const address = user.user;
  const tenant = may('provider') && (await api.get(path`/domains/${address.slice(address.lastIndexOf('@') + 1)}`)).tenant;
  /** @type {[part: string, title: string, content: () => import('../lib/dom.js').Child | Promise<import('../lib/dom.js').Child>][]} */
  const parts = [
    ['', t('user.overview'), async () => [suspendedCard(address, await suspendedItems(address), reload), userNotices(user), userStats(user),
      accountCard(user, reload), invitationCard(address),
      columns(foldersCard(user), addressesCard(user)),
      scriptsCard(address)]],
    ['programs', t('common.mail_programs'), () => [settingsCard(user), ...loginCards(address), restrictionsCard(address)]],
    ['away', t('nav.away'), () => awayCards(address)],
    ['rules', t('nav.rules'), () => rulesCards(address)],
    ['sharing', t('nav.sharing'), () => sharingCards(address)],
    ['sending', t('nav.sending'), () => [sendingCards(address), journalCard(address)]],
    ['deleted', t('nav.deleted'), () => [deletedMail(address), autoexpungeCard(address)]],
  ];
  const [current, , content] = parts.find(([key]) => key === part) ?? parts[0];
  /** @param {string} key */
  const href = (key) => path`#/users/${address}/${key}`;
  return page({
    title: row(text(address), user.disabled && badge('warn', t('common.disabled'))),
    back: { href: '#/users', label: t('nav.users') },
    lead: tenant && rich('tenants.owner', { tenant: h('a', { href: path`#/tenants/${tenant}` }, text(tenant)) }),
    actions: button(t('common.sign_in_as'), () => signInAs('user', address)),
  }, tabs(parts.map(([key, title]) => [href(key), title]), href(current)), await content());
}
