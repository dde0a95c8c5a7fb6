// Starts the console: signs in by a link or the session's cookie, or else shows the form.
import { showJob } from './jobs.js';
import { messageOf, toast } from './lib/actions.js';
import { api, ApiError, events } from './lib/api.js';
import { CLUSTER_BRAND, loadBrand, setTitle, startBrand } from './lib/brand.js';
import { fill } from './lib/dom.js';
import { said } from './lib/server_texts.js';
import { forgetLists } from './lib/list_state.js';
import { loadMe, me } from './lib/session.js';
import { t } from './lib/texts.js';
import { hasUnsaved, mayLeave } from './lib/unsaved.js';
import { showOutage } from './outage.js';
import { lostLink, showForgotten, showLink } from './recovery.js';
import { showShell, titleOf } from './shell.js';
import { showSignIn } from './sign_in.js';

const root = /** @type {HTMLElement} */ (document.getElementById('app'));
/** @type {(() => Promise<void>) | null} null while nobody is signed in */
let showScreen = null;
/** @type {{who: string, resume: () => void} | null} the screen with a form that was open when the session ended */
let interrupted = null;
/** Whether the user is being asked about leaving unsaved changes. */
let asking = false;
/** All tabs have one cookie, so each tells the others when it signs in or out. */
const otherTabs = new BroadcastChannel('session');

function who() {
  return JSON.stringify([me.role, me.scope, me.mailbox, me.read_only]);
}

function closeDialogs() {
  for (const dialog of document.querySelectorAll('dialog')) dialog.close();
}

/** @param {string} [why] @param {string} [address] */
function leave(why, address) {
  showScreen = null;
  closeDialogs();
  showSignIn(root, () => untilAnswered(signedIn), why, address);
}

/** Takes the screen and its dialog out of the page with what was typed, except passwords, and returns the function that puts them back. */
function putAside() {
  const [show, address, focused, frame, dialogs] = [showScreen, location.href, document.activeElement, [...root.children], document.querySelectorAll('dialog')];
  const open = [...dialogs].filter((dialog) => dialog.open);
  for (const input of document.querySelectorAll('input')) if (input.type === 'password') input.value = '';
  for (const dialog of dialogs) dialog.remove();
  return () => {
    showScreen = show;
    history.replaceState(null, '', address);
    setTitle(titleOf(frame[0]));
    fill(root, frame);
    for (const dialog of open) {
      dialog.removeAttribute('open');
      document.body.appendChild(dialog).showModal();
    }
    if (focused instanceof HTMLElement) focused.focus();
  };
}

function keepForm() {
  if (showScreen && document.querySelector('#app form, dialog[open] form')) interrupted = { who: who(), resume: putAside() };
}

/** @param {string} why */
function sessionEnded(why) {
  if (!showScreen) return;
  keepForm();
  leave(why);
}

/**
 * Runs a step that finds out who is signed in. An outage does not mean that nobody is, so the step is then repeated.
 * @param {() => Promise<void>} step @param {string} [why] the form is shown after 401
 */
async function untilAnswered(step, why) {
  const once = () => step().catch((error) => {
    if (!(error instanceof ApiError) || error.status === 0 || error.status === 429 || error.status >= 500) throw error;
    if (error.status !== 401) leave(messageOf(error));
    else if (why || !document.querySelector('.sign-in [type=password]')) leave(why);
  });
  await once().catch(() => {
    keepForm();
    showScreen = null;
    closeDialogs();
    showOutage(root, once);
  });
}

function signedOut() {
  forgetLists();
  history.replaceState(null, '', location.pathname);
  otherTabs.postMessage(null);
  leave();
}

async function enter() {
  await loadMe();
  await loadBrand(me.tenant ? '/me/brand' : CLUSTER_BRAND);
  const left = interrupted;
  interrupted = null;
  if (left?.who === who()) return left.resume();
  showScreen = showShell(root, signedOut);
  return showScreen();
}

function signedIn() {
  otherTabs.postMessage(null);
  return enter();
}

/** A screen must not stay that would act with somebody else's rights. */
async function followOtherTab() {
  if (showScreen) {
    const before = who();
    await loadMe();
    if (who() === before) return;
    closeDialogs();
    history.replaceState(null, '', location.pathname);
    toast(t('session.other_tab'), 'info');
  }
  await enter();
}

/** @param {string} secret */
async function redeem(secret) {
  // The secret must not stay in the address bar or the history.
  history.replaceState(null, '', location.pathname);
  await untilAnswered(async () => {
    await api.post('/login', { link: secret });
    await untilAnswered(signedIn);
  }, t('session.link_used'));
}

/** An invitation, a reset link or a confirmation. @param {string} secret */
async function openLink(secret) {
  history.replaceState(null, '', location.pathname + location.search);
  showScreen = null;
  await untilAnswered(() => showLink(root, secret, { signIn: leave, enter: follow }), t('recovery.link_ended'));
}

async function start() {
  const lost = lostLink();
  await untilAnswered(enter, lost);
  if (lost && showScreen) toast(lost, 'info');
}

async function follow() {
  closeDialogs();
  if (location.hash.startsWith('#link=')) await redeem(location.hash.slice('#link='.length));
  else if (location.hash.startsWith('#account=')) await openLink(location.hash.slice('#account='.length));
  else if (location.hash === '#forgot' && !showScreen) showForgotten(root);
  else if (showScreen) await showScreen();
  else await start();
}

/** While the question is open, further changes of the address wait for its answer. @param {HashChangeEvent} event */
async function addressChanged({ oldURL }) {
  if (asking) return undefined;
  if (hasUnsaved()) {
    asking = true;
    closeDialogs();
    const leaves = await mayLeave();
    asking = false;
    // After the button Back, replacing the entry would drop the previous screen from the history.
    if (!leaves) return history.pushState(null, '', oldURL);
  }
  return follow();
}

events.addEventListener('signed-out', (event) => sessionEnded(/** @type {CustomEvent} */ (event).detail));
otherTabs.addEventListener('message', () => untilAnswered(followOtherTab));
events.addEventListener('job', (event) => showJob(/** @type {CustomEvent} */ (event).detail));
// A dialog that made the request closes first.
events.addEventListener('warning', (event) => {
  const { words, coded } = /** @type {CustomEvent} */ (event).detail;
  setTimeout(() => toast(said(words, coded), 'warn'));
});
await startBrand();
addEventListener('hashchange', addressChanged);
addEventListener('beforeunload', (event) => { if (hasUnsaved()) event.preventDefault(); });
follow();
