// What reaches origins through the edge, and what comes back, over real sockets on plain workerd. The tests check the
// origins' ledgers and raw bytes, because HTTP clients hide much of both.

import { createHash } from 'node:crypto';
import { createServer } from 'node:http';
import { gzipSync } from 'node:zlib';
import * as fc from 'fast-check';
import { afterAll, beforeAll, beforeEach, describe, expect, it } from 'vitest';
import type { ConfigDocument } from '../../../core/config/schema/schema.ts';
import { STANDARD_SPELLINGS } from '../../../core/http/wire/name-case.ts';
import type { LedgerEntry } from '../../../origin-mock/ledger.ts';
import type { RunningOrigin } from '../../../origin-mock/start-origin.ts';
import { reservePort } from '../../../tools/bench/harness/reserve-port.ts';
import { openRaw, rawExchange } from '../../support/clients/raw-http.ts';
import { type EdgeRequest, problemOf, requestEdge } from '../../support/clients/request-edge.ts';
import { anyResponse } from '../../support/origins/any-response.ts';
import { closedUrl } from '../../support/origins/closed-url.ts';
import { type RawOrigin, startRawOrigin } from '../../support/origins/raw-origin.ts';
import { PEERS_ENTRY } from '../../support/product/bundles.ts';
import {
  defaultWorld,
  fromClient,
  type Product,
  startProduct,
  TEST_ADMIN_TOKEN,
} from '../../support/product/product.ts';
import { onlyIf } from '../../support/runner/only-if.ts';
import { outlast, waitUntil } from '../../support/wait-until.ts';

const closed = await closedUrl();
let product: Product;
let compressingPort: number;
let rawOrigin: RawOrigin;

beforeAll(async () => {
  rawOrigin = await startRawOrigin();
  compressingPort = await reservePort();
  product = await startProduct({
    entry: PEERS_ENTRY,
    mocks: 3,
    config: configFor,
    network: { normalizesUrls: false },
  });
});
afterAll(async () => {
  await product?.stop();
  await rawOrigin?.stop();
});
beforeEach(() => {
  for (const origin of product.origins) origin.reset();
});

function configFor(origins: readonly RunningOrigin[]): ConfigDocument {
  const [a, b, c] = origins.map(({ url }, i) => ({ id: 'abc'[i] ?? '', url }));
  if (!a || !b || !c) throw new Error('The test needs three origins');
  const dead = { id: 'dead', url: closed };
  const once = { outlier: { maxEjectedRatio: 0 }, retry: { attemptsMax: 1 } };
  const exposed = { response: { exposeBackend: true } };
  const route = (name: string, more = {}) => ({
    id: name,
    match: { hosts: [`${name}.test`] },
    pool: name,
    ...exposed,
    ...more,
  });
  return {
    pools: {
      web: { backends: [a, b, c] },
      one: { backends: [a] },
      // No backend is ejected and no retry refused, so that every test meets the dead backend.
      half: { backends: [dead, a], outlier: { maxEjectedRatio: 0 }, retryBudget: { min: 1_000 } },
      sticky: {
        backends: [dead, a],
        outlier: { maxEjectedRatio: 0 },
        retryBudget: { min: 1_000 },
        strategy: { type: 'consistent-hash', key: ['path'] },
      },
      once: { ...once, backends: [dead, a] },
      gone: { backends: [dead] },
      compressing: { backends: [{ id: 'z', url: `http://127.0.0.1:${compressingPort}` }] },
      none: {
        backends: [
          { ...a, state: 'disabled' },
          { ...b, state: 'draining' },
        ],
      },
      hurried: { backends: [a], timeouts: { attemptMs: 2_000 } },
      brief: { backends: [a], timeouts: { totalMs: 2_000, attemptMs: 2_000 } },
      named: { backends: [{ ...a, hostHeader: 'virtual.example:8080' }] },
      'by-fetch': { ...once, backends: [{ id: 'raw', url: rawOrigin.url }] },
      'by-socket': { ...once, backends: [{ id: 'raw', url: rawOrigin.url, hostHeader: 'raw.example' }] },
      passing: { backends: [a], passHost: true },
      'as-it-is': { backends: [a], translateRedirects: false },
      based: { backends: [{ ...a, url: `${a.url}/base/` }] },
      hashed: { backends: [a, b, c], strategy: { type: 'consistent-hash', key: ['path'] } },
      keyed: {
        backends: [a, b, c],
        strategy: { type: 'maglev', key: ['query:user', 'header:X-User', 'cookie:user'] },
      },
    },
    routes: [
      { id: 'sockets', match: { paths: ['/websocket'] }, pool: 'one' },
      { id: 'named-sockets', match: { paths: ['/websocket/named'] }, pool: 'named' },
      route('one', { request: { removeHeaders: ['X-Secret'], setHeaders: { 'X-Edge': 'yes' } } }),
      ...[
        'web',
        'half',
        'once',
        'gone',
        'none',
        'hurried',
        'brief',
        'named',
        'sticky',
        'hashed',
        'keyed',
        'compressing',
      ].map((name) => route(name)),
      route('fetch', { pool: 'by-fetch' }),
      route('socket', { pool: 'by-socket' }),
      route('cached', {
        pool: 'one',
        match: { hosts: ['cached.test', '*.cached.test'] },
        cache: { enabled: true },
      }),
      route('as-it-is'),
      route('passing', { match: { hosts: ['*.passing.test'] } }),
      route('based', { request: { stripPathPrefix: '/api', addPathPrefix: '/v2' } }),
      {
        id: 'trusting',
        match: { hosts: ['trusting.test'] },
        pool: 'one',
        request: { trustedProxies: ['127.0.0.0/8'] },
        response: { setHeaders: { 'X-Added': '1' }, removeHeaders: ['X-Origin'] },
      },
    ],
    shards: { count: 1, replicas: 1, regions: ['weur'] },
  };
}

const send = (host: string, what?: EdgeRequest) => requestEdge(product.url, host, what);

function origin(index = 0): RunningOrigin {
  const found = product.origins[index];
  if (!found) throw new Error(`There is no origin ${index}`);
  return found;
}

function only(entries: readonly LedgerEntry[]): LedgerEntry {
  const [entry] = entries;
  if (!entry || entries.length !== 1) throw new Error(`Expected one request, saw ${entries.length}`);
  return entry;
}

function line(entry: LedgerEntry, name: string): string | undefined {
  const lines = entry.fields.filter(([field]) => field.toLowerCase() === name);
  return lines.length === 0 ? undefined : lines.map(([, value]) => value).join(', ');
}

describe('load balancing', () => {
  it('gives each of three backends exactly a third of the requests, in turn', async () => {
    const responses = await Promise.all(Array.from({ length: 30 }, () => send('web.test')));
    expect(new Set(responses.map(({ headers }) => headers['roundel-backend']))).toEqual(
      new Set(['web/a', 'web/b', 'web/c']),
    );
    expect(product.origins.map(({ ledger }) => ledger.entries().length)).toEqual([10, 10, 10]);
  });

  it('sends each key always to the same backend, and different keys to different ones', async () => {
    const backendOf = async (path: string) =>
      (await send('hashed.test', { path })).headers['roundel-backend'];
    const paths = Array.from({ length: 12 }, (_, i) => `/key/${i}`);
    const first = await Promise.all(paths.map(backendOf));
    expect(await Promise.all(paths.map(backendOf))).toEqual(first);
    expect(new Set(first).size).toBeGreaterThan(1);
  });
});

describe('the key of a request', () => {
  const USERS = Array.from({ length: 8 }, (_, i) => `user ${i}`);
  const backendOf = async (what: EdgeRequest) => (await send('keyed.test', what)).headers['roundel-backend'];

  it('is the same from a query, a header or a cookie, and explain names the backend that it leads to', async () => {
    const chosen = [];
    for (const user of USERS) {
      const backend = await backendOf({ path: `/?user=${encodeURIComponent(user)}` });
      expect(await backendOf({ headers: { 'x-user': user, cookie: 'user=other' } })).toBe(backend);
      expect(await backendOf({ headers: { cookie: `a=b; user=${user}` } })).toBe(backend);
      const explained = await fetch(`${product.url}/_roundel/v1/explain`, {
        method: 'POST',
        headers: { authorization: `Bearer ${TEST_ADMIN_TOKEN}`, 'content-type': 'application/json' },
        body: JSON.stringify({ url: 'http://keyed.test/', headers: { 'X-User': user } }),
      });
      expect(`keyed/${((await explained.json()) as { chosen: string }).chosen}`).toBe(backend);
      chosen.push(backend);
    }
    expect(new Set(chosen).size).toBeGreaterThan(1);
  });

  it('is random each time if the request has none', async () => {
    const chosen = await Promise.all(Array.from({ length: 40 }, () => backendOf({ path: '/?user=' })));
    // 40 independent choices leave out one of three backends with a probability of 3 · (2/3)^40 < 10^-6.
    expect(new Set(chosen).size).toBe(3);
  });
});

describe('the target of a request', () => {
  it.each([
    '/a%2fb//c;d%23e%3f?',
    '/?',
    '//a//?x',
    '/%41%7e/%zz%',
    '/a:b@c',
    "/it's?q='quoted'",
    '/{a}|b^c"d?{x}',
    '/?a=b&a=c&;=%26',
    '/~!$&()*+,;=:@[]',
    '/...//..a/a..',
    '/back%5cslash/%5C',
    '/Icon%0D/line%0afeed',
    '/.%2fa',
  ])('arrives at the origin byte for byte: %s', async (path) => {
    const raw = await rawExchange(
      product.url,
      `GET ${path} HTTP/1.1\r\nHost: one.test\r\nConnection: close\r\n\r\n`,
    );
    expect(raw).toMatch(/^HTTP\/1\.1 200/);
    expect(only(origin().ledger.entries()).target).toBe(path);
  });

  it.each([
    ['/a/../b', '/b'],
    ['/a/./b', '/a/b'],
    ['/..', '/'],
    ['/%2e%2e/x', '/x'],
    ['/a/.%2E/x?/../y', '/x?/../y'],
  ])('arrives at the origin without dot segments: %s as %s', async (path, folded) => {
    await rawExchange(product.url, `GET ${path} HTTP/1.1\r\nHost: one.test\r\nConnection: close\r\n\r\n`);
    expect(only(origin().ledger.entries()).target).toBe(folded);
  });

  it.each(['/..%2fx', '/a%5c..%5cx', '/a\\b', '/a%00b'])(
    'is refused before any origin sees it: %s',
    async (path) => {
      const raw = await rawExchange(
        product.url,
        `GET ${path} HTTP/1.1\r\nHost: one.test\r\nConnection: close\r\n\r\n`,
      );
      expect(raw).toMatch(/^HTTP\/1\.1 400/);
      expect(raw).toContain('urn:roundel:problem:bad-target');
      expect(origin().ledger.entries()).toEqual([]);
    },
  );

  it.each(['a@one.test', 'one.test/x', 'one.test?x', 'one.test#', 'one.test\\'])(
    'is refused if the Host is %s',
    async (host) => {
      const raw = await rawExchange(
        product.url,
        `GET / HTTP/1.1\r\nHost: ${host}\r\nConnection: close\r\n\r\n`,
      );
      expect(raw).toMatch(/^HTTP\/1\.1 400/);
      expect(origin().ledger.entries()).toEqual([]);
    },
  );

  it('cannot reach the control plane by another spelling of its path', async () => {
    for (const path of ['/%5froundel/v1/config', '/_Roundel/v1/config', '//_roundel/v1/config']) {
      expect((await send('one.test', { path })).status).toBe(200);
    }
    expect(origin().ledger.entries()).toHaveLength(3);
  });

  it('gets the prefixes of the route and the base path of the backend', async () => {
    await send('based.test', { path: '/api/x?y' });
    await send('based.test', { path: '/other' });
    expect(origin().ledger.requestLines()).toEqual(['GET /base/v2/x?y', 'GET /base/v2/other']);
  });

  it('is refused if it is longer than 16 KiB', async () => {
    expect((await send('one.test', { path: `/${'a'.repeat(15_000)}` })).status).toBe(200);
    const tooLong = send('one.test', { path: `/${'a'.repeat(17_000)}` });
    // Cloudflare has the same limit, with an error message of its own.
    expect((await (defaultWorld === 'plain' ? problemOf(tooLong) : tooLong)).status).toBe(414);
  });
});

describe('the headers of a request', () => {
  it('give the origin the client, the host, the scheme and the proxies passed', async () => {
    await send('one.test:8787', {
      headers: { 'x-secret': '1', 'x-forwarded-for': '6.6.6.6', forwarded: 'for=6.6.6.6', 'x-kept': 'a, b' },
    });
    const entry = only(origin().ledger.entries());
    expect(line(entry, 'host')).toBe(origin().url.replace('http://', ''));
    expect(line(entry, 'x-forwarded-for')).toBe('127.0.0.1');
    expect(line(entry, 'x-forwarded-proto')).toBe('http');
    expect(line(entry, 'x-forwarded-host')).toBe('one.test:8787');
    // code-server would compare the quoted host with Origin, and refuse its WebSocket.
    expect(line(entry, 'forwarded')).toBeUndefined();
    expect(line(entry, 'via')).toMatch(/^1\.1 /);
    expect(line(entry, 'cdn-loop')).toMatch(/^(cloudflare; loops=1, )?roundel;id=[0-9a-f]{16}$/);
    expect(line(entry, 'x-edge')).toBe('yes');
    expect(line(entry, 'x-secret')).toBeUndefined();
    expect(line(entry, 'x-kept')).toBe('a, b');
  });

  it('keep the statements of a trusted proxy', async () => {
    await send('trusting.test', { headers: { 'x-forwarded-for': '203.0.113.9' } });
    expect(line(only(origin().ledger.entries()), 'x-forwarded-for')).toBe('203.0.113.9, 127.0.0.1');
  });

  it('contain X-HTTP-Method-Override on a POST, whether the route has a cache or not', async () => {
    const what = { method: 'POST', headers: { 'x-http-method-override': 'PATCH' }, body: '{}' };
    await send('one.test', what);
    await send('cached.test', what);
    const forwarded = origin()
      .ledger.entries()
      .map((entry) => line(entry, 'x-http-method-override'));
    expect(forwarded).toEqual(['PATCH', 'PATCH']);
  });

  it('are not forwarded if they are hop-by-hop', async () => {
    const raw = [
      'GET / HTTP/1.1',
      'Host: one.test',
      'Connection: close, X-Hop',
      'X-Hop: 1',
      'Keep-Alive: timeout=5',
      'TE: trailers',
      'Proxy-Authorization: Basic x',
      'Proxy-Connection: keep-alive',
    ];
    await rawExchange(product.url, `${raw.join('\r\n')}\r\n\r\n`);
    const names = only(origin().ledger.entries()).fields.map(([name]) => name.toLowerCase());
    for (const name of ['x-hop', 'keep-alive', 'te', 'proxy-authorization', 'proxy-connection']) {
      expect(names).not.toContain(name);
    }
  });

  it('name the client in CF-Connecting-IP on Cloudflare, and in X-Real-IP elsewhere', async () => {
    await send('one.test', { headers: fromClient('203.0.113.9') });
    const entry = only(origin().ledger.entries());
    expect(line(entry, 'x-forwarded-for')).toBe('203.0.113.9');
    // Cloudflare removes X-Real-IP.
    const named = [line(entry, 'x-real-ip'), line(entry, 'cf-connecting-ip')];
    expect(named).toEqual(defaultWorld === 'plain' ? ['203.0.113.9', undefined] : [undefined, '203.0.113.9']);
  });

  it('cause a refusal if they show that the request has already been here', async () => {
    const { status, code } = await problemOf(send('one.test', { headers: { 'cdn-loop': 'other, roundel' } }));
    expect([status, code]).toEqual([508, 'loop']);
    expect(origin().ledger.entries()).toEqual([]);
  });

  it('cause a refusal if they exceed 64 KiB', async () => {
    const { status } = await problemOf(send('one.test', { headers: { 'x-big': 'a'.repeat(66_000) } }));
    expect(status).toBe(431);
  });

  it('contain the hostHeader of the backend', async () => {
    const response = await send('named.test', { method: 'POST', path: '/echo', body: 'hello' });
    expect(response.status).toBe(200);
    const entry = only(origin().ledger.entries());
    expect(line(entry, 'host')).toBe('virtual.example:8080');
    expect(line(entry, 'x-forwarded-host')).toBe('named.test');
    expect([entry.method, entry.body]).toEqual(['POST', 'hello']);
    expect(response.headers['roundel-backend']).toBe('named/a');
  });
});

describe('methods and request bodies', () => {
  it.each(['GET', 'HEAD', 'POST', 'PUT', 'PATCH', 'DELETE', 'OPTIONS', 'TRACE', 'PURGE', 'PROPFIND'])(
    '%s is forwarded',
    async (method) => {
      const raw = await rawExchange(
        product.url,
        `${method} /m HTTP/1.1\r\nHost: one.test\r\nConnection: close\r\n\r\n`,
      );
      expect(raw).toMatch(/^HTTP\/1\.1 200/);
      expect(only(origin().ledger.entries()).method).toBe(method);
    },
  );

  it.each([
    ['of known length', Buffer.alloc(3_000_000, 'x')],
    ['in chunks', Array.from({ length: 50 }, (_, i) => `${i}`.repeat(10_000))],
  ])('a body %s arrives completely', async (_name, body) => {
    const whole = Buffer.isBuffer(body) ? body : Buffer.from(body.join(''));
    expect((await send('one.test', { method: 'POST', body })).status).toBe(200);
    const entry = only(origin().ledger.entries());
    expect(entry.bodySha256).toBe(createHash('sha256').update(whole).digest('hex'));
  });

  it('the body of a GET is forwarded', async () => {
    await send('one.test', { method: 'GET', headers: { 'content-length': '3' }, body: 'abc' });
    expect(only(origin().ledger.entries()).body).toBe('abc');
  });
});

describe('responses', () => {
  it('keep their status and their repeated fields as the origin sent them', async () => {
    origin().script({
      on: '/odd',
      answer: ['299 Odd', 'Set-Cookie: a=1', 'Set-Cookie: b=2', 'X-Two: 1', 'X-Two: 2'],
    });
    const odd = await send('one.test', { path: '/odd' });
    expect(odd.status).toBe(299);
    expect(odd.headers['set-cookie']).toEqual(['a=1', 'b=2']);
    expect(odd.headers['x-two']).toBe('1, 2');
    expect(odd.headers.via).toMatch(/^1\.1 /);
  });

  it('stay compressed byte for byte', async () => {
    const compressed = gzipSync('hello compressed world');
    const server = createServer((_request, response) => {
      response.writeHead(200, { 'Content-Encoding': 'gzip', 'Content-Length': compressed.length });
      response.end(compressed);
    });
    await new Promise<void>((resolve) => server.listen(compressingPort, '127.0.0.1', resolve));
    // Cloudflare decompresses them for clients that cannot do it.
    for (const accept of ['gzip', ...(defaultWorld === 'plain' ? ['br', 'identity'] : [])]) {
      const { headers, body } = await send('compressing.test', { headers: { 'accept-encoding': accept } });
      expect(headers['content-encoding']).toBe('gzip');
      expect(body.equals(compressed)).toBe(true);
    }
    server.close();
  });

  it('lose and gain the header fields that the route names', async () => {
    const { headers } = await send('trusting.test');
    expect(headers['x-added']).toBe('1');
    expect(headers['x-origin']).toBeUndefined();
    expect(headers['roundel-backend']).toBeUndefined();
    expect(headers['cache-status']).toBeUndefined();
  });

  it('with an error of the origin itself arrive unchanged', async () => {
    origin().script({ on: '/broken', answer: '503\nRetry-After: 7\nX-Why: maintenance\n\nback soon' });
    const { status, headers, body } = await send('one.test', { path: '/broken' });
    expect([status, headers['retry-after'], headers['x-why'], body.toString()]).toEqual([
      503,
      '7',
      'maintenance',
      'back soon',
    ]);
    expect(origin().ledger.entries()).toHaveLength(1);
  });

  it('to HEAD, with 204 and with 304 have no body', async () => {
    expect((await send('one.test', { path: '/status/204' })).body.length).toBe(0);
    const head = await send('one.test', { method: 'HEAD', path: '/bytes/1234' });
    expect([head.status, head.headers['content-length'], head.body.length]).toEqual([200, '1234', 0]);
    const notModified = await send('one.test', { path: '/etag/x', headers: { 'if-none-match': '"x"' } });
    expect([notModified.status, notModified.headers.etag]).toEqual([304, '"x"']);
  });

  it('name the address that the visitor used if the origin named its own', async () => {
    const { host: own } = new URL(origin().url);
    const fields = (host: string) => [
      `Location: http://${host}/dir/`,
      `Set-Cookie: a=1; Domain=${host.replace(/:.*/, '')}`,
      'Set-Cookie: b=2',
    ];
    const scriptFor = (host: string) => `301\nCache-Control: max-age=60\n${fields(host).join('\n')}\n\nmoved`;
    origin().script(
      { on: '/own', answer: scriptFor(own) },
      { on: '/other', answer: scriptFor('other.test') },
    );
    const got = async (host: string, path: string) => {
      const { status, headers, body } = await send(host, { path });
      return [status, headers.location, headers['set-cookie'], body.toString()];
    };
    const cookies = ['a=1; Domain=one.test', 'b=2'];
    expect(await got('one.test', '/own')).toEqual([301, 'http://one.test/dir/', cookies, 'moved']);
    expect(await got('one.test', '/other')).toEqual([
      301,
      'http://other.test/dir/',
      ['a=1; Domain=other.test', 'b=2'],
      'moved',
    ]);
    expect((await got('as-it-is.test', '/own'))[1]).toBe(`http://${own}/dir/`);
    // They are stored separately for each address.
    for (const host of ['cached.test', 'too.cached.test', 'cached.test']) {
      expect((await got(host, '/own'))[1]).toBe(`http://${host}/dir/`);
    }
  });

  it('that redirect are not followed by the edge', async () => {
    origin().script({ on: '/from', answer: '302\nLocation: /to' });
    const { status, headers } = await send('one.test', { path: '/from' });
    expect([status, headers.location]).toEqual([302, '/to']);
  });

  it.each([0, 1, 1_000, 65_536, 65_537, 5_000_000])('of %i bytes arrive completely', async (bytes) => {
    const { body, headers } = await send('one.test', { path: `/bytes/${bytes}` });
    const expected = Buffer.from(Uint8Array.from({ length: bytes }, (_, i) => 33 + (i % 89)));
    expect(body.equals(expected)).toBe(true);
    expect(headers['content-length']).toBe(String(bytes));
  });

  it.each(['chunked', 'close'] as const)('with the framing "%s" arrive completely', async (framing) => {
    origin().script({ on: '/framed', framing, bodyBytes: 100_000, chunkBytes: 7_777 });
    for (const host of ['one.test', 'named.test']) {
      const { body } = await send(host, { path: '/framed' });
      expect(body.equals(Buffer.from(Uint8Array.from({ length: 100_000 }, (_, i) => 33 + (i % 89))))).toBe(
        true,
      );
    }
  });

  it('arrive at the client event by event', async () => {
    const client = await openRaw(product.url);
    client.send('GET /sse?events=1000&intervalMs=20 HTTP/1.1\r\nHost: one.test\r\n\r\n');
    // The origin would take 20 s for all events. The first ones are here, so the edge does not wait for the last.
    const seen = await client.until('data: event 3');
    client.destroy();
    expect(seen).toContain('text/event-stream');
    await waitUntil(() => only(origin().ledger.entries()).outcome === 'client-left', {
      what: 'the origin to notice that the client left',
    });
  });

  it.each([
    ['/websocket', undefined],
    ['/websocket/named', 'virtual.example:8080'],
  ])('can switch to a WebSocket that echoes: %s', async (path, host) => {
    const socket = new WebSocket(`${product.url.replace('http', 'ws')}${path}`, ['chat']);
    socket.binaryType = 'arraybuffer';
    const got: unknown[] = [];
    const sent = ['hello', 'ü'.repeat(70_000), Uint8Array.from({ length: 300 }, (_, i) => i).buffer];
    const closed = new Promise<unknown>((resolve, reject) => {
      socket.addEventListener('error', () => reject(new Error('The WebSocket failed')));
      socket.addEventListener('close', ({ code, reason }) => resolve([code, reason]));
      socket.addEventListener('message', ({ data }) => {
        got.push(data);
        if (got.length === sent.length) socket.close(4_001, 'enough');
      });
    });
    socket.addEventListener('open', () => {
      for (const message of sent) socket.send(message);
    });
    expect(await closed).toEqual([4_001, 'enough']);
    expect(got).toEqual(sent);
    const entry = only(origin().ledger.entries());
    expect([entry.status, line(entry, 'host')]).toEqual([101, host ?? new URL(origin().url).host]);
  });

  it("have redirects for the client's own Host if the pool passes that Host on", async () => {
    // As nginx writes it: the client's Host, with nginx's own port.
    const { port } = new URL(origin().url);
    origin().script({ on: '/own', answer: `301\nLocation: http://shop.passing.test:${port}/dir/` });
    const { headers } = await send('shop.passing.test', { path: '/own' });
    expect(line(only(origin().ledger.entries()), 'host')).toBe('shop.passing.test');
    expect(headers.location).toBe('http://shop.passing.test/dir/');
  });

  it('that refuse a WebSocket arrive unchanged', async () => {
    origin().script({ answer: '403' });
    const headers = {
      connection: 'Upgrade',
      upgrade: 'websocket',
      'sec-websocket-version': '13',
      'sec-websocket-key': 'dGhlIHNhbXBsZSBub25jZQ==',
    };
    expect((await send('named.test', { headers })).status).toBe(403);
  });
});

// In the other world, the network emulation does what fetch does.
describe(
  'a backend with a hostHeader',
  onlyIf(defaultWorld === 'plain', 'applies to plain workerd only, and runs there'),
  () => {
    /** The origin's response as a client gets it; null if the edge rejects or aborts it. */
    const got = async (host: string, what?: EdgeRequest) => {
      const response = await send(host, what).catch(() => null);
      if (response === null || response.headers['content-type'] === 'application/problem+json') return null;
      const { date, 'roundel-backend': _, ...headers } = response.headers;
      // A body without a length gets one only if it happens to arrive at once.
      if (!/^content-length:/im.test(String(rawOrigin.response)))
        for (const name of ['content-length', 'transfer-encoding']) delete headers[name];
      return { status: response.status, headers, body: response.body.toString('latin1') };
    };

    it('gives the same responses as any other backend', { tags: 'slow' }, async () => {
      let responseCount = 0;
      await fc.assert(
        fc.asyncProperty(anyResponse, async (response) => {
          rawOrigin.response = response;
          const [byFetch, bySocket] = [await got('fetch.test'), await got('socket.test')];
          if (byFetch !== null) responseCount++;
          expect(bySocket).toEqual(byFetch);
        }),
        { seed: 13, numRuns: 200 },
      );
      expect(responseCount).toBeGreaterThan(60);
    });

    it('may respond before an upload is complete', async () => {
      rawOrigin.response = 'HTTP/1.1 413 Too Large\r\nConnection: close\r\nContent-Length: 3\r\n\r\nno!';
      const upload = { method: 'PUT', body: Buffer.alloc(2_000_000) };
      const expected = { status: 413, body: 'no!' };
      expect(await got('fetch.test', upload)).toMatchObject(expected);
      expect(await got('socket.test', upload)).toMatchObject(expected);
    });

    it('gets the same requests as any other backend', async () => {
      rawOrigin.response = 'HTTP/1.1 204 No Content\r\nConnection: close\r\n\r\n';
      const value = fc.array(fc.constantFrom(...'ab=;," \xe9\xc3\xa9\x80'), { maxLength: 9 });
      const name = fc.constantFrom('x-a', 'X-B', 'Cookie', 'Accept');
      const field = fc.tuple(name, value).map(([of, all]) => `${of}: ${all.join('')}`);
      const body = fc.constantFrom(
        ['', ''],
        ['Content-Length: 0', ''],
        ['Content-Length: 5', 'hello'],
        ['Transfer-Encoding: chunked', '5\r\nhello\r\n0\r\n\r\n'],
      );
      const request = fc
        .tuple(
          fc.constantFrom('GET', 'POST', 'PUT', 'DELETE', 'PROPFIND', 'HEAD'),
          fc.array(field, { maxLength: 4 }),
          body,
        )
        // fetch would leave out the body of these.
        .filter(([method, , [framing = '']]) => !(/^(?:GET|HEAD)/.test(method) && /chunked/.test(framing)));
      // Fields may come in any order. These fields differ, because the socket has a Host of its own and closes after a
      // request.
      const isOwn = (line: string) => /^(?:host|connection|x-forwarded-host|forwarded):/.test(line);
      const arrived = async (host: string, start: string, fields: readonly string[], sent: string) => {
        rawOrigin.requests.length = 0;
        const lines = [`${start} /a HTTP/1.1`, `Host: ${host}`, 'Connection: close', ...fields].filter(
          Boolean,
        );
        await rawExchange(product.url, `${lines.join('\r\n')}\r\n\r\n${sent}`);
        const [head = ''] = rawOrigin.requests.join('').split('\r\n\r\n');
        const came = head.split('\r\n').map((line) => line.replace(/^[^:]*/, (of) => of.toLowerCase()));
        return came
          .filter((line) => !isOwn(line))
          .map((line) => line.trimEnd())
          .sort();
      };
      await fc.assert(
        fc.asyncProperty(request, async ([method, fields, [framing = '', sent = '']]) => {
          const expected = await arrived('fetch.test', method, [...fields, framing], sent);
          expect(await arrived('socket.test', method, [...fields, framing], sent)).toEqual(expected);
        }),
        { seed: 13, numRuns: 100 },
      );
    });
  },
);

describe(
  'header names',
  onlyIf(defaultWorld === 'plain', 'applies to plain workerd only, and runs there'),
  () => {
    it.each([
      ['GET', 'fetch.test', '1'],
      ['GET', 'socket.test', '1'],
      ['POST', 'fetch.test', '1'],
      ['POST', 'fetch.test', '\xe9'],
    ])(
      'of a %s to %s keep their case if standard or in the response, with the value %s',
      async (method, host, value) => {
        rawOrigin.response = `HTTP/1.1 204 No Content\r\nConnection: close\r\nX-OrderID: ${value}\r\n\r\n`;
        const lines = [...STANDARD_SPELLINGS.keys()].map((name) => `${name}: ${value}\r\n`).join('');
        const request = `${method} /a HTTP/1.1\r\nHost: ${host}\r\nConnection: close\r\n${lines}\r\n`;
        expect(await rawExchange(product.url, request)).toContain('\r\nX-OrderID: ');
        for (const name of STANDARD_SPELLINGS.values())
          expect(rawOrigin.requests.at(-1)).toContain(`\r\n${name}: `);
      },
    );
  },
);

describe(
  'messages that do not get through',
  onlyIf(defaultWorld === 'plain', 'applies to plain workerd only, and runs there'),
  () => {
    const host = '\r\nHost: fetch.test';
    it.each([
      [`GET /a HTTP/1.0${host}`, '200 OK', 200],
      ['GET /a HTTP/1.0', '200 OK', 400],
      [`MKCALENDAR /a HTTP/1.1${host}`, '200 OK', 501],
      [`LINK /a HTTP/1.1${host}`, '200 OK', 501],
      [`GET /a HTTP/1.1${host}`, '200 OK\r\nX-Long: a\r\n b', 502],
      [`GET /a HTTP/1.1${host}`, '999 Denied', 502],
    ])('%j with the response %j gets %i', async (request, response, status) => {
      rawOrigin.response = `HTTP/1.1 ${response}\r\nContent-Length: 0\r\nConnection: close\r\n\r\n`;
      const received = await rawExchange(product.url, `${request}\r\nConnection: close\r\n\r\n`);
      expect(Number(received.slice(9, 12))).toBe(status);
    });
  },
);

describe('failures', () => {
  it('of a connection cause a single retry, at another backend', async () => {
    for (let i = 0; i < 6; i++) {
      const { status, headers } = await send('half.test');
      expect([status, headers['roundel-backend']]).toEqual([200, 'half/a']);
    }
    // On Cloudflare, a reachability check (OPTIONS) precedes each retry.
    expect(origin().ledger.entries({ on: 'GET *' })).toHaveLength(6);
  });

  it('of a connection cause a retry for an empty body too, which arrives as empty', async () => {
    for (let i = 0; i < 4; i++) {
      const raw = await rawExchange(
        product.url,
        `PUT /${i} HTTP/1.1\r\nHost: half.test\r\nContent-Length: 0\r\nConnection: close\r\n\r\n`,
      );
      expect(String(raw)).toMatch(/^HTTP\/1\.1 200 /);
    }
    expect(
      origin()
        .ledger.entries({ on: 'PUT *' })
        .map((entry) => line(entry, 'content-length')),
    ).toEqual(['0', '0', '0', '0']);
  });

  it('of a connection cause a retry elsewhere even if the key belongs to the dead backend', async () => {
    // All of 20 keys belong to the same of two backends for one hash seed in 2^19. The seed is fixed, so that happens
    // never or always.
    for (let i = 0; i < 20; i++) expect((await send('sticky.test', { path: `/key/${i}` })).status).toBe(200);
  });

  it('of a connection cause a retry whatever the method, because no origin has got the request', async () => {
    const body = 'x'.repeat(1_000);
    for (const method of ['POST', 'PATCH']) {
      for (let i = 0; i < 4; i++) expect((await send('half.test', { method, body })).status).toBe(200);
    }
    expect((await send('half.test', { method: 'POST' })).status).toBe(200);
    expect(
      origin()
        .ledger.entries()
        .filter(({ method }) => method !== 'OPTIONS')
        .map(({ bodyBytes }) => bodyBytes),
    ).toEqual([...Array(8).fill(1_000), 0]);
  });

  it('cause no retry if the pool allows a single attempt', async () => {
    const seen = new Set<number>();
    for (let i = 0; i < 4; i++) seen.add((await send('once.test')).status);
    expect([...seen].sort()).toEqual([200, 502]);
    expect(origin().ledger.entries()).toHaveLength(2);
  });

  it.each(['reset', 'close', 'garbage'] as const)('by %s result in 502', async (fault) => {
    origin().script({ on: '/f', fault });
    const { status, code } = await problemOf(send('one.test', { path: '/f', method: 'POST' }));
    expect([status, code]).toEqual([502, 'origin-unreachable']);
    expect(origin().ledger.entries()).toHaveLength(1);
  });

  it.each(['reset', 'close', 'garbage'] as const)(
    'by %s result in 502 for a backend with a hostHeader too',
    async (fault) => {
      origin().script({ on: '/f', fault });
      const { status } = await problemOf(send('named.test', { path: '/f' }));
      expect(status).toBe(502);
    },
  );

  it('have different codes for different causes', async () => {
    expect(await problemOf(send('gone.test'))).toMatchObject({ status: 502, code: 'origin-unreachable' });
    expect(await problemOf(send('nowhere.test'))).toMatchObject({ status: 404, code: 'no-route' });
    expect(await problemOf(send('none.test'))).toEqual({ status: 503, code: 'no-backend', retryAfter: '1' });
    origin().script({ on: '/999', answer: '999' });
    expect(await problemOf(send('one.test', { path: '/999' }))).toMatchObject({
      status: 502,
      code: 'origin-protocol',
    });
  });

  it('to respond in time result in 504', async () => {
    origin().script({ on: '/hang', fault: 'hang' });
    expect(await problemOf(send('hurried.test', { path: '/hang' }))).toMatchObject({
      status: 504,
      code: 'origin-timeout',
    });
    expect(origin().ledger.entries()).toHaveLength(1);
  });

  it.each(
    (['reset-mid-body', 'short-body', 'stall-mid-body'] as const).flatMap((fault) => [
      [fault, 2_000] as const,
      [fault, 200_000] as const,
    ]),
  )('within a body (%s of %i bytes) abort the response', async (fault, bodyBytes) => {
    origin().script({ on: '/half', fault, bodyBytes });
    await expect(send('brief.test', { path: '/half' })).rejects.toThrow();
  });

  it('are not assumed for a body, short or long, that takes longer than attemptMs', async () => {
    const sizes = [2_000, 200_000];
    const sendRest = origin().hold({ part: 'rest-of-body' });
    const responses = sizes.map(async (bodyBytes) => {
      const path = `/slow/${bodyBytes}`;
      origin().script({ on: path, bodyBytes, chunkBytes: bodyBytes / 4 });
      return (await send('hurried.test', { path })).body.length;
    });
    await waitUntil(() => origin().ledger.entries().length === sizes.length);
    await outlast(2_200);
    sendRest();
    expect(await Promise.all(responses)).toEqual(sizes);
  });

  it('within a chunked body abort the response', async () => {
    origin().script({ on: '/half', fault: 'short-body', bodyBytes: 200_000, framing: 'chunked' });
    await expect(send('brief.test', { path: '/half' })).rejects.toThrow();
    await expect(send('named.test', { path: '/half' })).rejects.toThrow();
  });

  it('are shown to a browser as an HTML page', async () => {
    const { headers, body } = await send('nowhere.test', { headers: { accept: 'text/html,*/*;q=0.8' } });
    expect(headers['content-type']).toContain('text/html');
    expect(body.toString()).toContain('<h1>');
  });

  it('do not follow when clients leave early', async () => {
    origin().script({ on: '/long', bodyBytes: 30_000_000, chunkIntervalMs: 20 });
    await Promise.all(
      Array.from({ length: 20 }, async () => {
        const client = await openRaw(product.url);
        client.send('GET /long HTTP/1.1\r\nHost: one.test\r\n\r\n');
        await client.until('200 OK');
        client.destroy();
      }),
    );
    expect((await send('one.test', { path: '/after' })).status).toBe(200);
    // The edge stops reading for clients that have left.
    await waitUntil(() => {
      const outcomes = origin()
        .ledger.entries({ on: '/long' })
        .map(({ outcome }) => outcome);
      return outcomes.length === 20 && outcomes.every((outcome) => outcome === 'client-left');
    });
  });
});
