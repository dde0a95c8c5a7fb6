// The server speaks English. A text of its own that stands in texts/en.json, under a key `server.*`, is shown in the reader's language.
import { text } from './dom.js';
import { sentence } from './format.js';
import { english, language, t } from './texts.js';

/** The longest first, so that a general text does not hide a special one. */
const KNOWN = Object.entries(english).filter(([key]) => key.startsWith('server.')).sort((a, b) => b[1].length - a[1].length).map(([key, words]) => ({
  key, pattern: new RegExp(`^${words.replace(/[.*+?^$()[\]|\\]/g, '\\$&').replace(/\{(\w+)\}/g, '(?<$1>.*?)')}$`, 's'),
}));

/** As a sentence, or null if it has no translation. The placeholder `{reason}` holds another such text. @param {string} words @returns {string | null} */
export function translated(words) {
  if (language === 'en') return sentence(words);
  for (const { key, pattern } of KNOWN) {
    const match = pattern.exec(words);
    const reason = match?.groups?.reason && translated(match.groups.reason);
    if (match && reason !== null) return t(key, { ...match.groups, reason });
  }
  // The server puts the name or value that a text is about before it.
  const [, subject, rest] = /^('.*?'|\S+|[^:]*@[^:]*): (.+)$/s.exec(words) ?? [];
  const known = rest && translated(rest);
  return known ? `${subject}: ${known}` : null;
}

/** Marks words as English, for screen readers and the browser's own translation. @param {string} words */
export function inEnglish(words) {
  return Object.assign(text(words), { lang: 'en' });
}

/** A text of the server, as a sentence on the screen. @param {string} words */
export function said(words) {
  const known = translated(words);
  return known === null ? inEnglish(sentence(words)) : text(known);
}
