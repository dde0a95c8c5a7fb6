// Branding: of the cluster, of the caller's own tenant, or of the tenant in the address.
import { copyable, toast } from '../lib/actions.js';
import { api, BASE, path, saver } from '../lib/api.js';
import { CLUSTER_BRAND, loadBrand } from '../lib/brand.js';
import { h, text } from '../lib/dom.js';
import { field, fieldRow, form } from '../lib/form.js';
import { may } from '../lib/session.js';
import { rich, t } from '../lib/texts.js';
import { card, page } from '../lib/ui.js';
import { logoField } from './brand_logo.js';

/** A picker cannot be empty, so it stands beside a text. @param {string | null} value @param {string | null} inherited */
function colorField(value, inherited) {
  const element = field('color', t('brand.color'), { value, placeholder: inherited, hint: t('brand.color_hint'), oninput() {
    if (/^#[0-9a-f]{6}$/i.test(input.value)) picker.value = input.value;
  } });
  const input = /** @type {HTMLInputElement} */ (element.querySelector('input'));
  /** @type {HTMLInputElement} */
  const picker = h('input', { type: 'color', value: value ?? inherited ?? '#ffffff', 'aria-label': t('brand.pick_color'), oninput() { input.value = picker.value; } });
  element.querySelector('label')?.after(h('div', { class: 'color-choice' }, input, picker));
  return element;
}

/** @param {import('../screens.js').View} view */
export default async function ({ params: [tenant], reload }) {
  const route = tenant ? path`/tenants/${tenant}/brand` : '/brand';
  const ofCluster = !tenant && may('provider');
  const [own, inherited] = await Promise.all([api.get(route), ofCluster ? /** @type {any} */ ({}) : api.get(CLUSTER_BRAND)]);
  const store = saver(route, own);
  const logo = await logoField(own.logo);

  /** @param {import('../lib/form.js').Values} values */
  async function save(values) {
    const members = ['name', 'color', 'help_url', 'webmail_url'].map((name) => [name, values.text(name) || null]);
    await store({ ...Object.fromEntries(members), logo: await logo.value() });
    await loadBrand('/me/brand');
    await reload();
    toast(t('brand.saved'));
  }

  /** @param {string} name @param {string} label */
  const link = (name, label) => field(name, label, { inputmode: 'url', value: own[name], placeholder: inherited[name] ?? 'https://' });
  return page({
    title: tenant ? rich('brand.of_tenant', { name: text(tenant) }) : t('nav.brand'),
    lead: ofCluster ? t('brand.cluster_lead') : t('brand.tenant_lead'),
    back: tenant ? { href: path`#/tenants/${tenant}`, label: tenant } : undefined,
  },
  card({}, form({ submit: t('common.save'), save },
    fieldRow(field('name', t('common.name'), { value: own.name, placeholder: inherited.name, maxlength: 80, hint: t('brand.name_hint') }),
      colorField(own.color, inherited.color)),
    logo.fields,
    fieldRow(link('help_url', t('brand.help_url')), link('webmail_url', t('brand.webmail_url'))))),
  own.key && card({ title: t('brand.address'), lead: t('brand.address_hint') }, h('div', {}, copyable(`${BASE}?brand=${own.key}`, t('brand.copy_address')))));
}
