// The fields in which an administrator chooses the rows and columns that an import skips.
import { h, text } from '../lib/dom.js';
import { checkbox, field, fieldError, fieldRow } from '../lib/form.js';
import { t } from '../lib/texts.js';

/** @typedef {{skip_bad?: boolean, skip_lines?: number[], skip_columns?: string[]}} Skips members of the request */
/** @typedef {{column: number, name: string}} Column */

/** @param {Skips} skips those that were chosen before @param {Column[]} columns empty unless the file is a table @param {boolean} hasProblems */
export function skipFields(skips, columns, hasProblems) {
  const boxes = columns.map(({ column, name }) => checkbox(`column_${column}`, text(name), Boolean(skips.skip_columns?.includes(String(column)))));
  return h('div', { class: 'stack' },
    (hasProblems || skips.skip_bad) && checkbox('skip_bad', t('import.skip_bad'), Boolean(skips.skip_bad)),
    columns.length > 0 && field('skip_lines', t('import.skip_lines'), { value: skips.skip_lines?.join(', '), hint: t('import.skip_lines_hint') }),
    columns.length > 0 && h('fieldset', { class: 'stack rule-part' }, h('legend', {}, t('import.skip_columns')), fieldRow(boxes)));
}

/** @param {import('../lib/form.js').Values} values @param {Column[]} columns @returns {Skips} */
export function skipsOf(values, columns) {
  const lines = values.text('skip_lines').split(/[\s,;]+/).filter(Boolean);
  if (!lines.every((line) => /^[1-9]\d{0,8}$/.test(line))) throw fieldError('skip_lines', t('import.bad_lines'));
  const skipped = columns.map(({ column }) => String(column)).filter((column) => values.flag(`column_${column}`));
  return {
    skip_bad: values.flag('skip_bad') || undefined,
    skip_lines: lines.length > 0 ? lines.map(Number) : undefined,
    skip_columns: skipped.length > 0 ? skipped : undefined,
  };
}
