// Which requests carry credentials, and what that means for storing and refreshing their responses.
import { describe, expect, it } from 'vitest';
import type { CachePolicy } from '../../../../core/cache/policy.ts';
import { type CredentialRoute, credentialsOf } from '../../../../core/cache/request-credentials.ts';
import { fieldsToRefresh, freshen } from '../../../../core/cache/storing/revalidation.ts';
import { decideStorable } from '../../../../core/cache/storing/storable.ts';
import type { SelectingFields } from '../../../../core/http/caching/vary.ts';
import type { Fields } from '../../../../core/http/fields.ts';
import { constantHeadersOf } from '../../../../core/site-rules/header-templates.ts';
import { DEFAULT_CACHE_POLICY } from '../../../support/cache/default-cache-policy.ts';

const NOW = Date.UTC(2026, 0, 1);
const TIMES = { requestedAt: NOW, receivedAt: NOW };
const ROUTE: CredentialRoute = { cache: { key: { query: 'all' } } };
const KEY: Fields = [['x-api-key', '1']];
const MODIFIED = ['last-modified', 'Mon, 01 Jan 2024 00:00:00 GMT'] as const;
const control = (value: string) => ['cache-control', value] as const;

const credentialHeaders = (names: string, route = ROUTE, constants: string[] = []) =>
  credentialsOf(
    names.split(' ').map((name) => [name, '1']),
    '',
    route,
    constants,
  ).headers.join(' ');

describe('credentialsOf', () => {
  it('recognizes headers by their names', () => {
    const names =
      'authorization x-api-key x_api_key apikey x-auth-token private-token x-access-token x-goog-api-key ' +
      'ocp-apim-subscription-key x-client-secret cf-access-jwt-assertion x-session-id x-remote-user x-hub-signature-256 ' +
      'x-amzn-oidc-data x-ms-client-principal';
    expect(credentialHeaders(names)).toBe(names);
  });

  it('finds none among the headers of browsers, proxies and tracers', () => {
    const names =
      'user-agent accept accept-language cookie referer sec-fetch-user sec-ch-ua sec-websocket-key idempotency-key ' +
      'x-operamini-user-agent keep-alive x-forwarded-for x-request-id traceparent x-amzn-trace-id cf-ray x-keyboard ' +
      'x-playback-session-id cmcd-session';
    expect(credentialHeaders(names)).toBe('');
  });

  it("counts a rate limit's key, unless it only describes the client", () => {
    const key = ['header:X-Customer*', 'header:User-Agent', 'header:X-Forwarded-For', 'query:Client'];
    const route = { ...ROUTE, rateLimit: { key } };
    expect(credentialHeaders('x-customer-id user-agent x-forwarded-for x-other', route)).toBe(
      'x-customer-id',
    );
    expect([credentialsOf([], '?Client=1', route).query, credentialsOf([], '?Client=1').query]).toEqual([
      'unkeyed',
      'none',
    ]);
  });

  it('ignores what the route sends for every client', () => {
    const setHeaders = {
      Authorization: 'x',
      'X-Key': { template: '{host}' },
      'X-Token': { template: '{client-ip}' },
    };
    expect(credentialHeaders('authorization x-key x-token', ROUTE, constantHeadersOf({ setHeaders }))).toBe(
      'x-token',
    );
  });

  it.each([
    'X-Amz-Signature=1',
    'X-Goog-Signature=1',
    'Signature=1',
    'a=1&sig=1',
    'a=1;token=1',
    '%74oken=1',
    'access_token=1',
    'api_key=1',
    'token_auth=1',
    'apiKey=1',
    'key=1',
    'temp_url_sig=1',
    'sign=1',
    'Authorization=1',
    '__token__=1',
    'md5=1&expires=2',
  ])('recognizes the query %s', (query) => {
    expect(credentialsOf([], `?${query}`).query).toBe('unkeyed');
  });

  it('finds none in an ordinary query', () => {
    expect(credentialsOf([], '?v=token&s=key&sort_key=a&pageToken=1&keyword=a&design=1&user=7').query).toBe(
      'none',
    );
  });

  it('counts a parameter as keyed only if the cache key names it', () => {
    const route = { ...ROUTE, cache: { key: { query: { include: ['api_*'] } } } };
    const keyings = ['?api_key=1', '?api_key=1&sig=2'].map((query) => credentialsOf([], query, route).query);
    expect(keyings).toEqual(['keyed', 'unkeyed']);
  });
});

function storable(
  request: Fields,
  response: Fields,
  settings: Partial<CachePolicy> = {},
  keyParts: SelectingFields = [],
) {
  const exchange = {
    request: { method: 'GET', fields: request },
    response: { status: 200, fields: response },
  };
  return decideStorable({ ...exchange, keyParts, ...TIMES }, { ...DEFAULT_CACHE_POLICY, ...settings });
}

function stored(...given: Parameters<typeof storable>) {
  const result = storable(...given);
  if (result.type !== 'storable') throw new Error(`Not stored: ${result.reason}`);
  return result.stored;
}

function ttlOf(...given: Parameters<typeof storable>): number | string {
  const result = storable(...given);
  return result.type === 'storable' ? (result.stored.freshUntilAt - NOW) / 1000 : result.reason;
}

describe('the response to a request with credentials', () => {
  const TTL = { defaultTtlSeconds: 60 };

  it('never gets a heuristic TTL', () => {
    const heuristics = true;
    expect(ttlOf([], [MODIFIED], { heuristics })).toBe(86_400);
    expect(ttlOf(KEY, [MODIFIED], { heuristics })).toBe('credentials');
    expect(ttlOf(KEY, [MODIFIED], { heuristics, shareWithCredentials: true }, KEY)).toBe('credentials');
    expect(ttlOf(KEY, [MODIFIED, control('public')], { heuristics })).toBe('credentials');
  });

  it("gets the route's TTL only if the credentials are keyed, or the route opts in", () => {
    expect(ttlOf(KEY, [], { ...TTL, shareWithCookies: true })).toBe('credentials');
    expect(ttlOf([['authorization', 'x']], [control('must-revalidate')], TTL)).toBe('credentials');
    expect(ttlOf([...KEY, ['x-token', '1']], [], TTL, KEY)).toBe('credentials');
    expect(ttlOf(KEY, [], TTL, KEY)).toBe(60);
    expect(ttlOf(KEY, [], TTL, [['x-api-*', '']])).toBe(60);
    expect(ttlOf(KEY, [['vary', 'X-API-Key']], TTL)).toBe(60);
    expect(ttlOf(KEY, [], { ...TTL, shareWithCredentials: true })).toBe(60);
  });

  it('is not stored if its TTL had expired on arrival', () => {
    const late: Fields = [control('public, max-age=5'), ['age', '10'], ['etag', '"1"']];
    expect([KEY, []].map((request) => ttlOf(request, late))).toEqual(['credentials', -5]);
  });

  it("gets the origin's TTL, which the route does not raise", () => {
    expect(
      [KEY, []].map((request) => ttlOf(request, [control('public, max-age=5')], { minTtlSeconds: 60 })),
    ).toEqual([5, 60]);
  });
});

describe('an anonymous response', () => {
  const COOKIE: Fields = [['cookie', 'who=1']];

  it('with a TTL of 0 stays as it is when a known client confirms it', () => {
    const anonymous = stored([], [control('public, max-age=0, stale-if-error=60'), ['etag', '"1"']]);
    const confirmedBy = (fields: Fields, ...update: Fields) =>
      freshen(anonymous, { fields: update, request: { fields }, ...TIMES }, DEFAULT_CACHE_POLICY);
    expect(confirmedBy([])).toMatchObject({ notStoredReason: null });
    expect(confirmedBy(COOKIE)).toMatchObject({ keepMs: 0, notStoredReason: 'cookie' });
    expect(confirmedBy(COOKIE, control('no-cache'))).toMatchObject({
      keepMs: 0,
      notStoredReason: 'cookie',
    });
  });

  it('is refreshed anonymously, and another one with the credentials of the client', () => {
    const fields: Fields = [['accept', '*/*'], ...KEY, ...COOKIE];
    const refreshOf = (fetchedBy: Fields, ...response: Fields) =>
      fieldsToRefresh(
        { fields },
        stored(fetchedBy, [control('public, max-age=5'), ...response]),
        DEFAULT_CACHE_POLICY,
      );
    expect(refreshOf([])).toEqual([['accept', '*/*']]);
    expect(refreshOf(KEY)).toEqual(fields);
    expect(refreshOf(fields, ['vary', 'Cookie, X-API-Key'])).toEqual(fields);
  });
});
