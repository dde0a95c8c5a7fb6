// What the API's types do not say of our manifests. Each rule takes a set (sets.mjs) and returns lines.

import { component, configOf, containers, kind, lasting, name, ours, pod, ports, selects, servers, setting, workloads } from './documents.mjs';

const NUMBERS = { smtp: 25, submission: 587, submissions: 465, lmtp: 24, imap: 143, imaps: 993, pop3: 110, pop3s: 995,
  managesieve: 4190, rpc: 2100, events: 2101, peer: 2102 };
const SWITCHED = { acme: 80, api: 80, https: 443, rspamd: 11333 };
// The key of the configuration behind each port of a container.
const LISTEN = { rpc: 'storage.listen', events: 'storage.publish', peer: 'cluster.peer_listen' };
const ADMIN = { storage: 'storage.admin', api: 'api.admin_listen' }; // by the role
const PROTECTIONS = ['storage.undelete_retention', 'confine.enabled', 'rspamd.forward_junk', 'limits.count_local'];
const DRAIN_S = 25; // frontend.drain_timeout

// The protocol behind a container's port for balancers, such as proxy-25.
const proxied = (port) => Object.entries({ ...NUMBERS, ...SWITCHED }).find(([, number]) => port === `proxy-${number}`)?.[0];
const role = (doc) => ours(doc)[0].args[0];
const behind = (set, selector) => lasting(set).filter((w) => selects(selector, w));

function want(lines, ok, text) {
  if (!ok) lines.push(text);
}

function security(set) {
  const lines = [];
  for (const doc of workloads(set)) {
    const p = pod(doc).securityContext ?? {};
    want(lines, p.runAsNonRoot === true && p.runAsUser > 0, `${name(doc)}: runAsNonRoot with a number`);
    want(lines, p.seccompProfile?.type === 'RuntimeDefault', `${name(doc)}: seccompProfile RuntimeDefault`);
    want(lines, p.fsGroup > 0, `${name(doc)}: fsGroup, or the keys cannot be read`);
    want(lines, pod(doc).automountServiceAccountToken === false, `${name(doc)}: automountServiceAccountToken false`);
    want(lines, pod(doc).enableServiceLinks === false, `${name(doc)}: enableServiceLinks false`);
    for (const c of containers(doc)) {
      const s = c.securityContext ?? {};
      want(lines, s.allowPrivilegeEscalation === false, `${name(doc)}: ${c.name}: allowPrivilegeEscalation false`);
      want(lines, s.readOnlyRootFilesystem === true, `${name(doc)}: ${c.name}: readOnlyRootFilesystem`);
      want(lines, s.capabilities?.drop?.includes('ALL') && !s.capabilities.add, `${name(doc)}: ${c.name}: drop ALL`);
      want(lines, c.resources?.requests?.cpu && c.resources?.requests?.memory && c.resources?.limits?.memory,
        `${name(doc)}: ${c.name}: resources`);
      for (const m of c.volumeMounts ?? []) {
        const v = pod(doc).volumes.find((volume) => volume.name === m.name);
        want(lines, v || doc.spec.volumeClaimTemplates?.some((t) => t.metadata.name === m.name), `${name(doc)}: no volume ${m.name}`);
        want(lines, !(m.subPath && (v?.secret || v?.projected)), `${name(doc)}: ${m.name} has a subPath, so renewals never arrive`);
      }
    }
    for (const v of pod(doc).volumes ?? []) {
      const keys = v.secret ?? v.projected;
      want(lines, !keys || keys.defaultMode === 0o440, `${name(doc)}: secret ${v.name} has mode 0440`);
    }
  }
  return lines;
}

function probes(set) {
  const lines = [];
  const known = set.program.adminPaths;
  for (const doc of servers(set)) {
    for (const c of ours(doc)) {
      for (const probe of ['startupProbe', 'readinessProbe', 'livenessProbe']) {
        const get = c[probe]?.httpGet;
        want(lines, get && known.includes(get.path.split('?')[0]), `${name(doc)}: ${probe}: a path of the program (${known.join(' ')})`);
        want(lines, get && c.ports.some((p) => p.name === get.port), `${name(doc)}: ${probe}: a port of the container`);
      }
      // The console must be reached without a majority.
      const ready = c.args[0] === 'api' ? '/readyz?exclude=majority' : '/readyz';
      want(lines, c.readinessProbe?.httpGet?.path === ready, `${name(doc)}: readiness asks ${ready}`);
      // /readyz needs a quorum: a partition must not restart pods.
      want(lines, c.livenessProbe?.httpGet?.path === '/healthz', `${name(doc)}: liveness asks /healthz, not for a quorum`);
    }
  }
  return lines;
}

function services(set) {
  const lines = [];
  for (const doc of kind(set, 'Service').filter((d) => d.spec.ports[0].name !== 'admin')) {
    const selected = behind(set, doc.spec.selector);
    want(lines, selected.length === 1, `${name(doc)}: selects one workload`);
    for (const p of doc.spec.ports) {
      const number = NUMBERS[p.name] ?? SWITCHED[p.name];
      want(lines, p.port === number, `${name(doc)}: ${p.name} is ${number}`);
      want(lines, selected.every((w) => ports(w).some((c) => c.name === p.targetPort)),
        `${name(doc)}: no container has the port ${p.targetPort}`);
    }
  }
  const offered = kind(set, 'Service').flatMap((d) => d.spec.ports.map((p) => p.name));
  for (const p of Object.keys(NUMBERS)) want(lines, offered.includes(p), `no Service offers ${p}`);
  return lines;
}

function policies(set) {
  const lines = [];
  for (const doc of kind(set, 'NetworkPolicy')) {
    const selected = behind(set, doc.spec.podSelector.matchLabels);
    const open = doc.spec.ingress.flatMap((i) => i.ports.map((p) => p.port)).sort().join();
    want(lines, selected.length === 1, `${name(doc)}: selects one workload`);
    want(lines, selected.every((w) => ports(w).map((c) => c.name).sort().join() === open), `${name(doc)}: has a rule for each port, and no other`);
  }
  for (const w of lasting(set)) {
    const one = (k, labels) => kind(set, k).filter((d) => selects(labels(d), w)).length === 1;
    want(lines, one('NetworkPolicy', (d) => d.spec.podSelector.matchLabels), `${name(w)}: one NetworkPolicy`);
    want(lines, one('PodDisruptionBudget', (d) => d.spec.selector.matchLabels), `${name(w)}: one PodDisruptionBudget`);
  }
  return lines;
}

// Ports of containers are where the configuration listens.
function listeners(set) {
  const lines = [];
  for (const doc of servers(set)) {
    want(lines, configOf(set, doc), `${name(doc)}: its configuration is not among the manifests`);
    // In the base, the frontends declare port 25 for overlays that open it.
    const unused = (c) => c.name === 'smtp' && role(doc) === 'frontend' && component(set, 'mx') && setting(set, doc, 'smtp.listen') === '';
    for (const p of ports(doc).filter((c) => !proxied(c.name) && !unused(c))) {
      const key = { ...LISTEN, admin: ADMIN[role(doc)] }[p.name] ?? `${p.name}.listen`;
      want(lines, setting(set, doc, key)?.endsWith(`:${p.containerPort}`), `${name(doc)}: ${key} is not port ${p.containerPort}`);
    }
  }
  return lines;
}

// Whoever reaches a port that takes PROXY headers can claim any address.
function balancers(set) {
  const lines = [];
  for (const doc of servers(set)) {
    const rules = kind(set, 'NetworkPolicy').filter((d) => selects(d.spec.podSelector.matchLabels, doc)).flatMap((d) => d.spec.ingress);
    for (const p of ports(doc).filter((c) => proxied(c.name))) {
      const key = `${proxied(p.name)}.proxy_listen`;
      const from = rules.filter((r) => r.ports.some((a) => a.port === p.name)).flatMap((r) => r.from ?? [{}]);
      want(lines, setting(set, doc, key) === `*:${p.containerPort}`, `${name(doc)}: ${key} is not port ${p.containerPort}`);
      want(lines, from.map((f) => f.ipBlock?.cidr ?? 'others').join(', ') === setting(set, doc, 'proxy.networks'),
        `${name(doc)}: ${p.name} is open to proxy.networks and to nobody else`);
    }
  }
  for (const doc of kind(set, 'Service').filter((d) => d.spec.ports.some((p) => proxied(p.targetPort)))) {
    want(lines, doc.spec.ports.every((p) => proxied(p.targetPort) === p.name), `${name(doc)}: each port leads to its own for balancers`);
    want(lines, doc.spec.externalTrafficPolicy === 'Local', `${name(doc)}: externalTrafficPolicy Local`);
  }
  return lines;
}

// The root file system is read-only, and mail from other servers waits in files while it is checked. Relays keep their lock files there.
function spool(set) {
  const lines = [];
  const { folder, gib } = set.program.spool;
  for (const doc of servers(set).filter((d) => ports(d).some((p) => p.name === 'smtp') || ours(d)[0].args[0] === 'relay')) {
    const mount = ours(doc)[0].volumeMounts.find((m) => m.mountPath === folder && !m.readOnly);
    const limit = pod(doc).volumes.find((v) => v.name === mount?.name)?.emptyDir?.sizeLimit;
    want(lines, /^\d+Gi$/.test(limit) && parseInt(limit, 10) > gib, `${name(doc)}: an emptyDir at ${folder} for more than ${gib} GiB`);
  }
  return lines;
}

function environment(set) {
  const lines = [];
  for (const doc of workloads(set)) {
    for (const e of containers(doc).flatMap((c) => c.env ?? [])) {
      const key = e.name.startsWith('PILLARBOX_');
      want(lines, !key || set.program.environment.includes(e.name), `${name(doc)}: the program has no key ${e.name}`);
    }
  }
  return lines;
}

// The nodes that files name are those that the StatefulSet makes, and nobody has to add them.
function nodes(set) {
  const lines = [];
  const doc = component(set, 'storage');
  const host = (i) => `tcp://${doc.metadata.name}-${i}.${doc.spec.serviceName}`;
  const seeds = Array.from({ length: Math.min(doc.spec.replicas, 3) }, (_, i) => `${host(i)}:2100`).join(',');
  const is = (d, key, value) => want(lines, setting(set, d, key) === value, `${name(d)}: ${key} is not ${value}`);
  want(lines, doc.spec.podManagementPolicy === 'Parallel', `${name(doc)}: podManagementPolicy Parallel`);
  is(doc, 'cluster.start', 'auto');
  is(doc, 'cluster.statefulset', doc.metadata.name);
  is(doc, 'cluster.seeds', seeds);
  is(doc, 'cluster.host', 'host-1');
  for (const port of ['rpc', 'events', 'peer']) is(doc, `cluster.${port}_address`, `${host(0)}:${NUMBERS[port]}`);
  for (const d of ['frontend', 'relay']) is(component(set, d), 'frontend.storage', seeds);
  want(lines, kind(set, 'Job').every((j) => ['restore', 'standby-site'].some((c) => j === component(set, c))), 'a Job, which the next apply cannot change');
  const service = kind(set, 'Service').find((s) => s.metadata.name === doc.spec.serviceName);
  want(lines, service?.spec.clusterIP === 'None' && service.spec.publishNotReadyAddresses === true,
    `Service/${doc.spec.serviceName}: headless, with pods that are not ready`);
  return lines;
}

// A storage pod that is scaled away asks the API, and has hours to drain. Frontends are scaled for their load.
function scaling(set) {
  const lines = [];
  const doc = component(set, 'storage');
  const [c] = ours(doc);
  const bound = kind(set, 'RoleBinding').find((b) => b.subjects.some((s) => s.name === pod(doc).serviceAccountName));
  const [rule, ...more] = kind(set, 'Role').find((r) => r.metadata.name === bound?.roleRef.name)?.rules ?? [];
  want(lines, `${rule?.verbs} ${rule?.resources}` === 'get statefulsets/scale' && more.every((r) => `${r.verbs} ${r.resources}` === 'get pods') &&
    (rule.resourceNames?.includes(doc.metadata.name) ?? true), `${name(doc)}: may read its scale and pods, and nothing else`);
  want(lines, c.lifecycle?.preStop?.exec?.command[1] === 'prestop', `${name(doc)}: preStop runs pillarbox prestop`);
  want(lines, pod(doc).terminationGracePeriodSeconds >= 3600, `${name(doc)}: time to drain`);
  want(lines, [c.startupProbe, c.livenessProbe].every((p) => p.terminationGracePeriodSeconds <= 60), `${name(doc)}: a process that hangs is killed soon`);
  want(lines, !doc.spec.persistentVolumeClaimRetentionPolicy, `${name(doc)}: claims are never deleted`);
  for (const scaler of kind(set, 'HorizontalPodAutoscaler')) {
    want(lines, ['frontend', 'mx'].some((r) => scaler.spec.scaleTargetRef.name === component(set, r)?.metadata.name), `${name(scaler)}: scales the frontends`);
  }
  return lines;
}

// What a set made from our configuration says. An overlay's own copy may be older.
function defaults(set) {
  const lines = [];
  const frontend = component(set, 'frontend');
  for (const doc of servers(set)) {
    for (const key of PROTECTIONS) want(lines, setting(set, doc, key) === undefined, `${name(doc)}: ${key} overrides the program's default`);
  }
  for (const key of ['public.ports', 'public.spf']) want(lines, setting(set, frontend, key), `${name(frontend)}: ${key} is set`);
  want(lines, !setting(set, frontend, 'lmtp.networks')?.includes('/8'), `${name(frontend)}: lmtp.networks admits a whole private range`);
  want(lines, setting(set, component(set, 'storage'), 'cluster.operator_ca'), 'operators have their own CA');
  return lines;
}

function images(set) {
  const lines = [];
  for (const doc of workloads(set)) {
    for (const c of containers(doc)) {
      const tag = c.image.split(':')[1] ?? set.tags[c.image];
      want(lines, tag && tag !== 'latest', `${name(doc)}: ${c.name}: an image with a tag that is not latest`);
    }
  }
  return lines;
}

function draining(set) {
  const lines = [];
  for (const doc of kind(set, 'Deployment')) {
    const pause = pod(doc).containers.at(-1).lifecycle?.preStop?.sleep?.seconds ?? 0;
    const served = kind(set, 'Service').some((s) => s.spec.clusterIP !== 'None' && selects(s.spec.selector, doc));
    want(lines, pause > 0 || !served, `${name(doc)}: preStop, so that Services leave the pod before its listeners close`);
    want(lines, pod(doc).terminationGracePeriodSeconds > pause + DRAIN_S, `${name(doc)}: time to drain`);
  }
  return lines;
}

// Each pod that sends mail asks the resolver beside it, and may reach what that takes.
function sending(set) {
  const lines = [];
  const senders = servers(set).filter((doc) => ['frontend', 'relay'].includes(role(doc)) && setting(set, doc, 'relay.enabled') !== 'false');
  want(lines, senders.length > 0, 'nothing sends mail');
  for (const doc of senders) {
    want(lines, pod(doc).containers.some((c) => c.command?.[0] === '/usr/sbin/unbound'), `${name(doc)}: a resolver`);
    want(lines, doc.spec.template.metadata.annotations?.['kubectl.kubernetes.io/default-container'] === ours(doc)[0].name,
      `${name(doc)}: kubectl logs shows the relay`);
    want(lines, setting(set, doc, 'dns.servers') === set.program.resolver, `${name(doc)}: asks ${set.program.resolver}`);
    const policy = kind(set, 'NetworkPolicy').find((d) => selects(d.spec.podSelector.matchLabels, doc));
    const open = (policy?.spec.egress ?? []).filter((e) => !e.to).flatMap((e) => e.ports).map((p) => `${p.port}/${p.protocol ?? 'TCP'}`);
    for (const p of ['25/TCP', '53/TCP', '53/UDP', '5353/TCP', '5353/UDP', '443/TCP']) want(lines, open.includes(p), `${name(doc)}: egress to ${p}`);
  }
  return lines;
}

function versions(set) { // what is alpha or beta goes again
  return set.entries.filter((e) => /alpha|beta/.test(e.doc.apiVersion)).map((e) => `${name(e.doc)}: ${e.doc.apiVersion} is not stable`);
}

export const rules = { security, probes, services, policies, listeners, balancers, spool, environment, nodes, scaling, defaults, images, draining,
  sending, versions };
export const ruleErrors = (set, but = []) => Object.values(rules).filter((rule) => !but.includes(rule)).flatMap((rule) => rule(set));
