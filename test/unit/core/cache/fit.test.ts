// Whether the response of a running fetch serves a waiting request.
import { describe, expect, it } from 'vitest';
import { fitOf } from '../../../../core/cache/coalescing/fit.ts';
import { SharedBody } from '../../../../core/cache/coalescing/shared-body.ts';
import { decideStorable } from '../../../../core/cache/storing/storable.ts';
import { DEFAULT_CACHE_POLICY } from '../../../support/cache/default-cache-policy.ts';

const NOW = 1e12;
const MIB = 1_048_576;
const POLICY = { ...DEFAULT_CACHE_POLICY, requestDirectives: true };

interface Case {
  readonly request?: Record<string, string>;
  readonly response?: Record<string, string>;
  readonly status?: number;
  readonly isAlias?: boolean;
  readonly body?: SharedBody | Uint8Array;
  readonly afterMs?: number;
}

function arriving(lengthBytes: number | null): SharedBody {
  const body = new SharedBody(lengthBytes, MIB, NOW);
  body.add(new Uint8Array(10));
  return body;
}

function finished(): SharedBody {
  const body = arriving(null);
  body.finish();
  return body;
}

function fitFor({
  request = {},
  response,
  status = 200,
  isAlias = false,
  body = arriving(2 * MIB),
  afterMs = 0,
}: Case) {
  const decision = decideStorable(
    {
      request: { method: 'GET', fields: [] },
      response: { status, fields: Object.entries({ 'cache-control': 'max-age=60', ...response }) },
      keyParts: [],
      requestedAt: NOW,
      receivedAt: NOW,
    },
    POLICY,
  );
  if (decision.type !== 'storable') throw new Error(decision.reason);
  const waiting = { method: 'GET', fields: Object.entries(request), keyParts: [], isAlias };
  return fitOf({ stored: decision.stored, body, tags: [] }, waiting, POLICY, NOW + afterMs);
}

const RELOAD = { request: { 'cache-control': 'no-cache' }, afterMs: 1_000 };

it.each<[string, string, Case]>([
  ['a plain request', 'now', {}],
  ['another language', 'other-variant', { response: { vary: 'x-lang' }, request: { 'x-lang': 'de' } }],
  [
    'an alias, if it is a redirect',
    'other-variant',
    { status: 301, response: { location: '/' }, isAlias: true },
  ],
  ['credentials', 'never', { request: { authorization: 'Bearer 1' } }],
  [
    'anybody, if it arrives stale',
    'never',
    { response: { 'cache-control': 'max-age=0, stale-if-error=60' } },
  ],
  ['anybody, if it turns stale on its way', 'too-old', { afterMs: 61_000 }],
  ['a lower max-age', 'too-old', { request: { 'cache-control': 'max-age=1' }, afterMs: 3_000 }],
  ['a reload after a second', 'too-old', RELOAD],
  ['an earlier reload', 'later', { ...RELOAD, afterMs: 999 }],
  ['a reload, if it is about to be stored', 'later', { ...RELOAD, body: finished() }],
])('the fit of a response for %s is %s', (_, expected, given) => {
  expect(fitFor(given)).toBe(expected);
});

describe('a range', () => {
  it.each([
    [`${MIB + 10}-`, 'now'],
    [`${MIB + 11}-`, 'later'],
    ['0-1,5000-5001', 'later'],
    [`${2 * MIB}-`, 'later'],
  ])('%s of a body of which ten bytes have arrived is served %s', (range, expected) => {
    expect(fitFor({ request: { range: `bytes=${range}` } })).toBe(expected);
  });

  it('needs the length of the body', () => {
    const bodies = [arriving(null), new Uint8Array(10)];
    expect(bodies.map((body) => fitFor({ request: { range: 'bytes=0-1' }, body }))).toEqual(['later', 'now']);
  });
});

it.each<[string, string, Case]>([
  ['within a second', 'later', { afterMs: 999 }],
  ['after a second', 'now', { afterMs: 1_000 }],
  ['after half of its TTL', 'now', { response: { 'cache-control': 'max-age=1' }, afterMs: 500 }],
  ['that has ended', 'now', { body: finished() }],
  ['of an archive of pages', 'later', { response: { 'content-type': 'multipart/related;type="text/html"' } }],
])('a body of unknown length %s is streamed %s', (_, expected, given) => {
  expect(fitFor({ body: arriving(null), ...given })).toBe(expected);
});
