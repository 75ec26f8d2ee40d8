// Request coalescing while no member of the cache's shard can be reached.
import { once } from 'node:events';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { afterAll, beforeAll, describe, it } from 'vitest';
import { type Product, startProduct } from '../support/product.ts';
import { waitUntil } from '../support/wait-until.ts';
import { askEdge } from './ask-edge.ts';

/** By path: how many requests the origin has had. */
const counts = new Map<string, number>();
let finishHeld = (): void => {};
const origin = createServer(({ url = '', headers }, response) => {
  counts.set(url, (counts.get(url) ?? 0) + 1);
  response.setHeader('vary', 'x-kind');
  if (url.includes('?click')) response.writeHead(301, { location: '/landing' });
  if (headers['if-none-match']) response.statusCode = 304;
  if (url === '/blip' && counts.get(url) === 1) response.statusCode = 500;
  if (url === '/held' && headers['x-hold']) {
    response.write('{"version":');
    finishHeld = () => response.end('1}');
    return;
  }
  const padding = ' '.repeat(url === '/large' ? 600_000 : 0);
  response.end(
    JSON.stringify({ version: counts.get(url), kind: headers['x-kind'], cookie: headers.cookie }) + padding,
  );
});

let product: Product;
beforeAll(async () => {
  await once(origin.listen(0, '127.0.0.1'), 'listening');
  const cache = { enabled: true, defaultTtlSeconds: 600, key: { query: { exclude: ['click'] } } };
  product = await startProduct({
    entry: 'test/support/faulty-worker.ts',
    config: {
      pools: {
        web: { backends: [{ id: 'a', url: `http://127.0.0.1:${(origin.address() as AddressInfo).port}` }] },
      },
      routes: [
        {
          id: 'strict',
          match: { paths: ['/strict'] },
          pool: 'web',
          cache: { ...cache, consistency: 'linearizable' },
        },
        { id: 'all', pool: 'web', cache },
      ],
    },
  });
  const { shards } = (await (await product.admin('/v1/shards')).json()) as {
    shards: { members: { id: string }[] }[];
  };
  for (const { id: name } of shards.flatMap(({ members }) => members)) {
    await product.faults('POST', { binding: 'SHARD_REPLICA', name, fault: { type: 'unreachable' } });
  }
});
afterAll(async () => {
  await product?.stop();
  origin.close();
});

const get = async (path: string, headers = {}) =>
  JSON.parse(`${(await askEdge(product.url, 'site.test', { path, headers })).body}`);

describe('without a shard', () => {
  it.for(['/small', '/large'])('requests for %s share a fetch for each variant', async (path, { expect }) => {
    const kinds = Array.from({ length: 40 }, (_, i) => `${i % 2}`);
    const startedAt = performance.now();
    const pages = await Promise.all(kinds.map((kind) => get(path, { 'x-kind': kind })));
    expect(pages.map(({ kind }) => kind)).toEqual(kinds);
    expect(counts.get(path)).toBeLessThanOrEqual(2 * Math.ceil((performance.now() - startedAt) / 5_000));
  });

  it('personal responses are not shared, and anonymous ones still are', async ({ expect }) => {
    const cookies = ['user=a', 'user=b', 'user=c'];
    const pages = await Promise.all(cookies.map((cookie) => get('/account', { cookie })));
    expect(pages.map(({ cookie }) => cookie)).toEqual(cookies);
    const anonymous = await Promise.all(Array.from({ length: 20 }, () => get('/account')));
    expect(anonymous.filter(({ cookie }) => cookie)).toEqual([]);
    expect(counts.get('/account')).toBeLessThan(13);
  });

  it.concurrent('a redirect stays with its URL', async ({ expect }) => {
    const statusOf = async (path: string) => (await askEdge(product.url, 'site.test', { path })).status;
    expect([await statusOf('/landing?click=1'), await statusOf('/landing')]).toEqual([301, 200]);
  });

  it.concurrent('a linearizable route reuses no earlier fetch', async ({ expect }) => {
    expect([await get('/strict'), await get('/strict')]).toEqual([{ version: 1 }, { version: 2 }]);
  });

  it.concurrent('a copy lasts for the staleness bound, not for its TTL', async ({ expect }) => {
    await get('/bounded');
    const fetchedBefore = Date.now();
    let lastHitAt = fetchedBefore;
    await waitUntil(async () => {
      const askedAt = Date.now();
      const { version } = await get('/bounded');
      if (version === 1) lastHitAt = askedAt;
      return version > 1;
    });
    expect(lastHitAt - fetchedBefore).toBeLessThanOrEqual(5_000);
  });

  it.for([
    ['/conditional', { 'if-none-match': '"1"' }],
    ['/blip', {}],
  ] as const)('requests for %s share a fetch too', async ([path, headers], { expect }) => {
    for (let i = 0; i < 12; i++) await askEdge(product.url, 'site.test', { path, headers });
    expect(counts.get(path)).toBeLessThan(7);
  });

  it('a client does not join a fetch from before its own change', async ({ expect }) => {
    const before = get('/held', { 'x-hold': 'yes' });
    await waitUntil(() => counts.has('/held'));
    await askEdge(product.url, 'site.test', { method: 'PUT', path: '/held', body: 'x' });
    const after = get('/held');
    // A later request that has been through the same steps.
    await get('/other');
    finishHeld();
    expect([await before, await after]).toEqual([{ version: 1 }, { version: 3 }]);
  });

  it('a client sees its own change', async ({ expect }) => {
    await get('/changed');
    await askEdge(product.url, 'site.test', { method: 'PUT', path: '/changed', body: 'x' });
    expect(await get('/changed')).toEqual({ version: 3 });
  });
});
