// What administrators of domains and tenants do.
import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';

const csv = (...lines) => ({ buffer: Buffer.from(`${lines.join('\r\n')}\r\n`) });

/** Presses Tab until the control of this name has the focus. */
async function tabTo(tab, name, key = 'Tab') {
  for (let presses = 0; presses < 40; presses++) {
    await tab.page.keyboard.press(key);
    if (await tab.page.evaluate(() => document.activeElement.ariaLabel ?? document.activeElement.textContent) === name) return;
  }
  assert.fail(`Tab does not reach ${name}`);
}

const focused = (tab) => tab.page.evaluate(() => `${document.activeElement.tagName} ${document.activeElement.textContent}`);

export const short = {
  async administratorAddsAUserByKeyboardAlone(tab, world) {
    await world.customer('keyboard', []);
    const { keyboard } = tab.page;
    await tab.go(await world.link('domain', 'keyboard.example'));
    assert.doesNotMatch(tab.page.url(), /link/);
    await tab.sees('need attention');
    await tabTo(tab, 'Skip to the content');
    await keyboard.press('Enter');
    assert.match(await focused(tab), /^MAIN/);
    await tabTo(tab, 'Users', 'Shift+Tab');
    await keyboard.press('Enter');
    await tab.sees('No users yet');
    assert.equal(await focused(tab), 'H1 Users');
    await tabTo(tab, 'Add user');
    await keyboard.press('Enter');
    await keyboard.press('Escape');
    assert.equal(await focused(tab), 'BUTTON Add user');
    await keyboard.press('Space');
    for (const [typed, key] of [['sales', 'Tab'], ['Sales', 'Tab'], ['', 'Tab'], ['typed by hand 9', 'Tab'], ['2.5', 'Enter']]) {
      await keyboard.type(typed);
      await keyboard.press(key);
    }
    await tab.page.getByRole('status').getByText('The user is added.').waitFor();
    await tabTo(tab, 'Done');
    await keyboard.press('Enter');
    await tab.sees('of 2.5 GiB');
    assert.equal(await focused(tab), 'BUTTON Add user');
    await world.wait_login('sales@keyboard.example', 'typed by hand 9', true);
    await tab.check('users-one');
  },
};

export const long = {
  async anInternationalisedDomainIsShownAsPeopleWriteIt(tab, world) {
    await world.put('/tenants/books', {});
    for (const domain of ['xn--bcher-kva.example', 'books.example']) await world.put(`/domains/${domain}`, { tenant: 'books', pending: false, no_dkim: true });
    await tab.go(await world.link('tenant', 'books'));
    await tab.sees('xn--bcher-kva.example');
    await tab.press('bücher.example');
    await tab.heading('bücher.example (xn--bcher-kva.example)');
  },

  async aPendingDomainShowsItsRecordUntilAProviderDeclaresItProven(tab, world) {
    await tab.go(await world.link('provider'));
    await tab.go('#/domains');
    await tab.press('Add domain');
    assert.ok(await tab.field('Wait for proof').isChecked());
    await tab.submit('Add domain', { Domain: 'waits.example' });
    await tab.sees('Waiting for proof');
    await tab.sees((await world.get('/domains/waits.example')).record_value);
    await tab.check('domain-pending');
    await tab.ask('Declare proven', 'Declare proven', {});
    await tab.sees('The domain is proven.');
    assert.equal((await world.get('/domains/waits.example')).pending, false);
  },

  async tenantClaimsADomainAndPublishesItsRecords(tab, world) {
    await world.put('/tenants/claims', {});
    await tab.go(await world.link('tenant', 'claims'));
    await tab.sees('No domains yet');
    await tab.ask('Add domain', 'Continue', { Domain: 'claimed.example' });
    await tab.press('Check now: claimed.example');
    await tab.sees('The record is not in DNS yet.');
    await tab.check('claim');
    const [type, name, value] = await tab.page.locator('.facts code').allTextContents();
    await world.publish([{ type, name, value }]);
    await tab.press('Check now: claimed.example');
    await tab.heading('claimed.example');
    await tab.sees('need attention');

    await world.publish([{ type: 'MX', name: 'claimed.example', value: '10 old.example.com.' }]);
    await tab.press('Check again');
    await tab.sees('Wrong');
    await tab.sees('10 old.example.com');
    await tab.check('dns-wrong');
    await tab.page.getByRole('button', { name: /^Copy the value of MX/ }).click();
    await tab.sees('Copied.');
    assert.match(await tab.clipboard(), /^10 mail\.example\.net/);
    const shown = await tab.page.locator('.record').evaluateAll((items) => items.map((item) => [...item.querySelectorAll('code')].map((c) => c.textContent)));
    const records = shown.filter((r) => r.length === 3).map((r) => ({ type: r[0], name: r[1], value: r[2] }));
    await world.publish(records);
    await tab.press('Check again');
    await tab.sees('Everything that mail needs is in DNS');
    const further = [{ type: 'MX', name: 'claimed.example', value: '20 old.example.com.' }];
    await world.publish([...records, ...further]);
    await tab.press('Check again');
    await tab.sees('Mail may also go to old.example.com.');
    await tab.check('dns-further-mx');

    await tab.press('Settings');
    await tab.submit('Save settings', { 'Space of new users in GiB': '3', 'Incoming mail with a forged sender': { choose: 'reject' } });
    await tab.sees('The settings are saved.');
    const saved = await world.get('/domains/claimed.example');
    assert.deepEqual([saved.tenant, saved.default_quota_bytes, saved.dmarc], ['claims', 3 * 2 ** 30, 'reject']);
    await tab.press('Make new keys');
    await tab.sees('Use the new keys');
    await tab.check('domain-settings');
    await world.publish((await world.get('/domains/claimed.example/dns')).items.filter((r) => r.purpose === 'DKIM'));
    await tab.press('Use the new keys');
    await tab.sees('Retired');
    await tab.ask('Remove', 'Remove domain', { 'To confirm, type claimed.example': 'claimed' });
    await tab.sees('The name does not match.');
    await tab.submit('Remove domain', { 'To confirm, type claimed.example': 'claimed.example' });
    await tab.sees('No domains yet');
  },

  async administratorLooksAfterAUser(tab, world) {
    const address = 'office@care.example';
    const password = await world.customer('care', ['office'], { users: 2 });
    await world.deliver('orders@example.com', address);
    await tab.go(await world.link('tenant', 'care'));
    await tab.press('Users');
    await tab.expecting(412, async () => {
      await tab.ask('Add user', 'Add user', { Address: address });
      await tab.page.locator('.field-error').getByText('exists already').waitFor();
    });
    await tab.expecting(404, async () => {
      await tab.submit('Add user', { Address: 'office@care.exmaple' });
      await tab.sees('not an address in one of your domains');
    });
    await tab.check('add-user');
    await tab.press('Cancel');
    await world.wait_login(address, password, true);

    await tab.press(address);
    await tab.ask('Change space', 'Save', { 'Space in GiB': '2' });
    await tab.sees('of 2 GiB');
    await tab.press('Reset password');
    const suggested = await tab.field('Password').inputValue();
    await tab.submit('Reset password');
    await tab.sees('The password is reset.');
    assert.equal(await tab.secret(), suggested);
    await world.wait_login(address, suggested, true);
    await tab.sees('Only the user can turn it on.');
    await world.put(`/users/${address}/forward`, { targets: ['thief@example.com'] });
    await tab.reload();
    await tab.press('Disable');
    await tab.sees('Mail is still forwarded to thief@example.com.');
    await tab.submit('Disable');
    await tab.heading('Disabled');
    await world.wait_login(address, suggested, false);
    await tab.ask('Enable', 'Enable');
    await tab.sees('The user is enabled.');
    await tab.ask('Rename', 'Rename', { 'New address': 'desk@care.example', 'Keep the old address as an alias': false });
    await tab.heading('desk@care.example');
    await world.put('/aliases/info@care.example', { targets: ['desk@care.example'] });
    await tab.reload();
    await tab.press('Remove');
    await tab.sees('Restoring the user undoes this: info@care.example');
    await tab.submit('Remove user');
    await tab.sees('No users yet');
    assert.deepEqual((await world.get('/aliases?domain=care.example')).items, []);
    await tab.press('Removed');
    await tab.sees('1 message');
    await tab.check('removed');
    await tab.ask('Restore desk@care.example', 'Restore');
    await tab.sees('No removed users');
    assert.equal(await world.inbox_size('desk@care.example'), 1);
  },

  async aLateAnswerLeavesTheNextScreenAlone(tab, world) {
    await world.customer('tardy', ['office', 'sales']);
    await tab.go(await world.link('tenant', 'tardy'));
    const changes = [['Change space', 'Save', {}, 'is changed'], ['Rename', 'Rename', { 'New address': 'desk@tardy.example' }, 'is renamed']];
    for (const [opener, submit, values, message] of changes) {
      await tab.go('#/users/office@tardy.example');
      const held = new Promise((resolve) => { tab.page.route('**/v1/users/office@**', resolve, { times: 1 }); });
      await tab.ask(opener, submit, values);
      await tab.go('#/users/sales@tardy.example/away');
      await tab.field('Message').fill('Half written');
      await (await held).continue();
      await tab.sees(message);
      await tab.page.waitForTimeout(500); // for what must not follow
      assert.equal(await tab.field('Message').inputValue(), 'Half written');
      await tab.field('Message').fill('');
      await tab.field('Answer automatically').uncheck();
    }
  },

  async administratorEditsAListOfTenThousand(tab, world) {
    await world.customer('large', []);
    const members = Array.from({ length: 10000 }, (_, n) => `member${n}@example.com`);
    await world.put('/aliases/all@large.example', { targets: members.slice(0, -1) });
    await tab.go(await world.link('tenant', 'large'));
    await tab.press('Aliases');
    await tab.sees('and 9,979 more');
    await tab.check('large-list');
    await tab.press('Edit all@large.example');
    await tab.field('Delivers to').press('Control+End');
    await tab.page.keyboard.insertText(`\n${members.at(-1)}`);
    await tab.submit('Save');
    await tab.sees('and 9,980 more');
    assert.deepEqual((await world.get('/aliases/all@large.example')).targets, members);
    const [download] = await Promise.all([tab.page.waitForEvent('download'), tab.press('Export')]);
    assert.ok(readFileSync(await download.path(), 'utf8').includes(members.join(', ')));
    tab.allowed.push(409, 422);
    await tab.ask('Add alias', 'Add alias', { Alias: 'more@large.example', 'Delivers to': 'all@large.example\nx@example.com' });
    await tab.sees('would have more than 10000 members');
    await tab.check('large-list-refused');
  },

  async administratorImportsUsersAndEditsAliases(tab, world) {
    await world.customer('import', []);
    await tab.go(await world.link('domain', 'import.example'));
    await tab.press('Users');
    const rows = ['address,password,quota,targets', 'office@import.example,a long secret,5 GB,', 'info@import.example,,,office@import.example'];
    await tab.press('Import');
    await tab.check('import');
    await tab.submit('Check the file', { File: csv(...rows) });
    await tab.sees('Plain text in the password column is ignored');
    await tab.press('Cancel');
    const plain = { 'The password column holds passwords': true };
    await tab.ask('Import', 'Check the file', { File: csv(...rows, 'sales@import.example,a long secret,much,'), ...plain });
    await tab.sees('Line 4');
    await tab.check('import-problems');
    await tab.press('Close');
    await tab.ask('Import', 'Check the file', { File: csv(...rows), ...plain });
    await tab.sees('The file is ready to import');
    await world.get('/users/office@import.example', 404);
    await tab.submit('Import');
    await tab.sees('of 5 GiB');
    await world.wait_login('office@import.example', 'a long secret', true);

    await tab.press('Aliases');
    await tab.ask('Edit info@import.example', 'Save', { 'Delivers to': 'office\ndeputy@example.com' });
    await tab.sees('office@import.example, deputy@example.com');
    await tab.ask('Add alias', 'Add alias', { Alias: '@import.example', 'Delivers to': 'office@import.example' });
    await tab.sees('Catch-all');
    await tab.ask('Remove info@import.example', 'Remove alias');
    await tab.seesNo('deputy@example.com');
    assert.deepEqual((await world.get('/aliases?domain=import.example')).items.map((a) => a.alias), ['@import.example']);

    await tab.press('Users');
    await world.post('/user-imports', { file: 'address,targets\nold@import.example,office@import.example\n' });
    await tab.ask('Import', 'Check the file', { File: csv(...rows.slice(0, 2)), 'Also remove imported aliases that the file lacks': true });
    await tab.sees('1 removed');
    await tab.submit('Import');
    await tab.page.locator('dialog[open]').waitFor({ state: 'detached' });
    assert.deepEqual((await world.get('/aliases?domain=import.example')).items.map((a) => a.alias), ['@import.example']);
  },

  async aLongImportShowsItsProgress(tab, world) {
    await world.customer('slow', []);
    await tab.go(await world.link('domain', 'slow.example'));
    await tab.press('Users');
    // Hashing these passwords takes longer than the server lets a request wait.
    const list = csv('address,password', ...Array.from({ length: 50 }, (_, n) => `user${n},secret number ${n}`));
    await tab.ask('Import', 'Check the file', { File: list, 'The password column holds passwords': true });
    await tab.sees('50 new');
    await tab.submit('Import');
    await tab.page.locator('dialog progress[value]').waitFor();
    await tab.picture('job');
    await tab.page.keyboard.press('Escape');
    await tab.page.getByText('The file is imported.').waitFor({ timeout: 300000 });
    assert.equal(await tab.page.getByRole('progressbar').count(), 0);
    await tab.sees('user0@slow.example');
  },

  async administratorFindsAMessage(tab, world) {
    await world.customer('find', ['office']);
    await world.deliver('orders@example.com', 'office@find.example');
    await world.send('office@find.example', ['supplier@example.com', 'nobody@example.com', 'busy@example.com']);
    await tab.go(await world.link('domain', 'find.example'));
    await tab.press('Find a message');
    for (const [to, outcome] of [['supplier@example.com', 'Delivered'], ['busy@example.com', 'Delayed'], ['nobody@example.com', 'Not delivered']]) {
      await tab.submit('Find', { To: to });
      await tab.settled();
      assert.deepEqual(await tab.page.locator('.message .badge').allTextContents(), [outcome]);
    }
    await tab.page.locator('summary').click();
    await tab.sees('no such user');
    await tab.submit('Find', { To: '', From: 'orders@example.com', When: { choose: '1h' } });
    await tab.sees('Delivered');
    await tab.submit('Find', { From: 'stranger@example.com' });
    await tab.sees('No such message was found');
  },

  async tenantGivesAccessAndReadsTheAuditLog(tab, world) {
    const password = await world.customer('access', ['office']);
    const link = await world.link('tenant', 'access');
    await tab.go(link);
    await tab.press('Access');
    await tab.ask('New token', 'Make token', { Name: 'panel', 'May manage': { choose: 'domain' }, Domain: 'access.example', 'Read-only': true });
    const token = await tab.secret();
    assert.equal(await world.status_with(token, '/users'), 200);
    await tab.ask('Revoke panel', 'Revoke');
    await tab.sees('No tokens');
    assert.equal(await world.status_with(token, '/users'), 401);
    await tab.ask('Add administrator', 'Add administrator', { Mailbox: 'office@access.example', 'Read-only': true });
    await tab.sees('The administrator is added.');
    await tab.expecting(412, async () => {
      await tab.ask('Add administrator', 'Add administrator', { Mailbox: 'office@access.example' });
      await tab.sees('This mailbox already has a role.');
    });
    await tab.press('Cancel');
    await tab.press('Audit log');
    await tab.sees('Token added');
    await tab.sees(/quota=1\sGiB/);

    await tab.expecting(401, async () => {
      await tab.go(link);
      await tab.sees('This link was used already');
    });
    await tab.signIn('office@access.example', password);
    await tab.sees('Your access is read-only');
    await tab.press('Users');
    await tab.heading('Users');
    await tab.page.getByRole('button', { name: 'Add user' }).click({ force: true });
    await tab.page.getByRole('status').getByText('read-only').waitFor();
    assert.equal(await tab.page.locator('dialog').count(), 0);
    await tab.check('read-only');
  },

  async aLongListIsSearchedAndPagedByTheServer(tab, world) {
    const total = Number(process.env.PB_USERS ?? 2000);
    const user = (n) => `user${String(n).padStart(6, '0')}@many.example`;
    await world.customer('many', []);
    await world.many_users('many.example', total);
    await tab.go(await world.link('tenant', 'many'));
    const timed = async (what, act, shown) => {
      const begun = Date.now();
      await act();
      await tab.page.locator('td', { hasText: shown }).waitFor();
      console.error(`  ${what} of ${total} users: ${Date.now() - begun} ms`);
    };
    await timed('the first page', () => tab.press('Users'), user(0));
    await timed('the next page', () => tab.press('Next'), user(50));
    assert.equal(await tab.page.locator('tbody tr').count(), 50);
    assert.equal(await focused(tab), 'BUTTON Next');
    await timed('the page before', () => tab.press('Previous'), user(0));
    await timed('a search for the last', () => tab.field('Search users').fill(user(total - 1).slice(4, 10)), user(total - 1));
    await tab.field('Search users').fill('no such');
    await tab.sees('Nothing matches');
  },
};
