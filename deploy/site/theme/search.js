// The search. It looks for parts of words, so that "undelete_ret" finds its key, and a line from the log its row.
const RESULTS_MAX = 30;
const SNIPPET_CHARS = 180;
const KIND_SCORES = { entry: 6, row: 2, section: 0 };

const root = new URL('.', document.currentScript.src);
const form = document.querySelector('form[role=search]');
const input = form.querySelector('input');
const results = form.querySelector('#results');
let loading;

function loadIndex() {
  loading ??= new Promise((resolve, reject) => {
    document.head.append(Object.assign(document.createElement('script'), { src: new URL('search-index.js', root), onload: resolve, onerror: reject }));
  }).then(() => window.searchIndex.map((part) => ({ part, page: part.page.toLowerCase(), title: part.title.toLowerCase(), text: part.text.toLowerCase() })));
  return loading;
}

/** Of a line from the log only the event counts. Plain words lose their endings, so that "upgrade" finds "upgrading". */
function queryOf(typed) {
  const wanted = (typed.match(/"event":"([^"]+)"/)?.[1] ?? typed).toLowerCase().replace(/^\s*(sudo )?(pillarbox )?ctl (?=\S)/, '');
  const whole = wanted.match(/[^\s"`]+/g) ?? [];
  return {
    phrase: whole.join(' '),
    pairs: whole.slice(1).map((word, i) => `${whole[i]} ${word}`),
    words: whole.map((word) => word.replace(/^([a-z]{4,}?)(ing|ed|es|e|s)$/, '$1')),
  };
}

/** A title counts more than a text, and words in the query's order more than single ones. */
function scoreOf({ part, page, title, text }, { phrase, pairs, words }) {
  let score = KIND_SCORES[part.kind];
  if (title.replace(/^ctl |^pillarbox[ _]/, '') === phrase || title === phrase) score += 40;
  else if (words.every((word) => title.includes(word))) score += (title === page ? 42 : 12) + 16 * phrase.length / title.length;
  score += 15 * pairs.filter((pair) => title.includes(pair) || text.includes(pair)).length;
  for (const word of words) {
    score += 5 * title.includes(word) + 4 * page.includes(word) + Math.min(text.split(word).length - 1, 4);
  }
  // Pages on the design come later, and so do routes unless the query has a path.
  const wanted = part.url.startsWith('operating/routes') ? phrase.includes('/') : part.url.startsWith('operating/');
  return wanted ? score : score * 0.4;
}

/** A part may lack a third of the words, since a pasted message has addresses and numbers that the manual does not have. */
function find(index, query) {
  const lacks = ({ page, title, text }) => query.words.filter((word) => !title.includes(word) && !text.includes(word) && !page.includes(word)).length;
  return index.filter((row) => lacks(row) <= query.words.length / 3)
    .map((row) => ({ ...row, score: scoreOf(row, query) - 10 * lacks(row) }))
    .sort((a, b) => b.score - a.score);
}

function element(tag, properties, ...children) {
  const made = Object.assign(document.createElement(tag), properties);
  made.append(...children);
  return made;
}

function marked(text, words) {
  const pattern = new RegExp(`(${words.map((word) => word.replace(/\W/g, '\\$&') + '[a-z]*').join('|')})`, 'i');
  return text.split(pattern).map((piece, i) => (i % 2 ? element('mark', {}, piece) : piece));
}

function snippet({ part, title, text }, { phrase, pairs, words }) {
  const longestFirst = [phrase, ...pairs, ...words].filter((word) => !title.includes(word)).sort((a, b) => b.length - a.length);
  const at = longestFirst.map((word) => text.indexOf(word)).find((i) => i >= 0) ?? 0;
  const start = at < SNIPPET_CHARS / 2 ? 0 : text.lastIndexOf(' ', at - SNIPPET_CHARS / 4) + 1;
  return (start > 0 ? '… ' : '') + part.text.slice(start, start + SNIPPET_CHARS) + (start + SNIPPET_CHARS < text.length ? ' …' : '');
}

function statusOf(count) {
  if (count > RESULTS_MAX) return `The best ${RESULTS_MAX} of ${count}`;
  return `${count || 'Nothing'} found`;
}

async function search() {
  const index = await loadIndex();
  const query = queryOf(input.value);
  const { words } = query;
  results.hidden = words.length === 0;
  const found = words.length > 0 ? find(index, query) : [];
  results.querySelector('p').textContent = statusOf(found.length);
  results.querySelector('ol').replaceChildren(...found.slice(0, RESULTS_MAX).map((row) => element('li', {},
    element('a', { href: new URL(row.part.url, root) },
      element('b', {}, ...marked(row.part.title, words)),
      element('small', {}, row.page === row.title ? '' : row.part.page),
      element('span', {}, ...marked(snippet(row, query), words))))));
  results.scrollTop = 0;
}

input.addEventListener('focus', search);
input.addEventListener('input', search);
form.addEventListener('submit', async (event) => {
  event.preventDefault();
  await search();
  results.querySelector('a')?.click();
});
document.addEventListener('click', ({ target }) => {
  if (target !== input) results.hidden = true;
});
document.addEventListener('keydown', (event) => {
  const stops = [input, ...results.querySelectorAll('a')];
  const at = stops.indexOf(document.activeElement);
  const step = { ArrowDown: 1, ArrowUp: -1 }[event.key];
  if (event.key === 'Escape') {
    results.hidden = true;
  } else if ((event.key === '/' && at !== 0) || (step && at >= 0)) {
    event.preventDefault();
    stops[step ? at + step : 0]?.focus();
  }
});
