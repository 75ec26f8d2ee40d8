// Which responses are sliced, which ranges from the origin belong to a head, and who may read a head.
import { describe, expect, it } from 'vitest';
import { withFallback } from '../../../../core/cache/fallback.ts';
import { decideReuse } from '../../../../core/cache/serving/reuse.ts';
import { LargeFile, PASS_THROUGH_MS } from '../../../../core/cache/slices/large-file.ts';
import { decodeStored, encodeStored } from '../../../../core/cache/stored-response.ts';
import { evaluateHeadResponse } from '../../../../core/cache/storing/head-update.ts';
import {
  asWhole,
  classifyRange,
  endOfRun,
  gapIn,
  SLICE_BYTES,
  type SlicedResponse,
  sliceAt,
  slicingRefusal,
} from '../../../../core/cache/storing/slices.ts';
import { decideStorable, type Exchange } from '../../../../core/cache/storing/storable.ts';
import { DEFAULT_CACHE_POLICY as POLICY } from '../../../support/cache/default-cache-policy.ts';

type Headers = Record<string, string | undefined>;

const fieldsOf = (headers: Headers) =>
  Object.entries(headers).flatMap(([name, value]) => (value === undefined ? [] : [[name, value] as const]));

function exchange(status: number, response: Headers = {}, request: Headers = {}): Exchange {
  const usual = { etag: '"a"', 'cache-control': 'max-age=60', 'content-range': 'bytes 0-9/100' };
  return {
    request: { method: 'GET', fields: fieldsOf({ range: 'bytes=0-9', ...request }) },
    response: { status, fields: fieldsOf({ ...usual, ...response }) },
    keyParts: [],
    requestedAt: 0,
    receivedAt: 0,
  };
}

const ofFallback = (one: Exchange): Exchange => ({ ...one, keyParts: withFallback([], 'spare') });

const whole = decideStorable(asWhole(exchange(206, { 'content-digest': 'sha-256=:x:' }), 100), POLICY);
if (whole.type !== 'storable') throw new Error(whole.reason);
const head: SlicedResponse = { ...whole.stored, sliced: { generation: 'g', bytes: 100 } };
const GET = { method: 'GET', fields: [], keyParts: [] };

describe('a head', () => {
  it('describes the whole file, although a range brought it', () => {
    expect(head).toMatchObject({ status: 200 });
    expect(head.fields.filter(([name]) => name.startsWith('content-'))).toEqual([['content-length', '100']]);
  });

  it('has a format that releases without slices refuse, since they read only 2 and 3', () => {
    expect(JSON.parse(encodeStored(whole.stored)).format).toBe(2);
    expect(JSON.parse(encodeStored(head)).format).toBe(4);
    expect(decodeStored(encodeStored(head))).toEqual(head);
  });

  it.each([
    [undefined, 'miss'],
    [99, 'miss'],
    [100, 'hit'],
  ])('for an edge with the limit %s is a %s', (maxSlicedBytes, type) => {
    expect(decideReuse(GET, [head], 0, { ...POLICY, maxSlicedBytes }).decision.type).toBe(type);
  });

  it('keeps its slices when the response to a HEAD renews it', () => {
    const { response, ...times } = exchange(200, { 'content-length': '100', 'content-range': undefined });
    expect(evaluateHeadResponse(head, 0, { ...times, ...response }, POLICY)).toMatchObject({
      type: 'renewed',
      stored: { sliced: head.sliced },
    });
  });

  it('names slices that end with the file', () => {
    const body = { generation: 'g', bytes: SLICE_BYTES + 1 };
    expect([sliceAt(body, SLICE_BYTES - 1), sliceAt(body, SLICE_BYTES)]).toEqual([
      { name: 'g/0', first: 0, last: 4_194_303 },
      { name: 'g/1', first: 4_194_304, last: 4_194_304 },
    ]);
  });
});

it.each([
  [['g/0', 'g/3', 'g/5'], 6, 3 * SLICE_BYTES - 1],
  [['g/1', 'g/2'], 6, 2 * SLICE_BYTES - 1],
  [['other/2', 'g/5'], 3, 3 * SLICE_BYTES],
])('ends a run from the second slice before the next of %j', (stored, lastSlice, end) => {
  const body = { generation: 'g', bytes: 6 * SLICE_BYTES + 1 };
  expect(endOfRun(body, sliceAt(body, SLICE_BYTES), lastSlice * SLICE_BYTES, new Set(stored))).toBe(end);
});

it.each([
  [10, 19, null],
  [11, 19, { first: 10, last: 10 }],
  [10, 18, { first: 19, last: 19 }],
  [11, 18, { first: 10, last: 19 }],
])('completes the bytes %i to %i of a slice with one range', (first, last, gap) =>
  expect(gapIn({ first: 10, last: 19 }, { first, last })).toEqual(gap),
);

describe('a large response', () => {
  it.each([
    ['a range', exchange(206), null],
    ['a 200 that announces ranges', exchange(200, { 'accept-ranges': 'Bytes' }), null],
    ['a 200 that refuses them', exchange(200, { 'accept-ranges': 'none' }), 'not-sliceable'],
    ['an error', exchange(404, { 'accept-ranges': 'bytes' }), 'not-sliceable'],
    ['a range that was not requested', exchange(206, {}, { range: undefined }), 'not-sliceable'],
    ['a range without the length', exchange(206, { 'content-range': 'bytes 0-9/*' }), 'not-sliceable'],
    ["a fallback pool's range", ofFallback(exchange(206)), 'not-sliceable'],
    ['one of several ranges', exchange(206, {}, { range: 'bytes=0-9,50-59' }), 'range'],
  ])('as %s', (_, one, refusal) => expect(slicingRefusal(one, 100, 100)).toBe(refusal));
});

describe('the response to a request for a slice', () => {
  it.each([
    ['as expected', exchange(206), 'shared'],
    ['with another ETag', exchange(206, { etag: '"b"' }), 'changed'],
    ['with a weak ETag', exchange(206, { etag: 'W/"a"' }), 'changed'],
    ['without an ETag', exchange(206, { etag: undefined }), 'changed'],
    ['in another encoding', exchange(206, { 'content-encoding': 'gzip' }), 'changed'],
    ['from another offset', exchange(206, { 'content-range': 'bytes 1-9/100' }), 'changed'],
    ['with fewer bytes', exchange(206, { 'content-range': 'bytes 0-8/100' }), 'shared'],
    ['of a longer file', exchange(206, { 'content-range': 'bytes 0-9/101' }), 'changed'],
    ['with a contradictory length', exchange(206, { 'content-length': '11' }), 'changed'],
    ['marked private', exchange(206, { 'cache-control': 'private' }), 'withdrawn'],
    ['with a new Vary', exchange(206, { vary: 'cookie' }), 'changed'],
    ['that varies by its coding', exchange(206, { vary: 'accept-encoding' }), 'shared'],
    ['for Authorization', exchange(206, {}, { authorization: 'Bearer a' }), 'own'],
    ['with the range and status 200', exchange(200), 'shared'],
    ['with the whole file', exchange(200, { 'content-range': undefined, 'content-length': '100' }), 'shared'],
    [
      'with the whole file as a page of items',
      exchange(200, { 'content-range': 'items 0-9/10', 'content-length': '100' }),
      'shared',
    ],
    [
      'with a 200 of another length',
      exchange(200, { 'content-range': undefined, 'content-length': '10' }),
      'changed',
    ],
    ['with a 200 of unknown length', exchange(200, { 'content-range': undefined }), 'changed'],
    ['416', exchange(416), 'changed'],
    ['404', exchange(404), 'withdrawn'],
    ['403', exchange(403), 'withdrawn'],
    ['with a page for bots', exchange(200, { etag: undefined }), 'withdrawn'],
    ["401 for one client's credentials", exchange(401, {}, { authorization: 'Bearer a' }), 'failed'],
    ['429', exchange(429), 'failed'],
    ['503', exchange(503), 'failed'],
    ['from a fallback pool', ofFallback(exchange(206)), 'failed'],
  ])('%s', (_, one, verdict) => {
    const classify = (of: SlicedResponse) => classifyRange(of, { first: 0, last: 9 }, one, POLICY);
    expect(classify({ ...head, freshUntilAt: 0 })).toBe(verdict);
    expect(classify(head)).toBe(verdict === 'withdrawn' ? 'failed' : verdict);
  });
});

describe('a slice of a head that was fetched for a known client', () => {
  const [COOKIE, KEY] = [{ cookie: 'who=a' }, { 'x-api-key': 'a' }];

  function judge(first: Headers, next: Exchange, cacheControl = 'public, max-age=60') {
    const stored = decideStorable(
      asWhole(exchange(206, { 'cache-control': cacheControl }, first), 100),
      POLICY,
    );
    if (stored.type !== 'storable') throw new Error(stored.reason);
    return classifyRange({ ...stored.stored, sliced: head.sliced }, { first: 0, last: 9 }, next, POLICY);
  }

  it.each([302, 401, 403])('may be refused to another one with %i', (status) => {
    expect(judge(COOKIE, exchange(status))).toBe('failed');
    expect(judge(COOKIE, exchange(status, {}, { cookie: 'who=b' }))).toBe('failed');
    expect(judge(KEY, exchange(status, {}, { 'x-api-key': 'b' }))).toBe('failed');
  });

  it('withdraws the head if it is refused once that is stale', () =>
    expect(judge(COOKIE, { ...exchange(403), receivedAt: 60_000 })).toBe('withdrawn'));

  it.each([undefined, 'max-age=60', 'max-age=0', 'no-cache', 'public, max-age=0'])(
    'is personal, and no part of a shared file, with the Cache-Control %s',
    (value) =>
      expect(judge(COOKIE, exchange(206, { 'cache-control': value }, { cookie: 'who=b' }))).toBe('failed'),
  );

  it('is shared if both are public', () => {
    const value = 'public, max-age=60';
    expect(judge(COOKIE, exchange(206, { 'cache-control': value }, { cookie: 'who=b' }), value)).toBe(
      'shared',
    );
  });
});

describe('a file whose slices do not fit its head', () => {
  it('passes through for ten minutes after the second time in a minute', () => {
    const file = new LargeFile(0);
    expect([file.recordChange('a', 0, 10), file.isUnstable(10)]).toEqual([false, false]);
    expect([file.recordChange('b', 20, 30), file.recordChange('c', 40, 50)]).toEqual([true, false]);
    expect([file.isUnstable(29 + PASS_THROUGH_MS), file.isUnstable(30 + PASS_THROUGH_MS)]).toEqual([
      true,
      false,
    ]);
  });

  it.each([
    ['the same head', 'a', 10, 30],
    ['a head from before the first time', 'b', 9, 30],
    ['a change a minute later', 'b', 20, 60_010],
  ])('is still sliced after %s', (_, generation, requestedAt, nowMs) => {
    const file = new LargeFile(0);
    file.recordChange('a', 0, 10);
    expect([file.recordChange(generation, requestedAt, nowMs), file.isUnstable(nowMs)]).toEqual([
      false,
      false,
    ]);
  });
});

it('shares a slice that varies as its head does', () => {
  const varying = { ...head, vary: [['origin', null]] } as const;
  expect(classifyRange(varying, { first: 0, last: 9 }, exchange(206, { vary: 'origin' }), POLICY)).toBe(
    'shared',
  );
});
