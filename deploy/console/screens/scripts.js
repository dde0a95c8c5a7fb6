// The Sieve scripts that run for a user, and where they can send mail.
import { api, path } from '../lib/api.js';
import { h, text, texts } from '../lib/dom.js';
import { folderName } from '../lib/format.js';
import { live } from '../lib/live.js';
import { rich, t } from '../lib/texts.js';
import { card, facts, muted } from '../lib/ui.js';

/** @typedef {{name: string, active: boolean, folders: string[], redirects: string[], unlisted: boolean, replies: boolean, shared_folders?: string[]}} Script */

const FOLDERS_SHOWN = 5;

/** @param {Script} script */
export const sendsMail = ({ redirects, unlisted, replies, shared_folders }) => redirects.length > 0 || unlisted || replies || shared_folders !== undefined;

/** @param {string[]} folders */
export function folderNames(folders) {
  const names = texts(folders.slice(0, FOLDERS_SHOWN).map((folder) => folderName(folder)));
  return folders.length > FOLDERS_SHOWN ? h('span', {}, rich('common.and_more', { names, count: folders.length - FOLDERS_SHOWN })) : names;
}

/** When it runs, and what it sends. @param {Script} script */
export function scriptSummary(script) {
  const { active, folders, redirects, unlisted, replies, shared_folders } = script;
  return h('div', {},
    redirects.length > 0 && h('p', {}, rich('scripts.redirects', { targets: texts(redirects) })),
    shared_folders && h('p', {}, rich('scripts.files_elsewhere', { folders: texts(shared_folders) })),
    unlisted && h('p', {}, t('scripts.unlisted')),
    replies && h('p', {}, t('scripts.replies')),
    !sendsMail(script) && h('p', {}, t('scripts.sends_nothing')),
    active && muted(t('scripts.active')),
    folders.length > 0 && muted(folders.includes('') ? t('scripts.on_any_change') : rich('scripts.on_change', { folders: folderNames(folders) })));
}

/** It is hidden for a user who has no such script. @param {string} address */
export function scriptsCard(address) {
  const part = live(async () => {
    /** @type {Script[]} */
    const scripts = await api.all(path`/users/${address}/redirects`);
    part.hidden = scripts.length === 0;
    return card({ title: t('scripts.title'), lead: t('scripts.lead') }, facts(scripts.map((s) => [text(s.name), scriptSummary(s)])));
  });
  return part;
}
