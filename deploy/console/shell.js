// The frame around the screens: navigation, who is signed in, and the screen that the address names.
import { button, onThisScreen } from './lib/actions.js';
import { api, ApiError } from './lib/api.js';
import { brandPart, setTitle } from './lib/brand.js';
import { fill, h, text } from './lib/dom.js';
import { icon } from './lib/icons.js';
import { forgetLists } from './lib/list_state.js';
import { failure, loading, refill } from './lib/live.js';
import { may, me, whyLocked } from './lib/session.js';
import { language, t } from './lib/texts.js';
import { card, empty, notice, page } from './lib/ui.js';
import { mayLeave } from './lib/unsaved.js';
import { visibleGroups } from './screens.js';
import { suspendedHint } from './screens/suspended.js';
import { tenantHoldNotice } from './screens/tenant_hold.js';

const ROLE_NAMES = { operator: t('role.operator'), provider: t('role.provider'), tenant: t('role.administrator'), domain: t('role.administrator'), user: t('role.user') };

export function translationNote() {
  return language !== 'en' && h('p', { class: 'translation muted' }, t('shell.translation'));
}

/** @param {Element} screen */
export function titleOf(screen) {
  return screen.querySelector('h1')?.textContent ?? '';
}

function notFound() {
  return page({ title: t('shell.not_found') }, card({}, empty('search', t('shell.not_found_title'),
    t('shell.not_found_why'), ' ', h('a', { href: '#/' }, t('shell.to_start')), '.')));
}

/** @param {string} name @param {import('./screens.js').View} view */
async function render(name, view) {
  const screen = visibleGroups().flatMap((group) => group.screens).find((s) => s.name === name);
  if (!screen) return notFound();
  const module = await import(`./screens/${screen.name}.js`).catch(() => null);
  // A browser remembers a failed import until the page is loaded again.
  if (!module) return page({ title: screen.title }, failure(t('shell.not_loaded'), () => location.reload()));
  try {
    return await module.default(view);
  } catch (error) {
    return error instanceof ApiError && error.status === 404 ? notFound() : page({ title: screen.title }, failure(error, view.reload));
  }
}

function parseAddress() {
  const [route, query] = location.hash.replace(/^#\/?/, '').split('?');
  try {
    const [name, ...params] = route.split('/').map(decodeURIComponent);
    return { name: name || visibleGroups()[0].screens[0].name, params, query: new URLSearchParams(query) };
  } catch {
    return { name: '', params: [], query: new URLSearchParams() };
  }
}

/** @param {() => void} signedOut */
function sidebar(signedOut) {
  /** @type {HTMLElement} */
  const toggle = h('button', { type: 'button', class: 'button quiet menu', onclick: () => open(!element.classList.contains('open')) }, icon('menu'), t('shell.menu'));
  const element = h('header', { class: 'sidebar', onkeydown: (event) => event.key === 'Escape' && open(false) },
    h('div', { class: 'sidebar-top' }, brandPart('brand'), toggle),
    h('nav', { 'aria-label': t('shell.screens'), onclick: () => open(false) }, visibleGroups().map(({ title, screens }) => h('div', {},
      h('p', { class: 'nav-title' }, title),
      h('ul', {}, screens.map((s) => h('li', {}, h('a', { href: `#/${s.name}`, onclick: forgetLists }, icon(s.icon), s.title))))))),
    brandPart('brand-links'),
    h('div', { class: 'whoami' },
      h('p', {}, text(me.mailbox ?? me.scope ?? t('shell.by_link'))),
      h('p', { class: 'muted' }, ROLE_NAMES[me.role]),
      button(t('common.sign_out'), async () => await mayLeave() && api.post('/logout').then(signedOut), { icon: 'signOut', kind: 'quiet', reads: true }),
      h('p', { class: 'version muted', title: t('shell.version') }, me.version),
      translationNote()));
  /** @param {boolean} is */
  function open(is) {
    element.classList.toggle('open', is);
    toggle.setAttribute('aria-expanded', String(is));
  }
  open(false);
  return element;
}

/** Fills `root`, and returns the function that shows the address's screen. @param {HTMLElement} root @param {() => void} signedOut */
export function showShell(root, signedOut) {
  const content = h('div', { tabindex: -1 });
  const main = h('main', { id: 'content', tabindex: -1 }, whyLocked() && notice('warn', whyLocked()), tenantHoldNotice(me.tenant_held),
    me.mailbox && may('domain') && suspendedHint(me.mailbox), content);
  const side = sidebar(signedOut);
  const skip = h('a', { class: 'skip', href: '#content', onclick(event) { event.preventDefault(); main.focus(); } }, t('shell.skip'));
  fill(root, h('div', { class: 'shell' }, skip, side, main));
  let turn = 0;

  /** Whether it was still wanted when it had loaded. */
  async function draw() {
    const mine = ++turn;
    const { name, params, query } = parseAddress();
    for (const link of side.querySelectorAll('a')) link.ariaCurrent = link.hash === `#/${name}` ? 'page' : null;
    const screen = await render(name, { params, query, reload: onThisScreen(draw) });
    if (mine !== turn || !content.isConnected) return false;
    refill(content, screen);
    setTitle(titleOf(content));
    return true;
  }

  return async () => {
    const first = turn === 0;
    fill(content, loading());
    if (!await draw() || first) return;
    scrollTo(0, 0);
    content.querySelector('h1')?.focus();
  };
}
