// The search. The manual and the query are both reduced to stems, and the parts of the manual are ranked much as by BM25.
const RESULTS_MAX = 30;
const SNIPPET_CHARS = 180;
const STOP_WORDS = /^(a|an|and|are|be|can|do|does|for|from|how|i|if|in|is|it|me|my|of|on|or|should|the|this|to|up|we|what|when|where|which|why|with)$/;
const LIKE_A_ROUTE = /\bv1\b|^(GET|DELETE|PUT|POST|PATCH|put|post|patch)\b/;
// Only words that mean the same on every page. Any other word that operators search for belongs on its page.
const SYNONYMS = new Map(Object.entries({ creat: 'add', delet: 'remov', cert: 'certificat', catchal: 'catch all', ssl: 'tls', graylist: 'greylist' }));

const root = new URL('.', document.currentScript.src);
const form = document.querySelector('form[role=search]');
const input = form.querySelector('input');
const results = form.querySelector('#results');
let loading;

/** "restore", "restores" and "restoring" become "restor", and "stopped" becomes "stop". */
function stemOf(word) {
  const stem = word.toLowerCase().replace(/(?<=[a-z]{3})(ing|ed|(?<=t)ion|[eisy])+$/, '').replace(/(?<=[a-z]{2})([a-z])\1$/, '$1');
  return SYNONYMS.get(stem) ?? stem;
}

/** "imap.idle_timeout" becomes " imap idl timeout ", in which includes() finds whole words and runs of them. */
function stemsOf(text) {
  return ` ${(text.match(/[a-z0-9]+/gi) ?? []).map(stemOf).join(' ')} `;
}

function loadIndex() {
  loading ??= new Promise((resolve, reject) => {
    document.head.append(Object.assign(document.createElement('script'), { src: new URL('search-index.js', root), onload: resolve, onerror: reject }));
  }).then(() => window.searchIndex.map((part) => ({ part, page: stemsOf(part.page), title: stemsOf(part.title), text: stemsOf(part.text) })));
  return loading;
}

function has({ page, title, text }, stems) {
  return title.includes(stems) || text.includes(stems) || page.includes(stems);
}

/** A word that the manual lacks may be unfinished, like "undelete_ret" or "upgradin". Rare words weigh more. */
function termOf(index, word) {
  const whole = stemsOf(word);
  const stems = [whole, whole.trimEnd(), whole.replace(/(?<=\w{5})\w\w $/, '')].find((tried) => index.some((row) => has(row, tried))) ?? whole;
  return { stems, weight: Math.log(1 + index.length / (1 + index.filter((row) => has(row, stems)).length)) };
}

/** Returns the titles of the key, command or metric that has this name. "add user" also names `ctl user add`. */
function titlesOf(name) {
  return [name, `ctl ${name}`, `ctl ${name.split(/\s+/).reverse().join(' ')}`, `pillarbox_${name}`];
}

/** Of a line from the log only the event counts, of a setting its key, and of a metric's line its name. */
function queryOf(index, typed) {
  const wanted = (typed.match(/"event":"([^"]+)"/)?.[1] ?? typed.match(/^\s*(\w+[._][\w.]+)(: |:$|[={])/)?.[1] ?? typed)
    .trim().replace(/^(sudo )?(pillarbox )?ctl (?=\S)/, '');
  const all = wanted.split(/\s+/).filter((word) => /[a-z0-9]/i.test(word));
  const telling = all.filter((word) => !STOP_WORDS.test(word.toLowerCase()));
  const terms = (telling.length > 0 ? telling : all).map((word) => termOf(index, word));
  return {
    terms,
    weight: terms.reduce((sum, term) => sum + term.weight, 0),
    titles: titlesOf(wanted.toLowerCase()),
    isRoute: LIKE_A_ROUTE.test(wanted),
    pairs: all.slice(1).map((word, i) => stemsOf(`${all[i]} ${word}`)),
  };
}

/** Near 1 for a word that is frequent in a short text. */
function densityOf(text, stems) {
  const count = text.split(stems).length - 1;
  return count / (count + 0.6 + text.length / 1500);
}

/** Routes repeat the commands, so they come late unless the query looks like one. Pages on the design always do. */
function rankOf({ url }, { isRoute }) {
  if (url.startsWith('operating/routes')) return isRoute ? 3 : 0.5;
  return url.startsWith('operating/') ? 1 : 0.5;
}

/** A key or command that is typed in full comes first. Then count a title with few other words, the text, and words in the query's order. */
function scoreOf(row, query) {
  const { part, page, title, text } = row;
  const mean = (valueOf) => query.terms.reduce((sum, term) => sum + term.weight * valueOf(term.stems), 0) / query.weight;
  const isNamed = part.kind !== 'section' && query.titles.includes(part.title.toLowerCase());
  const inTitle = mean((stems) => title.includes(stems));
  const titleFilled = query.terms.filter(({ stems }) => title.includes(stems)).map(({ stems }) => stems.trimEnd()).join('').length / title.length;
  const inOrder = query.pairs.filter((pair) => has(row, pair)).length / (query.pairs.length || 1);
  const inText = query.isRoute ? 0 : mean((stems) => densityOf(text, stems));
  const score = 10 * isNamed + inTitle * (1 + 2 * titleFilled) + 0.6 * mean((stems) => page.includes(stems)) + 2 * inText + 0.7 * inOrder;
  return score * mean((stems) => has(row, stems)) * rankOf(part, query);
}

/** A part may lack half of the words, since a pasted message has addresses and numbers that the manual does not have. */
function find(index, query) {
  return index.filter((row) => query.terms.filter(({ stems }) => has(row, stems)).length >= query.terms.length / 2)
    .map((row) => ({ part: row.part, score: scoreOf(row, query) }))
    .sort((a, b) => b.score - a.score)
    .map(({ part }) => part);
}

function element(tag, properties, ...children) {
  const made = Object.assign(document.createElement(tag), properties);
  made.append(...children);
  return made;
}

function isWanted(word, terms) {
  return terms.some(({ stems }) => stems.includes(stemsOf(word)) || stemsOf(word).startsWith(stems));
}

function marked(text, { terms }) {
  return text.split(/([a-z0-9]+)/i).map((piece, i) => (i % 2 && isWanted(piece, terms) ? element('mark', {}, piece) : piece));
}

/** Shows the place of the rarest word that the title lacks. */
function snippet({ title, text }, { terms }) {
  const words = [...text.matchAll(/\S+/g)];
  const rarestFirst = terms.filter(({ stems }) => !stemsOf(title).includes(stems)).sort((a, b) => b.weight - a.weight);
  const at = rarestFirst.map(({ stems }) => words.find(([word]) => stemsOf(word).includes(stems))).find(Boolean)?.index ?? 0;
  const start = at < SNIPPET_CHARS / 2 ? 0 : text.lastIndexOf(' ', at - SNIPPET_CHARS / 4) + 1;
  return (start > 0 ? '… ' : '') + text.slice(start, start + SNIPPET_CHARS) + (start + SNIPPET_CHARS < text.length ? ' …' : '');
}

function statusOf(count) {
  if (count > RESULTS_MAX) return `The best ${RESULTS_MAX} of ${count}`;
  return `${count || 'Nothing'} found`;
}

async function search() {
  const index = await loadIndex();
  const query = queryOf(index, input.value);
  results.hidden = query.terms.length === 0;
  const found = results.hidden ? [] : find(index, query);
  results.querySelector('p').textContent = statusOf(found.length);
  results.querySelector('ol').replaceChildren(...found.slice(0, RESULTS_MAX).map((part) => element('li', {},
    element('a', { href: new URL(part.url, root) },
      element('b', {}, ...marked(part.title, query)),
      element('small', {}, part.page === part.title ? '' : part.page),
      element('span', {}, ...marked(snippet(part, query), query))))));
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
