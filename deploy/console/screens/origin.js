// Shows whether a rule is set for the user or domain on the screen, or is inherited.
import { text } from '../lib/dom.js';
import { rich, t } from '../lib/texts.js';
import { badge, muted } from '../lib/ui.js';

/** @param {string} shown the user or domain on the screen @param {string} setFor whose rule it is, or `*` for the whole service */
export function origin(shown, setFor) {
  if (setFor === shown) return badge('info', t('origin.own'));
  return muted(setFor === '*' ? t('origin.service') : rich('origin.inherited', { name: text(setFor) }));
}
