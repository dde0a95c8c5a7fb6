// Links that set a password.
const NEW = 'seven green herons';
const choose = (tab, password) => tab.submit('Set password', { 'New password': password, 'New password again': password });

export const long = {
  async userForgetsThePassword(tab, world) {
    const [address, home] = ['ann@forgetful.example', 'ann.private@elsewhere.example'];
    const old = await world.customer('forgetful', ['ann']);
    await tab.signIn(address, old);
    await tab.sees('You have no recovery address.');
    await tab.check('recovery-notice');
    await tab.press('Add a recovery address');
    await tab.check('recovery-add');
    await tab.submit('Send link', { 'Your other address': home, 'Current password': old });
    await tab.sees(home);
    await tab.press('Security');
    await tab.sees('Change address');
    await tab.check('recovery-waiting');

    await tab.go(await world.mailed_link(home, 1));
    await tab.heading('Confirm your recovery address');
    await tab.check('recovery-confirm');
    await tab.press('Confirm address');
    await tab.press('Continue');
    await tab.heading('My mail');
    await tab.seesNo('Add a recovery address');
    await tab.press('Security');
    await tab.sees('Confirmed');
    await tab.press('Sign out');

    await tab.press('Forgot your password?');
    await tab.press('Back to signing in');
    await tab.heading('Sign in');
    await tab.check('recovery-sign-in');
    await tab.press('Forgot your password?');
    await tab.heading('Forgot your password?');
    await tab.check('recovery-forgot');
    await tab.submit('Send link', { 'Address of your mailbox': address });
    await tab.heading('Check your other mailbox');
    await tab.check('recovery-asked');

    const link = await world.mailed_link(home, 2);
    await tab.go(link);
    await tab.field('New password').waitFor();
    await tab.reload();
    await tab.sees('Open your link again');
    await tab.go(link);
    await tab.expecting(422, async () => {
      await choose(tab, 'password');
      await tab.page.locator('[aria-invalid]').waitFor();
    });
    await tab.check('recovery-choose');
    await choose(tab, NEW);
    await tab.submit('Sign in', { Password: NEW });
    await tab.press('Security');
    await world.wait_login(address, NEW, true);
    await tab.expecting(401, async () => {
      await tab.go(link);
      await tab.sees('This link has been used or has expired. Sign in, or ask for a new one.');
    });
  },

  async administratorInvitesAUser(tab, world) {
    const address = 'bob@inviting.example';
    await world.customer('inviting', ['bob']);
    await tab.go(await world.link('domain', 'inviting.example'));
    await tab.go(`#/users/${address}`);
    await tab.press('Invite');
    await tab.check('invite-dialog');
    await tab.submit('Invite');
    const { search, hash } = new URL(await tab.secret());
    await tab.sees('Withdraw invitation');
    await tab.check('invite-open');
    await tab.go(search + hash);
    await choose(tab, NEW);
    await world.wait_login(address, NEW, true);

    await world.put(`/administrators/${address}`, { role: 'domain', scope: 'inviting.example' });
    await tab.signIn(address, NEW);
    await tab.press('Security');
    await tab.press('Change password');
    await tab.sees('Unused invitations that you have created stop working too.');
  },

  async theInvitationOfAnAdministratorIsShownAndNotMailed(tab, world) {
    const address = 'boss@unmailed.example';
    await world.customer('unmailed', ['boss']);
    await world.put(`/administrators/${address}`, { role: 'domain', scope: 'unmailed.example' });
    await tab.go(await world.link('domain', 'unmailed.example'));
    await tab.go(`#/users/${address}`);
    await tab.ask('Invite', 'Invite', { 'Mail the link to': 'boss.private@elsewhere.example' });
    await tab.sees('this administrator has no second factor');
    const { search, hash } = new URL(await tab.secret());
    await tab.go(search + hash);
    await choose(tab, NEW);
    await world.wait_login(address, NEW, true);
    await tab.signIn(address, NEW);
    await tab.press('Security');
    await tab.sees('by mail only if two-step sign-in is on');
  },
};
