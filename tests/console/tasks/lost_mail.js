// Mail that a user has deleted, blocked or forwarded, or that an administrator has removed.
import assert from 'node:assert/strict';

/** Clicks twice at one place, and waits in between until the page has shown the result of the first click. */
async function slowDoubleClick(tab, control, result) {
  await control.scrollIntoViewIfNeeded();
  const { x, y, width, height } = await control.boundingBox();
  await tab.page.mouse.click(x + width / 2, y + height / 2);
  await tab.sees(result);
  await tab.settled();
  await tab.page.mouse.click(x + width / 2, y + height / 2);
  await tab.settled();
}

export const long = {
  async userFindsOneDeletedMessageAmongMany(tab, world) {
    const ann = 'ann@tidy.example';
    const password = await world.customer('tidy', ['ann']);
    const sizes = async () => Object.fromEntries((await world.get(`/users/${ann}`)).mailboxes.filter((m) => m.messages > 0).map((m) => [m.mailbox, m.messages]));
    await world.delete_mail(ann, 'Junk', Array.from({ length: 60 }, (_, i) => `Offer ${i}`));
    await world.delete_mail(ann, 'INBOX', ['Filed'], 'Archive');
    await world.delete_mail(ann, 'Sent', ['Reply']);
    await world.delete_mail(ann, 'Trash', ['Tax return', 'Contract']);

    await tab.signIn(ann, password);
    await tab.press('Deleted mail');
    await tab.sees('Tax return');
    assert.match(await tab.page.locator('.list tbody tr').first().innerText(), /Contract/);
    await tab.seesNo('Filed');
    await tab.check('deleted');

    await slowDoubleClick(tab, tab.page.getByRole('button', { name: 'Bring back Contract' }), 'Look in Trash.');
    assert.deepEqual(await sizes(), { Archive: 1, Trash: 1 });
    await slowDoubleClick(tab, tab.page.getByRole('button', { name: /^Bring all back to Sent/ }), 'Look in Sent.');
    assert.deepEqual(await sizes(), { Archive: 1, Sent: 1, Trash: 1 });
    assert.equal(await tab.page.getByRole('button', { name: 'Restored', exact: true }).count(), 3);
    await tab.check('deleted-restored');

    await tab.field('Search by sender or subject').fill('offer 3');
    await tab.seesNo('Tax return');
    await tab.sees(/^Offer 3$/);
    await tab.field('Search by sender or subject').fill('');
    await tab.sees('Tax return');

    await tab.field('Also show deleted copies').check();
    await tab.sees('Filed');
    await tab.check('deleted-copies');
    await tab.press('Bring back Filed');
    await tab.sees('Look in Inbox.');
    assert.equal(await world.inbox_size(ann), 1);
  },

  async aGroupBringsBackOnlyItsOwnMessages(tab, world) {
    const ann = 'ann@exact.example';
    const password = await world.customer('exact', ['ann']);
    await world.delete_mail(ann, 'INBOX', ['First']);
    await world.delete_mail(ann, 'INBOX', ['Unwanted'], 'Trash');
    await world.delete_mail(ann, 'INBOX', ['Last']);
    await world.delete_mail(ann, 'Trash', []);
    await tab.signIn(ann, password);
    await tab.press('Deleted mail');
    await tab.page.getByRole('button', { name: /^Bring all back to Inbox/ }).click();
    await tab.sees('Look in Inbox.');
    assert.equal(await world.inbox_size(ann), 2);
  },

  async userLearnsThatAnOwnSettingWasTheCause(tab, world) {
    const ann = 'ann@cause.example';
    const password = await world.customer('cause', ['ann', 'bob']);
    await world.put(`/users/${ann}/forward`, { targets: ['bob@cause.example', 'home@example.com'], keep_copy: false });
    await world.put(`/users/${ann}/senders`, { blocked: ['@shop.example'] });
    await world.deliver_by('bounce@mailer.example', 'ads@shop.example', [ann]);
    await world.wait_refused('offer@news.shop.example', ann);
    await world.deliver_to_all('friend@elsewhere.example', [ann]);
    await world.received('home@example.com');

    await tab.signIn(ann, password);
    await tab.press('Missing mail');
    await tab.submit('Find', { From: 'shop.example' });
    await tab.sees('Messages found');
    await tab.reload();
    assert.equal(await tab.field('From').inputValue(), 'shop.example');
    assert.equal(await tab.page.locator('.message').count(), 2);
    assert.equal(await tab.page.locator('summary').getByText('You have blocked this sender.').count(), 2);
    await tab.page.locator('summary').first().click();
    await tab.check('missing-blocked');
    await tab.press('Change blocked senders');
    await tab.heading('Away and forward');

    await tab.press('Missing mail');
    await tab.submit('Find', { From: 'elsewhere.example' });
    await tab.sees('Messages found');
    await tab.sees('No copy was stored in your mailbox.');
    const summary = tab.page.locator('summary');
    for (const target of ['bob@cause.example', 'home@example.com']) assert.ok((await summary.innerText()).includes(target), target);
    await tab.check('missing-forwarded');
    await summary.click();
    await tab.sees('Change forward');
    await tab.check('missing-forwarded-open');
  },

  async administratorRemovesAMessageThatTheSearchFound(tab, world) {
    const [ann, bob] = ['ann@found.example', 'bob@found.example'];
    await world.customer('found', ['ann', 'bob']);
    await world.deliver_to_all('billing@evil.example', [ann, bob]);
    await tab.go(await world.link('domain', 'found.example'));
    await tab.go('#/find?from=evil.example');
    await tab.page.locator('summary').click();
    await tab.check('find-open');
    await tab.ask('Remove from mailboxes', 'Search');
    await tab.sees('Found in 2 mailboxes');
    await tab.submit('Remove');
    await tab.sees('An administrator has removed it from the mailbox.');
    assert.deepEqual(await tab.page.locator('summary .badge').allTextContents(), ['Removed']);
    assert.deepEqual([await world.inbox_size(ann), await world.inbox_size(bob)], [0, 0]);
    await tab.check('find-removed');
  },
};
