// Reads the rows of the API's lists, sorts them and exports them.
import { toast } from './actions.js';
import { api } from './api.js';
import { downloadCsv } from './csv.js';
import { h } from './dom.js';
import { number } from './format.js';
import { withAsciiDomain } from './idn.js';
import { locale, t } from './texts.js';

/** @typedef {string | number | Date | null | undefined} Value */
/** @typedef {import('./list_state.js').ListState} ListState */

const PAGE_ROWS = 50;
export const SORTED_ROWS_MAX = 10000;
const EXPORTED_ROWS_MAX = 200000;
const REQUEST_ROWS_MAX = 1000;
const SHORT_REQUESTS_MAX = 20;

/**
 * Up to `most` rows. The server looks at only so many for one answer, so a search may need several.
 * @param {string} route @param {import('./api.js').Query} query @param {string | null} after @param {number} most @param {() => boolean} wanted
 */
async function readRows(route, query, after, most, wanted) {
  const items = [];
  let next = after;
  let incomplete = false;
  for (let i = 0; i < SHORT_REQUESTS_MAX + most / 100 && items.length < most && wanted(); i++) {
    const answer = await api.get(route, { ...query, after: next, limit: Math.min(most - items.length, REQUEST_ROWS_MAX) });
    items.push(...answer.items);
    incomplete ||= Boolean(answer.incomplete);
    next = answer.next;
    if (!next) break;
  }
  return { items, next, incomplete };
}

/** @param {number | null | undefined} seconds */
export const timeValue = (seconds) => (seconds ? new Date(seconds * 1000) : null);

/**
 * A column without `value` has what its cell shows: a time, an amount, or else the text.
 * @template T @param {import('./table.js').Column<T>} column @param {T} item @returns {Value}
 */
function valueOf({ value, cell }, item) {
  if (value) return value(item);
  const shown = h('div', {}, cell(item));
  const first = shown.firstChild;
  if (first instanceof HTMLTimeElement && first.dateTime) return new Date(first.dateTime);
  if (first instanceof HTMLElement && first.dataset.amount) return Number(first.dataset.amount);
  for (const block of shown.querySelectorAll('p, div, li, del, ins, .badge')) block.replaceWith(' ', ...block.childNodes, ' ');
  return shown.textContent?.replace(/ +/g, ' ').trim();
}

/** @template T @param {T[]} items @param {import('./table.js').Column<T>} column @param {number} sign -1 for descending */
function sorted(items, column, sign) {
  const words = new Intl.Collator(locale, { numeric: true });
  /** Texts such as "Never" come before times and numbers. @param {NonNullable<Value>} a @param {NonNullable<Value>} b */
  function compare(a, b) {
    if (typeof a === 'string') return typeof b === 'string' ? words.compare(a, b) : -1;
    return typeof b === 'string' ? 1 : Number(a) - Number(b);
  }
  return items.map((item) => ({ item, key: valueOf(column, item) ?? '' })).sort((a, b) => sign * compare(a.key, b.key)).map(({ item }) => item);
}

/** A time becomes local, in the form that spreadsheets of all regions read. @param {Value} value */
function csvCell(value) {
  return value instanceof Date ? new Date(Number(value) - value.getTimezoneOffset() * 60000).toISOString().slice(0, 19).replace('T', ' ') : value;
}

/**
 * The arguments are those of `pagedTable`.
 * @template T @param {string} route @param {import('./api.js').Query} query @param {import('./table.js').Column<T>[]} columns
 * @param {[string, (item: T) => Value][]} [exported]
 */
export function listRows(route, query, columns, exported) {
  /** `here` is the column by which the browser must sort. @param {ListState} asked */
  function request({ word, sort }) {
    const column = columns[Math.abs(sort) - 1];
    return { sent: { ...query, search: withAsciiDomain(word), sort: column?.sort, descending: column?.sort && sort < 0 }, here: !column?.sort && column };
  }

  /** Null if there are more than `most`. @param {ListState} asked @param {number} most @param {() => boolean} wanted */
  async function readAll(asked, most, wanted) {
    const { sent, here } = request(asked);
    const { items, next, incomplete } = await readRows(route, sent, null, most + 1, wanted);
    if (incomplete) toast(t('table.incomplete'), 'warn');
    if (next || items.length > most) return null;
    return here ? sorted(items, here, Math.sign(asked.sort)) : items;
  }

  /** Null if the list is too long to be sorted. @param {ListState} asked @param {() => boolean} wanted */
  async function readPage(asked, wanted) {
    const { after, skipped } = asked.starts[asked.starts.length - 1];
    const { sent, here } = request(asked);
    if (!here) return readRows(route, sent, after, PAGE_ROWS, wanted).catch((error) => (error.code === 'too_many_to_sort' ? null : Promise.reject(error)));
    const all = await readAll(asked, SORTED_ROWS_MAX, wanted);
    return all && { items: all.slice(skipped, skipped + PAGE_ROWS), next: all.length > skipped + PAGE_ROWS ? 'more' : null };
  }

  /** @param {ListState} asked */
  async function exportAll(asked) {
    const items = await readAll(asked, EXPORTED_ROWS_MAX, () => true);
    if (!items) throw new Error(t('table.too_long_to_export', { most: number(EXPORTED_ROWS_MAX) }));
    /** @type {NonNullable<typeof exported>} */
    const parts = exported ?? columns.filter(({ kind }) => kind !== 'actions').map((column) => [column.title, (item) => valueOf(column, item)]);
    downloadCsv(route.replace(/.*\//, ''), [parts.map(([title]) => title), ...items.map((item) => parts.map(([, value]) => csvCell(value(item))))]);
  }

  return { readPage, exportAll };
}
