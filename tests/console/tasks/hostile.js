// Whatever people write stays text, and breaks no layout.
import assert from 'node:assert/strict';
import { PHONE } from '../browser.js';

const MARKUP = '<img src=x onerror=alert(1)>"\'&amp;</bdi><script>alert(2)</script>';
const HOSTILE = `${MARKUP} \u202eשלום ${'W'.repeat(100)}`;
// All that an address may have without quotes.
const LOCAL = `a&b'c#d?e%2f=f{g}|${'w'.repeat(40)}`;

async function intact(tab, name) {
  await tab.settled();
  assert.equal(await tab.page.locator('body script, body img[src=x]').count(), 0, name);
  assert.doesNotMatch(await tab.page.locator('main').innerText(), /\u202e|undefined|\[object|NaN/, name);
  await tab.fits(name);
}

/** Types the text into each text field of each form, and sends it. The server may refuse it, but must not fail. */
async function sendEverywhere(tab, name) {
  for (const form of await tab.top.locator('form').all()) {
    for (const control of await form.locator('input[type=text], input[type=password], textarea').all()) await control.fill(HOSTILE);
    await form.locator('button:not([type])').click();
    await intact(tab, name);
  }
}

export const short = {
  async whatOthersWroteStaysText(tab, world) {
    const address = 'office@text.example';
    await world.customer('text', ['office']);
    await world.deliver('orders@example.com', address, HOSTILE);
    await world.empty_inbox(address);
    await world.add_folder(address, MARKUP.replaceAll('/', ''), 100);
    await tab.page.setViewportSize(PHONE);
    await tab.go(await world.link('user', address));
    await tab.sees(MARKUP.replaceAll('/', ''));
    await intact(tab, 'folders');
    await tab.go('#/deleted');
    await tab.sees(MARKUP);
    await intact(tab, 'subjects');
    await tab.picture('hostile-phone');
  },
};

export const long = {
  async oddNamesLeadToTheRightThing(tab, world) {
    const address = `${LOCAL}@odd.example`;
    await world.customer('odd', []);
    await world.patch('/tenants/odd', { external_id: MARKUP.slice(0, 60) });
    await tab.go(await world.link('provider'));
    await tab.sees(MARKUP.slice(0, 60));
    await tab.press('Users');
    await tab.ask('Add user', 'Add user', { Address: address });
    await tab.sees('The user is added.');
    await tab.press('Done');
    await tab.field('Search users').fill(LOCAL.slice(0, 12));
    await tab.press(address);
    await tab.heading(address);
    await tab.check('odd-user');
    await tab.press('Away and forward');
    await tab.submit('Save away message', { Subject: HOSTILE, Message: `${HOSTILE}\n</textarea>\n.\n` });
    await tab.sees('The away message is saved');
    await tab.reload();
    assert.equal(await tab.field('Subject').inputValue(), HOSTILE);
    assert.equal(await tab.field('Message').inputValue(), `${HOSTILE}\n</textarea>\n.\n`);
    await tab.go('#/domains');
    await tab.ask('Add domain', 'Add domain', { Domain: 'مثال.example', Tenant: 'odd' });
    await tab.sees('need attention');
    await tab.go('#/access/audit');
    await intact(tab, 'audit');
    await tab.check('odd-audit');
    tab.allowed.push(404, 422);
    for (const hash of ['#/%', `#/${encodeURIComponent(MARKUP)}`, '#/../v1/me', '#/tenants/..%2Fme', '#/tenants/..', '#/domains/%2E']) {
      await tab.go(hash);
      await tab.page.locator('.empty, .notice.bad').waitFor();
      await intact(tab, hash);
    }
  },

  async hostileTextInEveryField(tab, world) {
    const password = await world.customer('fields', ['office', 'sales']);
    await world.put('/administrators/office@fields.example', { role: 'provider' });
    tab.allowed.push(401, 403, 404, 409, 422);
    await tab.page.setViewportSize(PHONE);
    await tab.go('');
    await sendEverywhere(tab, 'sign-in');
    await tab.signIn('office@fields.example', password);
    await tab.heading('Tenants');
    const dialogs = {
      tenants: ['Add tenant'],
      'tenants/fields': ['Change limits', 'Add domain', 'Remove'],
      users: ['Add user'],
      'users/sales@fields.example': ['Reset password', 'Rename'],
      aliases: ['Add alias'],
      find: [],
      access: ['Add administrator', 'New token'],
      security: ['Change password', 'Turn on', 'New password'],
      away: [],
    };
    for (const [screen, openers] of Object.entries(dialogs)) {
      await tab.go(`#/${screen}`);
      await sendEverywhere(tab, screen);
      for (const opener of openers) {
        await tab.press(opener);
        await tab.page.locator('dialog[open]').waitFor();
        await sendEverywhere(tab, `${screen}: ${opener}`);
        await tab.picture(`hostile-${opener}`);
        await tab.page.keyboard.press('Escape');
      }
      for (const box of await tab.page.getByRole('searchbox').all()) {
        await box.fill(HOSTILE);
        await tab.page.locator('.list').getByText('Nothing matches').or(tab.page.locator('.notice.bad')).waitFor();
        await intact(tab, `${screen}: search`);
      }
    }
  },
};
