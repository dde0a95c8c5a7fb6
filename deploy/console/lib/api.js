// Calls /v1. Answers are JSON as /v1/openapi.json describes it.
import { sentence } from './format.js';
import { translated } from './server_texts.js';
import { t } from './texts.js';

/** Where the console lies, with a slash at its end. Behind a proxy that may be below a path. */
export const BASE = new URL('..', import.meta.url).href;

const JOB_POLL_MS = 500;
/** @type {WeakMap<object, string | null>} the ETag of each answer */
const tags = new WeakMap();

/** @typedef {import('./server_texts.js').Coded} Coded */
/** @typedef {Record<string, string | number | boolean | null | undefined>} Query */

export class ApiError extends Error {
  /** @param {number} status 0 if there was no answer @param {{code?: string, field?: string, detail?: string, detail_coded?: Coded, title?: string}} problem */
  constructor(status, problem) {
    super(sentence(problem.detail || problem.title || t('api.status', { status })));
    this.status = status;
    this.code = problem.code ?? '';
    this.field = problem.field ?? '';
    /** The server's own words, if it is the server that refused. */
    this.detail = '';
    this.coded = problem.detail_coded;
  }
}

/** @param {number} status @param {ConstructorParameters<typeof ApiError>[1]} problem as the server sent it */
function refusal(status, problem) {
  const detail = problem.detail || problem.title || '';
  return Object.assign(new ApiError(status, { ...problem, detail: detail && (translated(detail, problem.detail_coded) ?? detail) }), { detail });
}

/** Events with a detail: `signed-out` with its reason, `warning` with the server's text and its code, and `job` with the job, while one runs and at its end. */
export const events = new EventTarget();

/** A tag for templates that escapes each value: path`/users/${address}`. @param {TemplateStringsArray} parts @param {...(string | number)} values */
export function path(parts, ...values) {
  return String.raw(parts, ...values.map((value) => encodeURIComponent(value).replaceAll('%40', '@')));
}

/** @param {string} base @param {Query} query of which empty values are left out */
export function withQuery(base, query) {
  const pairs = Object.entries(query).filter(([, value]) => value || value === 0);
  return pairs.length ? `${base}?${pairs.map(([key, value]) => path`${key}=${String(value)}`).join('&')}` : base;
}

/** @param {string} method @param {string} route @param {unknown} [body] @param {Record<string, string>} [headers] @param {number} [waitMs] for the answer */
async function send(method, route, body, headers, waitMs) {
  // The browser would resolve such a name, and send the request to another route.
  if (/\/\.\.?(\/|$)/.test(route.split('?')[0])) throw new ApiError(404, { detail: t('api.only_dots') });
  const response = await fetch(`${BASE}v1${route}`, {
    method,
    headers: { 'X-Pillarbox-Console': '1', ...(body !== undefined && { 'Content-Type': 'application/json' }), ...headers },
    body: JSON.stringify(body),
    cache: 'no-store',
    signal: waitMs ? AbortSignal.timeout(waitMs) : null,
  }).catch(() => {
    throw new ApiError(0, { detail: t('api.no_answer') });
  });
  const answer = await response.json().catch(() => null);
  if (response.status === 401 && route !== '/login' && !route.startsWith('/recovery/')) {
    events.dispatchEvent(new CustomEvent('signed-out', { detail: t('session.ended') }));
    throw new ApiError(401, { detail: t('session.had_ended') });
  }
  // A proxy's answer has no problem, and the API's own words for an outage are meant for programs.
  if (response.status > 500 && (!answer?.code || answer.detail_coded?.code === 'problem.unavailable')) {
    throw new ApiError(response.status, { ...answer, detail: t('api.outage') });
  }
  if (!response.ok) throw refusal(response.status, answer ?? {});
  if (answer) tags.set(answer, response.headers.get('ETag'));
  return { status: response.status, answer };
}

/** Waits for a job, and gives what its request would have given. @param {any} job */
async function finish(job) {
  const id = job.id;
  try {
    while (job.state === 'running') {
      events.dispatchEvent(new CustomEvent('job', { detail: job }));
      await new Promise((resolve) => { setTimeout(resolve, JOB_POLL_MS); });
      job = (await send('GET', path`/jobs/${id}`)).answer;
    }
  } finally {
    events.dispatchEvent(new CustomEvent('job', { detail: { id, state: 'ended' } }));
  }
  if (job.problem) throw refusal(job.status, job.problem);
  return job.result;
}

/** @type {(...request: Parameters<typeof send>) => Promise<any>} */
async function resultOf(...request) {
  const { status, answer } = await send(...request);
  return status === 202 ? finish(answer) : answer;
}

/** @type {typeof resultOf} */
async function call(...request) {
  const result = await resultOf(...request);
  for (const [i, words] of (result?.warnings ?? []).entries()) {
    events.dispatchEvent(new CustomEvent('warning', { detail: { words, coded: result.warnings_coded?.[i] } }));
  }
  return result;
}

/**
 * Gives the function by which a form saves. It replaces somebody else's change only after it has said so.
 * @param {string} route @param {object} shown the answer of `api.get` from which the form was filled
 */
export function saver(route, shown) {
  let tag = tags.get(shown);
  return async (/** @type {object} */ body) => {
    const saved = await call('PATCH', route, body, tag ? { 'If-Match': tag } : {}).catch(async (error) => {
      if (error.status !== 412) throw error;
      tag = tags.get(await call('GET', route));
      throw new ApiError(412, { detail: t('api.changed_elsewhere') });
    });
    tag = tags.get(saved);
    return saved;
  };
}

export const api = {
  /** @param {string} route @param {Query} [query] @param {number} [waitMs] after which it fails */
  get: (route, query = {}, waitMs = undefined) => call('GET', withQuery(route, query), undefined, {}, waitMs),
  /** @param {string} route @param {object} [body] */
  post: (route, body = {}) => call('POST', route, body),
  /** A POST whose caller shows the answer's `warnings`, so they do not become toasts. @param {string} route @param {object} body */
  postWithWarnings: (route, body) => resultOf('POST', route, body),
  /** A PUT that never replaces what exists. @param {string} route @param {object} body @param {string} field has the name, and gets that error */
  create: (route, body, field, detail = t('api.exists')) => call('PUT', route, body, { 'If-None-Match': '*' }).catch((error) => {
    throw error.status === 412 ? new ApiError(412, { field, detail }) : error;
  }),
  /** @param {string} route @param {object} body */
  patch: (route, body) => call('PATCH', route, body),
  /** @param {string} route @param {object} body */
  put: (route, body) => call('PUT', route, body),
  /** A change that fails if `shown`, an answer of `get`, is out of date. @param {object} shown @param {string} method @param {string} route @param {object} [body] */
  ifUnchanged: (shown, method, route, body) => call(method, route, body, { 'If-Match': tags.get(shown) ?? '*' }).catch((error) => {
    throw error.status === 412 || error.status === 404 ? new ApiError(412, { detail: t('api.changed_meanwhile') }) : error;
  }),
  /** @param {string} route @param {Query} [query] */
  delete: (route, query = {}) => call('DELETE', withQuery(route, query)),
  /** The dry run of a DELETE. The caller shows the answer's `warnings`. @param {string} route @param {Query} [query] */
  previewDelete: (route, query = {}) => resultOf('DELETE', withQuery(route, { ...query, dry_run: true })),

  /** The items of all pages, for lists that are short by nature. @param {string} route @param {Query} [query] @param {number} [waitMs] @returns {Promise<any[]>} */
  async all(route, query = {}, waitMs = undefined) {
    const items = [];
    let after = null;
    do {
      const page = await api.get(route, { ...query, after }, waitMs);
      items.push(...page.items);
      after = page.next;
    } while (after);
    return items;
  },
};
