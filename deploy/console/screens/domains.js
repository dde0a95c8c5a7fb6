// Domains: the list, and the claims by which a tenant adds one.
import { button, copyable, onThisScreen, toast } from '../lib/actions.js';
import { api, path } from '../lib/api.js';
import { formDialog } from '../lib/dialog.js';
import { h, text } from '../lib/dom.js';
import { checkbox, field } from '../lib/form.js';
import { number } from '../lib/format.js';
import { live } from '../lib/live.js';
import { may, me } from '../lib/session.js';
import { pagedTable } from '../lib/table.js';
import { badge, card, empty, facts, muted, page, row } from '../lib/ui.js';
import { domainScreen } from './domain.js';
import { tenantStats } from './tenant_stats.js';

/** @typedef {{domain: string, tenant: string | null, users: number | null, aliases: number | null, alias_of: string | null, relayed: string | null,
 *   pending: boolean, other_spelling?: string | null}} DomainRow */
/** @typedef {{domain: string, record_name: string, record_value: string, granted: boolean, pending: boolean}} Claim */

/** @param {string} domain */
function show(domain) {
  location.hash = path`#/domains/${domain}`;
}

const domainField = () => field('domain', 'Domain', { required: true, placeholder: 'example.org', inputmode: 'url' });

/** For providers. @param {string | null} tenant */
export function addDomain(tenant) {
  formDialog({
    title: 'Add a domain', submit: 'Add domain', message: 'The domain is added. Now publish its DNS records.',
    save: (values) => api.create(path`/domains/${values.text('domain')}`,
      { tenant: values.text('tenant') || undefined, pending: values.flag('pending') || undefined }, 'domain'),
    done: ({ domain }) => show(domain),
  }, domainField(), field('tenant', 'Tenant', { value: tenant, hint: 'If empty, it belongs to no customer.' }),
  checkbox('pending', 'Wait for proof', false, 'Until DNS proves the domain, other customers’ mail does not go to it here, and its own is not signed.'));
}

/** @param {() => unknown} changed */
function claimDomain(changed) {
  formDialog({
    title: 'Add a domain', submit: 'Continue',
    save: (values) => api.post('/domain-claims', { domain: values.text('domain') }),
    done: (/** @type {Claim} */ claim) => (claim.granted ? show(claim.domain) : changed()),
  }, domainField(), muted('Next you get a DNS record, by which you prove that the domain is yours.'));
}

/** @param {Claim} claim @param {() => unknown} changed */
function claimCard({ domain, record_name, record_value }, changed) {
  async function check() {
    const showIt = onThisScreen(show);
    if ((await api.post('/domain-claims', { domain })).granted) {
      toast('The domain is added. Now publish its DNS records.');
      showIt(domain);
    } else {
      toast('The record is not in DNS yet. A new record can take an hour to appear.', 'info');
    }
  }
  return card({
    title: row(text(domain), badge('warn', 'Waiting for proof')),
    lead: 'Publish this record at the domain’s DNS provider, to prove that the domain is yours.',
    actions: [
      button('Withdraw', () => api.delete(path`/domain-claims/${domain}`).then(changed), { name: `Withdraw ${domain}` }),
      button('Check now', check, { icon: 'refresh', name: `Check now: ${domain}` }),
    ],
  }, facts([['Type', h('code', {}, 'TXT')], ['Name', copyable(record_name, 'the name')], ['Value', copyable(record_value, 'the value')]]));
}

/** @param {string | null} tenant only its domains */
export function domainList(tenant) {
  /** @param {DomainRow} d @param {'users' | 'aliases'} kind */
  const link = (d, kind) => h('a', { href: path`#/${kind}?domain=${d.domain}` }, number(d[kind] ?? 0), h('span', { class: 'hidden' }, ` ${kind}`));
  /** @type {import('../lib/table.js').Column<DomainRow>[]} */
  const columns = [
    { title: 'Domain', cell: (d) => [h('a', { href: path`#/domains/${d.domain}` }, text(d.domain)), d.other_spelling && muted(text(d.other_spelling)),
      d.alias_of && muted('Another name of ', text(d.alias_of)), d.relayed && muted('Relayed to another server'), d.pending && badge('warn', 'Pending')] },
    { title: 'Tenant', cell: (d) => (d.tenant ? h('a', { href: path`#/tenants/${d.tenant}` }, text(d.tenant)) : muted('None')) },
    { title: 'Users', kind: 'number', cell: (d) => d.users !== null && link(d, 'users') },
    { title: 'Aliases', kind: 'number', cell: (d) => d.aliases !== null && link(d, 'aliases') },
  ];
  return pagedTable({
    route: '/domains',
    query: { tenant },
    search: 'Search domains',
    none: empty('domain', 'No domains yet', 'A domain is the part of an address after the @. Add one to begin.'),
    columns: columns.filter(({ title }) => title !== 'Tenant' || (may('provider') && !tenant)),
  });
}

/** @param {import('../screens.js').View} view */
export default async function (view) {
  if (view.params[0]) return domainScreen(view);
  if (me.role === 'domain') return domainScreen({ ...view, params: [me.scope ?? ''] });
  /** @type {import('../lib/live.js').Live | false} */
  const claims = me.role === 'tenant' && live(async () =>
    (await api.all('/domain-claims')).filter((claim) => !claim.granted && !claim.pending).map((claim) => claimCard(claim, view.reload)));
  return page({ title: 'Domains', actions: button('Add domain', () => (claims ? claimDomain(claims.reload) : addDomain(null)), { icon: 'plus', kind: 'primary' }) },
    me.role === 'tenant' && tenantStats(await api.get(path`/tenants/${me.scope ?? ''}`)),
    claims,
    card({}, domainList(null)));
}
