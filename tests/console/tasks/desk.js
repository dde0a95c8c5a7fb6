// A provider's abuse desk and support.
import assert from 'node:assert/strict';

export const short = {};

export const long = {
  async providerHoldsATenantAndInspectsItsMail(tab, world) {
    const user = 'office@noisy.example';
    const staff = ['office', 'b', 'c', 'd', 'e'];
    await world.customer('noisy', staff);
    await world.send(user, ['busy@a.example']);
    await world.deliver_to_all('news@crowd.example', staff.map((name) => `${name}@noisy.example`));
    await world.post('/queue/hold', { account: user });
    await tab.go(await world.link('provider'));
    await tab.go('#/find?from=news@crowd.example');
    await tab.page.locator('.message-title').filter({ hasText: /\.example \w+ 2 \w+/ }).waitFor();
    await tab.check('desk-find');
    await tab.press('Queue');
    await tab.press(`Open user ${user}`);
    await tab.heading(user);
    await tab.check('desk-user');
    await tab.press('noisy');
    await tab.ask('Hold noisy', 'Hold', { Reason: '<b>complaints</b>' });
    await tab.sees('The tenant’s outgoing mail is held.');
    await tab.check('desk-tenant');

    await world.post('/queue/release', { from: user });
    await tab.press('Queue');
    await tab.sees('<b>complaints</b>');
    await tab.check('desk-queue');
    await tab.press('noisy');
    const [{ id }] = (await world.get('/queue?tenant=noisy')).items;
    await tab.check('desk-messages');
    await tab.press(`Inspect message ${id}`);
    await tab.sees('127.0.0.1');
    await tab.sees((await world.get(`/queue/held/${id}`)).subject);
    await tab.check('desk-inspect');
    await tab.press('Close');

    await tab.go('#/queue');
    await tab.ask('Drop all queued mail from noisy', 'Drop');
    await tab.ask('Release noisy', 'Release');
    await tab.sees('The tenant can send again.');
    assert.deepEqual([(await world.get('/tenants/noisy')).held, (await world.get('/queue?tenant=noisy')).items], [false, []]);
  },

  async providerLetsAMovedDomainFollowItsMx(tab, world) {
    const follows = async () => (await world.get('/domains/departed.example')).follow_mx;
    await world.customer('departed', []);
    await world.publish([{ name: 'departed.example', type: 'MX', value: '10 mx.new-provider.example' }]);
    await tab.go(await world.link('provider'));
    await tab.press('Domains');
    await tab.press('Moved domains');
    await tab.sees('mx.new-provider.example');
    await tab.ask('Follow MX for departed.example', 'Follow MX');
    await tab.sees('Follows its MX');
    await tab.check('desk-moved');
    assert.equal(await follows(), true);
    await tab.go('#/domains/departed.example/settings');
    await tab.check('desk-domain');
    await tab.ask('Deliver here for departed.example', 'Deliver here');
    await tab.sees('Delivered here');
    assert.equal(await follows(), false);
  },
};
