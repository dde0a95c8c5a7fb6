// Teams, shared folders, sending as another address, and sending limits.
import assert from 'node:assert/strict';

const NO_COLLEAGUE = 'Enter the address of another user in the same domain, not an alias. Check the spelling.';

export const long = {
  async administratorMakesATeam(tab, world) {
    const [ann, bob, team] = ['ann', 'bob', 'help'].map((name) => `${name}@teams.example`);
    const inbox = `Other Users/${team}/INBOX`;
    await world.customer('teams', ['ann', 'bob']);
    await tab.go(await world.link('domain', 'teams.example'));
    await tab.press('Teams');
    await tab.expecting(409, async () => {
      await tab.ask('Add team', 'Add team', { Address: 'bob', Members: 'ann' });
      await tab.sees('This address already has a mailbox, or is an alias that also delivers to addresses other than these members.');
    });
    await tab.check('teams-dialog');
    await tab.submit('Add team', { Address: 'help' });
    await tab.heading(team);
    await tab.ask('Add members', 'Add members', { Members: bob, Rights: { choose: 'read' }, 'May send as the team': false });
    await tab.sees('Not as the team');
    await tab.check('teams-members');
    await world.deliver('client@elsewhere.example', team);
    assert.deepEqual(await world.folder_seen_by(ann, inbox), { messages: 1, unseen: 1, writable: true });
    assert.equal((await world.folder_seen_by(bob, inbox)).writable, false);
    await world.wait_sends_as(ann, team, true);
    await world.wait_sends_as(bob, team, false);

    await tab.ask(`Edit ${bob}`, 'Save', { 'May send as the team': true });
    await world.wait_sends_as(bob, team, true);
    await tab.ask(`Remove ${ann}`, 'Remove member');
    await tab.sees('The member is removed.');
    assert.equal(await world.folder_seen_by(ann, inbox), null);
    await world.wait_sends_as(ann, team, false);
    await tab.go('#/teams');
    await tab.sees(bob);
    await tab.check('teams');

    await tab.go(`#/teams/${ann}`);
    await tab.expecting(409, async () => {
      await tab.ask('Add members', 'Add members', { Members: bob });
      await tab.sees('This mailbox belongs to a user, and is not a team yet.');
    });
    assert.equal(await world.folder_seen_by(bob, `Other Users/${ann}/INBOX`), null);
    await tab.submit('Add members', { 'Turn an existing mailbox into a team': true });
    await tab.sees(bob);
    assert.notEqual(await world.folder_seen_by(bob, `Other Users/${ann}/INBOX`), null);
  },

  async theLossOfATeamsLastReaderIsAnnouncedFirst(tab, world) {
    const [ann, team] = ['ann@reader.example', 'help@reader.example'];
    const warning = `Nobody is left to read the team mailbox ${team}; add a member to it.`;
    await world.customer('reader', ['ann']);
    await world.post(`/teams/${team}/members`, { members: [ann] });
    await tab.go(await world.link('domain', 'reader.example'));
    for (const [screen, name, words] of [
      [`#/users/${ann}`, 'Disable', warning],
      [`#/users/${ann}`, 'Remove', warning],
      [`#/users/${team}/sharing`, `Stop sharing “All folders” with ${ann}`, `Mail for ${team} is still accepted, but nobody will read it.`],
      [`#/teams/${team}`, `Remove ${ann}`, warning],
    ]) {
      await tab.go(screen);
      await tab.press(name);
      await tab.sees(words);
      await tab.check('last-reader');
      await tab.press('Cancel');
    }
    assert.notEqual(await world.folder_seen_by(ann, `Other Users/${team}/INBOX`), null);
  },

  async userSharesAFolder(tab, world) {
    const [ann, bob] = ['ann@shares.example', 'bob@shares.example'];
    const seen = () => world.folder_seen_by(bob, `Other Users/${ann}/Projects`);
    const password = await world.customer('shares', ['ann', 'bob']);
    await world.add_folder(ann, 'Projects', 10);
    await world.put(`/users/${bob}/shares/ann`, { all: true });
    await tab.signIn(ann, password);
    await tab.press('Sharing');
    await tab.sees('Folders that are created later');
    await tab.expecting(404, async () => {
      await tab.ask('Share a folder', 'Share', { Folder: { choose: 'Projects' }, With: 'bop' });
      await tab.sees(NO_COLLEAGUE);
    });
    await tab.check('sharing-dialog');
    await tab.submit('Share', { With: bob });
    await tab.sees('The share is saved.');
    await tab.check('sharing');
    assert.deepEqual(await seen(), { messages: 1, unseen: 0, writable: false });
    assert.equal(await world.folder_seen_by(bob, `Other Users/${ann}/INBOX`), null);
    await tab.ask(`Change the rights of ${bob} on “Projects”`, 'Save', { Rights: { choose: 'write' } });
    await tab.sees('The share is saved.');
    assert.equal((await seen()).writable, true);
    await world.add_folder(ann, 'Projects/Later', 10);
    await tab.ask(`Stop sharing “Projects” with ${bob}`, 'Stop sharing');
    await tab.sees('No folder of this mailbox is shared.');
    assert.equal(await seen(), null);
  },

  async theListOfSharesShowsTheRealRights(tab, world) {
    const [ann, bob, cy] = ['ann', 'bob', 'cy'].map((name) => `${name}@real.example`);
    const seen = (user, folder) => world.folder_seen_by(user, `Other Users/${ann}/${folder}`);
    const password = await world.customer('real', ['ann', 'bob', 'cy']);
    for (const folder of ['Job', 'Job/New', 'Private']) await world.add_folder(ann, folder, 10);
    await world.put(`/users/${ann}/shares/cy`, { all: true });
    await world.delete(`/users/${ann}/shares/cy?folder=Private`);
    await tab.signIn(ann, password);
    await tab.press('Sharing');
    await tab.top.locator('tr', { hasText: 'Private' }).getByText('Not shared').waitFor();
    await tab.ask('Share a folder', 'Share', { Folder: { choose: 'Job' }, 'Include existing subfolders': true, With: bob, Rights: { choose: 'write' } });
    await tab.sees('Job/New');
    assert.equal((await seen(bob, 'Job/New')).writable, true);
    await tab.check('sharing-exceptions');
    await tab.press(`Change the rights of ${bob} on “Job”`);
    await tab.check('sharing-subfolders');
    await tab.submit('Save', { Rights: { choose: 'read' } });
    await tab.sees('The share is saved.');
    assert.equal((await seen(bob, 'Job/New')).writable, false);

    await world.put(`/users/${ann}/shares/anyone`, { folder: 'Job', rights: 'write' });
    await tab.reload();
    await tab.press(`Stop sharing “Job” with ${bob}`);
    await tab.sees('Other shares of these folders stay in effect.');
    await tab.sees(`${bob} keeps access to`);
    await tab.check('sharing-keeps-access');
    assert.equal(await seen(cy, 'Private'), null);
  },

  async administratorLetsAUserSendAsAnother(tab, world) {
    const [ann, boss] = ['ann@sendas.example', 'boss@sendas.example'];
    await world.customer('sendas', ['ann', 'boss']);
    await world.put('/aliases/info@sendas.example', { targets: [ann] });
    await tab.go(await world.link('domain', 'sendas.example'));
    await tab.go(`#/users/${ann}/sending`);
    await tab.sees('info@sendas.example');
    await tab.press('Allow an address');
    await tab.check('sending-dialog');
    await tab.submit('Allow', { Address: boss });
    await tab.sees('Allowed by an administrator');
    await tab.check('sending');
    await world.wait_sends_as(ann, boss, true);
    await tab.ask(`Revoke ${boss}`, 'Revoke');
    await tab.sees('The permission is revoked.');
    await world.wait_sends_as(ann, boss, false);
    await tab.go('#/domains/sendas.example/limits');
    await tab.sees('Only your provider can change these limits.');
    await tab.sees('Each user (default)');
  },

  async providerLimitsAUserAndReleasesTheHold(tab, world) {
    const ann = 'ann@limited.example';
    await world.customer('limited', ['ann']);
    await tab.go(await world.link('provider'));
    await tab.go('#/domains/limited.example/limits');
    await tab.ask('Change totals', 'Save', { 'Recipients in 24 hours': '90' });
    await tab.sees('of 90');
    await tab.go(`#/users/${ann}/sending`);
    await tab.press('Change limits');
    await tab.check('limits-dialog');
    await tab.submit('Save', { 'Messages in 24 hours': '1' });
    await tab.sees('The sending limits are saved.');
    await world.send(ann, ['first@elsewhere.example']);
    await world.wait_sends_as(ann, ann, true, 'second@elsewhere.example');
    await tab.reload();
    await tab.check('limits-held');
    await tab.ask('Release mail', 'Release mail');
    assert.match(await world.received('second@elsewhere.example'), /From: ann@limited/);
    await tab.ask('Change limits', 'Save', { 'Messages in 24 hours': '' });
    await tab.sees('The sending limits are saved.');
    assert.equal((await world.get(`/users/${ann}/limits`)).messages_day, null);
    await tab.go('#/domains/limited.example/limits');
    await tab.sees(/^[12] \S+ 90$/);
    await tab.check('limits-domain');
  },

  async userSeesWhatWasSentToday(tab, world) {
    const ann = 'ann@counted.example';
    await tab.signIn(ann, await world.customer('counted', ['ann']));
    await world.send(ann, ['one@elsewhere.example', 'two@elsewhere.example']);
    await tab.press('Sending');
    await tab.sees(/^2 \S+ 2.000$/);
    await tab.check('sending-user');
    assert.equal(await tab.page.locator('main button').count(), 0);
  },
};
