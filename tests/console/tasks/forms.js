// What is typed into forms: it is understood, shown as people write it, and never lost.
import assert from 'node:assert/strict';
import { PHONE } from '../browser.js';

const rulesOf = async (world, user) => (await world.get(`/users/${user}/rules`)).rules;

export const long = {
  async noPasswordDialogReturnsAfterAChange(tab, world) {
    const ann = 'ann@changer.example';
    const [password, next] = [await world.customer('changer', ['ann']), 'four unrelated words here'];
    await tab.signIn(ann, password);
    await tab.press('Security');
    await tab.ask('Change password', 'Change password', { 'Current password': password, 'New password': next, 'New password again': next });
    await tab.sees('Your password is changed. Sign in with the new one.');
    await tab.signIn(ann, next);
    await tab.heading('Security');
    assert.equal(await tab.page.locator('dialog, [type=password]').count(), 0);
  },

  async anUnsavedForwardIsNotDroppedSilently(tab, world) {
    const ann = 'ann@unsaved.example';
    await tab.signIn(ann, await world.customer('unsaved', ['ann']));
    await tab.press('Away and forward');
    await tab.field('Forward to').fill('Ann <ann@home.example>');
    await tab.submit('Save away message', { Message: 'Back on Monday.' });
    await tab.sees('The away message is saved.');
    assert.equal(await tab.page.getByText('Not saved yet').filter({ visible: true }).count(), 1);
    await tab.check('unsaved-form');
    for (const leave of [() => tab.press('Rules'), () => tab.page.goBack(), () => tab.press('Sign out')]) {
      await leave();
      await tab.sees('Leave without saving?');
      await tab.picture('unsaved-question');
      await tab.press('Stay on this page');
      await tab.page.waitForFunction(() => location.hash === '#/away' && !document.querySelector('dialog'));
    }
    await tab.press('Save forward');
    await tab.sees('Mail is forwarded.');
    await tab.press('My mail');
    await tab.sees('A copy stays in this mailbox.');
    assert.match(await tab.page.locator('.facts dd').last().innerText(), /^ann@home\.example\n/);
    await tab.check('forward-shown');

    await tab.press('Away and forward');
    await tab.field('Forward to').fill('');
    await tab.ask('Rules', 'Discard changes');
    await tab.heading('Rules');
    assert.deepEqual((await world.get(`/users/${ann}/forward`)).targets, ['ann@home.example']);
  },

  async theRuleDialogSurvivesConflictsAndLostAnswers(tab, world) {
    const ann = 'ann@conflicts.example';
    const at = `/users/${ann}/rules`;
    await tab.signIn(ann, await world.customer('conflicts', ['ann']));
    await tab.press('Rules');
    tab.allowed.push(412, 404);
    /** The server gets the next change, and the browser gets no answer. */
    const loseAnswer = () => tab.page.route('**/v1/users/*/rules/*', async (route) => {
      await route.fetch();
      await route.abort();
    }, { times: 1 });
    async function saveAgain(after) {
      await tab.sees(after);
      await tab.press('Save rule');
      await tab.page.locator('dialog').waitFor({ state: 'detached' });
    }
    async function edit(name, meanwhile, values) {
      await tab.press(`Edit ${name}`);
      await tab.page.locator('dialog').waitFor();
      await meanwhile();
      await tab.submit('Save rule', values);
    }

    await loseAnswer();
    await tab.ask('Add rule', 'Save rule', { Name: 'Shop', 'Subject contains': 'order', 'Mark as read': true });
    await saveAgain('The server does not answer.');
    await edit('Shop', loseAnswer, { Name: 'Store' });
    await saveAgain('The server does not answer.');
    await edit('Store', () => world.put(`${at}/Other`, { subject: 'x', flag: true }), { 'Subject contains': 'parcel' });
    await tab.sees('Subject contains “parcel”');
    await tab.page.locator('dialog').waitFor({ state: 'detached' });
    await edit('Store', () => world.patch(`${at}/Store`, { subject: 'theirs' }), { 'Subject contains': 'mine' });
    await saveAgain('This rule was changed elsewhere after you opened it.');
    await edit('Other', () => world.delete(`${at}/Other`), { 'Subject contains': 'back' });
    await saveAgain('This rule was removed or renamed elsewhere.');
    assert.deepEqual((await rulesOf(world, ann)).map((r) => [r.name, r.subject]), [['Store', 'mine'], ['Other', 'back']]);

    await tab.page.setViewportSize(PHONE);
    const [left, right] = await Promise.all(['Edit Store', 'Remove Store'].map((name) => tab.page.getByRole('button', { name }).boundingBox()));
    assert.ok(Math.min(left.width, left.height, right.width, right.height) >= 44 && right.x - left.x - left.width >= 8);
    await tab.picture('rules-touch');
  },

  async aTranslatedFolderNameMeansTheStandardFolder(tab, world) {
    const ann = 'ann@folders.example';
    await tab.signIn(ann, await world.customer('folders', ['ann']));
    await tab.press('Rules');
    const choices = () => tab.field('Move to').locator('option').evaluateAll((options) => Object.fromEntries(options.map((o) => [o.value, o.textContent])));
    await tab.press('Add rule');
    await tab.field('Move to').waitFor();
    const inbox = (await choices()).INBOX;
    await tab.check('rules-hint');
    await tab.submit('Save rule', { Name: 'Bills', 'Subject contains': 'bill', 'Move to': { choose: '/new' }, 'Name of the new folder': `${inbox}/Bills` });
    await tab.sees('The rule is saved.');
    assert.equal((await rulesOf(world, ann))[0].folder, 'INBOX/Bills');
    await tab.press('Edit Bills');
    await tab.field('Move to').waitFor();
    assert.equal((await choices())['INBOX/Bills'], `${inbox}/Bills`);
    await tab.press('Cancel');
    for (const name of ['Archiv', 'Posteingang']) await world.add_folder(ann, name, 0);
    await tab.press('Edit Bills');
    await tab.field('Move to').waitFor();
    const names = Object.values(await choices());
    assert.equal(new Set(names).size, names.length);
  },

  async domainsAreShownInUnicodeUnlessTheyCouldDeceive(tab, world) {
    const [joerg, forged] = ['jörg@xn--mller-kva.example', '@xn--80ak6aa92e.example'];
    await world.put('/domains/xn--mller-kva.example', { no_dkim: true });
    const at = `/users/${encodeURIComponent(joerg)}`;
    await world.put(at, { password: 'four unrelated words here' });
    const blocked = ['@xn--bcher-kva.example', 'a@xn--e1afmkfd.xn--p1ai', '@xn--r8jz45g.example', forged, 'b@xn--pple-43d.example'];
    await world.patch(`${at}/senders`, { blocked });
    const stored = (await world.get(`${at}/senders`)).blocked;
    await tab.signIn('jörg@müller.example', 'four unrelated words here');
    await tab.heading('My mail');
    await tab.page.locator('.whoami').getByText('jörg@müller.example').waitFor();
    await tab.check('unicode-mail');
    await tab.press('Away and forward');
    const box = tab.field('Blocked senders');
    assert.deepEqual((await box.inputValue()).split('\n').sort(), ['@bücher.example', 'a@пример.рф', '@例え.example', forged, 'b@xn--pple-43d.example'].sort());
    assert.ok(await box.evaluate((e) => e.scrollHeight <= e.clientHeight), 'an entry is cut off');
    await tab.sees('5 entries');
    await tab.check('unicode-senders');
    await tab.submit('Save senders', { 'Allowed senders': 'friend@elsewhere.example' });
    await tab.sees('The senders are saved.');
    assert.deepEqual((await world.get(`${at}/senders`)).blocked, stored);

    await tab.go(await world.link('provider'));
    await tab.go('#/users');
    const found = tab.page.waitForResponse(/search=/);
    await tab.page.getByRole('searchbox').fill('@müller.example');
    assert.deepEqual((await (await found).json()).items.map((u) => u.user), [joerg]);
  },

  async applicationPasswordsTakeAnyNameAndTheirSessionsEnd(tab, world) {
    const ann = 'ann@gadgets.example';
    await tab.signIn(ann, await world.customer('gadgets', ['ann']));
    await tab.press('Security');
    await tab.ask('New password', 'Make password', { Name: '電話' });
    await tab.sees('Use at least one Latin letter or digit in the name.');
    await tab.press('Cancel');
    let password;
    for (const Name of ['Große Straße', `${'x'.repeat(31)} y`, 'Телефон']) {
      await tab.ask('New password', 'Make password', { Name });
      password = await tab.page.locator('.secret code').innerText();
      await tab.press('Done');
      await tab.page.locator('dialog').waitFor({ state: 'detached' });
    }
    assert.deepEqual((await world.get(`/users/${ann}/app-passwords`)).items.map((p) => p.name).sort(), ['grosse-strasse', 'telefon', 'x'.repeat(31)]);
    await world.stay_logged_in(ann, password);
    await tab.reload();
    await tab.sees('Mail program (IMAP)');
    await tab.ask('Revoke telefon', 'Revoke');
    await tab.seesNo('Mail program (IMAP)');
  },

  async aLongListIsEditedInALargeBoxWithACount(tab, world) {
    await world.customer('crowd', ['ann']);
    await world.put('/aliases/all@crowd.example', { targets: Array.from({ length: 500 }, (_, n) => `member${n}@elsewhere.example`) });
    await tab.go(await world.link('domain', 'crowd.example'));
    await tab.press('Aliases');
    await tab.press('Edit all@crowd.example');
    await tab.sees('500 entries');
    assert.ok(await tab.field('Delivers to').evaluate((box) => box.rows) >= 10);
    await tab.check('list-long');
    await tab.field('Delivers to').pressSequentially('one@more.example\n');
    await tab.sees('501 entries');
  },

  async journalCopiesAreHeldOnRequestAndTheAuditLogIsSearched(tab, world) {
    await world.customer('mueller', ['ann']);
    await world.put('/domains/mueller.example/journal', { to: 'busy@archiver.example' });
    await world.deliver('friend@elsewhere.example', 'ann@mueller.example');
    await world.wait_queued('archiver.example', 'waiting');
    await tab.go(await world.link('provider'));
    await tab.go('#/queue');
    await tab.ask('Hold all waiting mail for archiver.example', 'Hold');
    await tab.sees('Hold the journal copies too?');
    await tab.picture('queue-journal');
    await tab.press('Hold journal copies');
    await world.wait_queued('archiver.example', 'held');

    await world.wait_audited('--journal');
    await tab.go('#/access/audit');
    await tab.page.getByRole('searchbox').fill('archiver.example');
    await tab.seesNo('User added');
    for (const words of ['Journal saved', 'Outgoing mail held', 'For the domain archiver.example', 'Journal copies']) await tab.sees(words);
    assert.doesNotMatch(await tab.page.locator('tbody').innerText(), /--/);
    await tab.check('audit-search');
    await world.post('/queue/drop', { domain: 'archiver.example', journal: true });
    await world.delete('/domains/mueller.example/journal');
  },
};
