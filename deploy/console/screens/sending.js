// Sending: as which addresses a user may send, and how much.
import { button } from '../lib/actions.js';
import { api, path } from '../lib/api.js';
import { formDialog } from '../lib/dialog.js';
import { h, text } from '../lib/dom.js';
import { addressField } from '../lib/form.js';
import { live } from '../lib/live.js';
import { may, myAddress } from '../lib/session.js';
import { rich, t } from '../lib/texts.js';
import { card, muted, page, setting } from '../lib/ui.js';
import { limitsCards } from './limits.js';

/** @param {string} address */
function sendAsCard(address) {
  const route = path`/users/${address}/identities`;
  /** @param {(grants: string[]) => string[]} edit */
  async function change(edit) {
    const now = await api.get(route);
    await api.ifUnchanged(now, 'PUT', route, { grants: edit(now.grants) });
  }
  const add = () => formDialog({
    title: t('sending.add'), submit: t('sending.allow'), message: t('sending.added'), done: list.reload,
    save: (values) => change((grants) => [...grants, values.text('grants')]),
  }, addressField('grants', t('common.address'), { hint: t('sending.add_hint') }));

  /** @param {string} grant */
  const remove = (grant) => formDialog({
    title: rich('common.revoke_question', { name: text(grant) }), submit: t('common.revoke'), message: t('sending.removed'), danger: true, done: list.reload,
    save: () => change((grants) => grants.filter((other) => other !== grant)),
  }, h('p', {}, t('sending.remove_hint')));

  /** @type {import('../lib/live.js').Live} */
  const list = live(async () => {
    /** @type {{address: string, kind: string}[]} */
    const identities = await api.all('/identities', { user: address });
    return h('div', {}, identities.map(({ address: name, kind }) => setting(text(name), t(`sending.kind.${kind.replace('-', '_')}`),
      kind === 'grant' && may('domain') && button(t('common.revoke'), () => remove(name), { name: t('common.revoke_named', { name }) }))));
  });
  return card({ title: t('sending.title'), lead: t('sending.lead'), actions: may('domain') && button(t('sending.add'), add, { icon: 'plus' }) },
    list, !may('domain') && muted(t('sending.ask')));
}

/** @param {string} address */
export const sendingCards = (address) => [sendAsCard(address), limitsCards(address)];

export default async function () {
  return page({ title: t('nav.sending') }, sendingCards(myAddress()));
}
