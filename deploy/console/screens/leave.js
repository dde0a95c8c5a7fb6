// A person leaves. The server first says what it would do.
import { button, onThisScreen } from '../lib/actions.js';
import { api, path } from '../lib/api.js';
import { dialog, formDialog } from '../lib/dialog.js';
import { h, text, texts } from '../lib/dom.js';
import { checkbox, field, textArea } from '../lib/form.js';
import { bytes } from '../lib/format.js';
import { inUnicode } from '../lib/idn.js';
import { rich, t } from '../lib/texts.js';
import { facts, muted, notice, row } from '../lib/ui.js';
import { warnings } from './warnings.js';

/** @typedef {{forward: string[], reply: string, folders_to: string, remove: boolean}} Request */
/**
 * @typedef {object} Outcome
 * @property {{alias: string, outcome: string, kind: string}[]} aliases
 * @property {{user: string, script: string, rule: string | null}[]} rules
 * @property {string[]} [warnings]
 * @property {{team: string}[]} teams
 * @property {string | null} folder
 * @property {number} messages
 * @property {number} copied_messages
 * @property {number} copied_bytes
 */

/** @param {Request} request @param {Outcome} found */
function plan({ forward, reply, folders_to, remove }, found) {
  /** @param {string} outcome @param {string[]} kinds */
  const aliases = (outcome, ...kinds) => found.aliases.filter((a) => a.outcome === outcome && kinds.includes(a.kind)).map((a) => a.alias);
  const left = aliases('left', 'list', 'forward', 'catch-all');
  const [kept, catchAlls] = [aliases('kept', 'own'), aliases('kept', 'catch-all')];
  const [removed, ended] = [aliases('removed', 'own', 'catch-all'), aliases('removed', 'forward')];
  const rules = found.rules.map(({ user, script, rule }) => `${user} (${rule ?? script})`);
  const groups = [...left, ...found.teams.map(({ team }) => team)];
  const unforwarded = remove ? t('leave.mail_refused') : t('leave.mail_stays');
  return [facts([
    [t('user.signing_in'), t('leave.access_ends')],
    [t('leave.new_mail'), forward.length > 0 ? rich('leave.mail_forwarded', { targets: texts(forward) }) : unforwarded],
    reply !== '' && [t('leave.reply'), text(reply)],
    groups.length > 0 && [t('leave.taken_off'), texts(groups)],
    kept.length > 0 && [t('leave.aliases_kept'), [texts(kept), muted(t('leave.aliases_kept_hint'))]],
    removed.length > 0 && [t('leave.aliases_removed'), texts(removed)],
    catchAlls.length > 0 && [t('leave.catch_all'), [texts(catchAlls), muted(t('leave.catch_all_hint'))]],
    ended.length > 0 && [t('leave.forwards_ended'), [texts(ended), muted(t('leave.forwards_ended_hint'))]],
    rules.length > 0 && [t('leave.rules'), [texts(rules), muted(t('leave.rules_hint'))]],
    folders_to !== '' && [t('leave.folders'), rich('leave.will_copy', { count: found.copied_messages, size: bytes(found.copied_bytes), address: text(folders_to) })],
  ]), remove && notice('warn', folders_to ? t('leave.removed_after_copy') : t('leave.removed_without_copy')), warnings(found)];
}

/** @param {string} address @param {Request} request @param {Outcome | undefined} done */
function showResult(address, { folders_to, remove }, done) {
  return dialog(rich('leave.done', { address: text(address) }), (close) => [
    done?.folder && notice('ok', rich('leave.copied', { count: done.messages, address: text(folders_to), folder: text(done.folder) })),
    warnings(done),
    h('p', {}, remove ? t('user.removed') : t('leave.mailbox_stays')),
    row(button(t('common.done'), close, { kind: 'primary', reads: true })),
  ]);
}

/** Undefined if it is not one of the caller's. @param {string} address */
async function domainOf(address) {
  const search = address.slice(address.lastIndexOf('@') + 1).toLowerCase();
  return (await api.all('/domains', { search })).find((d) => d.domain === search || d.other_spelling === search);
}

/**
 * The targets to fill in, as after an earlier run. Those outside the customer's domains may be the person's private addresses.
 * @param {import('./mail.js').User} user
 */
async function keptTargets({ user: address, forward, disabled }) {
  if (!disabled) return [];
  const [own, ...domains] = await Promise.all([address, ...forward].map(domainOf));
  return forward.filter((target, i) => target !== address && domains[i] && domains[i].tenant === own?.tenant);
}

/** @param {import('./mail.js').User} user @param {string[]} kept @param {string} reply @param {() => unknown} changed */
function leaveDialog({ user: address, forward, disabled }, kept, reply, changed) {
  const ending = forward.filter((target) => target !== address && !kept.includes(target));
  const route = path`/users/${address}/leave`;
  const domain = address.slice(address.lastIndexOf('@'));
  /** @param {string} typed */
  const complete = (typed) => (typed === '' || typed.includes('@') ? typed : typed + domain);
  /** @param {Request} request @param {Outcome} found */
  const confirm = (request, found) => formDialog({
    title: rich('leave.question', { address: text(address) }), submit: t('leave.submit'), danger: true,
    save: () => api.postWithWarnings(route, request),
    reveal: (done) => showResult(address, request, done),
    done: () => (request.remove ? location.replace('#/users') : changed()),
  }, plan(request, found));
  formDialog({
    title: rich('leave.title', { address: text(address) }), submit: t('leave.next'),
    async save(values) {
      const request = {
        forward: values.list('forward').map(complete), reply: values.text('reply'), folders_to: complete(values.text('folders_to')), remove: values.flag('remove'),
      };
      return { request, found: await api.postWithWarnings(route, { ...request, dry_run: true }) };
    },
    done: ({ request, found }) => confirm(request, found),
  },
  muted(t('leave.lead')),
  ending.length > 0 && notice('info', rich('leave.forward_ends', { targets: texts(ending) })),
  field('forward', t('leave.forward'), { inputmode: 'email', value: kept.map(inUnicode).join(', ') }),
  // What a person who can still sign in has set is not carried over.
  textArea('reply', t('leave.reply'), disabled ? reply : '', { placeholder: t('leave.reply_example') }),
  field('folders_to', t('leave.folders_to'), { inputmode: 'email', hint: t('leave.folders_hint') }),
  checkbox('remove', t('leave.remove'), false, t('leave.remove_hint')));
}

/** @param {import('./mail.js').User} user @param {() => unknown} changed */
export function leaveButton(user, changed) {
  return button(t('leave.open'), () => Promise.all([keptTargets(user), api.get(path`/users/${user.user}/vacation`)])
    .then(onThisScreen(([kept, vacation]) => leaveDialog(user, kept, vacation.enabled ? vacation.text : '', changed))));
}
