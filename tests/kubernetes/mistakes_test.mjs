// What the chart does about an operator's mistakes: bad keys, a reinstall, zones that come later. An argument chooses the tests
// that have it in their name.
// Covers: deploy/kubernetes/chart/**

import assert from 'node:assert/strict';
import { execFileSync, spawnSync } from 'node:child_process';
import fs from 'node:fs';
import path from 'node:path';
import { component, kind, lasting, pod, setting, template } from './documents.mjs';
import { cluster, folder, ONLINE, rendered, runTests, volume } from './helm.mjs';
import { rules } from './rules.mjs';
import { modules, scratch } from './sets.mjs';
import { typedErrors } from './typed.mjs';

const ZONE = 'topology.kubernetes.io/zone';
const upgraded = (values) => rendered(values, 'pillarbox', ...ONLINE);
const refused = (rendering, why) => assert.rejects(rendering, (e) => why.test(e.stderr) || assert.fail(`${why}: ${e.stderr}`), String(why));
const object = (what, name, more) => ({ apiVersion: 'v1', kind: what, metadata: { name, namespace: 'mail' }, ...more });
const claims = (...ordinals) => ordinals.map((i) => object('PersistentVolumeClaim', `data-pillarbox-storage-${i}`));
const machines = (...zones) => zones.map((zone, i) => ({ apiVersion: 'v1', kind: 'Node', metadata: { name: `m${i}`, labels: zone ? { [ZONE]: zone } : {} } }));
const storage = (set) => component(set, 'storage');
const podsOn = (set, ...hosts) => hosts.map((host, i) => object('Pod', `pillarbox-storage-${i}`, { spec: { ...pod(storage(set)), nodeName: `m${host}` } }));
const docs = (set) => set.entries.map((e) => e.doc);
const byZone = (set) => pod(storage(set)).topologySpreadConstraints[0].whenUnsatisfiable;
const maps = (set) => Object.fromEntries(kind(set, 'ConfigMap').map((d) => [d.metadata.name, d.data]));

// Runs the Job's containers here, and returns what those that fail have printed.
function checkErrors(set) {
  return pod(set.check).containers.flatMap((c) => {
    const item = volume(set.check, 'values').downwardAPI.items.find((i) => c.args.at(-1) === `${c.volumeMounts[0].mountPath}/${i.path}`);
    const file = path.join(scratch, item.path);
    fs.writeFileSync(file, template(set.check).metadata.annotations[item.fieldRef.fieldPath.split("'")[1]]);
    const env = { ...process.env, ...Object.fromEntries(c.env.map((e) => [e.name, e.value])) };
    const done = spawnSync(process.env.PB_BIN, [...c.args.slice(0, -1), file], { env, encoding: 'utf8' });
    assert.equal(done.stdout, '');
    return done.status === 0 ? [] : [`${c.name}: ${done.stderr}`];
  }).join('');
}

await runTests({
  async 'a Job checks each configuration before an upgrade, and names the key'() {
    const good = await rendered({ storage: { nodeSelector: { disk: 'ssd' } }, extraVolumes: [{ name: 'later', secret: { secretName: 'later' } }] });
    assert.match(good.check.metadata.annotations['helm.sh/hook'], /pre-upgrade/);
    assert.deepEqual([checkErrors(good), pod(good.check).nodeSelector, pod(good.check).volumes.length], ['', { disk: 'ssd' }, 1]);
    const alone = [{ file: 'chart', doc: good.check }];
    assert.deepEqual([...rules.security({ entries: alone }), ...typedErrors(modules, alone)], []);
    const errors = checkErrors(await rendered({ storage: { config: { 'storage.scrub_rat': '1MiB' } }, api: { config: { 'api.threads': 'many' } },
      frontend: { extraEnv: [{ name: 'PILLARBOX_IMAP_IDLE_TIMEOUT', value: 'long' }] } }));
    for (const key of ['storage.scrub_rat', 'api.threads', 'imap.idle_timeout']) assert.ok(errors.includes(key), errors);
    assert.equal((await rendered({ configCheck: { enabled: false } })).check, undefined);
  },

  async 'the Job goes where storage pods may, and not before its pull Secret'() {
    const nodeAffinity = { requiredDuringSchedulingIgnoredDuringExecution: { nodeSelectorTerms: [{ matchExpressions: [{ key: 'mail', operator: 'Exists' }] }] } };
    const { check } = await rendered({ affinity: { nodeAffinity }, image: { pullSecrets: ['later'] } });
    assert.deepEqual([pod(check).affinity, check.metadata.annotations['helm.sh/hook']], [{ nodeAffinity }, 'pre-upgrade']);
  },

  async 'the Job has each variable once, and those of the relays too'() {
    const idle = (value) => [{ name: 'PILLARBOX_IMAP_IDLE_TIMEOUT', value }];
    const set = await rendered({ extraEnv: idle('1 h'), frontend: { extraEnv: idle('2 h') }, relay: { extraEnv: [{ name: 'PILLARBOX_RELAY_LEASE', value: 'long' }] } });
    assert.deepEqual(pod(set.check).containers.find((c) => c.name === 'frontend').env.slice(1), idle('2 h'));
    assert.match(checkErrors(set), /^relay: .*relay.lease/s);
  },

  async 'the Job has the variables that a key names'() {
    assert.equal(checkErrors(await rendered({ extraEnv: [{ name: 'IDLE', value: '1 h' }], frontend: { config: { 'imap.idle_timeout': '$(IDLE)' } } })), '');
  },

  async 'the Job asks for what a container of the release does'() {
    const set = await rendered({ relay: { resolver: { resources: { requests: { cpu: '100m' } } } } });
    for (const c of pod(set.check).containers) assert.deepEqual(c.resources, pod(component(set, 'relay')).containers[0].resources);
  },

  async 'the self-signed certificate stays for the frontends that mount it'() {
    const secret = (set) => kind(set, 'Secret').find((d) => d.metadata.name === 'pillarbox-self-signed')?.data;
    const mx = { tlsSecretName: 'servers' };
    const [before, values] = [await rendered({}), { tls: { secretName: 'misspelt' }, mx }];
    cluster.docs = docs(before);
    assert.deepEqual([secret(await upgraded(values)), secret(await rendered(values))], [secret(before), undefined]);
    cluster.docs = [object('Secret', 'pillarbox-self-signed', { data: secret(before) })]; // the operator's own, which Helm would refuse to take over
    assert.equal(secret(await upgraded({ tls: { secretName: 'pillarbox-self-signed' }, mx })), undefined);
  },

  async 'zones are not required once a pod fits none'() {
    const strict = await rendered({});
    const pods = podsOn(strict, 0, 1, 2);
    delete pods[1].spec.nodeName;
    cluster.docs = [...docs(strict), ...machines('a', 'b', 'c'), ...pods];
    assert.equal(byZone(await upgraded({})), 'DoNotSchedule');
    pods[1].status = { conditions: [{ type: 'PodScheduled', message: "0/3 nodes are available: 1 node(s) didn't match pod topology spread constraints" }] };
    assert.equal(byZone(await upgraded({})), 'ScheduleAnyway');
  },

  async 'null takes a key back'() {
    const nulls = ['storage.config.storage\\.scrub_rat', 'frontend.config.smtp\\.listen', 'api.config.api\\.plain'].map((key) => `--set=${key}=null`);
    assert.deepEqual(maps(await rendered({}, 'pillarbox', ...nulls)), maps(await rendered({})));
  },

  async 'a listener that no Service would reach is refused'() {
    await refused(rendered({ frontend: { config: { 'smtp.listen': '*:25' } } }), /smtp.listen .* \*:2525/);
    await refused(rendered({ storage: { config: { 'cluster.peer_listen': 'tcp://*:21020' } } }), /cluster.peer_listen/);
    await rendered({ frontend: { config: { 'pop3.listen': '', 'pop3s.listen': '127.0.0.1:995' } }, storage: { config: { 'storage.listen': 'tcp://[::]:2100' } } });
  },

  async 'pods keep their configuration until they are replaced'() {
    const values = (n) => ({ rspamd: { enabled: true, files: { 'a.conf': `${n}` } }, relay: { resolver: { forwarders: [`192.0.2.${n}`] } },
      storage: { config: { 'storage.readers': n } }, frontend: { config: { 'frontend.threads': n } } });
    const upgradeOver = (set, updatedReplicas, n) => {
      for (const doc of lasting(set)) doc.status = { replicas: 3, updatedReplicas };
      cluster.docs = docs(set);
      return upgraded(values(n));
    };
    const [one, two, three] = await Promise.all([1, 2, 3].map((n) => rendered(values(n))));
    assert.equal(Object.keys({ ...maps(one), ...maps(two) }).length, 12);
    const second = await upgradeOver(one, 3, 2);
    assert.deepEqual(maps(second), { ...maps(one), ...maps(two) });
    assert.deepEqual(maps(await upgradeOver(second, 1, 3)), { ...maps(one), ...maps(two), ...maps(three) });
    assert.deepEqual(maps(await upgradeOver(second, 3, 2)), maps(two));
    for (const doc of lasting(second)) doc.metadata.generation = 2; // which no controller has seen
    assert.deepEqual(maps(await upgradeOver(second, 3, 2)), { ...maps(one), ...maps(two) });
    assert.deepEqual(['storage', 'frontend'].map((role) => setting(second, component(second, role), role === 'storage' ? 'storage.readers' : 'frontend.threads')), ['2', '2']);
  },

  async 'a reinstall starts a pod for each claim'() {
    const count = async (live) => {
      cluster.docs = live;
      return storage(await upgraded({})).spec.replicas;
    };
    const three = await rendered({});
    assert.equal(await count([...claims(0, 1, 2, 4), object('PersistentVolumeClaim', 'data-other-storage-9')]), 5);
    assert.equal(await count(claims(0)), 3);
    assert.equal(await count([...claims(0, 1, 2, 3, 4), ...docs(three)]), 3);
    assert.equal(await count([...claims(0, 1, 2, 3, 4, 5), ...podsOn(three, 0, 1, 2, 3)]), 4);
    const deleted = (objects) => objects.map((o) => ({ ...o, metadata: { ...o.metadata, deletionTimestamp: '2026-01-01T00:00:00Z' } }));
    assert.equal(await count([...claims(0, 1, 2, 3), ...deleted([...claims(4), ...podsOn(three, 0)])]), 4);
  },

  async 'placement gets no stricter than the volumes allow'() {
    const loose = await rendered({ storage: { spreadByZone: 'preferred', spreadByHost: 'preferred' } });
    const strict = await rendered({});
    const zoneOver = async (live, values) => {
      cluster.docs = live;
      return byZone(await upgraded({ storage: { spreadByHost: 'preferred', ...values } }));
    };
    const uneven = machines('b', 'b', 'a', 'c');
    assert.equal(await zoneOver([...docs(loose), ...uneven, ...podsOn(loose, 0, 2, 3)]), 'ScheduleAnyway');
    assert.equal(await zoneOver([...claims(0, 1, 2), ...uneven]), 'ScheduleAnyway');
    assert.equal(await zoneOver([...docs(strict), ...uneven, ...podsOn(strict, 0, 2, 3)]), 'DoNotSchedule');
    assert.equal(await zoneOver([...docs(strict), ...uneven, ...podsOn(strict, 0, 1, 2)]), 'ScheduleAnyway');
    const required = { spreadByZone: 'required' };
    assert.equal(await zoneOver([...docs(loose), ...uneven, ...podsOn(loose, 0, 2, 3)], required), 'DoNotSchedule');
    await refused(zoneOver([...docs(loose), ...uneven, ...podsOn(loose, 0, 1, 2)], required), /zone b has 2 storage pods, and zone c has 0/);
    await refused(zoneOver([...docs(loose), ...machines('a', 'b', ''), ...podsOn(loose, 0, 1, 2)], required), /m2, which has no zone/);
    await refused(zoneOver([...docs(loose), ...podsOn(loose, 0, 1, 1)], { spreadByHost: 'required' }), /are both on m1/);
  },

  async 'placement gets no stricter while a volume has no pod on a machine'() {
    const loose = await rendered({ storage: { spreadByZone: 'preferred', spreadByHost: 'preferred' } });
    const over = (pods, storageValues) => {
      cluster.docs = [...docs(loose), ...machines('a', 'b', 'c'), ...claims(0, 1, 2, 3), ...pods];
      return upgraded({ storage: storageValues });
    };
    await refused(over(podsOn(loose, 0, 1), { spreadByZone: 'required', spreadByHost: 'preferred' }), /spreadByZone.*pillarbox-storage-2 is not scheduled on any machine/);
    await refused(over([], { spreadByZone: 'preferred' }), /spreadByHost.*pillarbox-storage-0 is not scheduled on any machine/);
    await over(podsOn(loose, 0, 1, 2), { spreadByZone: 'required' });
  },

  async 'placement counts the zones that the settings for all pods allow'() {
    const [a, b, c] = machines('a', 'b', 'c');
    for (const machine of [a, b]) machine.metadata.labels.pool = 'mail';
    const strict = await rendered({});
    const zoneOver = async (third, values) => {
      cluster.docs = [...docs(strict), a, b, third, ...podsOn(strict, 0, 0, 1)];
      return byZone(await upgraded(values));
    };
    const tainted = { ...c, spec: { taints: [{ key: 'mail', effect: 'NoSchedule' }] } };
    assert.equal(await zoneOver(c, { nodeSelector: { pool: 'mail' } }), 'DoNotSchedule');
    assert.equal(await zoneOver(tainted, {}), 'DoNotSchedule');
    assert.equal(await zoneOver(tainted, { tolerations: [{ key: 'mail', operator: 'Exists' }] }), 'ScheduleAnyway');
  },

  async 'apply.sh starts a pod for each claim of a reinstall'() {
    const kubectl = path.join(scratch, 'kubectl');
    fs.writeFileSync(kubectl, `case "$1 $2" in
      create*) echo StatefulSet mail pillarbox-storage 3; echo Deployment mail pillarbox-relay 2 ;;
      "get StatefulSet") printf %s "$LIVE" ;;
      "get pvc") for claim in $CLAIMS; do echo "persistentvolumeclaim/data-$claim"; done ;;
      apply*) cat "$3/kustomization.yaml" ;;
    esac`);
    const patched = (CLAIMS, LIVE = '') => execFileSync(path.join(folder, 'apply.sh'), [scratch],
      { env: { ...process.env, KUBECTL: `sh ${kubectl}`, CLAIMS, LIVE }, encoding: 'utf8' }).match(/(?<=value: )\d+/g);
    const eleven = 'pillarbox-storage-0 pillarbox-storage-10 pillarbox-storage-9 other-storage-20 pillarbox-storage-30-copy pillarbox-relay-7';
    assert.deepEqual([patched(eleven), patched(eleven, '4'), patched('pillarbox-storage-2'), patched('')], [['11'], ['4'], null, null]);
  },

  'apply.sh refuses what would stop a running cluster'() {
    const kubectl = path.join(scratch, 'kubectl');
    fs.writeFileSync(kubectl, `case "$1 $2" in
      create*) case "$*" in *binding*) printf '%s\\n' "$FACTS" ;; *) echo StatefulSet mail pillarbox-storage 3 ;; esac ;;
      "get StatefulSet") printf %s "$LIVE" ;;
      "get Secret/pillarbox-node") echo secret/pillarbox-node ;;
      "get pods") printf 'pillarbox-storage-0 m0\\npillarbox-relay-1 m0\\npillarbox-storage-1 m1\\npillarbox-storage-2 %s\\n' "$MACHINE" ;;
      "get service") printf frontend ;;
      "get deployment") printf %s "$READY" ;;
      "get clusterrolebinding") printf mail ;;
      apply*) echo applied ;;
    esac`);
    const apply = (FACTS, more) => {
      const { stdout, stderr } = spawnSync(path.join(folder, 'apply.sh'), [scratch], { env: { ...process.env, KUBECTL: `sh ${kubectl}`, LIVE: '3', FACTS, ...more }, encoding: 'utf8' });
      return stdout + stderr;
    };
    for (const [facts, why] of [['needs mail Secret/pillarbox-relay', /need Secret\/pillarbox-relay/], ['apart mail pillarbox-storage', /share the machine m1/],
      ['mx mail pillarbox-mx', /Port 25 would move/], ['binding copy pillarbox-zones', /belongs to the namespace mail/]]) {
      assert.match(apply(facts, { MACHINE: 'm1' }), new RegExp(`^apply.sh: .*${why.source}.*\\napply.sh: Nothing was applied.*\\n$`));
    }
    const met = ['needs mail Secret/pillarbox-node', '  needs mail ConfigMap/settings', 'has mail ConfigMap/settings', 'apart mail pillarbox-storage', 'mx mail pillarbox-mx',
      'binding mail pillarbox-zones'];
    assert.equal(apply(met.join('\n'), { MACHINE: 'm2', READY: '1' }), 'applied\n');
    assert.equal(apply('needs mail Secret/pillarbox-relay', { LIVE: '' }), 'applied\n'); // The pods of a new cluster wait for their Secrets.
  },

  async 'rights are granted by default, and can be withheld'() {
    const rights = (set) => kind(set, 'Role', 'ClusterRole').flatMap((d) => d.rules.map((r) => `${d.kind} ${r.verbs} ${r.resources}`)).sort();
    const keys = (set) => ['cluster.zone_from_node', 'cluster.watch_pods'].map((key) => setting(set, storage(set), key));
    const [plain, all] = [await rendered({ rbac: { readNodes: false, readPods: false } }), await rendered({})];
    assert.deepEqual([rights(plain), keys(plain)], [['Role get statefulsets/scale'], [undefined, undefined]]);
    assert.deepEqual([rights(all), keys(all)], [['ClusterRole get nodes', 'Role get pods', 'Role get statefulsets/scale'], ['true', 'true']]);
    const [{ roleRef, subjects }] = kind(all, 'ClusterRoleBinding');
    assert.deepEqual([roleRef.name, subjects], [kind(all, 'ClusterRole')[0].metadata.name,
      [{ kind: 'ServiceAccount', name: pod(storage(all)).serviceAccountName, namespace: 'mail' }]]);
    assert.deepEqual(rules.environment(all), []);
  },
});
