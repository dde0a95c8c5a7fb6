// Tenants: a provider's customers, with their limits.
import { button, onThisScreen } from '../lib/actions.js';
import { api, path, saver } from '../lib/api.js';
import { formDialog } from '../lib/dialog.js';
import { h, text } from '../lib/dom.js';
import { field, fieldRow, nameConfirmation, sizeField } from '../lib/form.js';
import { bytes, count, date, number } from '../lib/format.js';
import { live } from '../lib/live.js';
import { pagedTable } from '../lib/table.js';
import { badge, card, empty, muted, notice, page, row, setting, usage } from '../lib/ui.js';
import { signInAs } from './access.js';
import { addDomain, domainList } from './domains.js';
import { tenantStats } from './tenant_stats.js';

/** @typedef {import('./tenant_stats.js').Tenant} Tenant */

/** @param {Tenant} [tenant] */
function tenantFields(tenant) {
  /** @param {'domains' | 'users' | 'aliases'} key @param {string} label */
  const limit = (key, label) => field(`limits.${key}`, label, { type: 'number', min: 0, value: tenant?.limits[key] || '', placeholder: 'No limit' });
  return [
    muted('An empty limit, or 0, means that there is none.'),
    fieldRow(limit('domains', 'Domains'), limit('users', 'Users'), limit('aliases', 'Aliases'),
      sizeField('limits.quota_bytes', 'Space', tenant?.limits.quota_bytes ?? null, { hint: 'For all its users together.' })),
    field('external_id', 'Customer number', { value: tenant?.external_id, hint: 'Its ID in your billing system, if any.' }),
  ];
}

/** @param {import('../lib/form.js').Values} values */
function tenantOf(values) {
  const [domains, users, aliases] = ['domains', 'users', 'aliases'].map((key) => values.number(`limits.${key}`));
  return { limits: { domains, users, aliases, quota_bytes: values.bytes('limits.quota_bytes') }, external_id: values.text('external_id') || null };
}

function addTenant() {
  formDialog({
    title: 'Add a tenant', submit: 'Add tenant', message: 'The tenant is added.',
    save: (values) => api.create(path`/tenants/${values.text('tenant')}`, tenantOf(values), 'tenant'),
    done({ tenant }) { location.hash = path`#/tenants/${tenant}`; },
  }, field('tenant', 'Name', { required: true, hint: 'Small letters, digits and hyphens. It cannot be changed later.' }), tenantFields());
}

/** The dialogs that change a tenant. @param {Tenant} tenant @param {() => unknown} done */
function changes(tenant, done) {
  const { tenant: name, suspended } = tenant;
  const route = path`/tenants/${name}`;
  const confirmation = nameConfirmation(name);
  /** A billing system may have changed it since the screen was drawn. @param {(now: Tenant) => void} ask */
  const withFresh = (ask) => () => api.get(route).then(onThisScreen(ask));
  return {
    edit: withFresh((now) => {
      const store = saver(route, now);
      formDialog({ title: ['Limits of ', text(name)], submit: 'Save', message: 'The limits are saved.', done, save: (values) => store(tenantOf(values)) },
        tenantFields(now));
    }),

    toggle: () => formDialog({
      title: [suspended ? 'Resume ' : 'Suspend ', text(name), '?'], submit: suspended ? 'Resume' : 'Suspend', danger: !suspended, done,
      message: suspended ? 'The tenant is resumed.' : 'The tenant is suspended.',
      save: () => api.patch(route, { suspended: !suspended }),
    }, h('p', {}, suspended ? 'Its users can sign in again.'
      : 'Its users are signed out, and cannot sign in or change anything. Their mail still arrives, and their forwards and away messages go on.')),

    remove: withFresh(({ counts }) => formDialog({
      title: ['Remove ', text(name), '?'], submit: 'Remove tenant', message: 'The tenant is removed.', danger: true,
      async save(values) {
        confirmation.check(values);
        await api.delete(route, { recursive: true });
      },
      done: () => location.replace('#/tenants'),
    }, h('p', {}, `This removes ${count(counts.domains, 'domain')} and ${count(counts.users, 'user')} with their mail.`), confirmation.field)),
  };
}

/** @param {import('../screens.js').View} view */
async function tenantScreen({ params: [name], reload }) {
  /** @type {Tenant} */
  const tenant = await api.get(path`/tenants/${name}`);
  const change = changes(tenant, reload);
  // This asks every mailbox, so the rest does not wait for it.
  const stored = live(async () => {
    const { used_bytes, used_messages } = await api.get(path`/tenants/${name}/usage`);
    return `${bytes(used_bytes)} in ${count(used_messages, 'message')}`;
  });
  return page({
    title: row(text(tenant.tenant), tenant.suspended && badge('warn', 'Suspended')),
    lead: [`Customer since ${date(tenant.created)}`, tenant.external_id && [', number ', text(tenant.external_id)]].flat(),
    back: { href: '#/tenants', label: 'Tenants' },
    actions: [button('Sign in as', () => signInAs('tenant', tenant.tenant)), button('Change limits', change.edit, { kind: 'primary' })],
  },
  tenant.suspended && notice('warn', 'Its users cannot sign in or change anything. Their mail still arrives.'),
  tenantStats(tenant),
  card({ title: 'Domains', actions: button('Add domain', () => addDomain(tenant.tenant), { icon: 'plus' }) }, domainList(tenant.tenant)),
  card({ title: 'Account' }, h('div', {},
    setting('Stored mail', stored, null),
    setting('Suspension', 'For an unpaid bill. Nothing is lost.', button(tenant.suspended ? 'Resume' : 'Suspend', change.toggle)),
    setting('Removal', 'With all its domains, users and mail.', button('Remove', change.remove, { kind: 'danger' })))));
}

/** @param {import('../screens.js').View} view */
export default async function (view) {
  if (view.params[0]) return tenantScreen(view);
  return page({ title: 'Tenants', actions: button('Add tenant', addTenant, { icon: 'plus', kind: 'primary' }) }, card({}, pagedTable({
    route: '/tenants',
    search: 'Search tenants',
    none: empty('tenant', 'No tenants yet', 'A tenant is a customer. It owns domains, has limits, and manages its own users.'),
    /** @type {import('../lib/table.js').Column<Tenant>[]} */
    columns: [
      { title: 'Tenant', cell: (t) => [h('a', { href: path`#/tenants/${t.tenant}` }, text(t.tenant)),
        t.suspended && badge('warn', 'Suspended'), t.external_id && muted(text(t.external_id))] },
      { title: 'Domains', cell: (t) => usage(t.counts.domains, t.limits.domains, number, 'info') },
      { title: 'Users', cell: (t) => usage(t.counts.users, t.limits.users, number, 'info') },
      { title: 'Space given', cell: (t) => usage(t.counts.quota_bytes, t.limits.quota_bytes, bytes, 'info') },
    ],
  })));
}
