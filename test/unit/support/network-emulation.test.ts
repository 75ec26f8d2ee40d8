// The emulation of Cloudflare's network follows Cloudflare's documentation: these tests check its rules on examples from
// there, and that it knows no hosts but those of its own table.
import { describe, expect, it } from 'vitest';
import { isCacheable, lifetimeSeconds } from '../../support/network/cache-rules.ts';
import { recodedFields, recodingOf } from '../../support/network/content-coding.ts';
import { errorPage } from '../../support/network/error-page.ts';
import type { FieldLine } from '../../support/network/field-lines.ts';
import { createNameTable } from '../../support/network/name-table.ts';
import { normalizedTarget } from '../../support/network/normalized-target.ts';

describe('an incoming URL', () => {
  it.each([
    ['/a/./b/../c', '/a/c'],
    ['/../x', '/x'],
    ['/a/..', '/'],
    ['/a/b/.', '/a/b/'],
    ['/%7euser/%2f?%61=%3d', '/~user/%2F?a=%3D'],
    ["/O'Brien{1}", "/O'Brien%7B1%7D"],
    ['/x?u=/../y', '/x?u=/../y'],
    ['//', '//'],
  ])('%s becomes %s', (target, normalized) => {
    expect(normalizedTarget(target)).toBe(normalized);
  });
});

describe('the cache of a zone', () => {
  it('decides by the extension of a GET or HEAD, unless the Worker overrides that', () => {
    const takesPart = (method: string, target: string, cfOptions = {}, isEverything = false) =>
      isCacheable(method, target, cfOptions, isEverything);
    expect([takesPart('GET', '/a.css?x'), takesPart('GET', '/robots.txt')]).toEqual([true, true]);
    expect([takesPart('GET', '/a.html'), takesPart('GET', '/css'), takesPart('GET', '/?a.css')]).toEqual([
      false,
      false,
      false,
    ]);
    expect(takesPart('HEAD', '/a.css')).toBe(true);
    expect([takesPart('POST', '/a.css'), takesPart('GET', '/a.css', { cacheLevel: 'bypass' })]).toEqual([
      false,
      false,
    ]);
    expect([takesPart('GET', '/', { cacheEverything: true }), takesPart('GET', '/', {}, true)]).toEqual([
      true,
      true,
    ]);
  });

  const now = Date.parse('2026-01-01T00:00:00Z');
  it.each<
    [seconds: number, status: number, fields: FieldLine[], cfOptions?: object, hasAuthorization?: boolean]
  >([
    [7_200, 200, []],
    [180, 404, []],
    [0, 500, []],
    [60, 200, [['Cache-Control', 'public, max-age=60']]],
    [5, 200, [['cache-control', 'max-age=60, S-MaxAge="5"']]],
    [0, 200, [['Cache-Control', 'private, max-age=60']]],
    [0, 200, [['Set-Cookie', 'a=1']]],
    [30, 200, [['Expires', 'Thu, 01 Jan 2026 00:00:30 GMT']]],
    [0, 200, [['Expires', '0']]],
    [0, 200, [['Cache-Control', 'max-age=60']], {}, true],
    [60, 200, [['Cache-Control', 'max-age=60, must-revalidate']], {}, true],
    [0, 200, [['Cache-Control', 'max-age=60']], { cacheTtlByStatus: { '100-599': -1 } }],
    [9, 404, [], { cacheTtlByStatus: { '200-299': 5, '404': 9 } }],
  ])(
    'keeps for %s seconds a %s with %j, where the Worker passes %j',
    (seconds, status, fields, cfOptions, has) => {
      const response = { status, fields, hasAuthorization: has === true, now };
      expect(lifetimeSeconds(response, cfOptions ?? {})).toBe(seconds);
    },
  );
});

describe('a name', () => {
  const table = createNameTable(false);
  table.set('Own.example.com', { port: 1, proxiedBy: 'own-zone' });
  table.set('direct.example', { port: 2 });
  table.set('192.0.2.7', { port: 3 });

  it('leads to the server that the table names, whatever port the URL has', () => {
    expect([table.ofUrl('own.example.com').port, table.ofUrl('DIRECT.example:8080').port]).toEqual([1, 2]);
  });

  it('that the table does not have is unknown, and an address is none', () => {
    expect(() => table.ofUrl('elsewhere.example')).toThrow('error code: 1016');
    for (const address of ['192.0.2.7', '127.0.0.1:80', '[::1]:80']) {
      expect(() => table.ofUrl(address), address).toThrow('error code: 1003');
    }
  });

  it('is reached by a socket only where no Cloudflare is before it', () => {
    const ports = ['own.example.com:80', 'direct.example:80', '192.0.2.7:80', '127.0.0.1:80', 'x.example:80'];
    expect(ports.map((authority) => table.ofSocket(authority)?.port ?? null)).toEqual([
      null,
      2,
      3,
      null,
      null,
    ]);
  });
});

describe('a response to a client', () => {
  const json = { 'Content-Type': 'application/json; charset=utf-8', 'Content-Length': '50' };
  const gzipped = { ...json, 'Content-Encoding': 'gzip' };

  it.each<[number, Record<string, string>, string | undefined, object | null]>([
    [200, json, 'gzip, br', { from: null, to: 'br' }],
    [404, json, 'gzip, br;q=0', { from: null, to: 'gzip' }],
    [200, { ...json, 'Content-Length': '48' }, 'gzip, br', { from: null, to: 'gzip' }],
    [200, { ...json, 'Content-Length': '47' }, 'gzip, br', null],
    [200, { ...json, 'Cache-Control': 'no-store, no-transform' }, 'gzip', null],
    [200, { 'Content-Type': 'text/event-stream' }, 'gzip', null],
    [200, json, undefined, null],
    [412, json, 'gzip', null],
    [200, gzipped, 'gzip', null],
    [200, gzipped, 'br', { from: 'gzip', to: 'br' }],
    [200, gzipped, 'identity', { from: 'gzip', to: null }],
    [206, gzipped, 'identity', null],
  ])('with status %i and %j, where it accepts %s, is recoded as %j', (status, fields, accepted, recoding) => {
    expect(recodingOf(status, Object.entries(fields), accepted)).toEqual(recoding);
  });

  it.each([
    ['"a"', 'W/"a"'],
    ['W/"a"', 'W/"a"'],
    ['a', undefined],
  ])('that is recoded has the ETag %s as %s', (tag, expected) => {
    const fields = recodedFields([['ETag', tag]], { from: null, to: 'gzip' });
    expect(Object.fromEntries(fields).ETag).toBe(expected);
  });
});

it.each([
  ['application/json', 'application/json'],
  ['application/problem+json', 'application/problem+json'],
  ['text/markdown;q=0.9, application/json', 'application/json'],
  ['text/markdown, application/json', 'text/markdown'],
  ['text/*', 'text/markdown'],
  ['text/html, application/json', 'text/html'],
  ['*/*', 'text/html'],
  [undefined, 'text/html'],
])('an error for a request that accepts %s comes as %s', (accept, type) => {
  expect(errorPage(403, 1003, accept)).toEqual({ type, body: expect.stringContaining('1003') });
});
