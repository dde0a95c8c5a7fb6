// The manual's site in Chromium, opened from disk: the search, the menu, and that pages fit a phone.
// Covers: deploy/site/**
import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { existsSync, mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { basename, join } from 'node:path';
import { launch, PHONE } from './browser.js';
import { require, ROOT } from './packages.js';

// What an operator types, and where the first result leads.
const SEARCHES = {
  'storage.reserve': 'keys.html#storage.reserve',
  undelete_ret: 'keys.html#storage.undelete_retention',
  PILLARBOX_IMAP_IDLE_TIMEOUT: 'keys.html#imap.idle_timeout',
  'pillarbox ctl node drain': 'commands.html#ctl-node-drain',
  'PUT /v1/users': 'routes.html#put-v1-users-address',
  pillarbox_queue_oldest_seconds: 'metrics.html#pillarbox_queue_oldest_seconds',
  '{"level":"warn","event":"rpc.refused","why":"x"}': 'log-events.html#rpc.refused',
  'mail.example.org does not give our token': 'certificates.html#',
  'imap.idle_timeout=20min': 'keys.html#imap.idle_timeout',
  'pillarbox_store_used_bytes{node="1"}': 'metrics.html#pillarbox_store_used_bytes',
  catchall: 'recipients.html#catch-all',
  upgrade: 'upgrading.html#',
  'add user': 'commands.html#ctl-user-add',
  fail2ban: 'fail2ban.html#',
};

// Questions in an operator's own words, and a place that is among the first three results.
const QUESTIONS = {
  'how do I reset a password': 'users.html#resetting-a-password',
  'why is my mail stuck in the queue': 'queue.html#',
  'restoring a mailbox': 'restore.html#restore-an-account',
  'create a user': 'commands.html#ctl-user-add',
  'delete a domain': 'commands.html#ctl-domain-remove',
  graylisting: 'abuse.html#greylisting',
  'out of office': 'vacation.html#',
  'whitelist a sender': 'recipients.html#blocking-and-allowing-senders',
  'where are the logs': 'trouble.html#logs',
  uninstall: 'install.html#uninstall',
  'attachment size': 'configure.html#',
  'system requirements': 'sizing.html#',
  'block ip address': 'abuse.html#blocking-an-ip-address',
  'blacklist ip': 'abuse.html#blocking-an-ip-address',
  'PUT users': 'routes.html#put-v1-users-address',
  '/v1/domains': 'routes.html#get-v1-domains',
  queue_oldest: 'metrics.html#pillarbox_queue_oldest_seconds',
};

process.env.PB_CHROMIUM ??= '/usr/bin/chromium';
if (![process.env.PB_CHROMIUM, '/usr/bin/mkdocs'].every(existsSync)) {
  console.log('skipped: chromium or mkdocs is not installed (tests/run.sh rest installs them)');
  process.exit(77);
}
const folder = mkdtempSync(join(tmpdir(), 'pb-site-'));
const browser = await launch();
try {
  execFileSync(join(ROOT, 'deploy/scripts/site.sh'), ['--program', process.env.PB_BIN, folder]);
  const page = await browser.newPage();
  const faults = [];
  page.setDefaultTimeout(60000);
  page.on('pageerror', (error) => faults.push(error.stack));
  page.on('request', (request) => request.url().startsWith(`file://${folder}/`) || faults.push(request.url()));
  const open = (name) => page.goto(`file://${folder}/${name}.html`);
  const typed = async (words) => {
    await page.getByRole('searchbox').fill(words);
    await page.locator('#results:visible').waitFor();
  };

  await open('operating/install');
  for (const [table, count] of [[SEARCHES, 1], [QUESTIONS, 3]]) {
    for (const [words, place] of Object.entries(table)) {
      await typed(words);
      const best = (await page.locator('#results a').evaluateAll((links) => links.map((link) => link.href))).slice(0, count);
      if (!best.some((url) => url.includes(`/operating/${place}`))) faults.push(`"${words}" finds ${best.map((url) => basename(url))}`);
    }
  }
  await typed('<b>(nosuchword');
  assert.equal(await page.getByRole('status').innerText(), 'Nothing found');
  await typed('node drain');
  await page.keyboard.press('Enter');
  await page.waitForURL(/commands\.html#ctl-node-drain$/);

  await page.setViewportSize(PHONE);
  await open('index');
  await page.getByRole('link', { name: 'Menu' }).click();
  await page.getByRole('navigation').getByText('Start', { exact: true }).click();
  await page.getByRole('navigation').getByRole('link', { name: 'Your first cluster' }).click();
  await page.getByRole('heading', { name: 'Your first cluster' }).waitFor();
  for (const colorScheme of ['light', 'dark']) {
    await page.emulateMedia({ colorScheme });
    await page.evaluate(require('axe-core').source);
    faults.push(...await page.evaluate(async () => (await window.axe.run()).violations.map((v) => `${v.id}: ${v.nodes[0].html}`)));
  }
  for (const name of ['first-cluster', 'keys', 'commands', 'routes', 'metrics', 'log-events']) {
    await open(`operating/${name}`);
    assert.equal(await page.evaluate(() => document.documentElement.scrollWidth), PHONE.width, name);
  }

  // Code wraps, and is copied as it was written.
  await open('operating/users');
  for (const block of await page.locator('pre').all()) {
    await block.selectText();
    const { hidden, copied, written } = await block.evaluate((pre) => (
      { hidden: pre.scrollWidth - pre.clientWidth, copied: String(getSelection()), written: pre.textContent }));
    assert.deepEqual([hidden, copied.trimEnd()], [0, written.trimEnd()]);
  }
  assert.deepEqual(faults, []);
} finally {
  await browser.close();
  rmSync(folder, { recursive: true });
}
