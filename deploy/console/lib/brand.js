// The name, logo, colour and links that the console shows. The browser remembers the last ones, for the sign-in page and for outages.
import { api, BASE, path } from './api.js';
import { palette } from './color.js';
import { fill, h, text } from './dom.js';
import { icon } from './icons.js';
import { t } from './texts.js';

/** @typedef {{key: string} & Record<'name' | 'color' | 'help_url' | 'webmail_url' | 'logo_digest', string | null>} Brand */

const STORED = `brand ${BASE}`;
const WAIT_MS = 3000;
export const CLUSTER_BRAND = '/brands/default';

/** @type {Brand | null} null: it is not known, so no name is shown */
let brand = null;
let title = '';
let turn = 0;

const isProduct = () => brand !== null && !brand.name && !brand.logo_digest;
const name = () => (isProduct() ? 'Pillarbox' : brand?.name ?? '');
const ownLogo = () => brand?.logo_digest && BASE + path`v1/brands/${brand.key}/logos/${brand.logo_digest}`;
const logo = () => ownLogo() || BASE + (isProduct() ? 'logo.svg' : 'mail.svg');

/** @param {string | null | undefined} href @param {import('./icons.js').IconName} symbol @param {string} label */
const link = (href, symbol, label) => /^https?:\/\//i.test(href ?? '') && h('a', { href, target: '_blank', rel: 'noreferrer' }, icon(symbol), label);

/** By the classes of their elements. */
const PARTS = {
  brand: () => [
    h('img', { src: logo(), alt: '', class: ownLogo() && 'logo', height: 30, onerror: (event) => event.target.remove() }), text(name())],
  'brand-links': () => [link(brand?.webmail_url, 'mail', t('brand.webmail')), link(brand?.help_url, 'info', t('brand.help'))],
  'sign-in-picture': () => (isProduct() ? h('img', { src: `${BASE}pillarbox.svg`, alt: '', width: 320, height: 440 }) : icon('mail')),
};

/** An element that follows the brand. @param {keyof typeof PARTS} part */
export function brandPart(part) {
  return h('div', { class: part }, PARTS[part]());
}

/** Names the tab. @param {string} words */
export function setTitle(words) {
  title = words;
  document.title = [title, name()].filter(Boolean).join(' · ');
}

/** @param {Brand} next */
function show(next) {
  if (JSON.stringify(next) === JSON.stringify(brand)) return;
  brand = next;
  const root = document.documentElement;
  const color = brand.color ?? (isProduct() ? null : '#44546a');
  root.classList.toggle('branded', color !== null);
  for (const [variable, shade] of color ? palette(color) : []) root.style.setProperty(variable, shade);
  document.querySelector('link[rel=icon]')?.setAttribute('href', logo());
  for (const [part, children] of Object.entries(PARTS)) document.querySelectorAll(`.${part}`).forEach((element) => fill(element, children()));
  setTitle(title);
}

/** Shows the brand of a route. Without an answer the last one stays. @param {string} route @returns {Promise<void>} */
export async function loadBrand(route, remember = true) {
  const mine = ++turn;
  try {
    const answer = await api.get(route, {}, WAIT_MS);
    if (mine !== turn) return;
    show(answer);
    if (remember) localStorage.setItem(STORED, JSON.stringify(answer));
  } catch (/** @type {any} */ error) {
    if (mine === turn && error.status === 404 && route !== CLUSTER_BRAND) await loadBrand(CLUSTER_BRAND, remember);
  }
}

/** @returns {Brand | null} */
function remembered() {
  try {
    return JSON.parse(localStorage.getItem(STORED) ?? 'null');
  } catch {
    return null;
  }
}

/** Before anybody has signed in: the brand that the address names, or else the last one, or else the cluster's. */
export async function startBrand() {
  const last = remembered();
  const key = new URLSearchParams(location.search).get('brand') || last?.key;
  // Following another tenant's link must not leave its help and webmail links on the usual sign-in page.
  const loading = loadBrand(key ? path`/brands/${key}` : CLUSTER_BRAND, key === last?.key);
  if (last && last.key === key) show(last);
  else await loading;
}
