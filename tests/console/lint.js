// Runs eslint on the console, the site and their tests, and tsc on the console.
// Covers: deploy/console/** deploy/site/theme
import { spawnSync } from 'node:child_process';
import { join } from 'node:path';
import { require, ROOT } from './packages.js';

const { ESLint } = require('eslint');
const globals = require('globals');

const TSC = join(require.resolve('typescript/package.json'), '../bin/tsc');
const MARKUP = ['innerHTML', 'outerHTML', 'insertAdjacentHTML', 'srcdoc', 'cssText'];
// A capitalised word, or several words. What has this form and is no text for people is named in NO_TEXT.
const WORDS = '/^[A-Z][a-z]+[.:?…]?( |$)|[a-z]+,? [a-z]+ [a-z]+|^ [a-z]{2,} /';
const NO_TEXT = '/^(Pillarbox|Escape|Enter|Authorization: Bearer|pillarbox ctl .*)$/';
const NOT_SHOWN = ':not(Property[key.name="class"] *, CallExpression[callee.property.name=/^(startsWith|includes|replace|querySelector(All)?)$/] > *)';
const ENGLISH = [`Literal[value=${WORDS}]:not([value=${NO_TEXT}])`, `TemplateElement[value.raw=${WORDS}]`];
const CONFIG = [
  require('@eslint/js').configs.recommended,
  {
    rules: {
      eqeqeq: 'error',
      'no-eval': 'error',
      'no-implied-eval': 'error',
      'no-new-func': 'error',
      'no-shadow': 'error',
      'no-var': 'error',
      'prefer-const': 'error',
      'max-len': ['error', 170],
      'max-lines-per-function': ['error', 70],
      indent: ['error', 2],
      quotes: ['error', 'single', { avoidEscape: true }],
      semi: 'error',
    },
  },
  {
    files: ['deploy/console/**', 'deploy/site/**'],
    languageOptions: { ecmaVersion: 2022, globals: globals.browser },
    rules: {
      'no-alert': 'error',
      'no-console': 'error',
      'no-restricted-properties': ['error', ...MARKUP.map((property) => ({ property, message: 'Make elements with h() of lib/dom.js.' }))],
      // These names of the window are easily used by mistake.
      'no-restricted-globals': ['error', 'close', 'event', 'length', 'name', 'open', 'status', 'top'],
    },
  },
  {
    files: ['deploy/console/**'],
    rules: { 'no-restricted-syntax': ['error', ...ENGLISH.map((literal) => ({ selector: literal + NOT_SHOWN, message: 'Put texts into texts/*.json.' }))] },
  },
  // Some of the tests' functions run in the page.
  { files: ['tests/**'], languageOptions: { globals: { ...globals.node, ...globals.browser } } },
];

const eslint = new ESLint({ cwd: ROOT, overrideConfigFile: true, overrideConfig: CONFIG });
const results = await eslint.lintFiles(['deploy/console', 'deploy/site', 'tests/console']);
const problems = results.flatMap(({ filePath, messages }) => messages.map((m) => `${filePath}:${m.line}: ${m.message} (${m.ruleId})`));
console.log([...problems, `eslint: ${results.length} files, ${problems.length} problems`].join('\n'));

const tsc = spawnSync(process.execPath, [TSC, '--project', 'tests/console'], { cwd: ROOT, stdio: 'inherit' });
console.log(`tsc: exit status ${tsc.status}`);
process.exit(problems.length === 0 && tsc.status === 0 ? 0 : 1);
