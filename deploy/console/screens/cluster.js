// The cluster: its health, its nodes and other processes, the last hour, what moves, its archive and its certificates.
import { errorText, messageOf } from '../lib/actions.js';
import { api } from '../lib/api.js';
import { fill, h, text } from '../lib/dom.js';
import { ago, bytes, dateTime, number } from '../lib/format.js';
import { failure, live } from '../lib/live.js';
import { plot } from '../lib/plot.js';
import { inEnglish, said } from '../lib/server_texts.js';
import { me } from '../lib/session.js';
import { table } from '../lib/table.js';
import { locale, t } from '../lib/texts.js';
import { badge, card, columns, facts, figureIn, muted, notice, page, stats, when } from '../lib/ui.js';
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
const more = (all, shown) => all > shown && muted(t('common.more', { count: all - shown }));

/** @param {Cluster} cluster */
function summary({ map, nodes }) {
  const versions = [...new Set(nodes.map(({ version }) => version).filter(Boolean))];
  const zones = new Set(nodes.map(({ zone }) => zone).filter(Boolean)).size;
  const copies = Math.min(map.replicas, nodes.length);
  const size = nodes.length === 1 ? t('cluster.one_server') : t(zones > 1 ? 'cluster.nodes_in_zones' : 'count.nodes', { count: nodes.length, zones });
  const upgrade = versions.some((version) => version !== me.version) && t('cluster.versions', { versions: new Intl.ListFormat(locale).format(versions) });
  return [size, copies > 1 && t('cluster.copies_each', { count: copies }), upgrade].filter(Boolean).join(' · ');
}

/** @param {Cluster} cluster @param {Health} health */
function figures({ map, nodes, unsettled }, { last_backup: backup }) {
  const up = nodes.filter(isUp).length;
  const whole = nodes.length > 1 ? t('cluster.all_replicas') : t('cluster.one_copy');
  const reported = nodes.filter(({ used }) => used !== null);
  const capacity = sum(reported.map((node) => node.capacity));
  /** @param {number} n @param {number} all */
  const of = (n, all) => figureIn(t('cluster.part', { part: number(n), all: number(all) }));
  return stats([
    { label: t('cluster.nodes_up'), value: of(up, nodes.length),
      note: up === nodes.length ? t('cluster.all_answer') : t('cluster.nodes_missing', { count: nodes.length - up }) },
    { label: t('cluster.shards_serving'), value: of(map.led, map.shards),
      note: unsettled.length ? t('cluster.unsettled_count', { count: unsettled.length }) : whole },
    { label: t('cluster.used'), value: reported.length ? bytes(sum(reported.map(({ used }) => used ?? 0))) : '–',
      note: capacity > 0 && t('common.of_limit', { limit: bytes(capacity) }) },
    { label: t('cluster.backup'), value: backup ? figureIn(ago(backup)) : '–',
      note: backup ? dateTime(backup) : t('cluster.no_backup') },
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
    card({ title: t('cluster.mail'), lead: t('cluster.mail_lead') }, plot({
      name: t('cluster.mail_plot'), kind: 'bars', times, format: number,
      series: [mail(t('cluster.delivered'), 'delivered', 'first'), mail(t('cluster.sent'), 'sent', 'second')],
    })),
    card({ title: t('cluster.latency'), lead: t('cluster.latency_lead') }, plot({
      name: t('cluster.latency_plot'), kind: 'lines', times, format: latency,
      series: [delay(t('cluster.writes_p99'), 'write', 'p99', 'first'), delay(t('cluster.writes_median'), 'write', 'p50', 'faint'),
        delay(t('cluster.reads_p99'), 'read', 'p99', 'second')],
    })));
}

/** @param {Cluster} cluster */
function unsettledCard({ unsettled }) {
  /** @type {import('../lib/table.js').Column<Cluster['unsettled'][0]>[]} */
  const replicas = [
    { title: t('cluster.replicas_up'), cell: (s) => s.planned.length > 0 && t('cluster.part', { part: s.planned.length - s.absent.length, all: s.planned.length }) },
    { title: t('cluster.missing'), cell: (s) => s.absent.map((node) => t('common.node', { node })).join(', ') },
  ];
  return unsettled.length > 0 && card({ title: t('cluster.unsettled'), lead: t('cluster.unsettled_lead') },
    table([
      { title: t('cluster.shard'), cell: (s) => shardName(s.shard) },
      { title: t('common.state'), cell: (s) => (s.leader === 0 ? badge('bad', t('cluster.no_leader')) : badge('warn', t('cluster.degraded'))) },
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
    if (from === null || to === null) return from === null ? t('cluster.move_to', { to }) : t('cluster.move_from', { from });
    return t('cluster.move_between', { from, to });
  }
  return card({ title: t('common.moves'), lead: t('cluster.moves_lead') },
    moves.length > 0 && table([
      { title: t('cluster.shard'), cell: (m) => shardName(m.shard) },
      { title: t('cluster.what'), cell: (m) => (m.what === 'leader' ? t('cluster.its_leader') : t('cluster.a_replica', { size: bytes(m.bytes) })) },
      { title: t('cluster.where'), cell: way },
      { title: t('cluster.why'), cell: (m) => said(m.why) },
      { title: t('common.state'), cell: (m) => (m.state === 'begun' ? badge('info', t('cluster.under_way')) : badge('plain', t('cluster.planned'))) },
    ], moves.slice(0, ROWS_MAX)),
    more(balance.pending, Math.min(moves.length, ROWS_MAX)),
    obstacles.length > 0 && notice('info', obstacles.slice(0, 3).map(({ node, shard, why }) =>
      h('p', {}, node !== null && [t('common.node', { node }), ': '], node === null && shard !== null && `${shardName(shard)}: `, said(why)))));
}

async function certificates() {
  /** @type {{name: string, certificate: string, expires: number | null, error: string | null}[]} */
  const all = await api.all('/certificates', { limit: 1000 });
  if (all.length === 0) return muted(t('cluster.no_acme'));
  const soon = Date.now() / 1000 + SOON_S;
  const sorted = all.sort((a, b) => (a.expires ?? 0) - (b.expires ?? 0));
  const valid = sorted.filter((c) => c.certificate === 'valid');
  const troubled = sorted.filter((c) => c.certificate !== 'valid' || c.error || (c.expires ?? 0) < soon);
  /** @param {typeof all[0]} c */
  function state(c) {
    if (c.certificate === 'valid') return badge('warn', t('cluster.renewal_due'));
    return c.certificate === 'expired' ? badge('bad', t('common.expired')) : badge(c.error ? 'bad' : 'info', t('cluster.not_issued'));
  }
  return [
    facts([[t('cluster.valid'), t('cluster.valid_names', { valid: number(valid.length), count: all.length })],
      valid.length > 0 && [t('cluster.next_expiry'), [text(valid[0].name), ', ', when(valid[0].expires ?? 0)]]]),
    troubled.length > 0 && table([
      { title: t('common.name'), cell: (c) => text(c.name) },
      { title: t('common.state'), cell: state },
      { title: t('common.expires'), cell: (c) => c.expires !== null && when(c.expires) },
      { title: t('cluster.last_error'), cell: (c) => c.error && inEnglish(c.error) },
    ], troubled.slice(0, ROWS_MAX)),
    more(troubled.length, ROWS_MAX),
  ];
}

async function archive() {
  const status = await api.get('/archive', { quick: true }, WAIT_MS);
  if (!status.configured && status.packs === 0) return muted(t('cluster.archive_off'));
  function copies() {
    if (status.lost > 0) return badge('bad', t('cluster.packs_lost', { count: status.lost }));
    return status.single > 0 ? badge('warn', t('cluster.packs_single', { count: status.single })) : t('cluster.two_copies');
  }
  return [
    status.recalled && notice('info', t('cluster.recalled')),
    facts([
      [t('cluster.archived'), t('cluster.attachments', { count: status.messages })],
      [t('cluster.in_bucket'), t('cluster.packs', { size: bytes(status.bytes), count: status.packs })],
      status.messages > 0 && [t('cluster.copies'), copies()],
      status.dead > 0 && [t('cluster.to_delete'), t('cluster.packs', { size: bytes(status.dead_bytes), count: status.dead })],
    ]),
  ];
}

/** @param {Cluster} cluster @param {Health} health */
function details(cluster, health) {
  return [
    !cluster.directoryLed && notice('info', t('cluster.no_majority')),
    cluster.missing.length > 0 && notice('info', t('cluster.figures_missing'), ' ', errorText(cluster.missing[0])),
    figures(cluster, health),
    card({ title: t('cluster.nodes'), actions: cluster.nodes.length > 1 && cluster.directoryLed && drawKey(cluster.nodes) }, drawNodes(cluster.nodes)),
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
      else if (!acme.hasChildNodes()) fill(acme, card({ title: t('cluster.certificates') }, live(certificates)));
      // The archive's totals need all shards.
      if (cluster.map.led < cluster.map.shards || cluster.map.restoring) fill(packs);
      else if (!packs.hasChildNodes()) fill(packs, card({ title: t('cluster.archive') }, live(archive, { every: ARCHIVE_REFRESH_S })));
      return details(cluster, health);
    }, (error) => [failure(error, body.reload), drawProcesses(health)]);
    return [drawFindings(health), ...rest];
  }

  /** @param {unknown} error */
  function unanswered(error) {
    answered = 0;
    say('bad', t('cluster.no_answer'));
    fill(packs);
    fill(acme);
    return failure(t('cluster.health_unknown', { error: messageOf(error) }), body.reload);
  }

  /** @type {import('../lib/live.js').Live} */
  const body = live(() => api.get('/health', {}, WAIT_MS).then(draw).catch(unanswered), { every: REFRESH_S });
  // The page is not refreshed while it is hidden or in use, and an old verdict must not pass for the present one.
  const watch = setInterval(() => {
    if (!body.isConnected) clearInterval(watch);
    else if (answered > 0 && Date.now() - answered > STALE_MS) say('plain', t('cluster.stale'));
  }, 500);
  return page({ title: t('nav.cluster'), lead, actions: state }, body, acme, packs);
}
