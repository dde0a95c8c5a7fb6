import { bytes, count, number } from '../lib/format.js';
import { meter, stats } from '../lib/ui.js';

/** @typedef {{domains: number, users: number, aliases: number, quota_bytes: number}} Amounts */
/** @typedef {{tenant: string, suspended: boolean, external_id: string | null, limits: Amounts, counts: Amounts & {unlimited_users: number},
 *   created: number}} Tenant */

/** What a tenant uses of its limits. @param {Tenant} tenant */
export function tenantStats({ counts, limits }) {
  /** @param {string} label @param {keyof Amounts} key @param {(n: number) => string} format */
  const figure = (label, key, format) => ({
    label, value: format(counts[key]), note: limits[key] ? [`of ${format(limits[key])}`, meter(counts[key], limits[key], 'info')] : 'without a limit',
  });
  const space = figure('Space given', 'quota_bytes', bytes);
  const uncounted = limits.quota_bytes > 0 && counts.unlimited_users > 0 && `${count(counts.unlimited_users, 'user has', 'users have')} no limit`;
  return stats([
    figure('Domains', 'domains', number), figure('Users', 'users', number), figure('Aliases', 'aliases', number), { ...space, note: [space.note, uncounted] },
  ]);
}
