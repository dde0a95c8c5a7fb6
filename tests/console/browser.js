// A tab of headless Chromium that notes whatever the console must never do, and the words in which tasks speak to it.
import assert from 'node:assert/strict';
import { mkdirSync } from 'node:fs';
import { join } from 'node:path';
import { LANGUAGE, LOCALE, translateLocators } from './language.js';
import { require, ROOT } from './packages.js';

const WAIT_MS = 60000;
export const DESKTOP = { width: 1280, height: 800 };
const TABLET = { width: 1024, height: 700 }; // the narrowest that has the sidebar
export const PHONE = { width: 375, height: 720 };

export function launch() {
  // Chromium's own services resolve no name.
  const args = ['--host-resolver-rules=MAP * ~NOTFOUND, EXCLUDE 127.0.0.1', '--disable-gpu', '--font-render-hinting=none', '--disable-lcd-text'];
  return require('playwright-core').chromium.launch({ executablePath: process.env.PB_CHROMIUM, args });
}

async function serveFromTree(context, url) {
  const headers = { 'Content-Security-Policy': (await fetch(url)).headers.get('Content-Security-Policy') };
  await context.route((u) => u.origin === url && !u.pathname.startsWith('/v1/'), (route) =>
    route.fulfill({ headers, path: join(ROOT, 'deploy/console', new URL(route.request().url()).pathname.replace(/\/$/, '/index.html')) }));
}

export class Tab {
  static async open(browser, url) {
    const context = await browser.newContext({
      viewport: DESKTOP, locale: LOCALE, timezoneId: 'Europe/Berlin', reducedMotion: 'reduce', permissions: ['clipboard-read', 'clipboard-write'],
    });
    context.setDefaultTimeout(Number(process.env.PB_WAIT_MS ?? WAIT_MS));
    if (process.env.PB_CONSOLE_FILES) await serveFromTree(context, url);
    return new Tab(await context.newPage(), url);
  }

  constructor(page, url) {
    Object.assign(this, { page, url, faults: [], allowed: [] });
    if (LANGUAGE !== 'en') translateLocators(page);
    page.on('pageerror', (error) => this.faults.push(`exception: ${error.stack}`));
    page.on('dialog', (dialog) => (dialog.type() === 'beforeunload' ? dialog.accept() : this.faults.push(`a script ran: ${dialog.message()}`) && dialog.dismiss()));
    // Violations of the CSP are errors in the console. So are failed requests, which are checked below.
    page.on('console', (m) => m.type() === 'error' && !m.text().startsWith('Failed to load resource') && this.faults.push(`console: ${m.text()}`));
    page.on('request', (r) => r.url().startsWith(`${this.url}/`) || this.faults.push(`foreign request: ${r.url()}`));
    page.on('response', (r) => {
      const expected = r.status() < 400 || this.allowed.includes(r.status()) || (r.status() === 401 && r.url().endsWith('/v1/me'));
      if (!expected) this.faults.push(`${r.status()} for ${r.request().method()} ${r.url()}`);
    });
  }

  /** The open dialog, or else the page. */
  get top() {
    return this.page.locator('dialog[open], #app:not(:has(~ dialog[open]))');
  }

  /** Waits until nothing is loading. */
  async settled() {
    await this.page.waitForFunction(() => document.querySelector('h1') && !document.querySelector('.loading, [aria-busy]'));
  }

  async go(hash) {
    await this.page.goto(`${this.url}/${hash}`);
    await this.page.evaluate(() => new Promise((resolve) => { setTimeout(resolve); }));
    await this.page.waitForFunction(() => !location.hash.startsWith('#link='));
    await this.settled();
  }

  /** Loads the page afresh, so that what it shows comes from the server. */
  async reload() {
    await this.page.reload();
    await this.settled();
  }

  async signIn(address, password) {
    if (!this.page.url().startsWith(this.url)) await this.go('');
    await this.submit('Sign in', { Address: address, Password: password });
  }

  /** Presses the button or link of this name. */
  async press(name) {
    await this.top.getByRole('button', { name, exact: true }).or(this.top.getByRole('link', { name, exact: true })).first().click();
  }

  field(label) {
    return this.top.getByLabel(label, { exact: true }).and(this.page.locator('input, select, textarea'));
  }

  /** Fills the fields by their labels, and presses the button. */
  async submit(name, values = {}) {
    for (const [label, value] of Object.entries(values)) {
      if (typeof value === 'boolean') await this.field(label).setChecked(value);
      else if (value.choose) await this.field(label).selectOption(value.choose);
      else if (value.buffer) await this.field(label).setInputFiles({ name: 'users.csv', mimeType: 'text/csv', buffer: value.buffer });
      else await this.field(label).fill(value);
    }
    await this.press(name);
  }

  /** Opens a dialog by one button, and submits it by another. */
  async ask(opener, name, values) {
    await this.press(opener);
    await this.page.locator('dialog[open]').waitFor();
    await this.submit(name, values);
  }

  async sees(words) {
    await this.page.getByText(words).filter({ visible: true }).first().waitFor();
  }

  async seesNo(words) {
    await this.page.locator('main').getByText(words).first().waitFor({ state: 'detached' });
  }

  async heading(name) {
    await this.page.getByRole('heading', { level: 1, name }).waitFor();
    await this.settled();
  }

  /** The secret that a dialog shows once. */
  async secret() {
    await this.page.locator('.secret').waitFor();
    await this.check('secret');
    await this.press('Copy it');
    await this.sees('Copied.');
    const copied = await this.clipboard();
    await this.press('Done');
    return copied;
  }

  clipboard() {
    return this.page.evaluate(() => navigator.clipboard.readText());
  }

  /** Steps in which the server is to answer with this status. */
  async expecting(status, steps) {
    this.allowed.push(status);
    await steps();
    this.allowed.pop();
  }

  async axe(options) {
    if (!await this.page.evaluate(() => 'axe' in window)) await this.page.evaluate(require('axe-core').source);
    const { violations } = await this.page.evaluate((o) => window.axe.run({ preload: false, resultTypes: ['violations'], ...o }), options);
    return violations.flatMap((v) => v.nodes.map((node) => `${v.id}: ${node.html.slice(0, 160)} ${node.failureSummary}`));
  }

  /** With PB_SCREENSHOTS it saves a picture in that folder. */
  async picture(name) {
    if (!process.env.PB_SCREENSHOTS) return;
    mkdirSync(process.env.PB_SCREENSHOTS, { recursive: true });
    const fullPage = await this.page.locator('dialog[open]').count() === 0;
    await this.page.screenshot({ path: join(process.env.PB_SCREENSHOTS, `${name}.png`), fullPage });
  }

  /** Nothing reaches out of the window or the dialog. */
  async fits(name) {
    const wide = await this.page.evaluate(() => [document.documentElement, ...document.querySelectorAll('dialog[open], .card')]
      .filter((e) => e.scrollWidth > e.clientWidth + 1).map((e) => e.outerHTML.slice(0, 200)));
    assert.deepEqual(wide, [], `${name} is too wide`);
  }

  /** What is shown passes axe and fits: light on a desktop, and dark on a tablet and a phone. */
  async check(name) {
    await this.settled();
    await this.page.evaluate(() => document.querySelectorAll('.toast').forEach((toast) => toast.remove()));
    await this.picture(name);
    assert.deepEqual(await this.axe({}), [], `${name} in light`);
    await this.fits(name);
    await this.page.emulateMedia({ colorScheme: 'dark' });
    await this.page.setViewportSize(TABLET);
    await this.picture(`${name}-tablet`);
    await this.fits(`${name} on a tablet`);
    await this.page.setViewportSize(PHONE);
    await this.picture(`${name}-phone`);
    assert.deepEqual(await this.axe({ runOnly: ['color-contrast', 'link-in-text-block', 'target-size', 'scrollable-region-focusable'] }), [], `${name} in dark`);
    await this.fits(`${name} on a phone`);
    await this.page.emulateMedia({ colorScheme: 'light' });
    await this.page.setViewportSize(DESKTOP);
  }
}
