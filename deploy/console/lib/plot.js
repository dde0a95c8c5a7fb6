// A plot of values over time. The marks are SVG that stretches; all text is HTML, so it keeps its size.
import { fill, h, svg } from './dom.js';
import { clock } from './format.js';
import { t } from './texts.js';

/**
 * @typedef {object} Series
 * @property {string} name
 * @property {(number | null)[]} values one for each time; null leaves a gap
 * @property {string} total what the legend shows while no time is chosen
 * @property {'first' | 'second' | 'faint'} colour
 */

const HEIGHT = 100;

/** The smallest of 2, 4, 6, 8, 10, 20, 40 and so on that is not below `n`, so that its half is round too. @param {number} n */
function roundUp(n) {
  const power = 10 ** Math.floor(Math.log10(Math.max(n, 2)));
  return ([2, 4, 6, 8].find((step) => step * power >= n) ?? 10) * power;
}

/** Each series stands on the one before it. @param {Series[]} series @param {number} scale */
function bars(series, scale) {
  const base = series[0].values.map(() => HEIGHT);
  return series.map(({ values, colour }) => svg('path', {
    class: `plot-bars ${colour}`,
    d: values.map((value, i) => {
      if (!value) return '';
      const height = Math.max(value * scale, 1);
      base[i] -= height;
      return `M${i + 0.16} ${base[i]}h0.68v${height}h-0.68z`;
    }).join(''),
  }));
}

/** A value between two gaps becomes a short dash. @param {Series[]} series @param {number} scale */
function lines(series, scale) {
  return series.map(({ values, colour }) => svg('path', {
    class: `plot-line ${colour}`,
    d: values.map((value, i) => {
      if (value === null) return '';
      const y = HEIGHT - value * scale;
      return (values[i - 1] ?? null) === null ? `M${i + 0.2} ${y}h0.3` : `L${i + 0.5} ${y}`;
    }).join(''),
  }));
}

/**
 * The pointer chooses a time, and so does an invisible slider, for keyboards and screen readers.
 * @param {{name: string, kind: 'bars' | 'lines', times: number[], series: Series[], format: (value: number) => string}} options
 */
export function plot({ name, kind, times, series, format }) {
  const heights = times.map((_, i) => series.map(({ values }) => values[i] ?? 0))
    .map((column) => (kind === 'bars' ? column.reduce((a, b) => a + b) : Math.max(...column)));
  const top = roundUp(Math.max(...heights));
  const figures = series.map(({ total }) => h('dd', {}, total));
  const cursor = h('span', { class: 'plot-cursor', hidden: true });
  const last = times.length - 1;

  /** @param {number} i */
  const valuesAt = (i) => series.map(({ values }) => values[i]).map((value) => (value === null ? '–' : format(value)));
  /** @param {number} i */
  const inWords = (i) => `${clock(times[i])}: ${valuesAt(i).map((value, k) => `${series[k].name} ${value}`).join(', ')}`;

  /** @param {number | null} i */
  function choose(i) {
    cursor.hidden = i === null;
    (i === null ? series.map(({ total }) => total) : valuesAt(i)).forEach((value, k) => fill(figures[k], value));
    if (i === null) return;
    cursor.style.setProperty('--at', String((i + 0.5) / times.length));
    fill(cursor, h('span', {}, clock(times[i])));
    slider.setAttribute('aria-valuetext', inWords(i));
  }

  const slide = () => choose(slider.valueAsNumber);
  /** @type {HTMLInputElement} */
  const slider = h('input', {
    type: 'range', class: 'hidden', min: 0, max: last, value: last, 'aria-label': name, 'aria-valuetext': inWords(last),
    oninput: slide, onfocus: slide, onblur: () => choose(null),
  });
  /** @type {HTMLElement} */
  const area = h('div', {
    class: 'plot-area',
    onpointermove(event) {
      const { left, width } = area.getBoundingClientRect();
      choose(Math.max(0, Math.min(last, Math.floor((event.clientX - left) / width * times.length))));
    },
    onpointerleave: () => choose(null),
  }, svg('svg', { viewBox: `0 0 ${times.length} ${HEIGHT}`, preserveAspectRatio: 'none', 'aria-hidden': 'true' },
    svg('path', { class: 'plot-grid', d: [0, HEIGHT / 2, HEIGHT].map((y) => `M0 ${y}H${times.length}`).join('') }),
    (kind === 'bars' ? bars : lines)(series, HEIGHT / top)), cursor, slider);

  return h('div', { class: 'plot' },
    h('dl', { class: 'plot-legend' }, series.map((s, k) => h('div', { class: s.colour }, h('dt', {}, s.name), figures[k]))),
    h('div', { class: 'plot-y', 'aria-hidden': 'true' }, [format(top), format(top / 2), '0'].map((label) => h('span', {}, label))),
    area,
    h('div', { class: 'plot-x', 'aria-hidden': 'true' }, [clock(times[0]), clock(times[times.length >> 1]), t('time.now')].map((label) => h('span', {}, label))));
}
