// The base, applied over the running cluster of the version that tests/data/upgrade_from names, and of the three releases before it.
// It needs the project's history.
// Covers: deploy/kubernetes/base/**

import { execFileSync } from 'node:child_process';
import { isDeepStrictEqual } from 'node:util';
import { component, kind, lasting, name, ours, pod, setting, workloads } from './documents.mjs';
import { baseSet, finish, read, root, skip, unfound } from './sets.mjs';

const IMMUTABLE = { StatefulSet: ['selector', 'serviceName', 'podManagementPolicy', 'volumeClaimTemplates'], Deployment: ['selector'],
  Service: ['clusterIP'] };
// The changelog gives the steps for these: the operators' CA is required, and relays and MX frontends have their own Secrets.
const REMOVED = /^StatefulSet.*\/(env\/4\/valueFrom|sources\/1\/secret\/optional) is gone$/;
const ADDED = /^pillarbox-(operator|relay|mx|mx-tls) /;

function released(commit) {
  try {
    return baseSet((file) => execFileSync('git', ['show', `${commit}:deploy/kubernetes/base/${file}`], { cwd: root, encoding: 'utf8' }));
  } catch {
    return skip(`no commit ${commit} here`);
  }
}

const releases = ['0e5753664d6ef728e1b3d5116be737bf61b3cc54', '6797069362cb5b677cc7bcddc1cbc3737882a1cc', 'dce55803a9d8cdb29766aa73a8e97f4ba8a3604d',
  read('tests/data/upgrade_from').trim()].map(released);
const counterpart = (set, doc) => [...set.entries, ...set.local].map((e) => e.doc).find((d) => name(d) === name(doc));

// An apply sets `replicas` to the manifest's number, or to 1 if the field is dropped. An overlay may have raised the number.
function lowered(old, set) {
  const lines = lasting(old).filter((doc) => (counterpart(set, doc).spec.replicas ?? 1) < doc.spec.replicas).map((doc) => `${name(doc)} loses pods`);
  const scalers = kind(set, 'HorizontalPodAutoscaler').filter((s) => s.spec.behavior?.scaleDown?.selectPolicy !== 'Disabled');
  return [...lines, ...scalers.map((s) => `${name(s)} removes pods that an overlay asks for`)];
}

function changed(old, set) {
  const storage = (s, key) => setting(s, component(s, 'storage'), key);
  const fields = old.entries.flatMap(({ doc }) => (IMMUTABLE[doc.kind] ?? [])
    .filter((field) => !isDeepStrictEqual(doc.spec[field], counterpart(set, doc).spec[field])).map((field) => `${name(doc)}: ${field} cannot be changed`));
  return [...fields, ...storage(old, 'cluster.peer_address') === storage(set, 'cluster.peer_address') ? [] : ['the nodes get other names']];
}

// A JSON patch names a place by its path, with the indexes of lists. Each place has to be there still, and be the same thing.
function moved(was, is, at) {
  if (is === undefined) return [`${at} is gone`];
  if (typeof was !== 'object') return /\/(name|port)$/.test(at) && was !== is ? [`${at} was ${was}`] : [];
  return Object.keys(was).flatMap((step) => moved(was[step], is[step], `${at}/${step}`));
}

function secrets(set) { // those without which a pod does not start, with the keys that it wants
  const sources = workloads(set).flatMap((doc) => [...pod(doc).volumes.flatMap((v) => v.projected?.sources ?? [v]).map((v) => v.secret),
    ...ours(doc).flatMap((c) => c.env ?? []).map((e) => e.valueFrom?.secretKeyRef)]);
  return sources.filter((s) => s && !s.optional).map((s) => [s.name ?? s.secretName, s.key, ...(s.items ?? []).map((i) => i.key)].join(' '));
}

function errorsOver(old, set) {
  const places = old.entries.flatMap(({ doc }) => moved(doc, counterpart(set, doc), name(doc))).filter((line) => !REMOVED.test(line));
  const wanted = secrets(set).filter((s) => !secrets(old).includes(s) && !ADDED.test(s)).map((s) => `the cluster has no Secret ${s}`);
  return [...lowered(old, set), ...changed(old, set), ...places, ...wanted];
}

const errors = (set) => releases.flatMap((old) => errorsOver(old, set));

const mistakes = {
  'an autoscaler in place of replicas': (s) => { delete component(s, 'frontend').spec.replicas; },
  'fewer relays': (s) => { component(s, 'relay').spec.replicas = 1; },
  'an autoscaler that scales down': (s) => { delete kind(s, 'HorizontalPodAutoscaler')[0].spec.behavior; },
  'a selector with a further label': (s) => { component(s, 'storage').spec.selector.matchLabels.release = 'x'; },
  'another Service in the addresses': (s) => { ours(component(s, 'storage'))[0].env[1].value = 'tcp://$(POD_NAME).storage:2102'; },
  'a variable before the others': (s) => { ours(component(s, 'storage'))[0].env.unshift({ name: 'NEW', value: '' }); },
  'the relay before its resolver': (s) => { pod(component(s, 'relay')).containers.reverse(); },
  'no Job for a patch to find': (s) => { s.local = []; },
  'a Secret that has to be there now': (s) => { delete pod(component(s, 'frontend')).volumes.at(-1).secret.optional; },
};

const set = baseSet();
finish([...errors(set), ...unfound(set, mistakes, errors)]);
