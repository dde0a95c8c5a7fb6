// The files of texts agree with each other, with the modules that use them, and with the codes of the server's messages.
// Covers: deploy/console/** deploy/admin/** proto/message storage/queue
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
const sources = ['deploy/admin', 'frontend', 'proto', 'storage'].flatMap(below).filter((path) => /\.[ch]$/.test(path)).map((path) => ({ path, source: read(path) }));
const inC = sources.flatMap(({ source }) => stringsOfC(source));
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

/** The calls of the functions or macros that a pattern names, each with the source text of its arguments. */
function callsOf(source, names) {
  const code = source.replace(/\/\*.*?\*\/|('(?:\\.|[^'\\])'|"(?:\\.|[^"\\\n])*")/gs, '$1').replaceAll('\\\n', ' ');
  return [...code.matchAll(new RegExp(`\\b(${names})\\(`, 'g'))].map(({ 0: start, 1: name, index }) => {
    const args = [''];
    let depth = 0;
    for (const [token] of code.slice(index + start.length).matchAll(/'(?:\\.|[^'\\])'|"(?:\\.|[^"\\\n])*"|./gs)) {
      depth += Number('({'.includes(token)) - Number(')}'.includes(token));
      if (depth < 0) break;
      if (token === ',' && depth === 0) args.push('');
      else args[args.length - 1] += token;
    }
    return { name, args: args.map((arg) => arg.trim()) };
  });
}

const CONVERSION = /%[-.*\d]*[lz]*[a-z]/g;
const problems = callsOf(read('deploy/admin/api/api_answer.h'), 'X')
  .map(({ args }) => ({ code: `problem.${stringsOfC(args[2])}`, names: [], words: stringsOfC(args[3]).join('') }));
/** The place of the code among the arguments. Only CODED has a format, and the last two take a library's text. */
const CODE_AT = { CODED: 0, PHRASE: 0, phrase_of_text: 1, verb_fail_coded: 2 };
const messages = [...problems, ...sources.flatMap(({ source }) => callsOf(source, Object.keys(CODE_AT).join('|')))
  .filter(({ name, args }) => /^("[^"]+"\s*)+$/.test(args[CODE_AT[name]]))
  .map(({ name, args }) => {
    const [code, ...names] = stringsOfC(args[CODE_AT[name]])[0].split(' ');
    return { code, names, isFormat: name === 'CODED', words: CODE_AT[name] === 0 ? stringsOfC(args[1]).join('') : '' };
  })];
const byCode = Map.groupBy(messages, ({ code }) => code);

test('each translated code and each of its placeholders exists in the server', () => {
  const translatedCodes = Object.keys(en).flatMap((key) => found(key, /^server\.(.*)/g));
  assert.ok(translatedCodes.length > 0);
  const hasPlaceholders = ({ code, names }) => found(en[`server.${code}`], /\{(\w+)\}/g).every((name) => names.includes(name));
  assert.deepEqual(translatedCodes.filter((code) => !byCode.get(code)?.every(hasPlaceholders)), []);
});

test('each code by which a module decides exists in the server', () => {
  const tables = found(modules, /^const (?:REWORDED|NO_COLLEAGUE) = (.*?);$/gms).map((table) => table.replace(/: '.*'/g, ''));
  assert.equal(tables.length, 2);
  const codes = [...found(tables.join(), /'(.*?)'/g), ...found(modules, /coded\?\.code === '(.*?)'/g)];
  assert.deepEqual(codes.filter((code) => !byCode.has(code)), []);
});

test('a code has one meaning, and a name for each argument', () => {
  // A pointer to ctl does not count, since the API drops it.
  const meaning = ({ names, words }) => `${names}: ${words.replace(/ \(see `[^)]*\)/, '').replace(CONVERSION, '%')}`;
  assert.deepEqual([...byCode].filter(([, uses]) => new Set(uses.map(meaning)).size > 1).map(([code]) => code), []);
  const conversions = ({ isFormat, words }) => (isFormat && words.replaceAll('%%', '').match(CONVERSION)) || [];
  const isRepeated = (name, i, names) => name !== '_' && names.indexOf(name) < i;
  assert.deepEqual(messages.filter((m) => !/^[a-z][a-z0-9_.]*$/.test(m.code) || m.names.length !== conversions(m).length || m.names.some(isRepeated)), []);
});

// The compiler checks the other messages, since their type is `struct phrase`.
test('each format that can reach the API has a code', () => {
  const FORMAT_AT = {
    verb_say: 1, verb_advise: 1, verb_warn: 1, verb_warn_plain: 1, verb_warn_on: 2, verb_warn_queued: 3, verb_warn_token: 3, verb_fail: 3, verb_fail_plain: 3,
    verb_fail_on: 4, verb_refuse: 2, verb_misuse: 2, verb_fail_why: 0, import_bad: 2, import_note: 2, phrase_new: 1, phrase_format: 1,
  };
  const reachable = sources.filter(({ path }) => /^deploy\/admin\/(verbs|api|account_files|zone|webhooks)\//.test(path))
    .filter(({ path, source }) => !path.includes('/cmd/') || source.includes('.route ='));
  const uncoded = reachable.flatMap(({ path, source }) => {
    const formatAt = { ...FORMAT_AT, ...(path.endsWith('zone_check.c') && { found: 2 }) };
    const codedMacros = found(source, /#define (\w+)[\s\\]+CODED\(/g);
    // The API returns the sentences of a verb only if that has no other result.
    const hasResult = /\.(fields|rows|media_type) =/.test(source);
    const isCoded = (format) => format === '"%p"' || codedMacros.includes(format) || /^([^"]* \?\s+)?CODED\(/.test(format);
    const nestsAll = (args) => stringsOfC(args.join()).join().split('%p').length <= args.join().split(/\bNESTED/).length;
    return callsOf(source, Object.keys(formatAt).join('|'))
      .filter(({ name, args }) => !args[0].startsWith('struct ') && !(hasResult && ['verb_say', 'verb_advise'].includes(name)))
      .filter(({ name, args }) => !isCoded(args[formatAt[name]]) || !nestsAll(args))
      .map(({ name, args }) => `${path}: ${name}(${args.join(', ')})`);
  });
  assert.deepEqual(uncoded, []);
});
