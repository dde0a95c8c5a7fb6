// What platform teams set in the chart: addresses and names, the settings of all pods, further workloads, and changes that are
// refused. An argument chooses the tests that have it in their name. It needs the project's history.
// Covers: deploy/kubernetes/chart/** deploy/integrations/grafana

import assert from 'node:assert/strict';
import { X509Certificate } from 'node:crypto';
import { component, containers, kind, lasting, name, pod, template, workloads } from './documents.mjs';
import { chart, checked, cluster, frontend, named, ONLINE, refused, rendered, run, runTests, written } from './helm.mjs';
import { from, released, releases, reusing } from './released.mjs';
import { modules, read, yaml } from './sets.mjs';
import { typedErrors } from './typed.mjs';

const ALL = { backup: { enabled: true }, restore: { enabled: true }, rspamd: { enabled: true }, tools: { enabled: true }, ldap: { enabled: true },
  serviceMonitor: { enabled: true }, grafanaDashboard: { enabled: true } };
const ACME = { enabled: true, contact: 'postmaster@example.test' };
const BALANCED = { type: 'LoadBalancer' };
const NO_MX = { enabled: false };
const upgraded = (values) => rendered(values, 'pillarbox', ...ONLINE);
const notes = async (values) => (await run('helm', 'install', 'pillarbox', chart, '-n', 'mail', '--dry-run=client', '-f', written(values))).split('\nNOTES:')[1];
const service = (set, suffix) => named(set, `Service/pillarbox-${suffix}`);
const numbers = (doc) => doc.spec.ports.map((p) => p.port);
const pods = (set) => [...workloads(set).map(template), ...kind(set, 'Pod')];
const role = (p) => p.metadata.labels['app.kubernetes.io/component'];

// The objects of a release with these values are the cluster's, with five storage pods.
async function running(values) {
  const live = await rendered(values);
  const claim = (i) => ({ apiVersion: 'v1', kind: 'PersistentVolumeClaim',
    metadata: { name: `data-pillarbox-storage-${i}`, namespace: 'mail', labels: component(live, 'storage').spec.selector.matchLabels } });
  component(live, 'storage').spec.replicas = 5;
  cluster.docs = [...live.entries.map((e) => e.doc), ...[0, 1, 2, 3, 4].map(claim)];
  return live;
}

const SIDECAR = { name: 'logs', image: 'logs:1' };
const ZONES = { maxSkew: 2, topologyKey: 'topology.kubernetes.io/zone', whenUnsatisfiable: 'ScheduleAnyway' };
const POOL = { nodeAffinity: { requiredDuringSchedulingIgnoredDuringExecution: { nodeSelectorTerms: [{ matchExpressions: [{ key: 'pool', operator: 'Exists' }] }] } } };
const SETTINGS = { commonLabels: { team: 'mail' }, podLabels: { mesh: 'off' }, podAnnotations: { note: 'all' }, priorityClassName: 'high', affinity: POOL,
  nodeSelector: { os: 'linux' }, tolerations: [{ key: 'mail', operator: 'Exists' }], extraContainers: [SIDECAR], extraInitContainers: [{ name: 'first', image: 'first:1' }],
  extraEnv: [{ name: 'TZ', value: 'UTC' }], extraVolumes: [{ name: 'more', emptyDir: {} }], extraVolumeMounts: [{ name: 'more', mountPath: '/more' }],
  podSecurityContext: { runAsUser: 1000680000 }, securityContext: { runAsGroup: 7 } };

const CANNOT_WORK = [
  [{ podLabels: { 'app.kubernetes.io/name': 'x' } }, /podLabels|app.kubernetes.io\/name/],
  [{ commonLabels: { team: 'two words' } }, /commonLabels/],
  [{ relay: { priorityClass: 'x' } }, /relay/],
  [{ extraEnv: [{ name: 'N', value: 1 }] }, /extraEnv/],
  [{ service: { loadBalancerSourceRanges: ['192.0.2.0/24'] } }, /needs service.type=LoadBalancer/],
  [{ service: { nodePorts: { smtp: 30025 } } }, /nodePorts needs/],
  [{ mx: NO_MX, service: { ...BALANCED, nodePorts: { smtp: 30025, imap: 30025 } } }, /have the nodePort 30025/],
  [{ service: { ...BALANCED, single: true, mx: { loadBalancerIP: '192.0.2.25' } } }, /service.mx.loadBalancerIP has no effect/],
  [{ service: { ipFamilies: ['IPv4', 'IPv6'] } }, /two ipFamilies/],
  [{ storage: { resources: { requests: { memory: '8Gi' } } } }, /requests 8Gi of memory/],
  [{ api: { resources: { limits: { memory: '2GB' } } } }, /resource value "2GB" is not a valid quantity/],
  [{ relay: { extraContainers: [{ name: 'resolver', image: 'x:1' }] } }, /have the name resolver/],
  [{ extraVolumes: [{ name: 'data', emptyDir: {} }] }, /storage pods have the name data/],
  [{ frontend: { extraVolumeMounts: [{ name: 'more', mountPath: '/more' }] } }, /lacks the volume more/],
  [{ frontend: { extraVolumeMounts: [{ name: 'tls', mountPath: '/var/tmp' }] } }, /have the mountPath \/var\/tmp/],
  [{ podSecurityContext: { runAsUser: 0 } }, /needs runAsNonRoot: false/],
  [{ securityContext: { privileged: true } }, /needs allowPrivilegeEscalation/],
  [{ topologySpreadConstraints: [ZONES] }, /storage.spreadByZone/],
];

await runTests({
  async 'each running release keeps its Services and NetworkPolicies, also by --reuse-values'() {
    const fixed = (set) => [...kind(set, 'Service', 'RoleBinding', 'NetworkPolicy'),
      ...lasting(set).map((d) => [d.spec.selector, d.spec.volumeClaimTemplates, pod(d).securityContext])];
    for (const values of [{}, { service: { type: 'NodePort' }, api: { enabled: false, config: { 'api.listen': '*:8080' } }, rspamd: { enabled: true }, serviceMonitor: { enabled: true } },
      { service: { ...BALANCED, annotations: { pool: 'a' } }, acme: ACME, autoconfig: { enabled: true }, proxy: { enabled: true, networks: ['10.0.5.0/24'], annotations: { proxy: 'v2' } } }]) {
      for (const old of releases) {
        const live = await from(old.released, values);
        const same = old === releases.at(-1) ? values : { ...values, networkPolicy: { dnsPorts: [] } };
        cluster.docs = live.entries.map((e) => e.doc);
        for (const folder of [chart, old.reusing]) assert.deepEqual(fixed(await from(folder, same, ...ONLINE)), fixed(live));
      }
    }
  },

  async 'resources are merged with their defaults, also by --reuse-values'() {
    const of = (set, ...names) => pods(set).flatMap((p) => [...p.spec.initContainers ?? [], ...p.spec.containers]).filter((c) => names.includes(c.name));
    const later = (set) => of(set, 'resolver', 'ldap', 'tools', 'test').map((c) => [c.name, c.resources]);
    const values = { ...ALL, ldap: { enabled: true, secretName: 'ldap' } };
    const resources = { requests: { cpu: '75m' }, limits: { cpu: 1 } };
    const changed = { ...values, relay: { resolver: { resources }, securityContext: { runAsGroup: 7 } }, tests: { resources } };
    const [plain, set] = [await rendered(values), await rendered(changed)];
    assert.deepEqual(of(plain, 'resolver'), of(await from(released, {}), 'resolver').map((c) => ({ ...c, image: of(plain, 'relay')[0].image })));
    assert.deepEqual(of(set, 'resolver', 'test').map((c) => c.resources),
      ['64Mi', '32Mi', '32Mi'].map((memory) => ({ requests: { cpu: '75m', memory }, limits: { cpu: 1, memory: '256Mi' } })));
    assert.equal(of(set, 'resolver')[0].securityContext.runAsGroup, 7);
    assert.deepEqual([later(await from(reusing, values)), later(await from(reusing, changed))], [later(plain), later(set)]);
    assert.deepEqual(of(await rendered({ relay: { resolver: { resources: { limits: null } } } }), 'resolver')[0].resources, { requests: { cpu: '50m', memory: '64Mi' } });
  },

  async 'one Service has all ports, and both names work within the cluster'() {
    const values = { service: { ...BALANCED, single: true, annotations: { pool: 'a' }, loadBalancerIP: '192.0.2.25', nodePorts: { smtp: 30025 } }, acme: ACME };
    const set = checked(await rendered(values));
    const [mx, mail] = [service(set, 'mx'), service(set, 'mail')];
    assert.deepEqual(kind(set, 'Service').filter((d) => d.spec.type), [mail]);
    assert.deepEqual([numbers(mail), numbers(mx)], [[25, 587, 465, 143, 993, 110, 995, 4190, 80], [25, 80]]);
    assert.deepEqual([mail.spec.loadBalancerIP, mail.spec.ports[0].nodePort, mail.metadata.annotations, mx.metadata.annotations], ['192.0.2.25', 30025, { pool: 'a' }, undefined]);
    assert.match(await notes(values), /for mail.example.test:\s+kubectl -n mail get service pillarbox-mail\n/);
    assert.match(await notes({ service: BALANCED, mx: NO_MX }), /WARNING: .* two balancers/);
  },

  async 'the notes advise more memory for large volumes'() {
    assert.match(await notes({ storage: { size: '16T' } }), /WARNING: storage.resources.limits.memory .* Raise it to 13Gi\./);
    assert.doesNotMatch(await notes({ storage: { size: '3700G' } }), /limits.memory/);
    assert.doesNotMatch(await notes({ storage: { size: '16T', resources: { limits: { memory: '13Gi' } } } }), /limits.memory/);
  },

  async 'each Service has its own name, address and annotations'() {
    const values = { mx: NO_MX, service: { ...BALANCED, annotations: { pool: 'a', both: 'yes' }, loadBalancerClass: 'example.test/lb', labels: { open: 'yes' },
      mx: { hostname: 'mx.example.test', loadBalancerIP: '192.0.2.25', annotations: { pool: 'b' } },
      mail: { hostname: 'imap.example.test', loadBalancerIP: '192.0.2.93', loadBalancerSourceRanges: ['198.51.100.0/24'], externalTrafficPolicy: 'Cluster' } },
    proxy: { enabled: true, networks: ['10.0.5.0/24'], loadBalancerIP: '192.0.2.5', nodePorts: { smtp: 30025 } } };
    const names = ['mail.example.test', 'mx.example.test', 'imap.example.test'];
    const set = checked(await rendered(values));
    const of = (get) => ['mx', 'mail', 'balancer'].map((suffix) => get(service(set, suffix)));
    assert.deepEqual(of((d) => d.spec.loadBalancerIP), ['192.0.2.25', '192.0.2.93', '192.0.2.5']);
    assert.deepEqual(of((d) => d.metadata.annotations), [{ pool: 'b', both: 'yes' }, { pool: 'a', both: 'yes' }, undefined]);
    assert.deepEqual(of((d) => [d.spec.externalTrafficPolicy, d.spec.loadBalancerSourceRanges, d.spec.loadBalancerClass, d.metadata.labels.open].join()),
      ['Local,,example.test/lb,yes', 'Cluster,198.51.100.0/24,example.test/lb,yes', 'Local,,,']);
    assert.deepEqual(['hostname', 'public.mx', 'public.hostname'].map((key) => frontend(set, key)), names);
    assert.equal(new X509Certificate(Buffer.from(named(set, 'Secret/pillarbox-self-signed').data['tls.crt'], 'base64')).subjectAltName, names.map((n) => `DNS:${n}`).join(', '));
    const issued = await rendered({ ...values, acme: ACME, certManager: { issuerRef: { name: 'public' } } });
    assert.deepEqual([named(issued, 'Certificate/pillarbox-tls').spec.dnsNames, frontend(issued, 'acme.hosts')], [names, names.slice(1).join(', ')]);
    assert.match(await notes({ service: values.service }), /pillarbox-mx for mx.example.test, and that of pillarbox-mail for imap.example.test/);
    assert.equal(frontend(await rendered({ mx: NO_MX, service: { mail: values.service.mail, ...BALANCED } }), 'public.mx'), 'mail.example.test');
  },

  async 'every pod takes the settings, and no selector does'() {
    const [plain, set] = [await rendered(ALL), await rendered({ ...ALL, ...SETTINGS })];
    const fixed = (s) => s.entries.map(({ doc }) => [doc.spec?.selector, doc.spec?.podSelector, doc.spec?.volumeClaimTemplates]);
    assert.deepEqual(['storage', 'frontend', 'mx', 'relay', 'api', 'rspamd', 'backup', 'restore', 'tools', 'tests'].filter((c) => !pods(set).map(role).includes(c)), []);
    for (const p of pods(set)) {
      const { metadata, spec } = p;
      const main = spec.containers.findLast((c) => c.name !== 'logs');
      assert.deepEqual([metadata.labels.team, metadata.labels.mesh, metadata.annotations.note, spec.priorityClassName, spec.nodeSelector, spec.tolerations,
        spec.affinity.nodeAffinity, spec.volumes.at(-1), spec.securityContext.runAsUser, spec.securityContext.runAsNonRoot],
      ['mail', 'off', 'all', 'high', SETTINGS.nodeSelector, SETTINGS.tolerations, POOL.nodeAffinity, ...SETTINGS.extraVolumes, 1000680000, true], role(p));
      assert.deepEqual([main.env.at(-1), main.volumeMounts.at(-1), main.securityContext.runAsGroup, main.securityContext.readOnlyRootFilesystem],
        [...SETTINGS.extraEnv, ...SETTINGS.extraVolumeMounts, 7, true], role(p));
      assert.ok(spec.initContainers.some((c) => c.name === 'first'), role(p));
      if (spec.restartPolicy === 'Never') assert.deepEqual([spec.initContainers.at(-1), spec.containers.includes(SIDECAR)], [{ ...SIDECAR, restartPolicy: 'Always' }, false]);
      else assert.deepEqual(spec.containers.at(-1), SIDECAR);
    }
    assert.deepEqual(set.entries.filter((e) => e.doc.metadata.labels.team !== 'mail').map((e) => name(e.doc)), []);
    assert.deepEqual(fixed(set), fixed(plain));
    assert.deepEqual(pod(component(set, 'storage')).affinity.podAntiAffinity, pod(component(plain, 'storage')).affinity.podAntiAffinity);
    assert.notEqual(name(component(set, 'restore')), name(component(plain, 'restore')), 'a Job cannot be changed');
    assert.deepEqual(typedErrors(modules, set.entries), []);
  },

  async 'a workload\'s own settings go before those of all, and null removes the ids'() {
    const set = await rendered({ priorityClassName: 'low', storage: { priorityClassName: 'high' }, frontend: { topologySpreadConstraints: [ZONES] },
      extraEnv: [{ name: 'TZ', value: 'UTC' }], relay: { extraEnv: [{ name: 'TZ', value: 'CET' }], podSecurityContext: { runAsUser: null } } });
    assert.deepEqual(['storage', 'api'].map((c) => pod(component(set, c)).priorityClassName), ['high', 'low']);
    assert.deepEqual(containers(component(set, 'relay')).flatMap((c) => c.env ?? []).filter((e) => e.name === 'TZ'), [{ name: 'TZ', value: 'CET' }]);
    assert.deepEqual(['relay', 'api'].map((c) => pod(component(set, c)).securityContext.runAsUser), [undefined, 10001]);
    assert.deepEqual(pod(component(set, 'frontend')).topologySpreadConstraints, [ZONES]);
    for (const podSecurityContext of [null, { runAsUser: null, runAsGroup: null, fsGroup: null }]) {
      for (const p of pods(await rendered({ ...ALL, podSecurityContext }))) {
        assert.deepEqual(Object.keys(p.spec.securityContext).sort(), ['fsGroupChangePolicy', 'runAsNonRoot', 'seccompProfile']);
      }
    }
  },

  async 'the rarer settings reach pods, Services and the relays\' policy'() {
    const fields = { runtimeClassName: 'gvisor', schedulerName: 'own', dnsConfig: { searches: ['example.test'] }, hostAliases: [{ ip: '192.0.2.1', hostnames: ['old'] }] };
    const [extraEnvFrom, affinity] = [[{ secretRef: { name: 'more' } }], { podAffinity: { preferredDuringSchedulingIgnoredDuringExecution: [] } }];
    const addresses = { externalIPs: ['192.0.2.7'], ipFamilyPolicy: 'PreferDualStack', ipFamilies: ['IPv6', 'IPv4'] };
    const set = await rendered({ ...fields, extraEnvFrom, affinity: POOL, api: { affinity, securityContext: { readOnlyRootFilesystem: null } }, service: addresses,
      frontend: { config: { 'relay.port': 2626 } } });
    const api = pod(component(set, 'api'));
    assert.deepEqual(api, { ...api, ...fields });
    assert.deepEqual([api.containers[0].envFrom, Object.keys(api.affinity)], [extraEnvFrom, ['podAffinity', 'podAntiAffinity']]);
    assert.ok(!('readOnlyRootFilesystem' in api.containers[0].securityContext));
    assert.deepEqual(service(set, 'mx').spec, { ...service(set, 'mx').spec, ...addresses });
    assert.deepEqual(named(set, 'NetworkPolicy/pillarbox-relay').spec.egress[1].ports.at(-1), { port: 2626 });
  },

  async 'a Secret for LDAP without its file is refused'() {
    cluster.docs = [{ apiVersion: 'v1', kind: 'Secret', metadata: { name: 'pillarbox-ldap', namespace: 'mail' }, data: { 'ldap.yml': '' } }];
    await refused(upgraded({ ldap: { enabled: true } }), /has no entry named ldap.yaml/);
  },

  async 'NetworkPolicies are off, or open further ports'() {
    const rule = { ports: [{ port: 9100 }] };
    const set = await rendered({ networkPolicy: { egressPorts: [24, 25], extraIngress: [rule], extraEgress: [rule] }, relay: { resolver: { forwarders: ['192.0.2.53@5300'] } },
      frontend: { config: { 'relay.smarthost': 'a.example.test:2525, 2001:db8::26, smtps://[2001:db8::1]:2465' } } });
    const { egress } = named(set, 'NetworkPolicy/pillarbox-relay').spec;
    assert.deepEqual([egress[1].ports.slice(6).map((p) => p.port), egress[2]], [[5353, 5353, 24, 2525, 2465, 5300, 5300], rule]);
    for (const policy of kind(set, 'NetworkPolicy')) assert.deepEqual(policy.spec.ingress.at(-1), rule);
    assert.deepEqual(kind(await rendered({ ...ALL, networkPolicy: { enabled: false } }), 'NetworkPolicy'), []);
  },

  async 'LDAP runs where passwords are checked; the dashboard and further objects are there'() {
    const set = checked(await rendered({ ldap: { enabled: true }, grafanaDashboard: { enabled: true, namespace: 'grafana' },
      extraObjects: [{ apiVersion: 'v1', kind: 'ServiceAccount', metadata: { name: '{{ .Release.Name }}-map' } }, 'apiVersion: v1\nkind: ServiceAccount\nmetadata: {name: text}'] }));
    const { metadata, data } = named(set, 'ConfigMap/pillarbox-dashboard');
    assert.deepEqual(pods(set).filter((p) => p.spec.initContainers?.[0].command?.[0] === '/usr/bin/pillarbox-ldap').map(role).sort(), ['api', 'frontend']);
    assert.deepEqual([metadata.namespace, metadata.labels.grafana_dashboard, yaml.parse(data['pillarbox.json'])],
      ['grafana', '1', JSON.parse(read('deploy/integrations/grafana/pillarbox.json'))]);
    assert.ok(named(set, 'ServiceAccount/pillarbox-map') && named(set, 'ServiceAccount/text'));
  },

  async 'helm test asks ports that the Services have'() {
    const set = await rendered({ service: { single: true } });
    const urls = named(set, 'Pod/pillarbox-test-ports').spec.containers[0].args.slice(1).map((url) => new URL(url));
    const standard = { 'smtp:': 25, 'smtps:': 465, 'imap:': 143, 'imaps:': 993 };
    assert.deepEqual(urls.filter((url) => !numbers(named(set, `Service/${url.hostname}`)).includes(Number(url.port) || standard[url.protocol])), []);
    assert.deepEqual([urls.length, ...kind(set, 'Pod').map((d) => d.metadata.annotations['helm.sh/hook'])], [6, 'test', 'test']);
    const fewer = await rendered({ frontend: { config: { 'imap.listen': '', 'submission.listen': '127.0.0.1:2587, [::1]:2587', 'imaps.listen': '127.0.0.1:993, *:2993' } } });
    assert.deepEqual(named(fewer, 'Pod/pillarbox-test-ports').spec.containers[0].args, ['probe', 'smtp://pillarbox-mx', 'smtps://pillarbox-mail', 'imaps://pillarbox-mail']);
  },

  async 'helm test deletes its pods, if this Helm reads their logs first'() {
    const [major, minor] = (await run('helm', 'version', '--short')).match(/\d+/g).map(Number);
    const policy = major * 100 + minor >= 401 ? 'before-hook-creation,hook-succeeded,hook-failed' : 'before-hook-creation';
    assert.deepEqual(kind(await rendered({}), 'Pod').map((d) => d.metadata.annotations['helm.sh/hook-delete-policy']), [policy, policy]);
  },

  async 'values that cannot work are refused'() {
    for (const [values, why] of CANNOT_WORK) await refused(rendered(values), why);
  },

  async 'changes of the volumes, the name and the issuer are refused, with the steps'() {
    const live = await running({ storage: { size: '1Gi' } });
    const storage = { size: '1024Mi' };
    await upgraded({ storage, podSecurityContext: { runAsUser: 5, fsGroup: 5 } });
    await refused(upgraded({ storage: { size: '1.5Gi' } }), /patch -p '\{"spec".*"1.5Gi".*\n.*pillarbox-storage --cascade=orphan\n.*storage.replicas=5/);
    await refused(upgraded({ storage: { size: '1G' } }), /storage.size=1Gi .* neither shrink/);
    await refused(upgraded({ storage: { ...storage, storageClass: 'fast' } }), /storageClass="", .* nor change their class/);
    await refused(upgraded({ storage, fullnameOverride: 'mail' }), /Set fullnameOverride=pillarbox/);
    await refused(upgraded({ storage, podSecurityContext: { runAsUser: 5 } }), /belong to user 10001/);
    await refused(upgraded({ storage, certManager: { enabled: true } }), /--replicas=0\n.*\n.*--replicas=5/);
    await refused(upgraded({ storage, certificates: { generate: false } }), /resource-policy=keep/);
    await refused(upgraded({ storage, restore: { enabled: true } }), /backup.existingClaim/);
    cluster.docs = cluster.docs.filter((d) => d !== component(live, 'storage'));
    assert.equal(component(await upgraded({ storage: { size: '2Gi', replicas: 5 } }), 'storage').spec.replicas, 5);
  },

  async 'changes of the backup\'s claim and of Services are refused if Kubernetes would'() {
    const backup = { enabled: true, storageClass: 'slow' };
    const values = { backup, mx: NO_MX, service: { ...BALANCED, loadBalancerClass: 'example.test/a', ipFamilies: ['IPv4'], nodePorts: { smtp: 30025 } } };
    const live = await running(values);
    const changed = (key, change) => upgraded({ ...values, [key]: { ...values[key], ...change } });
    const slow = { apiVersion: 'storage.k8s.io/v1', kind: 'StorageClass', metadata: { name: 'slow' } };
    const claim = Object.assign(named(live, 'PersistentVolumeClaim/pillarbox-backup'), { status: { phase: 'Bound' } });
    cluster.docs.push(slow);
    await changed('backup', { storageClass: '' }); // as if the cluster had filled its default in
    claim.metadata.managedFields = [{ manager: 'helm', fieldsV1: { 'f:spec': { 'f:storageClassName': {} } } }];
    for (const change of [{ storageClass: '' }, { storageClass: 'fast' }, { size: '99Gi' }]) await refused(changed('backup', change), /neither shrink nor change/);
    await refused(changed('backup', { size: '1Ti' }), /can grow only/);
    await upgraded({ ...values, backup: { ...backup, size: '1Ti' }, storage: { spreadByZone: 'preferred' }, rbac: { readNodes: false } }); // a namespace's admin may not read the class
    slow.allowVolumeExpansion = true;
    await changed('backup', { size: '1Ti' });
    await refused(changed('service', { loadBalancerClass: 'example.test/b' }), /service.loadBalancerClass="example.test\/a".*delete service pillarbox-mx/);
    await refused(changed('service', { ipFamilies: ['IPv6'] }), /first of a Service's ipFamilies/);
    await refused(changed('service', { single: true }), /pillarbox-mx has the node port 30025/);
  },
});
