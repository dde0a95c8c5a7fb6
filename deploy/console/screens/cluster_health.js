// Shows what /health says: the verdict, the findings, and the processes beside the storage nodes. It evaluates nothing itself.
import { copyable } from '../lib/actions.js';
import { h, text } from '../lib/dom.js';
import { number, sentence } from '../lib/format.js';
import { table } from '../lib/table.js';
import { badge, card, muted } from '../lib/ui.js';

/** @typedef {import('../lib/ui.js').Tone} Tone */
/** @typedef {{id: string, severity: string, summary: string, affected: string | null, action: string | null, command: string | null}} Finding */
/**
 * @typedef {{role: string, name: string | null, node: number | null, host: string | null, zone: string | null, version: string | null,
 *   up: boolean, address?: string | null}} Process
 */
/** @typedef {{status: string, findings: Finding[], processes: Process[], last_backup: number | null}} Health */

const PROCESSES_MAX = 50;
/** @type {Record<string, [Tone, string]>} */
const VERDICTS = { ok: ['ok', 'Healthy'], warning: ['warn', 'Needs attention'], critical: ['bad', 'Critical'] };
/** @type {Record<string, [Tone, string]>} */
const SEVERITIES = { critical: ['bad', 'Critical'], warning: ['warn', 'Warning'], note: ['info', 'Note'] };
/** @type {Record<string, string>} */
const ROLES = { frontend: 'Frontend', relay: 'Relay', api: 'API' };

/** @param {Health} health @returns {[Tone, string]} */
export const verdictOf = ({ status }) => VERDICTS[status] ?? ['plain', 'Unknown'];

/** Commands stand in backticks. @param {string} words */
const prose = (words) => h('span', {}, sentence(words).split(/`([^`]+)`/).map((part, i) => (i % 2 ? h('code', {}, text(part)) : text(part))));

/** @param {Finding} finding */
function drawFinding({ severity, summary, affected, action, command }) {
  const [tone, label] = SEVERITIES[severity] ?? ['plain', severity];
  /** @param {string} name @param {import('../lib/dom.js').Child} value */
  const line = (name, value) => h('div', {}, h('dt', {}, name), h('dd', {}, value));
  return h('li', { class: `finding ${tone}` },
    h('h3', {}, badge(tone, label), prose(summary)),
    h('dl', {},
      affected && line('Affected', prose(affected)),
      action && line('What to do', prose(action)),
      command && line('Command', copyable(command, command))));
}

/** @param {Health} health */
export function drawFindings({ findings }) {
  return findings.length > 0 && card({ title: 'Findings', lead: ['The worst first, as ', h('code', {}, 'pillarbox ctl health'), ' shows them'] },
    h('ul', { class: 'findings' }, findings.map(drawFinding)));
}

/** Those that are down come first. @param {Health} health */
export function drawProcesses({ processes }) {
  const order = Object.keys(ROLES);
  const shown = processes.filter(({ role }) => role !== 'storage')
    .sort((a, b) => Number(a.up) - Number(b.up) || order.indexOf(a.role) - order.indexOf(b.role) || (a.name ?? '').localeCompare(b.name ?? ''));
  return card({ title: 'Frontends, relays and API' },
    shown.length === 0 ? muted('None has reported.') : table([
      { title: 'Name', cell: (p) => p.name && text(p.name) },
      { title: 'Role', cell: (p) => ROLES[p.role] ?? text(p.role) },
      { title: 'State', cell: (p) => (p.up ? badge('ok', 'Up') : badge('bad', 'Down')) },
      { title: 'Version', cell: (p) => p.version && text(p.version) },
      { title: 'Address', cell: (p) => p.address && text(p.address) },
    ], shown.slice(0, PROCESSES_MAX)),
    shown.length > PROCESSES_MAX && muted(`And ${number(shown.length - PROCESSES_MAX)} more.`));
}
