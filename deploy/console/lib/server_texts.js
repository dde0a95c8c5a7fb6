// The server speaks English, and sends a code and arguments with each message. A code with a key `server.CODE` is shown in the reader's language.
import { text } from './dom.js';
import { sentence } from './format.js';
import { english, language, t } from './texts.js';

/** @typedef {{code: string, args: Record<string, any>, subject?: string, text?: string}} Coded An argument is a string, or another such message. */

/** Returns null unless the message and its `reason` have translations, and the server has sent every value. @param {Coded} coded @returns {string | null} */
function translation({ code, args, subject }) {
  const key = `server.${code}`;
  if (!(key in english)) return null;
  /** @param {string} name @returns {string | null | undefined} */
  const valueOf = (name) => (args[name]?.code ? translation(args[name]) ?? (name === 'reason' ? null : args[name].text) : args[name]);
  const values = [...english[key].matchAll(/\{(\w+)\}/g)].map(([, name]) => [name, valueOf(name)]);
  if (values.some(([, value]) => typeof value !== 'string')) return null;
  const words = t(key, Object.fromEntries(values));
  return subject ? `${subject}: ${words}` : words;
}

/** As a sentence, or null if it has no translation. @param {string} words @param {Coded} [coded] @returns {string | null} */
export function translated(words, coded) {
  if (language === 'en') return sentence(words);
  return coded ? translation(coded) : null;
}

/** The code of a message, and those of its nested reasons. @param {Coded} [coded] @returns {string[]} */
export function codesOf(coded) {
  return coded?.code ? [coded.code, ...codesOf(coded.args.reason)] : [];
}

/** Marks words as English, for screen readers and the browser's own translation. @param {string} words */
export function inEnglish(words) {
  return Object.assign(text(words), { lang: 'en' });
}

/** A text of the server, as a sentence on the screen. @param {string} words @param {Coded} [coded] the member that accompanies the text */
export function said(words, coded) {
  const known = translated(words, coded);
  return known === null ? inEnglish(sentence(words)) : text(known);
}
