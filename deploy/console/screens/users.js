// Users: the list, and those who were removed.
import { button } from '../lib/actions.js';
import { api, path } from '../lib/api.js';
import { formDialog } from '../lib/dialog.js';
import { h, text } from '../lib/dom.js';
import { addressField, newPasswordField, sizeField } from '../lib/form.js';
import { bytes, number } from '../lib/format.js';
import { pagedTable } from '../lib/table.js';
import { rich, t } from '../lib/texts.js';
import { badge, card, empty, page, tabs, usage, when } from '../lib/ui.js';
import { domainFilter } from './domain_filter.js';
import { importDialog } from './import.js';
import { lastLogin } from './person.js';
import { userScreen } from './user.js';

/** @typedef {{user: string, name: string | null, last_login: number | null, used_bytes: number, quota_bytes: number, used_messages: number, disabled: boolean}} UserRow */
/** @typedef {{user: string, account: number, removed: number, messages: number, bytes: number}} Removed */
/** @typedef {ReturnType<typeof domainFilter>} Filter */

/** @param {Filter} filter @param {() => unknown} done */
function addUser(filter, done) {
  formDialog({
    title: t('users.add_title'),
    submit: t('users.add'),
    save: (values) => filter.create('users', values.text('address'),
      { password: values.raw('password'), quota_bytes: values.text('quota_bytes') ? values.bytes('quota_bytes') : undefined }),
    message: t('users.added'),
    done,
  },
  addressField('address', t('common.address'), { placeholder: filter.example('name') }),
  newPasswordField(),
  sizeField('quota_bytes', t('common.space'), null, { placeholder: t('users.default_space') }));
}

/** @param {Filter} filter */
function userList(filter) {
  return pagedTable({
    route: '/users',
    query: filter.query,
    search: t('users.search'),
    tools: filter.control,
    none: empty('users', t('users.none'), t('users.none_hint')),
    /** @type {import('../lib/table.js').Column<UserRow>[]} */
    columns: [
      { title: t('common.address'), cell: (u) => [h('a', { href: path`#/users/${u.user}` }, text(u.user)), u.disabled && badge('warn', t('common.disabled'))] },
      { title: t('common.name'), cell: (u) => text(u.name ?? '') },
      { title: t('person.last_login'), cell: lastLogin },
      { title: t('common.messages'), kind: 'number', cell: (u) => number(u.used_messages ?? 0) },
      { title: t('common.space'), cell: (u) => usage(u.used_bytes ?? 0, u.quota_bytes) },
    ],
  });
}

/** @param {Filter} filter */
function removedList(filter) {
  /** @param {Removed} removed */
  const restore = ({ user, account, messages }) => formDialog({
    title: rich('users.restore_question', { address: text(user) }),
    submit: t('users.restore'),
    save: (values) => api.post(path`/users/${user}/restore`, { account, to: values.text('to') === user ? undefined : values.text('to') }),
    message: t('users.restored'),
    done: list.reload,
  },
  h('p', {}, t('users.restore_effect', { count: messages })),
  addressField('to', t('common.address'), { value: user, hint: t('users.restore_hint') }));
  /** @type {import('../lib/live.js').Live} */
  const list = pagedTable({
    route: '/removed-users',
    query: filter.query,
    tools: filter.control,
    none: empty('restore', t('users.none_removed'), t('users.none_removed_hint')),
    /** @type {import('../lib/table.js').Column<Removed>[]} */
    columns: [
      { title: t('common.address'), cell: (r) => text(r.user) },
      { title: t('users.removed'), cell: (r) => when(r.removed) },
      { title: t('users.mail'), cell: (r) => `${t('count.messages', { count: r.messages })}, ${bytes(r.bytes)}` },
      { title: t('common.actions'), kind: 'actions',
        cell: (r) => button(t('users.restore'), () => restore(r), { icon: 'restore', name: t('users.restore_named', { address: r.user }) }) },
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
    title: t('nav.users'),
    actions: [
      button(t('common.import'), () => importDialog(filter.domain, list.reload), { icon: 'upload' }),
      button(t('users.add'), () => addUser(filter, list.reload), { icon: 'plus', kind: 'primary' }),
    ],
  }, tabs([[links[0], t('users.all')], [links[1], t('users.removed')]], links[Number(removed)]), card({}, list));
}
