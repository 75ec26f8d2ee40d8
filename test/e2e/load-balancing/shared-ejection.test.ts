// An isolate that has seen no failure avoids a backend that has failed in others. Ejections last an hour here.

import { afterAll, beforeAll, expect, it } from 'vitest';
import { PEERS_ENTRY } from '../../support/product/bundles.ts';
import { fromClient, type Product, startProduct } from '../../support/product/product.ts';
import { waitUntil } from '../../support/wait-until.ts';

const HOUR_MS = 3_600_000;
const REPORTERS = 3;

let product: Product;
beforeAll(async () => {
  product = await startProduct({
    entry: PEERS_ENTRY,
    edges: REPORTERS + 1,
    mocks: 2,
    config: (origins) => {
      const backends = origins.map(({ url }, priority) => ({ id: 'ab'[priority] ?? '', url, priority }));
      const unprobed = { backends, outlier: { baseEjectionMs: HOUR_MS, maxEjectionMs: HOUR_MS } };
      const health = { path: '/up', intervalMs: HOUR_MS, timeoutMs: 600_000, rise: 1, fall: 1 };
      const pools = { unprobed, probed: { ...unprobed, health } };
      const response = { exposeBackend: true };
      return {
        pools,
        routes: Object.keys(pools).map((id) => ({ id, match: { paths: [`/${id}-*`] }, pool: id, response })),
      };
    },
  });
  await waitUntil(async () => (await healthOf('probed'))?.since);
});
afterAll(() => product.stop());

const healthOf = async (pool: string) => (await product.api.health()).pools[pool]?.backends.a;

let visits = 0;

/** Returns the backend that has served a new client. */
async function visit(edge: number, pool: string): Promise<string | null> {
  const headers = { ...fromClient(`203.0.113.${++visits}`), 'User-Agent': `client-${visits}` };
  const response = await fetch(`${product.urls[edge]}/${pool}-${'x'.repeat(visits)}`, { headers });
  await response.text();
  return response.headers.get('roundel-backend');
}

it.each(['unprobed', 'probed'])(
  'ejects a backend of the pool "%s" everywhere, until it is enabled',
  async (pool) => {
    const { api, origins } = product;
    expect(await visit(REPORTERS, pool)).toBe(`${pool}/a`);
    origins[0]?.script({ on: `/${pool}-*`, answer: '500' });
    // No isolate alone has the 32 errors that eject a backend whose "/" works.
    for (let i = 0; i < 20 * REPORTERS; i++) await visit(i % REPORTERS, pool);
    const { evidence } = await waitUntil(async () => (await healthOf(pool))?.sharedEjection);
    origins[0]?.scripts.clear();
    await api.setBackend(pool, 'b', 'enable', { wait: true });
    expect(await visit(REPORTERS, pool)).toBe(`${pool}/b`);
    const problem = (await api.status()).problems.find(({ subject }) => subject === `${pool}/a`);
    expect(problem?.what).toContain(`${evidence.failures} failed requests of ${evidence.clients} clients`);

    await api.setBackend(pool, 'b', 'disable', { wait: true });
    expect(await visit(REPORTERS, pool)).toBe(`${pool}/a`);
    await api.setBackend(pool, 'b', 'enable');
    await api.setBackend(pool, 'a', 'enable', { wait: true });
    expect([await visit(REPORTERS, pool), (await healthOf(pool))?.sharedEjection]).toEqual([
      `${pool}/a`,
      undefined,
    ]);
  },
);
