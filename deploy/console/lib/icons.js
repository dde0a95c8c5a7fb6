import { svg } from './dom.js';

/** @param {number} x @param {number} y @param {number} r */
const circle = (x, y, r) => `M${x - r} ${y}a${r} ${r} 0 1 0 ${2 * r} 0a${r} ${r} 0 1 0 ${-2 * r} 0`;
/** @param {number} x @param {number} y @param {number} w @param {number} h */
const box = (x, y, w, h) => `M${x + 2} ${y}h${w - 4}q2 0 2 2v${h - 4}q0 2-2 2h${4 - w}q-2 0-2-2v${4 - h}q0-2 2-2`;
const RING = circle(10, 10, 7.5);

// Strokes on a grid of 20 by 20.
const PATHS = {
  alias: 'M2.5 10h5c3 0 2-5 5.5-5h4M7.5 10c3 0 2 5 5.5 5h4M15 2.5 17.5 5 15 7.5M15 12.5l2.5 2.5-2.5 2.5',
  away: 'M17.5 2.5 2.5 8.5l6 3 3 6zM8.5 11.5l9-9',
  back: 'M12 4.5 6.5 10l5.5 5.5',
  bad: `${RING}M7.5 7.5l5 5M12.5 7.5l-5 5`,
  brand: 'M10 2.5c3 3.5 5.5 6.3 5.5 9.5a5.5 5.5 0 0 1-11 0c0-3.2 2.5-6 5.5-9.5M7.5 12.5q.3 2 2.3 2.3',
  check: 'm4 10.5 4 4 8-9',
  clock: `${RING}M10 6v4.3l2.8 1.7`,
  close: 'M5 5l10 10M15 5 5 15',
  cluster: `${box(3, 3, 14, 6)}${box(3, 11, 14, 6)}M6 6h.5M6 14h.5`,
  copy: `${box(7, 7, 10, 10)}M4.5 13Q3 12.5 3 11V5q0-2 2-2h6q1.5 0 2 1.5`,
  domain: `${RING}M2.5 10h15M10 2.5c-4.2 4-4.2 11 0 15 4.2-4 4.2-11 0-15`,
  download: 'M10 3v10M6 9l4 4 4-4M3.5 16.5h13',
  edit: 'M3.5 16.5l.8-3.8 9.2-9.2 3 3-9.2 9.2zM11.5 5.5l3 3',
  folder: 'M2.5 4.5h5l2 2.5h8v9h-15z',
  info: `${RING}M10 9.5V14M10 6.3v.2`,
  key: `${circle(6.5, 13.5, 3.5)}M9 11l7.5-7.5M13.5 6.5 16 9`,
  lock: `${box(4, 8.5, 12, 9)}M6.5 8.5V6a3.5 3.5 0 0 1 7 0v2.5`,
  mail: `${box(2.5, 4, 15, 12)}M3 6l7 5 7-5`,
  menu: 'M3 5.5h14M3 10h14M3 14.5h14',
  next: 'M8 4.5l5.5 5.5L8 15.5',
  ok: `${RING}M6.7 10.3l2.3 2.3 4.3-5`,
  plus: 'M10 4v12M4 10h12',
  queue: 'M2.5 11 5 4h10l2.5 7v5h-15zM2.5 11H7l1 2h4l1-2h4.5',
  refresh: 'M16.5 10a6.5 6.5 0 1 1-2.2-4.9L16.5 7M16.5 3v4h-4',
  restore: 'M3.5 10a6.5 6.5 0 1 0 2.2-4.9L3.5 7M3.5 3v4h4',
  rules: 'M3 4h14l-5.5 6.5V15l-3 2v-6.5z',
  search: `${circle(9, 9, 5.5)}M13 13l4 4`,
  shield: 'M10 2.5 3.5 5v5c0 3.8 2.7 6.3 6.5 7.5 3.8-1.2 6.5-3.7 6.5-7.5V5zM7.3 10l2 2 3.4-4',
  signOut: 'M8 3.5H4v13h4M8.5 10H17M13.5 6.5 17 10l-3.5 3.5',
  sort: 'M6.5 8 10 4.5 13.5 8M6.5 12l3.5 3.5 3.5-3.5',
  team: `${circle(10, 5, 2.5)}${circle(5, 14.5, 2.5)}${circle(15, 14.5, 2.5)}M8.8 7.3l-2.6 5M11.2 7.3l2.6 5M7.5 14.5h5`,
  tenant: 'M2.5 17h15M4.5 17V3h8v14M12.5 8H16v9M7.5 6.5h2M7.5 9.5h2M7.5 12.5h2',
  trash: 'M3.5 5.5h13M8 5.5V3h4v2.5M5 5.5 6 17h8l1-11.5M8.5 9v4.5M11.5 9v4.5',
  up: 'M10 16V4M5.5 8.5 10 4l4.5 4.5',
  upload: 'M10 13V3M6 7l4-4 4 4M3.5 16.5h13',
  users: `${circle(8, 6.5, 3)}M2.5 16.5c.3-6 10.7-6 11 0M13.5 3.8c2.7.8 2.7 4.6 0 5.4M15.5 12.5c1.2.8 1.9 2.2 2 4`,
  warn: 'M10 3 2.3 16.5h15.4zM10 8.2v3.6M10 14v.2',
};

/** @typedef {keyof typeof PATHS} IconName */

/** @param {IconName} name */
export function icon(name) {
  return svg('svg', { class: 'icon', viewBox: '0 0 20 20', 'aria-hidden': 'true' }, svg('path', { d: PATHS[name] }));
}
