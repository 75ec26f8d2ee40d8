// Reuse, revalidation and failure: the reasons that the decisions give, and which variant they refer to. The
// conformance cases test the end results.

import { describe, expect, it } from 'vitest';
import { decideOnOriginFailure } from '../../../../core/cache/serving/origin-failure.ts';
import { respondFromStored } from '../../../../core/cache/serving/respond-from-stored.ts';
import { decideReuse } from '../../../../core/cache/serving/reuse.ts';
import {
  adjustForClockSkew,
  ageSecondsOf,
  type StoredResponse,
  staleSince,
} from '../../../../core/cache/stored-response.ts';
import {
  conditionalFields,
  fieldsToRevalidate,
  freshen,
} from '../../../../core/cache/storing/revalidation.ts';
import { decideStorable } from '../../../../core/cache/storing/storable.ts';
import { withinMaxTtl } from '../../../../core/cache/ttl-bounds.ts';
import { type Fields, fieldLines } from '../../../../core/http/fields.ts';
import { formatHttpDate } from '../../../../core/http/http-date.ts';
import { DEFAULT_CACHE_POLICY } from '../../../support/cache/default-cache-policy.ts';

const NOW = Date.UTC(2026, 10, 21, 12);

function stored(
  response: Fields,
  { request = [], at = NOW }: { request?: Fields; at?: number } = {},
): StoredResponse {
  const decision = decideStorable(
    {
      request: { method: 'GET', fields: request },
      response: { status: 200, fields: [...response, ['date', formatHttpDate(at)]] },
      keyParts: [],
      requestedAt: at,
      receivedAt: at,
    },
    { ...DEFAULT_CACHE_POLICY, defaultTtlSeconds: 60 },
  );
  if (decision.type !== 'storable') throw new Error(`Not stored: ${decision.reason}`);
  return decision.stored;
}

const get = (...fields: Fields) => ({ method: 'GET', fields, keyParts: [] });
const MINUTE = ['cache-control', 'max-age=60'] as const;
const TAG = ['etag', '"a"'] as const;

describe('a response stored by a clock that was an hour ahead', () => {
  const HOUR = 3_600_000;
  const sentAt = NOW + HOUR + 3_000;
  const ahead = { ...stored([MINUTE], { at: NOW + HOUR }), sentAt };

  it('has the correct age and freshness', () => {
    const shown = adjustForClockSkew(ahead, NOW + 3_000);
    expect(decideReuse(get(), [shown], NOW + 10_000, DEFAULT_CACHE_POLICY).decision).toMatchObject({
      type: 'hit',
      ageSeconds: 10,
      ttlSeconds: 50,
    });
    expect(decideReuse(get(), [shown], NOW + 61_000, DEFAULT_CACHE_POLICY).decision.type).not.toBe('hit');
  });

  it('is unchanged if it was stored by a correct clock, or if it has no date', () => {
    const { sentAt: _, ...older } = ahead;
    expect(adjustForClockSkew(ahead, sentAt + 200)).toBe(ahead);
    expect(adjustForClockSkew(older, NOW)).toBe(older);
  });
});

describe('decideReuse', () => {
  it('reports the age and remaining freshness of a hit', () => {
    const reuse = decideReuse(get(), [stored([MINUTE, ['age', '5']])], NOW + 10_400, DEFAULT_CACHE_POLICY);
    expect(reuse).toEqual({
      decision: { type: 'hit', ageSeconds: 15, ttlSeconds: 44, refresh: false },
      index: 0,
    });
  });

  it('is fresh up to the last millisecond, and stale from the next one on', () => {
    const entries = [stored([MINUTE])];
    expect(decideReuse(get(), entries, NOW + 59_999, DEFAULT_CACHE_POLICY).decision.type).toBe('hit');
    expect(decideReuse(get(), entries, NOW + 60_000, DEFAULT_CACHE_POLICY).decision.type).toBe('miss');
  });

  it.each<[title: string, request: ReturnType<typeof get>, entries: StoredResponse[], decision: object]>([
    ['no URL', get(), [], { type: 'miss', forward: 'uri-miss', reason: 'uri-miss' }],
    [
      'no variant',
      get(['foo', '2']),
      [stored([MINUTE, ['vary', 'foo']], { request: [['foo', '1']] })],
      { type: 'miss', forward: 'vary-miss', reason: 'vary-miss' },
    ],
    [
      'another method',
      { method: 'PUT', fields: [], keyParts: [] },
      [],
      { type: 'miss', forward: 'method', reason: 'method' },
    ],
    ['a range', get(['range', 'bytes=0-']), [], { type: 'miss', forward: 'uri-miss', reason: 'uri-miss' }],
    [
      'credentials',
      get(['authorization', 'x']),
      [stored([MINUTE])],
      { type: 'miss', forward: 'request', reason: 'authorization' },
    ],
    [
      'no-cache of the client',
      get(['cache-control', 'no-cache']),
      [stored([MINUTE, TAG])],
      { type: 'revalidate', forward: 'request', reason: 'request-no-cache', ttlSeconds: 50 },
    ],
    [
      'max-age of the client',
      get(['cache-control', 'max-age=1']),
      [stored([MINUTE, TAG])],
      { type: 'revalidate', forward: 'request', reason: 'request-max-age', ttlSeconds: 50 },
    ],
    [
      'min-fresh of the client',
      get(['cache-control', 'min-fresh=55']),
      [stored([MINUTE])],
      { type: 'miss', forward: 'request', reason: 'request-min-fresh' },
    ],
    [
      'staleness',
      get(),
      [stored([['cache-control', 'max-age=5'], TAG])],
      { type: 'revalidate', forward: 'stale', reason: 'stale', ttlSeconds: -5 },
    ],
    [
      'only-if-cached',
      get(['cache-control', 'only-if-cached']),
      [stored([['cache-control', 'max-age=5'], TAG])],
      { type: 'not-cached', reason: 'stale' },
    ],
  ])('names the reason: %s', (_, request, entries, decision) => {
    const policy = { ...DEFAULT_CACHE_POLICY, requestDirectives: true };
    expect(decideReuse(request, entries, NOW + 10_000, policy).decision).toEqual(decision);
  });

  it.each([
    [undefined, ['hit', 'hit', 'revalidate', 'not-cached']],
    [true, ['revalidate', 'revalidate', 'hit', 'not-cached']],
    [false, ['hit', 'hit', 'revalidate', 'revalidate']],
  ])("with requestDirectives %s, answers a visitor's directives with %j", (requestDirectives, expected) => {
    const policy = { ...DEFAULT_CACHE_POLICY, requestDirectives };
    const typeAfter = (ms: number, directive: string) =>
      decideReuse(get(['cache-control', directive]), [stored([MINUTE, TAG])], NOW + ms, policy).decision.type;
    expect([
      typeAfter(10_000, 'no-cache'),
      typeAfter(10_000, 'max-age=0'),
      typeAfter(70_000, 'max-stale'),
      typeAfter(70_000, 'only-if-cached'),
    ]).toEqual(expected);
  });

  it('names the chosen variant, even with a miss that no variant can validate', () => {
    const one = stored([MINUTE, ['vary', 'foo']], { request: [['foo', '1']] });
    const two = stored([MINUTE, ['vary', 'foo']], { request: [['foo', '2']], at: NOW - 90_000 });
    expect(decideReuse(get(['foo', '1']), [two, one], NOW, DEFAULT_CACHE_POLICY).index).toBe(1);
    expect(decideReuse(get(['foo', '2']), [two, one], NOW, DEFAULT_CACHE_POLICY)).toEqual({
      decision: { type: 'miss', forward: 'stale', reason: 'stale' },
      index: 0,
    });
    expect(decideReuse(get(['foo', '3']), [two, one], NOW, DEFAULT_CACHE_POLICY).index).toBeNull();
  });

  it('chooses the newest of several matching variants, by Date and then by receipt, in any order', () => {
    const older = stored([MINUTE], { at: NOW - 20_000 });
    const newer = stored([MINUTE], { at: NOW - 10_000 });
    const arrivedLast = { ...older, receivedAt: NOW };
    const sameDateLater = { ...newer, receivedAt: newer.receivedAt + 1 };
    expect(decideReuse(get(), [older, newer], NOW, DEFAULT_CACHE_POLICY).index).toBe(1);
    expect(decideReuse(get(), [newer, older], NOW, DEFAULT_CACHE_POLICY).index).toBe(0);
    expect(decideReuse(get(), [newer, arrivedLast], NOW, DEFAULT_CACHE_POLICY).index).toBe(0);
    expect(decideReuse(get(), [sameDateLater, newer], NOW, DEFAULT_CACHE_POLICY).index).toBe(0);
    expect(decideReuse(get(), [newer, sameDateLater], NOW, DEFAULT_CACHE_POLICY).index).toBe(1);
  });
});

describe('conditionalFields (RFC 9111 §4.3.1)', () => {
  const date = 'Wed, 01 Jan 2020 00:00:00 GMT';

  it('sends validators exactly as received, and nothing else', () => {
    expect(
      conditionalFields(
        stored([
          ['etag', 'W/"a"'],
          ['last-modified', date],
        ]),
      ),
    ).toEqual([
      ['if-none-match', 'W/"a"'],
      ['if-modified-since', date],
    ]);
    expect(conditionalFields(stored([MINUTE, ['etag', 'a'], ['last-modified', 'yesterday']]))).toEqual([]);
  });

  it('replaces the conditions of the client, and nothing else', () => {
    const fields: Fields = [
      ['if-none-match', '"client"'],
      ['if-modified-since', date],
      ['foo', '1'],
    ];
    expect(fieldsToRevalidate(fields, stored([TAG]))).toEqual([
      ['foo', '1'],
      ['if-none-match', '"a"'],
    ]);
  });
});

describe('freshen (RFC 9111 §4.3.4)', () => {
  const later = { requestedAt: NOW + 99_000, receivedAt: NOW + 100_000 };
  const with304 = (entry: StoredResponse, ...fields: Fields) =>
    freshen(entry, { fields, ...later }, DEFAULT_CACHE_POLICY);

  it.each<[outcome: string, stored: string, of304: string]>([
    ['freshened', '"a"', '"a"'],
    ['mismatch', '"a"', '"b"'],
    ['freshened', '"a"', 'W/"a"'],
    ['freshened', 'W/"a"', 'W/"a"'],
    // nginx weakens the tag of what it compresses, Apache and Jetty add to it; a 304 is not compressed.
    ['freshened', 'W/"a"', '"a"'],
    ['freshened', '"a-gzip"', '"a"'],
    ['freshened', '"a--gzip"', 'W/"a"'],
    ['mismatch', '"a-gzip"', '"b-gzip"'],
    ['mismatch', 'W/"a"', 'W/"b"'],
  ])('is %s: stored %s, confirmed with %s', (outcome, ours, theirs) => {
    expect(with304(stored([['etag', ours]]), ['etag', theirs]).type).toBe(outcome);
  });

  it('uses Last-Modified if there is no tag', () => {
    const entry = stored([['last-modified', 'Wed, 01 Jan 2020 00:00:00 GMT']]);
    expect(with304(entry, ['last-modified', 'Wed, 01 Jan 2020 00:00:00 GMT']).type).toBe('freshened');
    expect(with304(entry, ['last-modified', 'Thu, 02 Jan 2020 00:00:00 GMT']).type).toBe('mismatch');
    expect(with304(entry).type).toBe('freshened');
  });

  it('uses Last-Modified if only the 304 has a tag, as for a compressed response', () => {
    const modified = ['last-modified', 'Wed, 01 Jan 2020 00:00:00 GMT'] as const;
    expect(with304(stored([modified]), ['etag', '"a"'], modified).type).toBe('freshened');
    expect(with304(stored([modified]), ['etag', '"a"']).type).toBe('mismatch');
  });

  it('removes nothing from Vary, and adds the fields of this request', () => {
    const request: Fields = [
      ['foo', '1'],
      ['bar', '2'],
      ['new', '3'],
    ];
    const entry = stored([TAG, ['vary', 'Foo, bar']], { request });
    const varyAfter = (...fields: Fields) => {
      const freshened = freshen(
        entry,
        { fields, request: { fields: request }, ...later },
        DEFAULT_CACHE_POLICY,
      );
      if (freshened.type !== 'freshened') throw new Error(freshened.type);
      return [fieldLines(freshened.stored.fields, 'vary').join(', '), freshened.stored.vary];
    };
    const before = [
      ['bar', '2'],
      ['foo', '1'],
    ];
    expect(varyAfter(['vary', 'foo'])).toEqual(['Foo, bar', before]);
    expect(varyAfter(TAG)).toEqual(['Foo, bar', before]);
    expect(varyAfter(['vary', 'new, foo'])).toEqual(['Foo, bar, new, foo', [...before, ['new', '3']]]);
  });

  it('refuses if variants could no longer be told apart, or if the conditions were not ours', () => {
    const entry = stored([TAG, ['vary', 'Foo, bar']]);
    expect(with304(entry, ['vary', '*']).type).toBe('mismatch');
    expect(with304(stored([MINUTE])).type).toBe('mismatch');
  });

  it('starts the age again, dates it, and keeps the variant', () => {
    const entry = stored([MINUTE, TAG, ['age', '30'], ['vary', 'foo']], { request: [['foo', '1']] });
    const freshened = with304(entry);
    if (freshened.type !== 'freshened') throw new Error('Not freshened');
    expect(freshened.stored.freshUntilAt).toBe(later.receivedAt - 1000 + 60_000);
    expect(fieldLines(freshened.stored.fields, 'date')).toEqual([formatHttpDate(later.receivedAt)]);
    expect(freshened.variant).toBe('[["foo","1"]]');
    expect(freshened.notStoredReason).toBeNull();
  });

  it("does not let the 304's Connection take a stored field away", () => {
    const freshened = with304(stored([TAG, ['x-a', '1']]), ['connection', 'x-a, x-b'], ['x-b', '2']);
    if (freshened.type !== 'freshened') throw new Error('Not freshened');
    expect(fieldLines(freshened.stored.fields, 'x-a')).toEqual(['1']);
    expect(fieldLines(freshened.stored.fields, 'x-b')).toEqual([]);
  });

  it('serves the response once and stores nothing if the 304 forbids storing', () => {
    const freshened = with304(stored([MINUTE, TAG]), ['cache-control', 'private']);
    expect(freshened).toMatchObject({ type: 'freshened', keepMs: 0, notStoredReason: 'private' });
    const publicEntry = stored([['cache-control', 'public, max-age=60'], TAG]);
    const update = { fields: [MINUTE], ...later };
    expect(
      freshen(
        publicEntry,
        { ...update, request: { fields: [['authorization', 'Basic eA==']] } },
        DEFAULT_CACHE_POLICY,
      ),
    ).toMatchObject({
      keepMs: 0,
      notStoredReason: 'authorization',
    });
    expect(freshen(publicEntry, update, DEFAULT_CACHE_POLICY)).toMatchObject({ notStoredReason: null });
  });
});

describe('decideOnOriginFailure (RFC 5861 §4)', () => {
  const forSeconds = (staleIfErrorSeconds: number) => ({ staleIfErrorSeconds, requestDirectives: true });
  const unreachable = { type: 'unreachable' } as const;
  const entry = stored([MINUTE, TAG]);
  const at = (seconds: number) => NOW + seconds * 1000;

  it('is limited by the response, otherwise by the route, and 0 means never', () => {
    const named = stored([['cache-control', 'max-age=60, stale-if-error=10'], TAG]);
    expect(decideOnOriginFailure(named, get(), unreachable, at(69), forSeconds(3600))).toBe('serve-stale');
    expect(decideOnOriginFailure(named, get(), unreachable, at(70), forSeconds(3600))).toBe('forward');
    expect(decideOnOriginFailure(entry, get(), unreachable, at(3659), forSeconds(3600))).toBe('serve-stale');
    expect(decideOnOriginFailure(entry, get(), unreachable, at(3660), forSeconds(3600))).toBe('forward');
    expect(decideOnOriginFailure(entry, get(), unreachable, at(60), forSeconds(0))).toBe('forward');
  });

  it.each([
    [200, 'serve-stale'],
    [301, 'serve-stale'],
    [404, 'forward'],
    [503, 'forward'],
  ])('lets only a success outlive an error: a stale %i gives %s', (status, action) => {
    const failures = [unreachable, { type: 'status', status: 429 }, { type: 'status', status: 503 }] as const;
    for (const failure of failures)
      expect(decideOnOriginFailure({ ...entry, status }, get(), failure, at(61), forSeconds(60))).toBe(
        action,
      );
  });

  it('is limited by the client too', () => {
    const strict = get(['cache-control', 'stale-if-error=5']);
    expect(decideOnOriginFailure(entry, strict, unreachable, at(64), forSeconds(3600))).toBe('serve-stale');
    expect(decideOnOriginFailure(entry, strict, unreachable, at(65), forSeconds(3600))).toBe('forward');
  });
});

describe('respondFromStored', () => {
  it('returns all fields with Age, and no body for HEAD', () => {
    const entry = stored([MINUTE, TAG, ['content-length', '5']]);
    const response = respondFromStored(entry, { method: 'HEAD', fields: [] }, 5, NOW + 7900);
    expect(response).toEqual({
      status: 200,
      fields: [...entry.fields, ['age', '7']],
      body: { type: 'none' },
    });
    expect(respondFromStored(entry, get(), 5, NOW).body).toEqual({ type: 'whole' });
  });

  it('never returns a negative age, however the clocks differ', () => {
    expect(respondFromStored(stored([MINUTE]), get(), 5, NOW - 9000).fields).toContainEqual(['age', '0']);
  });

  it('sends Last-Modified in a 304 only if there is no tag', () => {
    const date = 'Wed, 01 Jan 2020 00:00:00 GMT';
    const response = respondFromStored(
      stored([MINUTE, ['last-modified', date], ['content-type', 'text/plain']]),
      get(['if-modified-since', date]),
      5,
      NOW,
    );
    expect(response.status).toBe(304);
    expect(response.fields.map(([name]) => name)).toEqual(['cache-control', 'last-modified', 'date', 'age']);
  });
});

it('ages a softly purged response by the rest of its TTL', () => {
  const ages = [10_000, 90_000].map((ms) => ageSecondsOf(staleSince(stored([MINUTE]), NOW + ms), NOW + ms));
  expect(ages).toEqual([60, 90]);
});

it('lets `maxTtlSeconds` shorten the TTL of a stored response, but not extend it', () => {
  const ttls = [30, 90].map(
    (maxTtlSeconds) => withinMaxTtl(stored([MINUTE]), { maxTtlSeconds }).freshUntilAt - NOW,
  );
  expect(ttls).toEqual([30_000, 60_000]);
});

it.each([
  [200, 'image/png', 'public, max-age=60', { reason: 'session' }],
  [200, 'image/png', 'max-age=60', { reason: 'session' }],
  [200, 'text/html', 'public, max-age=60', { reason: 'session' }],
  [300, 'image/png', 'public, max-age=60', { reason: 'session' }],
])('shares nothing that a session has fetched: %i, %s, %s', (status, type, control, decision) => {
  const response = { status, fields: Object.entries({ 'content-type': type, 'cache-control': control }) };
  const exchange = {
    request: get(['cookie', 'sid=1']),
    response,
    keyParts: [],
    requestedAt: NOW,
    receivedAt: NOW,
  };
  expect(decideStorable(exchange, { ...DEFAULT_CACHE_POLICY, sessionCookies: ['sid'] })).toMatchObject(
    decision,
  );
});

it.each([
  [60, 8],
  [10, 5],
  [0, 8],
])("with a TTL of %i s, counts %i s of an origin's 8 s as age", (ttl, age) => {
  const response = {
    status: 200,
    fields: Object.entries({ 'cache-control': `max-age=${ttl}, stale-if-error=60` }),
  };
  const exchange = { request: get(), response, keyParts: [], requestedAt: NOW - 8_000, receivedAt: NOW };
  expect(decideStorable(exchange, DEFAULT_CACHE_POLICY)).toMatchObject({
    stored: { bornAt: NOW - 1_000 * age },
  });
});
