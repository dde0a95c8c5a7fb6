// Access: administrators, tokens for the API, and the audit log.
import { button } from '../lib/actions.js';
import { api, path } from '../lib/api.js';
import { formDialog, secretDialog } from '../lib/dialog.js';
import { fill, h, text, texts } from '../lib/dom.js';
import { addressField, checkbox, expiryField, field, fieldRow, select } from '../lib/form.js';
import { bytes, clock, date, dateTime } from '../lib/format.js';
import { may, me } from '../lib/session.js';
import { pagedTable } from '../lib/table.js';
import { badge, card, empty, muted, page, row, tabs, when } from '../lib/ui.js';

/** @typedef {import('../lib/session.js').Role} Role */
/** @typedef {{role: Role, scope: string | null, read_only: boolean, domain_moves: boolean, networks: string[], created: number, expires: number | null}} Grant */
/** @typedef {{time: number, who: string, client: string, verb: string, subject: string, before: string, after: string}} AuditLine */

/** @type {Record<Role, {label: string, scope?: string}>} */
const ROLES = {
  user: { label: 'One mailbox', scope: 'Mailbox' },
  domain: { label: 'One domain', scope: 'Domain' },
  tenant: { label: 'All domains of a tenant', scope: 'Tenant' },
  provider: { label: 'All tenants (provider)' },
  operator: { label: 'Everything (operator)' },
};

/** Opens the console with the rights of a tenant or a user. @param {Role} role @param {string} scope */
export function signInAs(role, scope) {
  formDialog({
    title: ['Sign in as ', text(scope)],
    submit: 'Continue',
    async save(values) {
      const made = await api.post('/login-links', { role, scope, read_only: values.flag('read_only') });
      return { link: `#link=${made.link}`, here: values.text('where') === 'here' };
    },
    done: ({ link, here }) => (here ? location.replace(link)
      : secretDialog('The link', location.origin + location.pathname + link, 'It works once, within a minute. Open it in a private window to stay signed in here.')),
  },
  select('where', 'Where', [['here', 'In this browser, which signs me out'], ['link', 'Give me a link for another window']]),
  checkbox('read_only', 'Only look, and change nothing', false));
}

/** The roles that can give a domain to another tenant. @param {string} role */
const movesDomains = (role) => role === 'provider' || role === 'operator';

/**
 * The fields for role, scope, moves and read-only.
 * @param {Role[]} roles from the weakest
 * @param {Role[]} moving those that may move domains unless that is turned off
 */
function grantFields(roles, moving) {
  const scope = h('div', { class: 'optional' });
  const moves = h('div', { class: 'optional' });
  /** @param {Role} role */
  function choose(role) {
    const label = ROLES[role].scope;
    fill(scope, label && role !== me.role && field('scope', label, { required: true }));
    fill(moves, movesDomains(role) && me.domain_moves && checkbox('domain_moves', 'May move domains between tenants', moving.includes(role),
      'Leave this off for a billing system, so that an order cannot take another customer’s domain.'));
  }
  const allowed = roles.filter(may);
  const first = may('provider') ? 'tenant' : me.role;
  choose(first);
  return [
    fieldRow(select('role', 'May manage', allowed.map((role) => [role, ROLES[role].label]), { value: first, onchange: (event) => choose(event.target.value) }), scope),
    moves,
    checkbox('read_only', 'Read-only', false, 'Sees everything there, and changes nothing.'),
  ];
}

/** @param {import('../lib/form.js').Values} values */
function grantOf(values) {
  const role = values.text('role');
  return {
    role, scope: values.text('scope') || me.scope || undefined, read_only: values.flag('read_only'),
    domain_moves: movesDomains(role) ? values.flag('domain_moves') : undefined,
  };
}

/** @param {Grant} grant */
function rights({ role, scope, read_only, domain_moves, networks }) {
  return [
    row(h('span', {}, scope ? [`${ROLES[role].scope} `, text(scope)] : ROLES[role].label), read_only && badge('plain', 'Read-only')),
    movesDomains(role) && !domain_moves && muted('Cannot move domains'),
    networks?.length > 0 && muted('Only from ', texts(networks)),
  ];
}

function administratorsCard() {
  const add = () => formDialog({
    title: 'Add an administrator', submit: 'Add administrator', message: 'The administrator is added.', done: list.reload,
    save: (values) => api.create(path`/administrators/${values.text('address')}`, grantOf(values),
      'address', 'This mailbox has a role already. To give it another, remove that first.'),
  }, addressField('address', 'Mailbox', { hint: 'An existing user, who signs in with the usual password.' }),
  grantFields(['domain', 'tenant', 'provider', 'operator'], ['provider', 'operator']));
  /** @param {string} address */
  const remove = (address) => formDialog({
    title: ['Take the rights of ', text(address), ' away?'], submit: 'Take away', message: 'The rights are taken away.', done: list.reload, danger: true,
    save: () => api.delete(path`/administrators/${address}`),
  }, h('p', {}, address === me.mailbox ? 'These are your own rights. You cannot give them back to yourself.' : 'The mailbox stays as it is.'));
  /** @type {import('../lib/live.js').Live} */
  const list = pagedTable({
    route: '/administrators',
    none: empty('users', 'No administrators', 'Give a mailbox these rights, and its user can sign in here without a link.'),
    /** @type {import('../lib/table.js').Column<Grant & {address: string}>[]} */
    columns: [
      { title: 'Mailbox', cell: (a) => h('strong', {}, text(a.address)) },
      { title: 'Manages', cell: rights },
      { title: 'Added', cell: (a) => when(a.created) },
      { title: 'Actions', kind: 'actions', cell: (a) => button('Remove', () => remove(a.address), { name: `Remove ${a.address}` }) },
    ],
  });
  return card({ title: 'Administrators', lead: 'People who manage mail in this console.', actions: button('Add administrator', add, { icon: 'plus' }) }, list);
}

function tokensCard() {
  const add = () => formDialog({
    title: 'New token', submit: 'Make token',
    save: (values) => api.post('/tokens', {
      name: values.label('name'),
      ...grantOf(values),
      expires: values.text('expires') || undefined,
      networks: values.text('networks') ? values.list('networks') : undefined,
    }),
    done({ token }) {
      secretDialog('The token', token, ['A program sends it in the header ', h('code', {}, 'Authorization: Bearer'), '.']);
      return list.reload();
    },
  },
  field('name', 'Name', { required: true, hint: 'The audit log shows it, such as “billing”.' }),
  grantFields(['user', 'domain', 'tenant', 'provider', 'operator'], ['operator']),
  fieldRow(expiryField(), field('networks', 'Only from these networks', { placeholder: '192.0.2.0/24', hint: 'If empty, from anywhere.' })));
  /** @param {{id: string, name: string}} token */
  const revoke = ({ id, name }) => formDialog({
    title: ['Revoke “', text(name), '”?'], submit: 'Revoke', message: 'The token is revoked.', done: list.reload, danger: true,
    save: () => api.delete(path`/tokens/${id}`),
  }, h('p', {}, 'Programs that use it stop working at once.'));
  /** @type {import('../lib/live.js').Live} */
  const list = pagedTable({
    route: '/tokens',
    none: empty('key', 'No tokens'),
    /** @type {import('../lib/table.js').Column<Grant & {id: string, name: string}>[]} */
    columns: [
      { title: 'Name', cell: (t) => h('strong', {}, text(t.name)) },
      { title: 'Manages', cell: rights },
      { title: 'Expires', cell: (t) => (t.expires ? date(t.expires) : 'Never') },
      { title: 'Actions', kind: 'actions', cell: (t) => button('Revoke', () => revoke(t), { name: `Revoke ${t.name}` }) },
    ],
  });
  return card({
    title: 'Tokens',
    lead: ['For programs that use ', h('a', { href: '/v1/openapi.json' }, 'the API'), ', such as a billing system.'],
    actions: button('New token', add, { icon: 'plus' }),
  }, list);
}

/** "User removed" for the verb `user remove`. @param {AuditLine} line */
function action({ verb, before }) {
  const applied = verb.startsWith('apply ');
  if (verb === 'deleted messages') return 'Deleted mail looked at';
  const makes = ['user set', 'tenant set', 'admin set'].includes(verb);
  /** @type {Record<string, string>} */
  const words = {
    add: before && !applied ? 'changed' : 'added', change: 'changed', set: before ? 'changed' : (makes && 'added') || 'saved',
    remove: 'removed', rename: 'renamed', restore: 'restored', me: 'own', confirm: 'turned on', passwd: 'password changed', password: 'application password',
    admin: 'administrator', dkim: 'DKIM keys', rotate: 'made', activate: 'activated', totp: 'two-step sign-in', vacation: 'away message', login: 'sign-in',
  };
  return verb.replace(/^apply (.*)/, '$1 by a document').replace(/\S+/g, (word) => words[word] ?? word).replace(/^./, (letter) => letter.toUpperCase());
}

/** A time or a size as people read it. @param {string} pair "name=value" */
function readable(pair) {
  return pair.replace(/^(expires|from|until)=(\d{9,11})$/, (_, key, time) => `${key}=${dateTime(Number(time))}`)
    .replace(/^(\w+)_bytes=([1-9]\d*)$/, (_, key, size) => `${key}=${bytes(Number(size))}`);
}

/** @param {AuditLine} line */
function difference({ before, after }) {
  // States are "name=value name=value". What is in both did not change.
  const [old, now] = [before, after].map((state) => (state ? state.split(/ (?=[a-z_.]+=)/) : []));
  const [gone, come] = [old.filter((x) => !now.includes(x)), now.filter((x) => !old.includes(x))]
    .map((list) => list.length > 0 && texts(list.flatMap((x) => x.split(' ')).map(readable), ''));
  return h('code', { class: 'difference' }, gone && h('del', {}, h('span', { class: 'hidden' }, 'before: '), gone), come);
}

function auditCard() {
  return card({ title: 'Audit log', lead: 'Who changed what, the newest first.' }, pagedTable({
    route: '/audit',
    none: empty('clock', 'No changes yet'),
    /** @type {import('../lib/table.js').Column<AuditLine>[]} */
    columns: [
      { title: 'Action', cell: (line) => [h('strong', { title: line.verb }, action(line)), line.subject && muted(text(line.subject))] },
      { title: 'Change', cell: difference },
      { title: 'By', cell: (line) => [h('p', { class: 'actor' }, text(line.who ?? '')), line.client && muted(line.client)] },
      { title: 'When', cell: (line) => [h('time', {}, date(line.time)), muted(clock(line.time))] },
    ],
  }));
}

/** @param {import('../screens.js').View} view */
export default async function ({ params: [part] }) {
  const audit = part === 'audit';
  return page({ title: 'Access' },
    tabs([['#/access', 'Administrators and tokens'], ['#/access/audit', 'Audit log']], audit ? '#/access/audit' : '#/access'),
    audit ? auditCard() : [administratorsCard(), tokensCard()]);
}
