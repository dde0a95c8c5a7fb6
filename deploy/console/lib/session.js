// Who is signed in. The server checks every request; this only decides what is worth showing.
import { api } from './api.js';
import { t } from './texts.js';

const ROLES = /** @type {const} */ (['user', 'domain', 'tenant', 'provider', 'operator']);

/** @typedef {typeof ROLES[number]} Role */
/**
 * @typedef {object} Me
 * @property {Role} role
 * @property {string | null} scope a tenant, a domain or an address
 * @property {string | null} tenant
 * @property {string | null} mailbox the caller's own address
 * @property {string} login
 * @property {boolean} totp
 * @property {boolean} by_link
 * @property {boolean} read_only
 * @property {boolean} domain_moves
 * @property {boolean} suspended
 * @property {string | null} tenant_held why the tenant's outgoing mail is on hold
 * @property {string} version of the program that serves the API
 */

/** @type {Me} */
export let me;

export async function loadMe() {
  me = await api.get('/me');
}

/** For the screens that need a mailbox. */
export function myAddress() {
  return me.mailbox ?? '';
}

/** The domain of the caller's own address; empty if the caller has no mailbox. */
export function myDomain() {
  return myAddress().slice(myAddress().lastIndexOf('@') + 1);
}

/** Whether the caller has this role or a stronger one. @param {Role} role */
export function may(role) {
  return ROLES.indexOf(me.role) >= ROLES.indexOf(role);
}

/** Why the caller cannot change anything; empty if changes are possible. */
export function whyLocked() {
  if (me?.suspended) return t('session.suspended');
  if (me?.read_only) return t('session.read_only');
  return '';
}
