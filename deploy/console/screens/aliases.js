// Aliases: addresses without a mailbox, whose mail goes to others.
import { button, onThisScreen } from '../lib/actions.js';
import { api, path, saver } from '../lib/api.js';
import { formDialog } from '../lib/dialog.js';
import { h, text, texts } from '../lib/dom.js';
import { addressField, listField } from '../lib/form.js';
import { icon } from '../lib/icons.js';
import { pagedTable } from '../lib/table.js';
import { rich, t } from '../lib/texts.js';
import { badge, card, empty, page, row } from '../lib/ui.js';
import { domainFilter } from './domain_filter.js';

/** @typedef {{alias: string, targets: string[], forward: boolean}} Alias */

const TARGETS_SHOWN = 20;

/** A list can have thousands of targets, which only its dialog shows. @param {string[]} targets */
function targetNames(targets) {
  const names = texts(targets.slice(0, TARGETS_SHOWN));
  return targets.length > TARGETS_SHOWN ? h('span', {}, rich('common.and_more', { names, count: targets.length - TARGETS_SHOWN })) : names;
}

/** @param {string[]} targets */
function targetsField(targets) {
  return listField('targets', t('aliases.targets'), targets, { required: true, hint: t('aliases.targets_hint') });
}

/** A forward is changed with its user. @param {Alias} a */
function forwardLink({ alias }) {
  return h('a', { class: 'button quiet', href: path`#/users/${alias}/away`, 'aria-label': t('aliases.edit_forward', { alias }) }, icon('edit'));
}

/** @param {import('../screens.js').View} view */
export default async function (view) {
  const filter = domainFilter(view, '#/aliases');

  const add = () => formDialog({
    title: t('aliases.add_title'), submit: t('aliases.add'), message: t('aliases.added'), done: list.reload,
    save: (values) => filter.create('aliases', values.text('address'), { targets: values.list('targets').map(filter.complete) }),
  },
  addressField('address', t('aliases.alias'), { placeholder: filter.example('info'), hint: t('aliases.catch_all_hint', { example: filter.example('') }) }),
  targetsField([]));

  /** @param {Alias} a */
  const edit = ({ alias }) => api.get(path`/aliases/${alias}`).then(onThisScreen((/** @type {Alias} */ now) => {
    const store = saver(path`/aliases/${alias}`, now);
    formDialog({
      title: rich('common.edit_named', { name: text(alias) }), submit: t('common.save'), message: t('aliases.saved'), done: list.reload,
      save: (values) => store({ targets: values.list('targets').map(filter.complete) }),
    }, targetsField(now.targets));
  }));

  /** @param {Alias} a */
  const remove = ({ alias }) => formDialog({
    title: rich('common.remove_question', { name: text(alias) }), submit: t('aliases.remove'), message: t('aliases.removed'), done: list.reload, danger: true,
    save: () => api.delete(path`/aliases/${alias}`),
  }, h('p', {}, t('aliases.remove_effect')));

  /** @type {import('../lib/live.js').Live} */
  const list = pagedTable({
    route: '/aliases',
    query: filter.query,
    search: t('aliases.search'),
    tools: filter.control,
    none: empty('alias', t('aliases.none'), t('aliases.none_hint')),
    /** @type {import('../lib/table.js').Column<Alias>[]} */
    columns: [
      { title: t('aliases.alias'), value: (a) => a.alias, cell: (a) => row(h('strong', {}, text(a.alias)),
        a.alias.startsWith('@') && badge('plain', a.targets[0]?.startsWith('@') ? t('aliases.alias_domain') : t('aliases.catch_all')),
        a.forward && badge('plain', t('aliases.user_forward'))) },
      { title: t('aliases.targets'), value: (a) => a.targets.join(', '), cell: (a) => targetNames(a.targets) },
      { title: t('common.actions'), kind: 'actions', cell: (a) => row(a.forward ? forwardLink(a) : [
        button('', () => edit(a), { icon: 'edit', kind: 'quiet', name: t('common.edit_named', { name: a.alias }) }),
        button('', () => remove(a), { icon: 'trash', kind: 'quiet', name: t('common.remove_named', { name: a.alias }) })]) },
    ],
  });
  return page({ title: t('nav.aliases'), actions: button(t('aliases.add'), add, { icon: 'plus', kind: 'primary' }) }, card({}, list));
}
