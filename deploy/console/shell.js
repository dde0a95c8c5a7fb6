// The frame around the screens: navigation, who is signed in, and the screen that the address names.
import { button, onThisScreen } from './lib/actions.js';
import { api, ApiError } from './lib/api.js';
import { fill, h, text } from './lib/dom.js';
import { icon } from './lib/icons.js';
import { failure, loading, refill } from './lib/live.js';
import { me, whyLocked } from './lib/session.js';
import { card, empty, notice, page } from './lib/ui.js';
import { visibleGroups } from './screens.js';

const ROLE_NAMES = { operator: 'Operator', provider: 'Provider', tenant: 'Administrator', domain: 'Administrator', user: 'User' };

export function brand() {
  return h('span', { class: 'brand' }, h('img', { src: 'logo.svg', alt: '', width: 30, height: 30 }), 'Pillarbox');
}

/** @param {Element} screen */
export function titleOf(screen) {
  return `${screen.querySelector('h1')?.textContent} · Pillarbox`;
}

function notFound() {
  return page({ title: 'Not found' }, card({}, empty('search', 'There is nothing at this address',
    'It may have been removed, or you may have no access to it. ', h('a', { href: '#/' }, 'Go to the start'), '.')));
}

/** @param {string} name @param {import('./screens.js').View} view */
async function render(name, view) {
  const screen = visibleGroups().flatMap((group) => group.screens).find((s) => s.name === name);
  if (!screen) return notFound();
  const module = await import(`./screens/${screen.name}.js`).catch(() => null);
  // A browser remembers a failed import until the page is loaded again.
  if (!module) return page({ title: screen.title }, failure('This screen could not be loaded. Check your connection.', () => location.reload()));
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
  const toggle = h('button', { type: 'button', class: 'button quiet menu', onclick: () => open(!element.classList.contains('open')) }, icon('menu'), 'Menu');
  const element = h('header', { class: 'sidebar', onkeydown: (event) => event.key === 'Escape' && open(false) },
    h('div', { class: 'sidebar-top' }, brand(), toggle),
    h('nav', { 'aria-label': 'Screens', onclick: () => open(false) }, visibleGroups().map(({ title, screens }) => h('div', {},
      h('p', { class: 'nav-title' }, title),
      h('ul', {}, screens.map((s) => h('li', {}, h('a', { href: `#/${s.name}` }, icon(s.icon), s.title))))))),
    h('div', { class: 'whoami' },
      h('p', {}, text(me.mailbox ?? me.scope ?? 'Signed in by a link')),
      h('p', { class: 'muted' }, ROLE_NAMES[me.role]),
      button('Sign out', () => api.post('/logout').then(signedOut), { icon: 'signOut', kind: 'quiet', reads: true }),
      h('p', { class: 'version muted', title: 'The version of Pillarbox' }, me.version)));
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
  const main = h('main', { id: 'content', tabindex: -1 }, whyLocked() && notice('warn', whyLocked()), content);
  const side = sidebar(signedOut);
  const skip = h('a', { class: 'skip', href: '#content', onclick(event) { event.preventDefault(); main.focus(); } }, 'Skip to the content');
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
    document.title = titleOf(content);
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
