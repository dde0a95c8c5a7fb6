// A stolen account is found out, and secured.
import assert from 'node:assert/strict';

export const long = {
  async administratorSecuresAStolenAccount(tab, world) {
    const address = 'ann@stolen.example';
    const at = `/users/${address}`;
    const name = '<img src=x onerror=alert(1)>';
    const old = await world.customer('stolen', ['ann', 'bob']);
    await world.send(address, ['busy@elsewhere.example']);
    const { password: phone } = await world.post(`${at}/app-passwords`, { name: 'phone' });
    const { token } = await world.post('/tokens', { name: 'kept-open', role: 'user', scope: address });
    await world.put(`${at}/scripts/inner`, { text: 'require "copy"; redirect :copy "thief@elsewhere.example";' });
    await world.put(`${at}/scripts/${encodeURIComponent(name)}`, { text: 'require "include"; include "inner";', active: true });
    await world.put(`${at}/vacation`, { text: '<b>Pay to our new account.</b>' });
    await world.put(`${at}/senders`, { blocked: ['@bank.example'] });
    await world.put(`${at}/shares/bob@stolen.example`, { folder: 'INBOX', rights: 'lr' });

    await tab.go(await world.link('domain', 'stolen.example'));
    await tab.go(`#${at}`);
    await tab.sees(name);
    await tab.sees('Redirects to thief@elsewhere.example');
    await tab.seesNo('Nobody');
    await tab.check('stolen-user');

    await world.put(`${at}/forward`, { targets: ['fence@elsewhere.example'] });
    await tab.press('Secure account');
    await tab.page.locator('dialog[open]').waitFor();
    const shown = await tab.top.innerText();
    for (const words of ['phone', 'kept-open', 'fence@', 'thief@', name, '<b>Pay', 'bob@', '@bank', '1 recipient']) assert.ok(shown.includes(words), words);
    await tab.check('stolen-dialog');
    assert.equal(await world.status_with(token, '/me'), 200);

    await tab.press('Secure account');
    await tab.sees('Mail for 1 recipient is held.');
    await tab.check('stolen-secured');
    await world.wait_login(address, await tab.secret(), true);
    await tab.seesNo('Redirects to thief@elsewhere.example');
    await tab.sees('Nobody');
    for (const password of [old, phone]) await world.wait_login(address, password, false);
    assert.equal(await world.status_with(token, '/me'), 401);
    assert.deepEqual((await world.get(`${at}/scripts`)).items.map((s) => s.active), [false, false]);
    await tab.sees('An administrator has secured this account.');
    await tab.check('stolen-suspended');
  },

  async aNewHolderConfirmsAndDiscardsWhatWasSuspended(tab, world) {
    const [address, password] = ['office@handed.example', 'seven green herons'];
    const at = `/users/${address}`;
    await world.customer('handed', ['office', 'bob']);
    await world.put(`${at}/forward`, { targets: ['former@elsewhere.example'] });
    await world.put(`${at}/scripts/copies`, { text: 'require "fileinto"; fileinto "Other Users/bob@handed.example/INBOX";', active: true });
    await world.put(`${at}/shares/bob@handed.example`, { folder: 'INBOX', rights: 'lr' });
    await world.put(`/administrators/${address}`, { role: 'domain', scope: 'handed.example' });

    await tab.go(new URL((await world.post(`${at}/invitation`, {})).url).hash);
    await tab.submit('Set password', { 'New password': password, 'New password again': password });
    await tab.submit('Sign in', { Password: password });
    await tab.sees('Some settings of your own mailbox are suspended.');
    await tab.check('suspended-hint');
    await tab.press('Review them');
    await tab.sees('This mailbox was handed over by an invitation.');
    await tab.check('suspended-list');

    await tab.press('Discard former@elsewhere.example');
    await tab.seesNo('former@elsewhere.example');
    await tab.press('Discard copies');
    await tab.seesNo('Other Users/');
    await tab.press('Confirm bob@handed.example');
    await tab.check('suspended-confirm');
    await tab.submit('Confirm');
    await tab.seesNo('Suspended settings');
    await tab.seesNo('Some settings of your own mailbox are suspended.');
    assert.deepEqual((await world.get(`${at}/shares`)).items.map((s) => s.grantee), ['bob@handed.example']);
    assert.deepEqual((await world.get(`${at}/forward`)).targets, []);
  },
};
