// Away and forward: the automatic reply, the forward, and the lists of senders.
import { toast } from '../lib/actions.js';
import { api, path, saver } from '../lib/api.js';
import { fill, h } from '../lib/dom.js';
import { checkbox, field, fieldError, fieldRow, form, listField, textArea } from '../lib/form.js';
import { date } from '../lib/format.js';
import { myAddress } from '../lib/session.js';
import { t } from '../lib/texts.js';
import { badge, card, columns, page, stack } from '../lib/ui.js';

/** @typedef {{enabled: boolean, active: boolean, subject: string, text: string, from: number | null, until: number | null}} Vacation */
/** @typedef {ReturnType<typeof saver>} Store */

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
  if (active) return badge('ok', t('away.answering'));
  if (!enabled) return badge('plain', t('common.off'));
  return from && from > Date.now() / 1000 ? badge('info', t('away.begins', { date: date(from) })) : badge('plain', t('away.ended'));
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
    if (from && until && until <= from) throw fieldError('until', t('away.last_before_first'));
    if (values.flag('enabled') && until && until < Date.now() / 1000) throw fieldError('until', t('away.day_over'));
    const saved = await store({ enabled: values.flag('enabled'), subject: values.text('subject'), text: values.raw('text'), from, until });
    fill(state, vacationState(saved));
    toast(saved.enabled ? t('away.saved') : t('away.saved_off'));
  }
  const enabled = checkbox('enabled', t('away.enabled'), vacation.enabled);
  const message = textArea('text', t('common.message'), vacation.text ?? '', { rows: 8 });
  // Whoever writes a message wants it sent, unless they have chosen otherwise on this page.
  let chosen = false;
  enabled.addEventListener('change', () => { chosen = true; });
  message.addEventListener('input', () => {
    const box = enabled.querySelector('input');
    if (box && !chosen) box.checked = true;
  });
  return card({ title: t('common.away_message'), lead: t('away.lead'), actions: state },
    form({ submit: t('away.save'), save },
      enabled,
      fieldRow(
        field('from', t('away.first_day'), { type: 'date', max: '9999-01-01', value: first, hint: t('away.first_day_hint') }),
        field('until', t('away.last_day'), { type: 'date', max: '9999-01-01', value: last, hint: t('away.last_day_hint') })),
      field('subject', t('common.subject'), { value: vacation.subject, dir: 'auto', autocapitalize: 'sentences', spellcheck: 'true' }),
      message));
}

/** @param {Store} store @param {{targets: string[], keep_copy: boolean}} forward */
function forwardCard(store, { targets, keep_copy }) {
  /** @param {import('../lib/form.js').Values} values */
  async function save(values) {
    const to = values.list('targets');
    const cut = to.find((address) => /@[^.@]*$/.test(address) && !targets.includes(address));
    if (cut) throw fieldError('targets', t('forward.incomplete', { address: cut }));
    await store({ targets: to, keep_copy: values.flag('keep_copy') || to.length === 0 });
    toast(to.length ? t('forward.on') : t('forward.off'));
  }
  return card({ title: t('common.forward'), lead: t('forward.lead') }, form({ submit: t('forward.save'), save },
    listField('targets', t('forward.to'), targets, { hint: t('forward.to_hint') }),
    checkbox('keep_copy', t('forward.keep_copy'), keep_copy)));
}

/** @param {Store} store @param {{blocked: string[], allowed: string[]}} senders */
function sendersCard(store, { blocked, allowed }) {
  /** @param {import('../lib/form.js').Values} values */
  async function save(values) {
    await store({ blocked: values.list('blocked'), allowed: values.list('allowed') });
    toast(t('senders.saved'));
  }
  return card({ title: t('senders.title'), lead: t('senders.lead') }, form({ submit: t('senders.save'), save },
    listField('blocked', t('senders.blocked'), blocked, { hint: t('senders.blocked_hint') }),
    listField('allowed', t('senders.allowed'), allowed, { hint: t('senders.allowed_hint') })));
}

/** @param {string} address */
export async function awayCards(address) {
  const routes = ['vacation', 'forward', 'senders'].map((part) => path`/users/${address}/${part}`);
  const [vacation, forward, senders] = await Promise.all(routes.map((route) => api.get(route)));
  return columns(stack(vacationCard(saver(routes[0], vacation), vacation)),
    stack(forwardCard(saver(routes[1], forward), forward), sendersCard(saver(routes[2], senders), senders)));
}

export default async function () {
  return page({ title: t('nav.away') }, await awayCards(myAddress()));
}
