// `enable` ends the ejection of an active backend in every isolate. Ejections last an hour here, so none ends by itself.
import { afterAll, beforeAll, expect, it } from 'vitest';
import { type Product, startProduct } from '../../support/product/product.ts';
import { waitUntil } from '../../support/wait-until.ts';

const HOUR_MS = 3_600_000;

let product: Product;
beforeAll(async () => {
  product = await startProduct({
    edges: 2,
    mocks: [{ name: 'a', scripts: [{ on: '/down', answer: '503' }] }, { name: 'b' }],
    config: ([first, second]) => {
      const [a, b] = [
        { id: 'a', url: first?.url ?? '' },
        { id: 'b', url: second?.url ?? '' },
      ];
      const unprobed = {
        backends: [a, b],
        strategy: { type: 'first-available' as const },
        outlier: { baseEjectionMs: HOUR_MS, maxEjectionMs: HOUR_MS },
      };
      const health = { path: '/up', intervalMs: HOUR_MS, timeoutMs: 600_000, rise: 1, fall: 1 };
      const pools = {
        unprobed,
        probed: { ...unprobed, health },
        tiered: { ...unprobed, backends: [a, { ...b, priority: 1 }] },
        down: { ...unprobed, health: { ...health, path: '/down' } },
      };
      return {
        pools,
        routes: Object.keys(pools).map((id) => ({ id, match: { paths: [`/${id}-*`] }, pool: id })),
      };
    },
  });
  await waitUntil(
    async () => (await healthOf('down'))?.state === 'unhealthy' && (await healthOf('probed'))?.since,
  );
});
afterAll(() => product.stop());

const healthOf = async (pool: string) => (await product.api.health()).pools[pool]?.backends.a;

let pages = 0;

/** Sends a new client's request to each isolate, and returns how many of them reached the backend "a". */
async function reached(pool: string): Promise<number> {
  const path = `/${pool}-${'x'.repeat(++pages)}`;
  const headers = { 'User-Agent': `client-${pages}` };
  await Promise.all(product.urls.map(async (url) => (await fetch(url + path, { headers })).text()));
  return product.origins[0]?.ledger.entries({ on: path }).length ?? 0;
}

async function eject(pool: string): Promise<void> {
  product.origins[0]?.script({ on: `/${pool}-*`, answer: '503' });
  await waitUntil(async () => (await reached(pool)) === 0);
  product.origins[0]?.scripts.clear();
}

it('leaves an unhealthy backend out', async () => {
  await product.api.setBackend('down', 'a', 'enable', { wait: true });
  expect([await reached('down'), await reached('probed')]).toEqual([0, 2]);
  expect(await healthOf('down')).toMatchObject({ state: 'unhealthy' });
});

it.each(['unprobed', 'probed', 'tiered'])('ends an ejection in the pool "%s"', async (pool) => {
  const { api } = product;
  const usable = async () => (await api.status()).pools?.[pool]?.usable;
  await eject(pool);
  await api.setBackend(pool, 'a', 'enable', { dryRun: true });
  const { version } = await api.setBackend(pool, 'b', 'enable', { wait: true });
  expect(await reached(pool)).toBe(0);
  // This makes the other isolate report its ejection.
  await product.apiOf(1).stats();
  expect(await usable()).toBe(1);

  expect(await api.setBackend(pool, 'a', 'enable', { wait: true })).toMatchObject({ version });
  await waitUntil(async () => (await usable()) === 2);
  expect(await reached(pool)).toBe(2);

  await eject(pool);
  expect(await reached(pool)).toBe(0);
});
