// The Sieve scripts that run for a user, and where they can send mail.
import { api, path } from '../lib/api.js';
import { h, text, texts } from '../lib/dom.js';
import { live } from '../lib/live.js';
import { card, facts, muted } from '../lib/ui.js';

/** @typedef {{name: string, active: boolean, folders: string[], redirects: string[], unlisted: boolean, replies: boolean}} Script */

const FOLDERS_SHOWN = 5;

/** @param {Script} script */
export const sendsMail = ({ redirects, unlisted, replies }) => redirects.length > 0 || unlisted || replies;

/** @param {string[]} folders */
function folderNames(folders) {
  if (folders.includes('')) return 'any folder';
  return h('span', {}, texts(folders.slice(0, FOLDERS_SHOWN)), folders.length > FOLDERS_SHOWN && ` and ${folders.length - FOLDERS_SHOWN} more`);
}

/** When it runs, and what it sends. @param {Script} script */
export function scriptSummary(script) {
  const { active, folders, redirects, unlisted, replies } = script;
  return h('div', {},
    redirects.length > 0 && h('p', {}, 'Redirects to ', texts(redirects)),
    unlisted && h('p', {}, 'Can send mail to addresses that cannot be listed here.'),
    replies && h('p', {}, 'Answers mail automatically.'),
    !sendsMail(script) && h('p', {}, 'Sends no mail.'),
    active && muted('Active: it runs on all incoming mail.'),
    folders.length > 0 && muted('Runs when a mail program changes ', folderNames(folders), '.'));
}

/** It is hidden for a user who has no such script. @param {string} address */
export function scriptsCard(address) {
  const part = live(async () => {
    /** @type {Script[]} */
    const scripts = await api.all(path`/users/${address}/redirects`);
    part.hidden = scripts.length === 0;
    return card({ title: 'Filter scripts', lead: 'Mail programs store them by ManageSieve.' }, facts(scripts.map((s) => [text(s.name), scriptSummary(s)])));
  });
  return part;
}
