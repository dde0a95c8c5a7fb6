// Holds and releases the outgoing mail of a tenant.
import { button } from '../lib/actions.js';
import { api } from '../lib/api.js';
import { formDialog } from '../lib/dialog.js';
import { h, text } from '../lib/dom.js';
import { field } from '../lib/form.js';
import { may } from '../lib/session.js';
import { rich, t } from '../lib/texts.js';
import { notice } from '../lib/ui.js';

/** Weaker roles than a tenant's administrator do not get the provider's words. @param {string | null | undefined} reason */
export function tenantHoldNotice(reason) {
  return reason ? notice('warn', t('tenants.is_held'), may('tenant') && [' ', rich('trace.reason', { reason: text(reason) })].flat()) : null;
}

/** @param {string} tenant @param {() => unknown} done */
export function holdTenantButton(tenant, done) {
  return button(t('queue.hold'), () => formDialog({
    title: rich('tenants.hold_question', { name: text(tenant) }), submit: t('queue.hold'), message: t('tenants.held'), done,
    save: (values) => api.post('/queue/hold', { tenant, reason: values.text('reason') || undefined }),
  }, h('p', {}, t('tenants.hold_effect')), field('reason', t('queue.reason'), { maxlength: 200, hint: t('tenants.hold_reason_hint') })),
  { name: t('queue.hold_named', { what: tenant }) });
}

/** @param {string} tenant @param {() => unknown} done */
export function releaseTenantButton(tenant, done) {
  return button(t('queue.release'), () => formDialog({
    title: rich('tenants.release_question', { name: text(tenant) }), submit: t('queue.release'), message: t('tenants.released'), done,
    save: () => api.post('/queue/release', { tenant }),
  }, h('p', {}, t('tenants.release_effect'))), { name: t('queue.release_named', { what: tenant }) });
}
