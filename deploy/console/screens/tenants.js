// Tenants: a provider's customers, with their limits.
import { button, onThisScreen } from '../lib/actions.js';
import { api, path, saver } from '../lib/api.js';
import { formDialog } from '../lib/dialog.js';
import { h, text } from '../lib/dom.js';
import { field, fieldRow, nameConfirmation, sizeField } from '../lib/form.js';
import { bytes, date, number } from '../lib/format.js';
import { live } from '../lib/live.js';
import { myDomain } from '../lib/session.js';
import { pagedTable } from '../lib/table.js';
import { rich, t } from '../lib/texts.js';
import { badge, card, empty, muted, notice, page, row, setting, usage } from '../lib/ui.js';
import { signInAs } from './access.js';
import { addDomain, domainList } from './domains.js';
import { holdTenantButton, releaseTenantButton } from './tenant_hold.js';
import { tenantStats } from './tenant_stats.js';
import { usageCard } from './tenant_usage.js';

/** @typedef {import('./tenant_stats.js').Tenant} Tenant */

/** @param {Tenant} [tenant] */
function tenantFields(tenant) {
  /** @param {'domains' | 'users' | 'aliases'} key @param {string} label */
  const limit = (key, label) => field(`limits.${key}`, label, { type: 'number', min: 0, value: tenant?.limits[key] || '', placeholder: t('common.no_limit') });
  return [
    muted(t('tenants.limits_hint')),
    fieldRow(limit('domains', t('nav.domains')), limit('users', t('nav.users')), limit('aliases', t('nav.aliases')),
      sizeField('limits.quota_bytes', t('common.space'), tenant?.limits.quota_bytes ?? null, { hint: t('tenants.space_hint') })),
    field('external_id', t('tenants.number'), { value: tenant?.external_id, hint: t('tenants.number_hint') }),
  ];
}

/** @param {import('../lib/form.js').Values} values */
function tenantOf(values) {
  const [domains, users, aliases] = ['domains', 'users', 'aliases'].map((key) => values.number(`limits.${key}`));
  return { limits: { domains, users, aliases, quota_bytes: values.bytes('limits.quota_bytes') }, external_id: values.text('external_id') || null };
}

function addTenant() {
  formDialog({
    title: t('tenants.add_title'), submit: t('tenants.add'), message: t('tenants.added'),
    save: (values) => api.create(path`/tenants/${values.text('tenant')}`, tenantOf(values), 'tenant'),
    done({ tenant }) { location.hash = path`#/tenants/${tenant}`; },
  }, field('tenant', t('common.name'), { required: true, hint: t('tenants.name_hint') }), tenantFields());
}

/** Warns a provider's administrator whose own mailbox belongs to the tenant. @param {string} name */
async function lockoutWarning(name) {
  return myDomain() !== '' && (await api.get(path`/domains/${myDomain()}`)).tenant === name && notice('warn', t('user.own_included'));
}

/** The dialogs that change a tenant. @param {Tenant} tenant @param {() => unknown} done */
function changes(tenant, done) {
  const { tenant: name, suspended } = tenant;
  const route = path`/tenants/${name}`;
  const confirmation = nameConfirmation(name);
  /** A billing system may have changed it since the screen was drawn. @param {(now: Tenant, lockout: import('../lib/dom.js').Child) => void} ask */
  const withFresh = (ask) => () => Promise.all([api.get(route), lockoutWarning(name)]).then(onThisScreen(([now, lockout]) => ask(now, lockout)));
  return {
    edit: withFresh((now) => {
      const store = saver(route, now);
      formDialog({ title: rich('tenants.limits_title', { name: text(name) }), submit: t('common.save'), message: t('tenants.limits_saved'), done,
        save: (values) => store(tenantOf(values)) },
      tenantFields(now));
    }),

    toggle: withFresh((_, lockout) => formDialog({
      title: rich(suspended ? 'tenants.resume_question' : 'tenants.suspend_question', { name: text(name) }),
      submit: suspended ? t('tenants.resume') : t('tenants.suspend'), danger: !suspended, done,
      message: suspended ? t('tenants.resumed') : t('tenants.suspended'),
      save: () => api.patch(route, { suspended: !suspended }),
    }, h('p', {}, suspended ? t('tenants.resume_effect')
      : t('tenants.suspend_effect')), !suspended && lockout)),

    remove: withFresh(({ counts }, lockout) => formDialog({
      title: rich('common.remove_question', { name: text(name) }), submit: t('tenants.remove'), message: t('tenants.removed'), danger: true,
      async save(values) {
        confirmation.check(values);
        await api.delete(route, { recursive: true });
      },
      done: () => location.replace('#/tenants'),
    }, h('p', {}, t('tenants.remove_effect', { domains: t('count.domains', { count: counts.domains }), users: t('count.users', { count: counts.users }) })),
    lockout, confirmation.field)),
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
    return t('tenants.stored_amount', { size: bytes(used_bytes), count: used_messages });
  });
  return page({
    title: row(text(tenant.tenant), tenant.suspended && badge('warn', t('common.suspended')), tenant.held && badge('bad', t('common.held'))),
    lead: rich(tenant.external_id ? 'tenants.since_with_number' : 'tenants.since', { date: date(tenant.created), id: text(tenant.external_id ?? '') }),
    back: { href: '#/tenants', label: t('nav.tenants') },
    actions: [button(t('common.sign_in_as'), () => signInAs('tenant', tenant.tenant)), button(t('tenants.change_limits'), change.edit, { kind: 'primary' })],
  },
  tenant.suspended && notice('warn', t('tenants.suspended_notice')),
  tenantStats(tenant),
  card({ title: t('nav.domains'), actions: button(t('common.add_domain'), () => addDomain(tenant.tenant), { icon: 'plus' }) }, domainList(tenant.tenant)),
  card({ title: t('common.account') }, h('div', {},
    setting(t('tenants.stored'), stored, null),
    setting(t('nav.brand'), t('brand.tenant_setting'), h('a', { class: 'button', href: path`#/brand/${tenant.tenant}` }, t('brand.change'))),
    setting(t('tenants.outgoing'), tenant.held ? t('tenants.held') : t('tenants.outgoing_hint'), row(
      h('a', { class: 'button', href: path`#/queue?tenant=${tenant.tenant}` }, t('queue.queued')),
      (tenant.held ? releaseTenantButton : holdTenantButton)(tenant.tenant, reload))),
    setting(t('tenants.suspension'), t('tenants.suspension_hint'), button(tenant.suspended ? t('tenants.resume') : t('tenants.suspend'), change.toggle)),
    setting(t('common.removal'), t('tenants.removal_hint'), button(t('common.remove'), change.remove, { kind: 'danger' })))),
  usageCard(tenant.tenant));
}

/** @param {import('../screens.js').View} view */
export default async function (view) {
  if (view.params[0]) return tenantScreen(view);
  return page({ title: t('nav.tenants'), actions: button(t('tenants.add'), addTenant, { icon: 'plus', kind: 'primary' }) }, card({}, pagedTable({
    route: '/tenants',
    search: t('tenants.search'),
    exported: [[t('common.tenant'), (item) => item.tenant], [t('tenants.number'), (item) => item.external_id], [t('nav.domains'), (item) => item.counts.domains],
      [t('nav.users'), (item) => item.counts.users], [t('table.quota_bytes'), (item) => item.counts.quota_bytes],
      [t('common.suspended'), (item) => Number(item.suspended)]],
    none: empty('tenant', t('tenants.none'), t('tenants.none_hint')),
    /** @type {import('../lib/table.js').Column<Tenant>[]} */
    columns: [
      { title: t('common.tenant'), cell: (item) => [h('a', { href: path`#/tenants/${item.tenant}` }, text(item.tenant)),
        item.suspended && badge('warn', t('common.suspended')), item.held && badge('bad', t('common.held')), item.external_id && muted(text(item.external_id))] },
      { title: t('nav.domains'), cell: (item) => usage(item.counts.domains, item.limits.domains, number, 'info') },
      { title: t('nav.users'), cell: (item) => usage(item.counts.users, item.limits.users, number, 'info') },
      { title: t('common.space_given'), cell: (item) => usage(item.counts.quota_bytes, item.limits.quota_bytes, bytes, 'info') },
    ],
  })));
}
