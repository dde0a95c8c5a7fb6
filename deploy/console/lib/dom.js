// Makes elements. A string always becomes a text node, so no text is ever parsed as markup.
import { inUnicode } from './idn.js';

/** @typedef {Node | string | number | null | undefined | false} Leaf */
/** @typedef {Leaf | Leaf[] | (Leaf | Leaf[])[]} Child */
/** @typedef {Record<string, string | number | boolean | null | undefined | ((event: any) => unknown)>} Attributes */

/** @param {Child[]} children @returns {(Node | string)[]} */
function nodes(children) {
  return children.flat(2).filter((c) => c !== null && c !== undefined && c !== false).map((c) => (c instanceof Node ? c : String(c)));
}

/**
 * `onclick` and the like take functions. `--name` sets a CSS variable, since the CSP forbids the attribute `style`.
 * @template {HTMLElement | SVGElement} E
 * @param {E} element @param {Attributes} attributes @param {Child[]} children
 */
function build(element, attributes, children) {
  for (const [key, value] of Object.entries(attributes)) {
    if (typeof value === 'function') element.addEventListener(key.slice(2), value);
    else if (value === false || value === null || value === undefined) continue;
    else if (key.startsWith('--')) element.style.setProperty(key, String(value));
    else element.setAttribute(key, value === true ? '' : String(value));
  }
  element.append(...nodes(children));
  return element;
}

/**
 * @template {keyof HTMLElementTagNameMap} K
 * @param {K} tag @param {Attributes} [attributes] @param {...Child} children @returns {HTMLElementTagNameMap[K]}
 */
export function h(tag, attributes = {}, ...children) {
  return build(document.createElement(tag), attributes, children);
}

/**
 * @template {keyof SVGElementTagNameMap} K
 * @param {K} tag @param {Attributes} [attributes] @param {...Child} children @returns {SVGElementTagNameMap[K]}
 */
export function svg(tag, attributes = {}, ...children) {
  return build(document.createElementNS('http://www.w3.org/2000/svg', tag), attributes, children);
}

/** Replaces an element's children. @param {Element} element @param {...Child} children */
export function fill(element, ...children) {
  element.replaceChildren(...nodes(children));
}

/** Text that somebody else wrote, with internationalised domains as people write them. @param {string} value */
export function text(value) {
  const shown = inUnicode(value);
  const element = verbatim(shown);
  if (shown !== value) element.title = value;
  return element;
}

/** Such text in its own spelling, for DNS records and scripts. Its direction cannot turn the words around it. @param {string} value */
export function verbatim(value) {
  // Controls of direction could close the isolation, or make one address look like another.
  const safe = value.replace(/[\u202a-\u202e\u2066-\u2069]/g, '\ufffd');
  // A long address breaks before its @.
  return h('bdi', { class: /[^ @]{31}/.test(safe) && 'long' }, safe.split(/(?=@)/).map((part, i) => [i > 0 && h('wbr'), part]));
}

/** Several such texts, with commas between them. A line breaks inside one only if it is too long for a line. @param {string[]} values */
export function texts(values, comma = ',') {
  return h('span', {}, values.map((value, i) => [i > 0 && ' ', h('span', { class: 'whole' }, text(value), i + 1 < values.length && comma)]));
}

let ids = 0;

export function newId() {
  return `id${++ids}`;
}
