// Rights on shared folders, as people choose and read them.
import { fieldError, select } from '../lib/form.js';
import { codesOf } from '../lib/server_texts.js';
import { t } from '../lib/texts.js';

/** @type {Record<string, string>} by their letters (RFC 4314), sorted */
const PRESETS = { lr: 'read', eiklprstwx: 'write', aeiklprstwx: 'all' };

/** @param {string} letters */
const presetOf = (letters) => PRESETS[[...letters].sort().join('')];

/** @param {string} letters */
export function rightsName(letters) {
  return presetOf(letters) ? t(`rights.name.${presetOf(letters)}`) : t('rights.special', { letters });
}

/** Rights that a mail program has set stay among the choices. @param {string} now `read`, `write` or letters */
export function rightsField(now) {
  const value = presetOf(now) ?? now;
  /** @type {[string, string][]} */
  const choices = [['read', t('rights.name.read')], ['write', t('rights.name.write')]];
  if (!choices.some(([word]) => word === value)) choices.push([value, rightsName(now)]);
  return select('rights', t('rights.title'), choices, { value });
}

const NO_COLLEAGUE = ['no_user', 'no_user_or_domain', 'share.other_domain', 'share.owner'];

/** For `catch`: says at this field that only colleagues get rights. @param {string} name */
export function noColleague(name) {
  return (/** @type {import('../lib/api.js').ApiError} */ error) => {
    throw error.field === name || codesOf(error.coded).some((code) => NO_COLLEAGUE.includes(code)) ? fieldError(name, t('rights.no_colleague')) : error;
  };
}
