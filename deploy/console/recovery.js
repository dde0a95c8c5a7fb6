// The pages for people who cannot sign in: asking for a link, and what a link leads to.
import { button } from './lib/actions.js';
import { api } from './lib/api.js';
import { setTitle } from './lib/brand.js';
import { fill, h, text } from './lib/dom.js';
import { addressField, field, fieldError, form } from './lib/form.js';
import { language, rich, t } from './lib/texts.js';
import { muted, row } from './lib/ui.js';
import { plainPage } from './sign_in.js';

/** @typedef {import('./lib/dom.js').Child} Child */

/** The state of the history's entry while a link's page is open. The secret itself is stored nowhere. */
const LINK_OPEN = 'link-open';

/** What to say, once, if a reload has lost a link that was not used yet. */
export function lostLink() {
  if (history.state !== LINK_OPEN) return undefined;
  history.replaceState(null, '');
  return t('recovery.reloaded');
}

/** @param {HTMLElement} root @param {string} title @param {Child} lead @param {...Child} children */
function show(root, title, lead, ...children) {
  const heading = h('h1', { tabindex: -1 }, title);
  setTitle(title);
  fill(root, plainPage(h('div', {}, heading, muted(lead)), ...children));
  (/** @type {HTMLElement | null} */ (root.querySelector('input:not([readonly])')) ?? heading).focus();
}

/** @param {HTMLElement} root */
export function showForgotten(root) {
  const typed = /** @type {HTMLInputElement | null} */ (root.querySelector('.sign-in [name=address]'))?.value;
  const back = h('p', {}, h('a', { href: '#/' }, t('recovery.back')));
  /** @param {import('./lib/form.js').Values} values */
  async function save(values) {
    const address = values.text('address');
    await api.post('/recovery', { address, language }).catch((error) => {
      throw error.status === 409 ? new Error(t('recovery.not_offered')) : error;
    });
    show(root, t('recovery.asked_title'), rich('recovery.asked', { address: text(address) }), h('p', {}, t('recovery.nothing_came')), back);
  }
  show(root, t('recovery.forgot'), t('recovery.forgot_lead'),
    form({ submit: t('recovery.send'), save, reads: true }, addressField('address', t('recovery.mailbox'), { autocomplete: 'username', value: typed })), back);
}

/** @param {string} link @param {{user: string, totp: boolean}} about @param {() => unknown} done */
function passwordForm(link, { user, totp }, done) {
  const NEW = { type: 'password', required: true, autocomplete: 'new-password' };
  /** @param {import('./lib/form.js').Values} values */
  async function save(values) {
    if (values.raw('password') !== values.raw('again')) throw fieldError('again', t('security.other_password'));
    await api.post('/recovery/password', { link, password: values.raw('password'), code: values.text('code'), language });
    history.replaceState(null, '');
    done();
  }
  return form({ submit: t('recovery.set_password'), save, reads: true },
    addressField('address', t('common.address'), { autocomplete: 'username', value: user, readonly: true }),
    totp && field('code', t('common.code'), { required: true, autocomplete: 'one-time-code', hint: t('sign_in.code_hint') }),
    field('password', t('security.new_password'), { ...NEW, minlength: 8, hint: t('security.new_password_hint') }),
    field('again', t('security.again'), NEW));
}

/**
 * Only a button uses the link up, since mail scanners open links too.
 * @param {HTMLElement} root @param {string} link
 * @param {{signIn: (why: string, address: string) => void, enter: () => unknown}} next
 */
export async function showLink(root, link, next) {
  const about = await api.post('/recovery/check', { link });
  history.replaceState(LINK_OPEN, '');
  const names = () => ({ user: text(about.user), address: text(about.recovery_address) });
  async function save() {
    await api.post('/recovery/confirm', { link, language });
    history.replaceState(null, '');
    show(root, t('recovery.confirmed_title'), rich('recovery.confirm_lead', names()), row(button(t('common.continue'), next.enter, { kind: 'primary', reads: true })));
  }
  if (about.kind === 'confirmation') {
    show(root, t('recovery.confirm_title'), rich('recovery.confirm_lead', names()), form({ submit: t('recovery.confirm'), save, reads: true }));
  } else {
    show(root, t('recovery.choose_title'), about.kind === 'reset' ? t('recovery.reset_lead') : t('recovery.welcome'),
      passwordForm(link, about, () => next.signIn(t('recovery.password_set'), about.user)));
  }
}
