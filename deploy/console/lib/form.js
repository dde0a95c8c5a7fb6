// Forms. A field has the name of the API's member, so that the server's error appears at the field that it is about.
import { errorText, toast, whileBusy } from './actions.js';
import { ApiError } from './api.js';
import { fill, h, newId, text } from './dom.js';
import { GIB, number } from './format.js';
import { inUnicode } from './idn.js';
import { labelOf } from './label.js';
import { whyLocked } from './session.js';
import { locale, rich, t } from './texts.js';
import { badge, notice, row } from './ui.js';

/** @typedef {import('./dom.js').Child} Child */
/** @typedef {import('./dom.js').Attributes} Attributes */
/** @typedef {Attributes & {hint?: string}} FieldOptions attributes of the control, and a line below it */

const SIZE_GIB_MAX = 2 ** 22;
const [LIST_ROWS_MIN, LIST_ROWS_MAX] = [3, 12];
/** @type {WeakMap<object, Map<string, string>>} For each control of addresses, the stored spelling of those that it was filled with. */
const storedSpellings = new WeakMap();

/** Of "Name <address>" or "mailto:address", as mail programs copy them, the address. @param {string} entry */
const unwrapped = (entry) => entry.trim().replace(/^[^<>]*<([^<>]+)>$/, '$1').replace(/^mailto:/i, '');

/** Entries between line ends, commas or semicolons. @param {string} typed */
const entriesOf = (typed) => (typed.match(/(?:"[^"\n]*"|[^\n,;])+/g) ?? []).map(unwrapped).filter(Boolean);

/** @param {HTMLDivElement} element a field @param {string[]} addresses */
function withSpellings(element, addresses) {
  storedSpellings.set(element.querySelector('input, textarea') ?? element, new Map(addresses.map((address) => [inUnicode(address), address])));
  return element;
}

/** @param {Child} label @param {HTMLElement} control @param {string | undefined} hint */
function labelled(label, control, hint) {
  control.id = newId();
  control.setAttribute('aria-describedby', `${control.id}-notes`);
  return h('div', { class: 'field' }, h('label', { for: control.id }, label), control,
    h('div', { id: `${control.id}-notes`, class: 'field-notes' }, h('p', { class: 'field-error', role: 'alert' }), hint && h('p', { class: 'muted' }, hint)));
}

/** @param {string} name @param {Child} label @param {FieldOptions} [options] */
export function field(name, label, { hint, ...attributes } = {}) {
  return labelled(label, h('input', { name, type: 'text', autocomplete: 'off', autocapitalize: 'none', spellcheck: 'false', ...attributes }), hint);
}

/** For an address. Browsers refuse internationalised ones under the type `email`. @type {typeof field} */
export function addressField(name, label, { value, ...options } = {}) {
  const address = String(value ?? '');
  return withSpellings(field(name, label, { inputmode: 'email', required: true, value: inUnicode(address), ...options }), [address]);
}

/** For a size, of which `Values.bytes` gives the bytes. @param {string} name @param {string} label @param {number | null} size @param {FieldOptions} [options] */
export function sizeField(name, label, size, options) {
  // The type `number` would take its decimal sign from the browser's menus, not from the page.
  const value = size ? (size / GIB).toLocaleString(locale, { useGrouping: false, maximumSignificantDigits: 21 }) : '';
  return field(name, t('form.in_gib', { label }), { inputmode: 'decimal', value, placeholder: t('common.no_limit'), hint: t('form.size_hint'), ...options });
}

/** @param {string} name @param {Child} label @param {string} value @param {FieldOptions} [options] */
export function textArea(name, label, value, { hint, ...attributes } = {}) {
  return labelled(label, h('textarea', { name, rows: 3, dir: 'auto', ...attributes }, value), hint);
}

/**
 * For addresses or domains, of which `Values.list` gives the entries. It grows with them, and counts them.
 * @param {string} name @param {Child} label @param {string[]} entries @param {FieldOptions} [options]
 */
export function listField(name, label, entries, { hint, ...attributes } = {}) {
  const count = h('p', { class: 'muted' });
  const box = h('textarea', { name, dir: 'ltr', spellcheck: 'false', autocapitalize: 'none', oninput: update, ...attributes }, entries.map(inUnicode).join('\n'));
  function update() {
    const n = entriesOf(box.value).length;
    box.rows = Math.min(Math.max(box.value.split('\n').length + 1, n + 1, LIST_ROWS_MIN), LIST_ROWS_MAX);
    fill(count, n > LIST_ROWS_MIN && t('form.entries', { count: n }));
  }
  update();
  const element = labelled(label, box, hint);
  element.lastElementChild?.append(count);
  return withSpellings(element, entries);
}

/** @param {string} name @param {Child} label @param {[value: string, label: string][]} choices @param {FieldOptions} [options] */
export function select(name, label, choices, { hint, value, ...attributes } = {}) {
  return labelled(label, h('select', { name, ...attributes }, choices.map(([v, words]) => h('option', { value: v, selected: v === value }, words))), hint);
}

/** @param {string} name @param {Child} label @param {boolean} checked @param {string} [hint] */
export function checkbox(name, label, checked, hint) {
  const element = labelled(label, h('input', { name, type: 'checkbox', checked }), hint);
  element.classList.add('checkbox');
  return element;
}

/** @param {string} name */
export const currentPassword = (name) => field(name, t('security.current_password'), { type: 'password', required: true, autocomplete: 'current-password' });

/** For a password that an administrator hands on. It begins with a random one, of 80 bits. */
export function newPasswordField() {
  const letters = [...crypto.getRandomValues(new Uint8Array(16))].map((byte) => 'abcdefghijkmnpqrstuvwxyz23456789'[byte % 32]).join('');
  const value = letters.replace(/.{4}(?=.)/g, '$&-');
  return field('password', t('common.password'), { class: 'mono', value, required: true, minlength: 8, hint: t('form.password_hint') });
}

export function expiryField() {
  return select('expires', t('common.expires'), [['', t('common.never')], ['30d', t('form.in_30_days')], ['90d', t('form.in_90_days')], ['365d', t('form.in_a_year')]]);
}

/** Makes the user type a name before something large is destroyed. @param {string} name */
export function nameConfirmation(name) {
  return {
    field: field('confirmation', rich('form.confirm', { name: h('strong', {}, text(name)) }), { required: true }),
    /** @param {Values} values */
    check(values) {
      if (![name, inUnicode(name)].includes(values.text('confirmation'))) throw fieldError('confirmation', t('form.other_name'));
    },
  };
}

/** Fields side by side where there is room. @param {...Child} fields */
export const fieldRow = (...fields) => h('div', { class: 'field-row' }, ...fields);

/** What was entered into a form. */
export class Values {
  /** @param {HTMLFormElement} element */
  constructor(element) {
    this.data = new FormData(element);
    this.controls = element.elements;
  }

  /** Undefined unless it is a field of addresses. @param {string} name */
  #spellings(name) { return storedSpellings.get(this.controls.namedItem(name) ?? this); }

  /** As it was typed, for passwords and messages. @param {string} name */
  raw(name) { return String(this.data.get(name) ?? ''); }

  /** Of an `addressField` it is the bare address. @param {string} name */
  text(name) {
    const spellings = this.#spellings(name);
    if (!spellings) return this.raw(name).trim();
    const address = unwrapped(this.raw(name));
    return spellings.get(address) ?? address;
  }

  /** @param {string} name */
  flag(name) { return this.data.has(name); }

  /** 0 if it is empty. @param {string} name */
  number(name) { return Number(this.text(name)); }

  /** Of a `sizeField`. @param {string} name */
  bytes(name) {
    const typed = this.text(name);
    const size = Number(typed.replace(',', '.'));
    // Both signs are taken as decimal, except where the reader may have meant thousands.
    const ambiguous = /[.,]\d{3}$/.test(typed) && !typed.includes(number(1.5, 1)[1]);
    if (ambiguous || !(size >= 0 && size <= SIZE_GIB_MAX)) throw fieldError(name, t('form.bad_size', { example: number(2.5, 1), most: SIZE_GIB_MAX }));
    return Math.ceil(size * GIB);
  }

  /** @param {string} name */
  list(name) {
    const spellings = this.#spellings(name);
    return entriesOf(this.raw(name)).map((entry) => spellings?.get(entry) ?? entry);
  }

  /** A name as the server takes it. @param {string} name */
  label(name) {
    const label = labelOf(this.text(name));
    if (!label) throw fieldError(name, t('form.bad_label'));
    return label;
  }
}

/** An error to throw from `save`, which is shown at that field. @param {string} name @param {string} detail */
export function fieldError(name, detail) {
  return new ApiError(422, { field: name, detail });
}

/** @param {HTMLFormElement} element @param {HTMLElement} general @param {unknown} error */
function showError(element, general, error) {
  const control = error instanceof ApiError && element.elements.namedItem(error.field);
  const place = control instanceof HTMLElement && control.closest('.field')?.querySelector('.field-error');
  if (place) {
    fill(place, errorText(error));
    control.setAttribute('aria-invalid', 'true');
    control.focus();
  } else {
    fill(general, notice('bad', errorText(error)));
  }
}

/**
 * @typedef {object} FormOptions
 * @property {string} submit the button's label
 * @property {(values: Values) => unknown} save what it throws is shown in the form
 * @property {boolean} [danger]
 * @property {boolean} [reads] as for `button`
 * @property {Child} [buttons] more of them
 */

/** @param {FormOptions} options @param {...Child} fields */
export function form({ submit, save, danger, reads, buttons }, ...fields) {
  const locked = reads ? '' : whyLocked();
  const general = h('div', { class: 'form-error' });
  const submitter = h('button', {
    class: `button primary ${danger ? 'danger' : ''}`, 'aria-disabled': locked !== '' && 'true', title: locked || null, formnovalidate: locked !== '',
  }, submit);
  const element = h('form', { class: 'form' }, ...fields, general, row(submitter, buttons, h('span', { class: 'unsaved-note' }, badge('warn', t('form.unsaved')))));
  const entered = () => JSON.stringify([...new FormData(element)]);
  let saved = entered();
  const mark = () => element.classList.toggle('unsaved', !reads && !locked && entered() !== saved);
  async function store() {
    const sent = entered();
    await save(new Values(element));
    saved = sent;
    mark();
  }
  element.addEventListener('input', mark);
  element.addEventListener('submit', (event) => {
    event.preventDefault();
    if (locked) return toast(locked, 'info');
    for (const place of element.querySelectorAll('.field-error, .form-error')) fill(place);
    for (const control of element.querySelectorAll('[aria-invalid]')) control.removeAttribute('aria-invalid');
    return whileBusy(submitter, store).catch((error) => showError(element, general, error));
  });
  return element;
}
