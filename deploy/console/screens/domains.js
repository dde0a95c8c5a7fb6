// Domains: the list, and the claims by which a tenant adds one.
import { button, copyable, onThisScreen, toast } from '../lib/actions.js';
import { api, path } from '../lib/api.js';
import { formDialog } from '../lib/dialog.js';
import { h, text, verbatim } from '../lib/dom.js';
import { checkbox, field } from '../lib/form.js';
import { number } from '../lib/format.js';
import { inUnicode } from '../lib/idn.js';
import { live } from '../lib/live.js';
import { may, me } from '../lib/session.js';
import { pagedTable } from '../lib/table.js';
import { rich, t } from '../lib/texts.js';
import { badge, card, empty, facts, muted, page, row } from '../lib/ui.js';
import { domainScreen } from './domain.js';
import { movedDomainsScreen } from './moved_domains.js';
import { tenantStats } from './tenant_stats.js';

/** @typedef {{domain: string, tenant: string | null, users: number | null, aliases: number | null, alias_of: string | null, relayed: string | null,
 *   pending: boolean, follow_mx: boolean, other_spelling?: string | null}} DomainRow */
/** @typedef {{domain: string, record_name: string, record_value: string, granted: boolean, pending: boolean}} Claim */

/** @param {string} domain */
function show(domain) {
  location.hash = path`#/domains/${domain}`;
}

const domainField = () => field('domain', t('common.domain'), { required: true, placeholder: 'example.org', inputmode: 'url' });

/** For providers. @param {string | null} tenant */
export function addDomain(tenant) {
  formDialog({
    title: t('domains.add_title'), submit: t('common.add_domain'), message: t('domains.added'),
    save: (values) => api.create(path`/domains/${values.text('domain')}`,
      { tenant: values.text('tenant') || undefined, pending: values.flag('pending') }, 'domain'),
    done: ({ domain }) => show(domain),
  }, domainField(), field('tenant', t('common.tenant'), { value: tenant, hint: t('domains.tenant_hint') }),
  checkbox('pending', t('domains.wait'), true, t('domains.wait_hint')));
}

/** @param {() => unknown} changed */
function claimDomain(changed) {
  formDialog({
    title: t('domains.add_title'), submit: t('common.continue'),
    save: (values) => api.post('/domain-claims', { domain: values.text('domain') }),
    done: (/** @type {Claim} */ claim) => (claim.granted ? show(claim.domain) : changed()),
  }, domainField(), muted(t('domains.claim_hint')));
}

/** @param {Claim} claim @param {() => unknown} changed */
function claimCard({ domain, record_name, record_value }, changed) {
  async function check() {
    const showIt = onThisScreen(show);
    if ((await api.post('/domain-claims', { domain })).granted) {
      toast(t('domains.added'));
      showIt(domain);
    } else {
      toast(t('domains.not_in_dns'), 'info');
    }
  }
  return card({
    title: row(text(domain), badge('warn', t('common.waiting_for_proof'))),
    lead: t('domains.claim_lead'),
    actions: [
      button(t('domains.withdraw'), () => api.delete(path`/domain-claims/${domain}`).then(changed), { name: t('domains.withdraw_named', { domain }) }),
      button(t('domains.check'), check, { icon: 'refresh', name: t('domains.check_named', { domain }) }),
    ],
  }, facts([[t('domains.type'), h('code', {}, 'TXT')], [t('common.name'), copyable(record_name, t('domains.copy_name'))],
    [t('common.value'), copyable(record_value, t('domains.copy_value'))]]));
}

/** @param {string | null} tenant only its domains */
export function domainList(tenant) {
  /** @param {DomainRow} d @param {'users' | 'aliases'} kind */
  const link = (d, kind) => h('a', { href: path`#/${kind}?domain=${d.domain}`, 'aria-label': t(`count.${kind}`, { count: d[kind] ?? 0 }) }, number(d[kind] ?? 0));
  /** @type {import('../lib/table.js').Column<DomainRow>[]} */
  const columns = [
    { title: t('common.domain'), value: (d) => d.domain,
      cell: (d) => [h('a', { href: path`#/domains/${d.domain}` }, text(d.domain)),
        d.other_spelling && muted(verbatim(inUnicode(d.domain) === d.domain ? d.other_spelling : d.domain)),
        d.alias_of && muted(rich('common.alias_of', { domain: text(d.alias_of) })), d.relayed && muted(t('domains.relayed')),
        d.pending && badge('warn', t('common.pending')), d.follow_mx && badge('info', t('moved.follows'))] },
    { title: t('common.tenant'), value: (d) => d.tenant,
      cell: (d) => (d.tenant ? h('a', { href: path`#/tenants/${d.tenant}` }, text(d.tenant)) : muted(t('domains.no_tenant'))) },
    { title: t('nav.users'), kind: 'number', value: (d) => d.users, cell: (d) => d.users !== null && link(d, 'users') },
    { title: t('nav.aliases'), kind: 'number', value: (d) => d.aliases, cell: (d) => d.aliases !== null && link(d, 'aliases') },
  ];
  return pagedTable({
    route: '/domains',
    query: { tenant },
    search: t('domains.search'),
    none: empty('domain', t('domains.none'), t('domains.none_hint')),
    columns: columns.filter(({ title }) => title !== t('common.tenant') || (may('provider') && !tenant)),
  });
}

/** @param {import('../screens.js').View} view */
export default async function (view) {
  if (view.params[0]) return domainScreen(view);
  if (view.query.get('moved') && may('provider')) return movedDomainsScreen();
  if (me.role === 'domain') return domainScreen({ ...view, params: [me.scope ?? ''] });
  /** @type {import('../lib/live.js').Live | false} */
  const claims = me.role === 'tenant' && live(async () =>
    (await api.all('/domain-claims')).filter((claim) => !claim.granted && !claim.pending).map((claim) => claimCard(claim, view.reload)));
  const add = () => (claims ? claimDomain(claims.reload) : addDomain(null));
  const moved = may('provider') && h('a', { class: 'button', href: '#/domains?moved=1' }, t('moved.title'));
  return page({ title: t('nav.domains'), actions: [moved, button(t('common.add_domain'), add, { icon: 'plus', kind: 'primary' })] },
    me.role === 'tenant' && tenantStats(await api.get(path`/tenants/${me.scope ?? ''}`)),
    claims,
    card({}, domainList(null)));
}
