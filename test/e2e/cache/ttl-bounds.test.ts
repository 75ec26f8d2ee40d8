// A route's minimum and maximum TTL, as clients and `explain` see them.
import { afterAll, beforeAll, expect, it } from 'vitest';
import type { Explained } from '../../../core/control-plane/api/explain.ts';
import { requestEdge } from '../../support/clients/request-edge.ts';
import { type Product, startProduct } from '../../support/product/product.ts';
import { waitUntil } from '../../support/wait-until.ts';

let product: Product;
const routes = (bounds: object) => [{ id: 'all', pool: 'web', cache: { enabled: true, ...bounds } }];

beforeAll(async () => {
  product = await startProduct({
    mocks: 1,
    config: ([origin]) => ({
      pools: { web: { backends: [{ id: 'a', url: origin?.url ?? '' }] } },
      routes: routes({ minTtlSeconds: 1_000, requestDirectives: true }),
      shards: { count: 1, replicas: 1 },
    }),
  });
});
afterAll(() => product?.stop());

const get = async (path: string) => (await requestEdge(product.url, 'site.test', { path })).headers;
const hit = (path: string, ttl: RegExp) =>
  waitUntil(async () => {
    const headers = await get(path);
    return ttl.test(String(headers['cache-status'])) ? headers : null;
  });

it("the minimum raises the TTL at the edge, and clients get the origin's Cache-Control", async () => {
  product.origins[0]?.script({ on: '/short', answer: '200\nCache-Control: max-age=0\nAge: 7\n\nx' });
  const headers = await hit('/short', /; hit; ttl=[89]\d\d\b/);
  expect(headers['cache-control']).toBe('max-age=0');
  expect(Number(headers.age)).toBeGreaterThanOrEqual(7);
});

it('a HEAD with cookies gives a response with a TTL of 0 neither the minimum nor its headers', async () => {
  const script = (header: string) => `200\nCache-Control: max-age=0, stale-if-error=600\n${header}: 1\n\nx`;
  product.origins[0]?.script(
    { on: 'GET /head', answer: script('X-First') },
    { on: 'HEAD /head', when: ['Cookie'], answer: script('X-Personal') },
    { on: 'HEAD /head', answer: script('X-Renewed') },
  );
  await hit('/head', /; hit/);
  const head = (headers: Record<string, string>) =>
    requestEdge(product.url, 'site.test', {
      method: 'HEAD',
      path: '/head',
      headers: { 'cache-control': 'no-cache', ...headers },
    });
  expect((await head({ cookie: 'session=1' })).headers['x-personal']).toBe('1');
  const renewed = await waitUntil(async () => {
    await head({});
    const headers = await get('/head');
    return headers['x-renewed'] === '1' ? headers : null;
  });
  expect(renewed['x-personal']).toBeUndefined();
});

it('a new maximum applies to what is in memory and in the shard', async () => {
  product.origins[0]?.script({ on: '/long', answer: '200\nCache-Control: max-age=90000\n\nx' });
  await hit('/long', /; hit; ttl=8\d{4}\b/);
  await product.admin('/v1/config', { method: 'PATCH', json: { routes: routes({ maxTtlSeconds: 500 }) } });
  await hit('/long', /; hit; ttl=[34]\d\d\b/);
  const explained = await product.admin('/v1/explain', {
    method: 'POST',
    json: { url: 'http://site.test/long' },
  });
  expect(((await explained.json()) as Explained).cache?.reason).toMatch(/^fresh for [34]\d\d s$/);
  expect(product.origins[0]?.ledger.entries({ on: '/long' })).toHaveLength(1);
});
