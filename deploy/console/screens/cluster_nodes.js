// Draws the nodes by zone. Each is a pillar box that fills up, beside a square for each of its replicas.
import { button } from '../lib/actions.js';
import { dialog } from '../lib/dialog.js';
import { h, svg, text } from '../lib/dom.js';
import { bytes, number, percentage } from '../lib/format.js';
import { rich, t } from '../lib/texts.js';
import { badge, facts, row } from '../lib/ui.js';
import { isUp } from './cluster_model.js';

/** @typedef {import('./cluster_model.js').ClusterNode} ClusterNode */

const LARGE_NODES_MAX = 9;
const SQUARES_MAX = 160;
const FULL = t('node.refuses');
const BODY = 'M5 15h30v41h-30z';
const FRAME = 'M4.5 9C7 3.5 13 1 20 1s13 2.5 15.5 8H36a2.25 2.25 0 0 1 0 4.5H4A2.25 2.25 0 0 1 4 9zM4 57.5h32a2 2 0 0 1 2 2V62H2v-2.5a2 2 0 0 1 2-2z';

/** @param {ClusterNode} node */
const partOf = ({ used, capacity }) => (used !== null && capacity > 0 ? Math.min(used / capacity, 1) : null);

/** @param {ClusterNode} node */
function percent(node) {
  const part = partOf(node);
  if (part === null) return '–';
  return part > 0 && part < 0.005 ? `<${percentage(0.01)}` : percentage(part);
}

/** @param {ClusterNode} node */
const toneOf = (node) => node.flags.find(([tone]) => tone !== 'info')?.[0] ?? 'info';

/** @param {ClusterNode} node */
function pillar(node) {
  const part = partOf(node);
  const height = part === null ? 0 : Math.max(part * 41, 1.5);
  return svg('svg', { class: `pillar ${toneOf(node)} ${isUp(node) ? '' : 'absent'}`, viewBox: '0 0 40 62', 'aria-hidden': 'true' },
    svg('path', { class: 'pillar-body', d: BODY }),
    svg('rect', { class: 'pillar-fill', x: 5, y: 56 - height, width: 30, height }),
    svg('path', { class: 'pillar-frame', d: FRAME }),
    svg('rect', { class: 'pillar-slot', x: 12, y: 20, width: 16, height: 3, rx: 1.5 }));
}

/** @param {ClusterNode} node */
function squares({ id, shards, moves }) {
  const kinds = new Map(shards.map(({ shard, leader }) => [shard, leader === id ? 'leader' : 'replica']));
  for (const { shard, to } of moves) kinds.set(shard, to === id ? 'arriving' : 'leaving');
  if (kinds.size === 0 || kinds.size > SQUARES_MAX) return null;
  return h('div', { class: 'squares', 'aria-hidden': 'true' },
    [...kinds].sort(([a], [b]) => a - b).map(([shard, kind]) => h('i', { class: kind, title: `${shardName(shard)}: ${t(`node.mark.${kind}`)}` })));
}

/** @param {number} shard */
export const shardName = (shard) => (shard === 0 ? t('node.directory') : t('node.shard', { shard }));

/** @param {ClusterNode} node */
function movesOf({ id, moves }) {
  const arriving = moves.filter(({ to }) => to === id).length;
  return { arriving, leaving: moves.length - arriving };
}

/** @param {ClusterNode} node */
function movesInWords(node) {
  const { arriving, leaving } = movesOf(node);
  return [arriving > 0 && t('node.arriving', { count: arriving }), leaving > 0 && t('node.leaving', { count: leaving })].filter(Boolean).join(', ');
}

/** @param {ClusterNode} node */
const useInWords = ({ used, capacity }) => (used === null ? t('node.size_unknown') : t('cluster.part', { part: bytes(used), all: bytes(capacity) }));

/** @param {ClusterNode} node */
const badges = ({ flags }) => flags.map(([tone, label]) => badge(tone, label));

/** @param {ClusterNode} node */
function largeNode(node) {
  return h('li', { class: 'node' },
    pillar(node),
    h('div', { class: 'node-words' },
      h('p', { class: 'node-name' }, h('strong', {}, t('common.node', { node: node.id })), badges(node)),
      node.name && h('p', { class: 'node-host' }, text(node.name)),
      node.host && h('p', { class: 'muted node-host' }, rich('node.on_host', { host: text(node.host) })),
      h('p', {}, partOf(node) !== null && h('strong', { class: 'node-percent' }, percent(node), ' '), h('span', { class: 'muted node-use' }, useInWords(node))),
      node.full && h('p', { class: 'node-full bad' }, FULL)),
    node.replicas > 0 && h('div', { class: 'node-shards' },
      squares(node),
      h('p', { class: 'muted' }, [t('node.leads_shards', { leads: number(node.leads), count: node.replicas }), movesInWords(node)].filter(Boolean).join(' · '))));
}

/** @param {ClusterNode} node */
function showNode(node) {
  dialog(t('common.node', { node: node.id }), (close) => [
    facts([
      [t('common.state'), node.flags.length ? row(badges(node)) : badge('ok', t('common.up'))],
      node.name !== '' && [t('common.name'), text(node.name)],
      node.host !== '' && [t('node.machine'), text(node.host)],
      node.zone !== '' && [t('node.zone'), text(node.zone)],
      node.version !== '' && [t('common.version'), text(node.version)],
      [t('node.storage'), [useInWords(node), node.full && `. ${FULL}`]],
      [t('node.leads'), t('node.shards', { leads: number(node.leads), count: node.replicas })],
      node.requests !== null && [t('node.requests'), t('node.per_minute', { number: number(node.requests) })],
      node.moves.length > 0 && [t('common.moves'), movesInWords(node)],
    ]),
    squares(node),
    row(button(t('common.close'), close, { reads: true })),
  ]);
}

/** By its `name` it keeps the focus when the screen is refreshed. @param {ClusterNode} node */
function smallNode(node) {
  const { arriving, leaving } = movesOf(node);
  const [flag] = node.flags;
  return h('li', {}, h('button', { type: 'button', class: `node-small ${flag?.[0] ?? ''}`, name: `node-${node.id}`, title: node.name, onclick: () => showNode(node) },
    pillar(node),
    h('strong', {}, h('span', { class: 'hidden' }, t('node.before_number'), ' '), node.id),
    h('span', { class: 'node-notes' },
      h('span', {}, flag ? flag[1].replace(/ [+-].*/, '') : percent(node)),
      h('span', {}, h('i', { class: 'leader' }), h('span', { class: 'hidden' }, t('node.before_leads'), ' '), number(node.leads)),
      node.moves.length > 0 && h('span', { class: 'node-moves', title: movesInWords(node) },
        h('span', { 'aria-hidden': 'true' }, arriving >= leaving ? '↓' : '↑'), h('span', { class: 'hidden' }, movesInWords(node))))));
}

/** @param {ClusterNode[]} nodes */
export function drawNodes(nodes) {
  const large = nodes.length <= LARGE_NODES_MAX;
  const zones = [...new Set(nodes.map(({ zone }) => zone))];
  return h('div', { class: 'zones' }, zones.map((zone) => {
    const own = nodes.filter((node) => node.zone === zone);
    return h('div', { class: 'zone' },
      (zone || zones.length > 1) && h('h3', {}, zone ? text(zone) : t('node.no_zone'),
        own.length > 1 && h('span', { class: 'muted' }, t('count.nodes', { count: own.length }))),
      h('ul', { class: large ? 'nodes' : 'nodes small' }, own.map(large ? largeNode : smallNode)));
  }));
}

/** What the marks mean. @param {ClusterNode[]} nodes */
export function drawKey(nodes) {
  const moving = nodes.some(({ moves }) => moves.length > 0);
  const entries = nodes.length <= LARGE_NODES_MAX
    ? ['leader', 'replica', ...(moving ? ['arriving', 'leaving'] : [])].map((kind) => [h('i', { class: kind }), t(`node.mark.${kind}`)])
    : [[h('i', { class: 'leader' }), t('node.shards_led')], ...(moving ? [['↓ ', t('node.mark.arriving')], ['↑ ', t('node.mark.leaving')]] : [])];
  return h('p', { class: 'key', 'aria-hidden': 'true' }, entries.map((entry) => h('span', {}, entry)));
}
