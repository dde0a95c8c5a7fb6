import { withQuery } from '../lib/api.js';
import { h, text } from '../lib/dom.js';
import { me } from '../lib/session.js';
import { muted } from '../lib/ui.js';

/** What the lists of users and aliases do with `?domain=` in the address. @param {import('../screens.js').View} view @param {string} href without it */
export function domainFilter(view, href) {
  const chosen = view.query.get('domain');
  const domain = chosen ?? (me.role === 'domain' ? me.scope : null);
  return {
    domain,
    query: { domain: chosen },
    control: chosen && muted('Only ', text(chosen), '. ', h('a', { href }, 'Show all')),
    /** @param {string} other an href */
    keep: (other) => withQuery(other, { domain: chosen }),
    /** @param {string} local */
    example: (local) => `${local}@${domain ?? 'example.org'}`,
    /** @param {string} address */
    complete: (address) => (domain && !address.includes('@') ? `${address}@${domain}` : address),
  };
}
