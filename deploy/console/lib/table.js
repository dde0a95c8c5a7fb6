// Tables, and lists that the server searches and pages.
import { button, toast } from './actions.js';
import { withQuery } from './api.js';
import { h, text } from './dom.js';
import { number } from './format.js';
import { icon } from './icons.js';
import { listRows, SORTED_ROWS_MAX } from './list_rows.js';
import { keepList, openList } from './list_state.js';
import { live } from './live.js';
import { rich, t } from './texts.js';
import { empty, row } from './ui.js';

/** @typedef {import('./dom.js').Child} Child */
/** @typedef {import('./list_rows.js').Value} Value */
/** @typedef {import('./list_state.js').ListState} ListState */
/** @typedef {{sort: number, changed: (sort: number) => unknown}} Order */
/**
 * @template T
 * @typedef {object} Column
 * @property {string} title
 * @property {(item: T) => Child} cell
 * @property {'number' | 'actions'} [kind] both are aligned right; the title of actions is only for screen readers
 * @property {(item: T) => Value} [value] what is sorted and exported, where the cell's text will not do
 * @property {string} [sort] the server sorts by this; without it the browser does
 */

const TYPING_MS = 200;

/** A click anywhere in a row follows the link of its first cell. @param {MouseEvent & {target: Element, currentTarget: Element}} event */
function followRow({ target, currentTarget }) {
  const link = currentTarget.querySelector('td:first-child > a');
  if (link instanceof HTMLElement && !target.closest('a, button') && getSelection()?.isCollapsed) link.click();
}

/** Each press goes on: ascending, descending, the usual order. @param {Column<any>} column @param {number} n its number @param {Order} [order] */
function heading({ title, kind }, n, order) {
  if (!order || kind === 'actions') return h('th', { scope: 'col', class: kind }, h('span', { class: kind === 'actions' && 'hidden' }, title));
  const steps = [n, -n, 0];
  const at = steps.indexOf(order.sort);
  return h('th', { scope: 'col', class: kind, 'aria-sort': ['ascending', 'descending'][at] },
    h('button', { type: 'button', class: 'sort', 'aria-label': t('table.sort_by', { title }), onclick: () => order.changed(steps[(at + 1) % 3]) },
      title, icon(at === 0 || at === 1 ? 'next' : 'sort')));
}

/** On a phone each row becomes a block. @template T @param {Column<T>[]} columns @param {T[]} items @param {Order} [order] */
export function table(columns, items, order) {
  return h('table', {},
    h('thead', {}, h('tr', {}, columns.map((column, i) => heading(column, i + 1, order)))),
    h('tbody', {}, items.map((item) => h('tr', { onclick: followRow }, columns.map(({ title, kind, cell }) =>
      h('td', { class: kind, 'data-title': title }, cell(item)))))));
}

/** @param {string} label @param {string} value @param {(word: string) => void} changed */
function searchBox(label, value, changed) {
  let timer = 0;
  const input = h('input', {
    type: 'search', value, 'aria-label': label, placeholder: label, autocomplete: 'off', autocapitalize: 'none', spellcheck: 'false', maxlength: 200,
    oninput() {
      clearTimeout(timer);
      timer = setTimeout(() => changed(input.value.trim()), TYPING_MS);
    },
  });
  return h('div', { class: 'search' }, icon('search'), input);
}

/** A phone shows no titles to press. @param {Column<any>[]} columns @param {Order} order */
function sortChoice(columns, { sort, changed }) {
  /** @param {number} value @param {string} label */
  const option = (value, label) => h('option', { value, label, selected: value === sort });
  return h('select', { class: 'sort-choice', 'aria-label': t('table.order'), onchange: (event) => changed(Number(event.target.value)) },
    option(0, t('table.usual_order')),
    columns.map(({ title, kind }, i) => kind !== 'actions' && [option(i + 1, t('table.ascending', { title })), option(-i - 1, t('table.descending', { title }))]));
}

/**
 * A list of the API, of which the browser shows one page. Sorting and the export take all rows of the search.
 * @template T
 * @param {object} options
 * @param {string} options.route
 * @param {import('./api.js').Query} [options.query]
 * @param {Column<T>[]} options.columns
 * @param {Child} options.none what is shown if the list has no rows
 * @param {string} [options.search] the label of a search box, whose word is sent as `search`
 * @param {Child} [options.tools] more controls beside it
 * @param {number} [options.every] as for `live`
 * @param {[title: string, value: (item: T) => Value][]} [options.exported] the columns of the export, if they are others
 * @returns {import('./live.js').Live}
 */
export function pagedTable({ route, query = {}, columns, none, search, tools, every, exported }) {
  const name = withQuery(route, query);
  const status = h('span', { class: 'hidden', role: 'status' });
  const rows = listRows(route, query, columns, exported);
  let state = openList(name);

  /** Without `starts` it goes to the first page. @param {Partial<ListState>} changes */
  function change(changes) {
    state = { ...state, starts: state.starts.slice(0, 1), ...changes };
    keepList(name, state);
  }

  /** @param {Partial<ListState>} changes */
  function show(changes) {
    change(changes);
    return body.reload();
  }

  /** @param {string} label @param {ListState['starts']} starts @param {ListState} asked whose pages these are */
  const turn = (label, starts, asked) => button(label, async () => {
    if (asked !== state) return;
    await show({ starts });
    if (body.getBoundingClientRect().top < 0) body.scrollIntoView();
  }, { reads: true });

  /** @returns {Promise<Child>} */
  async function render() {
    const asked = state;
    const { word, sort, starts } = asked;
    const { after, skipped } = starts[starts.length - 1];
    const found = await rows.readPage(asked, () => state === asked);
    if (asked !== state) return null;
    if (!found) {
      toast(t('table.too_long_to_sort', { most: number(SORTED_ROWS_MAX) }), 'warn');
      change({ sort: 0 });
      return render();
    }
    const { items, next } = found;
    const range = items.length ? t('table.rows', { first: number(skipped + 1), last: number(skipped + items.length) }) : t('table.no_rows');
    if (!every) status.textContent = range;
    if (items.length === 0 && !next && !after) return word ? empty('search', rich('table.no_match', { word: text(word) })) : none;
    const order = { sort, changed: (/** @type {number} */ to) => show({ sort: to }) };
    return [
      sortChoice(columns, order),
      table(columns, items, order),
      h('div', { class: 'pager' }, h('span', { class: 'muted' }, Boolean(next || after) && range), row(
        button(t('table.export'), () => rows.exportAll(state), { icon: 'download', kind: 'quiet', reads: true }),
        after && turn(t('table.previous'), starts.slice(0, -1), asked),
        next && turn(t('table.next'), [...starts, { after: next, skipped: skipped + items.length }], asked))),
    ];
  }

  const body = live(render, { every });
  const box = search && searchBox(search, state.word, (word) => show({ word }));
  return Object.assign(h('div', { class: 'list' }, (box || tools) && h('div', { class: 'tools' }, box, tools), status, body), { reload: body.reload });
}
