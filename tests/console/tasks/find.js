// A user looks for mail that is not in the inbox.
import assert from 'node:assert/strict';

export const long = {
  async userFindsALostOrder(tab, world) {
    const password = await world.customer('lost', ['ann', 'bob']);
    await world.put('/aliases/buying@lost.example', { targets: ['ann@lost.example'] });
    await world.put('/users/ann@lost.example/scripts/main', { active: true, text: `require ["fileinto", "mailbox"];
      if address :contains "from" "shop" { fileinto :create "Receipts 2026"; } elsif address :contains "from" "prizes" { fileinto "Junk"; }` });
    await world.deliver_by('bounce-7@mailer.example', 'orders@news.shop.example', ['buying@lost.example', 'bob@lost.example']);
    await world.deliver_by('bounce-8@mailer.example', 'win@prizes.example', ['ann@lost.example']);
    await world.send('ann@lost.example', ['nobody@example.com']);

    await tab.signIn('ann@lost.example', password);
    await tab.press('Missing mail');
    await tab.sees('In Junk');
    await tab.sees('The address does not exist.');
    await tab.check('missing');

    for (const name of ['shop', 'Möbel Shop', 'orders@']) {
      await tab.submit('Find', { From: name });
      await tab.page.locator('[name=from][aria-invalid]').waitFor();
      await tab.sees('Enter an address or a domain');
    }
    await tab.check('missing-hint');

    await tab.submit('Find', { From: 'www.shop.example' });
    await tab.sees('Messages found');
    await tab.sees('Receipts 2026');
    await tab.page.locator('.message summary').click();
    const shown = await tab.page.locator('.message').innerText();
    for (const words of ['orders@news.shop.example', 'buying@lost.example', 'bounce-7@mailer.example']) assert.ok(shown.includes(words), words);
    await tab.seesNo('bob@lost.example');
    await tab.check('missing-found');

    await tab.submit('Find', { From: 'Other shop <orders@other.example>' });
    await tab.sees('No such message was found');
    await tab.sees('records go back to');
    await tab.sees('What this search can miss');
    await tab.check('missing-nothing');
  },

  async aFailedForwardDoesNotHideTheDelivery(tab, world) {
    const password = await world.customer('partly', ['ann', 'bob']);
    await world.put('/users/bob@partly.example/forward', { targets: ['nobody@example.com'], keep_copy: true });
    await world.send_until_failed('ann@partly.example', 'bob@partly.example');
    await tab.signIn('ann@partly.example', password);
    await tab.press('Missing mail');
    await tab.sees('It was delivered, but not to all');
    assert.deepEqual(await tab.page.locator('summary', { hasText: 'not to all' }).locator('.badge').allTextContents(), ['Delivered', 'Not delivered']);
  },
};
