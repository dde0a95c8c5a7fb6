// Rules for incoming mail.
import assert from 'node:assert/strict';

export const short = {
  async userWritesARuleAndMailObeysIt(tab, world) {
    const ann = 'ann@rules.example';
    await tab.signIn(ann, await world.customer('rules', ['ann']));
    await tab.press('Rules');
    await tab.ask('Add rule', 'Save rule', { Name: 'Shop' });
    await tab.sees('Fill in at least one condition.');
    await tab.submit('Save rule', { 'Sender contains': '@shop.example', 'Move to': { choose: '/new' }, 'Name of the new folder': 'Orders', 'Mark as read': true });
    await tab.sees('The rule is saved.');
    await tab.check('rules-first');
    await world.deliver('sales@shop.example', ann);
    await world.deliver('friend@elsewhere.example', ann);
    assert.deepEqual(await world.folder_seen_by(ann, 'Orders'), { messages: 1, unseen: 0, writable: true });
    assert.equal(await world.inbox_size(ann), 1);

    await tab.ask('Add rule', 'Save rule', { Name: 'Ex', 'Sender is exactly': 'mann@elsewhere.example', 'Move to': { choose: '/trash' } });
    await tab.sees('Sender is exactly “mann@elsewhere.example”');
    for (const sender of ['mann@elsewhere.example', 'hoffmann@elsewhere.example']) await world.deliver(sender, ann);
    assert.deepEqual([(await world.folder_seen_by(ann, 'Trash')).messages, await world.inbox_size(ann)], [1, 2]);
  },
};

export const long = {
  async rulesAreOrderedAndLeaveOtherScriptsAlone(tab, world) {
    const ann = 'ann@scripts.example';
    const at = `/users/${ann}`;
    const script = '# rule:[<b>all</b>]\nrequire "fileinto";\nfileinto "Drafts";\n';
    const deliveredTo = async (folder) => await world.deliver('a@mill.example', ann, 'Invoice') && (await world.folder_seen_by(ann, folder)).messages;
    await world.customer('scripts', ['ann']);
    await world.put(`${at}/scripts/roundcube`, { text: script, active: true });
    await world.put(`${at}/rules/Invoices`, { from: 'mill.example', subject: 'invoice', folder: 'Archive', flag: true, forward: 'books@elsewhere.example' });
    await tab.go(await world.link('domain', 'scripts.example'));
    await tab.go(`#${at}/rules`);
    await tab.ask('Add rule', 'Save rule', { Name: 'Ads/50%', 'Sender contains': 'mill', 'Move to': { choose: '/trash' } });
    await tab.sees('The rule is saved.');
    await tab.check('rules-other-script');
    assert.equal(await deliveredTo('Drafts'), 1);
    await tab.press('Show script roundcube');
    await tab.sees('<b>all</b>');
    await tab.check('rules-script');
    await tab.press('Close');

    await tab.press('Use these rules');
    await tab.check('rules-activate');
    await tab.press('Use these rules');
    await tab.sees('The rules are in use.');
    assert.equal(await deliveredTo('Archive'), 1);
    assert.match(await world.received('books@elsewhere.example'), /Subject: Invoice/);
    await tab.press('Move Ads/50% up');
    await tab.settled();
    assert.equal(await deliveredTo('Trash'), 1);
    await tab.press('Turn off Ads/50%');
    await tab.settled();
    assert.equal(await deliveredTo('Archive'), 2);

    await tab.press('Edit Invoices');
    await tab.check('rules-dialog');
    await world.patch(`${at}/rules/Invoices`, { subject: 'reminder' });
    await tab.expecting(412, async () => {
      await tab.submit('Save rule', { Name: 'Bills' });
      await tab.sees('This rule was changed elsewhere after you opened it.');
    });
    await tab.press('Cancel');
    await tab.ask('Edit Invoices', 'Save rule', { Name: 'Bills' });
    await tab.ask('Remove Ads/50%', 'Remove rule');
    await tab.sees('The rule is removed.');
    assert.deepEqual((await world.get(`${at}/rules`)).rules.map((r) => [r.name, r.subject, r.folder, r.flag]), [['Bills', 'reminder', 'Archive', true]]);
    assert.equal((await world.get(`${at}/scripts/roundcube`)).text, script);
  },
};
