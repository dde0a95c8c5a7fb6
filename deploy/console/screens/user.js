// One user, as an administrator sees it.
import { button, onThisScreen } from '../lib/actions.js';
import { api, path } from '../lib/api.js';
import { formDialog } from '../lib/dialog.js';
import { h, text, texts } from '../lib/dom.js';
import { addressField, checkbox, newPasswordField, sizeField } from '../lib/form.js';
import { bytes, duration } from '../lib/format.js';
import { badge, card, columns, muted, notice, page, row, setting, tabs } from '../lib/ui.js';
import { signInAs } from './access.js';
import { awayCards } from './away.js';
import { deletedMail } from './deleted.js';
import { addressesCard, foldersCard, settingsCard, userNotices, userStats } from './mail.js';
import { scriptsCard } from './scripts.js';
import { secureButton } from './secure.js';
import { appPasswordsCard, sessionsCard } from './security.js';

/** @typedef {import('./mail.js').User} User */

/** The dialogs that change a user. @param {User} user @param {() => unknown} done */
function changes({ user: address, quota_bytes, disabled, application_passwords, forward, aliases }, done) {
  const route = path`/users/${address}`;
  const targets = forward.filter((target) => target !== address);
  return {
    space: () => formDialog({
      title: 'Change the space', submit: 'Save', message: 'The space is changed.', done,
      save: (values) => api.patch(route, { quota_bytes: values.bytes('quota_bytes') }),
    }, sizeField('quota_bytes', 'Space', quota_bytes)),

    password: () => formDialog({
      title: ['Reset the password of ', text(address)], submit: 'Reset password', message: 'The password is reset.', done,
      save: (values) => api.patch(route, { password: values.raw('password') }),
    }, newPasswordField(), muted('The user is signed out.'),
    application_passwords > 0 && notice('warn', 'Application passwords go on working. To shut a stranger out, use “Secure account”.')),

    totp: () => formDialog({
      title: 'Turn off two-step sign-in?', submit: 'Turn off', message: 'Two-step sign-in is off.', danger: true, done,
      save: () => api.delete(`${route}/totp`),
    }, h('p', {}, 'The password alone then opens the console for ', text(address), '.')),

    rename: () => formDialog({
      title: ['Rename ', text(address)], submit: 'Rename', message: 'The user is renamed.',
      save: (values) => api.post(`${route}/rename`, { to: values.text('to'), no_alias: !values.flag('alias') }),
      done: ({ to }) => location.replace(path`#/users/${to}`),
    }, addressField('to', 'New address', { value: address }), checkbox('alias', 'Keep the old address as an alias', true)),

    toggle: () => formDialog({
      title: [disabled ? 'Enable ' : 'Disable ', text(address), '?'], submit: disabled ? 'Enable' : 'Disable', done,
      message: disabled ? 'The user is enabled.' : 'The user is disabled.',
      save: () => api.patch(route, { disabled: !disabled }),
    }, h('p', {}, disabled ? 'The user can sign in again.' : 'The user is signed out, and cannot sign in. Mail still arrives, and a forward or an away message goes on.'),
    !disabled && targets.length > 0 && notice('warn', ['Mail is still forwarded to ', texts(targets), '. You can end that under “Away and forward”.'])),

    /** @param {{retention_ms: number}} kept */
    remove: ({ retention_ms }) => formDialog({
      title: ['Remove ', text(address), '?'], submit: 'Remove user', message: 'The user is removed.', danger: true,
      save: (values) => api.delete(route, { from_aliases: values.flag('from_aliases') || undefined }),
      done: () => location.replace('#/users'),
    }, h('p', {}, 'Mail to this address is refused from now on.'),
    aliases.length > 0 && notice('warn', ['These aliases lead here. Unless the user is taken off, whoever gets the address next gets their mail: ',
      texts(aliases.map((a) => a.alias))]),
    checkbox('from_aliases', 'Take the user off aliases and forwards', aliases.length > 0,
      'An alias without another target is removed. Restoring the user does not undo this.'),
    retention_ms ? muted(`You can restore the user for ${duration(retention_ms / 1000)}.`) : notice('warn', 'All its mail is erased. This cannot be undone.')),
  };
}

/** @param {User} user @param {() => unknown} changed */
function accountCard(user, changed) {
  const change = changes(user, changed);
  return card({ title: 'Account' }, h('div', {},
    setting('Space', user.quota_bytes ? bytes(user.quota_bytes) : 'No limit', button('Change space', change.space)),
    setting('Password', 'Give the user a new one, if it is forgotten.', button('Reset password', change.password)),
    setting('Stolen account', 'Shut a stranger out, and end what that stranger may have set up.', secureButton(user.user, changed)),
    setting('Two-step sign-in', user.totp ? 'On. Turn it off if the device is lost.' : 'Off. Only the user can turn it on.',
      user.totp && button('Turn off', change.totp)),
    setting('Address', 'Mail, password and settings stay.', button('Rename', change.rename)),
    setting('Signing in', user.disabled ? 'Refused. Mail still arrives.' : 'Allowed.', button(user.disabled ? 'Enable' : 'Disable', change.toggle)),
    setting('Removal', 'The address stops receiving mail.',
      button('Remove', () => api.get(path`/users/${user.user}/deleted`).then(onThisScreen(change.remove)), { kind: 'danger' }))));
}

/** @param {import('../screens.js').View} view */
export async function userScreen({ params: [name, part = ''], reload }) {
  /** @type {User} */
  const user = await api.get(path`/users/${name}`);
  const address = user.user;
  /** @type {[part: string, title: string, content: () => import('../lib/dom.js').Child | Promise<HTMLElement>][]} */
  const parts = [
    ['', 'Overview', () => [userNotices(user), userStats(user), accountCard(user, reload), columns(foldersCard(user), addressesCard(user)),
      scriptsCard(address)]],
    ['programs', 'Mail programs', () => [settingsCard(address), appPasswordsCard(address), sessionsCard(address)]],
    ['away', 'Away and forward', () => awayCards(address)],
    ['deleted', 'Deleted mail', () => deletedMail(address)],
  ];
  const [current, , content] = parts.find(([key]) => key === part) ?? parts[0];
  /** @param {string} key */
  const href = (key) => path`#/users/${address}/${key}`;
  return page({
    title: row(text(address), user.disabled && badge('warn', 'Disabled')),
    back: { href: '#/users', label: 'Users' },
    actions: button('Sign in as', () => signInAs('user', address)),
  }, tabs(parts.map(([key, title]) => [href(key), title]), href(current)), await content());
}
