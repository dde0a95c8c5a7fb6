// The base and its overlay, without helm and kustomize: types of the Kubernetes API, our own rules, and the configuration by the
// program itself. Then mistakes are planted, one at a time: each has to be found.
// Covers: deploy/kubernetes/** deploy/container

import assert from 'node:assert/strict';
import fs from 'node:fs';
import path from 'node:path';
import { kind, name } from './documents.mjs';
import { ruleErrors } from './rules.mjs';
import { base, baseSet, configurationErrors, documents, finish, modules, read, unfound, yaml } from './sets.mjs';
import { typedErrors } from './typed.mjs';

// An overlay as kustomize makes it, for those that add documents and have JSON patches with "add" (RFC 6902, 4.1).
function overlaid(set, folder) {
  const copy = structuredClone(set);
  const text = (file) => read(path.join(base, folder, file));
  const kustomization = yaml.parse(text('kustomization.yaml'));
  const [below, ...own] = kustomization.resources;
  assert.equal(path.join(base, folder, below), base);
  copy.entries.push(...own.flatMap((file) => documents(file, text(file))));
  for (const { path: file, target } of kustomization.patches) {
    const { doc } = copy.entries.find((e) => e.doc.kind === target.kind && e.doc.metadata.name === target.name);
    for (const { op, path: pointer, value } of yaml.parse(text(file))) {
      const steps = pointer.split('/').slice(1);
      const last = steps.pop();
      const list = steps.reduce((at, step) => at[step], doc);
      assert.equal(op, 'add');
      list.splice(last === '-' ? list.length : Number(last), 0, value);
    }
  }
  return copy;
}

function files(set) { // nothing in the folder that kustomize does not know
  const there = fs.readdirSync(base).filter((f) => f.endsWith('.yaml') && f !== 'kustomization.yaml').sort();
  const listed = [...set.kustomization.resources, ...set.kustomization.configurations].sort();
  return JSON.stringify(there) === JSON.stringify(listed) ? [] : [`kustomization.yaml lists ${listed}, there are ${there}`];
}

const keys = (set) => kind(set, 'Secret').map((doc) => `${name(doc)}: keys do not belong in the repository`);
const errors = (set) => [...ruleErrors(set), ...keys(set)];

// --- planted mistakes ---

const of = (set, wanted, n = 0) => set.entries.map((e) => e.doc).filter((d) => d.kind === wanted)[n];
const container = (set, wanted) => of(set, wanted).spec.template.spec.containers[0];
const typed = { // found by the types alone
  'a misspelt field': (s) => { const p = of(s, 'PodDisruptionBudget').spec; p.maxUnavail = p.maxUnavailable; },
  'a misspelt field far inside': (s) => { const p = container(s, 'StatefulSet').livenessProbe; p.httpGett = p.httpGet; },
  'a misspelt enum': (s) => { of(s, 'StatefulSet').spec.podManagementPolicy = 'Paralel'; },
  'a text where a number belongs': (s) => { of(s, 'StatefulSet').spec.replicas = 'three'; },
  'a field that is missing': (s) => { delete of(s, 'StatefulSet').spec.selector; },
  'a kind that is not there': (s) => { of(s, 'PodDisruptionBudget').apiVersion = 'policy/v2'; },
};
const ruled = { // correct for Kubernetes, wrong for us
  'liveness that asks for a quorum': (s) => { container(s, 'StatefulSet').livenessProbe.httpGet.path = '/readyz'; },
  'a probe of a path that is not there': (s) => { container(s, 'Deployment').startupProbe.httpGet.path = '/health'; },
  'a Service that leads nowhere': (s) => { of(s, 'Service', 1).spec.ports[0].targetPort = 'smtps'; },
  'a port where nobody listens': (s) => { container(s, 'Deployment').ports[1].containerPort = 587; },
  'a root file system to write to': (s) => { delete container(s, 'StatefulSet').securityContext.readOnlyRootFilesystem; },
  'capabilities': (s) => { container(s, 'Deployment').securityContext.capabilities.add = ['NET_BIND_SERVICE']; },
  'no seccomp profile': (s) => { delete of(s, 'StatefulSet').spec.template.spec.securityContext.seccompProfile; },
  'the latest image': (s) => { container(s, 'StatefulSet').image = 'pillarbox:latest'; },
  'a key that the program does not have': (s) => { container(s, 'StatefulSet').env[1].name = 'PILLARBOX_CLUSTER_PEER_ADRESS'; },
  'a seed that is no pod': (s) => { of(s, 'StatefulSet').spec.replicas = 2; },
  'nodes that make a cluster each': (s) => { container(s, 'StatefulSet').env.find((e) => e.value === 'auto').value = 'found'; },
  'addresses that miss the Service': (s) => { of(s, 'StatefulSet').spec.template.metadata.labels['pillarbox/storage'] = 'other'; },
  'a node that may change its StatefulSet': (s) => { of(s, 'Role').rules[0].verbs.push('update'); },
  'a pod that is scaled away at once': (s) => { delete container(s, 'StatefulSet').lifecycle; },
  'certificates that are never renewed': (s) => { container(s, 'Deployment').volumeMounts[1].subPath = 'tls.crt'; },
  'LMTP for everybody': (s) => { s.configs['pillarbox-frontend']['lmtp.networks'] = '10.0.0.0/8'; },
  'removed users that are gone at once': (s) => { s.configs['pillarbox-storage']['storage.undelete_retention'] = '0'; },
  'the Job of old': (s) => { s.entries.push(...s.local); },
  'a version that goes again': (s) => { of(s, 'PodDisruptionBudget').apiVersion = 'policy/v1beta1'; },
  'a pod that is killed while it drains': (s) => { of(s, 'Deployment').spec.template.spec.terminationGracePeriodSeconds = 30; },
  'frontends that send without a resolver': (s) => { container(s, 'Deployment').env.shift(); },
  'relays without a way out': (s) => { of(s, 'NetworkPolicy', 3).spec.egress[1].ports.shift(); },
  'no place for mail that is checked': (s) => { container(s, 'Deployment').volumeMounts.pop(); },
  'keys for everybody': (s) => { of(s, 'StatefulSet').spec.template.spec.volumes[1].projected.defaultMode = 0o444; },
  'a committed key': (s) => { s.entries.push({ file: 'x', doc: { apiVersion: 'v1', kind: 'Secret', metadata: { name: 'x' } } }); },
};
const balanced = { // in the overlay
  'headers from everybody': (s) => { delete of(s, 'NetworkPolicy', 2).spec.ingress[0].from; },
  'a balancer that is kept out': (s) => { of(s, 'NetworkPolicy', 2).spec.ingress[0].ports.pop(); },
  'headers for a port that takes none': (s) => { s.entries.at(-1).doc.spec.ports[0].targetPort = 'smtp'; },
  'headers from the nodes': (s) => { delete s.entries.at(-1).doc.spec.externalTrafficPolicy; },
  'a port for balancers where nobody listens': (s) => { container(s, 'Deployment').env.splice(2, 1); },
};

const set = baseSet();
const check = (s) => typedErrors(modules, s.entries);
const balancer = overlaid(set, '../overlays/balancer'); // it only adds, so its types are the base's too
const wrong = [...files(set), ...check(balancer), ...[set, balancer].flatMap((s) => [...errors(s), ...configurationErrors(s)])];
finish(wrong.length > 0 ? wrong : [...unfound(set, typed, check), ...unfound(set, ruled, errors), ...unfound(balancer, balanced, errors)]);
