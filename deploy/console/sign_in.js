import { api, ApiError } from './lib/api.js';
import { fill, h } from './lib/dom.js';
import { addressField, field, form } from './lib/form.js';
import { muted, notice } from './lib/ui.js';
import { brand } from './shell.js';

/** The frame of a page without the shell. @param {...import('./lib/dom.js').Child} children */
export function plainPage(...children) {
  return h('main', { class: 'sign-in' },
    h('div', { class: 'sign-in-form' }, brand(), ...children),
    h('div', { class: 'sign-in-picture' }, h('img', { src: 'pillarbox.svg', alt: '', width: 320, height: 440 })));
}

/** @param {HTMLElement} root @param {() => Promise<void>} signedIn @param {string} [why] the form is shown */
export function showSignIn(root, signedIn, why) {
  const second = h('div', { class: 'optional' });

  /** @param {import('./lib/form.js').Values} values */
  async function save(values) {
    const code = values.text('code').replaceAll(' ', '') || undefined;
    try {
      await api.post('/login', { address: values.text('address'), password: values.raw('password'), code });
    } catch (error) {
      if (!(error instanceof ApiError) || error.code !== 'totp_required') throw error;
      fill(second, field('code', 'Code', {
        required: true, inputmode: 'numeric', autocomplete: 'one-time-code', hint: 'Enter the six digits that your authenticator app shows.',
      }));
      second.querySelector('input')?.focus();
      return;
    }
    await signedIn();
  }

  document.title = 'Sign in · Pillarbox';
  fill(root, plainPage(
    h('div', {}, h('h1', {}, 'Sign in'), muted('Use the address and password of your mailbox.')),
    why && notice('info', why),
    form({ submit: 'Sign in', save, reads: true },
      addressField('address', 'Address', { autocomplete: 'username', oninput: () => fill(second) }),
      field('password', 'Password', { type: 'password', required: true, autocomplete: 'current-password' }),
      second)));
  root.querySelector('input')?.focus();
}
