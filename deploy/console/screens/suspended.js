// The forwards, scripts and shares of a mailbox that wait for a confirmation.
import { button, toast } from '../lib/actions.js';
import { api, path } from '../lib/api.js';
import { formDialog } from '../lib/dialog.js';
import { h, text, texts } from '../lib/dom.js';
import { me } from '../lib/session.js';
import { rich, t } from '../lib/texts.js';
import { card, muted, notice, row, setting } from '../lib/ui.js';
import { folderNames } from './scripts.js';

/** @typedef {{id: string, kind: string, name: string | null, targets: string[], folders: string[], rights: string | null, reason: string}} Item */

/** @param {Item[]} items */
function reason(items) {
  const has = (/** @type {string} */ name) => items.some((item) => item.reason === name);
  if (has('new_holder')) return t('suspended.new_holder');
  return has('secured') ? t('suspended.secured') : t('suspended.new_recipient');
}

/** @type {HTMLElement | undefined} */
let hint;

/** @param {string} address @returns {Promise<Item[]>} */
const itemsOf = (address) => api.all(path`/users/${address}/suspended`);

/** Loads the items for a screen, which then takes the place of the hint. @param {string} address */
export function suspendedItems(address) {
  if (address === me.mailbox) hint?.remove();
  return itemsOf(address);
}

/** A notice for administrators, whose first screen is not their own mailbox. @param {string} address */
export function suspendedHint(address) {
  const element = h('div', { hidden: true });
  /** @param {Item[]} items */
  function show(items) {
    if (items.length === 0) return;
    element.append(notice('warn', t('suspended.hint'), ' ', h('a', { href: '#/mail' }, t('suspended.review'))));
    element.hidden = false;
  }
  itemsOf(address).then(show, () => element.remove()); // "My mail" reports a failure.
  hint = element;
  return element;
}

/** @param {Item} item */
function titleOf({ kind, name }) {
  if (kind === 'forward') return t('common.forward');
  if (kind === 'script') return rich('suspended.script', { name: text(name ?? '') });
  return name === 'anyone' ? t('suspended.share_anyone') : rich('suspended.share', { name: text(name ?? '') });
}

/** @param {Item} item */
function effectOf({ kind, targets, folders, rights }) {
  if (kind !== 'share') return targets.length > 0 ? rich('suspended.passes_on', { targets: texts(targets) }) : t('suspended.no_targets');
  if (folders.includes('')) return t('suspended.all_folders', { rights: rights ?? '' });
  return rich('suspended.folders', { folders: folders.length > 0 ? folderNames(folders) : t('secure.new_folders'), rights: rights ?? '' });
}

/** @param {string} address @param {Item} item @param {() => unknown} changed */
function itemLine(address, item, changed) {
  const route = path`/users/${address}/suspended/${item.id}`;
  const name = item.name ?? item.targets.join(', ');
  const confirm = () => formDialog({
    title: t('suspended.question'), submit: t('suspended.confirm'), message: t('suspended.confirmed'), done: changed,
    save: () => api.post(`${route}/confirm`),
  }, h('p', {}, h('strong', {}, titleOf(item))), h('p', {}, effectOf(item)), muted(t('suspended.caution')));
  const discard = () => api.delete(route).then(() => toast(t('suspended.discarded'))).then(changed);
  return setting(titleOf(item), effectOf(item), row(
    button(t('suspended.confirm'), confirm, { name: t('suspended.confirm_item', { name }) }),
    button(t('suspended.discard'), discard, { name: t('suspended.discard_item', { name }) })));
}

/** @param {string} address @param {Item[]} items @param {() => unknown} changed */
export function suspendedCard(address, items, changed) {
  return items.length > 0 && card({ title: t('suspended.title') },
    notice('warn', reason(items), ' ', t('suspended.advice')),
    h('div', {}, items.map((item) => itemLine(address, item, changed))));
}
