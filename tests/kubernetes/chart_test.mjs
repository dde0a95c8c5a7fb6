// What needs helm and kustomize: the base is what the chart renders, each switch works, the schema refuses bad values, an
// upgrade keeps CAs and numbers of pods, and overlays build. An argument chooses the tests that have it in their name.
// Covers: deploy/kubernetes/** deploy/integrations/prometheus deploy/integrations/rspamd/**

import assert from 'node:assert/strict';
import { X509Certificate } from 'node:crypto';
import fs from 'node:fs';
import path from 'node:path';
import { component, kind, lasting, name, ours, pod, ports, selects, servers, setting, workloads } from './documents.mjs';
import { chart, checked, cluster, folder, frontend, has, named, ONLINE, overlay, printed, rendered, run, runTests, volume, written } from './helm.mjs';
import { ruleErrors, rules } from './rules.mjs';
import { modules, read, root, scratch, yaml } from './sets.mjs';
import { typedErrors } from './typed.mjs';

const MX_NAME = { mx: { hostname: 'in.example.test' } };
const SWITCHES = {
  ingress: [{ api: { ingress: { enabled: true, host: 'console.example.test' }, trustedProxies: ['10.0.6.0/24'], config: { 'api.threads': 8 } } }, (s) => {
    const [rule] = kind(s, 'Ingress')[0].spec.rules;
    const { name: service, port } = rule.http.paths[0].backend.service;
    assert.ok(named(s, `Service/${service}`).spec.ports.some((p) => p.name === port.name));
    for (const role of ['api', 'storage']) assert.equal(setting(s, component(s, role), 'api.url'), `https://${rule.host}`);
    assert.deepEqual(['api.trusted_proxies', 'api.threads'].map((key) => setting(s, component(s, 'api'), key)), ['10.0.6.0/24', '8']);
  }],
  httpRoute: [{ api: { httpRoute: { enabled: true, host: 'console.example.test', parentRefs: [{ name: 'public', sectionName: 'https' }] } } }, (s) => {
    const [route] = kind(s, 'HTTPRoute');
    const [backend] = route.spec.rules[0].backendRefs;
    assert.ok(named(s, `Service/${backend.name}`).spec.ports.some((p) => p.port === backend.port));
    for (const role of ['api', 'storage']) assert.equal(setting(s, component(s, role), 'api.url'), `https://${route.spec.hostnames[0]}`);
  }],
  autoconfig: [{ autoconfig: { enabled: true } }, (s) => {
    assert.deepEqual(['mx', 'mail'].map((service) => named(s, `Service/pillarbox-${service}`).spec.ports.some((p) => p.port === 443)), [false, true]);
  }],
  acme: [{ service: MX_NAME, acme: { enabled: true, contact: 'postmaster@example.test' } }, (s) => {
    assert.equal(frontend(s, 'acme.contact'), 'postmaster@example.test');
    assert.ok(volume(component(s, 'frontend'), 'tls').secret.optional);
    for (const service of ['mx', 'mail']) assert.equal(named(s, `Service/pillarbox-${service}`).spec.ports.at(-1).port, 80);
  }],
  'cert-manager': [{ service: MX_NAME, mx: { enabled: true }, certManager: { enabled: true, issuerRef: { kind: 'ClusterIssuer', name: 'public' } } }, (s) => {
    const keys = (doc) => volume(doc, 'cluster').projected.sources.flatMap((v) => v.secret.items.map((i) => `${v.secret.name}/${i.key}>${i.path}`));
    assert.deepEqual(kind(s, 'Secret').map(name), ['Secret/pillarbox-login-key']);
    assert.deepEqual(keys(component(s, 'relay')),
      ['pillarbox-relay/tls.crt>tls.crt', 'pillarbox-relay/tls.key>tls.key', 'pillarbox-node/ca.crt>node-ca.crt']);
    assert.ok(keys(component(s, 'storage')).includes('pillarbox-operator/ca.crt>operator-ca.crt'));
    assert.equal(new Set(['node', 'frontend', 'operator', 'api'].map((role) => named(s, `Certificate/pillarbox-${role}`).spec.issuerRef.name)).size, 4);
  }],
  proxy: [{ service: MX_NAME, proxy: { enabled: true, networks: ['10.0.5.0/24', 'fd00:5::/64'] } }, (s) => {
    assert.ok(named(s, 'Service/pillarbox-balancer').spec.ports.length >= 7);
  }],
  rspamd: [{ rspamd: { enabled: true, submissions: true } }, (s) => {
    assert.equal(frontend(s, 'submission.rspamd_url'), 'http://pillarbox-rspamd:11333');
    assert.equal(frontend(s, 'rspamd.url'), 'http://pillarbox-rspamd:11333');
    for (const file of fs.readdirSync(path.join(root, 'deploy/integrations/rspamd/local.d'))) {
      assert.equal(named(s, 'ConfigMap/pillarbox-rspamd').data[file], read(`deploy/integrations/rspamd/local.d/${file}`).replace(/^#.*\n/gm, ''));
    }
  }],
  serviceMonitor: [{ serviceMonitor: { enabled: true, labels: { release: 'prometheus' } } }, (s) => {
    const service = named(s, 'Service/pillarbox-metrics');
    assert.deepEqual(kind(s, 'PrometheusRule')[0].spec, yaml.parse(read('deploy/integrations/prometheus/alerts.yml')));
    assert.deepEqual(kind(s, 'ServiceMonitor')[0].spec.selector.matchLabels, service.metadata.labels);
    assert.ok(servers(s).every((doc) => selects(service.spec.selector, doc) && ports(doc).some((p) => p.name === service.spec.ports[0].targetPort)));
  }],
  ioUring: [{ ioUring: { enabled: true } }, (s) => {
    assert.equal(ours(component(s, 'frontend'))[0].securityContext.seccompProfile.localhostProfile, 'profiles/pillarbox.json');
    assert.ok(JSON.parse(read('deploy/kubernetes/seccomp.json')).syscalls.some((calls) => calls.names.includes('io_uring_setup')));
  }],
  backup: [{ backup: { enabled: true } }, (s) => {
    assert.equal(component(s, 'backup').kind, 'CronJob');
    assert.ok(setting(s, component(s, 'storage'), 'storage.backup_age_max'));
  }],
  restore: [{ restore: { enabled: true } }, (s) => { assert.equal(component(s, 'restore').kind, 'Job'); }],
  'settings of your own': [{
    enabled: true, lmtp: { networks: ['10.0.7.5', '::1'] }, hostname: 'mx.example.org',
    spf: 'ip4:192.0.2.0/28', service: { ...MX_NAME, type: 'LoadBalancer' }, image: { tag: 20261226, pullSecrets: ['pull'] },
    storage: { replicas: 5, storageClass: 'fast', config: { 'cluster.level_max': 8 }, nodeSelector: { disk: 'ssd' } },
    frontend: { config: { 'frontend.threads': 4, 'smtp.verify': false, 'frontend.connections_max': 1000000 }, secrets: ['smarthost'] },
    relay: { resolver: { forwarders: ['192.0.2.53'] }, tolerations: [{ key: 'egress', operator: 'Exists' }] },
  }, (s) => {
    assert.deepEqual(['hostname', 'public.spf', 'frontend.threads', 'smtp.verify'].map((key) => frontend(s, key)),
      ['mx.example.org', 'ip4:192.0.2.0/28', '4', 'false']);
    assert.equal(ours(component(s, 'relay'))[0].image, 'pillarbox:20261226');
    assert.equal(named(s, 'Service/pillarbox-mx').spec.externalTrafficPolicy, 'Local');
    assert.match(named(s, 'ConfigMap/pillarbox-resolver').data['unbound.conf'], /forward-addr: 192.0.2.53/);
  }],
};
const everything = Object.assign({}, ...Object.values(SWITCHES).map(([values]) => values), { api: { ...SWITCHES.ingress[0].api, ...SWITCHES.httpRoute[0].api } });

const REFUSED = [{ hostnme: 'x' }, { hostname: 'two words' }, { storage: { replica: 3 } }, { storage: { replicas: 0 } }, { storage: { replicas: 1025 } },
  { storage: { size: '100' } }, { storage: { config: { cluster: { level_max: 8 } } } }, { acme: { enabled: true } }, { proxy: { enabled: true } },
  { mx: { enabled: 'yes' } }, { lmtp: { networks: ['10.0.0.0/33'] } }, { rspamd: { enabled: 'yes' } }, { frontend: { replicas: 20 } },
  { image: { tag: 1.0 } }, { api: { url: 'console.example.test' } }, { api: { ingress: { enabled: true } } },
  { api: { httpRoute: { enabled: true, host: 'console.example.test' } } }];

// Pods start only when the Secrets that they mount are there: the chart or cert-manager makes each.
function secretsAreMade(set) {
  const made = [...kind(set, 'Secret').map((d) => d.metadata.name), ...kind(set, 'Certificate').map((d) => d.spec.secretName)];
  const mounted = workloads(set).flatMap((doc) => pod(doc).volumes.flatMap((v) => v.projected?.sources ?? [v])).map((v) => v.secret);
  assert.deepEqual(mounted.filter((s) => s && !s.optional).map((s) => s.name ?? s.secretName).filter((n) => !made.includes(n) && n !== 'smarthost'), []);
}

const certificate = (set, secret, key) => new X509Certificate(Buffer.from(named(set, `Secret/pillarbox-${secret}`).data[key], 'base64'));

function certificatesFit(set) {
  const cas = { node: certificate(set, 'frontend', 'node-ca.crt'), frontend: certificate(set, 'node', 'frontend-ca.crt'),
    operator: certificate(set, 'operator', 'operator-ca.crt'), api: certificate(set, 'api', 'api-ca.crt') };
  for (const role of Object.keys(cas)) {
    assert.deepEqual(Object.keys(cas).filter((ca) => certificate(set, role, 'tls.crt').verify(cas[ca].publicKey)), [role]);
  }
}

// The nodes know the CA of the API's certificate, and the API needs no certificate for users.
function apiIsAdmitted(set) {
  const [api, storage] = ['api', 'storage'].map((role) => component(set, role));
  const known = volume(storage, 'cluster').projected.sources.find((s) => s.secret.name === volume(api, 'cluster').secret.secretName);
  assert.equal(setting(set, storage, 'cluster.api_ca'), `/etc/pillarbox/cluster/${known.secret.items[0].path}`);
  assert.deepEqual(['api.plain', 'frontend.storage'].map((key) => setting(set, api, key)), ['true', frontend(set, 'frontend.storage')]);
}

const tests = {
  async 'the base and the components are what the chart renders'() {
    const copy = path.join(scratch, 'kubernetes');
    for (const part of ['kubernetes', 'integrations']) fs.cpSync(path.join(root, 'deploy', part), path.join(scratch, part), { recursive: true });
    const edited = ['base/config/storage.yaml', 'components/mx-acme/kustomization.yaml']; // All other files must be current.
    for (const file of edited) fs.appendFileSync(path.join(copy, file), '# edited\n');
    const result = await run('python3', path.join(copy, 'render.py'), '--check').catch((e) => e);
    assert.deepEqual([result.code, result.stderr, result.stdout?.match(/^\S+(?= is out of date)/gm)], [1, '', edited]);
  },

  async 'the defaults need nothing else, and keep replicas apart'() {
    const set = checked(await rendered({}));
    const storage = pod(component(set, 'storage'));
    secretsAreMade(set);
    certificatesFit(set);
    apiIsAdmitted(set);
    assert.equal(storage.affinity.podAntiAffinity.requiredDuringSchedulingIgnoredDuringExecution[0].topologyKey, 'kubernetes.io/hostname');
    assert.equal(storage.topologySpreadConstraints[0].whenUnsatisfiable, 'DoNotSchedule');
    assert.equal(kind(set, 'HorizontalPodAutoscaler').length, 1);
  },

  async 'each switch works alone, and with all others'() {
    const all = checked(await rendered(everything));
    await run('helm', 'lint', '--strict', chart, '-f', written(everything));
    for (const [values, expect] of Object.values(SWITCHES)) {
      for (const set of [checked(await rendered(values)), all]) {
        expect(set);
        secretsAreMade(set);
      }
    }
  },

  async 'one value gives the public address to all pods that create links'() {
    const url = 'https://console.example.test';
    for (const api of [{ url }, { config: { 'api.url': url } }]) {
      const set = await rendered({ api, tools: { enabled: true } });
      for (const role of ['api', 'storage']) assert.equal(setting(set, component(set, role), 'api.url'), url);
      assert.equal(pod(component(set, 'tools')).containers[0].env.find((e) => e.name === 'PILLARBOX_API_URL').value, url);
    }
  },

  async 'two releases share a namespace'() {
    const [a, b] = [await rendered(everything, `${'long-'.repeat(10)}a`), await rendered(everything, `${'long-'.repeat(10)}b`)];
    const both = { ...a, entries: [...a.entries, ...b.entries] };
    assert.deepEqual([...ruleErrors(b), ...rules.services(both), ...rules.policies(both)], []);
    assert.equal(new Set(both.entries.map((e) => name(e.doc))).size, both.entries.length);
    assert.deepEqual(workloads(b).filter((d) => d.metadata.name.length > (d.kind === 'Job' ? 63 : 52)).map(name), []);
  },

  async 'bad values are refused by name'() {
    for (const values of REFUSED) await assert.rejects(rendered(values), (e) => e.stderr.includes(Object.keys(values)[0]), JSON.stringify(values));
    await assert.rejects(rendered({}, 'mail.prod'), /set fullnameOverride/);
  },

  async 'an upgrade keeps the CAs and what was scaled, and renews when it is due'() {
    const upgraded = (values) => rendered(values, 'pillarbox', ...ONLINE);
    const renewed = (set) => kind(set, 'Secret').filter((d) => JSON.stringify(d.data) !== JSON.stringify(named(live, name(d)).data)).map((d) => d.metadata.name.slice(10)).sort();
    const counts = (set) => Object.fromEntries(lasting(set).map((d) => [d.metadata.name.slice(10), d.spec.replicas]));
    const live = await upgraded({});
    cluster.docs = live.entries.map((e) => e.doc);
    for (const doc of lasting(live)) doc.spec.replicas = 5;
    const same = await upgraded({ frontend: { replicas: 3 }, relay: { replicas: 1 } });
    assert.deepEqual([renewed(same), counts(same)], [[], { storage: 5, frontend: 5, mx: 5, relay: 1, api: 5 }]);
    const asked = await upgraded({ certificates: { serial: 2 } });
    assert.deepEqual(renewed(asked), ['api', 'frontend', 'mx', 'mx-self-signed', 'node', 'operator', 'relay', 'self-signed']);
    certificatesFit(asked);
    named(live, 'Secret/pillarbox-node').metadata.annotations['pillarbox/renew-after'] = '2020-01-01';
    assert.deepEqual(renewed(await upgraded({ hostname: 'other.example.test' })), ['mx-self-signed', 'node', 'self-signed']);
    cluster.docs = cluster.docs.filter((d) => name(d) !== 'Secret/pillarbox-cas');
    await assert.rejects(upgraded({}), /new CAs would prevent/);
  },

  async 'the API has the operator\'s certificate only on request, and can be switched on later'() {
    const secret = (set) => volume(component(set, 'api'), 'cluster').secret.secretName;
    assert.equal(secret(await rendered({ api: { operatorRights: true } })), 'pillarbox-operator');
    const without = checked(await rendered({ api: { enabled: false } }));
    cluster.docs = without.entries.map((e) => e.doc);
    const later = await rendered({}, 'pillarbox', ...ONLINE);
    assert.deepEqual([component(without, 'api'), secret(later)], [undefined, 'pillarbox-api']);
    assert.deepEqual(named(later, 'Secret/pillarbox-node').data, named(without, 'Secret/pillarbox-node').data);
    certificatesFit(later);
  },

  async 'zones are required where nodes have them'() {
    for (const [labels, wanted] of [[{}, 'ScheduleAnyway'], [{ 'topology.kubernetes.io/zone': 'a' }, 'DoNotSchedule']]) {
      cluster.docs = [{ apiVersion: 'v1', kind: 'Node', metadata: { name: 'node', labels } }];
      assert.equal(pod(component(await rendered({}, 'pillarbox', ...ONLINE), 'storage')).topologySpreadConstraints[0].whenUnsatisfiable, wanted);
    }
  },

  async 'overlays build, under other names too'() {
    if (!has('kustomize')) return console.log('not tried: kustomize is not installed');
    const older = await overlay({
      resources: ['overlays/balancer'], namespace: 'mail', namePrefix: 'x-', nameSuffix: '-y', replicas: [{ name: 'pillarbox-storage', count: 5 }],
      patches: [{ patch: '{apiVersion: batch/v1, kind: Job, metadata: {name: pillarbox-storage-join}, spec: {backoffLimit: 3}}' },
        { target: { name: 'pillarbox-frontend', kind: 'Deployment' }, patch: JSON.stringify([{ op: 'replace', path: '/spec/replicas', value: 4 },
          { op: 'test', path: '/spec/template/spec/containers/0/env/1/name', value: 'PILLARBOX_PROXY_NETWORKS' },
          { op: 'add', path: '/spec/template/metadata/annotations', value: { scrape: 'true' } }]) }],
    });
    assert.equal(setting(older, component(older, 'storage'), 'cluster.peer_address'), 'tcp://x-pillarbox-storage-y-0.x-pillarbox-storage-y:2102');
    const more = await overlay({ resources: ['base'], components: ['components/acme', 'components/api', 'components/backup', 'components/mx-acme'], namePrefix: 'x-' });
    apiIsAdmitted(more);
    assert.equal(frontend(more, 'acme.listen'), '*:2880');
    assert.ok(component(more, 'backup') && setting(more, component(more, 'storage'), 'storage.backup_age_max'));
    const rights = await overlay({ resources: ['base'], namespace: 'mail', namePrefix: 'x-' });
    assert.deepEqual(kind(rights, 'ClusterRoleBinding')[0].subjects, [{ kind: 'ServiceAccount', name: 'x-pillarbox-storage-scale', namespace: 'mail' }]);
    assert.equal(setting(rights, component(rights, 'storage'), 'cluster.zone_from_node'), 'true');
    return assert.ok(component(await overlay({ resources: ['base'], components: ['components/backup', 'components/restore'] }), 'restore'));
  },

  'all of that has the types of the API'() {
    assert.deepEqual(typedErrors(modules, [...printed.values()]), []);
  },
};

await runTests(tests);
