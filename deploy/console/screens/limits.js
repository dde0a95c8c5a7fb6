// The sending limits of a user or a domain, and how much of them is used. Only providers change them, and release a hold.
import { button } from '../lib/actions.js';
import { api, path } from '../lib/api.js';
import { formDialog } from '../lib/dialog.js';
import { h } from '../lib/dom.js';
import { field, fieldRow } from '../lib/form.js';
import { number } from '../lib/format.js';
import { live } from '../lib/live.js';
import { said } from '../lib/server_texts.js';
import { may, me } from '../lib/session.js';
import { table } from '../lib/table.js';
import { rich, t } from '../lib/texts.js';
import { card, muted, notice, row, stack, usage } from '../lib/ui.js';
import { origin } from './origin.js';
import { tenantHoldNotice } from './tenant_hold.js';

/** @typedef {{scope: 'each' | 'total', limit: string, used: number | null, max: number | null, set_by: string}} Limit */

const KINDS = ['recipients_hour', 'recipients_day', 'messages_hour', 'messages_day', 'failed_percent', 'spam_hour'];

/** @param {Limit} limit */
function amount({ used, max }) {
  if (used === null) return max ? number(max) : t('common.no_limit');
  return max ? usage(used, max, number) : t('limits.unlimited', { used: number(used) });
}

/** @param {string} name @param {Limit} limit */
function limitOrigin(name, { scope, limit, set_by }) {
  const general = scope === 'total' ? t('limits.everybody') : t('limits.default');
  return set_by === '*' || set_by.endsWith(limit) ? muted(general) : origin(name, set_by);
}

/** @param {string} name @param {Limit[]} limits */
function limitsTable(name, limits) {
  return table([
    { title: t('limits.what'), cell: (l) => t(`limits.kind.${l.limit}`) },
    { title: limits.some((l) => l.used !== null) ? t('limits.used') : t('limits.max'), cell: amount },
    { title: t('limits.set_for'), cell: (l) => limitOrigin(name, l) },
  ], KINDS.flatMap((kind) => limits.filter((l) => l.limit === kind)));
}

/** It sends only what was changed, and so undoes nobody else's change. @param {string} name @param {Limit[]} limits @param {boolean} total @param {() => unknown} done */
function limitsDialog(name, limits, total, done) {
  /** @param {string} kind */
  const own = (kind) => String(limits.find((l) => l.limit === kind && l.set_by === name)?.max ?? '');
  const kinds = KINDS.filter((kind) => !total || kind !== 'spam_hour');
  formDialog({
    title: total ? t('limits.change_totals') : t('limits.change'), submit: t('common.save'), message: t('limits.saved'), done,
    async save(values) {
      const changed = kinds.filter((kind) => values.text(kind) !== own(kind)).map((kind) => [kind, values.text(kind) ? values.number(kind) : null]);
      if (changed.length > 0) await api.patch(path`/limits/${name}`, { total, ...Object.fromEntries(changed) });
    },
  }, muted(total ? t('limits.totals_hint') : t('limits.hint')),
  fieldRow(kinds.map((kind) => field(kind, t(`limits.kind.${kind}`), { type: 'number', min: 0, max: kind === 'failed_percent' ? 100 : 2 ** 32 - 1, value: own(kind) }))));
}

/** @param {string} address @param {Node} reason @param {() => unknown} done */
function heldNotice(address, reason, done) {
  const release = () => formDialog({
    title: t('limits.release_question'), submit: t('limits.release'), message: t('limits.released'), done,
    save: () => api.post('/queue/release', { from: address }),
  }, h('p', {}, t('limits.release_hint')));
  return notice('warn', stack(h('p', {}, rich('mailbox.held', { reason })), may('provider') && row(button(t('limits.release'), release))));
}

/** @param {string} name of a user or a domain, as it is stored */
export function limitsCards(name) {
  const isUser = name.includes('@');
  /** @type {import('../lib/live.js').Live} */
  const part = live(async () => {
    /** @type {{held: string | null, held_coded?: any, tenant_held?: string, limits: Limit[], defaults: {limit: string, max: number}[]}} */
    const { held, held_coded, tenant_held, limits, defaults } = await api.get(path`/limits/${name}`);
    const each = limits.filter((l) => l.scope === 'each').map((l) => ({ ...l, max: l.max ?? defaults.find((d) => d.limit === l.limit)?.max ?? 0 }));
    const totals = limits.filter((l) => l.scope === 'total');
    return [
      !me.tenant_held && tenantHoldNotice(tenant_held),
      card({
        title: isUser ? t('limits.title') : t('limits.each'), lead: t('limits.lead'),
        actions: may('provider') && button(t('limits.change'), () => limitsDialog(name, each, false, part.reload)),
      }, held && heldNotice(name, said(held, held_coded), part.reload), limitsTable(name, each), !may('provider') && muted(t('limits.ask'))),
      (!isUser || totals.length > 0) && card({
        title: t('limits.totals'),
        actions: !isUser && may('provider') && button(t('limits.change_totals'), () => limitsDialog(name, totals, true, part.reload)),
      }, totals.length > 0 ? limitsTable(name, totals) : muted(t('limits.no_totals'))),
    ];
  });
  return part;
}
