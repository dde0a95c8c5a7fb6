import { api, ApiError } from './lib/api.js';
import { brandPart, setTitle } from './lib/brand.js';
import { fill, h } from './lib/dom.js';
import { addressField, field, form } from './lib/form.js';
import { t } from './lib/texts.js';
import { muted, notice } from './lib/ui.js';
import { translationNote } from './shell.js';

/** The frame of a page without the shell. @param {...import('./lib/dom.js').Child} children */
export function plainPage(...children) {
  return h('main', { class: 'sign-in' },
    h('div', { class: 'sign-in-form' }, brandPart('brand'), ...children, brandPart('brand-links'), translationNote()),
    brandPart('sign-in-picture'));
}

/** @param {HTMLElement} root @param {() => Promise<void>} signedIn @param {string} [why] the form is shown @param {string} [address] */
export function showSignIn(root, signedIn, why, address) {
  const second = h('div', { class: 'optional' });

  /** @param {import('./lib/form.js').Values} values */
  async function save(values) {
    const code = values.text('code').replaceAll(' ', '') || undefined;
    try {
      await api.post('/login', { address: values.text('address'), password: values.raw('password'), code });
    } catch (error) {
      if (!(error instanceof ApiError) || error.code !== 'totp_required') throw error;
      fill(second, field('code', t('common.code'), {
        required: true, autocomplete: 'one-time-code', hint: t('sign_in.code_hint'),
      }));
      second.querySelector('input')?.focus();
      return;
    }
    await signedIn();
  }

  setTitle(t('sign_in.title'));
  fill(root, plainPage(
    h('div', {}, h('h1', {}, t('sign_in.title')), muted(t('sign_in.lead'))),
    why && notice('info', why),
    form({ submit: t('sign_in.title'), save, reads: true },
      addressField('address', t('common.address'), { autocomplete: 'username', value: address, oninput: () => fill(second) }),
      field('password', t('common.password'), { type: 'password', required: true, autocomplete: 'current-password' }),
      second),
    h('p', {}, h('a', { href: '#forgot' }, t('recovery.forgot')))));
  root.querySelectorAll('input')[address ? 1 : 0].focus();
}
