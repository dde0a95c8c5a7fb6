import { api, path, withQuery } from '../lib/api.js';
import { h, text } from '../lib/dom.js';
import { fieldError } from '../lib/form.js';
import { me } from '../lib/session.js';
import { rich, t } from '../lib/texts.js';
import { muted } from '../lib/ui.js';

/** What the lists of users and aliases do with `?domain=` in the address. @param {import('../screens.js').View} view @param {string} href without it */
export function domainFilter(view, href) {
  const chosen = view.query.get('domain');
  const domain = chosen ?? (me.role === 'domain' ? me.scope : null);
  /** @param {string} address */
  const complete = (address) => (domain && !address.includes('@') ? `${address}@${domain}` : address);
  return {
    domain,
    query: { domain: chosen },
    control: chosen && muted(rich('domain_filter.only', { domain: text(chosen) }), ' ', h('a', { href }, t('common.show_all'))),
    /** @param {string} other an href */
    keep: (other) => withQuery(other, { domain: chosen }),
    /** @param {string} local */
    example: (local) => `${local}@${domain ?? 'example.org'}`,
    complete,
    /** @param {'users' | 'aliases'} kind @param {string} address as it was typed into the field of that name @param {object} body */
    create: (kind, address, body) => api.create(path`/${kind}/${complete(address)}`, body, 'address').catch((error) => {
      throw error.status === 404 ? fieldError('address', t('domain_filter.foreign')) : error;
    }),
  };
}
