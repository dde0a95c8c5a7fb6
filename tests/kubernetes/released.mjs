// The charts of earlier releases, and this chart with the defaults of each.
// Importing this ends the test with status 77 when the project's history is not there.

import { execFileSync } from 'node:child_process';
import fs from 'node:fs';
import path from 'node:path';
import { chart, run, written } from './helm.mjs';
import { printedSet, read, root, scratch, skip } from './sets.mjs';

function unpack(commit) {
  const folder = path.join(scratch, commit);
  const charts = { released: path.join(folder, 'deploy/kubernetes/chart'), reusing: path.join(folder, 'reusing') };
  fs.mkdirSync(folder);
  try {
    execFileSync('tar', ['x', '-C', folder], { input: execFileSync('git', ['archive', commit, 'deploy/kubernetes/chart'], { cwd: root }) });
  } catch {
    skip(`no commit ${commit} here`);
  }
  // With --reuse-values, Helm uses the old chart's defaults in place of this chart's.
  fs.cpSync(chart, charts.reusing, { recursive: true });
  fs.copyFileSync(path.join(charts.released, 'values.yaml'), path.join(charts.reusing, 'values.yaml'));
  return charts;
}

export const releases = ['6797069362cb5b677cc7bcddc1cbc3737882a1cc', 'dce55803a9d8cdb29766aa73a8e97f4ba8a3604d',
  read('tests/data/upgrade_from').trim()].map(unpack);
export const { released, reusing } = releases[0]; // The oldest chart lacks the most values.

export const from = async (folder, values, ...more) =>
  printedSet('chart', await run('helm', 'template', 'pillarbox', folder, '-n', 'mail', '-f', written(values), ...more));
