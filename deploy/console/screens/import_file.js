// Reads the file of an import as text.
import { fieldError } from '../lib/form.js';
import { t } from '../lib/texts.js';

/** @typedef {{content: string, guess?: 'windows' | 'mac'}} Decoded `guess` is the encoding of a file that is not Unicode. */

// The request may have 2 MiB, and JSON adds to the file.
const FILE_BYTES_MAX = 1.5 * 2 ** 20;
// How the accented letters of Mac Roman look inside words when they are read as Windows-1252. The server makes the same guess.
const MAC_LETTERS = /(?<=[a-z])[‡ˆ‰ŠŒ\x8dŽ\x8f\x90Ÿ§]|(?<=[A-Z])[‡ˆ‰ŠŒ\x8dŽ\x8f\x90Ÿ§](?=[a-z])|(?<=[b-df-hj-np-tv-zB-DF-HJ-NP-TV-Z])š(?=[b-df-hj-np-tv-z])/g;
const WINDOWS_LETTERS = /[ß-ü]/g;

/** By the signatures of ZIP (xlsx, ods, numbers) and OLE2 (xls). @param {File} file */
async function isWorkbook(file) {
  const start = new DataView(await file.slice(0, 4).arrayBuffer());
  return start.byteLength === 4 && [0x504b0304, 0xd0cf11e0].includes(start.getUint32(0));
}

/** @param {Uint8Array} data @returns {Decoded} */
function decodeByGuess(data) {
  const content = new TextDecoder('windows-1252').decode(data);
  const [mac, windows] = [MAC_LETTERS, WINDOWS_LETTERS].map((letters) => content.match(letters)?.length ?? 0);
  return mac > windows ? { content: new TextDecoder('macintosh').decode(data), guess: 'mac' } : { content, guess: 'windows' };
}

/** Spreadsheets also write UTF-16, Windows-1252 and Mac Roman. @param {Uint8Array} data @returns {Decoded} */
function decode(data) {
  if (data[0] + data[1] === 0xff + 0xfe) return { content: new TextDecoder(data[0] === 0xff ? 'utf-16le' : 'utf-16be').decode(data) };
  if (data[0] === 0 || data[1] === 0) return { content: new TextDecoder(data[0] === 0 ? 'utf-16be' : 'utf-16le').decode(data) };
  try {
    return { content: new TextDecoder('utf-8', { fatal: true }).decode(data) };
  } catch {
    return decodeByGuess(data);
  }
}

/** @param {File} file */
export async function readFile(file) {
  if (await isWorkbook(file)) throw fieldError('file', t('import.workbook'));
  if (file.size > FILE_BYTES_MAX) throw fieldError('file', t('import.too_large'));
  const decoded = decode(new Uint8Array(await file.arrayBuffer()));
  if (decoded.content.includes('\0')) throw fieldError('file', t('import.no_text'));
  return decoded;
}
