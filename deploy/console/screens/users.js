// Users: the list, and those who were removed.
import { button } from '../lib/actions.js';
import { api, path } from '../lib/api.js';
import { formDialog } from '../lib/dialog.js';
import { h, text } from '../lib/dom.js';
import { addressField, newPasswordField, sizeField } from '../lib/form.js';
import { bytes, count, number } from '../lib/format.js';
import { pagedTable } from '../lib/table.js';
import { badge, card, empty, page, tabs, usage, when } from '../lib/ui.js';
import { domainFilter } from './domain_filter.js';
import { importDialog } from './import.js';
import { userScreen } from './user.js';

/** @typedef {{user: string, used_bytes: number, quota_bytes: number, used_messages: number, disabled: boolean}} UserRow */
/** @typedef {{user: string, account: number, removed: number, messages: number, bytes: number}} Removed */
/** @typedef {ReturnType<typeof domainFilter>} Filter */

/** @param {Filter} filter @param {() => unknown} done */
function addUser(filter, done) {
  formDialog({
    title: 'Add a user',
    submit: 'Add user',
    save: (values) => filter.create('users', values.text('address'),
      { password: values.raw('password'), quota_bytes: values.text('quota_bytes') ? values.bytes('quota_bytes') : undefined }),
    message: 'The user is added.',
    done,
  },
  addressField('address', 'Address', { placeholder: filter.example('name') }),
  newPasswordField(),
  sizeField('quota_bytes', 'Space', null, { placeholder: 'The domain’s default' }));
}

/** @param {Filter} filter */
function userList(filter) {
  return pagedTable({
    route: '/users',
    query: filter.query,
    search: 'Search users',
    tools: filter.control,
    none: empty('users', 'No users yet', 'Add the first one, or import many from a file.'),
    /** @type {import('../lib/table.js').Column<UserRow>[]} */
    columns: [
      { title: 'Address', cell: (u) => [h('a', { href: path`#/users/${u.user}` }, text(u.user)), u.disabled && badge('warn', 'Disabled')] },
      { title: 'Messages', kind: 'number', cell: (u) => number(u.used_messages ?? 0) },
      { title: 'Space', cell: (u) => usage(u.used_bytes ?? 0, u.quota_bytes) },
    ],
  });
}

/** @param {Filter} filter */
function removedList(filter) {
  /** @param {Removed} removed */
  const restore = ({ user, account, messages }) => formDialog({
    title: ['Restore ', text(user), '?'],
    submit: 'Restore',
    save: (values) => api.post(path`/users/${user}/restore`, { account, to: values.text('to') === user ? undefined : values.text('to') }),
    message: 'The user is back.',
    done: list.reload,
  },
  h('p', {}, `The user comes back with the old password and ${count(messages, 'message')}.`),
  addressField('to', 'Address', { value: user, hint: 'Choose another one if this has been given to somebody else.' }));
  /** @type {import('../lib/live.js').Live} */
  const list = pagedTable({
    route: '/removed-users',
    query: filter.query,
    tools: filter.control,
    none: empty('restore', 'No removed users', 'A removed user can be restored from here, for as long as the provider keeps the mail.'),
    /** @type {import('../lib/table.js').Column<Removed>[]} */
    columns: [
      { title: 'Address', cell: (r) => text(r.user) },
      { title: 'Removed', cell: (r) => when(r.removed) },
      { title: 'Mail', cell: (r) => `${count(r.messages, 'message')}, ${bytes(r.bytes)}` },
      { title: 'Actions', kind: 'actions', cell: (r) => button('Restore', () => restore(r), { icon: 'restore', name: `Restore ${r.user}` }) },
    ],
  });
  return list;
}

/** @param {import('../screens.js').View} view */
export default async function (view) {
  const [part] = view.params;
  if (part?.includes('@')) return userScreen(view);
  const removed = part === 'removed';
  const filter = domainFilter(view, removed ? '#/users/removed' : '#/users');
  const list = removed ? removedList(filter) : userList(filter);
  const links = [filter.keep('#/users'), filter.keep('#/users/removed')];
  return page({
    title: 'Users',
    actions: [
      button('Import', () => importDialog(filter.domain, list.reload), { icon: 'upload' }),
      button('Add user', () => addUser(filter, list.reload), { icon: 'plus', kind: 'primary' }),
    ],
  }, tabs([[links[0], 'All users'], [links[1], 'Removed']], links[Number(removed)]), card({}, list));
}
