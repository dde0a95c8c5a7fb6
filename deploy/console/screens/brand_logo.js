// The field for a logo. It scales a picture down to what the server keeps.
import { button, messageOf } from '../lib/actions.js';
import { fill, h } from '../lib/dom.js';
import { field, fieldError } from '../lib/form.js';
import { t } from '../lib/texts.js';
import { notice, row } from '../lib/ui.js';

const BASE64_MAX = 80 * 1024;
const [WIDTH, HEIGHT] = [768, 192];

/** @param {Blob} file */
async function decode(file) {
  const start = String.fromCharCode(...new Uint8Array(await file.slice(0, 4).arrayBuffer()));
  const picture = (start === '\x89PNG' || start.startsWith('\xff\xd8\xff')) && await createImageBitmap(file).catch(() => null);
  if (!picture) throw fieldError('logo', t('brand.bad_logo'));
  return picture;
}

/** As a PNG file that is small enough. That also drops what a camera has noted in it. @param {ImageBitmap} picture */
function scaled(picture) {
  for (let scale = Math.min(1, WIDTH / picture.width, HEIGHT / picture.height); ; scale *= 0.8) {
    const [width, height] = [picture.width, picture.height].map((side) => Math.ceil(side * scale));
    const canvas = h('canvas', { class: 'logo', role: 'img', 'aria-label': t('brand.preview'), width, height });
    const context = /** @type {CanvasRenderingContext2D} */ (canvas.getContext('2d'));
    context.imageSmoothingQuality = 'high';
    context.drawImage(picture, 0, 0, width, height);
    const base64 = canvas.toDataURL('image/png').split(',')[1];
    if (base64.length <= BASE64_MAX) return { canvas, base64 };
  }
}

/** `value` gives the member for the API: undefined keeps the logo, and null removes it. @param {string | null} stored in base64 */
export async function logoField(stored) {
  const preview = h('div', { class: 'optional' });
  const chooser = field('logo', t('brand.logo'), { type: 'file', accept: 'image/png,image/jpeg', hint: t('brand.logo_hint'), onchange: () => show(input.files?.[0]) });
  const input = /** @type {HTMLInputElement} */ (chooser.querySelector('input'));
  const old = stored ? new Blob([Uint8Array.from(atob(stored), (c) => c.charCodeAt(0))]) : null;
  let removed = false;

  function remove() {
    removed = true;
    input.value = '';
    fill(preview);
    input.focus();
  }

  /** @param {Blob | null} [file] */
  async function show(file = removed ? null : old) {
    const shown = file && await decode(file).then((picture) => scaled(picture).canvas, (error) => notice('warn', messageOf(error)));
    fill(preview, shown && row(shown, button(t('brand.remove_logo'), remove, { icon: 'trash', kind: 'quiet' })));
  }

  async function value() {
    if (input.files?.[0]) return scaled(await decode(input.files[0])).base64;
    return removed ? null : undefined;
  }

  await show();
  return { fields: [chooser, preview], value };
}
