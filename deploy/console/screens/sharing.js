// Sharing: the folders that a user shares, and those that others share with the user.
import { button, onThisScreen } from '../lib/actions.js';
import { api, path } from '../lib/api.js';
import { formDialog } from '../lib/dialog.js';
import { h, text, texts } from '../lib/dom.js';
import { addressField, checkbox, select } from '../lib/form.js';
import { folderChoices, folderName, inFolderOrder } from '../lib/format.js';
import { live } from '../lib/live.js';
import { myAddress } from '../lib/session.js';
import { table } from '../lib/table.js';
import { rich, t } from '../lib/texts.js';
import { badge, card, muted, page, row } from '../lib/ui.js';
import { noColleague, rightsField, rightsName } from './rights.js';
import { warnings } from './warnings.js';

/** @typedef {{owner: string, folder: string, grantee: string, rights: string}} Share an empty folder stands for all, and empty rights for none */

/** @param {Share} share */
const folderOf = ({ folder }) => (folder ? folderName(folder) : t('sharing.all'));
/** @param {Share} share */
const granteeOf = ({ grantee }) => (grantee === 'anyone' ? t('sharing.anyone') : grantee);
/** @param {Share} share */
const namesOf = (share) => ({ folder: folderOf(share), address: granteeOf(share) });

/** @param {string} folder @param {string} parent */
const isBelow = (folder, parent) => folder.startsWith(`${parent}/`);

/** Returns a function that finds the share of exactly one folder with one grantee. @param {Share[]} shares of one owner */
function shareFinder(shares) {
  const index = new Map(shares.map((s) => [`${s.grantee}\n${s.folder}`, s]));
  return (/** @type {string} */ grantee, /** @type {string} */ folder) => index.get(`${grantee}\n${folder}`);
}

/**
 * Lists each share of all folders with its exceptions, which include the folders that it no longer covers.
 * @param {Share[]} shares @param {string[]} folders @returns {(Share & {exception?: boolean})[]}
 */
function givenRows(shares, folders) {
  const find = shareFinder(shares);
  const withExceptions = shares.filter((s) => !s.folder).flatMap((whole) => [whole, ...folders
    .map((folder) => ({ ...whole, folder, rights: find(whole.grantee, folder)?.rights ?? '', exception: true }))
    .filter((s) => s.rights !== whole.rights)]);
  return [...withExceptions, ...shares.filter((s) => !find(s.grantee, ''))];
}

/** Groups the folders by owner and rights. The user's own rights on a folder replace those of `anyone`. @param {Share[]} shares */
function receivedRows(shares) {
  const own = new Set(shares.filter((s) => s.grantee !== 'anyone').map((s) => `${s.owner}\n${s.folder}`));
  /** @type {Map<string, Share[]>} */
  const groups = new Map();
  for (const s of shares.filter(({ owner, folder, grantee }) => grantee !== 'anyone' || !own.has(`${owner}\n${folder}`))) {
    const key = `${s.owner}\n${s.rights}`;
    groups.set(key, [...groups.get(key) ?? [], s]);
  }
  return [...groups.values()];
}

/** @param {string} at @param {Share[]} shares @param {string[]} folders @param {() => unknown} done */
function givenCard(at, shares, folders, done) {
  const find = shareFinder(shares);
  /** @param {string} grantee @param {string} folder @param {import('../lib/form.js').Values} values */
  const store = (grantee, folder, values) => api.put(at + path`/shares/${grantee}`,
    { rights: values.text('rights'), ...(folder ? { folder, recursive: values.flag('recursive') } : { all: true }) });
  /** @param {boolean} checked */
  const subfoldersField = (checked) => checkbox('recursive', t('sharing.subfolders'), checked, t('sharing.subfolders_hint'));
  /** @param {Share} s */
  const rightsOf = (s) => {
    if (s.rights) return rightsName(s.rights);
    const general = find('anyone', s.folder);
    return general ? t('sharing.as_anyone', { rights: rightsName(general.rights) }) : t('sharing.not_shared');
  };

  /** @param {import('./mail.js').User} user */
  const add = ({ mailboxes }) => formDialog({
    title: t('sharing.add'), submit: t('sharing.share'), message: t('sharing.saved'), done,
    save: (values) => store(values.text('grantee'), values.raw('folder'), values).catch(noColleague('grantee')),
  },
  select('folder', t('common.folder'),
    [...folderChoices(inFolderOrder(mailboxes).map((m) => m.mailbox)), ['', t('sharing.all')]],
    { hint: t('sharing.folder_hint') }),
  subfoldersField(false),
  addressField('grantee', t('sharing.with'), { hint: t('sharing.with_hint') }), rightsField('read'));

  /** Subfolders are included by default only if they all have the folder's rights, so no private one is exposed. @param {Share} s */
  function edit(s) {
    const below = folders.filter((folder) => s.folder && isBelow(folder, s.folder));
    formDialog({
      title: text(t('sharing.edit', namesOf(s))), submit: t('common.save'), message: t('sharing.saved'), done,
      save: (values) => store(s.grantee, s.folder, values),
    }, rightsField(s.rights || 'read'), !s.folder && muted(t('sharing.all_hint')),
    below.length > 0 && subfoldersField(below.every((folder) => find(s.grantee, folder)?.rights === s.rights)));
  }

  /** @param {Share} s */
  function end(s) {
    const route = at + path`/shares/${s.grantee}`;
    const query = s.folder ? { folder: s.folder, recursive: true } : {};
    const stays = s.grantee === 'anyone' ? shares.filter((other) => other.grantee !== 'anyone') : shares.filter((other) => other.grantee === 'anyone');
    const overlaps = stays.some(({ folder }) => !s.folder || folder === s.folder || isBelow(folder, s.folder));
    return api.previewDelete(route, query).then(onThisScreen((effect) => formDialog({
      title: t('sharing.end_question'), submit: t('sharing.end'), message: t('sharing.ended'), danger: true, done,
      save: () => api.delete(route, query),
    }, h('p', {}, rich(overlaps ? 'sharing.end_hint_partly' : 'sharing.end_hint', { folder: text(folderOf(s)), address: text(granteeOf(s)) })), warnings(effect))));
  }

  return card({ title: t('sharing.given'), actions: button(t('sharing.add'), () => api.get(at).then(onThisScreen(add)), { icon: 'plus', kind: 'primary' }) },
    shares.length === 0 ? muted(t('sharing.none_given')) : table([
      { title: t('common.folder'), cell: (s) => row(h('strong', {}, text(folderOf(s))), s.exception && badge('info', t('sharing.exception'))) },
      { title: t('sharing.with'), cell: (s) => text(granteeOf(s)) },
      { title: t('rights.title'), cell: rightsOf },
      { title: t('common.actions'), kind: 'actions', cell: (s) => row(
        button('', () => edit(s), { icon: 'edit', kind: 'quiet', name: t('sharing.edit', namesOf(s)) }),
        s.rights !== '' && button('', () => end(s), { icon: 'close', kind: 'quiet', name: t('sharing.end_named', namesOf(s)) })) },
    ], givenRows(shares, folders)));
}

/** @param {Share[]} shares */
function receivedCard(shares) {
  return card({ title: t('sharing.received'), lead: shares.length > 0 && t('sharing.subscribe') }, shares.length === 0 ? muted(t('sharing.none_received')) : table([
    { title: t('common.folder'), cell: (group) => [
      h('strong', {}, texts(group.filter((s) => s.folder).map(folderOf))), group.some((s) => !s.folder) && muted(t('sharing.later'))] },
    { title: t('common.mailbox'), cell: ([s]) => text(s.owner) },
    { title: t('rights.title'), cell: ([s]) => rightsName(s.rights) },
  ], receivedRows(shares)));
}

/** @param {string} address */
export function sharingCards(address) {
  const at = path`/users/${address}`;
  /** @type {import('../lib/live.js').Live} */
  const part = live(async () => {
    /** @type {[Share[], import('./mail.js').User]} */
    const [shares, { mailboxes }] = await Promise.all([api.all(`${at}/shares`, { limit: 1000 }), api.get(at)]);
    const folders = inFolderOrder(mailboxes).map((m) => m.mailbox);
    return [givenCard(at, shares.filter((s) => s.owner === address), folders, part.reload), receivedCard(shares.filter((s) => s.owner !== address))];
  });
  return part;
}

export default async function () {
  return page({ title: t('nav.sharing') }, sharingCards(myAddress()));
}
