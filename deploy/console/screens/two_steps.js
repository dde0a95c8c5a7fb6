// Two-step sign-in: the authenticator, recovery codes, and what mail programs may sign in with.
import { button, copyable, errorText, toast } from '../lib/actions.js';
import { api } from '../lib/api.js';
import { formDialog, secretDialog } from '../lib/dialog.js';
import { h, svg } from '../lib/dom.js';
import { currentPassword, field } from '../lib/form.js';
import { qrCode } from '../lib/qr.js';
import { t } from '../lib/texts.js';
import { badge, muted, notice, row, setting } from '../lib/ui.js';

/** @typedef {import('./mail.js').User} User */

const QR_MARGIN = 4;
const FEW_CODES = 2;

/** @param {string} password @returns {Promise<{recovery_codes: string[]}>} */
const makeCodes = (password) => api.post('/me/totp/recovery-codes', { password });

/** @param {{recovery_codes: string[]}} made */
const showCodes = (made) => secretDialog(t('two_steps.your_codes'), made.recovery_codes.join('\n'), t('two_steps.keep_codes'));

/** @param {string} content */
function qrImage(content) {
  const grid = qrCode(content);
  if (!grid) return null;
  const size = grid.length + 2 * QR_MARGIN;
  const d = grid.flatMap((line, y) => line.map((dark, x) => (dark ? `M${x + QR_MARGIN} ${y + QR_MARGIN}h1v1h-1z` : ''))).join('');
  return svg('svg', { class: 'qr', viewBox: `0 0 ${size} ${size}`, role: 'img', 'aria-label': t('security.qr') }, svg('path', { d }));
}

/** @param {() => unknown} done */
function turnOnTotp(done) {
  /** @param {{secret: string, uri: string, password: string}} key */
  const confirm = ({ secret, uri, password }) => formDialog({
    title: t('security.scan'),
    submit: t('common.turn_on'),
    save: (values) => api.post('/me/totp/confirm', { code: values.text('code').replaceAll(' ', '') }),
    message: t('security.totp_is_on'),
    done: () => makeCodes(password).then(showCodes, (error) => toast(errorText(error), 'warn')).then(done),
  },
  qrImage(uri),
  h('div', {}, muted(t('security.enter_key')), copyable(secret, t('security.copy_key'))),
  field('code', t('common.code'), { required: true, autofocus: true, inputmode: 'numeric', autocomplete: 'one-time-code', hint: t('security.code_hint') }));

  formDialog({ title: t('security.totp_on_title'), submit: t('common.continue'),
    save: async (values) => ({ ...await api.post('/me/totp', { password: values.raw('password') }), password: values.raw('password') }), done: confirm },
  h('p', {}, t('two_steps.on_effect')),
  currentPassword('password'));
}

/** @param {() => unknown} done */
function turnOffTotp(done) {
  formDialog({
    title: t('common.totp_off_question'),
    submit: t('common.turn_off'),
    danger: true,
    save: (values) => api.post('/me/totp/remove', { password: values.raw('password') }),
    message: t('common.totp_is_off'),
    done,
  }, h('p', {}, t('two_steps.off_effect')), currentPassword('password'));
}

/** @param {() => unknown} changed */
function renewCodes(changed) {
  formDialog({
    title: t('two_steps.renew_title'),
    submit: t('two_steps.renew'),
    save: (values) => makeCodes(values.raw('password')),
    done(made) {
      showCodes(made);
      return changed();
    },
  }, h('p', {}, t('two_steps.renew_effect')), currentPassword('password'));
}

/** @param {User} user @param {() => unknown} done */
function switchRestriction(user, done) {
  const only = !user.app_passwords_only;
  formDialog({
    title: only ? t('two_steps.restrict_question') : t('two_steps.allow_question'),
    submit: only ? t('two_steps.restrict') : t('two_steps.allow'),
    save: (values) => api.post('/me/totp/restrict', { app_passwords_only: only, password: values.raw('password') }),
    done,
  },
  h('p', {}, only ? t('two_steps.restrict_effect') : t('two_steps.allow_effect')),
  only && notice('warn', t('two_steps.restrict_warning')),
  currentPassword('password'));
}

/** @param {User} user @param {() => unknown} changed */
export function twoStepSettings(user, changed) {
  const { totp, recovery_codes: count, app_passwords_only: only } = user;
  return [
    setting(row(t('common.totp'), totp ? badge('ok', t('common.on')) : badge('plain', t('common.off'))), t('security.totp_hint'),
      totp ? button(t('common.turn_off'), () => turnOffTotp(changed)) : button(t('common.turn_on'), () => turnOnTotp(changed))),
    totp && setting(row(t('two_steps.codes'), badge(count > FEW_CODES ? 'plain' : 'warn', t('two_steps.codes_left', { left: count }))),
      t('two_steps.codes_hint'), button(t('two_steps.renew'), () => renewCodes(changed))),
    (totp || only) && setting(t('common.mail_programs'), only ? t('two_steps.restricted') : t('two_steps.allowed'),
      button(only ? t('two_steps.allow') : t('two_steps.restrict'), () => switchRestriction(user, changed))),
  ];
}
