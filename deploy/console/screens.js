// The screens, in the order of the navigation. The first one that the caller may see is the start.
import { may, me } from './lib/session.js';
import { t } from './lib/texts.js';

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
  { title: t('nav.service'), screens: [
    { name: 'cluster', title: t('nav.cluster'), icon: 'cluster', role: 'operator' },
    { name: 'tenants', title: t('nav.tenants'), icon: 'tenant', role: 'provider' },
    { name: 'queue', title: t('nav.queue'), icon: 'queue', role: 'provider' },
    { name: 'webhooks', title: t('nav.webhooks'), icon: 'away', role: 'provider' },
  ] },
  { title: t('nav.administration'), screens: [
    { name: 'domains', title: t('nav.domains'), icon: 'domain', role: 'domain' },
    { name: 'users', title: t('nav.users'), icon: 'users', role: 'domain' },
    { name: 'aliases', title: t('nav.aliases'), icon: 'alias', role: 'domain' },
    { name: 'teams', title: t('nav.teams'), icon: 'team', role: 'domain' },
    { name: 'find', title: t('nav.find'), icon: 'search', role: 'domain' },
    { name: 'access', title: t('nav.access'), icon: 'key', role: 'domain' },
    { name: 'brand', title: t('nav.brand'), icon: 'brand', role: 'tenant' },
  ] },
  { title: t('common.mailbox'), screens: [
    { name: 'mail', title: t('nav.mail'), icon: 'mail', role: 'user' },
    { name: 'security', title: t('nav.security'), icon: 'shield', role: 'user' },
    { name: 'away', title: t('nav.away'), icon: 'away', role: 'user' },
    { name: 'rules', title: t('nav.rules'), icon: 'rules', role: 'user' },
    { name: 'sharing', title: t('nav.sharing'), icon: 'folder', role: 'user' },
    { name: 'sending', title: t('nav.sending'), icon: 'upload', role: 'user' },
    { name: 'missing', title: t('nav.missing'), icon: 'search', role: 'user' },
    { name: 'deleted', title: t('nav.deleted'), icon: 'restore', role: 'user' },
  ] },
];

/** The groups, with the screens that the caller may see. */
export function visibleGroups() {
  return GROUPS
    .map(({ title, screens }) => ({ title, screens: screens.filter(({ role }) => (role === 'user' ? Boolean(me.mailbox) : may(role))) }))
    .filter(({ screens }) => screens.length > 0);
}
