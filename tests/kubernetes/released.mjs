// The last release's chart, and this chart with that one's defaults.
// Importing this ends the test with status 77 when the project's history is not there.

import { execFileSync } from 'node:child_process';
import fs from 'node:fs';
import path from 'node:path';
import { chart, run, written } from './helm.mjs';
import { printedSet, root, scratch, skip } from './sets.mjs';

const RELEASE = '6797069362cb5b677cc7bcddc1cbc3737882a1cc';
export const released = path.join(scratch, 'deploy/kubernetes/chart');
try {
  execFileSync('tar', ['x', '-C', scratch], { input: execFileSync('git', ['archive', RELEASE, 'deploy/kubernetes/chart'], { cwd: root }) });
} catch {
  skip(`no commit ${RELEASE} here`);
}

export const reusing = path.join(scratch, 'reusing'); // with --reuse-values Helm takes the old chart's defaults for this chart's
fs.cpSync(chart, reusing, { recursive: true });
fs.copyFileSync(path.join(released, 'values.yaml'), path.join(reusing, 'values.yaml'));

export const from = async (folder, values) => printedSet('chart', await run('helm', 'template', 'pillarbox', folder, '-n', 'mail', '-f', written(values)));
