// Tables, and lists that the server searches and pages.
import { button } from './actions.js';
import { api } from './api.js';
import { h, text } from './dom.js';
import { number } from './format.js';
import { icon } from './icons.js';
import { live } from './live.js';
import { rich, t } from './texts.js';
import { empty, row } from './ui.js';

/** @typedef {import('./dom.js').Child} Child */
/**
 * @template T
 * @typedef {object} Column
 * @property {string} title
 * @property {(item: T) => Child} cell
 * @property {'number' | 'actions'} [kind] both are aligned right; the title of actions is only for screen readers
 */

const PAGE_ROWS = 50;
const PAGE_REQUESTS_MAX = 20;
const TYPING_MS = 200;

/** A click anywhere in a row follows the link of its first cell. @param {MouseEvent & {target: Element, currentTarget: Element}} event */
function followRow({ target, currentTarget }) {
  const link = currentTarget.querySelector('td:first-child > a');
  if (link instanceof HTMLElement && !target.closest('a, button') && getSelection()?.isCollapsed) link.click();
}

/** On a phone each row becomes a block. @template T @param {Column<T>[]} columns @param {T[]} items */
export function table(columns, items) {
  return h('table', {},
    h('thead', {}, h('tr', {}, columns.map(({ title, kind }) =>
      h('th', { scope: 'col', class: kind }, h('span', { class: kind === 'actions' && 'hidden' }, title))))),
    h('tbody', {}, items.map((item) => h('tr', { onclick: followRow }, columns.map(({ title, kind, cell }) =>
      h('td', { class: kind, 'data-title': title }, cell(item)))))));
}

/** @param {string} label @param {(word: string) => void} changed */
function searchBox(label, changed) {
  let timer = 0;
  const input = h('input', {
    type: 'search', 'aria-label': label, placeholder: label, autocomplete: 'off', autocapitalize: 'none', spellcheck: 'false', maxlength: 200,
    oninput() {
      clearTimeout(timer);
      timer = setTimeout(() => changed(input.value.trim()), TYPING_MS);
    },
  });
  return h('div', { class: 'search' }, icon('search'), input);
}

/**
 * The server looks at only so many rows for one answer, so a search may need several to fill a page.
 * @param {string} route @param {import('./api.js').Query} query @param {string | null} after @param {() => boolean} wanted
 */
async function readPage(route, query, after, wanted) {
  const items = [];
  let next = after;
  for (let i = 0; i < PAGE_REQUESTS_MAX && items.length < PAGE_ROWS && wanted(); i++) {
    const answer = await api.get(route, { ...query, after: next, limit: PAGE_ROWS - items.length });
    items.push(...answer.items);
    next = answer.next;
    if (!next) break;
  }
  return { items, next };
}

/**
 * A list of the API, of which the browser holds one page.
 * @template T
 * @param {object} options
 * @param {string} options.route
 * @param {import('./api.js').Query} [options.query]
 * @param {Column<T>[]} options.columns
 * @param {Child} options.none what is shown if the list has no rows
 * @param {string} [options.search] the label of a search box, whose word is sent as `search`
 * @param {Child} [options.tools] more controls beside it
 * @param {number} [options.every] as for `live`
 * @returns {import('./live.js').Live}
 */
export function pagedTable({ route, query, columns, none, search, tools, every }) {
  /** @type {{after: string | null, skipped: number}[]} where this page and those before it begin */
  let starts = [{ after: null, skipped: 0 }];
  let word = '';
  const status = h('span', { class: 'hidden', role: 'status' });

  /** @param {string} label @param {typeof starts} to @param {string} asked the word whose pages these are */
  const turn = (label, to, asked) => button(label, async () => {
    if (asked !== word) return;
    starts = to;
    await body.reload();
    if (body.getBoundingClientRect().top < 0) body.scrollIntoView();
  }, { reads: true });

  async function render() {
    const { after, skipped } = starts[starts.length - 1];
    const asked = word;
    const { items, next } = await readPage(route, { ...query, search: word }, after, () => word === asked);
    const range = items.length ? t('table.rows', { first: number(skipped + 1), last: number(skipped + items.length) }) : t('table.no_rows');
    if (!every) status.textContent = range;
    if (items.length === 0 && !next && !after) return word ? empty('search', rich('table.no_match', { word: text(word) })) : none;
    return [
      table(columns, items),
      Boolean(next || after) && h('div', { class: 'pager' }, h('span', { class: 'muted' }, range), row(
        after && turn(t('table.previous'), starts.slice(0, -1), asked),
        next && turn(t('table.next'), [...starts, { after: next, skipped: skipped + items.length }], asked))),
    ];
  }

  const body = live(render, { every });
  const box = search && searchBox(search, (typed) => {
    word = typed;
    starts = starts.slice(0, 1);
    body.reload();
  });
  return Object.assign(h('div', { class: 'list' }, (box || tools) && h('div', { class: 'tools' }, box, tools), status, body), { reload: body.reload });
}
