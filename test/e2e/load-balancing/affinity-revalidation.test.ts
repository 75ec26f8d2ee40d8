// A backend that confirms a stale response may start a session, so its client gets an affinity cookie.
import { afterAll, beforeAll, expect, it } from 'vitest';
import { type Product, startProduct } from '../../support/product/product.ts';
import { waitUntil } from '../../support/wait-until.ts';

const HEADERS = 'Cache-Control: public, max-age=30, stale-if-error=600\nAge: 40\nETag: "1"';

let product: Product;
beforeAll(async () => {
  product = await startProduct({ mocks: 2, env: { ROUNDEL_AFFINITY_SECRET: 'a-secret-for-cookies' } });
  const backends = product.origins.map((origin, index) => ({ id: `b${index}`, url: origin.url }));
  await product.configure({
    pools: { site: { backends, strategy: { type: 'round-robin' }, affinity: { type: 'cookie' } } },
    routes: [{ id: 'all', pool: 'site', cache: { enabled: true } }],
  });
});
afterAll(() => product?.stop());

async function get(path: string, cookie = '') {
  const response = await fetch(product.url + path, { headers: cookie ? { cookie } : {} });
  const { headers } = response;
  return { body: await response.text(), headers, cookie: headers.get('set-cookie')?.split(';')[0] };
}

/** Stores a stale page, to whose revalidations the backends respond with `status`. */
async function storeStale(path: string, status: number): Promise<void> {
  for (const origin of product.origins) origin.script({ on: path, answer: `200\n${HEADERS}\n\npage` });
  await waitUntil(async () => (await get(path)).headers.get('cache-status')?.includes('fwd=stale'));
  product.origins.forEach((origin, index) => {
    origin.reset();
    origin.script({ on: '/who', answer: `200\nCache-Control: no-store\n\nb${index}` });
    origin.script({ on: path, answer: `${status}\n${HEADERS}\nX-Backend: b${index}\n\n` });
  });
}

it('pins a new client to the backend whose 304 confirms its page, and stores no cookie', async () => {
  await storeStale('/confirmed', 304);
  for (const _ of product.origins) {
    const { body, headers, cookie } = await get('/confirmed');
    expect(body).toBe('page');
    expect(headers.get('cache-status')).toContain('fwd-status=304');
    expect(cookie).toMatch(/^roundel-affinity=/);
    expect(headers.get('cache-control')).toContain('private');
    const backend = headers.get('x-backend');
    expect([(await get('/who', cookie)).body, (await get('/who', cookie)).body]).toEqual([backend, backend]);

    const again = await get('/confirmed', cookie);
    expect(again).toMatchObject({ body: 'page', cookie: undefined });
    expect(again.headers.get('cache-control')).toContain('public');
  }
});

it.each([
  [304, { 'if-none-match': '"1"' }],
  [206, { range: 'bytes=0-1' }],
])('pins a new client that gets a %i of the confirmed page', async (status, headers) => {
  await storeStale(`/as-${status}`, 304);
  // In its default cache mode, fetch turns a conditional request into a reload.
  const response = await fetch(`${product.url}/as-${status}`, { headers, cache: 'force-cache' });
  await response.arrayBuffer();
  expect(response.status).toBe(status);
  expect(response.headers.get('cache-status')).toContain('fwd=stale');
  expect(response.headers.get('set-cookie')).toMatch(/^roundel-affinity=/);
});

it('pins no client that gets a stale page because the backend fails', async () => {
  await storeStale('/failed', 500);
  expect(await get('/failed')).toMatchObject({ body: 'page', cookie: undefined });
});
