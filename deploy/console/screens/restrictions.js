// The protocols and networks that a user, or by default the users of a domain, may sign in with.
import { button } from '../lib/actions.js';
import { api, path } from '../lib/api.js';
import { formDialog } from '../lib/dialog.js';
import { fill, h, text, texts } from '../lib/dom.js';
import { checkbox, field, select } from '../lib/form.js';
import { live } from '../lib/live.js';
import { may } from '../lib/session.js';
import { table } from '../lib/table.js';
import { t } from '../lib/texts.js';
import { card, facts, muted } from '../lib/ui.js';
import { origin } from './origin.js';

/** @typedef {'provider' | 'customer'} Party */
/** @typedef {{name: string, set_by: Party, protocols?: string | null, allow?: string | null, deny?: string | null, networks?: string | null}} Rule */
/** @typedef {{allowed_protocols: string[], allowed_networks: string[], rules: Rule[]}} Restrictions */
/** @typedef {{name: string, route: string, rules: Rule[], done: () => unknown}} Subject */

const PROTOCOLS = ['imap', 'pop3', 'submission', 'managesieve', 'console'];

/** @param {string} protocol */
const protocolName = (protocol) => t(`restrictions.protocol.${protocol}`);

/** Returns `allow`, `deny`, or an empty string if the rule leaves the protocol open. @param {Rule | undefined} rule @param {string} protocol */
function verdict(rule, protocol) {
  /** @param {string | null | undefined} list */
  const has = (list) => list?.split(',').includes(protocol);
  if (has(rule?.protocols) || has(rule?.allow)) return 'allow';
  return rule?.protocols || has(rule?.deny) ? 'deny' : '';
}

/** Returns one party's rule for the subject, and the domain's rule that the subject inherits. @param {Subject} subject @param {Party} party */
function rulesOf({ name, rules }, party) {
  const set = rules.filter((rule) => rule.set_by === party);
  return { own: set.find((rule) => rule.name === name), inherited: set.find((rule) => rule.name !== name) };
}

/** The server refuses a change that would end the caller's session. The form then offers to make it anyway. */
export function lockoutConfirmation() {
  const place = h('div', { class: 'optional' });
  return {
    place,
    /** @param {import('../lib/api.js').ApiError} error */
    offer(error) {
      if (error.code === 'locks_out') fill(place, checkbox('force', t('restrictions.force'), false, t('restrictions.force_hint')));
      throw error;
    },
  };
}

/** @param {Subject} subject @param {Party} party */
function restrictionsDialog(subject, party) {
  const isUser = subject.name.includes('@');
  const { own, inherited } = rulesOf(subject, party);
  const otherParty = party === 'provider' ? 'customer' : 'provider';
  const other = rulesOf(subject, otherParty);
  const otherNetworks = other.own?.networks || other.inherited?.networks || 'any';
  const lockout = lockoutConfirmation();

  /** @param {string} protocol */
  function protocolField(protocol) {
    const hint = (verdict(other.own, protocol) || verdict(other.inherited, protocol)) === 'deny' ? t(`restrictions.denied_by.${otherParty}`) : undefined;
    if (!isUser) return checkbox(protocol, protocolName(protocol), verdict(own, protocol) !== 'deny', hint);
    const usual = [inherited, other.inherited].some((rule) => verdict(rule, protocol) === 'deny') ? t('restrictions.default_denied') : t('restrictions.default_allowed');
    return select(protocol, protocolName(protocol), [['', usual], ['allow', t('restrictions.allow')], ['deny', t('restrictions.deny')]],
      { value: verdict(own, protocol), hint });
  }

  /** @param {import('../lib/form.js').Values} values */
  function save(values) {
    /** @param {string} choice */
    const chosen = (choice) => PROTOCOLS.filter((protocol) => values.text(protocol) === choice).join();
    const protocols = isUser ? { allow: chosen('allow'), deny: chosen('deny') } : { deny: PROTOCOLS.filter((protocol) => !values.flag(protocol)).join() };
    const body = { ...protocols, networks: values.list('networks').join(), customer: party === 'customer', force: values.flag('force') };
    return api.put(subject.route, body).catch(lockout.offer);
  }

  const networksHint = [
    t('restrictions.networks_hint'),
    inherited?.networks ? t('restrictions.networks_default', { networks: inherited.networks }) : t('restrictions.networks_empty'),
    otherNetworks !== 'any' && t(`restrictions.networks_by.${otherParty}`, { networks: otherNetworks })];
  const title = may('provider') && party === 'customer' ? t('restrictions.change_customers') : t('restrictions.change');
  formDialog({ title, submit: t('common.save'), message: t('restrictions.saved'), done: subject.done, save },
    muted(!isUser && [t('restrictions.domain_lead'), ' '], t('restrictions.effect')),
    PROTOCOLS.map(protocolField),
    field('networks', t('restrictions.networks'), { value: own?.networks ?? '', hint: networksHint.filter(Boolean).join(' ') }), lockout.place);
}

/** @param {Subject} subject @param {Party} party */
function removalDialog({ name, route, done }, party) {
  const lockout = lockoutConfirmation();
  formDialog({
    title: t('restrictions.remove_question'), submit: t('common.remove'), message: t('restrictions.removed'), done,
    save: (values) => api.delete(route, { customer: party === 'customer', force: values.flag('force') }).catch(lockout.offer),
  }, h('p', {}, name.includes('@') ? t('restrictions.remove_user_effect') : t('restrictions.remove_domain_effect')), lockout.place);
}

/** @param {Rule} rule */
function ruleText(rule) {
  /** @param {string} wanted */
  const names = (wanted) => PROTOCOLS.filter((protocol) => verdict(rule, protocol) === wanted).map(protocolName).join(', ');
  const [allowed, denied] = [names('allow'), names('deny')];
  return [
    denied && t('restrictions.forbids', { protocols: denied }),
    allowed && (rule.name.includes('@') || !denied) && t('restrictions.allows', { protocols: allowed }),
    rule.networks && (rule.networks === 'any' ? t('restrictions.from_anywhere') : t('restrictions.only_from', { networks: rule.networks.replaceAll(',', ', ') })),
  ].filter(Boolean).map((words) => h('p', {}, words));
}

/** @param {Subject} subject @param {boolean} editable */
function rulesTable(subject, editable) {
  /** @param {Rule} rule */
  const removable = (rule) => editable && rule.name === subject.name && (rule.set_by === 'customer' || may('provider'));
  return table([
    { title: t('restrictions.set_by'), cell: (r) => t(`restrictions.party.${r.set_by}`) },
    { title: t('limits.set_for'), cell: (r) => origin(subject.name, r.name) },
    { title: t('restrictions.rule'), cell: (r) => h('div', {}, ruleText(r)) },
    { title: t('common.actions'), kind: 'actions',
      cell: (r) => removable(r) && button(t('common.remove'), () => removalDialog(subject, r.set_by), { name: t(`restrictions.remove.${r.set_by}`) }) },
  ], subject.rules);
}

/** @param {string} name of a user or a domain, as it is stored @param {{hideIfNone?: boolean}} [options] */
export function restrictionsCard(name, { hideIfNone } = {}) {
  const isUser = name.includes('@');
  const route = isUser ? path`/users/${name}/access` : path`/domains/${name}/access`;
  const editable = may(isUser ? 'domain' : 'tenant');
  /** @type {import('../lib/live.js').Live} */
  const part = live(async () => {
    /** @type {Restrictions} */
    const { allowed_protocols, allowed_networks, rules } = await api.get(route);
    if (hideIfNone && rules.length === 0) return null;
    const subject = { name, route, rules, done: part.reload };
    const protocols = PROTOCOLS.filter((protocol) => allowed_protocols.includes(protocol)).map(protocolName);
    return card({
      title: t('restrictions.title'), lead: !isUser && t('restrictions.domain_lead'),
      actions: editable && [
        button(t('restrictions.change'), () => restrictionsDialog(subject, may('provider') ? 'provider' : 'customer')),
        may('provider') && rules.some((rule) => rule.set_by === 'customer') &&
          button(t('restrictions.change_customers'), () => restrictionsDialog(subject, 'customer'))],
    }, facts([
      [t('restrictions.protocols'), protocols.join(', ') || t('restrictions.no_protocol')],
      [t('restrictions.networks'), allowed_networks.length === 0 ? t('restrictions.any_network')
        : allowed_networks.map((list, i) => h('p', {}, i > 0 && [text(t('restrictions.and_within')), ' '], texts(list.split(','))))],
    ]), rules.length > 0 && rulesTable(subject, editable),
    !may('provider') && rules.some((rule) => rule.set_by === 'provider') && muted(t('restrictions.by_provider')));
  });
  return part;
}
