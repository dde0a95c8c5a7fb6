// The protocols and networks that a user, or by default the users of a domain, may sign in with.
import { button } from '../lib/actions.js';
import { api, path } from '../lib/api.js';
import { formDialog } from '../lib/dialog.js';
import { h, text } from '../lib/dom.js';
import { checkbox, field } from '../lib/form.js';
import { live } from '../lib/live.js';
import { may } from '../lib/session.js';
import { t } from '../lib/texts.js';
import { card, facts, muted } from '../lib/ui.js';

/** @typedef {{name: string, set_by: 'provider' | 'customer', protocols?: string | null, networks?: string | null}} Rule */
/** @typedef {{allowed_protocols: string[], allowed_networks: string[], rules: Rule[]}} Restrictions */

const PROTOCOLS = ['imap', 'pop3', 'submission', 'managesieve', 'console'];

/** It changes the rule of the caller's own party. @param {string} name @param {string} route @param {Rule[]} rules @param {() => unknown} done */
function restrictionsDialog(name, route, rules, done) {
  const ours = rules.filter((rule) => rule.set_by === (may('provider') ? 'provider' : 'customer'));
  const own = ours.find((rule) => rule.name === name);
  const listed = own?.protocols || ours.find((rule) => rule.protocols)?.protocols;
  const allowed = PROTOCOLS.filter((protocol) => !listed || listed.split(',').includes(protocol));
  formDialog({
    title: t('restrictions.change'), submit: t('common.save'), message: t('restrictions.saved'), done,
    save(values) {
      const chosen = PROTOCOLS.filter((protocol) => values.flag(protocol));
      const protocols = chosen.join() === allowed.join() ? undefined : chosen.join() || 'none';
      return api.patch(route, { protocols, networks: values.list('networks').join() });
    },
  }, muted(t('restrictions.effect')),
  PROTOCOLS.map((protocol) => checkbox(protocol, t(`restrictions.protocol.${protocol}`), allowed.includes(protocol))),
  field('networks', t('restrictions.networks'), { value: own?.networks ?? '', hint: t('restrictions.networks_hint') }));
}

/** @param {string} name of a user or a domain, as it is stored */
export function restrictionsCard(name) {
  const isUser = name.includes('@');
  const route = isUser ? path`/users/${name}/access` : path`/domains/${name}/access`;
  /** @type {import('../lib/live.js').Live} */
  const part = live(async () => {
    /** @type {Restrictions} */
    const { allowed_protocols, allowed_networks, rules } = await api.get(route);
    const protocols = PROTOCOLS.filter((protocol) => allowed_protocols.includes(protocol)).map((protocol) => t(`restrictions.protocol.${protocol}`));
    return card({
      title: t('restrictions.title'), lead: !isUser && t('restrictions.domain_lead'),
      actions: may(isUser ? 'domain' : 'tenant') && button(t('restrictions.change'), () => restrictionsDialog(name, route, rules, part.reload)),
    }, facts([
      [t('restrictions.protocols'), protocols.join(', ') || t('restrictions.no_protocol')],
      [t('restrictions.networks'), allowed_networks.length > 0 ? allowed_networks.map((list) => h('p', {}, text(list))) : t('restrictions.any_network')],
    ]), !may('provider') && rules.some((rule) => rule.set_by === 'provider') && muted(t('restrictions.by_provider')));
  });
  return part;
}
