// The console under a provider's name, and at its address.
import assert from 'node:assert/strict';
import { once } from 'node:events';
import { createServer, request } from 'node:http';
import { DESKTOP, PHONE } from '../browser.js';

/** A wide logo of some megabytes. */
async function largeLogo(tab) {
  const base64 = await tab.page.evaluate(() => {
    const canvas = Object.assign(document.createElement('canvas'), { width: 1800, height: 600 });
    const pen = canvas.getContext('2d');
    pen.putImageData(new ImageData(new Uint8ClampedArray(600 * 600 * 4).map(() => Math.random() * 256), 600), 0, 0);
    pen.font = 'bold 380px sans-serif';
    pen.fillText('Dock', 700, 430);
    return canvas.toDataURL().split(',')[1];
  });
  return { buffer: Buffer.from(base64, 'base64') };
}

async function hasBrand(tab, name) {
  await tab.page.locator('.brand', { hasText: name }).waitFor();
  assert.ok((await tab.page.title()).endsWith(` · ${name}`));
  assert.doesNotMatch(await tab.page.content(), /pillarbox|logo\.svg/i);
}

export const long = {
  async aCustomerSeesOnlyItsBrand(tab, world) {
    const password = await world.customer('dock', ['ann', 'new']);
    await tab.go(await world.link('provider'));
    await tab.go('#/tenants/dock');
    await tab.press('Change branding');
    await tab.submit('Save', { Logo: { buffer: Buffer.from('<svg xmlns="http://www.w3.org/2000/svg"/>') } });
    await tab.sees('Choose a PNG or JPEG file.');
    await tab.expecting(422, async () => {
      await tab.submit('Save', { Name: 'Dock <Post>', Colour: '#0a7d55', Logo: await largeLogo(tab), 'Link to help': 'help.example' });
      await tab.page.locator('[name=help_url][aria-invalid]').waitFor();
    });
    await tab.submit('Save', { 'Link to help': 'https://help.example', 'Link to webmail': 'https://web.example' });
    await tab.sees('The branding is saved.');
    await tab.check('brand');
    const address = await tab.page.locator('.copyable code').innerText();
    await tab.press('Sign out');
    await tab.heading('Sign in');
    assert.match(await tab.page.title(), /Pillarbox/);

    await tab.page.goto(address);
    await hasBrand(tab, 'Dock <Post>');
    await tab.page.locator('img.logo').evaluate((logo) => logo.decode());
    assert.match(await tab.page.locator('link[rel=icon]').getAttribute('href'), /\/logos\//);
    assert.deepEqual(await tab.page.locator('.brand-links a').evaluateAll((links) => links.map((a) => a.host)), ['web.example', 'help.example']);
    await tab.check('brand-sign-in');

    await tab.go('');
    await tab.page.goto((await world.post('/users/new@dock.example/invitation', {})).url);
    await tab.page.locator('[autocomplete=new-password]').first().waitFor();
    await hasBrand(tab, 'Dock <Post>');

    await tab.go('');
    assert.equal(await tab.page.locator('.brand-links a').count(), 0);
    await tab.signIn('ann@dock.example', password);
    await tab.heading('My mail');
    await tab.page.setViewportSize({ ...PHONE, width: 320 });
    assert.ok((await tab.page.locator('.sidebar .brand').boundingBox()).height < 40, 'the logo and the name share a line');
    await tab.page.setViewportSize(DESKTOP);
    await tab.check('brand-mail');
    await tab.go(await world.link('tenant', 'dock'));
    await tab.heading('Domains');
    for (const screen of await tab.page.locator('header nav a').evaluateAll((links) => links.map((a) => a.hash))) {
      await tab.go(screen);
      await hasBrand(tab, 'Dock <Post>');
    }
    await tab.page.route('**/v1/**', (route) => route.abort());
    await tab.reload();
    await tab.heading('The service cannot be reached');
    await hasBrand(tab, 'Dock <Post>');
  },

  async theClustersBrandIsReadableInAnyColour(tab, world) {
    await tab.go(await world.link('provider'));
    await tab.press('Branding');
    try {
      for (const colour of ['#ffff00', '#777777', '#000000']) {
        await tab.submit('Save', { Name: 'Harbour Mail', Colour: colour });
        await tab.sees('The branding is saved.');
        await hasBrand(tab, 'Harbour Mail');
        await tab.check(`brand-${colour.slice(1)}`);
      }
    } finally {
      await world.delete('/brand');
    }
  },

  async theConsoleWorksBelowAPath(tab, world) {
    const password = await world.customer('below', ['ann']);
    let [port, strips] = [0, true];
    const proxy = createServer((asked, answer) => {
      if (!/^\/my\/mail(\/|$)/.test(asked.url)) return answer.writeHead(404).end();
      const path = strips ? asked.url.replace(/^\/my\/mail\/?/, '/') : asked.url;
      return asked.pipe(request({ host: '127.0.0.1', port, path, method: asked.method, headers: asked.headers },
        (got) => got.pipe(answer.writeHead(got.statusCode, got.headers))).on('error', () => answer.destroy()));
    }).listen(0, '127.0.0.1').unref();
    await once(proxy, 'listening');
    tab.url = `http://127.0.0.1:${proxy.address().port}`;
    const base = `${tab.url}/my/mail`;
    port = await world.api_at(`${base}/`);
    const fetched = (selector) => tab.page.locator(selector).evaluate(async (a) => (await fetch(a.href)).text());
    await world.put('/administrators/ann@below.example', { role: 'tenant', scope: 'below' });
    for (strips of [true, false]) {
      await tab.page.goto(base);
      await tab.signIn('ann@below.example', password);
      await tab.press('My mail');
      assert.deepEqual((await tab.page.context().cookies()).map((cookie) => cookie.path), ['/my/mail/']);
      assert.match(await fetched('a[download]'), /<plist/);
      await tab.press('Access');
      assert.deepEqual(JSON.parse(await fetched('a[href$="openapi.json"]')).servers, [{ url: '/my/mail' }]);
      const made = await tab.page.request.post(`${base}/v1/login-links`, { data: { role: 'user', scope: 'ann@below.example' }, headers: { 'X-Pillarbox-Console': '1' } });
      await tab.page.goto((await made.json()).url);
      await tab.heading('My mail');
      await tab.press('Sign out');
      await tab.heading('Sign in');
      assert.deepEqual(await tab.page.context().cookies(), []);
    }
    proxy.close();
  },
};
