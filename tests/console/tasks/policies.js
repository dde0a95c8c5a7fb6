// Restrictions of logins, autoexpunge, journals, and the removal of a harmful message.
import assert from 'node:assert/strict';

export const long = {
  async administratorRestrictsLoginsWithinTheProvidersLimits(tab, world) {
    const ann = 'ann@restricted.example';
    const password = await world.customer('restricted', ['ann']);
    await world.patch('/domains/restricted.example/access', { protocols: 'imap,submission,console' });
    await tab.go(await world.link('tenant', 'restricted'));
    await tab.go(`#/users/${ann}/programs`);
    await tab.sees('Your provider has set some of these restrictions, and only your provider can lift them.');
    await tab.press('Change restrictions');
    await tab.check('restrictions-dialog');
    await tab.submit('Save', { Networks: '192.0.2.0/24' });
    await tab.sees('192.0.2.0/24');
    await tab.check('restrictions');
    await world.wait_login(ann, password, false);
    await tab.ask('Change restrictions', 'Save', { Networks: '' });
    await tab.seesNo('192.0.2.0/24');
    await world.wait_login(ann, password, true);
    assert.deepEqual((await world.get(`/users/${ann}/access`)).allowed_protocols, ['imap', 'submission', 'console']);
  },

  async anExceptionIsShownAndFollowsTheDomainsLaterBans(tab, world) {
    const ann = 'ann@except.example';
    const allowed = async () => (await world.get(`/users/${ann}/access`)).allowed_protocols;
    await world.customer('except', ['ann']);
    await tab.go(await world.link('tenant', 'except'));
    await tab.go(`#/users/${ann}/programs`);
    await tab.ask('Change restrictions', 'Save', { 'Downloading mail (POP3)': { choose: 'deny' } });
    await tab.sees('Own rule');
    await tab.go('#/domains/except.example/policies');
    await tab.ask('Change restrictions', 'Save', { 'Editing filters (ManageSieve)': false });
    await tab.sees('Own rule');
    assert.deepEqual(await allowed(), ['imap', 'submission', 'console']);
    await tab.go(`#/users/${ann}/programs`);
    await tab.sees('Inherited from except.example');
    await tab.check('restrictions-exception');
    await tab.go(await world.link('user', ann));
    await tab.sees('Inherited from except.example');
    await tab.seesNo('Change restrictions');
    await tab.check('restrictions-of-the-user');
    await tab.go(await world.link('tenant', 'except'));
    await tab.go(`#/users/${ann}/programs`);
    await tab.ask('Remove the customer’s rule', 'Remove');
    await tab.seesNo('Own rule');
    assert.deepEqual(await allowed(), ['imap', 'pop3', 'submission', 'console']);
  },

  async aLockoutNeedsConfirmationAndTheProviderLiftsIt(tab, world) {
    const boss = 'boss@lockout.example';
    const password = await world.customer('lockout', ['boss']);
    await world.put(`/administrators/${boss}`, { role: 'tenant', scope: 'lockout' });
    await tab.signIn(boss, password);
    await tab.sees('Sign out');
    await world.put('/domains/closed-lockout.example', { tenant: 'lockout', pending: false, no_dkim: true });
    await world.put('/domains/closed-lockout.example/access', { networks: '192.0.2.0/24' });
    await tab.go(`#/users/${boss}`);
    await tab.expecting(409, async () => {
      await tab.ask('Rename', 'Rename', { 'New address': 'boss@closed-lockout.example' });
      await tab.sees('Lock me out anyway');
    });
    await tab.press('Cancel');
    await tab.go('#/domains/lockout.example/policies');
    await tab.expecting(409, async () => {
      await tab.ask('Change restrictions', 'Save', { Networks: '192.0.2.0/24' });
      await tab.sees('This change would lock you out');
    });
    await tab.check('restrictions-lockout');
    await tab.expecting(401, async () => {
      await tab.submit('Save', { 'Lock me out anyway': true });
      await tab.heading('Sign in');
      await tab.signIn(boss, password);
      await tab.sees('may not sign in here from your network');
    });
    await tab.go(await world.link('provider'));
    await tab.go('#/domains/lockout.example/policies');
    await tab.sees('Only from 192.0.2.0/24');
    await tab.check('restrictions-provider');
    await tab.ask('Change the customer’s restrictions', 'Save', { Networks: '' });
    await world.wait_login(boss, password, true);
  },

  async aChangeThatEndsTheCallersOwnAccessSaysSo(tab, world) {
    const boss = 'boss@myself.example';
    const password = await world.customer('myself', ['boss', 'ann']);
    await world.put(`/administrators/${boss}`, { role: 'provider' });
    await tab.signIn(boss, password);
    await tab.sees('Sign out');
    for (const [screen, name, warning] of [
      [`users/${boss}`, 'Reset password', 'Note the password first'],
      [`users/${boss}`, 'Rename', 'must sign in again with the new address'],
      [`users/${boss}`, 'Disable', 'only another administrator can let you in again'],
      [`users/${boss}`, 'Remove', 'only another administrator can let you in again'],
      ['domains/myself.example/settings', 'Remove', 'Your own account is one of these users'],
      ['tenants/myself', 'Suspend', 'Your own account is one of these users'],
      ['tenants/myself', 'Remove', 'Your own account is one of these users'],
    ]) {
      await tab.go(`#/${screen}`);
      await tab.press(name);
      await tab.sees(warning);
      await tab.press('Cancel');
    }
    await tab.go('#/users/ann@myself.example');
    await tab.press('Disable');
    await tab.sees('The user is signed out');
    assert.equal(await tab.top.getByText('your own account').count(), 0);
  },

  async aCustomerSeesItsHoldAndThatTheProviderKeepsAJournal(tab, world) {
    const ann = 'ann@watched.example';
    await world.customer('watched', ['ann', 'archive']);
    await world.put('/domains/watched.example/journal', { to: 'archive@watched.example' });
    await world.send_until_failed(ann, 'nobody@elsewhere.example');
    await tab.go(await world.link('provider'));
    await tab.go('#/find');
    const message = tab.top.locator('details', { hasText: ann });
    await message.locator('summary').first().click();
    await tab.sees('This is the journal’s copy for archive@watched.example.');
    assert.doesNotMatch(await message.locator('summary').first().innerText(), /archive@|not to all/);
    await tab.check('find-journal');

    await world.post('/queue/hold', { tenant: 'watched', reason: 'Unpaid invoice' });
    await tab.go(await world.link('tenant', 'watched'));
    await tab.sees('Unpaid invoice');
    await tab.go(`#/users/${ann}/sending`);
    await tab.sees('An archive that your provider has chosen');
    await tab.check('journal-of-the-domain');
    await tab.expecting(403, async () => {
      await tab.ask('Change journal', 'Save', { 'Copies go to': 'all@archiver.example' });
      await tab.sees('only your provider can name another address');
    });
  },

  async administratorSetsAJournal(tab, world) {
    await world.customer('kept', ['ann', 'archive']);
    await tab.go(await world.link('tenant', 'kept'));
    await tab.go('#/domains/kept.example/policies');
    await tab.sees('No journal is set.');
    await tab.expecting(422, async () => {
      await tab.ask('Change journal', 'Save', { 'Copies go to': 'archive@kept.example, ann@kept.example' });
      await tab.page.locator('[name=to][aria-invalid]').waitFor();
    });
    assert.equal((await world.get('/domains/kept.example/journal')).to, '');
    await tab.submit('Save', { 'Copies go to': 'archive@kept.example' });
    await tab.sees('Waiting copies');
    await tab.check('journal');
    assert.equal((await world.get('/domains/kept.example/journal')).to, 'archive@kept.example');
    await tab.ask('Change journal', 'Save', { 'Copies go to': '' });
    await tab.sees('No journal is set.');
  },

  async administratorEmptiesTrashAndTheUserSeesIt(tab, world) {
    const ann = 'ann@tidy.example';
    await world.customer('tidy', ['ann']);
    await tab.go(await world.link('domain', 'tidy.example'));
    await tab.go('#/domains/tidy.example/policies');
    await tab.sees('No mail is deleted automatically.');
    await tab.ask('Change periods', 'Save', { Trash: { choose: '30d' } });
    await tab.sees('30 days');
    await tab.check('policies');
    assert.deepEqual((await world.get('/domains/tidy.example/autoexpunge')).rules.map((rule) => [rule.folder, rule.after]), [['trash', '30d']]);
    await world.patch(`/users/${ann}/autoexpunge`, { mailbox: 'Sent', after: '90d' });
    await tab.go(`#/users/${ann}/deleted`);
    await tab.sees('Own rule');
    await tab.ask('Change periods', 'Save', { Sent: { choose: { index: 0 } } });
    await tab.seesNo('Own rule');
    await tab.go(await world.link('user', ann));
    await tab.press('Deleted mail');
    await tab.sees('30 days');
    await tab.sees('Inherited from tidy.example');
    await tab.seesNo('Change periods');
    await tab.check('autoexpunge');
  },

  async administratorRemovesAPhishingMessage(tab, world) {
    const [ann, bob] = ['ann', 'bob'].map((name) => `${name}@phished.example`);
    const used = async (user) => (await world.get(`/users/${user}`)).used_messages;
    await world.customer('phished', ['ann', 'bob', 'boss']);
    await world.put('/administrators/boss@phished.example', { role: 'tenant', scope: 'phished' });
    await world.deliver_to_all('emil@elsewhere.example', [ann, bob]);
    assert.ok(await world.deliver('emil@elsewhere.example', bob, 'The real minutes'));
    await tab.go(await world.link('domain', 'phished.example'));
    await tab.go('#/domains/phished.example/policies');
    await tab.ask('Find messages', 'Search', { Sender: 'nobody@elsewhere.example' });
    await tab.sees('No message matches.');
    await tab.sees('The mailbox belongs to an administrator with more rights than you have. Tell that person.');
    await tab.check('phishing-nothing');
    await tab.press('Done');
    await tab.ask('Find messages', 'Search', { Sender: 'Emil <emil@elsewhere.example>' });
    await tab.sees('2 different messages match. Choose what to remove.');
    await tab.submit('Remove');
    await tab.sees('Choose at least one message.');
    await tab.top.locator('.field', { hasText: '2 copies' }).getByRole('checkbox').check();
    await tab.check('phishing-dialog');
    await tab.submit('Remove');
    await tab.sees('2 messages were removed.');
    await tab.press('Done');
    assert.deepEqual([await used(ann), await used(bob)], [0, 1]);

    await tab.go(await world.link('tenant', 'phished'));
    await tab.go(`#/users/${ann}/deleted`);
    await tab.sees('Removed as harmful');
    await tab.check('phishing-removed');
    await tab.top.getByRole('button', { name: 'Bring all back' }).click();
    await tab.sees('1 message is back.');
    await tab.go('#/domains/phished.example/policies');
    await tab.ask('Find messages', 'Search', { Sender: 'emil@elsewhere.example', 'Where to search': { choose: 'tenant' } });
    await tab.sees('Found in 2 mailboxes');
  },
};
