// Manifests against the types of the Kubernetes API, without a server: every document becomes a literal of its kind's
// type, and the TypeScript compiler says which fields do not exist or have another type. The models' own validators find
// what types do not say (patterns, required fields of nested lists).

import { spawnSync } from 'node:child_process';
import fs from 'node:fs';
import { createRequire } from 'node:module';
import os from 'node:os';
import path from 'node:path';

export function loadModules(folder) {
  const require = createRequire(path.join(path.resolve(folder), 'package.json'));
  const tsc = path.join(require.resolve('typescript/package.json'), '../bin/tsc');
  return { yaml: require('yaml'), tsc, require, folder: path.resolve(folder) };
}

const PACKAGES = {
  'cert-manager.io/v1': '@kubernetes-models/cert-manager',
  'gateway.networking.k8s.io/v1': '@kubernetes-models/gateway-api',
  'monitoring.coreos.com/v1': '@kubernetes-models/prometheus-operator',
};
const modelOf = (doc) => `${PACKAGES[doc.apiVersion] ?? 'kubernetes-models'}/${doc.apiVersion}/${doc.kind}`;
const nameOf = (entry) => `${entry.file}: ${entry.doc.kind}/${entry.doc.metadata?.name}`;

function validate(modules, entry) {
  let model;
  try {
    // The packages export their names only to `import`, which is asynchronous.
    model = modules.require(`./node_modules/${modelOf(entry.doc)}.js`);
  } catch {
    return [`${nameOf(entry)}: there is no ${entry.doc.kind} in ${entry.doc.apiVersion}`];
  }
  try {
    new model[entry.doc.kind](entry.doc).validate();
    return [];
  } catch (e) {
    return [`${nameOf(entry)}: ${e.message}`];
  }
}

// Each manifest becomes a file in a temporary folder, which links to the npm packages.
function runCompiler({ folder, tsc }, sources) {
  using scratch = fs.mkdtempDisposableSync(path.join(os.tmpdir(), 'pb-typed-'));
  const compilerOptions = { strict: true, noEmit: true, skipLibCheck: true, types: [], module: 'nodenext' };
  fs.symlinkSync(path.join(folder, 'node_modules'), path.join(scratch.path, 'node_modules'));
  fs.writeFileSync(path.join(scratch.path, 'tsconfig.json'), JSON.stringify({ compilerOptions, include: ['*.mts'] }));
  sources.forEach((text, i) => fs.writeFileSync(path.join(scratch.path, `manifest${i}.mts`), text));
  return spawnSync(process.execPath, [tsc, '--pretty', 'false'], { cwd: scratch.path, encoding: 'utf8' });
}

function compile(modules, entries) {
  const sources = entries.map(({ doc }) => `import type { I${doc.kind} as T } from '${modelOf(doc)}';\n` +
    `export const manifest: T = ${JSON.stringify(doc, null, 1)};\n`);
  const { status, stdout, stderr } = runCompiler(modules, sources);
  if (status === 0) return [];
  return `${stdout}${stderr}`.trim().split(/\n(?=\S)/).map((report) => {
    const [, i, line, why] = report.match(/^manifest(\d+)\.mts\((\d+),\d+\): error TS\d+: (.*)/s) ?? [];
    if (!why) return `tsc failed with status ${status}: ${report}`;
    return `${nameOf(entries[i])}: ${sources[i].split('\n')[line - 1].trim()}: ${why.replace(/\s+/g, ' ')}`;
  });
}

// What is wrong with [{file, doc}], as lines.
export function typedErrors(modules, entries) {
  const wrong = entries.flatMap((entry) => validate(modules, entry));
  return wrong.length > 0 ? wrong : compile(modules, entries);
}
