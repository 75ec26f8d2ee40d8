// Which clients a stored content coding serves, and the headers in Vary that a route ignores.
import { describe, expect, it } from 'vitest';
import { keyPartsOf } from '../../../../core/cache/cache-key.ts';
import { selectStored } from '../../../../core/cache/serving/select-stored.ts';
import type { StoredResponse } from '../../../../core/cache/stored-response.ts';
import { freshen } from '../../../../core/cache/storing/revalidation.ts';
import { decideStorable } from '../../../../core/cache/storing/storable.ts';
import { decideStorableOver } from '../../../../core/cache/storing/supersede.ts';
import { fieldsToSelect, selectingFieldsOf } from '../../../../core/cache/variants.ts';
import { parseConfig } from '../../../../core/config/validate/parse-config.ts';
import { warningsAbout } from '../../../../core/config/warnings/warnings.ts';
import type { Fields } from '../../../../core/http/fields.ts';
import { DEFAULT_CACHE_POLICY as POLICY } from '../../../support/cache/default-cache-policy.ts';

const VARY: Fields = [['vary', 'Accept-Encoding']];
const accepting = (value: string | null): Fields => (value === null ? [] : [['accept-encoding', value]]);
const coded = (coding: string | null): Fields => (coding === null ? [] : [['content-encoding', coding]]);

const exchangeOf = (request: Fields, fields: Fields, status = 200) => ({
  request: { method: 'GET', fields: request },
  response: { status, fields: [['cache-control', 'max-age=60'], ['etag', '"a"'], ...fields] as const },
  keyParts: [],
  requestedAt: 0,
  receivedAt: 0,
});

function storable(request: Fields, fields: Fields, policy = POLICY, status = 200) {
  const decision = decideStorable(exchangeOf(request, fields, status), policy);
  if (decision.type !== 'storable') throw new Error(decision.reason);
  return decision;
}

const serves = ({ stored }: ReturnType<typeof storable>, fields: Fields) =>
  selectStored([stored], { fields, keyParts: [] }) === 0;

describe('a stored coding', () => {
  const CLIENTS = [
    'gzip',
    'GZIP, deflate, br, zstd',
    'br',
    '*',
    'br, gzip;q=0',
    'identity',
    null,
    'gzip, identity;q=0',
  ];

  it.each<[coding: string | null, fetchedFor: string | null, served: string]>([
    ['gzip', 'gzip, deflate', 'yy-y---y'],
    ['br', 'gzip, br', '-yyyy---'],
    [null, 'gzip, deflate', 'yyyyyyy-'],
    [null, null, '--y-yyy-'],
    // The origin itself gives it to a client that has not asked for it.
    ['gzip', null, 'yy-y--yy'],
  ])('%s, fetched for "%s", serves %s', (coding, fetchedFor, served) => {
    const stored = storable(accepting(fetchedFor), [...VARY, ...coded(coding)]);
    expect(CLIENTS.map((value) => (serves(stored, accepting(value)) ? 'y' : '-')).join('')).toBe(served);
  });

  it.each<[older: string | null, newer: string | null, laterMs: number, served: number]>([
    ['br', 'gzip', 1_000, 0],
    ['br', null, 1_000, 0],
    ['gzip', 'br', 1_000, 1],
    ['zstd', 'br', 1_000, 1],
    ['br', 'gzip', 60_000, 1],
  ])('%s, and %s %i ms later: a browser gets number %i', (older, newer, laterMs, served) => {
    const fields = accepting('gzip, br, zstd');
    const [first, second] = [older, newer].map(
      (coding) => storable(fields, [...VARY, ...coded(coding)]).stored,
    );
    const both = [first, { ...second, dateAt: laterMs, receivedAt: laterMs }] as StoredResponse[];
    expect(selectStored(both, { fields, keyParts: [] })).toBe(served);
    expect(selectStored(both.toReversed(), { fields, keyParts: [] })).toBe(1 - served);
  });

  it('is one variant, however its clients spell the header', () => {
    const variantFor = (value: string, coding: string) =>
      storable(accepting(value), [...VARY, ...coded(coding)]).variant;
    expect(variantFor('gzip, br', 'gzip')).toBe(variantFor('deflate, gzip', 'gzip'));
    expect(variantFor('gzip, br', 'gzip')).not.toBe(variantFor('gzip, br', 'br'));
  });

  it('does not lift the other headers of Vary', () => {
    const theme = (value: string): Fields => [['x-theme', value]];
    const stored = storable(
      [...accepting('gzip'), ...theme('dark')],
      [['vary', 'X-Theme'], ...VARY, ...coded('gzip')],
    );
    const served = ['dark', 'light'].map((value) =>
      serves(stored, [...accepting('br, gzip'), ...theme(value)]),
    );
    expect(served).toEqual([true, false]);
  });

  it('of an error serves only the same header', () => {
    const stored = storable(accepting('gzip, odd'), VARY, POLICY, 404);
    expect(['odd, gzip', 'gzip'].map((value) => serves(stored, accepting(value)))).toEqual([true, false]);
  });

  it('without Vary is kept from clients that refuse it, and not hidden by their response', () => {
    const compressed = storable(accepting('gzip'), coded('gzip'));
    expect(['br, gzip', null].map((value) => serves(compressed, accepting(value)))).toEqual([true, false]);
    const plain = decideStorableOver(
      { stored: compressed.stored, isSibling: true },
      exchangeOf([], []),
      POLICY,
    );
    if (plain.type !== 'storable') throw new Error(plain.reason);
    expect(['gzip', null].map((value) => serves(plain, accepting(value)))).toEqual([false, true]);
  });
});

describe('cache.ignoreVary', () => {
  const policy = { ...POLICY, ignoreVary: ['User-Agent'] };
  const agent = (name: string): Fields => [['user-agent', name]];
  const vary: Fields = [['vary', 'user-agent']];

  it('lets all clients share a response, also after a 304', () => {
    expect([POLICY, policy].map((one) => serves(storable(agent('a'), vary, one), agent('b')))).toEqual([
      false,
      true,
    ]);
    const notModified = { fields: vary, requestedAt: 0, receivedAt: 0, request: { fields: agent('a') } };
    expect(freshen(storable(agent('a'), vary, policy).stored, notModified, policy)).toMatchObject({
      variant: '',
    });
  });

  it.each([
    ['User-Agent', true],
    ['Accept-Encoding', false],
    ['*', false],
  ])('may name %s: %s', (name, ok) => {
    const pools = { a: { backends: [{ id: 'a', url: 'http://a.test' }] } };
    expect(parseConfig({ pools, routes: [{ id: 'a', pool: 'a', cache: { ignoreVary: [name] } }] }).ok).toBe(
      ok,
    );
  });

  it('warns of a header that names a user', () => {
    const pools = { a: { backends: [{ id: 'a', url: 'http://a.test' }] } };
    const cache = { enabled: true, ignoreVary: ['User-Agent', 'Cookie'] };
    const document = { pools, routes: [{ id: 'a', pool: 'a', cache }] };
    const parsed = parseConfig(document);
    const paths = parsed.ok ? warningsAbout(parsed).map(({ path }) => path) : [];
    expect(paths.filter((path) => path.includes('ignoreVary'))).toEqual(['routes[0].cache.ignoreVary[1]']);
  });
});

describe('Accept-Language', () => {
  const speaking = (languages: string): Fields => [['accept-language', languages]];
  const german = (languages: string) =>
    storable(speaking(languages), [
      ['vary', 'Accept-Language'],
      ['content-language', 'de'],
    ]);
  /** What release 0.9.0 stored for "de,en", and for "en,de" too. */
  const SORTED = [['accept-language', 'de,en']] as const;

  it.each([
    ['de-CH,de;q=0.9', 'de-CH, de;q=0.9', true],
    ['de-CH,de;q=0.9', 'de,en-US;q=0.7', false],
    ['de-CH,de;q=0.9', 'de', false],
    ['de,en', 'en,de', false],
    ['en,de', 'de,en', false],
  ])('a response to "%s" serves "%s": %s', (first, later, isServed) => {
    expect(serves(german(first), speaking(later))).toBe(isServed);
  });

  it.each(['de,en', 'de, en', 'en,de'])('a list that was stored sorted does not serve "%s"', (languages) => {
    const current = german(languages);
    const sorted = { ...current, stored: { ...current.stored, vary: SORTED } };
    expect([current, sorted].map((one) => serves(one, speaking(languages)))).toEqual([true, false]);
  });

  it.each(['Accept-Language', 'accept-l*'])('keeps its order in a cache key with %s', (name) => {
    const key = { query: 'all', sortQuery: false, headers: [name], cookies: [], device: false } as const;
    const partsFor = (languages: string) => keyPartsOf(key, speaking(languages));
    expect(partsFor('de,en')).toEqual(partsFor('de, en'));
    expect(partsFor('de,en')).not.toEqual(partsFor('en,de'));
    expect(JSON.stringify(partsFor('de,en'))).not.toContain(SORTED[0][1]);
  });
});

it('asks for more of an uncompressed body without compression', () => {
  const { stored } = storable([], []);
  const later: Fields = [...accepting('br'), ['x-other', '1']];
  expect(fieldsToSelect(stored, later)).toEqual([['x-other', '1'], ...accepting('identity')]);
});

it('lets a redirect vary by coding like the page only if it varies at all', () => {
  const selecting = (fields: Fields) => selectingFieldsOf({ status: 302, fields }, [], POLICY, true);
  expect([selecting([]), selecting([['vary', 'cookie']])]).toEqual([
    [],
    [
      ['accept-encoding', null],
      ['cookie', null],
    ],
  ]);
});

it("fetches more of a body in its coding, with the client's other headers", () => {
  const sent = { 'accept-language': 'fr, de', 'accept-encoding': 'br, gzip', 'x-theme': 'dark' };
  const { stored } = storable(Object.entries(sent), [['vary', 'accept-language, x-theme'], ...coded('gzip')]);
  expect(Object.fromEntries(fieldsToSelect(stored, Object.entries(sent)))).toEqual({
    ...sent,
    'accept-encoding': 'gzip',
  });
});
