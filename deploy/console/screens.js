// The screens, in the order of the navigation. The first one that the caller may see is the start.
import { may, me } from './lib/session.js';

/**
 * @typedef {object} View what a screen gets. For #/domains/example.org/settings?a=b:
 * @property {string[]} params ["example.org", "settings"]
 * @property {URLSearchParams} query a=b
 * @property {() => unknown} reload draws the screen again, unless it was left
 */
/**
 * @typedef {object} Screen
 * @property {string} name in the address, and of its module in screens/
 * @property {string} title
 * @property {import('./lib/icons.js').IconName} icon
 * @property {import('./lib/session.js').Role} role the weakest that sees it. `user` takes a mailbox, whatever the role
 */

/** @type {{title: string, screens: Screen[]}[]} */
const GROUPS = [
  { title: 'Service', screens: [
    { name: 'cluster', title: 'Cluster', icon: 'cluster', role: 'operator' },
    { name: 'tenants', title: 'Tenants', icon: 'tenant', role: 'provider' },
    { name: 'queue', title: 'Queue', icon: 'queue', role: 'provider' },
  ] },
  { title: 'Administration', screens: [
    { name: 'domains', title: 'Domains', icon: 'domain', role: 'domain' },
    { name: 'users', title: 'Users', icon: 'users', role: 'domain' },
    { name: 'aliases', title: 'Aliases', icon: 'alias', role: 'domain' },
    { name: 'find', title: 'Find a message', icon: 'search', role: 'domain' },
    { name: 'access', title: 'Access', icon: 'key', role: 'domain' },
  ] },
  { title: 'Mailbox', screens: [
    { name: 'mail', title: 'My mail', icon: 'mail', role: 'user' },
    { name: 'security', title: 'Security', icon: 'shield', role: 'user' },
    { name: 'away', title: 'Away and forward', icon: 'away', role: 'user' },
    { name: 'deleted', title: 'Deleted mail', icon: 'restore', role: 'user' },
  ] },
];

/** The groups, with the screens that the caller may see. */
export function visibleGroups() {
  return GROUPS
    .map(({ title, screens }) => ({ title, screens: screens.filter(({ role }) => (role === 'user' ? Boolean(me.mailbox) : may(role))) }))
    .filter(({ screens }) => screens.length > 0);
}
