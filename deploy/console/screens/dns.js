// A domain's DNS records, each with what DNS answers now.
import { button, copyable } from '../lib/actions.js';
import { api, path } from '../lib/api.js';
import { h, text } from '../lib/dom.js';
import { count, sentence } from '../lib/format.js';
import { icon } from '../lib/icons.js';
import { live } from '../lib/live.js';
import { badge, card, muted } from '../lib/ui.js';

/** @typedef {{purpose: string, name: string, type: string, value: string | null, note: string | null, status?: string, reason?: string,
 *   published?: string}} DnsRecord */

const CHECK_EVERY_S = 30;
/** @type {Record<string, [title: string, why: string]>} */
const PURPOSES = {
  claim: ['Proof', 'Shows that the domain is yours.'],
  address: ['Server address', 'Where the mail server is.'],
  MX: ['Receiving mail', 'Remove earlier MX records.'],
  SPF: ['Allowed senders', 'Names your sending servers.'],
  DKIM: ['Signatures', 'Lets others verify your mail.'],
  DMARC: ['Forged mail', 'A stricter policy is correct too.'],
  'MTA-STS': ['Encrypted delivery', 'Asks others to insist on TLS.'],
  'TLS-RPT': ['Encryption reports', 'Asks others to report failures.'],
  autoconfig: ['Mail programs', 'Lets them set themselves up.'],
};
/** @type {Record<string, [import('../lib/ui.js').Tone, string]>} */
const STATES = {
  ok: ['ok', 'Correct'],
  shared: ['warn', 'Not the only one'],
  missing: ['warn', 'Missing'],
  wrong: ['bad', 'Wrong'],
  optional: ['plain', 'Optional'],
  unknown: ['info', 'Not known'],
  skipped: ['plain', 'Not checked'],
};

/** A correct record has a reason if further MX hosts stand beside it. @param {DnsRecord} record */
function isShared({ status, reason }) {
  return status === 'ok' && Boolean(reason);
}

/** @param {DnsRecord} record */
function recordItem(record) {
  const { name, type, value, note, status, reason, published } = record;
  const [tone, label] = STATES[isShared(record) ? 'shared' : status ?? ''] ?? ['plain', 'Checking…'];
  // Where the record is simply absent, the badge says all.
  const remark = isShared(record) || ['wrong', 'unknown'].includes(status ?? '') ? reason : value === null && status !== 'ok' && note;
  return h('li', { class: 'record' },
    h('code', { class: 'record-type' }, type),
    h('div', { class: 'record-data' },
      h('span', { class: 'muted' }, 'Name'),
      value === null ? h('code', {}, name) : [
        copyable(name, `the name ${name}`),
        h('span', { class: 'muted' }, 'Value'),
        h('span', { class: 'record-value' }, copyable(value, `the value of ${type} ${name}`)),
      ],
      published && published !== value && [h('span', { class: 'muted' }, 'Found'), h('span', { class: 'record-found' }, text(published))],
      remark && h('p', { class: `record-remark ${value === null ? 'plain' : tone}` }, text(sentence(remark)))),
    badge(tone, value === null && tone === 'plain' ? 'Left out' : label));
}

/** @param {DnsRecord[]} records @param {() => unknown} again */
function verdict(records, again) {
  /** @param {...string} states */
  const having = (...states) => records.filter((r) => states.includes(r.status ?? '')).length;
  const [faults, unknown, optional] = [having('missing', 'wrong'), having('unknown'), having('optional')];
  /** @type {[boolean, 'ok' | 'warn' | 'info', string, string][]} */
  const cases = [
    [records.every((r) => !r.status), 'info', 'Checking DNS…', 'These records belong at the domain’s DNS provider.'],
    [faults > 0, 'warn', `${count(faults, 'record needs', 'records need')} attention`,
      'Copy name and value to the domain’s DNS provider. A change can take an hour.'],
    [records.some(isShared), 'warn', 'Mail may also go to another server', 'Remove the other MX records, unless they are meant as a backup.'],
    [unknown > 0, 'info', `${count(unknown, 'record')} could not be checked`, 'The reason stands with each of them.'],
    [true, 'ok', 'Everything that mail needs is in DNS',
      optional ? `${count(optional, 'optional record is', 'optional records are')} not published.` : 'All records are correct.'],
  ];
  const [, tone, title, advice] = cases.find(([holds]) => holds) ?? cases[0];
  return h('div', { class: `verdict ${tone}` }, icon(tone), h('div', {}, h('h2', {}, title), muted(advice)),
    button('Check again', again, { icon: 'refresh', reads: true }));
}

/** @param {string} purpose @param {DnsRecord[]} records */
function purposeGroup(purpose, records) {
  const [title, why] = PURPOSES[purpose] ?? [purpose, ''];
  return h('div', { class: 'purpose' },
    h('div', {}, h('h3', {}, title, /^[A-Z]/.test(purpose) && h('span', { class: 'muted' }, ` ${purpose}`)), muted(why)),
    h('ul', {}, records.map(recordItem)));
}

/** @param {string} domain */
export function dnsRecords(domain) {
  // The records appear at once. The check, which waits for DNS, follows.
  let check = false;
  const status = h('span', { class: 'hidden', role: 'status' });
  const element = live(async () => {
    /** @type {DnsRecord[]} */
    const all = await api.all(path`/domains/${domain}/dns`, { check });
    if (!check) setTimeout(element.reload);
    check = true;
    const records = all.filter((r) => r.value !== null || r.purpose !== 'autoconfig');
    const head = verdict(records, element.reload);
    const words = head.querySelector('h2')?.textContent ?? '';
    if (status.textContent !== words) status.textContent = words;
    return card({}, head, h('div', {}, [...new Set(records.map((r) => r.purpose))].map((p) => purposeGroup(p, records.filter((r) => r.purpose === p)))));
  }, { every: CHECK_EVERY_S });
  return [element, status];
}
