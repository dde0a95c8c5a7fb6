// Domains whose MX records lead elsewhere, and the switch that makes mail follow those records.
import { button } from '../lib/actions.js';
import { api, path } from '../lib/api.js';
import { formDialog } from '../lib/dialog.js';
import { h, text, verbatim } from '../lib/dom.js';
import { live } from '../lib/live.js';
import { table } from '../lib/table.js';
import { rich, t } from '../lib/texts.js';
import { badge, card, empty, muted, page } from '../lib/ui.js';

/** @typedef {{domain: string, tenant: string | null, status: string, mx: string | null, follow_mx: boolean}} MovedDomain */

/** @param {{domain: string, follow_mx: boolean}} shown @param {() => unknown} done */
export function routingButton({ domain, follow_mx }, done) {
  const label = follow_mx ? t('moved.deliver_here') : t('moved.follow');
  return button(label, () => formDialog({
    title: rich('moved.question', { domain: text(domain) }), submit: label, message: t('domain.saved'), done,
    save: () => api.patch(path`/domains/${domain}`, { follow_mx: !follow_mx }),
  }, h('p', {}, follow_mx ? t('moved.deliver_here_effect') : t('moved.follow_effect'))),
  { name: follow_mx ? t('moved.deliver_here_named', { domain }) : t('moved.follow_named', { domain }) });
}

export function movedDomainsScreen() {
  /** @type {MovedDomain[] | undefined} The check asks DNS about every domain, so a change does not repeat it. */
  let found;
  /** @param {MovedDomain} d */
  const switched = (d) => () => {
    d.follow_mx = !d.follow_mx;
    return list.reload();
  };
  /** @type {import('../lib/live.js').Live} */
  const list = live(async () => {
    found ??= await api.all('/moved-domains');
    return found.length === 0 ? empty('check', t('moved.none')) : table([
      { title: t('common.domain'), cell: (d) => h('a', { href: path`#/domains/${d.domain}` }, text(d.domain)) },
      { title: t('common.tenant'), cell: (d) => (d.tenant ? h('a', { href: path`#/tenants/${d.tenant}` }, text(d.tenant)) : muted(t('domains.no_tenant'))) },
      { title: t('moved.mx'), cell: (d) => h('div', {}, t(`moved.status.${d.status}`), d.mx && muted(verbatim(d.mx))) },
      { title: t('moved.routing'), cell: (d) => (d.follow_mx ? badge('info', t('moved.follows')) : badge('warn', t('moved.local'))) },
      { title: t('common.actions'), kind: 'actions', cell: (d) => routingButton(d, switched(d)) },
    ], found);
  });
  return page({ title: t('moved.title'), lead: t('moved.lead'), back: { href: '#/domains', label: t('nav.domains') } }, card({}, list));
}
