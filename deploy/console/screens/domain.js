// One domain: its DNS records, signing keys and settings.
import { button, onThisScreen, toast } from '../lib/actions.js';
import { api, path, saver } from '../lib/api.js';
import { formDialog } from '../lib/dialog.js';
import { h, text } from '../lib/dom.js';
import { form, nameConfirmation, select, sizeField } from '../lib/form.js';
import { date } from '../lib/format.js';
import { icon } from '../lib/icons.js';
import { inUnicode } from '../lib/idn.js';
import { live } from '../lib/live.js';
import { may, myDomain } from '../lib/session.js';
import { table } from '../lib/table.js';
import { rich, t } from '../lib/texts.js';
import { badge, card, empty, muted, notice, page, row, setting, tabs } from '../lib/ui.js';
import { autoexpungeCard } from './autoexpunge.js';
import { dnsRecords } from './dns.js';
import { journalCard } from './journal.js';
import { limitsCards } from './limits.js';
import { routingButton } from './moved_domains.js';
import { phishingCard } from './phishing.js';
import { restrictionsCard } from './restrictions.js';

/** @typedef {import('./domains.js').DomainRow & {suspended: boolean, default_quota_bytes: number | null, dmarc: string,
 *   record_name?: string}} Domain */
/** @typedef {{selector: string, algorithm: string, state: string, sign_from: number, publish_until: number}} Key */

/** @type {Record<string, [import('../lib/ui.js').Tone, string, (key: Key) => string]>} */
const KEY_STATES = {
  pending: ['info', t('dkim.new'), () => t('dkim.new_hint')],
  signing: ['ok', t('dkim.signing'), (key) => t('dkim.since', { date: date(key.sign_from) })],
  retired: ['plain', t('dkim.retired'), (key) => t('dkim.retired_hint', { date: date(key.publish_until) })],
  expired: ['plain', t('common.expired'), () => t('dkim.expired_hint')],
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
      keys.length === 0 ? empty('key', t('dkim.none'), t('dkim.none_hint')) : table([
        { title: t('dkim.selector'), cell: (k) => h('code', {}, k.selector) },
        { title: t('dkim.algorithm'), cell: (k) => (k.algorithm === 'rsa' ? 'RSA' : 'Ed25519') },
        { title: t('common.state'), cell: (k) => badge(KEY_STATES[k.state][0], KEY_STATES[k.state][1]) },
        { title: t('dkim.note'), cell: (k) => muted(KEY_STATES[k.state][2](k)) },
      ], keys),
      may('tenant') && row(keys.some((k) => k.state === 'pending')
        ? button(t('dkim.activate'), run('activate', t('dkim.activated')), { kind: 'primary' })
        : button(t('dkim.rotate'), run('rotate', t('dkim.rotated')))),
    ];
  });
  return card({ title: t('dkim.title'), lead: t('dkim.lead') }, list);
}

/** @param {Domain} domain */
function settingsCard(domain) {
  const { default_quota_bytes, dmarc } = domain;
  const store = saver(path`/domains/${domain.domain}`, domain);
  /** @param {import('../lib/form.js').Values} values */
  async function save(values) {
    await store({ default_quota_bytes: values.bytes('default_quota_bytes'), dmarc: values.text('dmarc') });
    toast(t('domain.saved'));
  }
  return card({ title: t('domain.settings') }, form({ submit: t('domain.save'), save },
    sizeField('default_quota_bytes', t('domain.default_space'), default_quota_bytes),
    select('dmarc', t('domain.dmarc'), [['mark', t('domain.dmarc_mark')], ['quarantine', t('domain.dmarc_quarantine')], ['reject', t('domain.dmarc_reject')]],
      { value: dmarc, hint: t('domain.dmarc_hint') })));
}

/** @param {Domain} domain */
function removalCard({ domain }) {
  const confirmation = nameConfirmation(domain);
  /** @param {Domain} now */
  const remove = ({ users }) => formDialog({
    title: rich('common.remove_question', { name: text(domain) }), submit: t('domain.remove'), message: t('domain.removed'), danger: true,
    async save(values) {
      confirmation.check(values);
      await api.delete(path`/domains/${domain}`, { recursive: true });
    },
    done: () => location.replace('#/domains'),
  }, h('p', {}, users === null ? t('domain.remove_all_effect') : t('domain.remove_effect', { count: users })),
  domain === myDomain() && notice('warn', t('user.own_included')), confirmation.field);
  return card({}, setting(t('domain.removal'), t('domain.removal_hint'),
    button(t('common.remove'), () => api.get(path`/domains/${domain}`).then(onThisScreen(remove)), { kind: 'danger' })));
}

/** @param {Domain} domain @param {() => unknown} changed */
function pendingCard({ domain, record_name }, changed) {
  if (!record_name) {
    return card({ title: t('domain.set_aside'), lead: t('domain.set_aside_lead') });
  }
  const declare = () => formDialog({
    title: rich('domain.declare_question', { domain: text(domain) }), submit: t('domain.declare'), message: t('domain.proven'),
    save: () => api.patch(path`/domains/${domain}`, { pending: false }),
    done: changed,
  }, h('p', {}, t('domain.declare_effect')));
  return card({
    title: t('common.waiting_for_proof'), actions: may('provider') && button(t('domain.declare'), declare),
    lead: t('domain.pending_lead'),
  }, muted(rich('domain.pending_hint', { name: text(record_name) })));
}

/** @param {import('../screens.js').View} view */
export async function domainScreen({ params: [name, part], reload }) {
  /** @type {Domain} */
  const domain = await api.get(path`/domains/${name}`);
  const href = path`#/domains/${domain.domain}`;
  /** @type {[href: string, title: string, content: () => import('../lib/dom.js').Child][]} */
  const parts = [[href, t('domain.dns'), () => dnsRecords(domain.domain)], [`${href}/limits`, t('limits.title'), () => limitsCards(domain.domain)]];
  parts.push([`${href}/policies`, t('domain.policies'), () => [
    ...[autoexpungeCard, restrictionsCard, journalCard].map((make) => make(domain.domain)), phishingCard(domain.domain, domain.tenant)]]);
  const routing = () => may('provider') &&
    card({}, setting(t('moved.routing'), domain.follow_mx ? t('moved.follows') : t('moved.local'), routingButton(domain, reload)));
  if (may('tenant')) parts.push([`${href}/settings`, t('domain.settings'), () => [settingsCard(domain), keysCard(domain), routing(), removalCard(domain)]]);
  const [current, , content] = parts.find(([to]) => to === `${href}/${part}`) ?? parts[0];
  const written = inUnicode(domain.domain);
  return page({
    title: row(text(written !== domain.domain ? `${written} (${domain.domain})` : domain.domain), domain.suspended && badge('warn', t('common.suspended')),
      domain.pending && badge('warn', t('common.pending')), domain.follow_mx && badge('info', t('moved.follows'))),
    back: may('tenant') ? { href: '#/domains', label: t('nav.domains') } : undefined,
    lead: domain.alias_of && rich('common.alias_of', { domain: text(domain.alias_of) }),
    actions: [
      h('a', { class: 'button', href: path`#/users?domain=${domain.domain}` }, icon('users'),
        domain.users === null ? t('nav.users') : t('count.users', { count: domain.users })),
      h('a', { class: 'button', href: path`#/aliases?domain=${domain.domain}` }, icon('alias'),
        domain.aliases === null ? t('nav.aliases') : t('count.aliases', { count: domain.aliases })),
    ],
  },
  domain.pending && pendingCard(domain, reload),
  tabs(parts.map(([to, title]) => [to, title]), current), content());
}
