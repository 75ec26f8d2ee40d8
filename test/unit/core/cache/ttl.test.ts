// How long a response is fresh: the bounds of a route, and the short TTL of errors.
import { describe, expect, it } from 'vitest';
import type { CachePolicy } from '../../../../core/cache/policy.ts';
import { restartBrowserTtl } from '../../../../core/cache/serving/browser-ttl.ts';
import { decideOnOriginFailure } from '../../../../core/cache/serving/origin-failure.ts';
import { decideReuse } from '../../../../core/cache/serving/reuse.ts';
import type { StoredResponse } from '../../../../core/cache/stored-response.ts';
import { evaluateHeadResponse } from '../../../../core/cache/storing/head-update.ts';
import { freshen } from '../../../../core/cache/storing/revalidation.ts';
import { decideStorable } from '../../../../core/cache/storing/storable.ts';
import { parseConfig } from '../../../../core/config/validate/parse-config.ts';
import type { Fields } from '../../../../core/http/fields.ts';
import { formatHttpDate } from '../../../../core/http/http-date.ts';
import { DEFAULT_CACHE_POLICY } from '../../../support/cache/default-cache-policy.ts';

const NOW = Date.UTC(2026, 10, 21, 12);
const TIMES = { requestedAt: NOW, receivedAt: NOW };
const GET = { method: 'GET', fields: [], keyParts: [] };
const modified = (secondsAgo: number) => `last-modified: ${formatHttpDate(NOW - secondsAgo * 1000)}`;

type Settings = Partial<CachePolicy>;
const policyOf = (settings: Settings): CachePolicy => ({
  ...DEFAULT_CACHE_POLICY,
  heuristics: true,
  ...settings,
});

/** Lines are separated by " | ". One without a name is Cache-Control. */
function fieldsOf(text: string): Fields {
  const lines = text === '' ? [] : text.split(' | ');
  return lines.map(
    (line) => (line.includes(': ') ? line : `cache-control: ${line}`).split(': ') as [string, string],
  );
}

function decide(settings: Settings, response: string, request = '', status = 200) {
  const exchange = {
    request: { ...GET, fields: fieldsOf(request) },
    response: { status, fields: fieldsOf(response) },
  };
  return decideStorable({ ...exchange, keyParts: [], ...TIMES }, policyOf(settings));
}

function stored(...given: Parameters<typeof decide>): StoredResponse {
  const decision = decide(...given);
  if (decision.type !== 'storable') throw new Error(`Not stored: ${decision.reason}`);
  return decision.stored;
}

/** The TTL of a hit; otherwise why there is none. */
function useAfter(seconds: number, response: StoredResponse, settings: Settings): number | string {
  const { decision } = decideReuse(GET, [response], NOW + seconds * 1000, policyOf(settings));
  return decision.type === 'hit' ? decision.ttlSeconds : decision.reason;
}

function ttlOf(...given: Parameters<typeof decide>): number | string {
  const decision = decide(...given);
  return decision.type === 'storable' ? useAfter(0, decision.stored, given[0]) : decision.reason;
}

describe('an error', () => {
  it.each([404, 405, 410, 414, 501])('gets five seconds from settings for content: %i', (status) => {
    expect(ttlOf({ defaultTtlSeconds: 600 }, '', '', status)).toBe(5);
    expect(ttlOf({ defaultTtlSeconds: 2 }, '', '', status)).toBe(2);
    expect(ttlOf({}, modified(6_000), '', status)).toBe(5);
  });

  it('gets no long heuristic TTL by being public, as content does', () => {
    expect([503, 301].map((status) => ttlOf({}, `public | ${modified(6_000)}`, '', status))).toEqual([
      5, 600,
    ]);
  });

  it('keeps the TTL that the origin or statusTtlSeconds gives it', () => {
    expect(ttlOf({ defaultTtlSeconds: 600 }, 'max-age=90', '', 404)).toBe(90);
    expect(ttlOf({ defaultTtlSeconds: 600, statusTtlSeconds: { 404: 70 } }, '', '', 404)).toBe(70);
  });

  it('is served while stale only if the origin allows it', () => {
    const route = { defaultTtlSeconds: 5, staleWhileRevalidateSeconds: 600 };
    const later = (response: string, status: number) =>
      useAfter(9, stored(route, response, '', status), route);
    expect([later('', 404), later('stale-while-revalidate=60', 404), later('', 200)]).toEqual([
      'stale',
      -4,
      -4,
    ]);
  });
});

describe('minTtlSeconds', () => {
  const MIN = { minTtlSeconds: 60 };
  const COOKIE = 'cookie: who=1';
  const PASSWORD = 'authorization: Basic eA==';

  it.each([
    ['max-age=5', '', 60],
    ['max-age=90', '', 90],
    ['s-maxage=5, max-age=900', '', 60],
    ['max-age=0, must-revalidate', '', 60],
    ['expires: 0', '', 60],
    ['max-age=90 | age: 80', '', 60],
    [modified(100), '', 60],
    ['max-age=5', COOKIE, 'cookie'],
    ['public, max-age=5', COOKIE, 60],
    ['public, max-age=0', COOKIE, 'cookie'],
    ['public, max-age=0 | etag: "1"', COOKIE, 'cookie'],
    ['max-age=5 | age: 9', COOKIE, 'cookie'],
    ['max-age=0 | cdn-cache-control: max-age=5', '', 60],
    ['private | cdn-cache-control: max-age=5', '', 5],
    ['no-store | cdn-cache-control: public, max-age=0', '', 'zero-ttl'],
    ['no-store, must-understand, max-age=5', '', 5],
    ['', '', 'no-freshness'],
    ['no-store, max-age=5', '', 'no-store'],
    ['private, max-age=5', '', 'private'],
    ['no-cache, max-age=5 | etag: "1"', '', 'no-cache'],
    ['no-cache, max-age=0', '', 'no-cache'],
    ['max-age=0 | set-cookie: a=1', '', 'set-cookie'],
    [`${modified(100)} | set-cookie: a=1`, '', 'set-cookie'],
    ['max-age=0', COOKIE, 'cookie'],
    [modified(100), COOKIE, 'cookie'],
    ['s-maxage=0 | etag: "1"', COOKIE, 'cookie'],
    ['max-age=5', PASSWORD, 'authorization'],
    ['public, max-age=0 | etag: "1"', PASSWORD, 'credentials'],
    ['max-age=0 | content-type: text/event-stream', '', 'event-stream'],
  ])('for "%s", requested with "%s": %s', (response, request, expected) => {
    expect(ttlOf(MIN, response, request)).toBe(expected);
  });

  it('shares no page with a TTL of 0 on a route that shares with cookies', () => {
    const route = { ...MIN, shareWithCookies: true };
    expect(['', COOKIE].map((request) => ttlOf(route, 'max-age=0', request))).toEqual([60, 'zero-ttl']);
  });

  it('leaves errors, temporary redirects and TTLs of the route alone', () => {
    expect([404, 503, 302, 301].map((status) => ttlOf(MIN, 'max-age=5', '', status))).toEqual([5, 5, 5, 60]);
    expect(ttlOf({ ...MIN, defaultTtlSeconds: 5 }, '')).toBe(5);
  });

  it('applies after a 304 or a HEAD, unless the origin may have confirmed it for one user', () => {
    const before = stored(MIN, 'public, s-maxage=0 | etag: "1"');
    const ttlsAfter = (request: string) => {
      const response = {
        fields: fieldsOf('etag: "1"'),
        request: { fields: fieldsOf(request) },
        ...TIMES,
      };
      const renewals = [
        freshen(before, response, policyOf(MIN)),
        evaluateHeadResponse(before, 0, { ...response, status: 200 }, policyOf(MIN)),
      ];
      return renewals.map((renewal) =>
        'keepMs' in renewal && renewal.keepMs > 0 ? useAfter(0, renewal.stored, MIN) : 'not renewed',
      );
    };
    expect(['', COOKIE, PASSWORD].map(ttlsAfter)).toEqual([
      [60, 60],
      ['not renewed', 'not renewed'],
      ['not renewed', 'not renewed'],
    ]);
  });

  it('must not exceed maxTtlSeconds', () => {
    const routes = [{ id: 'a', pool: 'web', cache: { enabled: true, minTtlSeconds: 2, maxTtlSeconds: 1 } }];
    expect(parseConfig({ pools: { web: {} }, routes })).toEqual({
      ok: false,
      errors: [{ path: 'routes[0].cache.minTtlSeconds', message: 'must be at most maxTtlSeconds, 1 s' }],
    });
  });
});

describe('maxTtlSeconds', () => {
  const MAX = { maxTtlSeconds: 60 };

  it.each([
    ['max-age=900', 60],
    ['max-age=5', 5],
    ['max-age=900 | age: 800', 60],
    [modified(6_000), 60],
  ])('for "%s": %i', (response, expected) => {
    expect(useAfter(0, stored(MAX, response), {})).toBe(expected);
  });

  it.each([
    ['after', MAX],
    ['before', {}],
  ])('moves the stale windows of a response stored %s it was set', (_, then) => {
    const response = stored(then, 'max-age=900, stale-while-revalidate=10, stale-if-error=20');
    expect([59, 69, 70].map((seconds) => useAfter(seconds, response, MAX))).toEqual([1, -9, 'stale']);
    const onFailure = (seconds: number) =>
      decideOnOriginFailure(response, GET, { type: 'unreachable' }, NOW + seconds * 1000, policyOf(MAX));
    expect([79, 80].map(onFailure)).toEqual(['serve-stale', 'forward']);
  });
});

describe('a longer TTL at the edge leaves browsers theirs (RFC 9213 §2.3)', () => {
  const LONG = 'cdn-cache-control: max-age=3600';

  it.each<[response: string, settings: Settings, seconds: number, age: number]>([
    [`max-age=60 | ${LONG}`, {}, 58, 58],
    [`max-age=60 | ${LONG}`, {}, 59, 0],
    [`max-age=60 | ${LONG}`, {}, 3599, 0],
    [`max-age=60 | ${LONG}`, {}, 3600, 3600],
    [`max-age=60, s-maxage=600 | ${LONG}`, {}, 100, 0],
    [`max-age=1 | ${LONG}`, {}, 100, 100],
    [LONG, {}, 100, 100],
    ['max-age=60', { minTtlSeconds: 600 }, 100, 0],
    ['max-age=60', {}, 59, 59],
    ['max-age=60, s-maxage=3600', {}, 100, 100],
  ])('"%s" with %j is sent after %i s with an age of %i', (response, settings, seconds, age) => {
    const entry = stored(settings, response);
    const headers = new Headers({ ...Object.fromEntries(entry.fields), age: String(seconds) });
    const nowMs = NOW + seconds * 1000;
    restartBrowserTtl(headers, entry, nowMs);
    expect([headers.get('age'), headers.get('date')]).toEqual([`${age}`, formatHttpDate(nowMs - age * 1000)]);
  });
});
