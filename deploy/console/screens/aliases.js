// Aliases: addresses without a mailbox, whose mail goes to others.
import { button, onThisScreen } from '../lib/actions.js';
import { api, path, saver } from '../lib/api.js';
import { formDialog } from '../lib/dialog.js';
import { h, text, texts } from '../lib/dom.js';
import { addressField, textArea } from '../lib/form.js';
import { icon } from '../lib/icons.js';
import { pagedTable } from '../lib/table.js';
import { badge, card, empty, page, row } from '../lib/ui.js';
import { domainFilter } from './domain_filter.js';

/** @typedef {{alias: string, targets: string[], forward: boolean}} Alias */

/** @param {string[]} targets */
function targetsField(targets) {
  return textArea('targets', 'Delivers to', targets.join('\n'),
    { required: true, dir: 'ltr', spellcheck: 'false', autocapitalize: 'none', hint: 'One address a line, here or elsewhere.' });
}

/** A forward is changed with its user. @param {Alias} a */
function forwardLink({ alias }) {
  return h('a', { class: 'button quiet', href: path`#/users/${alias}/away`, 'aria-label': `Edit the forward of ${alias}` }, icon('edit'));
}

/** @param {import('../screens.js').View} view */
export default async function (view) {
  const filter = domainFilter(view, '#/aliases');

  const add = () => formDialog({
    title: 'Add an alias', submit: 'Add alias', message: 'The alias is added.', done: list.reload,
    save: (values) => filter.create('aliases', values.text('address'), { targets: values.list('targets').map(filter.complete) }),
  },
  addressField('address', 'Alias', { placeholder: filter.example('info'), hint: `${filter.example('')} catches all addresses that do not exist.` }),
  targetsField([]));

  /** @param {Alias} a */
  const edit = ({ alias }) => api.get(path`/aliases/${alias}`).then(onThisScreen((/** @type {Alias} */ now) => {
    const store = saver(path`/aliases/${alias}`, now);
    formDialog({
      title: ['Edit ', text(alias)], submit: 'Save', message: 'The alias is saved.', done: list.reload,
      save: (values) => store({ targets: values.list('targets').map(filter.complete) }),
    }, targetsField(now.targets));
  }));

  /** @param {Alias} a */
  const remove = ({ alias }) => formDialog({
    title: ['Remove ', text(alias), '?'], submit: 'Remove alias', message: 'The alias is removed.', done: list.reload, danger: true,
    save: () => api.delete(path`/aliases/${alias}`),
  }, h('p', {}, 'Its targets get no more mail through it. What they have stays.'));

  /** @type {import('../lib/live.js').Live} */
  const list = pagedTable({
    route: '/aliases',
    query: filter.query,
    search: 'Search aliases',
    tools: filter.control,
    none: empty('alias', 'No aliases yet', 'An alias such as info@ delivers to one or several people, and needs no mailbox of its own.'),
    /** @type {import('../lib/table.js').Column<Alias>[]} */
    columns: [
      { title: 'Alias', cell: (a) => row(h('strong', {}, text(a.alias)),
        a.alias.startsWith('@') && badge('plain', a.targets[0]?.startsWith('@') ? 'Alias domain' : 'Catch-all'),
        a.forward && badge('plain', 'Forward of a user')) },
      { title: 'Delivers to', cell: (a) => texts(a.targets) },
      { title: 'Actions', kind: 'actions', cell: (a) => row(a.forward ? forwardLink(a) : [
        button('', () => edit(a), { icon: 'edit', kind: 'quiet', name: `Edit ${a.alias}` }),
        button('', () => remove(a), { icon: 'trash', kind: 'quiet', name: `Remove ${a.alias}` })]) },
    ],
  });
  return page({ title: 'Aliases', actions: button('Add alias', add, { icon: 'plus', kind: 'primary' }) }, card({}, list));
}
