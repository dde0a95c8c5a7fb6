// Teams: mailboxes that their members share, and may send as.
import { button, onThisScreen } from '../lib/actions.js';
import { api, path } from '../lib/api.js';
import { formDialog } from '../lib/dialog.js';
import { h, text, texts } from '../lib/dom.js';
import { addressField, checkbox, fieldError, listField } from '../lib/form.js';
import { pagedTable, table } from '../lib/table.js';
import { rich, t } from '../lib/texts.js';
import { card, empty, muted, page, row } from '../lib/ui.js';
import { domainFilter } from './domain_filter.js';
import { rightsField, rightsName } from './rights.js';
import { warnings } from './warnings.js';

/** @typedef {{team: string, members: string[]}} Team */
/** @typedef {{member: string, rights: string, sends: boolean}} Member */

const MEMBERS_SHOWN = 4;

const membersField = () => listField('members', t('teams.members'), [], { required: true, hint: t('teams.members_hint') });

const accessFields = ({ rights = 'write', sends = true }) => [rightsField(rights), checkbox('sends', t('teams.may_send'), sends)];

/** @param {boolean} hidden until the server says that the mailbox is not a team's */
const convertField = (hidden) => Object.assign(checkbox('convert', t('teams.convert'), false, t('teams.convert_hint')), { hidden });

/** @param {string} team @param {import('../lib/form.js').Values} values @param {HTMLElement} convert the form's convertField @param {object} [more] */
function store(team, values, convert, more) {
  const body = { members: values.list('members'), rights: values.text('rights'), no_send: !values.flag('sends'), convert: values.flag('convert') || undefined, ...more };
  return api.post(path`/teams/${team}/members`, body).catch((/** @type {import('../lib/api.js').ApiError} */ error) => {
    // The server names the member, but not the field if it has added the domain to that name.
    if (error.status === 404 && !error.field) error.field = 'members';
    if (error.code !== 'not_a_team') throw error;
    convert.hidden = false;
    throw fieldError('convert', t('teams.not_a_team'));
  });
}

/** @param {string} team @param {() => unknown} done */
async function teamScreen(team, done) {
  /** @type {Member[]} */
  const members = await api.all(path`/teams/${team}/members`, { limit: 1000 });
  function add() {
    const convert = convertField(true);
    formDialog({
      title: t('teams.add_members'), submit: t('teams.add_members'), message: t('teams.members_added'), done, save: (values) => store(team, values, convert),
    }, membersField(), accessFields({}), convert);
  }

  /** @param {Member} m */
  function edit(m) {
    const convert = convertField(true);
    formDialog({
      title: rich('common.edit_named', { name: text(m.member) }), submit: t('common.save'), message: t('common.saved'), done,
      save: (values) => store(team, values, convert, { members: [m.member] }),
    }, accessFields(m), convert);
  }

  /** @param {Member} m */
  function remove({ member }) {
    const route = path`/teams/${team}/members/${member}`;
    return api.previewDelete(route).then(onThisScreen((effect) => formDialog({
      title: rich('common.remove_question', { name: text(member) }), submit: t('teams.remove_member'), message: t('teams.member_removed'), danger: true, done,
      save: () => api.delete(route),
    }, h('p', {}, t('teams.remove_hint')), warnings(effect))));
  }

  return page({
    title: text(team), back: { href: '#/teams', label: t('nav.teams') },
    actions: h('a', { class: 'button', href: path`#/users/${team}` }, t('teams.mailbox')),
  }, card({ title: t('teams.members'), lead: t('sharing.subscribe'), actions: button(t('teams.add_members'), add, { icon: 'plus', kind: 'primary' }) },
    members.length === 0 ? empty('users', t('teams.no_members'), t('teams.no_members_hint')) : table([
      { title: t('common.address'), cell: (m) => h('strong', {}, text(m.member)) },
      { title: t('rights.title'), cell: (m) => rightsName(m.rights) },
      { title: t('nav.sending'), cell: (m) => (m.sends ? t('teams.may_send') : muted(t('teams.may_not_send'))) },
      { title: t('common.actions'), kind: 'actions', cell: (m) => row(
        button('', () => edit(m), { icon: 'edit', kind: 'quiet', name: t('common.edit_named', { name: m.member }) }),
        button('', () => remove(m), { icon: 'close', kind: 'quiet', name: t('common.remove_named', { name: m.member }) })) },
    ], members)));
}

/** @param {Team} team */
function memberNames({ members }) {
  const names = texts(members.slice(0, MEMBERS_SHOWN));
  if (members.length === 0) return muted(t('teams.no_members'));
  return members.length > MEMBERS_SHOWN ? rich('common.and_more', { names, count: members.length - MEMBERS_SHOWN }) : names;
}

/** @param {import('../lib/api.js').ApiError} error */
function addressRefused(error) {
  if (error.code === 'exists') throw fieldError('address', t('teams.taken'));
  throw error.status === 404 && error.field !== 'members' ? fieldError('address', t('teams.foreign')) : error;
}

/** @param {import('../screens.js').View} view */
export default async function (view) {
  if (view.params[0]) return teamScreen(view.params[0], view.reload);
  const filter = domainFilter(view, '#/teams');
  function add() {
    const convert = convertField(false);
    formDialog({
      title: t('teams.add_title'), submit: t('teams.add'), message: t('teams.added'),
      save: (values) => store(filter.complete(values.text('address')), values, convert, { only_new: !values.flag('convert') || undefined }).catch(addressRefused),
      done: ({ team }) => location.assign(path`#/teams/${team}`),
    }, addressField('address', t('common.address'), { placeholder: filter.example('support') }), membersField(), accessFields({}), convert);
  }

  return page({ title: t('nav.teams'), actions: button(t('teams.add'), add, { icon: 'plus', kind: 'primary' }) }, card({}, pagedTable({
    route: '/teams',
    query: filter.query,
    search: t('teams.search'),
    tools: filter.control,
    none: empty('team', t('teams.none'), t('teams.none_hint')),
    /** @type {import('../lib/table.js').Column<Team>[]} */
    columns: [
      { title: t('common.address'), cell: ({ team }) => h('a', { href: path`#/teams/${team}` }, text(team)) },
      { title: t('teams.members'), value: ({ members }) => members.join(', '), cell: memberNames },
    ],
  })));
}
