// Where the program listens with the image's variables, a mounted file and the chart's values.
// Covers: deploy/kubernetes/chart/** deploy/container deploy/config

import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import { component, configOf, environmentOf } from './documents.mjs';
import { named, rendered, runTests, written } from './helm.mjs';
import { read, yaml } from './sets.mjs';

const IMAGE = Object.fromEntries([...read('deploy/container/Containerfile').matchAll(/(PILLARBOX_\w+)=(\S+)/g)].map((m) => m.slice(1)));

function effective(file, env) {
  const done = spawnSync(process.env.PB_BIN, ['config', ...file ? ['--config', written(file)] : []], { env: { ...process.env, ...env }, encoding: 'utf8' });
  assert.equal(done.status, 0, done.stderr);
  return { keys: yaml.parse(done.stdout), warnings: done.stderr };
}

const inPod = (set, role) => effective(configOf(set, component(set, role)), { ...IMAGE, ...environmentOf(component(set, role)) }).keys;
const offered = (set, service) => named(set, `Service/pillarbox-${service}`)?.spec.ports.map((p) => p.port);

await runTests({
  'without a file, the image listens on every port that it exposes'() {
    const { keys, warnings } = effective(null, IMAGE);
    for (const port of read('deploy/container/Containerfile').match(/^EXPOSE (.*)/m)[1].split(' ')) assert.ok(Object.values(keys).includes(`*:${port}`), port);
    assert.doesNotMatch(warnings, /IMAGE/);
  },

  'a file closes or restricts a listener, and does not move it'() {
    for (const address of ['', '127.0.0.1:2110', '[::1]:110', '192.0.2.1:2110, 192.0.2.1:110']) {
      assert.equal(effective({ 'pop3.listen': address }, IMAGE).keys['pop3.listen'], address);
    }
    for (const address of ['*:110', '*:21100']) {
      const { keys, warnings } = effective({ 'pop3.listen': address }, IMAGE);
      assert.equal(keys['pop3.listen'], '*:2110');
      assert.match(warnings, /set the environment variable PILLARBOX_POP3_LISTEN/);
    }
    assert.equal(effective({ 'pop3.listen': '' }, { ...IMAGE, PILLARBOX_POP3_LISTEN: '*:110' }).keys['pop3.listen'], '*:110');
  },

  'only a variable closes the port of the probes'() {
    for (const address of ['', '127.0.0.1:2080']) {
      const { keys, warnings } = effective({ 'admin.listen': address }, IMAGE);
      assert.equal(keys['admin.listen'], '*:2080');
      assert.match(warnings, /set the environment variable PILLARBOX_ADMIN_LISTEN/);
      assert.equal(effective(null, { ...IMAGE, PILLARBOX_ADMIN_LISTEN: address }).keys['admin.listen'], address);
    }
  },

  'a file from `pillarbox config` closes only the listeners that were edited'() {
    const { keys } = effective({ ...effective().keys, 'pop3.listen': '' }, IMAGE);
    assert.deepEqual(['pop3', 'imap', 'api'].map((name) => keys[`${name}.listen`]), ['', '*:2143', '*:2088']);
  },

  async 'a protocol that the values turn off has neither a listener nor a port'() {
    const config = { 'pop3.listen': '', 'pop3s.proxy_listen': '', 'managesieve.listen': '127.0.0.1:2419', 'lmtp.listen': '', 'smtp.listen': '' };
    const set = await rendered({ mx: { enabled: false }, frontend: { config }, proxy: { enabled: true, networks: ['10.0.5.0/24'] } });
    const keys = inPod(set, 'frontend');
    assert.deepEqual(Object.keys(config).map((key) => keys[key]), Object.values(config));
    assert.deepEqual(['mail', 'balancer', 'lmtp', 'mx'].map((service) => offered(set, service)),
      [[587, 465, 143, 993, 995], [25, 587, 465, 143, 993, 110, 4190], undefined, undefined]);
  },

  async 'the frontends\' keys close neither the probes\' port, nor the MX pods\', nor one that a variable opens'() {
    const set = await rendered({
      frontend: { config: { 'smtp.listen': '', 'admin.listen': '', 'pop3.listen': '' }, extraEnv: [{ name: 'PILLARBOX_POP3_LISTEN', value: '*:2110' }] } });
    assert.deepEqual([inPod(set, 'mx')['smtp.listen'], offered(set, 'mx'), inPod(set, 'frontend')['admin.listen']], ['*:2525', [25], '*:2080']);
    assert.ok(offered(set, 'mail').includes(110));
  },
});
