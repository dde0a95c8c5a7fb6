// The browser chooses the language.
import assert from 'node:assert/strict';

async function prefer(tab, languages) {
  await tab.page.addInitScript((value) => Object.defineProperty(navigator, 'languages', { value, configurable: true }), languages);
  await tab.reload();
  return tab.page.locator('html').getAttribute('lang');
}

export const short = {
  async theBrowserChoosesTheLanguage(tab, world) {
    const address = 'office@german.example';
    await world.customer('german', ['office'], { quota_bytes: 5 * 2 ** 30 });
    await tab.go('');
    assert.equal(await prefer(tab, ['fr']), 'en');
    assert.equal(await prefer(tab, ['en-US', 'de']), 'en');
    assert.equal(await prefer(tab, ['fr', 'de-AT', 'en']), 'de');
    await tab.sees('Von einem Sprachmodell übersetzt');
    tab.allowed.push(401, 409, 422);
    await tab.submit('Anmelden', { Adresse: address, Passwort: 'not this one' });
    await tab.sees('Die Anmeldung wurde abgelehnt');

    await tab.go(await world.link('tenant', 'german'));
    await tab.go(`#/users/${address}`);
    await tab.sees('Posteingang');
    const [first, ...others] = await tab.page.locator('.folders li > :first-child').allInnerTexts();
    assert.deepEqual([first, others], ['Posteingang', [...others].sort()]);
    await tab.ask('Speicher ändern', 'Speichern', { 'Speicher in GiB': '1.000' });
    await tab.sees('ohne Tausendertrennzeichen');
    await tab.submit('Speichern', { 'Speicher in GiB': '9' });
    await tab.sees('des Mandanten');
    await tab.submit('Speichern', { 'Speicher in GiB': '2,5' });
    await tab.sees('von 2,5 GiB');
    assert.equal((await world.get(`/users/${address}`)).quota_bytes, 2.5 * 2 ** 30);

    await tab.ask('Umbenennen', 'Umbenennen', { 'Neue Adresse': 'front desk@german.example' });
    await tab.sees('Vor dem @ steht ein Leerzeichen');
    await tab.submit('Umbenennen', { 'Neue Adresse': 'SRS0=x@german.example' });
    await tab.top.locator('[lang=en]', { hasText: 'reserved for the bounces' }).waitFor();
  },
};

export const long = {
  async aTranslatedMessageShowsTheUsersTextAsItWasTyped(tab, world) {
    const ann = 'ann@literal.example';
    await tab.signIn(ann, await world.customer('literal', ['ann']));
    await tab.press('Away and forward');
    await prefer(tab, ['de']);
    tab.allowed.push(422);
    await tab.submit('Absender speichern', { 'Blockierte Absender': '%s%n100%' });
    await tab.sees("'%s%n100%' ist weder eine Adresse noch eine Domain.");
    const typed = "{reason}$&'%s@home";
    await tab.submit('Weiterleitung speichern', { 'Weiterleiten an': typed });
    await tab.sees(`Die Domain von ${typed} ist unvollständig`);
  },
};
