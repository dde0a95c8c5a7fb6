// Runs tasks of tasks/ in one Chromium. console_e2e.py starts it, and answers the calls of `world` on its standard streams.
import assert from 'node:assert/strict';
import { readdirSync } from 'node:fs';
import { createInterface } from 'node:readline';
import { launch, Tab } from './browser.js';

const [url, ...names] = process.argv.slice(2);
const answers = createInterface({ input: process.stdin })[Symbol.asyncIterator]();

/** world.logs_in(a, b) calls that method of world.py. */
const world = new Proxy({}, {
  get: (_, method) => async (...args) => {
    console.log(JSON.stringify([method, args]));
    const { result, error } = JSON.parse((await answers.next()).value);
    if (error) throw new Error(`${method}: ${error}`);
    return result;
  },
});

const modules = await Promise.all(readdirSync(new URL('tasks', import.meta.url)).map((file) => import(`./tasks/${file}`)));
const groups = Object.fromEntries(['short', 'long', 'byHand'].map((group) => [group, Object.assign({}, ...modules.map((m) => m[group]))]));
const all = Object.assign({}, ...Object.values(groups));
const browser = await launch();
let failures = 0;

/** A task's name, a group, or a part of a group: "long/1/3" is its first third. */
function tasksOf(word) {
  const [group, part = 1, parts = 1] = word.split('/');
  if (!(group in groups)) return [word];
  const tasks = Object.keys(groups[group]);
  return tasks.slice(tasks.length * (part - 1) / parts, tasks.length * part / parts);
}

for (const name of names.flatMap(tasksOf)) {
  const begun = Date.now();
  const tab = await Tab.open(browser, url);
  try {
    await all[name](tab, world);
    assert.deepEqual(tab.faults, []);
    console.error(`ok ${name} (${(Date.now() - begun) / 1000} s)`);
  } catch (error) {
    failures++;
    await tab.picture(`failed-${name}`);
    const shown = await tab.top.innerText().catch(() => '');
    console.error([`FAILED ${name}: ${error.stack}`, ...tab.faults, `it shows: ${shown.replace(/\s+/g, ' ').slice(-1200)}`].join('\n'));
  }
  await tab.page.context().close();
}
await browser.close();
process.exit(failures === 0 ? 0 : 1);
