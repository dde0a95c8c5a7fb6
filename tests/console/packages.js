// Loads the packages of package.json from where tests/run.sh has installed them.
import { createRequire } from 'node:module';
import { join, resolve } from 'node:path';
import { fileURLToPath } from 'node:url';

export const ROOT = fileURLToPath(new URL('../..', import.meta.url));
export const require = createRequire(resolve(process.env.PB_NPM_CONSOLE || join(ROOT, 'build/npm-console'), 'package.json'));

try {
  require.resolve('playwright-core');
} catch {
  console.error('skipped: the packages of tests/console are not installed (tests/run.sh rest installs them)');
  process.exit(77);
}
