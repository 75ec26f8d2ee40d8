// Tests worker.ts on miniflare. Each test starts its own backends, and applies the configuration that it needs.
import { applyConfig } from 'roundel/testing';
import { expect, test, vi } from 'vitest';
import { startBackend, startWorker } from './test-servers.ts';

vi.setConfig({ testTimeout: 30_000 });

const { url, token, request } = await startWorker();
const text = async (path: string) => (await request(path)).text();

/** A pool of these backends, which take turns. */
const poolOf = (...backends: { url: string }[]) => ({
  backends: backends.map(({ url }, i) => ({ id: `backend-${i}`, url })),
  strategy: { type: 'round-robin' },
});

test('fails over when a backend stops', async () => {
  const a = await startBackend((_, response) => response.end('a'));
  const b = await startBackend((_, response) => response.end('b'));
  await applyConfig({ url, token }, { pools: { web: poolOf(a, b) }, routes: [{ id: 'site', pool: 'web' }] });
  expect([await text('/'), await text('/')].sort()).toEqual(['a', 'b']);

  b.stop();
  expect([await text('/'), await text('/')]).toEqual(['a', 'a']);
});

test("redirects to HTTPS, and passes on a backend's redirect", async () => {
  const backend = await startBackend((_, response) => response.writeHead(302, { Location: '/login' }).end());
  const toHttps = { status: 301, headers: { Location: 'https://{host}{path}{query}' } };
  const routes = [
    { id: 'to-https', match: { schemes: ['http'] }, respond: toHttps },
    { id: 'site', pool: 'web' },
  ];
  await applyConfig({ url, token }, { pools: { web: poolOf(backend) }, routes });

  const plain = await request('http://www.example.com/account');
  expect([plain.status, plain.headers.get('Location')]).toEqual([301, 'https://www.example.com/account']);
  const secure = await request('https://www.example.com/account');
  expect([secure.status, secure.headers.get('Location')]).toEqual([302, '/login']);
});

test('caches a page until it is purged', async () => {
  let price = '10';
  const headers = { 'Cache-Control': 'max-age=3600', 'Roundel-Cache-Tag': 'prices' };
  const backend = await startBackend((_, response) => response.writeHead(200, headers).end(price));
  const routes = [{ id: 'site', pool: 'web', cache: { enabled: true } }];
  await applyConfig({ url, token }, { pools: { web: poolOf(backend) }, routes });
  expect(await text('/price')).toBe('10');

  price = '12';
  expect(await text('/price')).toBe('10');
  // A strict purge responds only when no cache can serve the old page any more.
  await request('/_roundel/v1/purge', {
    method: 'POST',
    headers: { Authorization: `Bearer ${token}` },
    body: JSON.stringify({ tags: ['prices'], guarantee: 'strict' }),
  });
  expect(await text('/price')).toBe('12');
});
