// Makes any colour usable, by the contrast ratios of WCAG 2.

const [BLACK, WHITE] = [[0, 0, 0], [255, 255, 255]];
/** Of base.css, the backgrounds with the least contrast. */
const [LIGHT, DARK] = [[0xf3, 0xf0, 0xea], [0x2b, 0x2a, 0x30]];

/** @param {number[]} rgb */
function luminance(rgb) {
  const [r, g, b] = rgb.map((byte) => byte / 255).map((c) => (c <= 0.04045 ? c / 12.92 : ((c + 0.055) / 1.055) ** 2.4));
  return 0.2126 * r + 0.7152 * g + 0.0722 * b;
}

/** @param {number[]} a @param {number[]} b */
function contrast(a, b) {
  const ratio = (luminance(a) + 0.05) / (luminance(b) + 0.05);
  return Math.max(ratio, 1 / ratio);
}

/** @param {number[]} from @param {number[]} to @param {number} part */
const mix = (from, to, part) => from.map((c, i) => Math.round(c + (to[i] - c) * part));

/** The nearest shade that can be seen as a line. @param {number[]} rgb @param {number[]} background @param {number[]} towards */
function visibleOn(rgb, background, towards) {
  return Array.from({ length: 20 }, (_, i) => mix(rgb, towards, i / 20)).find((shade) => contrast(shade, background) >= 3) ?? towards;
}

/** The variables of style/brand.css. Black or white has at least 4.5 : 1 on every colour. @param {string} color "#rrggbb" @returns {[string, string][]} */
export function palette(color) {
  const rgb = [1, 3, 5].map((at) => parseInt(color.slice(at, at + 2), 16));
  const [ink, away] = contrast(rgb, WHITE) >= 4.5 ? [WHITE, BLACK] : [BLACK, WHITE];
  return Object.entries({ fill: rgb, ink, hover: mix(rgb, away, 0.15), light: visibleOn(rgb, LIGHT, BLACK), dark: visibleOn(rgb, DARK, WHITE) })
    .map(([name, shade]) => [`--brand-${name}`, `rgb(${shade.join(' ')})`]);
}
