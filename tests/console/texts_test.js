// The files of texts agree with each other, with the modules that use them, and with the server's words.
// Covers: deploy/console/** deploy/admin/** proto/message
import assert from 'node:assert/strict';
import { readdirSync, readFileSync } from 'node:fs';
import { test } from 'node:test';

const at = (path) => new URL(`../../${path}`, import.meta.url);
const read = (path) => readFileSync(at(path), 'utf8');
const below = (folder) => readdirSync(at(folder), { withFileTypes: true }).flatMap((e) => (e.isDirectory() ? below(`${folder}/${e.name}`) : `${folder}/${e.name}`));
const found = (source, pattern) => [...source.matchAll(pattern)].flatMap((match) => match[1] ?? []);

/** With neighbours joined, as the compiler does. */
function stringsOfC(source) {
  return found(source.replace(/"\s*PRI\w+/g, 'u"'), /\/\*.*?\*\/|'(?:\\.|[^'\\])'|((?:"(?:\\.|[^"\\\n])*"[\s\\]*)+)/gs)
    .map((run) => found(run, /"((?:\\.|[^"\\])*)"/g).join('').replaceAll('\\"', '"'));
}

const PLURAL = /\.(zero|one|two|few|many|other)$/;
const files = Object.fromEntries(readdirSync(at('deploy/console/texts')).map((name) => [name.split('.')[0], JSON.parse(read(`deploy/console/texts/${name}`))]));
const { en } = files;
const modules = below('deploy/console').filter((path) => path.endsWith('.js')).map(read).join('\n');
const inC = ['deploy/admin', 'frontend', 'proto', 'storage'].flatMap(below).filter((path) => /\.[ch]$/.test(path)).map(read).flatMap(stringsOfC);
const named = found(modules, /'([a-z_]+(?:\.\w+)+)'/g);
const families = found(modules, /`([a-z_]+\.[\w.]*)\$\{/g);

test('the console offers each file', () => {
  assert.deepEqual(found(/LANGUAGES = \[.*\]/.exec(modules)[0], /'(\w+)'/g).sort(), Object.keys(files));
});

test('each file is sorted, and has the keys and placeholders of English', () => {
  // A singular may spell its number out.
  const placeholders = (key, words) => [...new Set(found(words, /\{(\w+)\}/g))].filter((name) => name !== 'count' || !key.endsWith('.one')).sort().join();
  for (const [tag, texts] of Object.entries(files)) {
    assert.deepEqual(Object.keys(texts), Object.keys(texts).sort(), tag);
    const differing = Object.keys({ ...en, ...texts }).filter((key) => {
      const original = en[key] ?? en[key.replace(PLURAL, '.other')];
      return !original || !texts[key] || placeholders(key, original) !== placeholders(key, texts[key]);
    });
    assert.deepEqual(differing.map((key) => `${tag}: ${key}`), []);
  }
});

test('each key that a module uses exists', () => {
  const used = found(modules, /\b(?:t|rich)\(((?:[^(),]|\([^()]*\))*)/g).flatMap((argument) => found(argument, /'(\w+\.[\w.]+)'/g));
  assert.deepEqual(used.filter((key) => !(key in en || `${key}.other` in en)), []);
});

test('each key is used', () => {
  const used = new Set([...named, ...inC]);
  const beginnings = ['server.', ...families, ...inC.flatMap((words) => found(words, /^(mail\.[\w.]*)%s/g))];
  assert.deepEqual(Object.keys(en).filter((key) => !used.has(key) && !used.has(key.replace(PLURAL, '')) && !beginnings.some((b) => key.startsWith(b))), []);
});

// The API drops pointers to ctl, and writes `quota_unit` for --quota-unit.
const sent = inC.map((words) => words.replace(/ \((see `|`pillarbox )[^)]*\)/, '').replace(/%[.*\d]*z?[sud]/g, '%')
  .replace(/--([a-z-]+)/g, (_, option) => `\`${option.replaceAll('-', '_')}\``));

test('the server still says the words by which the import screen recognizes a message', () => {
  const patterns = found(read('deploy/console/screens/import.js'), /^ {2}\[\/(.*)\/, \(/gm);
  const phrases = patterns.map((pattern) => pattern.split(/\.\*|\(\\S\+\) /).at(-1));
  assert.ok(phrases.length > 0);
  assert.deepEqual(phrases.filter((phrase) => !sent.some((words) => words.includes(phrase))), []);
});

test('the server still says each text that is translated for it', () => {
  const said = new Set(sent.flatMap((words) => [words, words.replace(/[;.] [^;.]*`pillarbox .*/, '')]));
  const formats = [...said].filter((words) => /%/.test(words) && !/%%/.test(words))
    .map((words) => new RegExp(`^${words.replace(/[.*+?^${}()[\]|\\]/g, '\\$&').replaceAll('%', '(.+?)')}$`));
  // A text is one string, one with a value appended, or a format that is filled with other strings.
  const isSaid = (words) => said.has(words) || said.has(words.replace(/%$/, '')) ||
    formats.some((format) => format.exec(words)?.slice(1).every((part) => part === '%' || said.has(part)));
  assert.deepEqual(Object.entries(en).filter(([key, words]) => key.startsWith('server.') && !isSaid(words.replace(/\{\w+\}/g, '%'))), []);
});
