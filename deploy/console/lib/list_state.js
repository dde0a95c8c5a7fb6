// What each list shows: its search, order and page. The tab keeps that over Back and a reload, for who is signed in.
import { me } from './session.js';

/**
 * @typedef {object} ListState
 * @property {string} word of the search
 * @property {number} sort the number of the column, from 1; negative for descending; 0 for the server's order
 * @property {{after: string | null, skipped: number}[]} starts where this page and those before it begin
 */

const KEY = 'lists';
const KEPT_MAX = 100;

/** @type {Map<string, any>} */
let kept = new Map();
try {
  kept = new Map(JSON.parse(sessionStorage.getItem(KEY) ?? '[]'));
} catch { /* without storage it lasts until a reload */ }

function store() {
  try {
    sessionStorage.setItem(KEY, JSON.stringify([...kept].slice(-KEPT_MAX)));
  } catch { /* the same */ }
}

/** @param {string} name */
const own = (name) => `${me.role} ${me.scope} ${name}`;

/** @param {string} name @param {ListState | string} value */
export function keepList(name, value) {
  kept.delete(own(name));
  kept.set(own(name), value);
  store();
}

/** Also notes the address at which the list is shown. @param {string} name @returns {ListState} */
export function openList(name) {
  keepList(location.hash.split('?')[0], location.hash);
  return kept.get(own(name)) ?? { word: '', sort: 0, starts: [{ after: null, skipped: 0 }] };
}

/** The address of a screen, with the filters that its list had last. @param {string} href @returns {string} */
export function listAddress(href) {
  return kept.get(own(href)) ?? href;
}

export function forgetLists() {
  kept.clear();
  store();
}
