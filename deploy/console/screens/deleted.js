// Deleted mail: what was expunged and can still be brought back.
import { button, toast } from '../lib/actions.js';
import { api, path } from '../lib/api.js';
import { h, text } from '../lib/dom.js';
import { bytes, dateTime, duration, folderName } from '../lib/format.js';
import { live } from '../lib/live.js';
import { may, me, myAddress } from '../lib/session.js';
import { pagedTable, table } from '../lib/table.js';
import { rich, t } from '../lib/texts.js';
import { card, empty, muted, page, when } from '../lib/ui.js';
import { autoexpungeCard } from './autoexpunge.js';

/** @typedef {{mailbox: string, since: number, until: number, messages: number, bytes: number}} Group what left one folder at one time */
/** @typedef {{id: string, deleted_at: number, mailbox: string, received_at: number, from: string, subject: string}} Message */

/** @param {string} address */
export function deletedMail(address) {
  /** @param {object} which */
  async function bringBack(which) {
    const { restored } = await api.post(path`/users/${address}/undelete`, which);
    if (restored > 0) toast(t('deleted.restored', { count: restored }));
    else toast(t('deleted.nothing_restored'), 'info');
    await all.reload();
  }

  /** @param {Group[]} groups @param {true} [removed] */
  const groupTable = (groups, removed) => table([
    { title: t('common.folder'), cell: (g) => text(folderName(g.mailbox)) },
    { title: t('deleted.when'), cell: (g) => when(g.until) },
    { title: t('deleted.amount'), cell: (g) => `${t('count.messages', { count: g.messages })}, ${bytes(g.bytes)}` },
    { title: t('common.actions'), kind: 'actions', cell: ({ mailbox, since, until }) => button(t('deleted.restore_all'),
      () => bringBack({ mailbox, since, until, removed }),
      { icon: 'restore', name: t('deleted.restore_all_named', { folder: folderName(mailbox), time: dateTime(until) }) }) },
  ], groups);

  const messageTable = () => pagedTable({
    route: path`/users/${address}/deleted/messages`,
    none: muted(t('deleted.no_messages')),
    /** @type {import('../lib/table.js').Column<Message>[]} */
    columns: [
      { title: t('common.message'), cell: (m) => [h('p', {}, text(m.subject || t('deleted.no_subject'))), muted(text(m.from ?? ''))] },
      { title: t('common.folder'), cell: (m) => text(folderName(m.mailbox)) },
      { title: t('deleted.when'), cell: (m) => when(m.deleted_at) },
      { title: t('common.actions'), kind: 'actions', cell: (m) => button(t('deleted.restore'), () => bringBack({ ids: [m.id] }),
        { name: t('deleted.restore_named', { subject: m.subject }) }) },
    ],
  });

  /** Only administrators see the harmful messages that were removed from the mailbox. */
  async function removedCard() {
    // A cluster that is being upgraded refuses the request.
    const { groups } = await api.get(path`/users/${address}/deleted`, { removed: true }).catch(() => ({ groups: [] }));
    return groups.length > 0 && card({ title: t('deleted.removed'), lead: t('deleted.removed_lead') }, groupTable(groups, true));
  }

  async function ownCards() {
    const { retention_ms, groups } = await api.get(path`/users/${address}/deleted`);
    const kept = t('deleted.kept', { duration: duration(retention_ms / 1000) });
    if (groups.length === 0) {
      return card({}, retention_ms
        ? empty('restore', t('deleted.none'), kept, ' ', t('deleted.trash_hint'))
        : empty('restore', t('deleted.not_kept'), t('deleted.not_kept_hint'),
          may('operator') && [' ', rich('deleted.how_to_keep', { key: h('code', {}, 'storage.undelete_retention') })]));
    }
    return [
      card({ title: t('deleted.recent'), lead: [kept, ' ', t('deleted.returns')] }, groupTable(groups)),
      // Administrators may bring mail back, but not see who wrote what.
      (address === me.mailbox || may('operator')) && card({ title: t('deleted.single') }, messageTable()),
    ];
  }

  const all = live(() => Promise.all([ownCards(), may('domain') && removedCard()]));
  return all;
}

export default async function () {
  return page({ title: t('nav.deleted') }, deletedMail(myAddress()), autoexpungeCard(myAddress()));
}
