// A small provider's data, on which every screen is checked and the README's picture is taken.
import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { statSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { ROOT } from '../packages.js';

const GIB = 2 ** 30;
const OWN = 'postmaster@bakery.example';
const PICTURE = { width: 1280, height: 816 };
const PICTURE_BYTES_MAX = 150000;

/** Makes the data, and signs in as an operator who has a mailbox. */
async function provider(tab, world) {
  const password = await world.customer('bakery', ['accounts', 'jobs', 'office', 'orders', 'postmaster', 'shop'], { domains: 3, users: 10, quota_bytes: 25 * GIB });
  await world.customer('library', ['loans', 'office'], { domains: 1, users: 5 });
  await world.customer('surgery', ['reception']);
  await world.patch('/tenants/surgery', { suspended: true, external_id: 'C-1003' });
  await world.patch('/tenants/bakery', { external_id: 'C-1001' });
  await world.patch('/users/jobs@bakery.example', { disabled: true });
  await world.put('/aliases/info@bakery.example', { targets: ['office@bakery.example', 'shop@bakery.example'] });
  await world.put('/aliases/abuse@bakery.example', { targets: [OWN] });
  await world.put(`/administrators/${OWN}`, { role: 'operator' });
  await world.post('/tokens', { name: 'billing', role: 'provider', networks: ['192.0.2.0/24'], expires: '90d' });
  for (const subject of ['Your invoice for May', 'Delivery on Monday']) await world.deliver('accounts@mill.example', OWN, subject, 20000);
  await world.empty_inbox(OWN);
  await world.deliver('orders@hotel.example', OWN, 'Forty rolls', 300000);
  await world.add_folder(OWN, 'Archive', 900000);
  await world.deliver('orders@hotel.example', 'unknown@bakery.example');
  await world.send('orders@bakery.example', ['sales@mill.example', 'nobody@dairy.example', 'busy@hotel.example']);
  const { items } = await world.get('/domains/bakery.example/dns');
  await world.publish(items.filter((r) => r.value !== null && r.purpose !== 'DMARC'));
  await tab.signIn(OWN, password);
  await tab.heading('Cluster');
}

export const long = {
  async everyScreenIsAccessibleAndFits(tab, world) {
    await provider(tab, world);
    const linked = await tab.page.locator('header nav a').evaluateAll((links) => links.map((a) => a.hash.slice(2)));
    const inner = ['tenants/bakery', 'domains/bakery.example', `users/${OWN}`, `users/${OWN}/programs`, 'access/audit'];
    for (const screen of [...linked, ...inner]) {
      await tab.go(`#/${screen}`);
      await tab.seesNo('Checking DNS');
      if (screen === 'find') await tab.page.locator('summary', { hasText: 'Not delivered' }).first().click();
      await tab.check(`screen-${screen.replace(/\W+/g, '-')}`);
      assert.equal(await tab.page.locator('.notice.bad').count(), 0, screen);
      assert.doesNotMatch(await tab.page.locator('main').innerText(), /undefined|\bnull\b|\[object|NaN|Invalid Date/, screen);
    }
  },
};

export const byHand = {
  async pictureForTheReadme(tab, world) {
    const file = join(ROOT, 'deploy/docs/console.png');
    await provider(tab, world);
    await tab.go('#/domains/bakery.example');
    await tab.sees('1 record needs attention');
    await tab.page.setViewportSize(PICTURE);
    const cdp = await tab.page.context().newCDPSession(tab.page);
    const { data } = await cdp.send('Page.captureScreenshot', { clip: { x: 0, y: 0, ...PICTURE, scale: 1.5 } });
    writeFileSync(file, data, 'base64');
    execFileSync('mogrify', ['-strip', '+dither', '-colors', '128', '-quality', '90', '-define', 'png:format=png8', file]);
    assert.ok(statSync(file).size < PICTURE_BYTES_MAX);
  },
};
