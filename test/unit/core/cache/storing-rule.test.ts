// A response is stored only if it may be served again without asking the origin, and is used only while that holds.
import { describe, expect, it } from 'vitest';
import type { CachePolicy } from '../../../../core/cache/policy.ts';
import { decideReuse } from '../../../../core/cache/serving/reuse.ts';
import { type StoredResponse, staleSince } from '../../../../core/cache/stored-response.ts';
import { decideStorable } from '../../../../core/cache/storing/storable.ts';
import { DEFAULT_CACHE_POLICY } from '../../../support/cache/default-cache-policy.ts';

type Settings = Partial<CachePolicy>;

const NOW = Date.UTC(2026, 0, 1);
const GET = { method: 'GET', fields: [], keyParts: [] };
const VALIDATORS = { etag: '"1"', 'last-modified': 'Mon, 01 Jan 2024 00:00:00 GMT' };
const STARTER = { defaultTtlSeconds: 60, staleWhileRevalidateSeconds: 60 };
const control = (value: string) => ({ 'cache-control': value });

function decide(headers: Record<string, string>, settings: Settings) {
  const response = { status: 200, fields: Object.entries({ ...VALIDATORS, ...headers }) };
  const exchange = { request: GET, response, keyParts: [], requestedAt: NOW, receivedAt: NOW };
  return decideStorable(exchange, { ...DEFAULT_CACHE_POLICY, ...settings });
}

it.each<[Record<string, string>, Settings, string]>([
  [{}, {}, 'no-freshness'],
  [control('public'), {}, 'no-freshness'],
  [control('must-revalidate'), {}, 'no-freshness'],
  [{}, { minTtlSeconds: 60 }, 'no-freshness'],
  [{}, { staleWhileRevalidateSeconds: 60, staleIfErrorSeconds: 60 }, 'no-freshness'],
  [{}, { ...STARTER, statusTtlSeconds: { 200: 0 } }, 'no-freshness'],
  [{ 'last-modified': new Date(NOW - 9_000).toUTCString() }, { heuristics: true }, 'no-freshness'],
  [control('public, max-age=0'), {}, 'zero-ttl'],
  [control('public, max-age=0'), { ...STARTER, heuristics: true }, 'zero-ttl'],
  [control('max-age=60, s-maxage=0'), {}, 'zero-ttl'],
  [control('max-age=0, stale-if-error=60, must-revalidate'), {}, 'zero-ttl'],
  [{ expires: '0' }, STARTER, 'zero-ttl'],
  [control('no-cache'), {}, 'no-cache'],
  [control('no-cache'), STARTER, 'no-cache'],
  [control('no-cache, max-age=60, stale-if-error=60'), { minTtlSeconds: 60 }, 'no-cache'],
  [{ ...control('max-age=60, must-revalidate'), age: '60' }, {}, 'stale-on-arrival'],
  [{}, STARTER, 'stored'],
  [{}, { heuristics: true }, 'stored'],
  [control('max-age=1'), {}, 'stored'],
  [control('max-age=0'), { minTtlSeconds: 1 }, 'stored'],
  [control('max-age=0, stale-while-revalidate=1'), {}, 'stored'],
  [control('max-age=0, stale-if-error=1'), {}, 'stored'],
  [control('max-age=60, no-cache="Set-Cookie"'), {}, 'stored'],
  [{ ...control('no-cache'), 'cdn-cache-control': 'max-age=60' }, {}, 'stored'],
])('a response with validators and %j, on a route with %j: %s', (headers, settings, expected) => {
  const decision = decide(headers, settings);
  expect(decision.type === 'storable' ? 'stored' : decision.reason).toBe(expected);
});

it.each([
  ['max-age=1, stale-if-error=60', 'revalidate'],
  ['max-age=0, stale-if-error=60', 'miss'],
  ['stale-while-revalidate=1', 'miss'],
])('a stale response with "%s" is kept for errors, and the decision is %s', (value, type) => {
  const decision = decide(control(value), {});
  const stored = decision.type === 'storable' ? [decision.stored] : [];
  expect(decideReuse(GET, stored, NOW + 1_000, DEFAULT_CACHE_POLICY)).toMatchObject({
    decision: { type },
    index: 0,
  });
});

describe('a response that was stored under other rules', () => {
  function storedUnder(settings: Settings, headers: Record<string, string> = {}): StoredResponse {
    const decision = decide(headers, settings);
    if (decision.type !== 'storable') throw new Error(`Not stored: ${decision.reason}`);
    return decision.stored;
  }

  /** A response that is found can be served, revalidated, or used while the origin fails. */
  const isFound = (stored: StoredResponse, settings: Settings = {}) =>
    decideReuse(GET, [stored], NOW, { ...DEFAULT_CACHE_POLICY, ...settings }).index !== null;

  it.each<Settings>([{ heuristics: true }, { defaultTtlSeconds: 60 }, { statusTtlSeconds: { 200: 60 } }])(
    'with a TTL from %j is found only while the route has that setting, also after a soft purge',
    (settings) => {
      const stored = storedUnder(settings, control('public, stale-if-error=60'));
      for (const one of [stored, staleSince(stored, NOW)]) {
        expect([
          isFound(one, settings),
          isFound(one),
          isFound(one, { statusTtlSeconds: { 404: 60 } }),
        ]).toEqual([true, false, false]);
      }
    },
  );

  it("is found if it has the origin's own TTL or stale window", () => {
    const all = ['max-age=60', 'max-age=0', 'stale-if-error=60'].map((value) =>
      storedUnder({ minTtlSeconds: 60 }, control(value)),
    );
    expect(all.map((stored) => isFound(stored))).toEqual([true, true, true]);
  });

  it('is found by an edge of 0.9.0, which does not tell the shard how its route gives TTLs', () => {
    const policy = { requestDirectives: true, staleWhileRevalidateSeconds: 0 };
    expect(decideReuse(GET, [storedUnder(STARTER)], NOW, policy).decision.type).toBe('hit');
  });

  it('is absent if only its validators made it worth storing', () => {
    const withWindow = storedUnder({}, control('max-age=0, stale-if-error=60'));
    const fresh = storedUnder({}, control('max-age=60'));
    const all = [
      withWindow,
      { ...withWindow, staleIfErrorSeconds: null },
      fresh,
      { ...fresh, alwaysValidate: true },
    ];
    expect(all.map((stored) => isFound(stored, STARTER))).toEqual([true, false, true, false]);
  });
});
