// Starts the console: signs in by a link or the session's cookie, or else shows the form.
import { showJob } from './jobs.js';
import { messageOf, toast } from './lib/actions.js';
import { api, ApiError, events } from './lib/api.js';
import { text } from './lib/dom.js';
import { loadMe } from './lib/session.js';
import { showShell } from './shell.js';
import { showSignIn } from './sign_in.js';

const root = /** @type {HTMLElement} */ (document.getElementById('app'));
/** @type {(() => Promise<void>) | null} null while nobody is signed in */
let showScreen = null;

function closeDialogs() {
  for (const dialog of document.querySelectorAll('dialog')) dialog.close();
}

/** @param {string} [why] */
function leave(why) {
  showScreen = null;
  closeDialogs();
  showSignIn(root, enter, why);
}

async function enter() {
  await loadMe();
  showScreen = showShell(root, () => {
    history.replaceState(null, '', location.pathname);
    leave();
  });
  await showScreen();
}

/** @param {string} secret */
async function redeem(secret) {
  // The secret must not stay in the address bar or the history.
  history.replaceState(null, '', location.pathname);
  try {
    await api.post('/login', { link: secret });
    await enter();
  } catch (error) {
    leave(error instanceof ApiError && error.status === 401 ? 'This link was used already, or has expired. Get a new one, or sign in here.' : messageOf(error));
  }
}

async function follow() {
  closeDialogs();
  if (location.hash.startsWith('#link=')) await redeem(location.hash.slice('#link='.length));
  else if (showScreen) await showScreen();
  else await enter().catch((error) => leave(error.status === 401 ? '' : messageOf(error)));
}

events.addEventListener('signed-out', (event) => showScreen && leave(/** @type {CustomEvent} */ (event).detail));
events.addEventListener('job', (event) => showJob(/** @type {CustomEvent} */ (event).detail));
// A dialog that made the request closes first.
events.addEventListener('warning', (event) => setTimeout(() => toast(text(/** @type {CustomEvent} */ (event).detail), 'warn')));
addEventListener('hashchange', follow);
follow();
