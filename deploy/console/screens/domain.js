// One domain: its DNS records, signing keys and settings.
import { button, onThisScreen, toast } from '../lib/actions.js';
import { api, path, saver } from '../lib/api.js';
import { formDialog } from '../lib/dialog.js';
import { h, text } from '../lib/dom.js';
import { form, nameConfirmation, select, sizeField } from '../lib/form.js';
import { count, date } from '../lib/format.js';
import { icon } from '../lib/icons.js';
import { live } from '../lib/live.js';
import { may } from '../lib/session.js';
import { table } from '../lib/table.js';
import { badge, card, empty, muted, page, row, setting, tabs } from '../lib/ui.js';
import { dnsRecords } from './dns.js';

/** @typedef {import('./domains.js').DomainRow & {suspended: boolean, default_quota_bytes: number | null, dmarc: string,
 *   record_name?: string}} Domain */
/** @typedef {{selector: string, algorithm: string, state: string, sign_from: number, publish_until: number}} Key */

/** @type {Record<string, [import('../lib/ui.js').Tone, string, (key: Key) => string]>} */
const KEY_STATES = {
  pending: ['info', 'New', () => 'Publish its DNS record, then start to use it.'],
  signing: ['ok', 'Signing', (key) => `Since ${date(key.sign_from)}.`],
  retired: ['plain', 'Retired', (key) => `Keep its DNS record until ${date(key.publish_until)}.`],
  expired: ['plain', 'Expired', () => 'Its DNS record can be removed.'],
};

/** @param {Domain} domain */
function keysCard({ domain }) {
  const route = path`/domains/${domain}/dkim`;
  /** @param {string} step @param {string} message */
  const run = (step, message) => async () => {
    await api.post(`${route}/${step}`);
    toast(message);
    await list.reload();
  };
  const list = live(async () => {
    /** @type {Key[]} */
    const keys = await api.all(route);
    return [
      keys.length === 0 ? empty('key', 'No keys', 'Mail from this domain is not signed.') : table([
        { title: 'Selector', cell: (k) => h('code', {}, k.selector) },
        { title: 'Algorithm', cell: (k) => (k.algorithm === 'rsa' ? 'RSA' : 'Ed25519') },
        { title: 'State', cell: (k) => badge(KEY_STATES[k.state][0], KEY_STATES[k.state][1]) },
        { title: 'Note', cell: (k) => muted(KEY_STATES[k.state][2](k)) },
      ], keys),
      may('tenant') && row(keys.some((k) => k.state === 'pending')
        ? button('Use the new keys', run('activate', 'The new keys sign from now on.'), { kind: 'primary' })
        : button('Make new keys', run('rotate', 'The keys are made. Now publish their DNS records.'))),
    ];
  });
  return card({ title: 'Signing keys (DKIM)', lead: 'Outgoing mail is signed, so that others can tell it from forgeries.' }, list);
}

/** @param {Domain} domain */
function settingsCard(domain) {
  const { default_quota_bytes, dmarc } = domain;
  const store = saver(path`/domains/${domain.domain}`, domain);
  /** @param {import('../lib/form.js').Values} values */
  async function save(values) {
    await store({ default_quota_bytes: values.bytes('default_quota_bytes'), dmarc: values.text('dmarc') });
    toast('The settings are saved.');
  }
  return card({ title: 'Settings' }, form({ submit: 'Save settings', save },
    sizeField('default_quota_bytes', 'Space of new users', default_quota_bytes),
    select('dmarc', 'Incoming mail with a forged sender', [['mark', 'Deliver it'], ['quarantine', 'Put it into Junk'], ['reject', 'Refuse it']],
      { value: dmarc, hint: 'For mail that fails DMARC. It is never treated more strictly than the sender’s domain asks.' })));
}

/** @param {Domain} domain */
function removalCard({ domain }) {
  const confirmation = nameConfirmation(domain);
  /** @param {Domain} now */
  const remove = ({ users }) => formDialog({
    title: ['Remove ', text(domain), '?'], submit: 'Remove domain', message: 'The domain is removed.', danger: true,
    async save(values) {
      confirmation.check(values);
      await api.delete(path`/domains/${domain}`, { recursive: true });
    },
    done: () => location.replace('#/domains'),
  }, h('p', {}, `This removes ${users === null ? 'its users' : count(users, 'user')} with their mail, and all its aliases and keys.`), confirmation.field);
  return card({}, setting('Remove the domain', 'With all its users, aliases and mail.',
    button('Remove', () => api.get(path`/domains/${domain}`).then(onThisScreen(remove)), { kind: 'danger' })));
}

/** @param {Domain} domain @param {() => unknown} changed */
function pendingCard({ domain, record_name }, changed) {
  if (!record_name) {
    return card({ title: 'Set aside', lead: 'Another customer has proven the domain that these users had. They keep their mail, and sign in with their new addresses.' });
  }
  const declare = () => formDialog({
    title: ['Declare ', text(domain), ' proven?'], submit: 'Declare proven', message: 'The domain is proven.',
    save: () => api.patch(path`/domains/${domain}`, { pending: false }),
    done: changed,
  }, h('p', {}, 'It then gets all mail that your other customers send to it. This cannot be undone.'));
  return card({
    title: 'Waiting for proof', actions: may('provider') && button('Declare proven', declare),
    lead: 'Until DNS proves that the domain is yours, its mail is not signed, and other customers’ mail goes where its MX records say.',
  }, muted('Publish the TXT record ', text(record_name), ' under “DNS records”. It is looked for automatically.'));
}

/** @param {import('../screens.js').View} view */
export async function domainScreen({ params: [name, part], reload }) {
  /** @type {Domain} */
  const domain = await api.get(path`/domains/${name}`);
  const href = path`#/domains/${domain.domain}`;
  const settings = part === 'settings';
  const rows = domain.domain.includes('xn--') ? await api.all('/domains', { search: domain.domain }) : [];
  const written = rows.find((d) => d.domain === domain.domain)?.other_spelling;
  return page({
    title: row(text(written ? `${written} (${domain.domain})` : domain.domain), domain.suspended && badge('warn', 'Suspended'),
      domain.pending && badge('warn', 'Pending')),
    back: may('tenant') ? { href: '#/domains', label: 'Domains' } : undefined,
    lead: domain.alias_of && ['Another name of ', text(domain.alias_of)],
    actions: [
      h('a', { class: 'button', href: path`#/users?domain=${domain.domain}` }, icon('users'), domain.users === null ? 'Users' : count(domain.users, 'user')),
      h('a', { class: 'button', href: path`#/aliases?domain=${domain.domain}` }, icon('alias'),
        domain.aliases === null ? 'Aliases' : count(domain.aliases, 'alias', 'aliases')),
    ],
  },
  domain.pending && pendingCard(domain, reload),
  may('tenant') && tabs([[href, 'DNS records'], [`${href}/settings`, 'Settings']], settings ? `${href}/settings` : href),
  settings && may('tenant') ? [settingsCard(domain), keysCard(domain), removalCard(domain)] : dnsRecords(domain.domain));
}
