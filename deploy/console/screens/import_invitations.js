// The invitations of an import. Its result has no links, since a job's result is stored; they are made here.
import { button, copy, errorText, whileBusy } from '../lib/actions.js';
import { api, ApiError, path } from '../lib/api.js';
import { downloadCsv } from '../lib/csv.js';
import { dialog } from '../lib/dialog.js';
import { fill, h, text } from '../lib/dom.js';
import { dateTime } from '../lib/format.js';
import { rich, t } from '../lib/texts.js';
import { muted, notice, row, stack } from '../lib/ui.js';

/** @typedef {{user: string, name: string | null, to: string | null, url?: string, expires?: number, error?: unknown}} Invitee */

const THROTTLED_TRIES = 10;

/** @param {Invitee} invitee */
function entry({ user, name, to, url, error }) {
  return h('li', {},
    h('div', {}, name && h('p', {}, text(name)), muted(text(user)), to && muted(rich('invitees.to', { address: text(to) })),
      Boolean(error) && h('p', { class: 'field-error' }, errorText(error))),
    url && button('', () => copy(url), { icon: 'copy', name: t('invitees.copy', { address: user }), reads: true }));
}

/** @param {Invitee[]} invitees */
const list = (invitees) => h('ul', { class: 'invitees', tabindex: 0, 'aria-label': t('invitees.title') }, invitees.map(entry));

/** @param {Invitee[]} invitees */
export function inviteesPreview(invitees) {
  const mailed = invitees.filter(({ to }) => to).length;
  return h('div', {},
    mailed > 0 && h('p', {}, t('invitees.will_mail', { count: mailed })),
    mailed < invitees.length && h('p', {}, t('invitees.will_link', { count: invitees.length - mailed })),
    list(invitees));
}

/** @param {string} user @returns {Promise<Partial<Invitee>>} */
async function linkOf(user, tries = THROTTLED_TRIES) {
  try {
    const { url, expires } = await api.post(path`/users/${user}/invitation`);
    return { url, expires, error: null };
  } catch (error) {
    if (!(error instanceof ApiError) || error.status !== 429 || tries === 0) return { error };
    await new Promise((resolve) => { setTimeout(resolve, 1000); });
    return linkOf(user, tries - 1);
  }
}

/** @param {Invitee[]} invitees @param {boolean} confirmed the import has said which of them got mail @param {import('../lib/dom.js').Leaf} remarks */
export function invitationsDialog(invitees, confirmed, remarks) {
  const unmailed = invitees.filter(({ to }) => !to);
  const mailed = invitees.length - unmailed.length;
  const links = stack(muted(t('jobs.working')));
  const download = () => downloadCsv(t('invitees.title'), [[t('common.name'), t('common.address'), t('invitees.link'), t('common.expires')],
    ...unmailed.map(({ name, user, url, expires }) => [name, user, url, expires && dateTime(expires)])]);
  async function make() {
    for (const invitee of unmailed) {
      if (element.open && !invitee.url) Object.assign(invitee, await linkOf(invitee.user));
    }
    fill(links, h('div', {}, h('p', {}, t('invitees.hand_on')), list(unmailed)),
      row(button(t('invitees.download'), download, { reads: true }), unmailed.some(({ error }) => error) && button(t('invitees.retry'), make)),
      muted(t('invitees.shown_once')));
  }
  const element = dialog(t('invitees.title'), (close) => [
    mailed > 0 && (confirmed ? notice('ok', t('invitees.mailed', { count: mailed })) : notice('info', t('invitees.unconfirmed'))),
    remarks,
    unmailed.length > 0 && links,
    row(button(t('common.done'), close, { kind: 'primary', reads: true })),
  ]);
  whileBusy(links, make);
  return element;
}
