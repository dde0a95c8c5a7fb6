// What a provider does.
import assert from 'node:assert/strict';

export const short = {
  async providerTakesAnOrderAndSuspendsIt(tab, world) {
    await tab.go(await world.link('provider'));
    await tab.heading('Tenants');
    await tab.ask('Add tenant', 'Add tenant', { Name: 'order', Users: '1', 'Customer number': 'C-1001' });
    await tab.heading('order');
    await tab.ask('Add domain', 'Add domain', { Domain: 'order.example' });
    await tab.sees('need attention');
    await tab.check('dns-missing');
    await tab.press('0 users');
    await tab.ask('Add user', 'Add user', { Address: 'office' });
    await tab.sees('The user is added.');
    await tab.press('Done');
    await tab.expecting(409, async () => {
      await tab.ask('Add user', 'Add user', { Address: 'sales' });
      await tab.top.getByRole('alert').getByText(/limit|may have/).waitFor();
    });

    await tab.go('#/tenants/order');
    await tab.ask('Suspend', 'Suspend');
    await tab.heading('Suspended');
    const tenant = await world.get('/tenants/order');
    assert.deepEqual([tenant.suspended, tenant.external_id, tenant.limits.users, tenant.counts.users], [true, 'C-1001', 1, 1]);
    await tab.ask('Sign in as', 'Continue');
    await tab.sees('This account is suspended');
    await tab.heading('Domains');
    assert.deepEqual(await tab.page.locator('tbody td:first-child a').allTextContents(), ['order.example']);
    await tab.sees('Pending');
  },
};

export const long = {
  async aProvidersNewTokenCannotMoveDomains(tab, world) {
    await tab.go(await world.link('provider'));
    await tab.press('Access');
    await tab.ask('New token', 'Make token', { Name: 'orders', 'May manage': { choose: 'provider' } });
    await tab.secret();
    await tab.sees('Cannot move domains');
    const { items } = await world.get('/tokens');
    assert.equal(items.find((token) => token.name === 'orders').domain_moves, false);
  },

  async aLeaversTokenIsNamedAndMadeIndependent(tab, world) {
    const password = await world.customer('leaver', ['ann']);
    await world.put('/administrators/ann@leaver.example', { role: 'tenant', scope: 'leaver' });
    await tab.signIn('ann@leaver.example', password);
    await tab.press('Access');
    await tab.ask('New token', 'Make token', { Name: 'payroll' });
    const token = await tab.secret();
    await tab.go(await world.link('provider'));
    await tab.heading('Tenants');
    await tab.go('#/users/ann@leaver.example');
    for (const opener of ['Disable', 'Remove']) {
      await tab.press(opener);
      await tab.sees(/token payroll .* stops working/);
      await tab.press('Cancel');
    }
    await tab.press('Access');
    await tab.press('Remove ann@leaver.example');
    await tab.sees(/token payroll .* stops working/);
    await tab.check('administrator-remove');
    await tab.submit('Take away');
    await tab.sees('Its creator no longer has these rights.');
    await tab.check('token-suspended');
    assert.equal(await world.status_with(token, '/users'), 401);
    await tab.ask('Make independent: payroll', 'Make independent');
    await tab.sees('The token is independent.');
    assert.equal(await world.status_with(token, '/users'), 200);
  },

  async providerChangesAndEndsATenant(tab, world) {
    await world.customer('closing', ['office'], { users: 5 });
    await world.many_users('closing.example', 4);
    await world.patch('/tenants/closing', { suspended: true });
    await world.patch('/users/office@closing.example', { quota_bytes: 0 });
    await tab.go(await world.link('provider'));
    await tab.field('Search tenants').fill('clos');
    await tab.press('closing');
    const days = tab.page.locator('table', { hasText: 'Messages out' });
    assert.equal(await days.locator('tbody tr').last().locator('td').nth(1).textContent(), '5');
    await tab.ask('Resume', 'Resume');
    await tab.sees('The tenant is resumed.');
    await tab.press('Change limits');
    await tab.check('limits');
    await tab.submit('Save', { Users: '500', Aliases: '20', 'Space in GiB': '50' });
    await tab.sees('of 500');
    await tab.sees('1 user has no limit');
    await tab.ask('Sign in as', 'Continue', { Where: { choose: 'link' } });
    assert.match(await tab.secret(), /\/#link=./);
    await world.many_users('closing.example', 6);
    await tab.press('Remove');
    await tab.sees('1 domain and 7 users');
    await tab.submit('Remove tenant', { 'To confirm, type closing': 'closing' });
    await tab.heading('Tenants');
    await world.get('/tenants/closing', 404);
    await world.get('/domains/closing.example', 404);
  },
};
