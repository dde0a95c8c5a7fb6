// An office moves in from its staff list, somebody joins, and somebody leaves.
import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';

const CHOSEN = 'seven green herons';
const file = (...lines) => ({ buffer: Buffer.from(lines.join('\r\n'), 'latin1') });

async function accept(tab, world, link, address) {
  await tab.go(link.replace(`${tab.url}/`, ''));
  const fields = tab.page.locator('input[autocomplete=new-password]');
  await fields.first().waitFor();
  for (const field of await fields.all()) await field.fill(CHOSEN);
  await tab.page.keyboard.press('Enter');
  await fields.first().waitFor({ state: 'detached' });
  await world.wait_login(address, CHOSEN, true);
}

export const long = {
  async anOfficeMovesInFromItsList(tab, world) {
    const people = Array.from({ length: 20 }, (_, n) => `Jörg;Müller ${n};person${n}@office.example;Sales;${n % 4 ? '' : `home${n}@elsewhere.example`}`);
    const list = file('First name;Last name;E-mail;Department;Private e-mail', ...people);
    await world.customer('office', []);
    await tab.go(await world.link('tenant', 'office'));
    await tab.go('#/users');
    await tab.ask('Import', 'Check the file', { File: file('PK\x03\x04\x14\0') });
    await tab.sees('This is a workbook.');
    await tab.check('office-workbook');
    await tab.press('Cancel');
    for (const [bad, words] of [[file(...people), 'The columns have no names.'], [file('E-mail;Quota', 'a@office.example;500'), 'has no unit. Add one'],
      [file('E-mail;Name', 'ann;Ann'), 'Write the whole address.'],
      [file('E-mail;Name', 'a@office.example;Ann', 'a@office.example;Axel'), 'needs their own address'],
      [file('E-mail;Private e-mail', 'a@office.example;a@elsewhere.example', 'a@office.example;b@elsewhere.example'), 'has another private address']]) {
      await tab.ask('Import', 'Check the file', { File: bad });
      await tab.sees(words);
      assert.doesNotMatch(await tab.top.innerText(), /`|--/);
      await tab.press('Close');
    }

    await tab.ask('Import', 'Check the file', { File: list });
    for (const words of ['20 new', 'Department', '5 people are invited by mail.', 'You get 15 links to hand on.']) await tab.sees(words);
    await tab.check('office-preview');
    await tab.press('Import');
    await tab.press('Copy the link of person1@office.example');
    await tab.sees('Copied.');
    const link = await tab.clipboard();
    await tab.check('office-links');
    const [download] = await Promise.all([tab.page.waitForEvent('download'), tab.press('Download the links as CSV')]);
    const rows = readFileSync(await download.path(), 'utf8').trim().split('\r\n');
    assert.deepEqual([rows.length, rows[1].includes('Jörg Müller 1'), rows[1].includes(link)], [16, true, true]);
    await tab.press('Done');
    await tab.sees('Jörg Müller 19');

    await tab.ask('Import', 'Check the file', { File: list });
    await tab.sees('20 there already');
    await tab.press('Import');
    await tab.page.locator('dialog').waitFor({ state: 'detached' });
    await accept(tab, world, link, 'person1@office.example');
    await accept(tab, world, await world.mailed_link('home4@elsewhere.example', 1), 'person4@office.example');
  },

  async anAdministratorSkipsRowsAndColumns(tab, world) {
    const list = file('ID;Name;E-mail;Status;Aliases', '1;J\x9arg M\x9fller;joerg@skipping.example;new;sales@skipping.example',
      '2;Guest;guest@elsewhere.example;new;', '3;Eve;eve@skipping.example;new;');
    await world.customer('skipping', []);
    await tab.go(await world.link('tenant', 'skipping'));
    await tab.go('#/users');
    await tab.ask('Import', 'Check the file', { File: list });
    await tab.sees('is neither yes nor no');
    await tab.check('office-problems');
    await tab.submit('Check again', { Status: true, 'Skip all rows that have problems': true });
    for (const words of ['Addresses with these problems are left out:', 'Mac Roman', 'Jörg Müller']) await tab.sees(words);
    await tab.check('office-skipped');
    await tab.press('Skip rows or columns');
    await tab.submit('Check again', { 'Skip these lines': 'four' });
    await tab.sees('Enter line numbers');
    await tab.submit('Check again', { 'Skip these lines': '4' });
    await tab.sees('The row is skipped.');
    await tab.press('Import');
    await tab.press('Done');
    assert.deepEqual((await world.get('/users?domain=skipping.example')).items.map((u) => u.user), ['joerg@skipping.example']);
    assert.deepEqual((await world.get('/aliases/sales@skipping.example')).targets, ['joerg@skipping.example']);
  },

  async aNewUserGetsAPasswordOrAnInvitation(tab, world) {
    await world.customer('joining', []);
    await tab.go(await world.link('domain', 'joining.example'));
    await tab.go('#/users');
    await tab.press('Add user');
    await tab.page.keyboard.type('ann\n');
    await world.wait_login('ann@joining.example', await tab.secret(), true);

    await tab.expecting(422, async () => {
      await tab.ask('Add user', 'Add user', { Address: 'bob', Name: 'Bob Brown', 'First sign-in': { choose: 'invitation' }, 'Private address': 'at home' });
      await tab.sees('The mailbox was created, but');
    });
    await tab.check('joining-invitation');
    await tab.submit('Add user', { 'Private address': 'joining@elsewhere.example' });
    await tab.secret();
    await tab.sees('Bob Brown');
    await accept(tab, world, await world.mailed_link('joining@elsewhere.example', 1), 'bob@joining.example');
  },

  async invitationsShowTheirState(tab, world) {
    const at = (name) => `/users/${name}@inviting.example`;
    await world.customer('inviting', ['ann']);
    for (const [name, to] of [['bea', 'bea@elsewhere.example'], ['cy', 'nobody@elsewhere.example'], ['old', null]]) {
      await world.put(at(name), {});
      await world.post(`${at(name)}/invitation`, { to });
    }
    await world.post(`${at('old')}/rename`, { to: 'dora@inviting.example' });
    await world.wait_invitation('cy@inviting.example', 'not_delivered');
    await tab.go(await world.link('tenant', 'inviting'));
    await tab.go('#/users');
    for (const state of ['Invited', 'Invitation not delivered', 'Invitation ended']) await tab.sees(state);
    await tab.check('invitation-states');
    await tab.go(`#${at('cy')}`);
    await tab.page.getByText('550 5.1.1 no such user').waitFor();
    await tab.check('invitation-failed');
  },

  async anEmployeeLeaves(tab, world) {
    const [ann, bob] = ['ann@leaving.example', 'bob@leaving.example'];
    const password = await world.customer('leaving', ['ann', 'bob']);
    await world.put('/aliases/all@leaving.example', { targets: [ann, bob] });
    await world.put('/aliases/a.smith@leaving.example', { targets: [ann] });
    await world.put('/aliases/@leaving.example', { targets: [ann] });
    await world.put(`/users/${bob}/forward`, { targets: [ann] });
    await world.put(`/users/${bob}/rules/Orders`, { subject: 'order', forward: 'a.smith@leaving.example' });
    await world.deliver('client@elsewhere.example', ann);
    await world.add_folder(ann, 'Clients', 2000);
    await tab.go(await world.link('domain', 'leaving.example'));
    await tab.go(`#/users/${ann}`);
    await tab.expecting(422, async () => {
      await tab.ask('Person leaves', 'Show summary', { 'Forward new mail to': 'bbo', 'Reply to senders': 'Please ask Bob.', 'Copy all folders to': 'bob' });
      await tab.sees('reaches nobody');
    });
    await tab.check('leave-dialog');
    await tab.submit('Show summary', { 'Forward new mail to': 'bob' });
    await tab.sees('Aliases that stay');
    await tab.sees('Forwards that end');
    await tab.top.getByText(`${bob} (Orders)`).waitFor();
    await tab.top.locator('.notice', { hasText: '@leaving.example' }).waitFor();
    await tab.check('leave-summary');
    await tab.press('Shut out');
    await tab.sees('were copied and verified');
    await tab.check('leave-done');
    await tab.press('Done');
    await world.wait_login(ann, password, false);
    assert.equal((await world.get(`/users/${ann}/vacation`)).text, 'Please ask Bob.');
    assert.deepEqual((await world.get('/aliases/all@leaving.example')).targets, [bob]);

    await world.put(`/users/${ann}/forward`, { targets: [bob, 'ann.home@elsewhere.example'] });
    await tab.reload();
    await tab.press('Person leaves');
    assert.equal(await tab.field('Forward new mail to').inputValue(), bob);
    await tab.top.locator('.notice', { hasText: 'ann.home@elsewhere.example' }).waitFor();
    await tab.check('leave-again');
    await tab.submit('Show summary', { 'Reply to senders': '', 'Then remove the mailbox': true });
    await tab.top.locator('.notice', { hasText: /\b2 messages will be deleted|werden: 2\./ }).waitFor();
    await tab.check('leave-deletes');
    await tab.press('Cancel');
    await tab.ask('Person leaves', 'Show summary', { 'Reply to senders': '', 'Copy all folders to': 'bob', 'Then remove the mailbox': true });
    await tab.press('Shut out');
    await tab.press('Done');
    await tab.heading('Users');
    await world.get(`/users/${ann}`, 404);
    assert.ok(await world.deliver('client@elsewhere.example', 'a.smith@leaving.example'));
    const filled = (await world.get(`/users/${bob}`)).mailboxes.filter((m) => m.messages > 0).map((m) => `${m.mailbox} ${m.messages}`);
    assert.deepEqual(filled.sort(), ['INBOX 1', `${ann}/Clients 1`, `${ann}/INBOX 1`]);
  },
};
