// The rules for cookies, which hold on every caching route.
import { describe, expect, it } from 'vitest';
import type { CachePolicy, ReusePolicy } from '../../../../core/cache/policy.ts';
import { anonymousFields, sessionHeaders } from '../../../../core/cache/request-identity.ts';
import { ROUTE_PART } from '../../../../core/cache/route-scope.ts';
import { decideReuse } from '../../../../core/cache/serving/reuse.ts';
import { evaluateHeadResponse } from '../../../../core/cache/storing/head-update.ts';
import { freshen } from '../../../../core/cache/storing/revalidation.ts';
import { decideStorable, type Exchange } from '../../../../core/cache/storing/storable.ts';
import { DEFAULT_CACHE_POLICY } from '../../../support/cache/default-cache-policy.ts';

type Headers = Record<string, string>;
const PLAIN: CachePolicy = { ...DEFAULT_CACHE_POLICY, defaultTtlSeconds: 60 };
const OF_ASSET: ReusePolicy = { ...PLAIN, hasAssetPath: true };
const [UNKNOWN, SESSION, KEY] = [{ cookie: 'who=1' }, { cookie: 'sid=1' }, { 'x-api-key': '1' }];
const control = (value: string): Headers => ({ 'cache-control': value });
const TTL = control('max-age=60');

const exchangeOf = (request: Headers, response: Headers, status = 200): Exchange => ({
  request: { method: 'GET', fields: Object.entries(request) },
  response: {
    status,
    fields: Object.entries({ 'content-type': 'text/javascript', etag: 'W/"1"', ...response }),
  },
  keyParts: [],
  requestedAt: 0,
  receivedAt: 0,
});

function storedOf(request: Headers, response: Headers) {
  const decision = decideStorable(exchangeOf(request, response), PLAIN);
  if (decision.type !== 'storable') throw new Error(`Not stored: ${decision.reason}`);
  return decision.stored;
}

const lookUp = (request: Headers, stored: ReturnType<typeof storedOf>, policy: ReusePolicy = PLAIN) =>
  decideReuse({ method: 'GET', fields: Object.entries(request), keyParts: [] }, [stored], 1, policy);

const PUBLIC = control('public, max-age=60');
const cookie = (value: string): Headers => ({ cookie: value });

describe.each<[Headers, Headers, Partial<CachePolicy>, boolean]>([
  [{}, TTL, {}, true],
  [UNKNOWN, {}, {}, false],
  [UNKNOWN, TTL, {}, false],
  [UNKNOWN, control('max-age=60, s-maxage=0'), {}, false],
  [UNKNOWN, PUBLIC, {}, true],
  [UNKNOWN, control('s-maxage=60'), {}, true],
  [UNKNOWN, { 'cdn-cache-control': 'public, max-age=60' }, {}, true],
  [KEY, {}, {}, false],
  [KEY, TTL, {}, false],
  [{ authorization: 'Bearer 1' }, control('max-age=60, must-revalidate'), {}, false],
  // Sessions.
  [SESSION, PUBLIC, {}, false],
  [SESSION, PUBLIC, { sessionCookies: [] }, true],
  [SESSION, TTL, { sessionCookies: [] }, false],
  [SESSION, PUBLIC, { shareWithCookies: true }, false],
  [SESSION, PUBLIC, { shareWithCookies: ['sid'] }, false],
  [cookie('_ga=1'), PUBLIC, { sessionCookies: ['_ga'] }, false],
  // Ignored cookies.
  [cookie('_ga=1; AWSALB=2; __CF_BM=3'), {}, {}, true],
  [cookie('_ga=1; who=1'), TTL, {}, false],
  [cookie('_ga=1, who=1'), TTL, {}, false],
  [cookie('_ga=1 who=1'), TTL, {}, false],
  [cookie('_ga=id:a==,consent:yes, more'), TTL, {}, true],
  [cookie('_gallery=1'), TTL, {}, false],
  [cookie('_ga=1; who=1'), {}, { shareWithCookies: ['wh*'] }, true],
  [cookie('who=1; other=1'), TTL, { shareWithCookies: ['who'] }, false],
  [UNKNOWN, TTL, { shareWithCookies: [] }, false],
  [UNKNOWN, {}, { shareWithCookies: true }, true],
  // Forms.
  [cookie('csrftoken=1'), PUBLIC, {}, false],
  [cookie('who=1; XSRF-TOKEN=1'), control('s-maxage=60'), {}, false],
  [cookie('csrftoken=1'), { ...PUBLIC, vary: 'Cookie' }, {}, true],
  [cookie('csrftoken=1'), PUBLIC, { shareWithCookies: true }, true],
])('a request with %j, a response with %j, and a route with %j', (request, response, settings, expected) => {
  const policy = { ...PLAIN, ...settings };

  it(`fills the cache: ${expected}`, () => {
    expect(decideStorable(exchangeOf(request, response), policy).type === 'storable').toBe(expected);
  });

  it('renews it by a 304 in the same cases', () => {
    const before = { ...storedOf({}, TTL), fields: exchangeOf({}, response).response.fields };
    const renewed = freshen(before, { ...exchangeOf(request, {}), fields: [] }, policy);
    expect(renewed.type === 'freshened' && renewed.keepMs > 0).toBe(expected);
  });
});

it('stores a public asset for a request with a CSRF cookie, but no page at such a path', () => {
  const request = { method: 'GET', fields: Object.entries(cookie('csrftoken=1')), hasAssetPath: true };
  const types = [PUBLIC, { ...PUBLIC, 'content-type': 'text/html' }].map(
    (response) => decideStorable({ ...exchangeOf({}, response), request }, PLAIN).type,
  );
  expect(types).toEqual(['storable', 'not-stored']);
});

it("takes a miss for one of the URL only if no variant is of the request's own route", () => {
  const own = storedOf({}, { vary: 'Accept' });
  const other = { ...own, keyParts: [[ROUTE_PART, 'other']] as const };
  const request = { method: 'GET', fields: Object.entries({ accept: 'a/b' }), keyParts: [] };
  const decisions = [[other], [other, own]].map((stored) => decideReuse(request, stored, 1, PLAIN).decision);
  expect(decisions).toMatchObject([{ forward: 'uri-miss' }, { forward: 'vary-miss' }]);
});

it('serves nothing that 0.8.0 has stored against the rules, not even stale or as another variant', () => {
  const stored = storedOf({}, { ...TTL, etag: '"1"', vary: 'Accept' });
  const indexes = [stored, { ...stored, mayBePersonal: true }, { ...stored, digest: 'b1' }].map((one) => [
    lookUp({}, one).index,
    lookUp({ accept: 'a/b' }, one).index,
  ]);
  expect(indexes).toEqual([
    [0, null],
    [null, null],
    [null, null],
  ]);
  expect(lookUp({}, storedOf(UNKNOWN, PUBLIC)).decision.type).toBe('hit');
});

it.each<[Headers, string]>([
  [{}, 'miss'],
  [{ 'content-type': 'image/png' }, 'miss'],
  [{ 'content-type': 'text/css; charset=UTF-8' }, 'hit'],
  [{ 'content-type': 'font/woff2' }, 'hit'],
  [TTL, 'hit'],
  [{ etag: '"1"' }, 'hit'],
  [{ 'last-modified': new Date(0).toUTCString() }, 'hit'],
  [{ ...TTL, 'content-type': 'text/html' }, 'miss'],
])('an asset with %j is a %s for a session', (response, type) => {
  expect(lookUp(SESSION, storedOf({}, response), OF_ASSET).decision.type).toBe(type);
});

describe('a response that a crawler has stored', () => {
  const FILE = { etag: '"1"' };

  it.each<[string, Headers, Headers, ReusePolicy, string]>([
    ['no cookies', {}, {}, PLAIN, 'hit'],
    ['an unlisted cookie', UNKNOWN, {}, PLAIN, 'miss'],
    ["the origin's TTL", UNKNOWN, TTL, PLAIN, 'hit'],
    ['an empty sessionCookies', UNKNOWN, {}, { ...PLAIN, sessionCookies: [] }, 'miss'],
    ['an ignored cookie', cookie('_ga=1'), {}, PLAIN, 'hit'],
    ['a listed cookie', UNKNOWN, {}, { ...PLAIN, shareWithCookies: ['who'] }, 'hit'],
    ['another listed cookie', UNKNOWN, {}, { ...PLAIN, shareWithCookies: ['other'] }, 'miss'],
    ['shareWithCookies', UNKNOWN, {}, { ...PLAIN, shareWithCookies: true }, 'hit'],
    ['a static asset', UNKNOWN, FILE, OF_ASSET, 'hit'],
    ["an asset's validators at a page's path", UNKNOWN, FILE, PLAIN, 'miss'],
    ["a generated response at an asset's path", UNKNOWN, {}, OF_ASSET, 'miss'],
  ])('with %s, %j and %j', (_, request, response, policy, type) => {
    expect(lookUp(request, storedOf({}, response), policy).decision.type).toBe(type);
  });

  it('is not kept at hand for a customer in case the origin fails', () => {
    expect(lookUp(UNKNOWN, storedOf({}, {}))).toEqual({
      decision: { type: 'miss', forward: 'request', reason: 'cookie' },
      index: null,
    });
  });

  it('serves a client whose cookies are all in Vary or in the cache key', () => {
    const keyParts = [['cookie:who', '1']] as const;
    const [varying, keyed] = [storedOf(UNKNOWN, { vary: 'Cookie' }), { ...storedOf({}, {}), keyParts }];
    const request = { method: 'GET', fields: Object.entries(UNKNOWN), keyParts };
    const reuses = [lookUp(UNKNOWN, varying), decideReuse(request, [keyed], 1, PLAIN)];
    expect(reuses.map(({ decision }) => decision.type)).toEqual(['hit', 'hit']);
  });
});

const WITHHELD = 'max-age=60, no-cache="Set-Cookie"';

describe.each<[string, boolean, Headers, Partial<CachePolicy>, boolean, string?]>([
  ['a page', false, TTL, {}, false],
  ['a public page', false, PUBLIC, {}, false],
  ['a page that withholds the cookie', false, control(WITHHELD), {}, false],
  ['a public page that withholds the cookie', false, control(`public, ${WITHHELD}`), {}, true],
  ["a public page at an asset's path", true, { ...PUBLIC, 'content-type': 'text/html' }, {}, false],
  ['a static asset', true, TTL, {}, false],
  ['a public static asset', true, PUBLIC, {}, true],
  ['a public static asset without a TTL from the origin', true, control('public'), {}, false],
  ['a page with an empty sessionCookies', false, PUBLIC, { sessionCookies: [] }, false],
  ['a page with shareWithCookies: true', false, PUBLIC, { shareWithCookies: true }, false],
  ["a page, and a balancer's cookie", false, {}, {}, true, 'AWSALB'],
  ["a page with a TTL, and a bot filter's cookie", false, TTL, {}, true, 'DataDome'],
  ["a challenge without a TTL, and a bot filter's cookie", false, {}, {}, false, 'DataDome'],
  ['a page, and a listed cookie', false, {}, { shareWithCookies: ['SERVERID'] }, true, 'SERVERID'],
  [
    "a page with setCookie: bypass, and a balancer's cookie",
    false,
    TTL,
    { setCookie: 'bypass' },
    false,
    'AWSALB',
  ],
  ['a page with setCookie: strip', false, {}, { setCookie: 'strip' }, true],
  ['a page with setCookie: keep', false, TTL, { setCookie: 'keep' }, true],
  ['a page with setCookie: keep, but no TTL', false, {}, { setCookie: 'keep' }, false],
  [
    'a page with setCookie: keep, but a TTL of zero',
    false,
    control('max-age=0'),
    { setCookie: 'keep' },
    false,
  ],
])('%s that sets a cookie', (_, hasAssetPath, headers, settings, isStored, name = 'csrftoken') => {
  const policy = { ...PLAIN, ...settings };
  const response = { ...headers, 'set-cookie': `${name}=1` };
  const request = { method: 'GET', fields: [], hasAssetPath };
  const refusal = isStored ? null : 'set-cookie';

  it(`is stored: ${isStored}`, () => {
    const decision = decideStorable({ ...exchangeOf({}, response), request }, policy);
    expect(decision.type === 'storable' ? null : decision.reason).toBe(refusal);
    const isShared =
      decision.type === 'storable' && decision.stored.fields.some(([one]) => one === 'set-cookie');
    expect(isShared).toBe(isStored && settings.setCookie === 'keep');
  });

  it('is renewed by a 304 or a HEAD in the same cases, so that what an earlier release has stored expires', () => {
    const stored = { ...storedOf({}, TTL), fields: exchangeOf({}, headers).response.fields };
    const fields = Object.entries({ etag: 'W/"1"', 'set-cookie': `${name}=2` });
    const update = { fields, request, requestedAt: 0, receivedAt: 0 };
    expect(freshen(stored, update, policy)).toMatchObject({ notStoredReason: refusal });
    expect(evaluateHeadResponse(stored, 0, { ...update, status: 200 }, policy).type).toBe(
      isStored ? 'renewed' : 'unrelated',
    );
  });
});

describe.each<[string, Partial<CachePolicy>, Headers]>([
  ['the default', {}, {}],
  ['its status', { defaultTtlSeconds: 0, statusTtlSeconds: { 200: 60 } }, {}],
  ['the minimum', { minTtlSeconds: 60 }, control('max-age=0')],
  [
    'a heuristic',
    { defaultTtlSeconds: 0, heuristics: true },
    { 'last-modified': new Date(-1e9).toUTCString() },
  ],
])('a TTL from %s', (_, settings, response) => {
  const policy = { ...PLAIN, ...settings };
  const isReused = (request: Headers, more: Headers) => {
    const decision = decideStorable(exchangeOf(request, { ...more, ...response }), policy);
    return decision.type === 'storable' && lookUp(request, decision.stored, policy).decision.type === 'hit';
  };

  it('applies only without cookies, despite public', () => {
    expect([{}, UNKNOWN].map((request) => isReused(request, control('public')))).toEqual([true, false]);
  });
});

it('serves a stored 406 only if the route lists that status', () => {
  const stored = { ...storedOf({}, TTL), status: 406 };
  const policies = [PLAIN, { ...PLAIN, statusTtlSeconds: { 406: 1 } }];
  expect(policies.map((policy) => lookUp({}, stored, policy).index)).toEqual([null, 0]);
});

it('stores a response that sets no cookie on a route with setCookie: bypass', () => {
  expect(decideStorable(exchangeOf({}, TTL), { ...PLAIN, setCookie: 'bypass' }).type).toBe('storable');
});

it.each<[string, CachePolicy['shareWithCookies'], boolean]>([
  ['who=1', false, true],
  ['who=1', ['other'], true],
  ['who=1', ['who'], false],
  ['who=1', true, false],
  ['AWSALB=1', false, false],
])(
  'with the cookie %s and shareWithCookies: %j, the origin may know the user: %s',
  (value, shared, isKnown) => {
    const fields = Object.entries(cookie(value));
    const policy = { ...PLAIN, shareWithCookies: shared, shareWithCredentials: true };
    expect(sessionHeaders(() => fields, [], policy)).toEqual(isKnown ? ['cookie'] : []);
    expect(anonymousFields({ fields }, [], policy)).toEqual(isKnown ? [] : fields);
  },
);

it('assumes a credential behind forward auth, unless the route has shareWithCredentials', () => {
  expect(sessionHeaders(() => [], [], { shareWithCookies: true })).toEqual(['any credential']);
});
