// The cluster: its health, its nodes and other processes, the last hour, what moves, its archive and its certificates.
import { messageOf } from '../lib/actions.js';
import { api } from '../lib/api.js';
import { fill, h, text } from '../lib/dom.js';
import { bytes, count, dateTime, duration, number, sentence } from '../lib/format.js';
import { failure, live } from '../lib/live.js';
import { plot } from '../lib/plot.js';
import { me } from '../lib/session.js';
import { table } from '../lib/table.js';
import { badge, card, columns, facts, muted, notice, page, stats, when } from '../lib/ui.js';
import { drawFindings, drawProcesses, verdictOf } from './cluster_health.js';
import { isUp, readCluster, WAIT_MS } from './cluster_model.js';
import { drawKey, drawNodes, shardName } from './cluster_nodes.js';

/** @typedef {import('./cluster_model.js').Cluster} Cluster */
/** @typedef {import('./cluster_health.js').Health} Health */
/** @typedef {Record<string, number>} Sample of /cluster/history */

const REFRESH_S = 10;
const ARCHIVE_REFRESH_S = 60;
const STALE_MS = 30000;
const ROWS_MAX = 6;
const SOON_S = 14 * 86400;

/** @param {number[]} values */
const sum = (values) => values.reduce((a, b) => a + b, 0);

/** @param {number} ms */
const latency = (ms) => (ms >= 1000 ? `${number(ms / 1000, 1)}\u00a0s` : `${number(ms, ms < 1 ? 2 : Number(ms < 10))}\u00a0ms`);

/** @param {number} all @param {number} shown */
const more = (all, shown) => all > shown && muted(`And ${number(all - shown)} more.`);

/** @param {Cluster} cluster */
function summary({ map, nodes }) {
  const versions = [...new Set(nodes.map(({ version }) => version).filter(Boolean))];
  const zones = new Set(nodes.map(({ zone }) => zone).filter(Boolean)).size;
  const copies = Math.min(map.replicas, nodes.length);
  const size = nodes.length === 1 ? 'One server' : `${count(nodes.length, 'node')}${zones > 1 ? ` in ${zones} zones` : ''}`;
  const upgrade = versions.some((version) => version !== me.version) && `Storage runs ${versions.join(' and ')}`;
  return [size, copies > 1 && `${copies} copies of each message`, upgrade].filter(Boolean).join(' · ');
}

/** @param {number} time */
function ago(time) {
  const [n, unit] = duration(Math.max(Date.now() / 1000 - time, 0)).split(' ');
  return [n, h('span', { class: 'muted' }, ` ${unit} ago`)];
}

/** @param {Cluster} cluster @param {Health} health */
function figures({ map, nodes, unsettled }, { last_backup: backup }) {
  const up = nodes.filter(isUp).length;
  const whole = nodes.length > 1 ? 'All replicas up' : 'One copy of each';
  const reported = nodes.filter(({ used }) => used !== null);
  const capacity = sum(reported.map((node) => node.capacity));
  /** @param {number} n @param {number} all */
  const of = (n, all) => [number(n), h('span', { class: 'muted' }, ` of ${number(all)}`)];
  return stats([
    { label: 'Nodes up', value: of(up, nodes.length), note: up === nodes.length ? 'All answer' : `${number(nodes.length - up)} missing` },
    { label: 'Shards serving', value: of(map.led, map.shards), note: unsettled.length ? `${number(unsettled.length)} unsettled` : whole },
    { label: 'Storage used', value: reported.length ? bytes(sum(reported.map(({ used }) => used ?? 0))) : '–', note: capacity > 0 && `of ${bytes(capacity)}` },
    { label: 'Last backup', value: backup ? ago(backup) : '–', note: backup ? dateTime(backup) : 'None is known' },
  ]);
}

/** @param {Sample[]} samples */
function plots(samples) {
  const times = samples.map(({ time }) => time);
  /** @param {string} name @param {string} member @param {'first' | 'second'} colour */
  const mail = (name, member, colour) => ({ name, colour, values: samples.map((s) => s[member]), total: number(sum(samples.map((s) => s[member]))) });
  /** The legend has the median minute. @param {string} name @param {string} kind @param {string} level @param {'first' | 'second' | 'faint'} colour */
  function delay(name, kind, level, colour) {
    const values = samples.map((s) => (s[`${kind}s`] > 0 ? s[`${kind}_${level}_us`] / 1000 : null));
    const known = values.filter((value) => value !== null).sort((a, b) => a - b);
    return { name, colour, values, total: known.length ? latency(known[known.length >> 1]) : '–' };
  }
  return columns(
    card({ title: 'Mail', lead: 'Messages a minute, in the last hour' }, plot({
      name: 'Mail by minute', kind: 'bars', times, format: number, series: [mail('Delivered', 'delivered', 'first'), mail('Sent out', 'sent', 'second')],
    })),
    card({ title: 'Latency', lead: 'How long storage takes to answer' }, plot({
      name: 'Latency by minute', kind: 'lines', times, format: latency,
      series: [delay('Writes, p99', 'write', 'p99', 'first'), delay('Writes, median', 'write', 'p50', 'faint'), delay('Reads, p99', 'read', 'p99', 'second')],
    })));
}

/** @param {Cluster} cluster */
function unsettledCard({ unsettled }) {
  /** @type {import('../lib/table.js').Column<Cluster['unsettled'][0]>[]} */
  const replicas = [
    { title: 'Replicas up', cell: (s) => s.planned.length > 0 && `${s.planned.length - s.absent.length} of ${s.planned.length}` },
    { title: 'Missing', cell: (s) => s.absent.map((node) => `Node ${node}`).join(', ') },
  ];
  return unsettled.length > 0 && card({ title: 'Unsettled shards', lead: 'They lack a leader, or some of their replicas.' },
    table([
      { title: 'Shard', cell: (s) => shardName(s.shard) },
      { title: 'State', cell: (s) => (s.leader === 0 ? badge('bad', 'No leader') : badge('warn', 'Degraded')) },
      ...(unsettled.some(({ planned }) => planned.length > 0) ? replicas : []),
    ], unsettled.slice(0, ROWS_MAX)),
    more(unsettled.length, ROWS_MAX));
}

/** @param {Cluster} cluster */
function movesCard({ balance, moves }) {
  /** @type {{node: number | null, shard: number | null, why: string}[]} */
  const obstacles = balance?.obstacles ?? [];
  if (moves.length + obstacles.length === 0) return null;
  /** @param {import('./cluster_model.js').Move} move */
  function way({ from, to }) {
    if (from === null || to === null) return from === null ? `To node ${to}` : `Off node ${from}`;
    return `Node ${from} → ${to}`;
  }
  return card({ title: 'Moves', lead: 'The cluster evens itself out, while mail goes on.' },
    moves.length > 0 && table([
      { title: 'Shard', cell: (m) => shardName(m.shard) },
      { title: 'What', cell: (m) => (m.what === 'leader' ? 'Its leader' : `A replica, ${bytes(m.bytes)}`) },
      { title: 'Where', cell: way },
      { title: 'Why', cell: (m) => sentence(m.why) },
      { title: 'State', cell: (m) => (m.state === 'begun' ? badge('info', 'Under way') : badge('plain', 'Planned')) },
    ], moves.slice(0, ROWS_MAX)),
    more(balance.pending, Math.min(moves.length, ROWS_MAX)),
    obstacles.length > 0 && notice('info', obstacles.slice(0, 3).map(({ node, shard, why }) =>
      h('p', {}, node !== null && `Node ${node}: `, node === null && shard !== null && `${shardName(shard)}: `, sentence(why)))));
}

async function certificates() {
  /** @type {{name: string, certificate: string, expires: number | null, error: string | null}[]} */
  const all = await api.all('/certificates', { limit: 1000 });
  if (all.length === 0) return muted('No certificates come from ACME. Those from files are not listed here.');
  const soon = Date.now() / 1000 + SOON_S;
  const sorted = all.sort((a, b) => (a.expires ?? 0) - (b.expires ?? 0));
  const valid = sorted.filter((c) => c.certificate === 'valid');
  const troubled = sorted.filter((c) => c.certificate !== 'valid' || c.error || (c.expires ?? 0) < soon);
  /** @param {typeof all[0]} c */
  function state(c) {
    if (c.certificate === 'valid') return badge('warn', 'Renewal due');
    return c.certificate === 'expired' ? badge('bad', 'Expired') : badge(c.error ? 'bad' : 'info', 'Not issued');
  }
  return [
    facts([['Valid', `${number(valid.length)} of ${count(all.length, 'name')}`],
      valid.length > 0 && ['Next to expire', [text(valid[0].name), ', ', when(valid[0].expires ?? 0)]]]),
    troubled.length > 0 && table([
      { title: 'Name', cell: (c) => text(c.name) },
      { title: 'State', cell: state },
      { title: 'Expires', cell: (c) => c.expires !== null && when(c.expires) },
      { title: 'Last error', cell: (c) => c.error && text(c.error) },
    ], troubled.slice(0, ROWS_MAX)),
    more(troubled.length, ROWS_MAX),
  ];
}

async function archive() {
  const status = await api.get('/archive', { quick: true }, WAIT_MS);
  if (!status.configured && status.packs === 0) return muted('The archive is off, so all attachments lie on the nodes.');
  function copies() {
    if (status.lost > 0) return badge('bad', `${count(status.lost, 'pack')} lost`);
    return status.single > 0 ? badge('warn', `${count(status.single, 'pack')} with one copy`) : 'Two of each pack';
  }
  return [
    status.recalled && notice('info', 'All mail is recalled to the nodes, and nothing is archived.'),
    facts([
      ['Archived', `Attachments of ${count(status.messages, 'message')}`],
      ['In the bucket', `${bytes(status.bytes)} in ${count(status.packs, 'pack')}`],
      status.messages > 0 && ['Copies', copies()],
      status.dead > 0 && ['To be deleted', `${bytes(status.dead_bytes)} in ${count(status.dead, 'pack')}`],
    ]),
  ];
}

/** @param {Cluster} cluster @param {Health} health */
function details(cluster, health) {
  return [
    !cluster.directoryLed && notice('info', 'Without a majority this page shows only what the nodes that answer know, and your session counts as they last knew it. ',
      'The other screens and signing in do not work until the majority is back.'),
    cluster.missing.length > 0 && notice('info', 'Some figures are missing. ', text(messageOf(cluster.missing[0]))),
    figures(cluster, health),
    card({ title: 'Nodes', actions: cluster.nodes.length > 1 && cluster.directoryLed && drawKey(cluster.nodes) }, drawNodes(cluster.nodes)),
    drawProcesses(health),
    cluster.samples.length > 0 && plots(cluster.samples),
    unsettledCard(cluster),
    movesCard(cluster),
  ];
}

export default async function () {
  const lead = h('span', {}, '\u00a0');
  const state = h('span', { class: 'verdict', role: 'status' });
  const acme = h('div', {});
  const packs = h('div', {});
  let answered = 0;

  /** @param {import('../lib/ui.js').Tone} tone @param {string} label */
  function say(tone, label) {
    if (state.textContent !== label) fill(state, badge(tone, label));
  }

  /** @param {Health} health */
  async function draw(health) {
    answered = Date.now();
    say(...verdictOf(health));
    const rest = await readCluster(health).then((cluster) => {
      fill(lead, summary(cluster));
      if (!cluster.directoryLed) fill(acme);
      else if (!acme.hasChildNodes()) fill(acme, card({ title: 'Certificates' }, live(certificates)));
      // The archive's totals need all shards.
      if (cluster.map.led < cluster.map.shards || cluster.map.restoring) fill(packs);
      else if (!packs.hasChildNodes()) fill(packs, card({ title: 'Archive' }, live(archive, { every: ARCHIVE_REFRESH_S })));
      return details(cluster, health);
    }, (error) => [failure(error, body.reload), drawProcesses(health)]);
    return [drawFindings(health), ...rest];
  }

  /** @param {unknown} error */
  function unanswered(error) {
    answered = 0;
    say('bad', 'No answer');
    fill(packs);
    fill(acme);
    return failure(`Nothing is known of the cluster's health. ${messageOf(error)}`, body.reload);
  }

  /** @type {import('../lib/live.js').Live} */
  const body = live(() => api.get('/health', {}, WAIT_MS).then(draw).catch(unanswered), { every: REFRESH_S });
  // The page is not refreshed while it is hidden or in use, and an old verdict must not pass for the present one.
  const watch = setInterval(() => {
    if (!body.isConnected) clearInterval(watch);
    else if (answered > 0 && Date.now() - answered > STALE_MS) say('plain', 'Not up to date');
  }, 500);
  return page({ title: 'Cluster', lead, actions: state }, body, acme, packs);
}
