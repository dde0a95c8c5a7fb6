// The journal of a user or a domain: the address that gets a copy of all its mail.
import { button } from '../lib/actions.js';
import { api, path } from '../lib/api.js';
import { formDialog } from '../lib/dialog.js';
import { text } from '../lib/dom.js';
import { checkbox, field } from '../lib/form.js';
import { live } from '../lib/live.js';
import { may } from '../lib/session.js';
import { t } from '../lib/texts.js';
import { card, facts, muted } from '../lib/ui.js';

/** @typedef {{to: string, junk: boolean, set_by: 'provider' | 'customer' | '', waiting: number, why: string}} Journal */

/** @param {string} route @param {Journal} journal @param {() => unknown} done */
function journalDialog(route, journal, done) {
  formDialog({
    title: t('journal.change'), submit: t('common.save'), message: t('journal.saved'), done,
    save(values) {
      const to = values.text('to');
      return to ? api.put(route, { to, junk: values.flag('junk') }) : api.delete(route);
    },
  }, field('to', t('journal.to'), { value: journal.to, hint: t('journal.to_hint') }), checkbox('junk', t('journal.junk'), journal.junk || !journal.to));
}

/** @param {string} name of a user or a domain, as it is stored */
export function journalCard(name) {
  if (!may('tenant')) return null;
  const route = name.includes('@') ? path`/users/${name}/journal` : path`/domains/${name}/journal`;
  /** @type {import('../lib/live.js').Live} */
  const part = live(async () => {
    /** @type {Journal} */
    const journal = await api.get(route);
    const locked = journal.set_by === 'provider' && !may('provider');
    return card({
      title: t('journal.title'), lead: t('journal.lead'),
      actions: !locked && button(t('journal.change'), () => journalDialog(route, journal, part.reload)),
    }, journal.to ? facts([[t('journal.to'), text(journal.to)], [t('journal.waiting'), text(`${journal.waiting} ${journal.why}`.trim())]])
      : muted(t('journal.none')), locked && muted(t('journal.by_provider')));
  });
  return part;
}
