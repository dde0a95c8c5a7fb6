// Reads what the API knows of the cluster, and puts it together for each node and each shard.
import { api } from '../lib/api.js';
import { count } from '../lib/format.js';

/** @typedef {import('../lib/ui.js').Tone} Tone */
/** @typedef {{shard: number, what: 'leader' | 'replica', from: number | null, to: number | null, bytes: number, state: string, why: string}} Move */
/** @typedef {{shard: number, leader: number, planned: number[]}} Shard */
/**
 * @typedef {object} ClusterNode
 * @property {number} id
 * @property {string} zone may be empty
 * @property {string} host or its address; may be empty
 * @property {string} state as `node list` has it
 * @property {[Tone, string][]} flags what is not as usual, the worst first
 * @property {number | null} used null if it has not reported
 * @property {number} capacity
 * @property {number} leads
 * @property {number} replicas
 * @property {number | null} requests a minute
 * @property {Shard[]} shards that are planned on it
 * @property {Move[]} moves from it and to it
 */
/** @typedef {Awaited<ReturnType<typeof readCluster>>} Cluster */

const NEARLY_FULL = 0.85;
const ABSENT = ['down', 'away', 'removed'];
/** @type {Record<string, [Tone, string]>} */
const FLAGS = {
  down: ['bad', 'Down'], away: ['bad', 'Away'], draining: ['info', 'Draining'], waiting: ['info', 'Not joined'],
  damaged: ['bad', 'Damaged'], disputed: ['bad', 'Disputed'], rebuilding: ['warn', 'Rebuilding'], repairing: ['warn', 'Repairing'],
};

/** @param {any} row of /cluster @param {number} part of its capacity that it uses @returns {[Tone, string][]} */
function flagsOf(row, part) {
  /** @type {([Tone, string] | false | undefined)[]} */
  const flags = [
    FLAGS[row.state], FLAGS[row.damage],
    row.disk ? ['bad', 'Full'] : part >= NEARLY_FULL && ['warn', 'Nearly full'],
    Boolean(row.clock) && ['warn', `Clock ${row.clock}`],
  ];
  const order = ['bad', 'warn', 'info'];
  return flags.flatMap((flag) => (flag ? [flag] : [])).sort(([a], [b]) => order.indexOf(a) - order.indexOf(b));
}

/** @param {any} row of /cluster @param {any} place of /nodes @param {any} load of /balance @param {Shard[]} shards @param {Move[]} moves @returns {ClusterNode} */
function nodeOf(row, place, load, shards, moves) {
  const id = row.node;
  const own = shards.filter(({ planned }) => planned.includes(id));
  return {
    id,
    zone: place?.zone ?? '',
    host: place?.host || (row.rpc || row.peer || '').replace(/^.*\/\//, ''),
    state: row.state,
    flags: flagsOf(row, load?.capacity_bytes ? load.used_bytes / load.capacity_bytes : 0),
    used: load?.used_bytes ?? null,
    capacity: load?.capacity_bytes ?? 0,
    leads: row.leads,
    replicas: Math.max(own.length, row.leads),
    requests: load?.requests_per_minute ?? null,
    shards: own,
    moves: moves.filter(({ from, to }) => from === id || to === id),
  };
}

/** The shards that lack a leader or a replica, the worst first. @param {Shard[]} shards @param {any[]} rows of /cluster */
function unsettledOf(shards, rows) {
  const absent = new Set(rows.filter(({ state }) => ABSENT.includes(state)).map(({ node }) => node));
  return shards.map((shard) => ({ ...shard, absent: shard.planned.filter((node) => absent.has(node)) }))
    .filter(({ leader, absent: { length } }) => leader === 0 || length > 0)
    .sort((a, b) => Number(b.leader === 0) - Number(a.leader === 0) || b.absent.length - a.absent.length);
}

/** Only /cluster must answer. During an outage the rest may not, and `missing` has its errors. */
export async function readCluster() {
  /** @type {unknown[]} */
  const missing = [];
  /** @param {Promise<any>} request */
  const optional = (request) => request.catch((error) => {
    missing.push(error);
    return null;
  });
  const [map, status] = await Promise.all([api.get('/cluster', { shards: true }), optional(api.get('/status'))]);
  const single = map.nodes.length === 0;
  const [places, balance, plans] = single ? [] : await Promise.all(
    [api.all('/nodes', { limit: 1000 }), api.get('/balance'), api.all('/shards', { limit: 1000 })].map(optional));

  /** @type {Map<number, number[]>} */
  const planned = new Map(plans?.map((/** @type {any} */ plan) => [plan.shard, plan.planned]));
  /** @type {Shard[]} */
  const shards = map.leaders.map((/** @type {any} */ { shard, leader }) => ({ shard, leader, planned: single ? [map.node] : planned.get(shard) ?? [] }));
  /** @type {Move[]} */
  const moves = balance?.moves ?? [];
  /** @type {any[]} */
  const rows = single ? [{ node: map.node, state: 'member', leads: map.led, disk: status?.full }] : map.nodes;
  const loads = single ? status && [{ node: map.node, used_bytes: status.used_bytes, capacity_bytes: status.map_bytes }] : balance?.nodes;
  /** @param {any[] | undefined} list @param {number} id */
  const find = (list, id) => list?.find(({ node }) => node === id);
  const nodes = rows.filter(({ state }) => state !== 'removed').map((row) => nodeOf(row, find(places, row.node), find(loads, row.node), shards, moves));
  return { map, status, balance, nodes, shards, moves, unsettled: unsettledOf(shards, rows), missing };
}

/** The state in two words, and a sentence for each thing that is wrong. @param {Cluster} cluster @returns {{tone: Tone, label: string, problems: string[]}} */
export function verdictOf({ map, nodes, balance }) {
  const leaderless = map.shards - map.led;
  const troubled = nodes.filter(({ flags }) => flags.some(([tone]) => tone !== 'info'));
  const problems = [
    map.restoring && 'A restore has not ended, so the cluster serves nobody.',
    leaderless > 0 && `${count(leaderless, 'shard has', 'shards have')} no leader, so some users cannot reach their mail.`,
    troubled.length > 0 && `${count(troubled.length, 'node needs', 'nodes need')} attention: ${troubled.slice(0, 4)
      .map(({ id, flags }) => `node ${id} (${flags[0][1].toLowerCase()})`).join(', ')}${troubled.length > 4 ? ' and others' : ''}.`,
  ].filter((problem) => problem !== false);
  if (map.restoring || leaderless > 0) return { tone: 'bad', label: 'Outage', problems };
  if (troubled.length > 0) return { tone: 'warn', label: 'Needs attention', problems };
  return balance?.pending > 0 ? { tone: 'info', label: 'Healthy, balancing', problems } : { tone: 'ok', label: 'Healthy', problems };
}

/** @param {ClusterNode} node */
export const isUp = (node) => node.state === 'member' || node.state === 'draining';
