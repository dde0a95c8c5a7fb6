// Internationalised domains, which the server writes with "xn--" (RFC 5890), as people write them.

const ASCII_LABEL = String.raw`[a-z\d](?:[a-z\d-]*[a-z\d])?`;
const DOMAIN = String.raw`${ASCII_LABEL}(?:\.${ASCII_LABEL})+`;
/** An address among words. A Message-ID, a URL or a value of a DNS record has other characters before it. */
const ADDRESS = new RegExp(String.raw`(?<=^|[\s(“„'])([^\s@<>:="(“„']*@)(${DOMAIN})`, 'gi');
const WHOLE_DOMAIN = new RegExp(`^${DOMAIN}$`, 'i');

/** Each pattern is one way of writing. Latin omits the phonetic letters, which resemble ASCII. */
const SCRIPTS = [
  /^[a-z\d\u00df-\u017f\u01a0-\u01b0\u01cd-\u021b\u1e00-\u1ef9-]+$/,
  /^[a-z\d\p{sc=Han}\p{scx=Hiragana}\p{scx=Katakana}\p{sc=Hangul}-]+$/u,
  /^[\d\p{scx=Cyrillic}-]+$/u, /^[\d\p{scx=Greek}-]+$/u, /^[\d\p{scx=Armenian}-]+$/u, /^[\d\p{scx=Georgian}-]+$/u, /^[\d\p{scx=Arabic}-]+$/u,
  /^[\d\p{scx=Hebrew}-]+$/u, /^[\d\p{scx=Thai}-]+$/u, /^[\d\p{scx=Devanagari}-]+$/u, /^[\d\p{scx=Bengali}-]+$/u, /^[\d\p{scx=Tamil}-]+$/u,
];
const LOOKS_LATIN = /^[\dасԁеԍһіјкӏмнпорԛгѕтѵԝхуъьαικνορτυχոսօհզց-]+$/;

/** @param {number} delta @param {number} length @param {boolean} first */
function adaptedBias(delta, length, first) {
  let rest = Math.floor(delta / (first ? 700 : 2));
  let bias = 0;
  for (rest += Math.floor(rest / length); rest > 455; bias += 36) rest = Math.floor(rest / 35);
  return bias + Math.floor(36 * rest / (rest + 38));
}

/** Decodes Punycode (RFC 3492, section 6.2). A label that is not valid gives some text that the caller rejects. @param {string} code */
function decoded(code) {
  const dash = code.lastIndexOf('-');
  const letters = [...code.slice(0, Math.max(dash, 0))];
  let [point, place, before, bias, weight, k] = [128, 0, 0, 72, 1, 36];
  for (const character of code.slice(dash + 1)) {
    const digit = 'abcdefghijklmnopqrstuvwxyz0123456789'.indexOf(character);
    const threshold = Math.min(Math.max(k - bias, 1), 26);
    place += digit * weight;
    [weight, k] = [weight * (36 - threshold), k + 36];
    if (digit >= threshold) continue;
    const length = letters.length + 1;
    bias = adaptedBias(place - before, length, before === 0);
    point += Math.floor(place / length);
    if (point > 0x10ffff) return '';
    letters.splice(place % length, 0, String.fromCodePoint(point));
    place = before = place % length + 1;
    [weight, k] = [1, 36];
  }
  return letters.join('');
}

/** The domain as DNS spells it, or as it is if it is no domain. @param {string} domain */
function asciiDomain(domain) {
  try {
    return /[^ -~]/.test(domain) ? new URL(`http://${domain}`).hostname : domain;
  } catch {
    return domain;
  }
}

/** A domain that could pass for another one keeps its ASCII spelling, since a forger may have chosen it. @param {string} domain */
function unicodeDomain(domain) {
  const ascii = domain.toLowerCase();
  if (!ascii.includes('xn--') || ascii.length > 253) return domain;
  const labels = ascii.split('.').map((label) => (label.startsWith('xn--') ? decoded(label.slice(4)) : label));
  const latinEnding = /^[a-z]+$/.test(labels[labels.length - 1]);
  /** @param {string} label */
  const isClear = (label) => /^[a-z\d-]+$/.test(label) || (SCRIPTS.some((script) => script.test(label)) && !(latinEnding && LOOKS_LATIN.test(label)));
  const unicode = labels.join('.');
  return labels.every(isClear) && asciiDomain(unicode) === ascii ? unicode : domain;
}

/** Respells the addresses in a text. @param {string} words */
export function withUnicodeAddresses(words) {
  return /xn--/i.test(words) ? words.replace(ADDRESS, (_, local, domain) => local + unicodeDomain(domain)) : words;
}

/** Also respells a text that is only a domain. @param {string} words */
export function inUnicode(words) {
  return WHOLE_DOMAIN.test(words) ? unicodeDomain(words) : withUnicodeAddresses(words);
}

/** For the server's searches, which compare the stored spelling. @param {string} address or a part of one */
export function withAsciiDomain(address) {
  return address.replace(/(?<=@)[^\s@/:?#]+$/, asciiDomain);
}
