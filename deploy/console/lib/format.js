// Numbers, sizes, times and the names of folders, as people read them in their language.
import { locale, t } from './texts.js';

const UNITS = ['B', 'KiB', 'MiB', 'GiB', 'TiB', 'PiB'];
/** @type {[Intl.RelativeTimeFormatUnit, number][]} */
const SPANS = [['day', 86400], ['hour', 3600], ['minute', 60], ['second', 1]];
const FOLDERS = new Map(Object.entries({
  INBOX: t('folder.inbox'), Sent: t('folder.sent'), Drafts: t('folder.drafts'), Trash: t('folder.trash'), Junk: t('folder.junk'), Archive: t('folder.archive'),
}));

export const GIB = 2 ** 30;

/** @param {number} n @param {number} [digits] at most so many after the point */
export function number(n, digits = 0) {
  return n.toLocaleString(locale, { maximumFractionDigits: digits });
}

/** @param {number} part of 1 */
export function percentage(part) {
  return part.toLocaleString(locale, { style: 'percent' });
}

/** @param {number} n */
export function bytes(n) {
  const power = Math.min(Math.floor(Math.log2(Math.max(n, 1)) / 10), UNITS.length - 1);
  const value = n / 1024 ** power;
  return `${number(value, value < 10 ? 1 : 0)}\u00a0${UNITS[power]}`;
}

/** It is never rounded up, since it may say how long something is kept. @param {number} seconds */
function wholeUnits(seconds) {
  const [unit, size] = SPANS.find(([, s]) => seconds === s || seconds >= 2 * s) ?? ['second', 1];
  return { unit, n: Math.floor(seconds / size) };
}

/** "3 days", "36 hours". @param {number} seconds */
export function duration(seconds) {
  const { unit, n } = wholeUnits(seconds);
  return n.toLocaleString(locale, { style: 'unit', unit, unitDisplay: 'long' });
}

/** "36 hours ago", in the units of `duration`. @param {number} time */
export function ago(time) {
  const { unit, n } = wholeUnits(Math.max(Date.now() / 1000 - time, 0));
  return new Intl.RelativeTimeFormat(locale).format(-n, unit);
}

/** @param {number} time in Unix seconds, like all times here */
export function date(time) {
  return new Date(time * 1000).toLocaleDateString(locale, { dateStyle: 'medium' });
}

/** @param {number} time */
export function dateTime(time) {
  return new Date(time * 1000).toLocaleString(locale, { dateStyle: 'medium', timeStyle: 'short' });
}

/** @param {number} time */
export function clock(time) {
  return new Date(time * 1000).toLocaleTimeString(locale, { timeStyle: 'short' });
}

/** "5 minutes ago", "in 2 days". @param {number} time */
export function relative(time) {
  const ahead = time - Date.now() / 1000;
  if (Math.abs(ahead) < 45) return ahead > 5 ? t('time.soon') : t('time.just_now');
  const [unit, size] = SPANS.find(([, s]) => Math.abs(ahead) >= s) ?? ['second', 1];
  return new Intl.RelativeTimeFormat(locale).format(Math.round(ahead / size), unit);
}

/** The standard folders are stored under English names, which mail programs translate too. @param {string} mailbox */
export function folderName(mailbox) {
  return mailbox.replace(/^[^/]+/, (top) => FOLDERS.get(top) ?? top);
}

/** @param {string} mailbox */
const topOf = (mailbox) => mailbox.split('/')[0];

/** The reverse of `folderName`, for a name that was typed. The user's own folder of that name comes first. @param {string} typed @param {string[]} mailboxes */
export function storedFolderName(typed, mailboxes) {
  const tops = mailboxes.map(topOf);
  return typed.replace(/^[^/]+/, (top) => (tops.includes(top) ? top : tops.find((name) => FOLDERS.get(name)?.toLowerCase() === top.toLowerCase()) ?? top));
}

/** For `select`. A standard folder also shows its stored name if another folder has its translated one. @param {string[]} mailboxes @returns {[string, string][]} */
export function folderChoices(mailboxes) {
  const tops = new Set(mailboxes.map(topOf));
  return mailboxes.map((mailbox) => {
    const shown = folderName(mailbox);
    return [mailbox, shown !== mailbox && tops.has(topOf(shown)) ? `${shown} (${mailbox})` : shown];
  });
}

/** The inbox first, then by the names that are shown. @template {{mailbox: string}} T @param {T[]} folders */
export function inFolderOrder(folders) {
  /** A folder stays beside its parent. @param {T} folder */
  const key = ({ mailbox }) => mailbox.replace(/^[^/]+/, (top) => (top === 'INBOX' ? '' : folderName(top))).replaceAll('/', '\t');
  const { compare } = new Intl.Collator(locale);
  return [...folders].sort((a, b) => compare(key(a), key(b)));
}

/** The API's texts begin in lower case and have no full stop. @param {string} words */
export function sentence(words) {
  // A name at the start keeps its case.
  const begun = words.replace(/^[a-z](?=[a-z']*[ ,])/, (letter) => letter.toUpperCase());
  return /[.?!]$/.test(begun) ? begun : `${begun}.`;
}
