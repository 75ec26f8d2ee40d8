// `health`, `status` and `explain` give one state, cause and way back, whichever isolate responds.
import { afterAll, beforeAll, expect, it } from 'vitest';
import { type Product, startProduct } from '../../support/product/product.ts';
import { LONG_EJECTION, waitUntil } from '../../support/wait-until.ts';

const HOUR_MS = 3_600_000;

let product: Product;
beforeAll(async () => {
  product = await startProduct({
    edges: 2,
    mocks: [{ name: 'a' }, { name: 'b' }],
    config: (origins) => {
      const backends = origins.map(({ name, url }) => ({ id: name, url }));
      const health = { path: '/up', intervalMs: HOUR_MS, timeoutMs: 60_000, rise: 1 };
      const pool = { backends, health, outlier: LONG_EJECTION };
      const pools = {
        ejected: pool,
        'circuit-open': { ...pool, circuitBreaker: { enabled: true, minRequests: 1, openMs: HOUR_MS } },
        unhealthy: { ...pool, health: { ...health, path: '/unhealthy-up' } },
        returning: { ...pool, backends: backends.slice(0, 1), fallbackPool: 'spare' },
        spare: { backends: backends.slice(1) },
      };
      return {
        pools,
        routes: Object.keys(pools).map((id) => ({ id, match: { paths: [`/${id}-*`] }, pool: id })),
      };
    },
  });
  await waitUntil(async () =>
    Object.values((await product.api.health()).pools).every(({ backends }) => backends.a?.since !== null),
  );
});
afterAll(() => product.stop());

let visits = 0;

/** Only the first isolate gets visitors. */
async function visitUntil(pool: string, state: string): Promise<void> {
  await waitUntil(async () => {
    const headers = { 'user-agent': `v${++visits}` };
    await (await fetch(`${product.url}/${pool}-${'x'.repeat(1 + (visits % 7))}`, { headers })).text();
    return (await product.api.health()).pools[pool]?.backends.a?.availability?.state === state;
  });
}

async function reportsOf(pool: string, isolate: number) {
  const api = product.apiOf(isolate);
  const { candidates } = await api.explain({ url: `http://site.test/${pool}-x` });
  return [
    (await api.health()).pools[pool]?.backends.a?.availability,
    candidates.find(({ backend }) => backend === 'a')?.availability,
    (await api.status()).problems.find(({ subject }) => subject === `${pool}/a`)?.availability,
  ];
}

it.each(['ejected', 'circuit-open', 'unhealthy'])('all report a backend as %s', async (state) => {
  const up = { state: 'up', cause: null, until: null, wayBack: null };
  expect(await reportsOf(state, 1)).toEqual([up, up, undefined]);
  product.origins[0]?.script({ on: `/${state}-*`, answer: '503' });
  await visitUntil(state, state);
  // An isolate learns a health status with its next snapshot.
  for (const isolate of [0, 1])
    await waitUntil(async () => (await reportsOf(state, isolate))[1]?.state === state);
  const [first, ...others] = [...(await reportsOf(state, 0)), ...(await reportsOf(state, 1))];
  expect(first).toMatchObject({ state, wayBack: expect.any(String) });
  expect(first?.rule).toBe(state === 'ejected' ? 'consecutive-gateway-errors' : undefined);
  expect(others).toEqual(Array(5).fill(first));
});

it('all isolates report that an ejection has ended early', async () => {
  // A retest needs a page that three clients have got.
  for (let n = 0; n < 21; n++) await visitUntil('returning', 'up');
  for (const on of ['/returning-*', '/']) product.origins[0]?.script({ on, answer: '503' });
  await visitUntil('returning', 'ejected');
  await waitUntil(async () => (await reportsOf('returning', 1))[0]?.state === 'ejected');
  product.origins[0]?.scripts.clear();
  await visitUntil('returning', 'up');
  expect((await reportsOf('returning', 1))[0]?.state).toBe('up');
});
