// A domain's DNS records, each with what DNS answers now.
import { button, copyable } from '../lib/actions.js';
import { api, path } from '../lib/api.js';
import { h, verbatim } from '../lib/dom.js';
import { icon } from '../lib/icons.js';
import { live } from '../lib/live.js';
import { said } from '../lib/server_texts.js';
import { t } from '../lib/texts.js';
import { badge, card, muted } from '../lib/ui.js';

/** @typedef {import('../lib/server_texts.js').Coded} Coded */
/** @typedef {{purpose: string, name: string, type: string, value: string | null, note: string | null, status?: string, reason?: string,
 * note_coded?: Coded, reason_coded?: Coded,
 *   published?: string}} DnsRecord */

const CHECK_EVERY_S = 30;
/** @type {Record<string, [title: string, why: string]>} */
const PURPOSES = {
  claim: [t('dns.claim'), t('dns.claim_why')],
  address: [t('dns.address'), t('dns.address_why')],
  MX: [t('dns.mx'), t('dns.mx_why')],
  SPF: [t('dns.spf'), t('dns.spf_why')],
  DKIM: [t('dns.dkim'), t('dns.dkim_why')],
  DMARC: [t('dns.dmarc'), t('dns.dmarc_why')],
  'MTA-STS': [t('dns.sts'), t('dns.sts_why')],
  'TLS-RPT': [t('dns.tlsrpt'), t('dns.tlsrpt_why')],
  autoconfig: [t('common.mail_programs'), t('dns.autoconfig_why')],
};
/** @type {Record<string, [import('../lib/ui.js').Tone, string]>} */
const STATES = {
  ok: ['ok', t('dns.correct')],
  shared: ['warn', t('dns.shared')],
  missing: ['warn', t('dns.missing')],
  wrong: ['bad', t('dns.wrong')],
  optional: ['plain', t('dns.optional')],
  unknown: ['info', t('dns.unknown')],
  skipped: ['plain', t('dns.skipped')],
};

/** A correct record has a reason if further MX hosts stand beside it. @param {DnsRecord} record */
function isShared({ status, reason }) {
  return status === 'ok' && Boolean(reason);
}

/** @param {DnsRecord} record */
function recordItem(record) {
  const { name, type, value, note, status, reason, published } = record;
  const [tone, label] = STATES[isShared(record) ? 'shared' : status ?? ''] ?? ['plain', t('dns.checking')];
  // Where the record is simply absent, the badge says all.
  const hasReason = isShared(record) || ['wrong', 'unknown'].includes(status ?? '');
  const remark = hasReason ? reason : value === null && status !== 'ok' && note;
  return h('li', { class: 'record' },
    h('code', { class: 'record-type' }, type),
    h('div', { class: 'record-data' },
      h('span', { class: 'muted' }, t('common.name')),
      value === null ? h('code', {}, name) : [
        copyable(name, t('dns.copy_name', { name })),
        h('span', { class: 'muted' }, t('common.value')),
        h('span', { class: 'record-value' }, copyable(value, t('dns.copy_value', { type, name }))),
      ],
      published && published !== value && [h('span', { class: 'muted' }, t('dns.found')), h('span', { class: 'record-found' }, verbatim(published))],
      remark && h('p', { class: `record-remark ${value === null ? 'plain' : tone}` }, said(remark, hasReason ? record.reason_coded : record.note_coded))),
    badge(tone, value === null && tone === 'plain' ? t('dns.left_out') : label));
}

/** @param {DnsRecord[]} records @param {() => unknown} again */
function verdict(records, again) {
  /** @param {...string} states */
  const having = (...states) => records.filter((r) => states.includes(r.status ?? '')).length;
  const [faults, unknown, optional] = [having('missing', 'wrong'), having('unknown'), having('optional')];
  /** @type {[boolean, 'ok' | 'warn' | 'info', string, string][]} */
  const cases = [
    [records.every((r) => !r.status), 'info', t('dns.checking_all'), t('dns.checking_advice')],
    [faults > 0, 'warn', t('dns.faults', { count: faults }), t('dns.faults_advice')],
    [records.some(isShared), 'warn', t('dns.other_server'), t('dns.other_server_advice')],
    [unknown > 0, 'info', t('dns.unchecked', { count: unknown }), t('dns.unchecked_advice')],
    [true, 'ok', t('dns.complete'),
      optional ? t('dns.unpublished', { count: optional }) : t('dns.all_correct')],
  ];
  const [, tone, title, advice] = cases.find(([holds]) => holds) ?? cases[0];
  return h('div', { class: `verdict ${tone}` }, icon(tone), h('div', {}, h('h2', {}, title), muted(advice)),
    button(t('dns.check_again'), again, { icon: 'refresh', reads: true }));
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
