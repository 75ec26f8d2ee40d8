// Affinity cookies on routes with a split: they hold whatever the client's key, for the origin and for the cache.
import { once } from 'node:events';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { WebSocket } from 'ws';
import type { PoolDocument } from '../../../core/config/schema/schema.ts';
import { type Product, startProduct } from '../../support/product/product.ts';
import { waitUntil } from '../../support/wait-until.ts';

const KEYS = Array.from({ length: 12 }, (_, index) => `key-${index}`);
const POOLS = ['stable', 'canary'] as const;

let product: Product;
beforeAll(async () => {
  product = await startProduct({ mocks: 2, env: { ROUNDEL_AFFINITY_SECRET: 'a-secret-for-cookies' } });
  product.origins.forEach((origin, index) => {
    origin.script({ on: '/who', answer: `200\nCache-Control: no-store\n\n${POOLS[index]}` });
    origin.script({ on: '/page', answer: `200\nCache-Control: public, max-age=600\n\n${POOLS[index]}` });
  });
});
afterAll(() => product?.stop());

function configure(weight: number, ...affinities: PoolDocument['affinity'][]) {
  const pool = (index: number): PoolDocument => ({
    backends: [{ id: 'a', url: product.origins[index]?.url ?? '' }],
    strategy: index === 1 ? { key: ['header:x-key'] } : {},
    affinity: { type: 'cookie', ...affinities[index] },
  });
  return product.configure({
    pools: { stable: pool(0), canary: pool(1) },
    routes: [{ id: 'all', pool: 'stable', split: [{ pool: 'canary', weight }], cache: { enabled: true } }],
  });
}

async function send(key: string, cookie = '', path = '/who') {
  const response = await fetch(product.url + path, { headers: { 'x-key': key, cookie } });
  const [line = ''] = response.headers.getSetCookie();
  const isHit = response.headers.get('cache-status')?.includes('hit') === true;
  return { pool: await response.text(), line, cookie: line.split(';')[0] ?? '', isHit };
}

/** The pools that the keys lead to with this cookie. */
async function poolsFor(cookie: string, path?: string): Promise<string[]> {
  const responses = await Promise.all(KEYS.map((key) => send(key, cookie, path)));
  return [...new Set(responses.map(({ pool }) => pool))].sort();
}

async function cookieOf(pool: string): Promise<string> {
  const responses = await Promise.all(KEYS.map((key) => send(key)));
  return responses.find((one) => one.pool === pool)?.cookie ?? '';
}

describe.each([
  ['one name', {}],
  ['two names', { name: 'canary' }],
])('a split whose cookies have %s', (_, ofCanary) => {
  it.each(POOLS)('keeps a client of %s there, also in the cache and in explain', async (pool) => {
    await configure(50, {}, ofCanary);
    const cookie = await cookieOf(pool);
    expect(await poolsFor('')).toEqual(['canary', 'stable']);
    expect(await poolsFor(cookie)).toEqual([pool]);
    for (const key of KEYS) {
      await waitUntil(async () => (await send(key, '', '/page')).isHit);
      const headers = { 'x-key': key, cookie };
      expect(await product.api.explain({ url: `${product.url}/who`, headers })).toMatchObject({
        pool,
        candidates: [{ reason: 'pinned' }],
      });
    }
    for (const key of KEYS) expect(await send(key, cookie, '/page')).toMatchObject({ pool, isHit: true });
  });

  it('reassigns the clients of a pool without weight, and clients with invalid cookies', async () => {
    await configure(50, {}, ofCanary);
    const [stable, canary] = [await cookieOf('stable'), await cookieOf('canary')];
    expect(await poolsFor(`${stable}; ${canary}`)).toEqual(['canary']);
    expect(await poolsFor(canary.replace(/.{4}$/, '0000'))).toEqual(['canary', 'stable']);
    await configure(0, {}, ofCanary);
    expect(await poolsFor(canary)).toEqual(['stable']);
    await configure(100, {}, ofCanary);
    expect(await poolsFor(stable)).toEqual(['canary']);
    await configure(50, {}, { ...ofCanary, epoch: 1 });
    expect(await poolsFor(canary)).toEqual(['canary', 'stable']);
  });
});

it.each([
  ['the same TTL', 3_600],
  ['a lower TTL', 600],
])('a client with a cookie for its host and one for its domain settles, with %s', async (_, ttlSeconds) => {
  const use = (affinity: object, disabled = '') =>
    product.configure({
      pools: {
        web: {
          backends: POOLS.map((id, index) => ({
            id,
            url: product.origins[index]?.url ?? '',
            state: id === disabled ? 'disabled' : 'active',
          })),
          affinity: { type: 'cookie', onUnavailable: 'sticky', ttlSeconds: 3_600, ...affinity },
        },
      },
      routes: [{ id: 'all', pool: 'web' }],
    });
  await use({});
  const old = await send('');
  await use({ domain: 'example.com', ttlSeconds }, old.pool);
  const moved = await send('', old.cookie);
  expect(moved.pool).not.toBe(old.pool);
  expect(await send('', `${old.cookie}; ${moved.cookie}`)).toMatchObject({ pool: moved.pool, line: '' });
});

it('a WebSocket extends the cookie for the same pool', async () => {
  await configure(50);
  const cookie = await cookieOf('canary');
  const socket = new WebSocket(`${product.url.replace('http', 'ws')}/websocket`, { headers: { cookie } });
  const [[{ headers }]] = await Promise.all([once(socket, 'upgrade'), once(socket, 'open')]);
  socket.close();
  const [line = ''] = headers['set-cookie'] ?? [];
  expect(line).toContain('Max-Age=2592000;');
  expect(await poolsFor(line.split(';')[0])).toEqual(['canary']);
});
