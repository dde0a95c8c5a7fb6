// What an operator sees of the cluster.
import assert from 'node:assert/strict';
import { Tab } from '../browser.js';

const ZONES = ['Frankfurt', 'Amsterdam', 'Paris'];
const MARKUP = '<img src=x onerror=alert(1)>';
const TIB = 2 ** 40;
const range = (n, first = 0) => Array.from({ length: n }, (_, i) => first + i);
/** From 0 to 1, and the same in each run. */
const noise = (n) => Math.abs(Math.sin(n * 12.9898) * 43758.5453) % 1;

function history(size) {
  const minute = Math.floor(Date.now() / 60000);
  return range(60).map((i) => {
    const busy = (1 + 0.35 * Math.sin(i / 9 - 2) + 0.2 * noise(i) + (i === 41 || i === 42 ? 0.5 : 0)) * (i === 59 ? 0.4 : 1);
    return {
      time: (minute - 59 + i) * 60, delivered: Math.round(310 * size * busy), sent: Math.round(70 * size * busy * (0.7 + noise(i + 99) / 2)), writes: 1000, reads: 9000,
      write_p50_us: 1500 + 300 * noise(i + 7), write_p99_us: 3600 + 1400 * busy + 900 * noise(i + 3), read_p50_us: 90, read_p99_us: 500 + 250 * noise(i + 5),
    };
  });
}

/** The API's answers for a busy cluster, which is more than one machine can run. With `down`, that node is. */
export function answersOf(size, { down = 0, moving = size > 3 } = {}) {
  const ids = range(size, 1);
  const plans = range(size === 3 ? 33 : size * 8).map((shard) => ({ shard, planned: range(3).map((k) => (shard + k) % size + 1) }));
  const leaders = plans.map(({ shard, planned }) => ({ shard, leader: planned.find((node) => node !== down) }));
  const leads = (node) => leaders.filter(({ leader }) => leader === node).length;
  const fill = (node) => (size === 3 ? 0.41 + noise(node) / 20 : 0.3 + noise(node) * 0.45) * (moving && node === size ? 0.1 : 1);
  const moves = range(moving ? 3 : 0, 1).map((n) => (
    { shard: n, what: 'replica', from: n + 1, to: size, bytes: 2 ** 35 + n * 2 ** 32, state: n < 3 ? 'begun' : 'planned', why: 'one node is fuller than the other' }));
  const version = '0.1.0';
  const rows = ids.map((node) => ({ node, state: node === down ? 'down' : 'member', leads: leads(node), rpc: `tcp://10.0.0.${node}:7001` }));
  return {
    '/cluster': { node: 1, shards: plans.length, led: plans.length, replicas: 3, restoring: false, nodes: rows, leaders },
    '/health': {
      status: down ? 'warning' : 'ok', majority: true, last_backup: Math.round(Date.now() / 1000) - 5 * 3600,
      findings: down ? [{ id: 'down', severity: 'warning', summary: `node ${down} is down: ${MARKUP}`, affected: MARKUP, action: MARKUP, command: MARKUP }] : [],
      processes: [
        ...ids.map((node) => (
          { role: 'storage', name: `pillarbox-storage-${node - 1}`, node, zone: ZONES[(node - 1) % 3], host: `store-${node}.example.net`, version, up: node !== down })),
        ...['api', 'relay', 'frontend'].flatMap((role) => ['x7k2p', 'b9qzd'].map((pod) => ({ role, name: `pillarbox-${role}-6d5f8c7b94-${pod}`, version, up: true }))),
      ],
    },
    '/shards': { items: plans },
    '/balance': {
      pending: moves.length, moves, obstacles: [],
      nodes: ids.map((node) => ({
        node, used_bytes: node === down ? null : fill(node) * 4 * TIB, capacity_bytes: node === down ? null : 4 * TIB, requests_per_minute: 52000,
      })),
    },
    '/cluster/history': { samples: history(size) },
    '/archive': { configured: true, recalled: false, messages: 4100000, bytes: 6 * TIB, packs: 130000, single: down, lost: 0, dead: 9, dead_bytes: 2 ** 28 },
    '/certificates': {
      items: range(12).map((n) => ({ name: `mail.customer${n}.example`, certificate: 'valid', expires: Date.now() / 1000 + (34 + n) * 86400, error: null })),
    },
  };
}

/** Shows such a cluster. Each member of its answers must be one that the API describes. */
export async function pretend(tab, size, options) {
  const { paths, components } = await (await fetch(`${tab.url}/v1/openapi.json`)).json();
  const expanded = (part) => JSON.stringify(part).replace(/schemas\/(\w+)/g, (_, name) => expanded(components.schemas[name]));
  await tab.page.unrouteAll();
  for (const [route, json] of Object.entries(answersOf(size, options))) {
    const described = expanded(paths[`/v1${route}`].get.responses);
    JSON.stringify(json, (member, value) => {
      assert.ok(/^\d*$/.test(member) || described.includes(`"${member}"`), `${route} has no ${member}`);
      return value;
    });
    await tab.page.route((url) => url.pathname === `/v1${route}`, (request) => request.fulfill({ json }));
  }
  await tab.reload();
}

const VERDICTS = { ok: /^Healthy$/, warning: /^Needs attention$/, critical: /^Critical$/ };

const verdict = (tab, words) => tab.page.locator('.verdict').getByText(words).waitFor();

/** Waits until the page shows what `ctl health` finds, in its order, and returns that. One of the findings must be the wanted one. */
async function sameFindings(tab, world, wanted) {
  // Ages and counts go on between the two.
  const plain = (words) => words.toLowerCase().replace(/[^a-z]/g, '');
  for (let tries = 0; ; tries++) {
    const findings = await world.cluster_findings();
    await tab.reload();
    const shown = await tab.page.locator('.finding h3').allTextContents();
    const expected = findings.map(({ severity, summary }) => plain(severity + summary));
    if (findings.some(wanted) && String(shown.map(plain)) === String(expected)) return findings.find(wanted);
    assert.ok(tries < 60, `the page has ${shown}, and ctl has ${JSON.stringify(findings)}`);
    await tab.page.waitForTimeout(1000);
  }
}

export const short = {
  async operatorSeesTheServerAndItsMail(tab, world) {
    await world.customer('counted', ['office']);
    await world.deliver('friend@far.example', 'office@counted.example');
    await tab.go(await world.link('operator'));
    await tab.heading('Cluster');
    await tab.sees(VERDICTS[(await world.get('/health')).status]);
    await tab.page.getByRole('row', { name: /Frontend Up.*(io_uring|epoll)/ }).waitFor();
    await tab.sees(/ of 16\sGiB/);
    await tab.sees(/Leads (\d+) of \1 shards/);
    assert.notEqual(await tab.page.locator('.plot-legend dd').first().textContent(), '0');
    await tab.sees(/The archive is off/);
    await tab.check('cluster-1');
  },
};

export const long = {
  async operatorSeesTheArchive(tab, world) {
    await tab.go(await world.link('operator'));
    await tab.heading('Cluster');
    await pretend(tab, 3, { down: 2 });
    await tab.sees(/6\sTiB in 130,000\spacks/);
    await tab.sees(/2\spacks with one copy/);
    await tab.check('cluster-archive');
  },

  async operatorSeesTheClusterBreak(tab, world) {
    const { url, name, operator, provider } = await world.three_nodes();
    const customer = await Tab.open(tab.page.context().browser(), url);
    Object.assign(tab, { url });
    for (const { allowed } of [tab, customer]) allowed.push(503);
    await customer.go(provider);
    await world.cluster_backup();
    await tab.go(operator);
    await tab.sees('3 copies of each message');
    await tab.sees('All replicas up');
    await tab.page.locator('.squares i').nth(11).waitFor();
    await tab.sees(/^Leads \d of 4 shards/);
    await tab.page.locator('.zone', { hasText: 'west' }).getByText('on machine-3').waitFor();
    await tab.page.locator('.zone', { hasText: 'west' }).getByText(name, { exact: true }).waitFor();
    await tab.sees(/(second|minute)s? ago$/);
    await tab.check('cluster-real');

    await world.kill_part('west');
    const { command } = await sameFindings(tab, world, (f) => f.id === 'node_down');
    await verdict(tab, VERDICTS.critical);
    await tab.page.getByRole('button', { name: `Copy ${command}`, exact: true }).first().press('Enter');
    await tab.sees('Copied.');
    assert.equal(await tab.clipboard(), command);
    await tab.page.getByText('Degraded').nth(3).waitFor();
    await tab.picture('cluster-real-down');

    await world.start_part('west', '--set', 'storage.map_size=0', '--set', 'storage.reserve=64 TiB', '--set', 'storage.backup_age_max=1 s');
    await sameFindings(tab, world, (f) => f.id === 'disk_full');
    await tab.sees('The last backup is');
    await tab.page.locator('.zone', { hasText: 'west' }).getByText('This node refuses mail').waitFor();
    await tab.check('cluster-real-full');

    await world.kill_part('frontend');
    await tab.sees('No frontend runs.');
    await tab.page.getByRole('row', { name: /Frontend Down/ }).waitFor();
    await tab.picture('cluster-real-no-frontend');

    await world.kill_part('west');
    await world.kill_part('east');
    await sameFindings(tab, world, (f) => /including the directory shard/.test(f.summary));
    await verdict(tab, VERDICTS.critical);
    await tab.sees('A majority of the nodes is not available. This page shows');
    assert.equal(await tab.page.locator('.node', { hasText: 'Down' }).count(), 2);
    await tab.check('cluster-real-no-majority');
    await customer.reload();
    await customer.heading('The service cannot be reached');
    await customer.check('outage');

    await world.start_part('east');
    await customer.heading('Tenants');
    await world.kill_part('api');
    await verdict(tab, 'No answer');
    assert.equal(await tab.page.locator('.badge.ok').count(), 0);
    await tab.picture('cluster-real-no-api');
    assert.deepEqual(customer.faults, []);
    await customer.page.context().close();
  },

  async anOldVerdictIsNotShownAsThePresentOne(tab, world) {
    await tab.page.clock.install();
    await tab.go(await world.link('operator'));
    await pretend(tab, 3);
    await verdict(tab, VERDICTS.ok);
    // The page is not refreshed under a plot's slider.
    await tab.page.getByRole('slider', { name: 'Mail by minute' }).focus();
    await tab.page.clock.fastForward(31000);
    await verdict(tab, 'Not up to date');
    await tab.page.getByRole('heading', { level: 1 }).focus();
    await tab.page.clock.fastForward(10000);
    await verdict(tab, VERDICTS.ok);
  },

  async aRefreshThatIsUnderWayLeavesTheSliderAlone(tab, world) {
    await tab.go(await world.link('operator'));
    await pretend(tab, 3);
    const slider = tab.page.getByRole('slider', { name: 'Mail by minute' });
    await slider.waitFor({ state: 'attached' });
    const held = await new Promise((resolve) => tab.page.route((url) => url.pathname === '/v1/health', resolve, { times: 1 }));
    await slider.press('Home');
    await held.fulfill({ json: answersOf(3)['/health'] });
    await tab.page.locator('.live[aria-busy]').first().waitFor({ state: 'detached' });
    assert.equal(await slider.inputValue(), '0');
  },

  async aLinkOutlastsAnOutage(tab, world) {
    const login = (url) => url.pathname === '/v1/login';
    await tab.page.route(login, (request) => request.fulfill({ status: 502, body: 'Bad Gateway' }));
    await tab.expecting(502, async () => {
      await tab.go(await world.link('provider'));
      await tab.heading('The service cannot be reached');
    });
    await tab.page.unroute(login);
    await tab.press('Try again');
    await tab.heading('Tenants');
  },

  async operatorSeesLargeClustersAndTheirTroubles(tab, world) {
    await tab.go(await world.link('operator'));
    await pretend(tab, 3);
    await tab.sees('3 nodes in 3 zones');
    assert.equal(await tab.page.locator('.squares .leader').count(), 33);
    await tab.check('cluster-3');

    const slider = tab.page.getByRole('slider', { name: 'Mail by minute' });
    await slider.press('Home');
    const [first] = answersOf(3)['/cluster/history'].samples;
    assert.match(await slider.getAttribute('aria-valuetext'), new RegExp(`Delivered ${first.delivered}, Sent out ${first.sent}$`));

    await pretend(tab, 5);
    await tab.sees('3 arriving');
    await tab.check('cluster-5');

    await pretend(tab, 60, { down: 17 });
    await tab.sees(`Node 17 is down: ${MARKUP}`);
    await tab.sees('24 unsettled');
    await tab.check('cluster-60');
    await tab.page.getByRole('button', { name: /^Node 60/ }).click();
    await tab.top.getByText('store-60.example.net').waitFor();
    await tab.top.getByText('pillarbox-storage-59').waitFor();
    await tab.check('cluster-node');
  },
};
