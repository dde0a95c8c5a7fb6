// Deleted mail: what was expunged and can still be brought back.
import { button, toast } from '../lib/actions.js';
import { api, path } from '../lib/api.js';
import { h, text } from '../lib/dom.js';
import { bytes, count, dateTime, duration } from '../lib/format.js';
import { live } from '../lib/live.js';
import { may, me, myAddress } from '../lib/session.js';
import { pagedTable, table } from '../lib/table.js';
import { card, empty, muted, page, when } from '../lib/ui.js';

/** @typedef {{mailbox: string, since: number, until: number, messages: number, bytes: number}} Group what left one folder at one time */
/** @typedef {{id: string, deleted_at: number, mailbox: string, received_at: number, from: string, subject: string}} Message */

/** @param {string} mailbox */
const folder = (mailbox) => (mailbox === 'INBOX' ? 'Inbox' : mailbox);

/** @param {string} address */
export function deletedMail(address) {
  /** @param {object} which */
  async function bringBack(which) {
    const { restored } = await api.post(path`/users/${address}/undelete`, which);
    if (restored > 0) toast(`${count(restored, 'message is', 'messages are')} back.`);
    else toast('Nothing was brought back. It is back already, or no longer kept.', 'info');
    await all.reload();
  }

  /** @param {Group[]} groups */
  const groupTable = (groups) => table([
    { title: 'Folder', cell: (g) => text(folder(g.mailbox)) },
    { title: 'Deleted', cell: (g) => when(g.until) },
    { title: 'Amount', cell: (g) => `${count(g.messages, 'message')}, ${bytes(g.bytes)}` },
    { title: 'Actions', kind: 'actions', cell: ({ mailbox, since, until }) => button('Bring all back', () => bringBack({ mailbox, since, until }),
      { icon: 'restore', name: `Bring all back to ${folder(mailbox)}, deleted ${dateTime(until)}` }) },
  ], groups);

  const messageTable = () => pagedTable({
    route: path`/users/${address}/deleted/messages`,
    none: muted('None.'),
    /** @type {import('../lib/table.js').Column<Message>[]} */
    columns: [
      { title: 'Message', cell: (m) => [h('p', {}, text(m.subject || '(no subject)')), muted(text(m.from ?? ''))] },
      { title: 'Folder', cell: (m) => text(folder(m.mailbox)) },
      { title: 'Deleted', cell: (m) => when(m.deleted_at) },
      { title: 'Actions', kind: 'actions', cell: (m) => button('Bring back', () => bringBack({ ids: [m.id] }), { name: `Bring back ${m.subject}` }) },
    ],
  });

  const all = live(async () => {
    const { retention_ms, groups } = await api.get(path`/users/${address}/deleted`);
    const kept = `Deleted mail is kept for ${duration(retention_ms / 1000)}.`;
    if (groups.length === 0) {
      return card({}, retention_ms
        ? empty('restore', 'Nothing to bring back', `${kept} What is still in the Trash folder can be moved back in a mail program.`)
        : empty('restore', 'Deleted mail is not kept', 'Look in the Trash folder of the mail program.',
          may('operator') && [' To keep it from now on, set ', h('code', {}, 'storage.undelete_retention'), '.']));
    }
    return [
      card({ title: 'Recently deleted', lead: `${kept} It returns to the folder that it was in.` }, groupTable(groups)),
      // Administrators may bring mail back, but not see who wrote what.
      (address === me.mailbox || may('operator')) && card({ title: 'Single messages' }, messageTable()),
    ];
  });
  return all;
}

export default async function () {
  return page({ title: 'Deleted mail' }, deletedMail(myAddress()));
}
