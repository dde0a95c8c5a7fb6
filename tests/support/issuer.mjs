// An OAuth issuer on loopback: oidc-provider, with the clients "webmail" and "pillarbox". issuer.py starts it and explains /test/.
import crypto from 'node:crypto';
import fs from 'node:fs';
import https from 'node:https';

// Debian 12's node 18 lacks these.
globalThis.crypto ??= crypto.webcrypto;
globalThis.CryptoKey ??= (await crypto.webcrypto.subtle.generateKey({ name: 'HMAC', hash: 'SHA-256' }, false, ['sign'])).constructor;
URL.parse ??= (text, base) => (URL.canParse(text, base) ? new URL(text, base) : null);

const setup = JSON.parse(process.argv[2]);
const { default: Provider } = await import(setup.modules + '/oidc-provider/lib/index.js');
const RESOURCE = 'urn:example:mail';
const state = { format: 'RS256', down: false, requests: [] };
let keys, provider;

function makeKeys() {
  const pairs = { RS256: crypto.generateKeyPairSync('rsa', { modulusLength: 2048 }), ES256: crypto.generateKeyPairSync('ec', { namedCurve: 'P-256' }) };
  keys = Object.entries(pairs).map(([alg, pair]) => ({ ...pair.privateKey.export({ format: 'jwk' }), alg, kid: crypto.randomUUID() }));
  const format = () => (state.format === 'opaque' ? {} : { accessTokenFormat: 'jwt', jwt: { sign: { alg: state.format } } });
  provider = new Provider(setup.url, {
    jwks: { keys },
    clients: [
      { client_id: 'webmail', client_secret: setup.secret, redirect_uris: [setup.redirect], token_endpoint_auth_method: 'client_secret_post' },
      { client_id: 'pillarbox', client_secret: setup.secret, redirect_uris: [], response_types: [], grant_types: [] },
    ],
    claims: { email: ['email'] },
    findAccount: (ctx, id) => ({ accountId: id, claims: () => ({ sub: id, email: id }) }),
    extraTokenClaims: (ctx, token) => ({ email: token.accountId }),
    features: {
      devInteractions: { enabled: false },
      introspection: { enabled: true, allowedPolicy: () => true },
      revocation: { enabled: true },
      resourceIndicators: {
        defaultResource: () => RESOURCE,
        useGrantedResource: () => true,
        getResourceServerInfo: () => ({ scope: 'email', audience: 'mail', ...format() }),
      },
    },
  });
}

// In place of a form: the user is whom login_hint names, and agrees to everything.
async function interact(request, response) {
  const { params } = await provider.interactionDetails(request, response);
  const grant = new provider.Grant({ accountId: params.login_hint, clientId: params.client_id });
  grant.addOIDCScope(params.scope);
  grant.addResourceScope(RESOURCE, params.scope);
  await provider.interactionFinished(request, response, { login: { accountId: params.login_hint }, consent: { grantId: await grant.save() } });
}

function sign({ header, claims }) {
  const jwk = keys[0];
  const text = [{ alg: jwk.alg, kid: jwk.kid, ...header }, claims].map((part) => Buffer.from(JSON.stringify(part)).toString('base64url')).join('.');
  return text + '.' + crypto.sign('sha256', Buffer.from(text), { key: jwk, format: 'jwk' }).toString('base64url');
}

async function serve(request, response) {
  const control = { '/test/sign': sign, '/test/rotate': makeKeys, '/test/state': (changes) => Object.assign(state, changes) }[request.url];
  if (control) {
    let body = '';
    for await (const piece of request) body += piece;
    return response.end(JSON.stringify(control(JSON.parse(body)) ?? null));
  }
  state.requests.push(request.url);
  if (state.down) return response.writeHead(502).end();
  return request.url.startsWith('/interaction/') ? interact(request, response) : provider.callback()(request, response);
}

makeKeys();
https.createServer({ cert: fs.readFileSync(setup.certificate), key: fs.readFileSync(setup.key) }, serve).listen(setup.port, '127.0.0.1');
