// Users: the list, and those who were removed.
import { button } from '../lib/actions.js';
import { api, path, withQuery } from '../lib/api.js';
import { formDialog } from '../lib/dialog.js';
import { h, text } from '../lib/dom.js';
import { addressField } from '../lib/form.js';
import { bytes, number } from '../lib/format.js';
import { timeValue } from '../lib/list_rows.js';
import { pagedTable } from '../lib/table.js';
import { rich, t } from '../lib/texts.js';
import { badge, card, empty, page, tabs, usage, when } from '../lib/ui.js';
import { addUser } from './add_user.js';
import { domainFilter } from './domain_filter.js';
import { importDialog } from './import.js';
import { lastLogin } from './person.js';
import { invitationBadge } from './recovery.js';
import { userScreen } from './user.js';

/**
 * @typedef {{user: string, name: string | null, last_login: number | null, used_bytes: number, quota_bytes: number, used_messages: number,
 *   disabled: boolean, held: boolean, percent: number, invitation: string | null}} UserRow
 */
/** @typedef {{user: string, account: number, removed: number, messages: number, bytes: number}} Removed */
/** @typedef {ReturnType<typeof domainFilter>} Filter */

/** @param {UserRow} user */
function marks({ disabled, held, percent, invitation }) {
  return [disabled && badge('warn', t('common.disabled')), held && badge('bad', t('users.held')), invitationBadge(invitation),
    percent >= 100 ? badge('bad', t('users.full')) : percent >= 90 && badge('warn', t('users.near_quota'))];
}

/** @param {Filter} filter @param {string} [only] a flag of the route */
function userList(filter, only) {
  return pagedTable({
    route: '/users',
    query: { ...filter.query, ...(only && { [only]: true }) },
    search: t('users.search'),
    tools: filter.control,
    none: only ? empty('check', only === 'held' ? t('users.none_held') : t('users.none_near_quota')) : empty('users', t('users.none'), t('users.none_hint')),
    exported: [[t('common.address'), (u) => u.user], [t('common.name'), (u) => u.name], [t('person.last_login'), (u) => timeValue(u.last_login)],
      [t('common.messages'), (u) => u.used_messages], [t('table.used_bytes'), (u) => u.used_bytes], [t('table.quota_bytes'), (u) => u.quota_bytes],
      [t('common.disabled'), (u) => Number(u.disabled)], [t('users.held'), (u) => Number(u.held)]],
    /** @type {import('../lib/table.js').Column<UserRow>[]} */
    columns: [
      { title: t('common.address'), sort: 'address', cell: (u) => [h('a', { href: path`#/users/${u.user}` }, text(u.user)), marks(u)] },
      { title: t('common.name'), sort: 'name', cell: (u) => text(u.name ?? '–') },
      { title: t('person.last_login'), sort: 'last_login', cell: lastLogin },
      { title: t('common.messages'), kind: 'number', value: (u) => u.used_messages, cell: (u) => number(u.used_messages ?? 0) },
      { title: t('common.space'), sort: 'space', cell: (u) => usage(u.used_bytes ?? 0, u.quota_bytes) },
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
  const only = ['near_quota', 'held'].find((flag) => flag === view.query.get('only'));
  const list = removed ? removedList(filter) : userList(filter, only);
  /** @param {string} [flag] */
  const href = (flag) => withQuery('#/users', { ...filter.query, only: flag });
  const ofRemoved = filter.keep('#/users/removed');
  return page({
    title: t('nav.users'),
    actions: [
      button(t('common.import'), () => importDialog(filter.domain, list.reload), { icon: 'upload' }),
      button(t('users.add'), () => addUser(filter, list.reload), { icon: 'plus', kind: 'primary' }),
    ],
  }, tabs([[href(), t('users.all')], [href('near_quota'), t('users.near_quota')], [href('held'), t('users.held')], [ofRemoved, t('users.removed')]],
    removed ? ofRemoved : href(only)), card({}, list));
}
