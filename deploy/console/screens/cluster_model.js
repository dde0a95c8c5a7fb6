// Reads what the API knows of the cluster, and puts it together for each node and each shard.
import { api } from '../lib/api.js';
import { t } from '../lib/texts.js';

/** @typedef {import('../lib/ui.js').Tone} Tone */
/** @typedef {{shard: number, what: 'leader' | 'replica', from: number | null, to: number | null, bytes: number, state: string, why: string}} Move */
/** @typedef {{shard: number, leader: number, planned: number[]}} Shard */
/**
 * @typedef {object} ClusterNode
 * @property {number} id
 * @property {string} zone may be empty
 * @property {string} name its host name, which in Kubernetes is its pod's; or else its address. May be empty
 * @property {string} host the machine; empty if that is its name
 * @property {string} version may be empty
 * @property {boolean} full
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

export const WAIT_MS = 20000;
const OPTIONAL_WAIT_MS = 8000;
const ABSENT = ['down', 'away', 'removed'];
/** @type {Record<string, [Tone, string]>} */
const FLAGS = {
  down: ['bad', t('common.down')], away: ['bad', t('node.away')], draining: ['info', t('node.draining')], waiting: ['info', t('node.not_joined')],
  damaged: ['bad', t('node.damaged')], disputed: ['bad', t('node.disputed')], rebuilding: ['warn', t('node.rebuilding')], repairing: ['warn', t('node.repairing')],
};

/** @param {any} row of /cluster @returns {[Tone, string][]} */
function flagsOf(row) {
  /** @type {([Tone, string] | false | undefined)[]} */
  const flags = [
    FLAGS[row.state], FLAGS[row.damage],
    Boolean(row.disk) && ['bad', t('node.full')],
    Boolean(row.clock) && ['warn', t('node.clock', { offset: row.clock })],
  ];
  const order = ['bad', 'warn', 'info'];
  return flags.flatMap((flag) => (flag ? [flag] : [])).sort(([a], [b]) => order.indexOf(a) - order.indexOf(b));
}

/** @param {any} row of /cluster @param {any} process of /health @param {any} load of /balance @param {Shard[]} shards @param {Move[]} moves @returns {ClusterNode} */
function nodeOf(row, process, load, shards, moves) {
  const id = row.node;
  const own = shards.filter(({ planned }) => planned.includes(id));
  const name = process?.name || (row.rpc || row.peer || '').replace(/^.*\/\//, '');
  return {
    id,
    zone: process?.zone ?? '',
    name,
    host: process?.host && process.host !== name ? process.host : '',
    version: process?.version ?? '',
    full: Boolean(row.disk) && !ABSENT.includes(row.state),
    state: row.state,
    flags: flagsOf(row),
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

/**
 * Only /cluster must answer, and nothing else is asked while the directory has no leader. `missing` has the errors of the rest.
 * @param {import('./cluster_health.js').Health} health
 */
export async function readCluster({ processes }) {
  const map = await api.get('/cluster', { shards: true }, WAIT_MS);
  const directoryLed = map.leaders[0].leader !== 0;
  /** @type {unknown[]} */
  const missing = [];
  /** @param {(route: string, query: {}, waitMs: number) => Promise<any>} read @param {string} route */
  const optional = (read, route, query = {}) => (directoryLed ? read(route, query, OPTIONAL_WAIT_MS).catch((error) => {
    missing.push(error);
    return null;
  }) : null);
  const single = map.nodes.length === 0;
  const [history, status, balance, plans] = await Promise.all([
    optional(api.get, '/cluster/history'),
    single ? optional(api.get, '/status') : null,
    single ? null : optional(api.get, '/balance'),
    single ? null : optional(api.all, '/shards', { limit: 1000 }),
  ]);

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
  const nodes = rows.filter(({ state }) => state !== 'removed').map((row) => nodeOf(row, find(processes, row.node), find(loads, row.node), shards, moves));
  /** @type {Record<string, number>[]} */
  const samples = history?.samples ?? [];
  return { map, directoryLed, balance, nodes, shards, moves, samples, unsettled: unsettledOf(shards, rows), missing };
}

/** @param {ClusterNode} node */
export const isUp = (node) => node.state === 'member' || node.state === 'draining';
