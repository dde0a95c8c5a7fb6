// Access: administrators, tokens for the API, and the audit log.
import { button, onThisScreen } from '../lib/actions.js';
import { api, BASE, path } from '../lib/api.js';
import { formDialog, secretDialog } from '../lib/dialog.js';
import { fill, h, text, texts } from '../lib/dom.js';
import { addressField, checkbox, expiryField, field, fieldRow, select } from '../lib/form.js';
import { bytes, clock, date, dateTime } from '../lib/format.js';
import { inEnglish } from '../lib/server_texts.js';
import { timeValue } from '../lib/list_rows.js';
import { may, me } from '../lib/session.js';
import { pagedTable } from '../lib/table.js';
import { english, language, rich, t } from '../lib/texts.js';
import { badge, card, empty, muted, notice, page, row, tabs, when } from '../lib/ui.js';
import { warnings } from './warnings.js';

/** @typedef {import('../lib/session.js').Role} Role */
/** @typedef {{role: Role, scope: string | null, read_only: boolean, domain_moves: boolean, networks: string[], created: number, expires: number | null}} Grant */
/** @typedef {Grant & {id: string, name: string, creator: string | null, state: string | null, reason: string | null}} Token */
/** @typedef {{time: number, who: string, client: string, verb: string, subject: string, before: string, after: string}} AuditLine */

/** @type {Record<Role, {label: string, scope?: string}>} */
const ROLES = {
  user: { label: t('access.role_user'), scope: t('common.mailbox') },
  domain: { label: t('access.role_domain'), scope: t('common.domain') },
  tenant: { label: t('access.role_tenant'), scope: t('common.tenant') },
  provider: { label: t('access.role_provider') },
  operator: { label: t('access.role_operator') },
};

/** Opens the console with the rights of a tenant or a user. @param {Role} role @param {string} scope */
export function signInAs(role, scope) {
  formDialog({
    title: rich('access.sign_in_as', { name: text(scope) }),
    submit: t('common.continue'),
    async save(values) {
      const made = await api.post('/login-links', { role, scope, read_only: values.flag('read_only') });
      return { link: `#link=${made.link}`, here: values.text('where') === 'here' };
    },
    done: ({ link, here }) => (here ? location.replace(link)
      : secretDialog(t('access.link'), BASE + link, t('access.link_hint'))),
  },
  select('where', t('access.where'), [['here', t('access.here')], ['link', t('access.elsewhere')]]),
  checkbox('read_only', t('access.only_look'), false));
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
    fill(moves, movesDomains(role) && me.domain_moves && checkbox('domain_moves', t('access.moves'), moving.includes(role),
      t('access.moves_hint')));
  }
  const allowed = roles.filter(may);
  const first = may('provider') ? 'tenant' : me.role;
  choose(first);
  return [
    fieldRow(select('role', t('access.may_manage'), allowed.map((role) => [role, ROLES[role].label]),
      { value: first, onchange: (event) => choose(event.target.value) }), scope),
    moves,
    checkbox('read_only', t('access.read_only'), false, t('access.read_only_hint')),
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
    row(h('span', {}, scope ? [`${ROLES[role].scope} `, text(scope)] : ROLES[role].label), read_only && badge('plain', t('access.read_only'))),
    movesDomains(role) && !domain_moves && muted(t('access.no_moves')),
    networks?.length > 0 && muted(rich('access.only_from', { networks: texts(networks) })),
  ];
}

/** @param {() => unknown} changed runs after a role was given or taken, which can change the state of tokens */
function administratorsCard(changed) {
  const done = () => Promise.all([list.reload(), changed()]);
  const add = () => formDialog({
    title: t('access.add_title'), submit: t('access.add'), message: t('access.added'), done,
    save: (values) => api.create(path`/administrators/${values.text('address')}`, grantOf(values),
      'address', t('access.has_role')),
  }, addressField('address', t('common.mailbox'), { hint: t('access.mailbox_hint') }),
  grantFields(['domain', 'tenant', 'provider', 'operator'], ['operator']));
  /** @param {string} address @param {import('./warnings.js').Warned} effect */
  const confirm = (address, effect) => formDialog({
    title: rich('access.remove_question', { address: text(address) }), submit: t('access.remove'), message: t('access.removed'), done, danger: true,
    save: () => api.delete(path`/administrators/${address}`),
  }, h('p', {}, address === me.mailbox ? t('access.own_rights') : t('access.remove_effect')), warnings(effect));
  /** @param {string} address */
  const remove = (address) => api.previewDelete(path`/administrators/${address}`).then(onThisScreen((effect) => confirm(address, effect)));
  /** @type {import('../lib/live.js').Live} */
  const list = pagedTable({
    route: '/administrators',
    none: empty('users', t('access.none'), t('access.none_hint')),
    /** @type {import('../lib/table.js').Column<Grant & {address: string}>[]} */
    columns: [
      { title: t('common.mailbox'), cell: (a) => h('strong', {}, text(a.address)) },
      { title: t('access.manages'), cell: rights },
      { title: t('access.since'), cell: (a) => when(a.created) },
      { title: t('common.actions'), kind: 'actions', cell: (a) => button(t('common.remove'), () => remove(a.address),
        { name: t('common.remove_named', { name: a.address }) }) },
    ],
  });
  return card({ title: t('access.administrators'), lead: t('access.lead'), actions: button(t('access.add'), add, { icon: 'plus' }) }, list);
}

/** @type {Record<string, string>} */
const SUSPENSIONS = {
  creator_disabled: t('tokens.creator_disabled'),
  creator_removed: t('tokens.creator_removed'),
  creator_lacks_role: t('tokens.creator_lacks_role'),
  creator_restricted: t('tokens.creator_restricted'),
  tenant_suspended: t('tokens.tenant_suspended'),
  account_secured: t('tokens.account_secured'),
};

/** Shows whom a token belongs to, and how that limits it. @param {Token} token */
function creatorOf({ creator, state, reason }) {
  if (state === 'independent') return t('tokens.independent');
  if (state === 'unknown_creator') return t('tokens.unknown_creator');
  return [
    row(h('span', {}, creator ? text(creator) : t('tokens.other_creator')),
      state === 'suspended' && badge('bad', t('tokens.suspended')), state === 'narrowed' && badge('warn', t('tokens.narrowed'))),
    state === 'narrowed' && muted(t('tokens.narrowed_hint')),
    reason && muted(SUSPENSIONS[reason] ?? reason),
  ];
}

function tokensCard() {
  const add = () => formDialog({
    title: t('tokens.new'), submit: t('tokens.make'),
    save: (values) => api.post('/tokens', {
      name: values.label('name'),
      ...grantOf(values),
      expires: values.text('expires') || undefined,
      networks: values.text('networks') ? values.list('networks') : undefined,
    }),
    reveal: ({ token }) => secretDialog(t('tokens.secret'), token, rich('tokens.secret_hint', { header: h('code', {}, 'Authorization: Bearer') })),
    done: () => list.reload(),
  },
  field('name', t('common.name'), { required: true, hint: t('tokens.name_hint') }),
  grantFields(['user', 'domain', 'tenant', 'provider', 'operator'], ['operator']),
  fieldRow(expiryField(), field('networks', t('tokens.networks'), { placeholder: '192.0.2.0/24', hint: t('tokens.networks_hint') })));
  /** @param {{id: string, name: string}} token */
  const revoke = ({ id, name }) => formDialog({
    title: rich('common.revoke_question', { name: text(name) }), submit: t('common.revoke'), message: t('tokens.revoked'), done: list.reload, danger: true,
    save: () => api.delete(path`/tokens/${id}`),
  }, h('p', {}, t('tokens.revoke_effect')));
  /** @param {Token} token */
  const detach = ({ id, name, reason }) => formDialog({
    title: rich('tokens.detach_question', { name: text(name) }), submit: t('tokens.detach'), message: t('tokens.detached'), done: list.reload,
    save: () => api.post(path`/tokens/${id}/detach`),
  }, h('p', {}, t('tokens.detach_effect')), reason === 'account_secured' && notice('warn', t('tokens.detach_secured')));
  /** @type {import('../lib/live.js').Live} */
  const list = pagedTable({
    route: '/tokens',
    none: empty('key', t('tokens.none')),
    /** @type {import('../lib/table.js').Column<Token>[]} */
    columns: [
      { title: t('common.name'), cell: (token) => h('strong', {}, text(token.name)) },
      { title: t('access.manages'), cell: rights },
      { title: t('tokens.creator'), cell: creatorOf },
      { title: t('common.expires'), value: (token) => timeValue(token.expires), cell: (token) => (token.expires ? date(token.expires) : t('common.never')) },
      { title: t('common.actions'), kind: 'actions', cell: (token) => row(
        token.state !== 'independent' && may('tenant') && button(t('tokens.detach'), () => detach(token), { name: t('tokens.detach_named', { name: token.name }) }),
        button(t('common.revoke'), () => revoke(token), { name: t('common.revoke_named', { name: token.name }) })) },
    ],
  });
  const element = card({
    title: t('common.tokens'),
    lead: rich('tokens.lead', { api: h('a', { href: `${BASE}v1/openapi.json` }, t('tokens.api')) }),
    actions: button(t('tokens.new'), add, { icon: 'plus' }),
  }, list);
  return { element, reload: list.reload };
}

function accessCards() {
  const tokens = tokensCard();
  return [administratorsCard(tokens.reload), tokens.element];
}

/** "User removed" for the verb `user remove`. A phrase without a key stays English. @param {AuditLine} line */
function action({ verb, before }) {
  const applied = verb.startsWith('apply ');
  const own = `audit.verb.${verb.replace(/\W/g, '_')}`;
  if (own in english) return t(own);
  const makes = ['user set', 'tenant set', 'admin set'].includes(verb);
  /** @type {Record<string, string>} */
  const words = {
    add: before && !applied ? 'changed' : 'added', change: 'changed', set: before ? 'changed' : (makes && 'added') || 'saved',
    remove: 'removed', rename: 'renamed', restore: 'restored', me: 'own', confirm: 'turned on', passwd: 'password changed', password: 'application password',
    detach: 'made independent',
    admin: 'administrator', dkim: 'DKIM keys', rotate: 'made', activate: 'activated', totp: 'two-step sign-in', vacation: 'away message', login: 'sign-in',
  };
  const phrase = verb.replace(/^apply /, '').replace(/\S+/g, (word) => words[word] ?? word);
  const key = `audit.action.${phrase.toLowerCase().replace(/\W/g, '_')}`;
  const name = key in english ? t(key) : inEnglish(phrase.replace(/^./, (letter) => letter.toUpperCase()));
  return applied ? rich('audit.by_document', { action: name }) : name;
}

/** A change of the queue has its selection as the subject, written as the options of ctl. @param {AuditLine} line */
function subjectOf({ verb, subject }) {
  if (!verb.startsWith('queue ') || !/(^| )--/.test(subject)) return muted(text(subject));
  return subject.split(/ (?=--)/).map((part) => {
    const [, option = 'id', value] = /^(?:--(\S+) ?)?(.*)$/s.exec(part) ?? [];
    const key = `audit.filter.${option.replaceAll('-', '_')}`;
    return muted(key in english ? rich(key, { value: text(value) }) : text(part));
  });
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
  return h('code', { class: 'difference', lang: 'en' }, gone && h('del', {}, h('span', { class: 'hidden', lang: language }, t('audit.before'), ' '), gone), come);
}

function auditCard() {
  return card({ title: t('audit.title'), lead: t('audit.lead') }, pagedTable({
    route: '/audit',
    search: t('audit.search'),
    none: empty('clock', t('audit.none')),
    /** @type {import('../lib/table.js').Column<AuditLine>[]} */
    columns: [
      { title: t('audit.what'), cell: (line) => [h('strong', { title: line.verb }, action(line)), ...line.subject ? [subjectOf(line)].flat() : []] },
      { title: t('audit.change'), cell: difference },
      { title: t('audit.by'), cell: (line) => [h('p', { class: 'actor' }, text(line.who ?? '')), line.client && muted(line.client)] },
      { title: t('audit.when'), value: (line) => timeValue(line.time), cell: (line) => [h('time', {}, date(line.time)), muted(clock(line.time))] },
    ],
  }));
}

/** @param {import('../screens.js').View} view */
export default async function ({ params: [part] }) {
  const audit = part === 'audit';
  return page({ title: t('nav.access') },
    tabs([['#/access', t('access.tab')], ['#/access/audit', t('audit.title')]], audit ? '#/access/audit' : '#/access'),
    audit ? auditCard() : accessCards());
}
