// What a provider does about mail that does not leave.
import assert from 'node:assert/strict';

const states = async (world, query) => (await world.get(`/queue?${query}`)).items.map(({ state }) => state);

export const long = {
  async providerHoldsReleasesAndDropsMail(tab, world) {
    await world.customer('queued', ['office']);
    await world.send('office@queued.example', ['busy@late.example', 'busy@later.example']);
    await tab.go(await world.link('provider'));
    await tab.press('Queue');
    await tab.sees('greylisted, try again later');

    await tab.ask('Hold all waiting mail for late.example', 'Hold', { Reason: 'their server is down' });
    await tab.sees('Mail for 1 recipient is held.');
    assert.deepEqual([await states(world, 'domain=late.example'), await states(world, 'domain=later.example')], [['held'], ['waiting']]);
    await tab.sees('their server is down');
    await tab.check('queue');
    await tab.press('Release all held mail for late.example');
    await tab.sees('Mail for 1 recipient is released.');

    await tab.ask('Drop all waiting mail for later.example', 'Drop');
    await tab.sees('Mail for 1 recipient is dropped.');
    assert.deepEqual([(await states(world, 'domain=late.example')).length, await states(world, 'domain=later.example')], [1, []]);
  },

  async providerSeesMailThatWaitsForOurOwnMailboxes(tab, world) {
    await world.customer('planned', ['office', 'desk']);
    await world.send_tomorrow('office@planned.example', 'desk@planned.example');
    await tab.go(await world.link('provider'));
    await tab.press('Queue');
    await tab.sees('For our own mailboxes');
    await tab.check('queue-local');
    await tab.press('Mail that its sender has scheduled for later');
    await tab.sees('desk@planned.example');
    await tab.sees('its sender has asked for later delivery');
  },

  async providerStopsAStolenAccount(tab, world) {
    const user = 'office@stolen.example';
    await world.customer('stolen', ['office']);
    await world.send(user, ['busy@one.example', 'busy@two.example']);
    await tab.go(await world.link('provider'));
    await tab.press('Queue');
    await tab.press('Retry all waiting mail for one.example');
    await tab.sees('Mail for 1 recipient is tried again.');

    await tab.ask('Hold an account', 'Hold', { Address: user, Reason: '<b>stolen</b>' });
    await tab.sees('<b>stolen</b>');
    await tab.check('queue-held');
    await tab.press('Release all held mail for one.example');
    await tab.sees('A held account stays held');
    assert.deepEqual(await states(world, `from=${user}`), ['held', 'held']);
    await tab.press(user);
    await tab.heading(`Mail from ${user}`);
    await tab.sees('busy@two.example');
    await tab.check('queue-messages');
    await tab.ask((await tab.page.getByRole('button', { name: /^Drop message .* two/ }).getAttribute('aria-label')), 'Drop');
    await tab.seesNo('busy@two.example');
    assert.equal((await states(world, `from=${user}`)).length, 1);

    await tab.go('#/queue');
    await tab.ask(`Drop all queued mail from ${user}`, 'Drop');
    await tab.sees('is dropped.');
    await tab.press(`Release ${user}`);
    await tab.seesNo('Held accounts');
    assert.deepEqual([await states(world, `from=${user}`), (await world.get('/queue/status')).held_accounts], [[], []]);
  },
};
