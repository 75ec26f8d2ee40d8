// Conditions and rules of routes as a configuration has them: what is refused, and which route takes a request.
import { describe, expect, it } from 'vitest';
import { routeTableOf } from '../../../../core/config/routing/route-table.ts';
import { parseConfig } from '../../../../core/config/validate/parse-config.ts';
import type { Fields } from '../../../../core/http/fields.ts';
import { parseTarget, type Target } from '../../../../core/http/url/target.ts';

const HASH = `$pbkdf2-sha256$100000$${'a'.repeat(22)}$${'b'.repeat(43)}`;

const parsed = (routes: readonly object[]) =>
  parseConfig({
    pools: { web: { backends: [] } },
    routes: routes.map((route, i) => ({ id: `r${i}`, ...route })),
  });

function errorsOf(route: object) {
  const result = parsed([route]);
  return result.ok ? {} : Object.fromEntries(result.errors.map(({ path, message }) => [path, message]));
}

function tableOf(routes: readonly object[]) {
  const result = parsed(routes);
  if (!result.ok) throw new Error(JSON.stringify(result.errors));
  return routeTableOf(result.config);
}

const requester = (received: Fields) => ({ received, peer: { clientIp: '192.0.2.1' } });

describe('conditions', () => {
  const table = tableOf([
    { match: { cookies: { beta: ['1', 'yes'] } }, pool: 'web' },
    { match: { headers: { 'X-Lang': 'de*' }, query: { debug: '*' } }, pool: 'web' },
    { match: { headers: { 'User-Agent': null } }, pool: 'web' },
    { match: { methods: ['GET'] }, pool: 'web' },
  ]);
  const at = (query: string) => parseTarget(`https://a.example/${query}`) as Target;
  const browser = ['user-agent', 'x'] as const;

  it.each<[string, string, Fields, string]>([
    ['a cookie that has one of the values', '', [browser, ['cookie', 'a=1; beta=yes']], 'r0'],
    ['an empty parameter, and a header by pattern', '?debug', [browser, ['x-lang', 'de-AT']], 'r1'],
    ['only one of two conditions', '?debug', [browser, ['x-lang', 'fr']], 'r3'],
    ['a header that must not be there', '', [['accept', '*/*']], 'r2'],
    ['a cookie with another value', '', [browser, ['cookie', 'beta=2']], 'r3'],
  ])('send %s to its route', (_, query, received, route) => {
    expect(table.route(at(query), 'GET', requester(received))?.route.id).toBe(route);
  });

  it('report which one failed for each skipped route', () => {
    expect(table.passedOver(at(''), 'POST', requester([browser, ['x-lang', 'de']]))).toEqual([
      { route: 'r0', because: 'cookie "beta"' },
      { route: 'r1', because: 'query parameter "debug"' },
      { route: 'r2', because: 'header "user-agent"' },
      { route: 'r3', because: 'method' },
    ]);
  });

  it('leave purges every route that may have stored a response', () => {
    expect(table.candidates(at(''), 'GET').map(({ id }) => id)).toEqual(['r0', 'r1', 'r2', 'r3']);
  });
});

describe('the rules of a route', () => {
  it('are refused with the reason', () => {
    expect(
      errorsOf({
        pool: 'web',
        respond: { status: 204, headers: { Location: 'https://b.example{path.1}' }, body: 'x' },
        errorPages: { '200': { body: 'x' }, '5xx': true, origin: { body: '' } },
        allow: ['10.0.0.0/33'],
        rateLimit: { requests: 0, key: ['country'] },
        basicAuth: { users: { 'a:b': HASH, c: 'plain' } },
      }),
    ).toMatchObject({
      'routes[0].pool': 'cannot be combined with `respond`',
      'routes[0].respond.body': 'must be empty: a response with status 204 has no body',
      'routes[0].respond.headers.Location': expect.stringMatching(/^must have a "\/"/),
      'routes[0].errorPages.200': 'must be an error status (502) or a class of them (5xx)',
      'routes[0].errorPages.5xx': expect.stringMatching(/^must be a page/),
      'routes[0].errorPages.origin': 'must be true or false',
      'routes[0].allow[0]': 'must be an IP address or a CIDR range',
      'routes[0].rateLimit.requests': expect.any(String),
      'routes[0].rateLimit.key[0]': expect.stringMatching(/^must be client-ip/),
      'routes[0].basicAuth.users.c': expect.stringMatching(/roundel hash-password/),
    });
  });

  it('need no pool where the edge responds by itself', () => {
    expect(errorsOf({ respond: { body: 'User-agent: *\nDisallow: /\n' } })).toEqual({});
    expect(errorsOf({})).toEqual({ 'routes[0].pool': expect.stringMatching(/^required/) });
  });

  it('refuse hashes that Workers cannot compute', () => {
    const hash = HASH.replace('100000', '600000');
    expect(errorsOf({ pool: 'web', basicAuth: { users: { a: hash } } })).toEqual({
      'routes[0].basicAuth.users.a': expect.stringMatching(/at most 100000 rounds/),
    });
  });
});
