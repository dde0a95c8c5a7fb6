// MX frontends, the relays' own certificate and confinement in the chart. An argument chooses the tests that have it in their name.
// Covers: deploy/kubernetes/chart/**

import assert from 'node:assert/strict';
import { X509Certificate } from 'node:crypto';
import { component, kind, pod, servers, setting } from './documents.mjs';
import { chart, checked, cluster, frontend, named, ONLINE, printed, refused, rendered, run, runTests, volume, written } from './helm.mjs';
import { from, releases, reusing } from './released.mjs';
import { modules, read } from './sets.mjs';
import { typedErrors } from './typed.mjs';

const HOST = 'mx.example.test';
const ON = { mx: { enabled: true }, relay: { ownCertificate: true }, service: { mx: { hostname: HOST } } };
const OFF = { mx: { enabled: false }, relay: { ownCertificate: false }, confine: { enabled: false } };
const OWN_SECRETS = { certificates: { generate: false } };
const ACME = { enabled: true, contact: 'postmaster@example.test' };
const PROXY = { enabled: true, networks: ['10.0.5.0/24'] };
const COMPONENT = 'app.kubernetes.io/component';
const commands = read('deploy/docs/KUBERNETES.md').replaceAll('\\\n', '').split('\n').filter((line) => line.startsWith('    helm '));
const options = (words) => commands.find((c) => c.includes(words)).match(/--set \S+/g).flatMap((o) => o.replaceAll("'", '').split(' '));
const key = (set, role, wanted) => setting(set, component(set, role), wanted);
const sources = (v) => (v.projected?.sources ?? [v]).flatMap((s) => s.secret ?? []);
const mounted = (set, role) => pod(component(set, role)).volumes.flatMap(sources)
  .flatMap((s) => s.items?.map((i) => `${s.name}/${i.key}`) ?? s.secretName);
const data = (set, secret) => named(set, `Secret/pillarbox-${secret}`).data;
const certificate = (set, secret, entry) => new X509Certificate(Buffer.from(data(set, secret)[entry], 'base64'));
const signers = (set, role) => Object.keys(data(set, 'cas'))
  .filter((ca) => ca.endsWith('.crt') && certificate(set, role, 'tls.crt').verify(certificate(set, 'cas', ca).publicKey));
const port25 = (set) => Object.fromEntries(kind(set, 'Service').filter((s) => s.spec.type === 'LoadBalancer' && s.spec.ports.some((p) => p.port === 25))
  .map((s) => [s.metadata.name.slice(10), s.spec.selector[COMPONENT]]));
const egress = (set) => named(set, 'NetworkPolicy/pillarbox-mx').spec.egress
  .map((rule) => `${rule.to?.[0].podSelector.matchLabels[COMPONENT] ?? 'any'} ${rule.ports.map((p) => p.port)}`);

function upgraded(live, values) {
  cluster.docs = live.entries.map((e) => e.doc);
  return rendered(values, 'pillarbox', ...ONLINE);
}

// Whether the nodes of `set` accept the MX key of `holder`. The last source of a projected volume wins.
function accepts(set, holder) {
  const secret = sources(volume(component(set, 'storage'), 'cluster')).findLast((s) => named(set, `Secret/${s.name}`)?.data['mx-ca.crt']);
  return certificate(holder, 'mx', 'tls.crt').verify(certificate(set, secret.name.slice(10), 'mx-ca.crt').publicKey);
}

function nodesKnowTheCas(set) {
  for (const role of ['mx', 'relay']) {
    const [item] = sources(volume(component(set, 'storage'), 'cluster')).find((s) => s.name === `pillarbox-${role}`).items;
    assert.equal(key(set, 'storage', `cluster.${role}_ca`), `/etc/pillarbox/cluster/${item.path}`);
  }
}

await runTests({
  async 'the page installs MX frontends and relays with keys of their own, all confined'() {
    const set = checked(await rendered({ ldap: { enabled: true }, frontend: { secrets: ['smarthost'] } }, 'pillarbox', ...options('--create-namespace')));
    assert.deepEqual([mounted(set, 'mx'), mounted(set, 'relay')], [['pillarbox-mx', 'pillarbox-mx-self-signed'], ['pillarbox-relay', 'smarthost']]);
    for (const role of ['mx', 'relay']) {
      assert.deepEqual(signers(set, role), [`${role}-ca.crt`]);
      assert.deepEqual(Object.keys(data(set, role)).sort(), [`${role}-ca.crt`, 'node-ca.crt', 'tls.crt', 'tls.key'].sort());
    }
    nodesKnowTheCas(set);
    assert.equal(certificate(set, 'mx-self-signed', 'tls.crt').subjectAltName, `DNS:${HOST}`);
    assert.deepEqual([port25(set), frontend(set, 'smtp.listen'), frontend(set, 'public.mx')], [{ mx: 'mx' }, '', HOST]);
    assert.deepEqual(options('--create-namespace').filter((o) => /^(mx|relay|confine|rbac|frontend)\./.test(o)), []);
    assert.ok(pod(set.check).containers.some((c) => c.name === 'mx'));
  },

  async 'a new release has every protection without any value'() {
    for (const set of [await rendered({}), await upgraded({ entries: [] }, {})]) {
      assert.deepEqual([named(checked(set), 'Service/pillarbox-mx').spec.selector[COMPONENT], frontend(set, 'smtp.listen'), frontend(set, 'lmtp.networks')], ['mx', '', '']);
      assert.deepEqual(mounted(set, 'relay'), ['pillarbox-relay']);
      nodesKnowTheCas(set);
    }
  },

  async 'a running release keeps port 25, and gets the other protections, however it is upgraded'() {
    const last = releases.at(-1);
    for (const values of [{ service: { type: 'LoadBalancer' } }, { service: { type: 'LoadBalancer', single: true } }, { proxy: PROXY, tls: { secretName: 'users' } }]) {
      const live = await from(last.released, values);
      cluster.docs = live.entries.map((e) => e.doc);
      for (const [folder, ...how] of [[chart, ...ONLINE], [last.reusing, ...ONLINE], [chart, '--is-upgrade']]) {
        const set = checked(await from(folder, values, ...how));
        assert.deepEqual([port25(set), component(set, 'mx'), frontend(set, 'smtp.listen')], [port25(live), undefined, '*:2525']);
        assert.deepEqual([mounted(set, 'relay'), signers(set, 'relay'), key(set, 'storage', 'cluster.watch_pods')], [['pillarbox-relay'], ['relay-ca.crt'], 'true']);
      }
    }
    const first = await upgraded(await from(last.released, {}), {});
    const second = await upgraded(first, {});
    assert.deepEqual([first, second].map((set) => [component(set, 'relay').spec.minReadySeconds, component(set, 'mx')]), [[45, undefined], [undefined, undefined]]);
    const notes = await run('helm', 'install', 'pillarbox', last.reusing, '--dry-run=client', '-f', written({}));
    assert.match(notes, /Port 25 is served by the frontends.*mx.migrating=true.*defaults of an earlier chart/s);
  },

  async 'mx.migrating alone moves port 25, and a migration ends only on request'() {
    const values = { proxy: PROXY, service: ON.service };
    const during = await upgraded(await from(releases.at(-1).released, values), { ...values, mx: { migrating: true } });
    for (const role of ['frontend', 'mx']) component(during, role).status = { readyReplicas: 2 };
    for (const set of [during, await upgraded(during, values)]) assert.deepEqual(port25(set), { balancer: 'frontend', 'mx-balancer': 'mx' });
    const after = await upgraded(during, { ...values, mx: { migrating: false } });
    for (const set of [after, await upgraded(after, values)]) assert.deepEqual(port25(set), { 'mx-balancer': 'mx' });
  },

  async 'without a cluster, values that may belong to a running release must say where port 25 is'() {
    const managed = { certManager: { enabled: true }, service: ON.service };
    for (const values of [{ ...managed, ...OWN_SECRETS }, { ...managed, proxy: PROXY }]) await refused(rendered(values), /set mx.enabled=true.*set mx.enabled=false/);
    await refused(rendered({ ...OWN_SECRETS, mx: OFF.mx }), /set relay.ownCertificate=true/);
    const kept = await rendered({ ...managed, ...OWN_SECRETS, proxy: PROXY, mx: OFF.mx });
    assert.deepEqual([port25(kept), mounted(kept, 'relay')[0]], [{ balancer: 'frontend' }, 'pillarbox-relay/tls.crt']);
  },

  async 'running storage pods are not replaced by pods that wait for a Secret of yours'() {
    const live = await from(releases.at(-1).released, OWN_SECRETS);
    const add = (role) => live.entries.push({ doc: { apiVersion: 'v1', kind: 'Secret', metadata: { name: `pillarbox-${role}`, namespace: 'mail' }, data: { [`${role}-ca.crt`]: '' } } });
    await refused(upgraded(live, OWN_SECRETS), /need the Secret pillarbox-operator/);
    add('operator');
    const without = await upgraded(live, OWN_SECRETS);
    assert.deepEqual([mounted(without, 'relay'), key(without, 'storage', 'cluster.relay_ca')], [['pillarbox-frontend'], undefined]);
    add('relay');
    assert.deepEqual(mounted(await upgraded(live, OWN_SECRETS), 'relay'), ['pillarbox-relay']);
  },

  async 'with each issuer they get the key of their own name only'() {
    const managed = checked(await rendered({ ...ON, certManager: { enabled: true, issuerRef: { name: 'public' } } }));
    assert.deepEqual(mounted(managed, 'mx'), ['pillarbox-mx/tls.crt', 'pillarbox-mx/tls.key', 'pillarbox-node/ca.crt', 'pillarbox-mx-tls']);
    assert.deepEqual(named(managed, 'Certificate/pillarbox-mx-tls').spec.dnsNames, [HOST]);
    assert.equal(named(managed, 'Certificate/pillarbox-mx').spec.issuerRef.name, 'pillarbox-mx-ca');
    const acme = checked(await rendered({ ...ON, acme: ACME, proxy: PROXY }));
    assert.deepEqual([key(acme, 'storage', 'cluster.mx_hosts'), frontend(acme, 'acme.hosts'), key(acme, 'mx', 'hostname')], [HOST, HOST, HOST]);
    assert.equal(frontend(acme, 'cluster.mx_hosts'), HOST);
    assert.deepEqual([mounted(acme, 'mx'), key(acme, 'mx', 'acme.hosts'), port25(acme)], [['pillarbox-mx'], undefined, { 'mx-balancer': 'mx' }]);
    const own = checked(await rendered({ ...ON, certificates: { generate: false }, tls: { secretName: 'users' }, mx: { enabled: true, tlsSecretName: 'servers' } }));
    assert.deepEqual([mounted(own, 'mx'), kind(own, 'Secret')], [['pillarbox-mx', 'servers'], []]);
    [managed, own].forEach(nodesKnowTheCas);
  },

  async 'they reach storage, DNS and the filters, and nothing that is opened for relays'() {
    const set = checked(await rendered({ ...ON, rspamd: { enabled: true }, networkPolicy: { egressPorts: [24], extraEgress: [{ ports: [{ port: 2424 }] }] },
      frontend: { config: { 'milter.servers': 'clamav:7357, unix:/run/milter' } } }));
    assert.deepEqual(named(set, 'NetworkPolicy/pillarbox-mx').spec.policyTypes, ['Ingress', 'Egress']);
    assert.deepEqual(egress(set), ['storage 2100,2101', 'any 53,53,5353,5353', 'rspamd 11333', 'any 7357']);
    assert.ok(named(set, 'NetworkPolicy/pillarbox-rspamd').spec.ingress[0].from.some((f) => f.podSelector.matchLabels[COMPONENT] === 'mx'));
    const other = await rendered({ rspamd: { enabled: true, url: 'http://rspamd.filters:11400/' }, mx: { enabled: true, extraEgress: [{ ports: [{ port: 5353 }] }] } });
    assert.deepEqual(egress(other).slice(2), ['any 11400', 'any 5353']);
  },

  async 'a running release keeps its address for port 25 until the second step'() {
    const [first, second] = ['true', 'false'].map((value) => options(`mx.migrating=${value}`));
    for (const [values, during, after] of [
      [{ service: { type: 'LoadBalancer', single: true } }, { mail: 'frontend', mx: 'mx' }, { mx: 'mx' }],
      [{ service: { type: 'LoadBalancer' } }, { mx: 'frontend' }, { mx: 'mx' }],
      [{ proxy: PROXY }, { balancer: 'frontend', 'mx-balancer': 'mx' }, { 'mx-balancer': 'mx' }]]) {
      assert.deepEqual(port25(checked(await rendered(values, 'pillarbox', ...first))), during);
      assert.deepEqual(port25(await rendered(values, 'pillarbox', ...first, ...second)), after);
    }
    assert.equal(component(checked(await from(reusing, ON)), 'mx').spec.replicas, 2);
  },

  async 'their CA is added, and replaced, while the others stay'() {
    const before = await rendered(OFF);
    assert.deepEqual([component(before, 'mx'), mounted(before, 'relay')], [undefined, ['pillarbox-frontend']]);
    assert.deepEqual(servers(before).map((doc) => setting(before, doc, 'confine.enabled')), Array(4).fill('false'));
    const added = await upgraded(before, ON);
    for (const entry of ['mx-ca.crt', 'mx-ca.key']) delete data(added, 'cas')[entry];
    const replaced = await upgraded(added, { ...ON, certificates: { serial: 2 } });
    assert.deepEqual(data(replaced, 'cas'), { ...data(replaced, 'cas'), ...data(added, 'cas'), ...data(before, 'cas') });
    assert.deepEqual([added, replaced].map((set) => certificate(set, 'mx', 'tls.crt').verify(certificate(replaced, 'mx', 'mx-ca.crt').publicKey)), [false, true]);
  },

  async 'a retired CA stays refused after a rollback, and the next upgrade issues a new one'() {
    const stolen = await rendered(ON);
    const patched = structuredClone(stolen);
    for (const entry of ['mx-ca.crt', 'mx-ca.key']) delete data(patched, 'cas')[entry];
    const replaced = await upgraded(patched, { ...ON, certificates: { serial: 2 } });
    const hooks = replaced.entries.filter((e) => e.doc.kind === 'Secret' && e.doc.metadata.annotations?.['helm.sh/hook']);
    const rolledBack = { ...stolen, entries: [...stolen.entries, ...hooks] };
    const repaired = await upgraded(rolledBack, ON);
    assert.deepEqual([stolen, replaced, rolledBack, repaired].map((set) => accepts(set, stolen)), [true, false, false, false]);
    assert.ok(accepts(replaced, replaced) && accepts(repaired, repaired));
    assert.deepEqual(data(await upgraded(repaired, ON), 'mx'), data(repaired, 'mx'));
  },

  async 'running frontends keep port 25 until an MX pod is Ready'() {
    const plain = await rendered(OFF);
    component(plain, 'frontend').status = { readyReplicas: 2 };
    await refused(upgraded(plain, ON), /mx.migrating=true/);
    const migrating = await upgraded(plain, { ...ON, mx: { enabled: true, migrating: true } });
    for (const role of ['frontend', 'mx']) component(migrating, role).status = { readyReplicas: 1 };
    const switched = await upgraded(migrating, ON);
    component(switched, 'frontend').status = { readyReplicas: 2 };
    await upgraded(switched, ON); // An upgrade must be able to repair MX pods that are down.
  },

  async 'an autoscaler sets their number, and an upgrade preserves it'() {
    const mx = { enabled: true, autoscaling: { enabled: true } };
    const set = checked(await from(reusing, { mx }));
    const { scaleTargetRef, minReplicas, maxReplicas } = named(set, 'HorizontalPodAutoscaler/pillarbox-mx-autoscaler').spec;
    assert.deepEqual([scaleTargetRef.name, minReplicas, maxReplicas], ['pillarbox-mx', 2, 16]);
    component(set, 'mx').spec.replicas = 7;
    assert.equal(component(await upgraded(set, { mx: { ...mx, replicas: 3 } }), 'mx').spec.replicas, 7);
  },

  async 'a shared address, name or key is refused'() {
    for (const [values, why] of [[{ service: { single: true } }, /service.single=false/], [{ acme: ACME, service: {} }, /Set service.mx.hostname/],
      [{ service: { ...ON.service, type: 'LoadBalancer', loadBalancerIP: '203.0.113.25' } }, /Set service.mx.loadBalancerIP/],
      [{ tls: { secretName: 'users' } }, /needs mx.tlsSecretName/],
      [{ tls: { secretName: 'users' }, mx: { enabled: true, tlsSecretName: 'users' } }, /must not have its private key/]]) {
      await refused(rendered({ ...ON, ...values }), why);
    }
  },

  'all of that has the types of the API'() {
    assert.deepEqual(typedErrors(modules, [...printed.values()]), []);
  },
});
