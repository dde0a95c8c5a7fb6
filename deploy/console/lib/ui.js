// The parts of which screens are made.
import { h, newId } from './dom.js';
import { bytes, dateTime, relative } from './format.js';
import { icon } from './icons.js';
import { listAddress } from './list_state.js';
import { t } from './texts.js';

/** @typedef {import('./dom.js').Child} Child */
/** @typedef {import('./icons.js').IconName} IconName */
/** @typedef {'ok' | 'warn' | 'bad' | 'info' | 'plain'} Tone */

/** @param {{title: Child, lead?: Child, actions?: Child, back?: {href: string, label: string}}} options @param {...Child} children */
export function page({ title, lead, actions, back }, ...children) {
  return h('div', { class: 'page' },
    h('div', { class: 'page-head' },
      h('div', {},
        back && h('a', { class: 'back', href: listAddress(back.href) }, icon('back'), back.label),
        h('h1', { tabindex: -1 }, title),
        lead && h('p', { class: 'lead' }, lead)),
      actions && row(actions)),
    ...children);
}

/** @param {{title?: Child, lead?: Child, actions?: Child}} options @param {...Child} children */
export function card({ title, lead, actions }, ...children) {
  const id = title ? newId() : null;
  return h('section', { class: 'card', 'aria-labelledby': id },
    title && h('div', { class: 'card-head' }, h('div', {}, h('h2', { id }, title), lead && muted(lead)), actions && row(actions)),
    ...children);
}

/** Cards side by side where there is room. @param {...Child} children */
export const columns = (...children) => h('div', { class: 'columns' }, ...children);

/** Buttons or badges in a line that wraps. @param {...Child} children */
export const row = (...children) => h('span', { class: 'row' }, ...children);

/** @param {...Child} children */
export const stack = (...children) => h('div', { class: 'stack' }, ...children);

/** @param {...Child} children */
export const muted = (...children) => h('p', { class: 'muted' }, ...children);

/** @param {Tone} tone @param {Child} label */
export function badge(tone, label) {
  return h('span', { class: `badge ${tone}` }, label);
}

/** @param {Exclude<Tone, 'plain'>} tone @param {...Child} children */
export function notice(tone, ...children) {
  return h('div', { class: `notice ${tone}`, role: tone === 'bad' && 'alert' }, icon(tone), h('div', {}, ...children));
}

/** What stands in the place of a list without rows. @param {IconName} name @param {Child} title @param {...Child} children */
export function empty(name, title, ...children) {
  return h('div', { class: 'empty' }, icon(name), h('p', { class: 'empty-title' }, title), h('div', { class: 'muted' }, ...children));
}

/** @param {([Child, Child] | false)[]} pairs of a name and its value */
export function facts(pairs) {
  return h('dl', { class: 'facts' }, pairs.map((pair) => pair && h('div', {}, h('dt', {}, pair[0]), h('dd', {}, pair[1]))));
}

/** A line with a name, its state or explanation, and the button that changes it. @param {Child} name @param {Child} state @param {Child} action */
export function setting(name, state, action) {
  return h('div', { class: 'setting' }, h('div', {}, h('p', {}, h('strong', {}, name)), h('div', { class: 'muted' }, state)), action);
}

/** Large figures in a row. @param {{label: string, value: Child, note?: Child}[]} figures */
export function stats(figures) {
  return h('dl', { class: 'stats' }, figures.map(({ label, value, note }) =>
    h('div', {}, h('dt', {}, label), h('dd', { class: 'figure' }, value), note && h('dd', { class: 'muted' }, note))));
}

/** For `stats`: the first number stands out from the words around it. @param {string} words */
export function figureIn(words) {
  const [, before, figure, after] = /^(\D*)(\S*)(.*)$/s.exec(words) ?? [];
  return [before && h('span', { class: 'muted' }, before), figure, h('span', { class: 'muted' }, after)];
}

/**
 * A bar. Put its numbers beside it as text, since screen readers skip it.
 * @param {number} used @param {number} total @param {Tone} [fixed] a tone for bars that may be full without a warning
 */
export function meter(used, total, fixed) {
  const part = total > 0 ? Math.min(used / total, 1) : 0;
  const tone = fixed || (part >= 1 && 'bad') || (part >= 0.9 && 'warn') || '';
  return h('span', { class: `meter ${tone}`, 'aria-hidden': 'true' }, used > 0 && total > 0 && h('span', { '--part': part }));
}

/** "3 of 10" above a bar. @param {number} used @param {number} limit 0 for none @param {(n: number) => string} [format] @param {Tone} [fixed] */
export function usage(used, limit, format = bytes, fixed) {
  return h('span', { class: 'usage', 'data-amount': used },
    h('span', {}, format(used), limit > 0 && h('span', { class: 'muted' }, ' ', t('common.of_limit', { limit: format(limit) }))),
    limit > 0 && meter(used, limit, fixed));
}

/** "5 minutes ago", with the exact time as its title. @param {number} time in Unix seconds */
export function when(time) {
  return h('time', { datetime: new Date(time * 1000).toISOString(), title: dateTime(time) }, relative(time));
}

/** Links to the parts of a screen. @param {[href: string, label: string][]} links @param {string} current an href */
export function tabs(links, current) {
  return h('nav', { class: 'tabs', 'aria-label': t('ui.tabs') },
    links.map(([href, label]) => h('a', { href, 'aria-current': href === current && 'page' }, label)));
}
