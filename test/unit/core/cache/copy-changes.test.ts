// Which responses end the copies of their URL: real responses, stored in a real replica.
import { describe, expect, it } from 'vitest';
import { withFallback } from '../../../../core/cache/fallback.ts';
import { displaces, isRenewal } from '../../../../core/cache/memory/copy-changes.ts';
import { encodeStored, freshMsOf } from '../../../../core/cache/stored-response.ts';
import { decideStorable } from '../../../../core/cache/storing/storable.ts';
import type { SelectingFields } from '../../../../core/http/caching/vary.ts';
import { formatHttpDate } from '../../../../core/http/http-date.ts';
import type { Value } from '../../../../core/replication/state/commands.ts';
import { httpEntryKey } from '../../../../core/sharding/entry-key.ts';
import { DEFAULT_CACHE_POLICY } from '../../../support/cache/default-cache-policy.ts';
import { fill, Solo } from '../../../support/replication/solo.ts';

const KEY = httpEntryKey('http://a.test/');

interface Fetched {
  readonly request?: Record<string, string>;
  readonly headers?: Record<string, string>;
  readonly status?: number;
  readonly body?: string;
  /** The hash of the only chunk, which takes the place of `body`. */
  readonly chunk?: string;
  readonly tags?: readonly string[];
  readonly keyParts?: SelectingFields;
  readonly afterMs?: number;
}

/** Stores the responses in turn, and returns whether the last is a change. */
function isChange(...responses: readonly Fetched[]): boolean {
  const solo = new Solo({ limits: { freshMsOf, isRenewal, displaces, variantsMax: 3 } });
  let before = 0;
  for (const {
    request = {},
    headers,
    status = 200,
    body = 'page',
    chunk,
    tags = [],
    keyParts = [],
    afterMs = 5_000,
  } of responses) {
    solo.now += afterMs;
    const { now } = solo;
    const fields = Object.entries({
      'cache-control': 'public, max-age=60',
      date: formatHttpDate(now),
      ...headers,
    });
    const exchange = {
      request: { method: 'GET', fields: Object.entries(request) },
      response: { status, fields },
    };
    const decision = decideStorable(
      { ...exchange, keyParts, requestedAt: now, receivedAt: now },
      DEFAULT_CACHE_POLICY,
    );
    if (decision.type !== 'storable') throw new Error(decision.reason);
    const meta = encodeStored({ ...decision.stored, sentAt: now });
    const bytes = new TextEncoder().encode(body);
    if (chunk) solo.request({ type: 'stage', hash: chunk, bytes });
    const value: Value = {
      meta,
      body: chunk ? { type: 'chunks', hashes: [chunk], bytes: bytes.length } : { type: 'inline', bytes },
    };
    before = solo.read(KEY).changedT;
    const command = fill(KEY, meta, solo.takeToken(KEY), {
      value,
      tags,
      variant: decision.variant,
      ttlMs: 600_000,
    });
    expect(solo.command(command)).toEqual({ type: 'filled' });
  }
  return solo.read(KEY).changedT > before;
}

const varying = (name: string, value: string, headers = {}): Fetched => ({
  request: { [name]: value },
  headers: { vary: name, ...headers },
  body: value,
});
const coded = (coding: string, headers = {}) =>
  varying('accept-encoding', coding, { 'content-encoding': coding, ...headers });
const spoken = (accepted: string, language: string) =>
  varying('accept-language', accepted, { 'content-language': language });
const themed = (theme: string) => varying('x-theme', theme);
const MODIFIED = { 'last-modified': formatHttpDate(0) };

describe('copies outlast', () => {
  it.each<[string, ...Fetched[]]>([
    ['a reload', {}, {}],
    ['the reload of a large body', { chunk: 'a' }, { chunk: 'a' }],
    ['a reload with cookies', {}, { request: { cookie: 'a=1', 'user-agent': 'other' } }],
    ['headers in another order', { headers: { a: '1', b: '2' } }, { headers: { b: '2', a: '1' } }],
    ['a new trace', {}, { headers: { 'cf-ray': '1', 'x-request-id': '1', 'x-amzn-requestid': '1' } }],
    ['a further variant', themed('dark'), themed('light')],
    ['the reload of a variant', themed('dark'), themed('light'), themed('dark')],
    [
      'the refresh of a stale variant',
      themed('dark'),
      themed('light'),
      { ...themed('dark'), body: 'new', afterMs: 57_000 },
    ],
    [
      'a further variant that differs in one of two headers',
      { request: { a: '1', b: '1' }, headers: { vary: 'a, b' } },
      { request: { a: '1', b: '2' }, headers: { vary: 'a, b' } },
    ],
    ['a further language', spoken('de', 'de'), spoken('fr,de;q=0.5', 'fr')],
    ['the same language for other preferences', spoken('fr', 'en'), spoken('de', 'en')],
    ['a further key', { keyParts: [['x-a', '1']] }, { keyParts: [['x-a', '2']], body: 'new' }],
    ['another route', { keyParts: [['route:', 'a']] }, { ...themed('dark'), keyParts: [['route:', 'b']] }],
    ['a worse coding', coded('br'), coded('gzip')],
    ['a coding for other clients', { headers: { vary: 'accept-encoding' } }, coded('gzip')],
    [
      'a better coding with the same tag',
      coded('gzip', { etag: '"1-gzip"', 'content-length': '4', 'accept-ranges': 'bytes' }),
      coded('br', { etag: '"1-br"' }),
    ],
    ['a better coding with the same date', coded('gzip', MODIFIED), coded('br', MODIFIED)],
    [
      'a better coding that drops the tag',
      coded('gzip', { ...MODIFIED, etag: '"1"' }),
      coded('br', MODIFIED),
    ],
    ['the reload of the better coding', coded('gzip'), coded('br'), coded('br')],
    ['a refresh among stale codings', coded('gzip'), coded('br'), { ...coded('gzip'), afterMs: 70_000 }],
  ])('%s', (_, ...responses) => expect(isChange(...responses)).toBe(false));
});

describe('copies end with', () => {
  it.each<[string, ...Fetched[]]>([
    [
      'another body under the same tag',
      { headers: { etag: '"1"' } },
      { headers: { etag: '"1"' }, body: 'pagE' },
    ],
    ['a large body of the same length', { chunk: 'a' }, { chunk: 'b' }],
    ['a shorter body', {}, { body: 'pag' }],
    ['another status', {}, { status: 404 }],
    ['a new header', {}, { headers: { 'content-security-policy': 'sandbox' } }],
    ['other directives', {}, { headers: { 'cache-control': 'max-age=60' } }],
    ['an earlier end of the TTL', {}, { headers: { age: '30' } }],
    ['a new tag', {}, { tags: ['red'] }],
    ['a new Vary', {}, varying('cookie', 'who=1')],
    ['the end of Vary', themed('dark'), {}],
    ['a reload that restores Vary', themed('dark'), {}, themed('dark')],
    ['a reload that ends Vary again', {}, themed('dark'), {}],
    ['a refresh that restores Vary', themed('dark'), {}, { ...themed('dark'), afterMs: 57_000 }],
    ['another Vary', themed('dark'), varying('x-device', 'phone')],
    ['other names in the key', {}, { keyParts: [['x-a', '1']] }],
    ['the return from a fallback pool', { keyParts: withFallback([], 'spare') }, {}],
    ['a variant that evicts another', ...[...'abcd'].map(themed)],
    ['a better coding with a new tag', coded('gzip', { etag: '"1"' }), coded('br', { etag: '"2"' })],
    [
      'a better coding with a new date',
      coded('gzip', MODIFIED),
      coded('br', { 'last-modified': formatHttpDate(9_000) }),
    ],
    ['a better coding without a validator', coded('gzip'), coded('br')],
    [
      'a 404 for clients of a stored coding',
      coded('gzip'),
      { ...varying('accept-encoding', 'gzip, br'), status: 404 },
    ],
  ])('%s', (_, ...responses) => expect(isChange(...responses)).toBe(true));

  it('a response that cannot be read', () => {
    expect([isRenewal('{}', '{}'), displaces('{}', '{}')]).toEqual([false, true]);
  });
});
