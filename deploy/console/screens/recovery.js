// The recovery address under Security and My mail, and the invitation on a user's page.
import { button, toast } from '../lib/actions.js';
import { api, path } from '../lib/api.js';
import { formDialog, secretDialog } from '../lib/dialog.js';
import { h, text } from '../lib/dom.js';
import { addressField, field } from '../lib/form.js';
import { dateTime } from '../lib/format.js';
import { live } from '../lib/live.js';
import { inEnglish } from '../lib/server_texts.js';
import { may, me, whyLocked } from '../lib/session.js';
import { language, rich, t } from '../lib/texts.js';
import { badge, card, muted, notice, row, setting, stack } from '../lib/ui.js';

/**
 * @typedef {{available: boolean, can_add: boolean, recovery_address: string | null, lapsed: boolean, unconfirmed: string | null,
 *   invited_until: number | null, needs_second_factor: boolean, invitation: string | null, invited_to: string | null,
 *   invitation_failure: string | null}} Recovery
 */

const passwordField = () => field('password', t('security.current_password'), { type: 'password', required: true, autocomplete: 'current-password' });

/** @param {string} user @param {() => unknown} done */
function changes(user, done) {
  const route = path`/users/${user}`;
  return {
    /** @param {Recovery} r */
    add: (r) => formDialog({
      title: t('recovery.address'), submit: t('recovery.send'), done,
      save: (values) => api.post(`${route}/recovery`, { to: values.text('to'), password: values.raw('password'), language }),
    }, addressField('to', t('recovery.other_address'), { value: r.unconfirmed ?? r.recovery_address, hint: t('recovery.other_address_hint') }), passwordField()),

    remove: () => formDialog({
      title: t('recovery.remove_question'), submit: t('common.remove'), danger: true, done,
      save: (values) => api.post(`${route}/recovery/remove`, { password: values.raw('password') || undefined, language }),
    }, h('p', {}, t('recovery.remove_effect')), (!may('domain') || me.mailbox === user) && passwordField()),

    invite: () => formDialog({
      title: rich('recovery.invite_title', { address: text(user) }), submit: t('recovery.invite'),
      save: async (values) => ({ to: values.text('to'), ...await api.post(`${route}/invitation`, { to: values.text('to'), language }) }),
      reveal: ({ mailed, url, expires }) => (mailed ? null : secretDialog(t('recovery.invitation'), url, t('recovery.pass_on', { time: dateTime(expires) }))),
      done({ to, mailed }) {
        if (mailed) toast(rich('recovery.invitation_sent', { address: text(to) }));
        return done();
      },
    }, addressField('to', t('recovery.send_to'), { required: false, hint: t('recovery.send_to_hint') })),
  };
}

/** @param {Recovery} r @param {string} none @param {import('../lib/dom.js').Child} actions */
function addressLine(r, none, actions) {
  const state = r.recovery_address && (r.lapsed ? badge('warn', t('recovery.lapsed')) : badge('ok', t('recovery.confirmed')));
  return setting(row(t('recovery.address'), state), r.recovery_address ? text(r.recovery_address) : none, actions);
}

/** @param {string} user @param {string} title @param {(r: Recovery, change: ReturnType<typeof changes>) => import('../lib/dom.js').Child} content */
function cardOf(user, title, content) {
  /** @type {import('../lib/live.js').Live} */
  const part = live(async () => {
    const r = await api.get(path`/users/${user}/recovery`);
    return r.available ? content(r, changes(user, part.reload)) : muted(t('recovery.elsewhere'));
  });
  return card({ title }, part);
}

/** @param {string} user the caller */
export function recoveryCard(user) {
  return cardOf(user, t('recovery.own_title'), (r, change) => stack(
    h('div', {}, addressLine(r, t('recovery.own_none'), row(
      button(r.recovery_address || r.unconfirmed ? t('recovery.change') : t('recovery.add'), () => change.add(r)),
      (r.recovery_address || r.unconfirmed) && button(t('recovery.remove'), change.remove)))),
    r.needs_second_factor && notice('info', t('recovery.needs_second_factor')),
    r.unconfirmed ? notice('info', rich('recovery.unconfirmed', { address: text(r.unconfirmed) })) : r.lapsed && notice('warn', t('recovery.lapsed_hint'))));
}

/** Asks for an address if no reset link could be sent. My mail does not fail for it. @param {string} user the caller @param {() => unknown} done */
export async function recoveryNotice(user, done) {
  /** @type {Recovery | null} */
  const r = await api.get(path`/users/${user}/recovery`).catch(() => null);
  if (!r?.can_add || r.needs_second_factor || whyLocked() || (r.recovery_address && !r.lapsed)) return null;
  if (r.unconfirmed) return notice('info', rich('recovery.unconfirmed', { address: text(r.unconfirmed) }));
  return notice('info', stack(h('p', {}, r.lapsed ? t('recovery.ask_again') : t('recovery.ask')),
    row(button(t('recovery.ask_add'), () => changes(user, done).add(r)))));
}

/** @param {string | null} state of an invitation, as the API names it */
export function invitationBadge(state) {
  if (state === 'not_delivered') return badge('bad', t('recovery.state_not_delivered'));
  if (state === 'ended') return badge('warn', t('recovery.state_ended'));
  return state === 'invited' && badge('info', t('recovery.state_invited'));
}

/** @param {Recovery} r */
function invitationText({ invitation, invited_until, invited_to, invitation_failure }) {
  const address = text(invited_to ?? '');
  if (invitation_failure) return rich('recovery.invitation_failed', { address, reply: inEnglish(invitation_failure) });
  if (!invited_until) return invitation ? t('recovery.invitation_ended') : t('recovery.invitation_hint');
  return [invited_to && [...rich('recovery.invited_to', { address }), ' '], t('recovery.invited_until', { time: dateTime(invited_until) })];
}

/** @param {string} user */
export function invitationCard(user) {
  return cardOf(user, t('recovery.links_title'), (r, change) => h('div', {},
    setting(row(t('recovery.invitation'), invitationBadge(r.invitation)), invitationText(r),
      row(button(t('recovery.invite'), change.invite), r.invitation && button(t('recovery.withdraw'), change.remove))),
    addressLine(r, t('recovery.none'), r.recovery_address && button(t('recovery.remove'), change.remove))));
}
