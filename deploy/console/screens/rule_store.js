// Saves the rule of a dialog. The dialog stays usable if the rules change meanwhile, or if an answer is lost.
import { api, ApiError, path } from '../lib/api.js';
import { fieldError } from '../lib/form.js';
import { t } from '../lib/texts.js';

/** @typedef {import('./rule_dialog.js').Rule} Rule */
/** @typedef {import('./rule_dialog.js').Store} Store */
/** @typedef {{rules: Rule[]}} Rules */

/** @param {Rules} all @param {string} name */
const named = (all, name) => all.rules.find((rule) => rule.name === name);

/** Whether the stored rule has the values of the request. @param {Record<string, unknown> | undefined} rule @param {object} body */
function isSaved(rule, body) {
  return rule !== undefined && Object.entries(body).every(([key, value]) => key === 'create' || (rule[key] || '') === (value || ''));
}

/** @param {string} at the user's route @returns {Store} */
export function newRuleStore(at) {
  return (name, body) => api.create(at + path`/rules/${name}`, body, 'name', t('rules.name_taken')).catch(async (error) => {
    if (error.status !== 412 || !isSaved(named(await api.get(`${at}/rules`), name), body)) throw error;
  });
}

/**
 * A change to another rule is no conflict. A change to this one is replaced only after an error has said so.
 * @param {string} at @param {Rules} shown an answer of `api.get` @param {string} name of the rule there @returns {Store}
 */
export function changedRuleStore(at, shown, name) {
  let known = shown;
  /** @type {Store} */
  const send = (rename, body) => api.ifUnchanged(known, 'PATCH', at + path`/rules/${name}`, { ...body, rename });
  return (rename, body) => {
    if (!named(known, name)) return newRuleStore(at)(rename, body);
    return send(rename, body).catch(async (error) => {
      if (error.status !== 412) throw error;
      const before = named(known, name);
      known = await api.get(`${at}/rules`);
      const now = named(known, name);
      if (JSON.stringify(now) === JSON.stringify(before)) return send(rename, body);
      if ((rename === name || !now) && isSaved(named(known, rename), body)) return null;
      throw now ? new ApiError(412, { detail: t('rules.changed_elsewhere') }) : fieldError('name', t('rules.removed_elsewhere'));
    });
  };
}
