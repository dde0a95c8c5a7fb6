// Names, last logins, common passwords, and what comes with two-step sign-in.
import assert from 'node:assert/strict';
import { scan, signedIn, totp } from './user.js';

export const long = {
  async userSetsANameByWhichAnAdministratorFindsHer(tab, world) {
    const address = 'sales@named.example';
    const password = await world.customer('named', ['office', 'sales']);
    await world.put('/administrators/office@named.example', { role: 'tenant', scope: 'named' });
    await tab.signIn(address, password);
    await tab.press('Change name');
    await tab.check('name');
    await tab.submit('Save', { Name: 'Änne <b>Brandt</b>' });
    await tab.sees('Änne <b>Brandt</b>');
    await tab.check('named-mail');
    await tab.press('Sign out');
    await tab.signIn('office@named.example', password);
    await tab.press('Users');
    const lastLogin = tab.page.locator('tbody tr', { hasText: address }).locator('time');
    for (let i = 0; i < 20 && await lastLogin.count() === 0; i++) await tab.reload(); // it is stored a second after the login
    await lastLogin.waitFor();
    await tab.check('named-users');
    await tab.page.getByRole('searchbox').fill('änne');
    await tab.page.locator('tbody tr').nth(1).waitFor({ state: 'detached' });
    await tab.press(address);
    await tab.sees('Change name');
    await tab.check('named-user');
  },

  async userIsRefusedACommonPassword(tab, world) {
    const { password } = await signedIn(tab, world, 'common');
    await tab.press('Security');
    await tab.press('Change password');
    await tab.page.locator('[name=again]').fill('Sommer2024!');
    await tab.expecting(422, async () => {
      await tab.submit('Change password', { 'Current password': password, 'New password': 'Sommer2024!' });
      await tab.page.locator('[name=password][aria-invalid]').waitFor();
    });
    await tab.check('common-password');
  },

  async userRestrictsMailProgramsAndLosesThePhone(tab, world) {
    const { address, password } = await signedIn(tab, world, 'codes');
    const confirmed = { 'Current password': password };
    await tab.press('Security');
    await tab.ask('Turn on', 'Continue', confirmed);
    await tab.submit('Turn on', { Code: totp((await scan(tab)).searchParams.get('secret'), 0) });
    await tab.sees('Your recovery codes');
    await tab.check('recovery-codes');
    const codes = (await tab.secret()).split('\n');
    assert.equal(codes.length, 10);
    await tab.press('Require application passwords');
    await tab.check('restrict');
    await tab.submit('Require application passwords', confirmed);
    await tab.sees('Allow my password');
    await world.wait_login(address, password, false);
    await tab.press('Sign out');
    await tab.expecting(401, async () => {
      await tab.signIn(address, password);
      await tab.submit('Sign in', { Code: codes[3] });
    });
    await tab.sees('Mail programs need an application password for this mailbox.');
    await tab.press('Security');
    await tab.sees('9 left');
    await tab.check('two-steps');
    await tab.ask('Make new codes', 'Make new codes', confirmed);
    assert.ok(!(await tab.secret()).includes(codes[0]));
    await tab.ask('Turn off', 'Turn off', confirmed);
    await world.wait_login(address, password, true);
  },
};
