// Sharing: the folders that a user shares, and those that others share with the user.
import { button, onThisScreen } from '../lib/actions.js';
import { api, path } from '../lib/api.js';
import { formDialog } from '../lib/dialog.js';
import { h, text } from '../lib/dom.js';
import { addressField, select } from '../lib/form.js';
import { folderName, inFolderOrder } from '../lib/format.js';
import { live } from '../lib/live.js';
import { myAddress } from '../lib/session.js';
import { table } from '../lib/table.js';
import { rich, t } from '../lib/texts.js';
import { card, muted, page, row } from '../lib/ui.js';
import { noColleague, rightsField, rightsName } from './rights.js';
import { warnings } from './warnings.js';

/** @typedef {{owner: string, folder: string, grantee: string, rights: string}} Share an empty folder stands for all */

/** @param {Share} share */
const folderOf = ({ folder }) => (folder ? folderName(folder) : t('sharing.all'));
/** @param {Share} share */
const granteeOf = ({ grantee }) => (grantee === 'anyone' ? t('sharing.anyone') : grantee);
/** @param {Share} share */
const namesOf = (share) => ({ folder: folderOf(share), address: granteeOf(share) });

/** Leaves out the folders that only repeat a share of all folders. @param {Share[]} shares */
function condensed(shares) {
  /** @param {Share} s */
  const key = (s) => JSON.stringify([s.owner, s.grantee, s.rights]);
  const whole = new Set(shares.filter((s) => !s.folder).map(key));
  return shares.filter((s) => !s.folder || !whole.has(key(s)));
}

/** @param {string} at @param {Share[]} shares @param {() => unknown} done */
function givenCard(at, shares, done) {
  /** @param {string} grantee @param {string} folder @param {string} rights */
  const store = (grantee, folder, rights) => api.put(at + path`/shares/${grantee}`, { rights, ...(folder ? { folder } : { all: true }) });

  /** @param {import('./mail.js').User} user */
  const add = ({ mailboxes }) => formDialog({
    title: t('sharing.add'), submit: t('sharing.share'), message: t('sharing.saved'), done,
    save: (values) => store(values.text('grantee'), values.raw('folder'), values.text('rights')).catch(noColleague('grantee')),
  },
  select('folder', t('common.folder'),
    [...inFolderOrder(mailboxes).map((m) => /** @type {[string, string]} */ ([m.mailbox, folderName(m.mailbox)])), ['', t('sharing.all')]],
    { hint: t('sharing.folder_hint') }),
  addressField('grantee', t('sharing.with'), { hint: t('sharing.with_hint') }), rightsField('read'));

  /** @param {Share} s */
  const edit = (s) => formDialog({
    title: text(t('sharing.edit', namesOf(s))), submit: t('common.save'), message: t('sharing.saved'), done,
    save: (values) => store(s.grantee, s.folder, values.text('rights')),
  }, rightsField(s.rights), !s.folder && muted(t('sharing.all_hint')));

  /** @param {Share} s */
  function end(s) {
    const route = at + path`/shares/${s.grantee}`;
    const query = s.folder ? { folder: s.folder, recursive: true } : {};
    return api.previewDelete(route, query).then(onThisScreen((effect) => formDialog({
      title: t('sharing.end_question'), submit: t('sharing.end'), message: t('sharing.ended'), danger: true, done,
      save: () => api.delete(route, query),
    }, h('p', {}, rich('sharing.end_hint', { folder: text(folderOf(s)), address: text(granteeOf(s)) })), warnings(effect))));
  }

  return card({ title: t('sharing.given'), actions: button(t('sharing.add'), () => api.get(at).then(onThisScreen(add)), { icon: 'plus', kind: 'primary' }) },
    shares.length === 0 ? muted(t('sharing.none_given')) : table([
      { title: t('common.folder'), cell: (s) => h('strong', {}, text(folderOf(s))) },
      { title: t('sharing.with'), cell: (s) => text(granteeOf(s)) },
      { title: t('rights.title'), cell: (s) => rightsName(s.rights) },
      { title: t('common.actions'), kind: 'actions', cell: (s) => row(
        button('', () => edit(s), { icon: 'edit', kind: 'quiet', name: t('sharing.edit', namesOf(s)) }),
        button('', () => end(s), { icon: 'close', kind: 'quiet', name: t('sharing.end_named', namesOf(s)) })) },
    ], shares));
}

/** @param {Share[]} shares */
function receivedCard(shares) {
  return card({ title: t('sharing.received'), lead: shares.length > 0 && t('sharing.subscribe') }, shares.length === 0 ? muted(t('sharing.none_received')) : table([
    { title: t('common.folder'), cell: (s) => h('strong', {}, text(folderOf(s))) },
    { title: t('common.mailbox'), cell: (s) => text(s.owner) },
    { title: t('rights.title'), cell: (s) => rightsName(s.rights) },
  ], shares));
}

/** @param {string} address */
export function sharingCards(address) {
  const at = path`/users/${address}`;
  /** @type {import('../lib/live.js').Live} */
  const part = live(async () => {
    const shares = condensed(await api.all(`${at}/shares`, { limit: 1000 }));
    return [givenCard(at, shares.filter((s) => s.owner === address), part.reload), receivedCard(shares.filter((s) => s.owner !== address))];
  });
  return part;
}

export default async function () {
  return page({ title: t('nav.sharing') }, sharingCards(myAddress()));
}
