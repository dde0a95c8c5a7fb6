// A set of manifests as the rules take it: {entries: [{file, doc}], configs: {ConfigMap: {key: value}}, tags, program}.
// Importing this ends the test with status 77 when npm's packages are not there.
//
//   PB_NPM_KUBERNETES: the npm folder; PB_BIN: the program

import { execFileSync } from 'node:child_process';
import fs from 'node:fs';
import os from 'node:os';
import path from 'node:path';
import { fileURLToPath } from 'node:url';
import { loadModules } from './typed.mjs';
import { environmentOf, name, servers, configOf, setting } from './documents.mjs';

export const root = fileURLToPath(new URL('../..', import.meta.url));
export const base = path.join(root, 'deploy/kubernetes/base');
export const read = (file) => fs.readFileSync(path.resolve(root, file), 'utf8');
export const skip = (why) => { console.log(`skipped: ${why}`); process.exit(77); };
export const scratch = fs.mkdtempSync(path.join(os.tmpdir(), 'pb-kubernetes-'));
process.on('exit', () => fs.rmSync(scratch, { recursive: true }));

function modulesOrSkip() {
  try {
    return loadModules(process.env.PB_NPM_KUBERNETES || skip('PB_NPM_KUBERNETES is not set'));
  } catch (e) {
    return skip(`npm packages are missing (tests/run.sh rest installs them): ${e.message.split('\n')[0]}`);
  }
}

export const { yaml, ...modules } = modulesOrSkip();

function flat(value, prefix = '') { // nested mappings as the program's dotted keys
  return Object.entries(value).flatMap(([k, v]) => (v && typeof v === 'object' ? flat(v, `${prefix}${k}.`) : [[prefix + k, v]]));
}

const keysOf = (text) => Object.fromEntries(flat(yaml.parse(text)));
const configured = (args, env) => keysOf(execFileSync(process.env.PB_BIN, ['config', ...args],
  { env: { ...process.env, ...env }, encoding: 'utf8', stdio: ['ignore', 'pipe', 'pipe'] }));

export function documents(file, text) {
  return yaml.parseAllDocuments(text).map((d) => {
    if (d.errors.length > 0) throw new Error(`${file}: ${d.errors[0].message}`);
    return { file, doc: d.toJSON() };
  }).filter((e) => e.doc);
}

function programFacts() {
  const defaults = configured([]);
  return {
    spool: { folder: defaults['smtp.spool_dir'], gib: Number(defaults['smtp.spool_size'].match(/^(\d+) GiB$/)[1]) },
    resolver: read('deploy/container/unbound.conf').match(/^ +interface: (\S+)/m)[1].replace('@', ':'),
    adminPaths: [...read('frontend/health/admin.c').matchAll(/slice_eq_str\(path, "([^"]+)"\)/g)].map((m) => m[1]),
    environment: [...Object.keys(defaults), 'fallback_dir'].map((k) => `PILLARBOX_${k.toUpperCase().replaceAll('.', '_')}`),
  };
}

const program = programFacts();

// A kustomize base, whose files `file` reads.
export function baseSet(file = (f) => read(path.join(base, f))) {
  const kustomization = yaml.parse(file('kustomization.yaml'));
  const configs = Object.fromEntries(kustomization.configMapGenerator.map((g) => [g.name, keysOf(file(g.files[0].split('=')[1]))]));
  const tags = Object.fromEntries(kustomization.images.map((i) => [i.name, i.newTag]));
  const all = kustomization.resources.flatMap((f) => documents(f, file(f)));
  const local = all.filter((e) => e.doc.metadata.annotations?.['config.kubernetes.io/local-config']);
  return { entries: all.filter((e) => !local.includes(e)), local, kustomization, configs, tags, program };
}

// What helm or kustomize has printed. `check` is the Job that runs before an upgrade, and is no object of the release.
export function printedSet(what, text) {
  const all = documents(what, text);
  const check = all.find((e) => e.doc.kind === 'Job' && e.doc.metadata.annotations?.['helm.sh/hook']?.includes('pre-upgrade'))?.doc;
  const entries = all.filter((e) => e.doc !== check);
  const maps = entries.map((e) => e.doc).filter((d) => d.kind === 'ConfigMap' && d.data['pillarbox.yaml']);
  return { entries, check, configs: Object.fromEntries(maps.map((d) => [d.metadata.name, keysOf(d.data['pillarbox.yaml'])])), tags: {}, program };
}

const accepted = new Set();

// The program takes each server's configuration with its environment, and reads the addresses that the rules have checked.
export function configurationErrors(set) {
  return servers(set).flatMap((doc) => {
    const [text, env] = [yaml.stringify(configOf(set, doc)), environmentOf(doc)];
    const file = path.join(scratch, 'pillarbox.yaml');
    if (accepted.has(text + JSON.stringify(env))) return [];
    fs.writeFileSync(file, text);
    try {
      const keys = configured(['--config', file], env);
      accepted.add(text + JSON.stringify(env));
      return ['cluster.seeds', 'cluster.peer_address', 'cluster.statefulset', 'frontend.storage']
        .filter((key) => (setting(set, doc, key) ?? keys[key]) !== keys[key]).map((key) => `${name(doc)}: the program reads ${key} as ${keys[key]}`);
    } catch (e) {
      return [`${name(doc)}: ${e.stderr}`];
    }
  });
}

// Makes each of {what: plant(set)} in a copy of the set. Returns a line for each that `errors` does not find.
export function unfound(set, mistakes, errors) {
  return Object.entries(mistakes).flatMap(([what, plant]) => {
    const copy = structuredClone(set);
    plant(copy);
    const found = errors(copy);
    console.log(`planted ${what}: ${found[0] ?? 'NOT FOUND'}`);
    return found.length > 0 ? [] : [`${what} was not found`];
  });
}

export function finish(wrong) {
  console.log([...wrong, wrong.length === 0 ? 'ok' : `${wrong.length} mistakes`].join('\n'));
  process.exit(wrong.length === 0 ? 0 : 1);
}
