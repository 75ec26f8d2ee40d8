// A response that may not be served again without asking the origin is neither stored, nor held, nor shared.
import { createServer, get, type IncomingMessage, type ServerResponse } from 'node:http';
import type { AddressInfo } from 'node:net';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { requestEdge } from '../../support/clients/request-edge.ts';
import { TRACED_ENTRY } from '../../support/product/bundles.ts';
import { type Product, startProduct } from '../../support/product/product.ts';
import { waitUntil } from '../../support/wait-until.ts';

const MODIFIED = 'Wed, 01 Jan 2020 00:00:00 GMT';
const CACHES = {
  first: {},
  starter: { defaultTtlSeconds: 60, staleWhileRevalidateSeconds: 60 },
  static: { heuristics: true },
  reloading: { requestDirectives: true },
};

const listeners = new Set<ServerResponse>();

/** A gateway names the user in a header that no list of credentials has. All users' pages have the same validators. */
function answer({ url = '', headers }: IncomingMessage, response: ServerResponse): void {
  const { pathname, searchParams } = new URL(url, 'http://origin');
  const control = searchParams.get('control');
  if (control) response.setHeader('Cache-Control', control);
  if (pathname === '/radio') {
    listeners.add(response.on('close', () => listeners.delete(response)));
    const beat = setInterval(() => response.write('{}\n'), 50);
    response.on('close', () => clearInterval(beat));
    return;
  }
  if (headers.range) {
    response.writeHead(206, { 'Content-Range': 'bytes 0-3/99', 'Last-Modified': MODIFIED }).end('page');
    return;
  }
  const isCurrent = headers['if-none-match'] === '"1"';
  response.writeHead(isCurrent ? 304 : 200, { ETag: '"1"', 'Last-Modified': MODIFIED });
  response.end(`page of ${headers['x-email']}`);
}

const origin = createServer(answer);
let product: Product;
let paths = 0;

beforeAll(async () => {
  await new Promise<void>((resolve) => origin.listen(0, '127.0.0.1', resolve));
  const url = `http://127.0.0.1:${(origin.address() as AddressInfo).port}`;
  const routes = Object.entries(CACHES).map(([id, cache]) => ({
    id,
    match: { hosts: [`${id}.test`] },
    pool: 'web',
    cache: { enabled: true, ...cache },
  }));
  const config = () => ({ pools: { web: { backends: [{ id: 'a', url }] } }, routes });
  product = await startProduct({ mocks: 0, entry: TRACED_ENTRY, config });
});
afterAll(async () => {
  await product?.stop();
  origin.closeAllConnections();
  origin.close();
});

function newPage(route: keyof typeof CACHES, control: string) {
  const pathname = `/page/${++paths}`;
  const path = `${pathname}?${new URLSearchParams({ control })}`;
  return {
    url: `http://${route}.test${path}`,
    async view(user: string, more = {}) {
      const headers = { 'x-email': user, ...more };
      const response = await requestEdge(product.url, `${route}.test`, { path, headers });
      await product.settled(pathname);
      return response;
    },
  };
}

describe("Alice's page", () => {
  it.each<[keyof typeof CACHES, string, string]>([
    ['first', '', 'no-freshness'],
    ['first', 'public', 'no-freshness'],
    ['first', 'no-cache', 'no-cache'],
    ['first', 'public, max-age=0', 'zero-ttl'],
    ['starter', 'no-cache', 'no-cache'],
    ['starter', 'max-age=0, must-revalidate', 'zero-ttl'],
  ])('on the route %s with Cache-Control "%s" does not reach Bob', async (route, control, detail) => {
    const { view } = newPage(route, control);
    expect((await view('alice')).headers['cache-status']).toContain(`detail=${detail}`);
    expect(`${(await view('bob')).body}`).toBe('page of bob');
    // A browser that has its own copy still saves the transfer.
    expect((await view('bob', { 'if-none-match': '"1"' })).status).toBe(304);
  });

  it.each(['max-age=0, stale-if-error=600', 'stale-if-error=600'])(
    'with Cache-Control "%s" is stored, and does not reach Bob while the origin works',
    async (control) => {
      const { view } = newPage('first', control);
      await view('alice');
      const { body, headers } = await view('bob');
      expect([`${body}`, headers['cache-status']]).toEqual([
        'page of bob',
        expect.stringContaining('fwd=stale'),
      ]);
    },
  );

  it.each<[keyof typeof CACHES, string]>([
    ['first', 'max-age=600'],
    ['starter', ''],
    ['static', ''],
  ])('on the route %s with Cache-Control "%s" has a TTL, and so reaches Bob', async (route, control) => {
    const { view } = newPage(route, control);
    await view('alice');
    expect(`${(await view('bob')).body}`).toBe('page of alice');
  });
});

it.each([{}, { range: 'bytes=0-3' }])(
  'after a request with %j, explains which setting caches a static file',
  async (headers) => {
    const { url, view } = newPage('first', '');
    await view('alice', headers);
    await expect
      .poll(async () => JSON.stringify(await product.api.explain({ url })))
      .toContain('cache.heuristics');
  },
);

it.each<[keyof typeof CACHES, RegExp]>([
  ['first', /; hit/],
  ['reloading', /fwd=request; fwd-status=304/],
])('on the route %s, a hard reload has the Cache-Status %s', async (route, expected) => {
  const { view } = newPage(route, 'max-age=600');
  await view('alice');
  const { headers } = await view('alice', { 'cache-control': 'no-cache', pragma: 'no-cache' });
  expect(headers['cache-status']).toMatch(expected);
});

it('under a default TTL, each listener of a no-cache stream has its own connection, which ends when it leaves', async () => {
  const listen = () =>
    new Promise<IncomingMessage>((resolve, reject) => {
      const options = { headers: { host: 'starter.test' }, agent: false };
      get(`${product.url}/radio?control=no-cache`, options, resolve).on('error', reject);
    });
  const streams = [await listen(), await listen()];
  expect(listeners.size).toBe(2);
  for (const stream of streams) stream.destroy();
  await waitUntil(() => listeners.size === 0);
});
