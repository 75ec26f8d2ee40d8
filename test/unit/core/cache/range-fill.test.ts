// When a range request triggers a background fill of the full response, and how many such fills may run at once.

import { describe, expect, it } from 'vitest';
import { decodeStored, encodeStored } from '../../../../core/cache/stored-response.ts';
import {
  decideBackgroundFill,
  isPartialRequest,
  withoutRange,
} from '../../../../core/cache/storing/range-fill.ts';
import { decideStorable } from '../../../../core/cache/storing/storable.ts';
import type { Fields } from '../../../../core/http/fields.ts';
import { DEFAULT_CACHE_POLICY } from '../../../support/cache/default-cache-policy.ts';

const HOUR = ['cache-control', 'max-age=3600'] as const;

describe('a request for a range', () => {
  it.each([
    ['bytes=0-', false],
    ['Bytes=00-', false],
    ['bytes=0-1', true],
    ['bytes=1-', true],
    ['bytes=-5', true],
    ['bytes=0-,5-6', true],
    ['cow=0-', true],
  ])('%s requests less than the full body: %s', (range, isPart) => {
    expect(isPartialRequest({ method: 'GET', fields: [['range', range]] })).toBe(isPart);
  });

  it('requests the full response without Range and If-Range', () => {
    const fields: Fields = [
      ['accept', '*/*'],
      ['range', 'bytes=0-'],
      ['if-range', '"a"'],
    ];
    expect(withoutRange(fields)).toEqual([['accept', '*/*']]);
    const plain: Fields = [['accept', '*/*']];
    expect(withoutRange(plain)).toBe(plain);
  });
});

const exchange = (
  range: string,
  contentRange: string | null,
  more: Fields = [HOUR],
  request: Fields = [],
) => ({
  request: { method: 'GET', fields: [['range', range] as const, ...request] },
  response: {
    status: 206,
    fields: contentRange === null ? more : [['content-range', contentRange] as const, ...more],
  },
  keyParts: [],
  requestedAt: 1_000,
  receivedAt: 1_000,
});

describe('the full response for a range', () => {
  const POLICY = { ...DEFAULT_CACHE_POLICY, defaultTtlSeconds: 60, requestDirectives: true };
  const planFor = (...of: Parameters<typeof exchange>) =>
    decideBackgroundFill(exchange(...of), POLICY, 1_000);

  it.each([
    ['the middle', 'bytes=100-199', 'bytes 100-199/1000'],
    ['the end', 'bytes=-100', 'bytes 900-999/1000'],
    ['less than was requested', 'bytes=0-999', 'bytes 0-99/1000'],
  ])('is fetched for %s of it', (_what, range, contentRange) => {
    expect(planFor(range, contentRange)).toEqual({ type: 'fill', bytesMax: 1_000 });
    expect(planFor(range, contentRange, [])).toEqual({ type: 'fill', bytesMax: 1_000 });
  });

  it('is fetched for several ranges, which do not reveal its length', () => {
    const fields: Fields = [['content-type', 'multipart/byteranges; boundary=x']];
    expect(planFor('bytes=0-1,5-6', null, fields)).toEqual({ type: 'fill', bytesMax: 1_000 });
  });

  it('is not fetched if it is too large, and this is reported', () => {
    expect(planFor('bytes=0-1', 'bytes 0-1/1001')).toEqual({ type: 'skip', reason: 'whole-too-large' });
  });

  it.each([
    ['a private part', 'bytes 0-1/9', [['cache-control', 'private']], []],
    ['a client that wants nothing stored', 'bytes 0-1/9', [HOUR], [['cache-control', 'no-store']]],
    ['a part that contradicts itself', 'bytes 4-1/9', [HOUR], []],
    ['another range than was requested', 'bytes 5-6/9', [HOUR], []],
    ['a part of unknown length', 'bytes 0-1/*', [HOUR], []],
  ] as [string, string, Fields, Fields][])(
    'is not fetched for %s',
    (_what, contentRange, fields, request) => {
      expect(planFor('bytes=0-1', contentRange, fields, request)).toEqual({ type: 'skip', reason: null });
    },
  );

  it('is stored from a 206 with all bytes', () => {
    const decision = decideStorable(exchange('bytes=0-', 'bytes 0-8/9'), POLICY);
    expect(decision).toMatchObject({ type: 'storable', variant: '', stored: { status: 200 } });
    expect(JSON.stringify(decision)).not.toContain('content-range');
  });

  it('is not stored from a part, which names what else would keep the file from the cache', () => {
    const decide = (fields: Fields) =>
      decideStorable(exchange('bytes=0-1', 'bytes 0-1/9', fields), DEFAULT_CACHE_POLICY);
    expect([decide([HOUR]), decide([]), decide([['cache-control', 'private']])]).toEqual(
      ['range', 'no-freshness', 'private'].map((reason) => ({ type: 'not-stored', reason })),
    );
  });
});

describe('a 200 that may be a fragment', () => {
  const answered = (range: string | null, ...fields: Fields) => ({
    request: { method: 'GET', fields: range === null ? [] : ([['range', `bytes=${range}`]] as const) },
    response: { status: 200, fields: [HOUR, ...fields] },
    keyParts: [],
    requestedAt: 0,
    receivedAt: 0,
  });
  const length = (bytes: number) => ['content-length', String(bytes)] as const;
  const ranged = (value: string) => ['content-range', value] as const;

  it.each<[string | null, Fields, boolean]>([
    ['10-20', [ranged('bytes 10-20/100'), length(11)], false],
    ['0-', [ranged('bytes 0-49/100')], false],
    ['0-1', [ranged('bytes 0-1/*')], false],
    ['0-1', [ranged('0-1/100'), length(100)], false],
    ['0-', [ranged('bytes 0-99/100'), length(50)], false],
    ['0-1,5-6', [['content-type', 'multipart/byteranges; boundary=x'], length(300)], false],
    ['0-1', [length(2)], false],
    ['10-20', [length(5)], false],
    ['10-', [length(90)], false],
    ['-5', [length(5)], false],
    ['0-1', [], false],
    [null, [ranged('bytes 0-49/100')], false],
    [null, [ranged('items 0-24/319')], true],
    ['0-99', [ranged('bytes 0-99/100'), length(100)], true],
    ['0-1', [length(100)], true],
    ['0-999', [length(100)], false],
    ['0-', [], true],
  ])('for the range %s with %j is stored: %s', (range, fields, isStored) => {
    const { type } = decideStorable(answered(range, ...fields), DEFAULT_CACHE_POLICY);
    expect(type).toBe(isStored ? 'storable' : 'not-stored');
  });

  it('leads to a background fill, if the full response may be stored', () => {
    const fillAfter = (...fields: Fields) =>
      decideBackgroundFill(answered('0-1', ...fields), DEFAULT_CACHE_POLICY, 1_000);
    expect(fillAfter(ranged('bytes 0-1/100'))).toEqual({ type: 'fill', bytesMax: 100 });
    expect(fillAfter(length(2))).toEqual({ type: 'fill', bytesMax: 1_000 });
    expect(fillAfter(length(2), ['cache-control', 'private']).type).toBe('skip');
    expect(fillAfter(length(2), ['etag', '"a"'], ['age', '3600']).type).toBe('skip');
    expect(fillAfter(length(100)).type).toBe('skip');
  });

  it('cannot be read where an earlier release has stored it', () => {
    const decision = decideStorable(answered(null), DEFAULT_CACHE_POLICY);
    if (decision.type !== 'storable') throw new Error(decision.reason);
    const reread = (value: string) =>
      decodeStored(encodeStored({ ...decision.stored, fields: [ranged(value)] }));
    expect(reread('bytes 0-99/100').status).toBe(200);
    expect(() => reread('bytes 10-20/100')).toThrow(/only a range/);
  });
});
