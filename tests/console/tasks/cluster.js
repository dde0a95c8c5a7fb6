// What an operator sees of the cluster.
import assert from 'node:assert/strict';

const ZONES = ['Frankfurt', 'Amsterdam', 'Paris'];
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
  const rows = ids.map((node) => ({ node, state: node === down ? 'down' : 'member', leads: leads(node), rpc: `tcp://10.0.0.${node}:7001` }));
  return {
    '/cluster': { node: 1, shards: plans.length, led: plans.length, replicas: 3, restoring: false, nodes: rows, leaders },
    '/nodes': { items: ids.map((node) => ({ node, zone: ZONES[(node - 1) % 3], host: `store-${node}.example.net` })) },
    '/shards': { items: plans },
    '/balance': {
      pending: moves.length, moves, obstacles: [],
      nodes: ids.map((node) => ({
        node, used_bytes: node === down ? null : fill(node) * 4 * TIB, capacity_bytes: node === down ? null : 4 * TIB, requests_per_minute: 52000,
      })),
    },
    '/cluster/history': { samples: history(size) },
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

export const short = {
  async operatorSeesTheServerAndItsMail(tab, world) {
    await world.customer('counted', ['office']);
    await world.deliver('friend@far.example', 'office@counted.example');
    await tab.go(await world.link('operator'));
    await tab.heading('Cluster');
    await tab.sees(/^Healthy$/);
    await tab.sees(/ of 16\sGiB/);
    await tab.sees(/Leads (\d+) of \1 shards/);
    assert.notEqual(await tab.page.locator('.plot-legend dd').first().textContent(), '0');
    await tab.check('cluster-1');
  },
};

export const long = {
  async operatorSeesANodeFail(tab, world) {
    const { url, link } = await world.three_nodes();
    tab.allowed.push(503); // until its shards have new leaders
    Object.assign(tab, { url });
    await tab.go(link);
    await tab.sees('3 copies of each message');
    await tab.sees('All replicas up');
    await tab.page.locator('.squares i').nth(11).waitFor();
    await tab.sees(/^Leads \d of 4 shards/);
    await tab.check('cluster-real');
    await world.kill_node();
    await tab.sees('1 node needs attention: node 3 (down).');
    await tab.sees('4 unsettled');
    await tab.page.getByText('Degraded').nth(3).waitFor();
    await tab.check('cluster-real-down');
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
    await tab.sees('Healthy, balancing');
    await tab.sees('3 arriving');
    await tab.check('cluster-5');

    await pretend(tab, 60, { down: 17 });
    await tab.sees('1 node needs attention: node 17 (down).');
    await tab.sees('24 unsettled');
    await tab.check('cluster-60');
    await tab.page.getByRole('button', { name: /^Node 60/ }).click();
    await tab.top.getByText('store-60.example.net').waitFor();
    await tab.check('cluster-node');
  },
};
