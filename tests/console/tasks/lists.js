// What all lists do: they keep their place, and are sorted and exported.
import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { PHONE } from '../browser.js';
import { LANGUAGE } from '../language.js';

const begins = (tab, words) => tab.page.locator('tbody tr:first-child td:first-child', { hasText: words }).waitFor();

async function sortBy(tab, column) {
  await tab.page.locator('th button').nth(column).click();
  await tab.settled();
}

async function exported(tab) {
  const [download] = await Promise.all([tab.page.waitForEvent('download'), tab.press('Export')]);
  return readFileSync(await download.path(), 'utf8').trimEnd().split('\r\n');
}

export const long = {
  async aListKeepsItsPlaceAndIsExportedWhole(tab, world) {
    await world.customer('listed', ['other']);
    await world.many_users('listed.example', 120);
    await world.patch('/users/user000000@listed.example', { name: '=1+1;@A1,-2 "Jörg"' });
    await world.patch('/users/user000001@listed.example', { name: '007' });
    await tab.go(await world.link('tenant', 'listed'));
    await tab.go('#/users?domain=listed.example');
    await tab.field('Search users').fill('user');
    await begins(tab, 'user000000');
    await sortBy(tab, 0);
    await sortBy(tab, 0);
    await begins(tab, 'user000119');
    await tab.press('Next');
    for (const back of [() => tab.page.goBack(), () => tab.page.locator('a.back').click(), () => tab.page.goBack().then(() => tab.reload())]) {
      await tab.press('user000060@listed.example');
      await tab.heading('user000060');
      await back();
      await begins(tab, 'user000069');
      assert.equal(await tab.field('Search users').inputValue(), 'user');
    }
    const lines = await exported(tab);
    assert.deepEqual([lines.length, lines[0][0]], [121, '\ufeff']);
    assert.match(lines[119], /"'007"/);
    assert.ok(lines[120].startsWith(`"user000000@listed.example"${LANGUAGE === 'de' ? ';' : ','}"'=1+1;'@A1,'-2 ""Jörg"""`), lines[120]);

    for (let n = 10; n < 70; n++) await world.put(`/aliases/a${n}@listed.example`, { targets: [`user0000${80 - n}@listed.example`] });
    await tab.press('Aliases');
    await tab.heading('Aliases');
    await sortBy(tab, 1);
    await begins(tab, 'a69@');
    await tab.press('Next');
    await begins(tab, 'a19@');
    assert.match((await exported(tab))[60], /^"a10@listed.example"."user000070@listed.example"$/);
    await tab.page.setViewportSize(PHONE);
    await tab.field('Order').selectOption('-2');
    await begins(tab, 'a10@');
  },

  async anAdministratorSeesWhoIsNearlyFullOrHeld(tab, world) {
    await world.customer('watched', ['calm', 'hoarder', 'sender']);
    await world.patch('/users/hoarder@watched.example', { quota_bytes: 100000, name: 'Henrietta Hoarder-Smith' });
    await world.add_folder('hoarder@watched.example', 'Old', 93000);
    await world.post('/queue/hold', { account: 'sender@watched.example' });
    await tab.go(await world.link('domain', 'watched.example'));
    await tab.press('Users');
    await tab.heading('Users');
    await tab.check('users-marked');
    for (const [filter, user] of [['Nearly full', 'hoarder'], ['Sending held', 'sender']]) {
      await tab.press(filter);
      await begins(tab, user);
      assert.equal(await tab.page.locator('tbody tr').count(), 1);
      await tab.page.locator('tbody').getByText(filter).waitFor();
    }
    await world.post('/queue/release', { from: 'sender@watched.example' });
  },

  async aLongCellSplitsNoWordOfAnother(tab, world) {
    await world.customer('words', []);
    await world.put('/aliases/everybody@words.example', { targets: Array.from({ length: 60 }, (_, n) => `member${n}@elsewhere.example`) });
    await tab.page.setViewportSize({ width: 1360, height: 800 });
    await tab.go(await world.link('tenant', 'words'));
    await tab.go('#/aliases');
    const lines = await tab.page.locator('td:first-child bdi').evaluate((alias) => [alias.firstChild, alias.lastChild].map((word) => {
      const range = document.createRange();
      range.selectNode(word);
      return range.getClientRects().length;
    }));
    assert.deepEqual(lines, [1, 1]);
  },
};
