// What the response to a revalidation means for the stored response.
import { describe, expect, it } from 'vitest';
import type { StoredResponse } from '../../../../core/cache/stored-response.ts';
import { decideStorable, type Exchange } from '../../../../core/cache/storing/storable.ts';
import { decideSuperseding, siblingOf, withdrawsSibling } from '../../../../core/cache/storing/supersede.ts';
import type { Fields } from '../../../../core/http/fields.ts';
import { DEFAULT_CACHE_POLICY as POLICY } from '../../../support/default-cache-policy.ts';

const FRESH: Fields = [['cache-control', 'max-age=60']];
const PRIVATE: Fields = [['cache-control', 'private']];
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

function storedOf(exchange: Exchange): StoredResponse {
  const storable = decideStorable(exchange, POLICY);
  if (storable.type !== 'storable') throw new Error(storable.reason);
  return storable.stored;
}

const PAGE = storedOf(exchangeOf(GET, 200, FRESH));
const effectOn = (stored: StoredResponse, exchange: Exchange) =>
  decideSuperseding(stored, exchange, decideStorable(exchange, POLICY), POLICY);

describe('decideSuperseding', () => {
  it.each<[string, Exchange['request'], number, Fields, string]>([
    ['a new version', GET, 200, FRESH, 'replaced'],
    ['a part of a new version', RANGE, 206, [...FRESH, ['content-range', 'bytes 0-1/9']], 'replaced'],
    ['a version with another Vary', GET, 200, [...FRESH, ['vary', 'x']], 'withdrawn'],
    ['a cacheable redirect', GET, 301, FRESH, 'withdrawn'],
    ['a version without a TTL', GET, 200, [], 'withdrawn'],
    ['a 400', GET, 400, [], 'withdrawn'],
    ['a 403 to an API key', KEYED, 403, [], 'withdrawn'],
    ['a private HEAD', HEAD, 200, PRIVATE, 'withdrawn'],
    ['several private ranges', RANGE, 206, PRIVATE, 'withdrawn'],
    ['a public HEAD', HEAD, 200, FRESH, 'unaffected'],
    ['an origin without HEAD', HEAD, 405, [], 'unaffected'],
    ['a bad range', RANGE, 400, [], 'unaffected'],
    ['an unsatisfiable range', RANGE, 416, [], 'unaffected'],
    ["a 304 for the client's own copy", GET, 304, [], 'unaffected'],
    ['a wrong API key', KEYED, 401, [], 'unaffected'],
    ['an unacceptable Accept', GET, 406, [], 'unaffected'],
    ['a rate limit', GET, 429, [], 'unaffected'],
    ["Cloudflare's 522", GET, 522, [], 'unaffected'],
  ])('for %s', (_, request, status, fields, expected) => {
    expect(effectOn(PAGE, exchangeOf(request, status, fields))).toBe(expected);
  });

  it('withdraws the response of an API key that is revoked', () => {
    const ofKey = storedOf(exchangeOf(KEYED, 200, FRESH, KEYED.fields));
    expect(effectOn(ofKey, exchangeOf(KEYED, 401, [], KEYED.fields))).toBe('withdrawn');
  });

  it('distinguishes the key that fetched a shared response from a wrong one', () => {
    const shared = storedOf(exchangeOf(KEYED, 200, FRESH));
    const wrong = { method: 'GET', fields: [['x-api-key', '2']] } as const;
    expect([KEYED, wrong].map((request) => effectOn(shared, exchangeOf(request, 401, [])))).toEqual([
      'withdrawn',
      'unaffected',
    ]);
  });

  it("keeps a fresh page, but no stale one, if only the client's cookies prevent storing", () => {
    const reload = exchangeOf({ method: 'GET', fields: [['cookie', '_ga=1']] }, 200, []);
    expect([0, 60_000].map((receivedAt) => effectOn(PAGE, { ...reload, receivedAt }))).toEqual([
      'unaffected',
      'withdrawn',
    ]);
  });

  it("lets no fallback pool withdraw the primary pool's response", () => {
    expect(effectOn(PAGE, exchangeOf(GET, 404, [], [['fallback:', 'spare']]))).toBe('unaffected');
  });

  it('removes a legacy response, which its successor does not overwrite', () => {
    const { mayBePersonal: _, ...legacy } = PAGE;
    expect(effectOn(legacy, exchangeOf(GET, 200, FRESH))).toBe('withdrawn');
  });
});

describe('a vary miss', () => {
  const varyingBy = (name: string, status = 200) =>
    storedOf(exchangeOf(GET, status, [...FRESH, ['vary', name]]));
  const request = {
    method: 'GET',
    fields: [
      ['accept-encoding', 'br'],
      ['x-theme', 'dark'],
    ],
    keyParts: [],
  } as const;

  it('applies to another coding of the page, and to a stale variant with the same key parts', () => {
    const appliesTo = (stored: StoredResponse, nowMs: number) =>
      siblingOf(request, [stored], nowMs) === stored;
    expect(appliesTo(varyingBy('Accept-Encoding'), 0)).toBe(true);
    expect(appliesTo(varyingBy('X-Theme'), 0)).toBe(false);
    expect(appliesTo(varyingBy('X-Theme'), 60_000)).toBe(true);
    expect(appliesTo(varyingBy('X-Theme', 404), 60_000)).toBe(false);
    expect(appliesTo({ ...varyingBy('X-Theme'), keyParts: [['route:', 'other']] }, 60_000)).toBe(false);
  });

  it('withdraws it only if the page is gone or protected', () => {
    const responses = [
      [404, []],
      [302, []],
      [200, PRIVATE],
      [200, []],
      [429, []],
      [503, []],
    ] as const;
    const withdrawn = responses.map(([status, fields]) =>
      withdrawsSibling(PAGE, exchangeOf(request, status, fields), POLICY),
    );
    expect(withdrawn).toEqual([true, true, true, false, false, false]);
  });
});
