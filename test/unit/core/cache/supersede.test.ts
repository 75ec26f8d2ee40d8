// What the response to a revalidation means for the stored response.
import { describe, expect, it } from 'vitest';
import type { StoredResponse } from '../../../../core/cache/stored-response.ts';
import { decideStorable, type Exchange } from '../../../../core/cache/storing/storable.ts';
import {
  decideStorableOver,
  decideSuperseding,
  siblingOf,
} from '../../../../core/cache/storing/supersede.ts';
import type { Fields } from '../../../../core/http/fields.ts';
import { DEFAULT_CACHE_POLICY as POLICY } from '../../../support/cache/default-cache-policy.ts';

const FRESH: Fields = [['cache-control', 'max-age=60']];
const PRIVATE: Fields = [['cache-control', 'private']];
const ETAG = ['etag', '"2"'] as const;
const NO_CACHE: Fields = [['cache-control', 'no-cache'], ETAG];
const ZERO_TTL: Fields = [['cache-control', 'max-age=0'], ETAG];
const AUTHORIZED = { method: 'GET', fields: [['authorization', 'Bearer 1']] } as const;
const GET = { method: 'GET', fields: [] };
const HEAD = { method: 'HEAD', fields: [] };
const RANGE = { method: 'GET', fields: [['range', 'bytes=0-1']] } as const;
const KEYED = { method: 'GET', fields: [['x-api-key', '1']] } as const;

function exchangeOf(
  request: Exchange['request'],
  status: number,
  fields: Fields,
  keyParts: Fields = [],
): Exchange {
  return { request, response: { status, fields }, keyParts, requestedAt: 0, receivedAt: 0 };
}

function storedOf(exchange: Exchange, policy = POLICY): StoredResponse {
  const storable = decideStorable(exchange, policy);
  if (storable.type !== 'storable') throw new Error(storable.reason);
  return storable.stored;
}

const FRESH_PAGE = storedOf(exchangeOf(GET, 200, FRESH));
const stale = (stored: StoredResponse): StoredResponse => ({ ...stored, freshUntilAt: 0 });
const PAGE = stale(FRESH_PAGE);
const WITH_COOKIE = { method: 'GET', fields: [['cookie', 'who=1']] } as const;

function effectOn(stored: StoredResponse, exchange: Exchange, isSibling = false, policy = POLICY) {
  const cached = { stored, isSibling };
  return decideSuperseding(cached, exchange, decideStorableOver(cached, exchange, policy), policy);
}

describe('decideSuperseding', () => {
  it.each<[string, Exchange['request'], number, Fields, string]>([
    ['a new version', GET, 200, FRESH, 'replaced'],
    // The background fill replaces the page, and a removal would refuse that fill.
    ['a part of a new version', RANGE, 206, [...FRESH, ['content-range', 'bytes 0-1/9']], 'unaffected'],
    [
      'a part that only cookies keep from being stored',
      { method: 'GET', fields: [...RANGE.fields, ...WITH_COOKIE.fields] },
      206,
      [...FRESH, ['content-range', 'bytes 0-1/9']],
      'unaffected',
    ],
    ['a version with another Vary', GET, 200, [...FRESH, ['vary', 'x']], 'replaced'],
    ['a cacheable redirect', GET, 301, FRESH, 'withdrawn'],
    ['a version without a TTL', GET, 200, [], 'withdrawn'],
    ['a 400', GET, 400, [], 'withdrawn'],
    ['a 403 to an API key', KEYED, 403, [], 'withdrawn'],
    ['a private page for a user', WITH_COOKIE, 200, PRIVATE, 'withdrawn'],
    ['a private HEAD', HEAD, 200, PRIVATE, 'withdrawn'],
    ['several private ranges', RANGE, 206, PRIVATE, 'withdrawn'],
    ['a version with no-cache', GET, 200, NO_CACHE, 'withdrawn'],
    ['a version with max-age=0', GET, 200, ZERO_TTL, 'withdrawn'],
    ['a version without a TTL for a user', WITH_COOKIE, 200, [ETAG], 'withdrawn'],
    ['a version with no-cache for a user', WITH_COOKIE, 200, NO_CACHE, 'withdrawn'],
    ['a version with max-age=0 for an API key', KEYED, 200, ZERO_TTL, 'withdrawn'],
    ['a page that only Authorization keeps from being stored', AUTHORIZED, 200, FRESH, 'unaffected'],
    ['a public HEAD', HEAD, 200, FRESH, 'unaffected'],
    ['an origin without HEAD', HEAD, 405, [], 'unaffected'],
    ['a bad range', RANGE, 400, [], 'unaffected'],
    ['an unsatisfiable range', RANGE, 416, [], 'unaffected'],
    ["a 304 for the client's own copy", GET, 304, [], 'unaffected'],
    ['a wrong API key', KEYED, 401, [], 'unaffected'],
    ['an unacceptable Accept', GET, 406, [], 'unaffected'],
    ['a rate limit', GET, 429, [], 'unaffected'],
    ["Cloudflare's 522", GET, 522, [], 'unaffected'],
  ])('for %s, which never removes a fresh page', (_, request, status, fields, expected) => {
    const exchange = exchangeOf(request, status, fields);
    expect([effectOn(PAGE, exchange), effectOn(FRESH_PAGE, exchange)]).toEqual([expected, 'unaffected']);
  });

  it("keeps a page that only a client's cookies keep from getting the route's TTL", () => {
    const policy = { ...POLICY, defaultTtlSeconds: 60 };
    const exchange = exchangeOf(WITH_COOKIE, 200, []);
    expect(decideStorable(exchange, policy)).toEqual({ type: 'not-stored', reason: 'cookie' });
    expect(effectOn(PAGE, exchange, false, policy)).toBe('unaffected');
  });

  it('withdraws the response of an API key that is revoked', () => {
    const ofKey = stale(storedOf(exchangeOf(KEYED, 200, FRESH, KEYED.fields)));
    expect(effectOn(ofKey, exchangeOf(KEYED, 401, [], KEYED.fields))).toBe('withdrawn');
  });

  it('distinguishes the key that fetched a shared response from a wrong one', () => {
    const shared = stale(storedOf(exchangeOf(KEYED, 200, [['cache-control', 's-maxage=60']])));
    const wrong = { method: 'GET', fields: [['x-api-key', '2']] } as const;
    expect([KEYED, wrong].map((request) => effectOn(shared, exchangeOf(request, 401, [])))).toEqual([
      'withdrawn',
      'unaffected',
    ]);
  });

  it('withdraws a page that was stored for cookies, once they prevent storing', () => {
    const forCookies = stale(storedOf(exchangeOf(WITH_COOKIE, 200, [['cache-control', 's-maxage=60']])));
    expect(effectOn(forCookies, exchangeOf(WITH_COOKIE, 200, []))).toBe('withdrawn');
  });

  it("lets no fallback pool withdraw the primary pool's response", () => {
    expect(effectOn(PAGE, exchangeOf(GET, 404, [], [['fallback:', 'spare']]))).toBe('unaffected');
  });
});

describe('an error for a URL with a cached page', () => {
  const policy = { ...POLICY, defaultTtlSeconds: 60 };
  const VARY: Fields = [['vary', 'x']];
  it.each<[string, StoredResponse | null, boolean, Fields, string]>([
    ["with the route's TTL, for a reload", FRESH_PAGE, false, [], 'not-stored'],
    ["with the route's TTL, for a revalidation", PAGE, false, [], 'not-stored'],
    ["with the origin's TTL, for a reload", FRESH_PAGE, false, FRESH, 'not-stored'],
    ['without Vary, for another variant', FRESH_PAGE, true, FRESH, 'not-stored'],
    ['with its Vary, for another variant', { ...FRESH_PAGE, vary: [['x', '1']] }, true, VARY, 'storable'],
    ['with another Vary', { ...FRESH_PAGE, vary: [['y', '1']] }, true, VARY, 'not-stored'],
    ['that is an error itself', { ...PAGE, status: 404 }, false, [], 'storable'],
    ['that is purged', null, false, [], 'storable'],
  ])('%s', (_, stored, isSibling, fields, type) => {
    const cached = stored && { stored, isSibling };
    expect(decideStorableOver(cached, exchangeOf(GET, 404, fields), policy).type).toBe(type);
  });
});

describe('a vary miss', () => {
  const varyingBy = (name: string, status = 200) =>
    storedOf(exchangeOf(GET, status, [...FRESH, ['vary', name]]));
  const request = { method: 'GET', fields: [['x-theme', 'dark']], keyParts: [] } as const;

  it('concerns a page with the same key parts, and a stale one first', () => {
    const [fresh, old] = [varyingBy('X-Theme'), stale(varyingBy('X-Theme'))];
    expect(siblingOf(request, [fresh], 0)).toBe(fresh);
    expect(siblingOf(request, [fresh, old], 0)).toBe(old);
    const others = [varyingBy('X-Theme', 404), { ...old, keyParts: [['route:', 'other']] as const }];
    expect(siblingOf(request, others, 0)).toBeUndefined();
  });

  it.each<[number, Fields, string]>([
    [404, [], 'withdrawn'],
    [404, [...FRESH, ['vary', 'x-theme']], 'withdrawn'],
    [302, [], 'withdrawn'],
    [200, PRIVATE, 'withdrawn'],
    [200, [], 'unaffected'],
    [200, FRESH, 'unaffected'],
    [429, [], 'unaffected'],
    [503, [], 'unaffected'],
  ])('with %i and %j leaves it %s', (status, fields, expected) => {
    expect(effectOn(PAGE, exchangeOf(request, status, fields), true)).toBe(expected);
  });
});
