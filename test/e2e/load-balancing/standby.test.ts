// When a failing primary keeps its traffic, and when its standby takes over.
import { afterAll, beforeAll, expect, it } from 'vitest';
import type { RunningOrigin } from '../../../origin-mock/start-origin.ts';
import { requestEdge } from '../../support/clients/request-edge.ts';
import { TRACED_ENTRY } from '../../support/product/bundles.ts';
import { type Product, startProduct } from '../../support/product/product.ts';
import { LONG_EJECTION } from '../../support/wait-until.ts';

let product: Product;
let [primary, standby] = [] as unknown as [RunningOrigin, RunningOrigin];
beforeAll(async () => {
  product = await startProduct({
    entry: TRACED_ENTRY,
    mocks: 2,
    env: { ROUNDEL_AFFINITY_SECRET: 's'.repeat(40) },
  });
  [primary, standby] = product.origins as [RunningOrigin, RunningOrigin];
});
afterAll(() => product?.stop());

/** Each test has a pool of its own. */
async function withStandby(name: string, pool: object = {}) {
  for (const origin of [primary, standby]) origin.reset();
  const backends = [
    { id: 'a', url: primary.url },
    { id: 'b', url: standby.url, priority: 1 },
  ];
  await product.configure({
    pools: { [name]: { backends, outlier: LONG_EJECTION, ...pool } },
    routes: [{ id: 'site', pool: name }],
  });
}

let clients = 0;

/** Returns the status that a new client gets. */
async function visit(path: string, method = 'GET'): Promise<number> {
  const headers = { 'user-agent': `client ${++clients}` };
  return (await requestEdge(product.url, 'a.test', { method, path, headers })).status;
}

it.each([
  ['priority', {}],
  ['sticky', { affinity: { type: 'cookie' } }],
])('moves no read or write for a page that fails on the primary alone: %s', async (name, pool) => {
  await withStandby(name, pool);
  primary.script({ on: '/feed', answer: '500' });
  for (let n = 0; n < 40; n++) expect(await visit('/feed', n % 2 ? 'POST' : 'GET')).toBe(500);
  await product.settled();
  expect([await visit('/orders', 'POST'), standby.ledger.entries()]).toEqual([200, []]);
  // The backend was retested, and no request was sent twice.
  expect(primary.ledger.entries({ on: 'GET /' })).not.toEqual([]);
  expect(primary.ledger.entries({ on: '/feed' })).toHaveLength(40);
});

it.each([
  ['worked', true],
  ['never-worked', false],
])('fails over after 8 writes and a retest only if "/" has worked: %s', async (name, hasWorked) => {
  await withStandby(name);
  if (hasWorked) expect(await visit('/')).toBe(200);
  primary.script({ answer: '500' });
  for (let n = 0; n < 8; n++) expect(await visit('/orders', 'POST')).toBe(500);
  await product.settled();
  expect(primary.ledger.entries({ on: 'GET /' })).toHaveLength(hasWorked ? 2 : 1);
  expect(await visit('/orders', 'POST')).toBe(hasWorked ? 200 : 500);
  expect(standby.ledger.entries()).toHaveLength(Number(hasWorked));
});

it('pins no visitor to the standby that has served a retry, but does once the primary is out', async () => {
  await withStandby('pinned', { affinity: { type: 'cookie' } });
  primary.script({ on: '/crash', fault: 'reset' });
  const pinAt = async (path: string) => {
    const { status, headers } = await requestEdge(product.url, 'a.test', { path });
    return [status, standby.ledger.entries({ on: path }).length, headers['set-cookie'] !== undefined];
  };
  expect(await pinAt('/crash')).toEqual([200, 1, false]);
  await product.api.setBackend('pinned', 'a', 'disable', { wait: true });
  expect(await pinAt('/page')).toEqual([200, 1, true]);
});
