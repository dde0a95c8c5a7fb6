import { bytes, number } from '../lib/format.js';
import { t } from '../lib/texts.js';
import { meter, stats } from '../lib/ui.js';

/** @typedef {{domains: number, users: number, aliases: number, quota_bytes: number}} Amounts */
/** @typedef {{tenant: string, suspended: boolean, held: boolean, external_id: string | null, limits: Amounts, counts: Amounts & {unlimited_users: number},
 *   created: number}} Tenant */

/** What a tenant uses of its limits. @param {Tenant} tenant */
export function tenantStats({ counts, limits }) {
  /** @param {string} label @param {keyof Amounts} key @param {(n: number) => string} format */
  const figure = (label, key, format) => ({
    label, value: format(counts[key]),
    note: limits[key] ? [t('common.of_limit', { limit: format(limits[key]) }), meter(counts[key], limits[key], 'info')] : t('common.without_limit'),
  });
  const space = figure(t('common.space_given'), 'quota_bytes', bytes);
  const uncounted = limits.quota_bytes > 0 && counts.unlimited_users > 0 && t('tenants.unlimited_users', { count: counts.unlimited_users });
  return stats([
    figure(t('nav.domains'), 'domains', number), figure(t('nav.users'), 'users', number), figure(t('nav.aliases'), 'aliases', number),
    { ...space, note: [space.note, uncounted] },
  ]);
}
