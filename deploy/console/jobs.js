// The progress of requests that the server has made a job of.
import { toastPlace } from './lib/actions.js';
import { h } from './lib/dom.js';
import { number } from './lib/format.js';
import { icon } from './lib/icons.js';
import { language, t } from './lib/texts.js';

/** @typedef {{id: string, state: string, progress?: {done: number, total: number, what: string | null} | null}} Job */

/** @type {Map<string, ReturnType<typeof jobToast>>} */
const shown = new Map();

function jobToast() {
  // Screen readers get the figures from the bar. As text they would be read out at each change.
  const figures = h('span', { 'aria-hidden': 'true' });
  const bar = h('progress', { 'aria-label': t('jobs.progress') });
  return { figures, bar, element: h('div', { class: 'toast info' }, icon('clock'), h('div', {}, h('p', {}, t('jobs.working'), ' ', figures), bar)) };
}

/** @param {Job} job */
export function showJob({ id, state, progress }) {
  const toast = shown.get(id) ?? jobToast();
  if (state !== 'running') {
    toast.element.remove();
    shown.delete(id);
    return;
  }
  shown.set(id, toast);
  if (progress?.total) {
    Object.assign(toast.bar, { max: progress.total, value: progress.done });
    const what = language !== 'en' ? '' : progress.what; // an English noun
    toast.figures.textContent = t('jobs.figures', { done: number(progress.done), total: number(progress.total), what });
  }
  if (!toast.element.isConnected) toastPlace().append(toast.element);
}
