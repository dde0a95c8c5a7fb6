// What users do for themselves.
import assert from 'node:assert/strict';
import { createHmac } from 'node:crypto';
import { PHONE, Tab } from '../browser.js';
import { require } from '../packages.js';

/** RFC 6238, for the time step so many after this one. */
export function totp(secret, later) {
  const bits = [...secret].map((c) => 'ABCDEFGHIJKLMNOPQRSTUVWXYZ234567'.indexOf(c).toString(2).padStart(5, '0')).join('');
  const counter = Buffer.alloc(8);
  counter.writeUInt32BE(Math.floor(Date.now() / 30000) + later, 4);
  const mac = createHmac('sha1', Buffer.from(bits.match(/.{8}/g).map((byte) => parseInt(byte, 2)))).update(counter).digest();
  return String((mac.readUInt32BE(mac[19] & 15) & 0x7fffffff) % 1e6).padStart(6, '0');
}

/** Reads the QR code from the pixels that the browser has drawn. */
export async function scan(tab) {
  const png = await tab.page.getByRole('img', { name: 'QR code' }).screenshot();
  const { width, height, pixels } = await tab.page.evaluate(async (bytes) => {
    const image = await createImageBitmap(new Blob([new Uint8Array(bytes)]));
    const canvas = new OffscreenCanvas(image.width, image.height).getContext('2d');
    canvas.drawImage(image, 0, 0);
    return { width: image.width, height: image.height, pixels: canvas.getImageData(0, 0, image.width, image.height).data };
  }, [...png]);
  return new URL(require('jsqr')(pixels, width, height).data);
}

export async function signedIn(tab, world, tenant) {
  const address = `office@${tenant}.example`;
  const password = await world.customer(tenant, ['office']);
  await tab.signIn(address, password);
  await tab.heading('My mail');
  return { address, password };
}

export const short = {
  async userGoesAwayAndBringsMailBack(tab, world) {
    const { address } = await signedIn(tab, world, 'away');
    await tab.sees((await world.get('/me')).version);
    await tab.sees('mail.example.net');
    await tab.press('Away and forward');
    await tab.submit('Save away message', { 'Last day': '2099-07-31', Subject: 'Closed', Message: 'We are back in August.' });
    await tab.sees('Answering now');
    assert.equal((await world.get(`/users/${address}/vacation`)).until, Date.parse('2099-08-01T00:00+02:00') / 1000);
    await tab.submit('Save forward', { 'Forward to': 'deputy@example.com' });
    await tab.sees('Mail is forwarded.');
    await tab.submit('Save senders', { 'Blocked senders': '@spam.example' });
    await tab.sees('The senders are saved.');
    await tab.reload();
    assert.equal(await tab.field('Last day').inputValue(), '2099-07-31');
    assert.equal(await tab.field('Blocked senders').inputValue(), '@spam.example');
    await tab.check('away');

    await world.deliver('orders@example.com', address, 'An order');
    assert.match(await world.received('orders@example.com'), /We are back in August/);
    assert.match(await world.received('deputy@example.com'), /An order/);
    await world.empty_inbox(address);
    await tab.press('Deleted mail');
    await tab.press('Bring back An order');
    await tab.sees('1 message is back.');
    assert.equal(await world.inbox_size(address), 1);
  },
};

export const long = {
  async userSetsUpADevice(tab, world) {
    const { address } = await signedIn(tab, world, 'devices');
    const [download] = await Promise.all([tab.page.waitForEvent('download'), tab.press('Profile for iPhone and Mac')]);
    assert.match((await (await download.createReadStream()).toArray()).join(''), /<plist[^]*office@devices\.example/);
    await tab.press('Away and forward');
    for (const [name, answer] of [['Save away message', 'saved, but is turned off'], ['Save forward', 'Mail is not forwarded.'], ['Save senders', 'senders are saved']]) {
      await tab.press(name);
      await tab.sees(answer);
    }
    await tab.submit('Save away message', { 'Answer automatically': true, 'Last day': '2020-01-01' });
    await tab.sees('This date is in the past');
    await tab.submit('Save forward', { 'Forward to': 'desk@example' });
    await tab.sees('has an incomplete domain');
    await tab.submit('Save forward', { 'Forward to': '"Desk, front" <desk@example.com>; Sales <sales@example.com>, shop@example.com' });
    await tab.sees('Mail is forwarded.');
    assert.deepEqual((await world.get(`/users/${address}/forward`)).targets.sort(), ['desk@example.com', 'sales@example.com', 'shop@example.com']);
    await tab.ask('Security', 'Discard changes');
    await tab.ask('New password', 'Make password', { Name: 'Büro’s iPhone 15', Expires: { choose: '30d' } });
    const secret = await tab.secret();
    await world.wait_login(address, secret, true);
    await tab.sees('This browser');
    await tab.check('security');
    await tab.ask('Revoke buros-iphone-15', 'Revoke');
    await tab.sees('No application passwords');
    await world.wait_login(address, secret, false);
    await tab.ask('Disconnect mail programs', 'Disconnect');
    await tab.sees('The mail programs are disconnected.');
  },

  async userChangesThePassword(tab, world) {
    const { address, password } = await signedIn(tab, world, 'password');
    const fresh = { 'New password': ' a new one 7', 'New password again': ' a new one 7' };
    await tab.press('Security');
    await tab.ask('Change password', 'Change password', { 'Current password': password, ...fresh, 'New password again': 'another one' });
    await tab.sees('The passwords do not match.');
    await tab.expecting(403, async () => {
      await tab.submit('Change password', { 'Current password': 'not this one', ...fresh });
      await tab.page.locator('[name=old_password][aria-invalid]:focus').waitFor();
    });
    await tab.check('password');
    await tab.submit('Change password', { 'Current password': password });
    await tab.sees('Your password is changed.');
    await tab.expecting(401, async () => {
      await tab.signIn(address, password);
      await tab.page.locator('.notice.bad').waitFor();
    });
    await tab.check('sign-in');
    await tab.signIn(address, fresh['New password']);
    await tab.heading('Security');
    await world.wait_login(address, fresh['New password'], true);
  },

  async userTurnsOnTheSecondStep(tab, world) {
    const { address, password } = await signedIn(tab, world, 'totp');
    await tab.press('Security');
    await tab.ask('Turn on', 'Continue', { 'Current password': password });
    const secret = (await scan(tab)).searchParams.get('secret');
    await tab.sees(secret);
    await tab.check('totp');
    await tab.submit('Turn on', { Code: totp(secret, 0) });
    await tab.sees('Two-step sign-in is on.');
    await tab.press('Done');
    await tab.press('Sign out');
    await tab.expecting(401, async () => {
      await tab.signIn(address, password);
      await tab.submit('Sign in', { Code: totp(secret, 9) });
      await tab.page.locator('[name=code][aria-invalid], .notice.bad').waitFor();
    });
    await tab.submit('Sign in', { Code: totp(secret, 1) });
    await tab.heading('My mail');
    await tab.press('Security');
    await tab.ask('Turn off', 'Turn off', { 'Current password': password });
    await tab.sees('Two-step sign-in is off.');
  },

  async userBringsBackAWholeFolderOnAPhone(tab, world) {
    await tab.page.setViewportSize(PHONE);
    const { address } = await signedIn(tab, world, 'phone');
    for (const subject of ['One', 'Two', 'Three']) await world.deliver('orders@example.com', address, subject);
    await world.empty_inbox(address);
    await tab.press('Menu');
    await tab.picture('menu-phone');
    await tab.press('Deleted mail');
    await tab.page.getByRole('button', { name: /^Bring all back to Inbox/ }).click();
    await tab.sees('3 messages are back.');
    assert.equal(await world.inbox_size(address), 3);
  },

  async aFormOutlastsItsSessionForTheSameUserOnly(tab, world) {
    const { address, password } = await signedIn(tab, world, 'typed');
    await world.customer('other', ['office']);
    const endSession = async () => world.delete(`/console-sessions/${(await world.get(`/console-sessions?address=${address}`)).items[0].id}`);
    const interrupt = async (name, values, next) => {
      await endSession();
      await tab.submit(name, values);
      await tab.sees('Your session has ended.');
      assert.equal(await tab.page.locator('dialog, textarea').count(), 0);
      await tab.signIn(next, password);
    };
    tab.allowed.push(401);
    await tab.press('Security');
    await tab.press('New password');
    await interrupt('Make password', { Name: 'phone' }, address);
    await tab.page.locator('dialog:modal').getByText('Your session had ended.').waitFor();
    await tab.press('Make password');
    await tab.press('Done');
    await tab.press('Revoke phone');
    await tab.press('Cancel');

    await tab.press('Away and forward');
    await tab.heading('Away and forward');
    await interrupt('Save away message', { Message: 'A long text.' }, address);
    await tab.press('Save away message');
    await tab.sees('Answering now');
    assert.equal((await world.get(`/users/${address}/vacation`)).text, 'A long text.');
    await interrupt('Save away message', { Message: 'Private.' }, 'office@other.example');
    assert.equal(await tab.field('Message').inputValue(), '');
  },

  async aFormSaysWhenItWouldReplaceAChange(tab, world) {
    const address = 'office@stale.example';
    await world.customer('stale', ['office']);
    await world.put('/aliases/info@stale.example', { targets: [address] });
    await tab.go(await world.link('provider'));
    tab.allowed.push(412);
    const away = `users/${address}/away`;
    const forms = [
      [away, null, `/users/${address}/vacation`, 'subject', 'Theirs', 'Save away message', { Subject: 'Mine', Message: 'Away.' }, 'Mine'],
      [away, null, `/users/${address}/forward`, 'targets', ['a@example.com'], 'Save forward', { 'Forward to': 'b@example.com' }, ['b@example.com']],
      [away, null, `/users/${address}/senders`, 'blocked', ['@a.example'], 'Save senders', { 'Blocked senders': '@b.example' }, ['@b.example']],
      ['domains/stale.example/settings', null, '/domains/stale.example', 'default_quota_bytes', 5, 'Save settings', { 'Space of new users in GiB': '2' }, 2 ** 31],
      ['aliases?domain=stale.example', 'Edit info@stale.example', '/aliases/info@stale.example', 'targets', ['a@example.com'], 'Save', {}, [address]],
      ['tenants/stale', 'Change limits', '/tenants/stale', 'external_id', 'C-1', 'Save', {}, null],
    ];
    for (const [screen, opener, route, member, theirs, submit, typed, mine] of forms) {
      await tab.go(`#/${screen}`);
      if (opener) await tab.press(opener).then(() => tab.page.locator('dialog[open]').waitFor());
      await world.patch(route, { ...(member === 'subject' && { text: 'Gone.' }), [member]: theirs });
      await tab.submit(submit, typed);
      await tab.sees('This was changed elsewhere');
      assert.deepEqual((await world.get(route))[member], theirs);
      // Without a dialog the form stays, and must not take its own change for another's.
      for (let times = opener ? 1 : 2; times > 0; times--) {
        await tab.press(submit);
        await tab.settled();
        assert.equal(await tab.page.getByText('This was changed elsewhere').count(), 0);
      }
      assert.deepEqual((await world.get(route))[member], mine);
    }
  },

  async allTabsFollowTheOneSession(tab, world) {
    await signedIn(tab, world, 'tabs');
    await world.customer('second', ['office']);
    const other = new Tab(await tab.page.context().newPage(), tab.url);
    await tab.press('Security');
    await other.go(await world.link('user', 'office@second.example'));
    await tab.heading('My mail');
    await tab.page.locator('main').getByText('office@second.example').first().waitFor();
    await other.press('Sign out');
    await tab.heading('Sign in');
  },

  async aSessionThatEndsLeadsToTheFormAndBack(tab, world) {
    const { address, password } = await signedIn(tab, world, 'ended');
    const { items: [{ id }] } = await world.get(`/console-sessions?address=${address}`);
    await world.delete(`/console-sessions/${id}`);
    await tab.expecting(401, async () => {
      await tab.press('Deleted mail');
      await tab.sees('Your session has ended.');
    });
    await tab.signIn(address, password);
    await tab.heading('Deleted mail');
    await tab.go('#/users');
    await tab.heading('Not found');

    await tab.page.context().setOffline(true);
    await tab.press('My mail');
    await tab.sees('The server does not answer.');
    await tab.page.context().setOffline(false);
    await tab.check('offline');
    await tab.press('Try again');
    await tab.sees('Space used');
  },
};
