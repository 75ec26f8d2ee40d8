// A single health check: what it sends, and which responses count as healthy.
// @module-tag slow
import { describe, expect, it, vi } from 'vitest';
import { probe } from '../../durable-objects/health-monitor/probe.ts';
import type { SocketProbe } from '../../durable-objects/health-monitor/socket-probe.ts';
import { probeOverSocket } from '../../durable-objects/health-monitor/socket-probe.ts';

import { down, poolOf, scriptOrigins, untilAborted, up } from './scripted-origins.ts';

describe('a probe', () => {
  const check = (more: object = {}) => {
    const health = poolOf([], { path: '/up?full=1', ...more }).health;
    if (health === undefined) throw new Error('The pool has a health check');
    return health;
  };

  it('requests a path below the base path, with our User-Agent, and follows no redirect', async () => {
    const requests = scriptOrigins({
      'a.example:81': () => new Response(null, { status: 302, headers: { location: '/else' } }),
    });
    const backend = { url: 'http://a.example:81/base/' };
    const pending = check({ method: 'HEAD', headers: { 'X-Probe': '1' }, expect: { status: ['302'] } });
    expect(await probe(backend, pending)).toMatchObject({ ok: true, status: 302, error: null });
    const [request] = requests;
    expect([request?.method, request?.url, request?.redirect]).toEqual([
      'HEAD',
      'http://a.example:81/base/up?full=1',
      'manual',
    ]);
    expect(request?.headers.get('user-agent')).toBe('roundel-health/1');
    expect(request?.headers.get('x-probe')).toBe('1');
  });

  it('reports what was wrong with the response', async () => {
    scriptOrigins({ 'a.example': down });
    expect(await probe({ url: 'http://a.example' }, check())).toMatchObject({
      ok: false,
      status: 503,
      error: 'status 503, expected 2xx',
    });
    expect(await probe({ url: 'http://b.example' }, check())).toMatchObject({
      ok: false,
      status: null,
      error: 'connection failed: Network connection lost.',
    });
  });

  it('accepts a refusal as a good response, because the backend works and is busy', async () => {
    scriptOrigins({ 'a.example': down });
    const probeWith = (field: string | null) =>
      probe({ url: 'http://a.example' }, check(), undefined, undefined, undefined, {
        statuses: [503],
        field,
        othersMax: 3,
        pausesMax: 3,
      });
    expect(await probeWith(null)).toMatchObject({ ok: true, status: 503, error: null });
    expect(await probeWith('X-Busy')).toMatchObject({ ok: false, status: 503 });
  });

  it('ends after its timeout, whether the headers or the body are late', async () => {
    vi.stubGlobal('fetch', (_: string, init: { signal: AbortSignal }) => untilAborted(init.signal));
    const noResponse = { ok: false, status: null, error: 'no response within 20 ms' };
    expect(await probe({ url: 'http://a.example' }, check({ timeoutMs: 20 }))).toMatchObject(noResponse);
    vi.stubGlobal('fetch', async (_: string, init: { signal: AbortSignal }) => {
      const body = new ReadableStream({ pull: () => untilAborted(init.signal) });
      return new Response(body);
    });
    expect(await probe({ url: 'http://a.example' }, check({ timeoutMs: 20 }))).toMatchObject(noResponse);
  });

  it('ends after a minute at most, whatever is configured', async () => {
    vi.useFakeTimers();
    try {
      vi.stubGlobal('fetch', (_: string, init: { signal: AbortSignal }) => untilAborted(init.signal));
      const slow = check({ intervalMs: 3_600_000, timeoutMs: 3_600_000 });
      const probed = probe({ url: 'http://a.example' }, slow);
      await vi.advanceTimersByTimeAsync(60_000);
      expect(await probed).toMatchObject({ ok: false, error: 'no response within 60000 ms' });
    } finally {
      vi.useRealTimers();
    }
  });

  const ofCloudflare = (status: number, text: string) =>
    new Response(text, { status, headers: { server: 'cloudflare', 'content-type': 'text/plain' } });

  it("treats Cloudflare's errors as failures of the backend, and responses from Cloudflare's cache as no result", async () => {
    const requests = scriptOrigins({
      'down.example': () => ofCloudflare(521, 'error code: 521'),
      'worker.example': () => ofCloudflare(404, 'error code: 1042'),
      'own.example': () => new Response('', { status: 521, headers: { server: 'nginx' } }),
      'cached.example': () => new Response('up', { headers: { 'cf-cache-status': 'HIT' } }),
    });
    const outcome = async (name: string, more: object = {}) =>
      probe({ url: `http://${name}.example`, isOnCloudflare: true }, check(more));
    const any = { expect: { status: ['200-599'] } };
    expect(await outcome('down', any)).toMatchObject({
      ok: false,
      status: null,
      error: "connection refused (Cloudflare's status 521)",
    });
    expect((await outcome('worker', any)).error).toContain('custom domain');
    expect(await outcome('own', any)).toMatchObject({ ok: true, status: 521 });
    expect(await outcome('cached')).toMatchObject({ ok: false, unknownBecause: 'cache' });
    expect(requests.map(({ cache }) => cache)).toEqual(Array(4).fill('no-store'));
  });

  it('counts a response with a relayed CF-Cache-Status when self-hosted', async () => {
    scriptOrigins({ 'a.example': () => new Response('up', { headers: { 'cf-cache-status': 'HIT' } }) });
    const result = await probe({ url: 'http://a.example', isOnCloudflare: false }, check());
    expect(result).toMatchObject({ ok: true, status: 200 });
  });

  const viaSocket = async (pieces: string[], more: Partial<SocketProbe> = {}) => {
    const sent = new TransformStream<Uint8Array, Uint8Array>();
    const request = sent.readable.getReader();
    let closed = false;
    let address: unknown;
    const text = new TextEncoder();
    const outcome = await probeOverSocket(
      {
        origin: { scheme: 'https', host: 'a.example', port: null, basePath: '' },
        method: 'GET',
        target: '/up',
        host: 'app.example',
        headers: new Map([['user-agent', 'roundel-health/1']]),
        wantsBody: true,
        signal: new AbortController().signal,
        ...more,
      },
      (to, options) => {
        address = [to, options?.secureTransport];
        return {
          writable: sent.writable,
          readable: new ReadableStream({
            start: (controller) => {
              for (const piece of pieces) controller.enqueue(text.encode(piece));
              controller.close();
            },
          }),
          closed: Promise.resolve(),
          startTls: () => expect.unreachable('The probe has no server name'),
          close: async () => {
            closed = true;
          },
        };
      },
    ).catch((error: Error) => error.message);
    return { outcome, closed, address, head: new TextDecoder().decode((await request.read()).value) };
  };

  it('sends another Host over a socket, and closes the socket', async () => {
    const { outcome, closed, address, head } = await viaSocket([
      'HTTP/1.1 103 Early Hints\r\n\r\nHTTP/1.1 20',
      '4 No Content\r\nx: y\r\n',
      '\r\n',
    ]);
    expect(outcome).toEqual({ status: 204, fields: new Map([['x', 'y']]), body: '' });
    expect(closed).toBe(true);
    expect(address).toEqual([{ hostname: 'a.example', port: 443 }, 'on']);
    expect(head).toBe(
      'GET /up HTTP/1.1\r\nHost: app.example\r\nConnection: close\r\nuser-agent: roundel-health/1\r\n\r\n',
    );
  });

  it.each([
    ['of the backend', { hostHeader: 'app.example' }, {}],
    ['of the check', {}, { headers: { Host: 'app.example' } }],
  ])(
    'uses a socket instead of fetch for a Host %s, because fetch would send another one',
    async (_, ofBackend, ofCheck) => {
      const requests = scriptOrigins({ '127.0.0.1:1': up });
      // Nothing listens on port 1: a request over a socket fails, and one by the scripted fetch would succeed.
      const backend = { url: 'http://127.0.0.1:1', ...ofBackend };
      expect(await probe(backend, check(ofCheck))).toMatchObject({ ok: false, status: null });
      expect(requests).toEqual([]);
    },
  );

  it.each([
    [['SSH-2.0-OpenSSH\r\n\r\n'], 'The response is not HTTP/1.1'],
    [['HTTP/1.1 2000 OK\r\n\r\n'], 'The response is not HTTP/1.1'],
    [['HTTP/1.1 200 OK\r\nx: y\r\n'], 'The connection ended before the response was complete'],
    [[], 'The connection ended before the response was complete'],
    [['HTTP/1.1 200 OK\r\n', 'x'.repeat(600_000)], 'The head of the response exceeds 524288 bytes'],
    [
      ['HTTP/1.1 200 OK\r\nContent-Length: 9\r\n\r\nshort'],
      'The connection ended before the response was complete',
    ],
    [['HTTP/1.1 200 OK\r\nTransfer-Encoding: chunked\r\n\r\nnone\r\n'], 'A chunk of the body has no size'],
  ])('fails over a socket if the response is not valid HTTP (%#)', async (pieces, message) => {
    expect(await viaSocket(pieces)).toMatchObject({ outcome: message, closed: true });
  });

  it.each([
    ['with a length', ['HTTP/1.1 200 OK\r\nContent-Length: 6\r\n\r\nrea', 'dy!and more']],
    ['that ends with the connection', ['HTTP/1.1 200 OK\r\n\r\n', 'rea', 'dy!']],
    [
      'in chunks',
      ['HTTP/1.1 200 OK\r\nTransfer-Encoding: chunked\r\n\r\n3\r\nrea\r', '\n3;x=y\r\ndy!\r\n0\r\n\r\n'],
    ],
  ])('reads over a socket a body %s', async (_, pieces) => {
    expect((await viaSocket(pieces)).outcome).toMatchObject({ status: 200, body: 'ready!' });
    expect((await viaSocket(pieces, { wantsBody: false })).outcome).toMatchObject({ body: '' });
  });

  it.each([
    ['Content-Length: 1073741824\r\n\r\n', ''],
    ['Transfer-Encoding: chunked\r\n\r\n', '40000000\r\n'],
    ['X: y\r\n\r\n', ''],
  ])('reads only 64 KiB of a body of 1 GiB over a socket (%#)', async (head, before) => {
    const mebibyte = 'x'.repeat(1_048_576);
    const pieces = [`HTTP/1.1 200 OK\r\n${head}${before}`, mebibyte, mebibyte];
    expect((await viaSocket(pieces)).outcome).toMatchObject({ body: 'x'.repeat(65_536) });
  });

  it('checks the headers and the text that its definition names', async () => {
    const body = `${'x'.repeat(65_533)}end, and more`;
    scriptOrigins({ 'a.example': () => new Response(body, { headers: { 'X-Ready': 'yes' } }) });
    const errorOf = async (expected: object) =>
      (await probe({ url: 'http://a.example' }, check({ expect: expected }))).error;
    expect(await errorOf({ header: { 'x-ready': 'yes' }, body: 'xxend' })).toBeNull();
    expect(await errorOf({ header: { 'X-Ready': 'no' } })).toBe('header X-Ready is "yes", expected "no"');
    expect(await errorOf({ header: { 'X-Role': 'api' } })).toBe('missing header X-Role');
    expect(await errorOf({ body: 'up' })).toBe('the body does not contain "up"');
    // The text is there, but beyond the first 64 KiB.
    expect(await errorOf({ body: 'end,' })).toBe('the body does not contain "end,"');
  });

  it('runs every monitor, and reports which one failed', async () => {
    const requests = scriptOrigins({
      'a.example': (request) => (new URL(request.url).pathname === '/db' ? down() : up()),
    });
    const monitors = [{ path: '/cache' }, { path: '/db', method: 'HEAD' }, { path: '/never' }];
    expect(await probe({ url: 'http://a.example' }, check({ path: '/up', monitors }))).toMatchObject({
      ok: false,
      status: 503,
      error: 'monitor 2 (/db): status 503, expected 2xx',
    });
    expect(requests.map(({ method, url }) => `${method} ${new URL(url).pathname}`)).toEqual([
      'GET /up',
      'GET /cache',
      'HEAD /db',
    ]);
  });

  it("follows redirects only within the backend's own origin, and only if it is configured to", async () => {
    const locations: Record<string, string> = {
      '/up': '/moved?x=1',
      '/moved': 'http://A.example:80/last',
      '/out': 'http://b.example/last',
      '/scheme': 'https://a.example/last',
      '/odd': '//b.example/last',
      '/loop': '/loop',
      '/bad': '/a b',
    };
    const requests = scriptOrigins({
      'a.example': (request) => {
        const location = locations[new URL(request.url).pathname];
        return location ? new Response(null, { status: 302, headers: { location } }) : up();
      },
      'b.example': up,
    });
    const outcome = (path: string, followRedirects = true) =>
      probe({ url: 'http://a.example' }, check({ path, followRedirects }));
    expect(await outcome('/up')).toMatchObject({ ok: true, status: 200 });
    expect(requests.map(({ url }) => url)).toEqual([
      'http://a.example/up',
      'http://a.example/moved?x=1',
      'http://a.example/last',
    ]);
    expect((await outcome('/up', false)).error).toBe('status 302, expected 2xx');
    for (const path of ['/out', '/scheme', '/odd']) {
      expect((await outcome(path)).error).toBe(`redirected to another origin: ${locations[path]}`);
    }
    expect((await outcome('/loop')).error).toBe('more than 5 redirects');
    expect((await outcome('/bad')).error).toBe('redirected to an invalid path');
    expect(requests.every(({ url }) => new URL(url).host === 'a.example')).toBe(true);
  });

  it.each(['//b.example/up', '/@b.example/up', '/:81/up', '/.b.example/up', '/../../up'])(
    'stays at the backend even with the path %s',
    async (path) => {
      const requests = scriptOrigins({ 'a.example': up, 'b.example': up });
      const pending = check({ path: '/ok', monitors: [{ path }] });
      expect(await probe({ url: 'http://a.example/base' }, pending)).toMatchObject({ ok: true });
      expect(requests.map(({ url }) => new URL(url).host)).toEqual(['a.example', 'a.example']);
    },
  );

  it('reads at most 64 KiB of an endless body', async () => {
    let chunks = 0;
    let cancelled = false;
    scriptOrigins({
      'a.example': () =>
        new Response(
          new ReadableStream({
            pull: (controller) => {
              chunks++;
              controller.enqueue(new Uint8Array(16_384));
            },
            cancel: () => {
              cancelled = true;
            },
          }),
        ),
    });
    expect(await probe({ url: 'http://a.example' }, check())).toMatchObject({ ok: true });
    expect(cancelled).toBe(true);
    expect(chunks).toBeLessThan(10);
  });
});
