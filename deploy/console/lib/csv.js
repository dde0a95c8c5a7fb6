// Writes CSV files for spreadsheets.

/** @typedef {string | number | boolean | null | undefined} Cell */

/** Excel splits at semicolons in regions that write a decimal comma. */
function separator() {
  return (0.5).toLocaleString(navigator.language).includes(',') ? ';' : ',';
}

/**
 * An apostrophe keeps a spreadsheet from running a text as a formula. One that splits at another separator than ours
 * ignores the quotes, so a formula could also begin behind any separator or line end within the text.
 * @param {Cell} value
 */
function quoted(value) {
  if (typeof value !== 'string') return String(value ?? '');
  // As a number, this would lose digits.
  if (/^(0\d+|\d{16,}|\d+e\d+)$/i.test(value)) return `"'${value}"`;
  const inert = value.replace(/^(?=[\t\r\n])|(?<=^|[,;\t\r\n])(?=[\s"]*[-=+@＝＋－＠])/g, '\'');
  return `"${inert.replaceAll('"', '""')}"`;
}

/** Has the browser save a file. @param {string} name with or without ".csv" @param {Cell[][]} rows of which the first has the titles */
export function downloadCsv(name, rows) {
  const between = separator();
  const lines = rows.map((cells) => `${cells.map(quoted).join(between)}\r\n`);
  // Without the byte order mark Excel does not take it for UTF-8.
  const href = URL.createObjectURL(new Blob(['\ufeff', ...lines], { type: 'text/csv;charset=utf-8' }));
  Object.assign(document.createElement('a'), { href, download: `${name.replace(/\.csv$/, '')}.csv` }).click();
  setTimeout(() => URL.revokeObjectURL(href), 60000);
}
