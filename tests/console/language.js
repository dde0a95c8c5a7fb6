// Lets a task that is written with the English names run in the language of PB_LANGUAGE.
import { readFileSync } from 'node:fs';

export const LANGUAGE = process.env.PB_LANGUAGE ?? 'en';
export const LOCALE = LANGUAGE === 'en' ? 'en-GB' : LANGUAGE;

const PLACEHOLDER = /\{(\w+)\}/g;
const [english, other] = ['en', LANGUAGE].map((tag) => JSON.parse(readFileSync(new URL(`../../deploy/console/texts/${tag}.json`, import.meta.url))));
const escaped = (words) => words.replace(/[.*+?^${}()[\]|\\/]/g, '\\$&').replace(/\s+/g, '\\s+').replace(/['"`]/g, '.');
/** A pattern for a text, with what `fill` gives for each placeholder. */
const patternOf = (words, fill) => words.split(PLACEHOLDER).map((part, i) => (i % 2 ? fill(part) : escaped(part))).join('');
const capitalised = (words) => words.replace(/^./, (letter) => letter.toUpperCase());
const hasWords = (words) => /\p{L}{2}/u.test(words.replace(PLACEHOLDER, ''));

const TEXTS = Object.entries(english).filter(([key, words]) => !key.startsWith('mail.') && hasWords(words) && hasWords(other[key])).map(([key, words]) => ({
  words,
  translation: other[key],
  names: [...words.matchAll(PLACEHOLDER)].map((match) => match[1]),
  pattern: new RegExp(`^${patternOf(words, (name) => (name === 'count' ? '([\\d,]+)' : '(.+?)'))}\\.?$`, key.startsWith('server.') ? 'i' : ''),
}));

/** Patterns for words that are a whole text. Its values may be texts too. */
function wholeTexts(words) {
  return TEXTS.flatMap(({ translation, names, pattern }) => {
    const values = pattern.exec(words)?.slice(1);
    return !values ? [] : patternOf(translation, (name) => {
      const value = values[names.indexOf(name)] ?? '';
      return `(?:${[escaped(value).replace(/(?<=\d)(\\\.|,)(?=\d)/g, '[.,]'), ...[...new Set([value, capitalised(value)])].flatMap(wholeTexts)].join('|')})`;
    });
  });
}

/** Patterns for the texts of which the words are a part. */
function containingTexts(words) {
  return TEXTS.filter((text) => text.words.toLowerCase().includes(words.toLowerCase())).map(({ translation }) => patternOf(translation, () => '.*'));
}

/** A RegExp for what the console shows in place of English words. Words of no text, such as addresses, stand for themselves. */
export function shown(words, exact = false) {
  const whole = wholeTexts(words);
  // An English text that is left on the screen must not pass.
  const itself = TEXTS.some((text) => text.words === words) ? [] : [escaped(words)];
  return exact ? new RegExp(`^\\s*(?:${[...whole, ...itself].join('|')})\\s*$`) : new RegExp([...whole, ...itself, ...containingTexts(words)].join('|'), 'i');
}

const translating = new WeakSet();

/** From now on all of Playwright's locators take English strings, and find their translations. */
export function translateLocators(page) {
  const translate = (words, exact) => (typeof words === 'string' ? shown(words, exact) : words);
  const inOptions = (o) => o && { ...o, name: translate(o.name, o.exact), hasText: translate(o.hasText) };
  const byWords = (words, options) => [translate(words, options?.exact)];
  const byOptions = (first, options) => [first, inOptions(options)];
  const changes = { getByText: byWords, getByLabel: byWords, getByRole: byOptions, locator: byOptions, filter: (options) => [inOptions(options)] };
  for (const prototype of [page, page.locator('html')].map(Object.getPrototypeOf).filter((p) => !translating.has(p))) {
    translating.add(prototype);
    for (const [method, change] of Object.entries(changes)) {
      const original = prototype[method];
      if (original) prototype[method] = function (...args) { return original.apply(this, change(...args)); };
    }
  }
}
