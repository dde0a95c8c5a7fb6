// Rules for incoming mail, and beside them the scripts of other programs, which are only shown.
import { button, onThisScreen } from '../lib/actions.js';
import { api, path } from '../lib/api.js';
import { dialog, formDialog } from '../lib/dialog.js';
import { h, text, verbatim } from '../lib/dom.js';
import { folderName, inFolderOrder } from '../lib/format.js';
import { live } from '../lib/live.js';
import { myAddress } from '../lib/session.js';
import { table } from '../lib/table.js';
import { rich, t } from '../lib/texts.js';
import { badge, card, empty, muted, notice, page, row, setting, stack } from '../lib/ui.js';
import { CONDITIONS, ruleDialog } from './rule_dialog.js';
import { changedRuleStore, newRuleStore } from './rule_store.js';

/** @typedef {import('./rule_dialog.js').Rule} Rule */
/** @typedef {{script: string | null, active: boolean, other_script: string | null, rules: Rule[]}} Rules */

/** @param {Rule} rule */
function conditions(rule) {
  const lines = CONDITIONS.filter((key) => rule[key]).map((key) => h('p', {}, rich(`rules.if.${key}`, { text: text(rule[key] ?? '') })));
  return h('div', {}, lines.length > 1 && muted(rule.any ? t('rules.one_of') : t('rules.all_of')), lines);
}

/** @param {Rule} rule */
function actions({ folder, folder_missing, trash, read, flag, forward }) {
  return h('div', {},
    folder && h('p', {}, rich('rules.moves', { folder: text(folderName(folder)) })),
    folder_missing && [badge('warn', t('rules.missing')), muted(t('rules.missing_hint'))],
    trash && h('p', {}, t('rules.trash')),
    read && h('p', {}, t('rules.read')),
    flag && h('p', {}, t('rules.flag')),
    forward && h('p', {}, rich('rules.forwards', { address: text(forward) })));
}

/** What the buttons do. Each change fails if the rules are no longer those shown. @param {string} at @param {Rules} shown @param {() => unknown} reload */
function changes(at, shown, reload) {
  /** @param {string} name */
  const route = (name) => at + path`/rules/${name}`;
  /** @param {string} method @param {string} to @param {object} [body] */
  const send = (method, to, body) => api.ifUnchanged(shown, method, to, body).finally(reload);
  /** For a dialog that only asks. After a conflict it closes, since the user must see the new rules first. @type {typeof send} */
  const confirmed = (method, to, body) => send(method, to, body).catch((error) => {
    if (error.status === 412) document.querySelector('dialog')?.close();
    throw error;
  });
  /** @param {Rule} rule @param {object} body */
  const patch = (rule, body) => send('PATCH', route(rule.name), body);
  /** @param {Rule | null} rule @param {import('./rule_dialog.js').Store} store */
  const ask = (rule, store) => api.get(at).then(onThisScreen((/** @type {import('./mail.js').User} */ user) =>
    ruleDialog(rule, inFolderOrder(user.mailboxes).map((m) => m.mailbox), (name, body) => store(name, body).finally(reload))));
  const other = shown.other_script;
  return {
    patch,
    add: () => ask(null, newRuleStore(at)),
    /** @param {Rule} rule */
    edit: (rule) => ask(rule, changedRuleStore(at, shown, rule.name)),
    /** @param {Rule} rule */
    remove: ({ name }) => formDialog({
      title: rich('common.remove_question', { name: text(name) }), submit: t('rules.remove'), message: t('rules.removed'), danger: true,
      save: () => confirmed('DELETE', route(name)),
    }, h('p', {}, t('rules.remove_hint'))),
    activate: () => formDialog({
      title: t('rules.activate_question'), submit: t('rules.activate'), message: t('rules.activated'),
      save: () => confirmed('POST', `${at}/activate-rules`, other ? { instead_of: other } : {}),
    }, other && notice('warn', rich('rules.other_stops', { name: text(other) })), h('p', {}, t('rules.activate_hint'))),
  };
}

/** @param {Rule[]} rules @param {ReturnType<typeof changes>} change */
function rulesTable(rules, change) {
  /** @param {Rule} rule */
  function buttons(rule) {
    const { name, enabled } = rule;
    const index = rules.indexOf(rule);
    return row(
      index > 0 && button('', () => change.patch(rule, { position: index }), { icon: 'up', kind: 'quiet', name: t('rules.up', { name }) }),
      button('', () => change.edit(rule), { icon: 'edit', kind: 'quiet', name: t('common.edit_named', { name }) }),
      button('', () => change.remove(rule), { icon: 'trash', kind: 'quiet', name: t('common.remove_named', { name }) }),
      button(enabled ? t('common.turn_off') : t('common.turn_on'), () => change.patch(rule, { enabled: !enabled }),
        { name: enabled ? t('rules.turn_off', { name }) : t('rules.turn_on', { name }) }));
  }
  return table([
    { title: t('common.name'), cell: (r) => row(h('strong', {}, text(r.name)), !r.enabled && badge('plain', t('common.off'))) },
    { title: t('rules.when'), cell: conditions },
    { title: t('rules.then'), cell: actions },
    { title: t('common.actions'), kind: 'actions', cell: buttons },
  ], rules);
}

/** @param {string} at @param {{name: string, active: boolean}[]} scripts */
function otherScriptsCard(at, scripts) {
  /** @param {{name: string, text: string}} script */
  const show = (script) => dialog(text(script.name), (close) => [
    h('pre', { class: 'sample', tabindex: 0 }, verbatim(script.text)),
    row(button(t('common.close'), close, { kind: 'primary', reads: true })),
  ]);
  return card({ title: t('rules.others'), lead: t('rules.others_lead') }, h('div', {}, scripts.map(({ name, active }) =>
    setting(text(name), active ? t('rules.other_runs') : t('rules.other_idle'),
      button(t('rules.show'), () => api.get(at + path`/scripts/${name}`).then(onThisScreen(show)), { name: t('rules.show_named', { name }), reads: true })))));
}

/** @param {string} address */
export function rulesCards(address) {
  const at = path`/users/${address}`;
  /** @type {import('../lib/live.js').Live} */
  const part = live(async () => {
    const [shown, scripts, forward] = await Promise.all([api.get(`${at}/rules`), api.all(`${at}/scripts`), api.get(`${at}/forward`)]);
    const { rules, active, script, other_script } = /** @type {Rules} */ (shown);
    const change = changes(at, shown, part.reload);
    const others = scripts.filter(({ name }) => name !== script);
    return [
      !forward.keep_copy && notice('warn', t('rules.forwarded')),
      !active && (rules.length > 0 || other_script) && notice('warn', stack(
        h('p', {}, other_script ? rich('rules.other_active', { name: text(other_script) }) : t('rules.inactive')),
        rules.length > 0 && row(button(t('rules.activate'), change.activate)))),
      card({ title: t('rules.title'), lead: t('rules.lead'), actions: button(t('rules.add'), change.add, { icon: 'plus', kind: 'primary' }) },
        rules.length > 0 ? rulesTable(rules, change) : empty('rules', t('rules.none'), t('rules.none_hint'))),
      others.length > 0 && otherScriptsCard(at, others),
    ];
  });
  return part;
}

export default async function () {
  return page({ title: t('nav.rules') }, rulesCards(myAddress()));
}
