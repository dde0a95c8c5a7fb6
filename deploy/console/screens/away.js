// Away and forward: the automatic reply, the forward, and the lists of senders.
import { toast } from '../lib/actions.js';
import { api, path, saver } from '../lib/api.js';
import { fill, h } from '../lib/dom.js';
import { checkbox, field, fieldError, fieldRow, form, textArea } from '../lib/form.js';
import { date } from '../lib/format.js';
import { myAddress } from '../lib/session.js';
import { badge, card, columns, page, stack } from '../lib/ui.js';

/** @typedef {{enabled: boolean, active: boolean, subject: string, text: string, from: number | null, until: number | null}} Vacation */
/** @typedef {ReturnType<typeof saver>} Store */

const LIST = { rows: 2, spellcheck: 'false', autocapitalize: 'none', dir: 'ltr' };

/** The local day, as a date field has it. @param {number | null} time */
function dayOf(time) {
  if (!time) return '';
  const moment = new Date(time * 1000);
  return new Date(moment.getTime() - moment.getTimezoneOffset() * 60000).toISOString().slice(0, 10);
}

/** The local midnight at the start of the day, or so many days later. @param {string} day @param {number} later */
function midnight(day, later) {
  const [year, month, n] = day.split('-').map(Number);
  return day ? new Date(year, month - 1, n + later).getTime() / 1000 : null;
}

/** @param {Vacation} vacation */
function vacationState({ enabled, active, from }) {
  if (active) return badge('ok', 'Answering now');
  if (!enabled) return badge('plain', 'Off');
  return from && from > Date.now() / 1000 ? badge('info', `Begins on ${date(from)}`) : badge('plain', 'Ended');
}

/** @param {Store} store @param {Vacation} vacation */
function vacationCard(store, vacation) {
  const state = h('span', {}, vacationState(vacation));
  const [first, last] = [dayOf(vacation.from), dayOf(vacation.until && vacation.until - 1)];
  /** @param {import('../lib/form.js').Values} values */
  async function save(values) {
    // A day that was left alone keeps its time, which ctl or the API may have set.
    const from = values.text('from') === first ? vacation.from : midnight(values.text('from'), 0);
    const until = values.text('until') === last ? vacation.until : midnight(values.text('until'), 1);
    if (from && until && until <= from) throw fieldError('until', 'The last day is before the first.');
    if (values.flag('enabled') && until && until < Date.now() / 1000) throw fieldError('until', 'This day is over, so nobody would get an answer.');
    const saved = await store({ enabled: values.flag('enabled'), subject: values.text('subject'), text: values.raw('text'), from, until });
    fill(state, vacationState(saved));
    toast(saved.enabled ? 'The away message is saved.' : 'The away message is saved, and off.');
  }
  const enabled = checkbox('enabled', 'Answer automatically', vacation.enabled);
  const message = textArea('text', 'Message', vacation.text ?? '', { rows: 8 });
  // Whoever writes a message wants it sent, unless they have chosen otherwise on this page.
  let chosen = false;
  enabled.addEventListener('change', () => { chosen = true; });
  message.addEventListener('input', () => {
    const box = enabled.querySelector('input');
    if (box && !chosen) box.checked = true;
  });
  return card({ title: 'Away message', lead: 'Answers people who write, but not mailing lists.', actions: state },
    form({ submit: 'Save away message', save },
      enabled,
      fieldRow(
        field('from', 'First day', { type: 'date', max: '9999-01-01', value: first, hint: 'If empty, from now.' }),
        field('until', 'Last day', { type: 'date', max: '9999-01-01', value: last, hint: 'If empty, without an end.' })),
      field('subject', 'Subject', { value: vacation.subject, dir: 'auto', autocapitalize: 'sentences', spellcheck: 'true' }),
      message));
}

/** @param {Store} store @param {{targets: string[], keep_copy: boolean}} forward */
function forwardCard(store, { targets, keep_copy }) {
  /** @param {import('../lib/form.js').Values} values */
  async function save(values) {
    const to = values.list('targets');
    const cut = to.find((address) => /@[^.@]*$/.test(address) && !targets.includes(address));
    if (cut) throw fieldError('targets', `${cut} has no complete domain, so its mail would not arrive.`);
    await store({ targets: to, keep_copy: values.flag('keep_copy') || to.length === 0 });
    toast(to.length ? 'Mail is forwarded.' : 'Mail is not forwarded.');
  }
  return card({ title: 'Forward', lead: 'Sends new mail on to other addresses.' }, form({ submit: 'Save forward', save },
    textArea('targets', 'Forward to', targets.join('\n'), { ...LIST, hint: 'One address a line. If empty, nothing is forwarded.' }),
    checkbox('keep_copy', 'Keep a copy in this mailbox', keep_copy)));
}

/** @param {Store} store @param {{blocked: string[], allowed: string[]}} senders */
function sendersCard(store, { blocked, allowed }) {
  /** @param {import('../lib/form.js').Values} values */
  async function save(values) {
    await store({ blocked: values.list('blocked'), allowed: values.list('allowed') });
    toast('The senders are saved.');
  }
  return card({ title: 'Senders', lead: 'One address a line, or @example.org for a whole domain.' }, form({ submit: 'Save senders', save },
    textArea('blocked', 'Blocked senders', blocked.join('\n'), { ...LIST, hint: 'Their mail is refused, or put into Junk.' }),
    textArea('allowed', 'Allowed senders', allowed.join('\n'), { ...LIST, hint: 'Their mail stays out of Junk, unless the address is forged.' })));
}

/** @param {string} address */
export async function awayCards(address) {
  const routes = ['vacation', 'forward', 'senders'].map((part) => path`/users/${address}/${part}`);
  const [vacation, forward, senders] = await Promise.all(routes.map((route) => api.get(route)));
  return columns(stack(vacationCard(saver(routes[0], vacation), vacation)),
    stack(forwardCard(saver(routes[1], forward), forward), sendersCard(saver(routes[2], senders), senders)));
}

export default async function () {
  return page({ title: 'Away and forward' }, await awayCards(myAddress()));
}
