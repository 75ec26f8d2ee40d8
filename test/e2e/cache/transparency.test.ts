// A route with a cache changes nothing else: methods, header fields and errors pass as they do without a cache.
import { describe, expect, it } from 'vitest';
import { cachedSite } from '../../support/cache/cached-site.ts';
import { rawExchange } from '../../support/clients/raw-http.ts';
import { problemOf } from '../../support/clients/request-edge.ts';
import { defaultWorld } from '../../support/product/product.ts';

const site = cachedSite();
const { request, origin, newPath } = site;

// The view of a user who does not know the product: on a route with a cache and one backend, only what HTTP says about
// caches differs from a direct request to the origin.
describe('a route with a cache', () => {
  const raw = (path: string, head: string, method = 'GET') =>
    rawExchange(
      site.product.urls[0] ?? '',
      `${method} ${path} HTTP/1.1\r\nHost: cached.test\r\n${head}Connection: close\r\n\r\n`,
    );
  const sent = (path: string) => origin().ledger.entries({ on: `* ${path}` });

  it.each(['GET', 'HEAD', 'POST', 'PUT', 'PATCH', 'DELETE', 'OPTIONS', 'TRACE', 'PROPFIND', 'PURGE'])(
    'forwards %s',
    async (method) => {
      const path = newPath('outside');
      expect(await raw(path, '', method)).toMatch(/^HTTP\/1\.1 200/);
      expect(sent(path).map((entry) => entry.method)).toEqual([method]);
    },
  );

  it.each([
    '/a%2fb//c;d%23e%3f?',
    '/%41%7e/%zz%',
    '/{a}|b^c"d?{x}',
    '/?a=b&a=c&;=%26',
    '/...//..a/a..',
    '/x?u=/../y\\%00',
  ])(
    'forwards this path byte for byte, and stores the response under exactly this path: %s',
    async (tail) => {
      const path = newPath('outside') + tail;
      const script = '200\nCache-Control: max-age=600\n\nx';
      origin().script({ on: '*', answer: script });
      for (let i = 0; i < 2; i++) expect(await raw(path, '')).toMatch(/^HTTP\/1\.1 200/);
      expect(await raw(path, '')).toContain('Roundel; hit');
      expect(
        origin()
          .ledger.entries()
          .map(({ target }) => target),
      ).toEqual([path]);
    },
  );

  it('forwards every end-to-end header field of a request unchanged', async () => {
    const path = newPath('outside');
    const fields = [
      ['Accept', 'text/html, */*;q=0.1'],
      // Cloudflare writes its own.
      ['Accept-Encoding', defaultWorld === 'plain' ? 'gzip;q=0.5,  br' : 'br, gzip'],
      ['Accept-Language', 'de, EN;q=0.9'],
      ['Cache-Control', 'max-stale=1, x="a, b"'],
      ['Cookie', 'a=1; b="2"'],
      ['Authorization', 'Basic eDp5'],
      ['If-None-Match', 'W/"1", "2"'],
      ['If-Modified-Since', 'Sun, 06 Nov 1994 08:49:37 GMT'],
      ['If-Range', '"2"'],
      ['Range', 'bytes=0-1'],
      ['Origin', 'http://x.test'],
      ['Referer', 'http://x.test/?a'],
      ['User-Agent', 'a/1 (b; c)'],
      ['X-Odd', "!#$%&'*+-.^_`|~ \t x"],
      ['X-Empty', ''],
    ] as const;
    await raw(path, fields.map(([name, value]) => `${name}: ${value}\r\n`).join(''));
    const [entry] = sent(path);
    for (const [name, value] of fields) {
      const lines = entry?.fields.filter(([own]) => own.toLowerCase() === name.toLowerCase());
      expect([name, lines?.map(([, text]) => text)]).toEqual([name, [value]]);
    }
  });

  it('returns every end-to-end header field of a response unchanged, also from the cache', async () => {
    const path = newPath('outside');
    const fields = [
      ['Cache-Control', 'max-age=600, x="a, b"'],
      ['Content-Type', 'Text/Plain; charset="x"'],
      ['Content-Language', 'de, EN'],
      ['Date', 'Sun, 06 Nov 1994 08:49:37 GMT'],
      ['ETag', '"a b"'],
      ['Expires', '0'],
      ['Link', '</a>; rel="b", </c>'],
      ['Set-Cookie', 'AWSALB=1, x'],
      ['Set-Cookie', 'AWSALBCORS=2'],
      ['Vary', 'accept-encoding,  X-A'],
      ['X-Empty', ''],
      ['Warning', '199 - "x"'],
    ] as const;
    const script = ['200', ...fields.map(([name, value]) => `${name}: ${value}`), '', 'x'];
    origin().script({ on: path, answer: script.map((line) => line.replace('06 Nov 1994', '06 Nov 2094')) });
    for (const from of ['fwd=uri-miss', 'hit']) {
      const response = await raw(path, '');
      expect(response).toContain(`Roundel; ${from}`);
      for (const [name, value] of fields) {
        const line = `\r\n${name}: ${value.replace('06 Nov 1994', '06 Nov 2094')}\r\n`.toLowerCase();
        // Cookies are only for the client that they were made for.
        const isPresent = name !== 'Set-Cookie' || from !== 'hit';
        expect([line, response.toLowerCase().includes(line)]).toEqual([line, isPresent]);
      }
    }
  });

  it.each([
    ['no caching headers', '', 2],
    ['only an ETag', 'ETag: "a"\n', 2],
    ['a Last-Modified of long ago', 'Last-Modified: Sun, 06 Nov 1994 08:49:37 GMT\n', 2],
    ['a TTL', 'Cache-Control: max-age=600\n', 1],
  ])('guesses no TTL: a response with %s', async (_what, fields, fetchCount) => {
    const path = newPath('outside');
    origin().script({ on: path, answer: `200\n${fields}\nx` });
    for (let i = 0; i < 2; i++) {
      const { status, body } = await request('cached.test', { path });
      expect([status, body.toString()]).toEqual([200, 'x']);
    }
    expect(sent(path)).toHaveLength(fetchCount);
  });

  it('returns 502 if the origin hangs up, after a single attempt if the pool allows only one', async () => {
    const path = newPath('outside');
    // The runtime would resend the request on each of them.
    origin().closeIdleConnections();
    origin().script({ on: path, fault: 'reset' });
    const { status, code } = await problemOf(request('once.test', { path }));
    expect([status, code]).toEqual([502, 'origin-unreachable']);
    expect(sent(path)).toHaveLength(1);
  });

  it('passes on a body over the size limit, and Cache-Status says why it is not stored', async () => {
    const path = newPath('outside');
    const large = { on: path, answer: '200\nCache-Control: max-age=600', bodyBytes: 600_001 } as const;
    origin().script(large);
    const first = await site.requestSettled('cached.test', { path });
    expect([first.status, first.body.byteLength]).toEqual([200, 600_001]);
    expect(first.headers['cache-status']).toBe('Roundel; fwd=uri-miss; fwd-status=200; detail=too-large');
    origin().reset();
    origin().script({ ...large, framing: 'chunked' });
    for (let i = 0; i < 2; i++) {
      const chunked = await site.requestSettled('cached.test', { path });
      expect([chunked.status, chunked.body.byteLength]).toEqual([200, 600_001]);
      // The length was unknown when the headers were sent.
      expect(chunked.headers['cache-status']).toBe('Roundel; fwd=uri-miss; fwd-status=200');
    }
    expect(sent(path)).toHaveLength(2);
  });
});
