// The journal of a user or a domain: the address that gets a copy of all its mail.
import { button } from '../lib/actions.js';
import { api, path } from '../lib/api.js';
import { formDialog } from '../lib/dialog.js';
import { text } from '../lib/dom.js';
import { checkbox, field } from '../lib/form.js';
import { number } from '../lib/format.js';
import { live } from '../lib/live.js';
import { may } from '../lib/session.js';
import { rich, t } from '../lib/texts.js';
import { card, facts, muted, notice } from '../lib/ui.js';

/**
 * @typedef {{to: string, junk: boolean, set_by: 'provider' | 'customer' | '', waiting: number, why: string, domain_to?: string,
 *   domain_set_by?: string}} Journal
 */

/** A customer does not learn the target of the provider's journal. @param {string | undefined} setBy */
const isHidden = (setBy) => setBy === 'provider' && !may('provider');

/** @param {string} to @param {string | undefined} setBy */
const target = (to, setBy) => (isHidden(setBy) ? t('journal.hidden') : text(to));

/** @param {string} route @param {Journal} journal @param {() => unknown} done */
function journalDialog(route, journal, done) {
  formDialog({
    title: t('journal.change'), submit: t('common.save'), message: t('journal.saved'), done,
    save(values) {
      const to = values.text('to');
      return to ? api.put(route, { to, junk: values.flag('junk') }) : api.delete(route);
    },
  }, field('to', t('journal.to'), { value: journal.to, hint: may('provider') ? t('journal.to_hint_provider') : t('journal.to_hint') }),
  checkbox('junk', t('journal.junk'), journal.junk || !journal.to));
}

/** @param {string} name of a user or a domain, as it is stored */
export function journalCard(name) {
  if (!may('tenant')) return null;
  const route = name.includes('@') ? path`/users/${name}/journal` : path`/domains/${name}/journal`;
  /** @type {import('../lib/live.js').Live} */
  const part = live(async () => {
    /** @type {Journal} */
    const journal = await api.get(route);
    const locked = isHidden(journal.set_by);
    return card({
      title: t('journal.title'), lead: t('journal.lead'),
      actions: !locked && button(t('journal.change'), () => journalDialog(route, journal, part.reload)),
    }, journal.to || journal.domain_to ? facts([
      Boolean(journal.to) && [t('journal.to'), target(journal.to, journal.set_by)],
      Boolean(journal.to) && [t('journal.waiting'), number(journal.waiting)],
      Boolean(journal.domain_to) && [t('journal.domain_to'), target(journal.domain_to ?? '', journal.domain_set_by)],
    ]) : muted(t('journal.none')),
    Boolean(journal.why) && notice('warn', rich('journal.stuck', { reason: text(journal.why) })),
    journal.domain_to && muted(t('journal.domain_too')), locked && muted(t('journal.by_provider')));
  });
  return part;
}
