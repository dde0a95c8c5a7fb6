// The warnings of a dry run, for the dialog that asks whether to go on.
import { h } from '../lib/dom.js';
import { said } from '../lib/server_texts.js';
import { notice, stack } from '../lib/ui.js';

/** @typedef {{warnings?: string[], warnings_coded?: import('../lib/server_texts.js').Coded[]}} Warned */

/** @param {Warned | undefined} answer */
export function warnings(answer) {
  return answer?.warnings && notice('warn', stack(answer.warnings.map((words, i) => h('p', {}, said(words, answer.warnings_coded?.[i])))));
}
