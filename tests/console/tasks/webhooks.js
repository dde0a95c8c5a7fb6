// A provider connects a billing system.
import assert from 'node:assert/strict';

export const short = {};

export const long = {
  async providerAddsAWebhookAndSendsAFailedEventAgain(tab, world) {
    const url = await world.webhook_receiver();
    await tab.go(await world.link('provider'));
    await tab.press('Webhooks');
    await tab.sees('No webhooks yet');
    await tab.expecting(422, async () => {
      await tab.ask('Add webhook', 'Add webhook', { Name: 'Billing', URL: 'billing' });
      await tab.top.getByRole('alert').getByText(/ASCII/).waitFor();
    });
    await tab.check('webhook-add');
    await tab.submit('Add webhook', { URL: `${url}/old` });
    const secret = await tab.secret();
    await tab.check('webhooks');
    await tab.press('billing');
    await tab.press('Send a test');
    await tab.sees('The receiver answered with status 503.');
    await world.customer('billed', ['office']);
    await tab.sees('office@billed.example');
    await tab.check('webhook');
    await tab.ask('Change URL', 'Save', { URL: url });
    await tab.sees('Saved.');
    await tab.press('Send failed events again');
    await tab.sees('No event is waiting');
    assert.equal((await world.get('/webhooks/billing')).url, url);
    assert.equal((await world.get('/webhooks/billing/events')).items.find((event) => event.type === 'webhook.test').state, 'delivered');
    await tab.ask('Replace secret', 'Replace secret');
    assert.notEqual(await tab.secret(), secret);
    await tab.ask('Remove', 'Remove');
    await tab.sees('No webhooks yet');
  },
};
