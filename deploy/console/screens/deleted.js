// Deleted mail: what was expunged and can still be brought back.
import { button, toast } from '../lib/actions.js';
import { api, path } from '../lib/api.js';
import { fill, h, text, texts } from '../lib/dom.js';
import { checkbox } from '../lib/form.js';
import { bytes, dateTime, duration, folderName } from '../lib/format.js';
import { icon } from '../lib/icons.js';
import { live } from '../lib/live.js';
import { may, me, myAddress } from '../lib/session.js';
import { pagedTable, table } from '../lib/table.js';
import { rich, t } from '../lib/texts.js';
import { badge, card, empty, muted, page, when } from '../lib/ui.js';
import { autoexpungeCard } from './autoexpunge.js';

/** @typedef {{mailbox: string, since: number, until: number, messages: number, bytes: number}} Group what left one folder at one time */
/** @typedef {{id: string, deleted_at: number, mailbox: string, received_at: number, size: number, from: string, subject: string, copy: boolean}} Message */
/** @typedef {{copies?: true, removed?: true}} Selection */

/** @param {Group} group @param {Message} message */
const contains = ({ mailbox, since, until }, message) => mailbox === message.mailbox && since <= message.deleted_at && message.deleted_at < until;

/** @param {{restored: number, mailboxes?: string[]}} result */
function announce({ restored, mailboxes }) {
  if (restored === 0) return toast(t('deleted.nothing_restored'), 'info');
  const where = mailboxes ? [' ', ...rich('deleted.look_in', { folders: texts(mailboxes.map(folderName)) })] : [];
  return toast([t('deleted.restored', { count: restored }), ...where]);
}

/**
 * A button that keeps its place and size when its mail is back.
 * @param {EventTarget} changes @param {string} label @param {string} name @param {() => boolean} isBack @param {() => Promise<void>} restore
 */
function restoreButton(changes, label, name, isBack, restore) {
  const element = button(label, () => isBack() || restore(), { icon: 'restore', name });
  function update() {
    if (!isBack() || element.ariaLabel === null) return;
    element.style.setProperty('--kept-width', `${element.getBoundingClientRect().width}px`);
    element.classList.add('restored');
    element.ariaDisabled = 'true';
    element.ariaLabel = null;
    fill(element, icon('ok'), h('span', {}, t('deleted.is_back')));
  }
  changes.addEventListener('restored', update);
  update();
  return element;
}

/**
 * The tables of one list of deleted mail. A row that was brought back stays in its place and says so.
 * If it vanished, the next row would move under the pointer, and a second click would bring that one back too.
 * @param {string} address @param {Group[]} groups @param {Selection} selection
 */
function tablesOf(address, groups, selection) {
  const changes = new EventTarget();
  /** @type {Set<string>} */
  const restoredIds = new Set();
  /** @type {Set<Group>} */
  const restoredGroups = new Set();

  /** @param {() => import('../lib/dom.js').Child} content is called again after each restore */
  function changing(content) {
    const element = h('span', {}, content());
    changes.addEventListener('restored', () => fill(element, content()));
    return element;
  }

  /** @param {object} which @param {() => void} record */
  async function bringBack(which, record) {
    announce(await api.post(path`/users/${address}/undelete`, { ...which, ...selection }));
    record();
    changes.dispatchEvent(new Event('restored'));
  }

  /** @param {Group} group */
  const restoreGroup = (group) => bringBack({ mailbox: group.mailbox, since: group.since, until: group.until, last_deletion: true },
    () => restoredGroups.add(group));

  /** @param {Message} message */
  const restoreMessage = (message) => bringBack({ ids: [message.id] }, () => {
    const group = groups.find((g) => contains(g, message));
    restoredIds.add(message.id);
    if (group?.messages === 1) restoredGroups.add(group);
    else if (group) Object.assign(group, { messages: group.messages - 1, bytes: group.bytes - message.size });
  });

  /** @param {Message} message */
  const isBack = (message) => restoredIds.has(message.id) || [...restoredGroups].some((group) => contains(group, message));

  const groupTable = () => table([
    { title: t('common.folder'), cell: (g) => text(folderName(g.mailbox)) },
    { title: t('deleted.when'), cell: (g) => when(g.until) },
    { title: t('deleted.amount'), cell: (g) => changing(() => `${t('count.messages', { count: g.messages })}, ${bytes(g.bytes)}`) },
    { title: t('common.actions'), kind: 'actions', cell: (g) => restoreButton(changes, t('deleted.restore_all'),
      t('deleted.restore_all_named', { folder: folderName(g.mailbox), time: dateTime(g.until) }), () => restoredGroups.has(g), () => restoreGroup(g)) },
  ], groups);

  /** @param {boolean} newest_first is false while the cluster is being upgraded */
  const messageTable = (newest_first) => pagedTable({
    route: path`/users/${address}/deleted/messages`,
    query: { ...selection, newest_first },
    search: t('deleted.search'),
    none: muted(t('deleted.no_messages')),
    /** @type {import('../lib/table.js').Column<Message>[]} */
    columns: [
      { title: t('common.message'), cell: (m) => [
        h('p', {}, text(m.subject || t('deleted.no_subject')), m.copy && [' ', badge('plain', t('deleted.copy'))]), muted(text(m.from ?? ''))] },
      { title: t('common.folder'), cell: (m) => text(folderName(m.mailbox)) },
      { title: t('deleted.received'), cell: (m) => dateTime(m.received_at), value: (m) => new Date(m.received_at * 1000) },
      { title: t('deleted.when'), cell: (m) => when(m.deleted_at) },
      { title: t('common.actions'), kind: 'actions', cell: (m) => restoreButton(changes, t('deleted.restore'),
        t('deleted.restore_named', { subject: m.subject || t('deleted.no_subject') }), () => isBack(m), () => restoreMessage(m)) },
    ],
  });

  return { groupTable, messageTable };
}

/** @param {number} retention_ms @param {string} kept */
function nothingDeleted(retention_ms, kept) {
  if (retention_ms) return empty('restore', t('deleted.none'), kept, ' ', t('deleted.trash_hint'));
  return empty('restore', t('deleted.not_kept'), t('deleted.not_kept_hint'),
    may('operator') && [' ', rich('deleted.how_to_keep', { key: h('code', {}, 'storage.undelete_retention') })]);
}

/** @param {string} address */
export function deletedMail(address) {
  /** @type {Selection} */
  let selection = {};

  /** Only administrators see the harmful messages that were removed from the mailbox. */
  async function removedCard() {
    // A cluster that is being upgraded refuses the request.
    const { groups } = await api.get(path`/users/${address}/deleted`, { removed: true }).catch(() => ({ groups: [] }));
    return groups.length > 0 && card({ title: t('deleted.removed'), lead: t('deleted.removed_lead') }, tablesOf(address, groups, { removed: true }).groupTable());
  }

  /** @param {number} count */
  function copiesChoice(count) {
    const choice = checkbox('copies', t('deleted.show_copies'), Boolean(selection.copies), t('deleted.copies', { count }));
    choice.addEventListener('change', () => {
      selection = selection.copies ? {} : { copies: true };
      all.reload();
    });
    return choice;
  }

  async function ownCards() {
    const asked = selection;
    const { retention_ms, groups, copies, can_list_newest_first } = await api.get(path`/users/${address}/deleted`, asked);
    const kept = t('deleted.kept', { duration: duration(retention_ms / 1000) });
    const choice = copies > 0 && copiesChoice(copies);
    if (groups.length === 0) return card({}, nothingDeleted(retention_ms, kept), choice);
    const { groupTable, messageTable } = tablesOf(address, groups, asked);
    return [
      card({ title: t('deleted.recent'), lead: [kept, ' ', t('deleted.returns')] }, choice, groupTable()),
      // Administrators may bring mail back, but not see who wrote what.
      (address === me.mailbox || may('operator')) && card({ title: t('deleted.single') }, messageTable(can_list_newest_first)),
    ];
  }

  const all = live(() => Promise.all([ownCards(), may('domain') && removedCard()]));
  return all;
}

export default async function () {
  return page({ title: t('nav.deleted') }, deletedMail(myAddress()), autoexpungeCard(myAddress()));
}
