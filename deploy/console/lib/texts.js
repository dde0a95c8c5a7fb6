// The texts of texts/, in the first of the browser's languages that has a file there.
import { withUnicodeAddresses } from './idn.js';

/** @typedef {import('./dom.js').Leaf} Leaf */

const LANGUAGES = ['en', 'de'];

export const language = navigator.languages.map((tag) => tag.split('-')[0].toLowerCase()).find((tag) => LANGUAGES.includes(tag)) ?? 'en';

/** For numbers and dates. The browser's region counts if it belongs to the language. */
export const locale = navigator.languages.find((tag) => new RegExp(`^${language}(-[A-Z]{2})?$`).test(tag)) ?? (language === 'en' ? 'en-GB' : language);

/** @param {string} tag @returns {Promise<Record<string, string>>} */
async function load(tag) {
  return (await fetch(new URL(`../texts/${tag}.json`, import.meta.url))).json();
}

const files = await Promise.all([...new Set(['en', language])].map(load));
export const english = files[0];
/** @type {Record<string, string>} */
const chosen = Object.assign({}, ...files);
const plurals = new Intl.PluralRules(language);
document.documentElement.lang = language;

/**
 * A text as children, for values that are nodes. A number named `count` chooses between `key.one` and `key.other`, and gets its separators.
 * @param {string} key @param {Record<string, Leaf>} [values] @returns {Leaf[]}
 */
export function rich(key, values = {}) {
  const { count } = values;
  const counted = typeof count === 'number';
  const template = chosen[key] ?? chosen[`${key}.${counted ? plurals.select(count) : 'other'}`] ?? chosen[`${key}.other`];
  if (template === undefined) throw new Error(`texts/en.json lacks ${key}`);
  /** @type {typeof values} */
  const shown = counted ? { ...values, count: count.toLocaleString(locale) } : values;
  return template.split(/\{(\w+)\}/).map((part, i) => (i % 2 ? shown[part] : part))
    .map((part) => (typeof part === 'string' ? withUnicodeAddresses(part) : part));
}

/** A text as a string. @param {string} key @param {Record<string, string | number | null | undefined>} [values] */
export function t(key, values) {
  return rich(key, values).join('');
}
