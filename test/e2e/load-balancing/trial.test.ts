// Which requests a backend's trial moves, what it leaves alone, and how the operator sees it.
import { afterAll, beforeAll, expect, it } from 'vitest';
import type { Explained, Explanation } from '../../../core/control-plane/api/explain.ts';
import type { RunningOrigin } from '../../../origin-mock/start-origin.ts';
import { requestEdge } from '../../support/clients/request-edge.ts';
import { adminCalls } from '../../support/product/admin-calls.ts';
import { type Product, startProduct } from '../../support/product/product.ts';
import { LONG_EJECTION, waitUntil } from '../../support/wait-until.ts';

let product: Product;
let [primary, peer] = [] as unknown as [RunningOrigin, RunningOrigin];
beforeAll(async () => {
  product = await startProduct({ mocks: 2, env: { ROUNDEL_AFFINITY_SECRET: 's'.repeat(40) } });
  [primary, peer] = product.origins as [RunningOrigin, RunningOrigin];
});
afterAll(() => product?.stop());
const { call } = adminCalls(() => product);

/** Each test has a pool of its own, whose first backend fails everything. */
async function brokenPrimary(name: string, pool: object = {}, ofPeer: object = { priority: 1 }) {
  for (const origin of [primary, peer]) origin.reset();
  const backends = [
    { id: 'a', url: primary.url },
    { id: 'b', url: peer.url, ...ofPeer },
  ];
  const outlier = { ...LONG_EJECTION, intervalMs: 3_600_000 };
  await product.configure({
    pools: { [name]: { backends, outlier, ...pool } },
    routes: [{ id: 'site', pool: name, response: { exposeBackend: true } }],
    accessLog: { sampleRatio: 1 },
  });
  primary.script({ answer: '500\n\nbroken' });
}

/** The clients take turns. */
async function visits(count: number, { clients = 1, method = 'GET', path = '/page', headers = {} } = {}) {
  const responses = [];
  for (let n = 0; n < count; n++)
    responses.push(
      await requestEdge(product.url, 'a.test', {
        method,
        path,
        headers: { 'user-agent': `client ${n % clients}`, ...headers },
      }),
    );
  return responses;
}
const served = (responses: readonly { status: number }[]) =>
  responses.filter(({ status }) => status === 200).length;

it('sends one of two reads to the standby, and shows the counts in explain, the log and the event', async () => {
  await brokenPrimary('shown');
  const explained = async () =>
    (await call<Explained>('/v1/explain', { method: 'POST', json: { url: 'http://a.test/page' } })).body
      .trial;
  expect([served(await visits(2)), await explained(), served(await visits(1))]).toEqual([0, undefined, 0]);
  expect(served(await visits(4))).toBe(2);
  const trial = { backend: 'a', requests: 2, failed: 2, peerRequests: 2, peerFailed: 0 };
  expect(await explained()).toEqual(trial);

  const { token } = (await call<{ token: string }>('/v1/explain/token', { method: 'POST', json: {} })).body;
  const [live] = await visits(1, { headers: { 'roundel-explain': token } });
  const recorded = await waitUntil(
    async () => (await call<Explanation>(`/v1/explain/${live?.headers['roundel-explain-id']}`)).body.trial,
  );
  expect(recorded).toEqual(trial);
  await waitUntil(() => product.log.some((line) => line.includes(`"trial":${JSON.stringify(trial)}`)));

  await visits(10);
  expect(served(await visits(4))).toBe(4);
  const event = await waitUntil(async () => {
    const { body } = await call<{ events: { type: string; subject: string }[] }>('/v1/events');
    return body.events.find(({ type, subject }) => type === 'backend-ejected' && subject === 'shown/a');
  });
  // Chance decides the order within each pair, and so the count. The first three errors came before the trial.
  const failed = primary.ledger.entries({ on: 'GET /page' }).length - 3;
  expect(event).toMatchObject({
    detail: { rule: 'worse-than-peers', trial: { requests: failed, failed, peerFailed: 0 } },
  });
  // No request was sent twice.
  expect([primary, peer].flatMap(({ ledger }) => ledger.entries({ on: 'GET /page' }))).toHaveLength(22);
});

it.each([
  ['priority', {}, { priority: 1 }],
  ['order', { strategy: { type: 'first-available' } }, {}],
])('sends a write to a standby by %s only after 8 errors of 3 senders', async (name, pool, ofPeer) => {
  await brokenPrimary(name, pool, ofPeer);
  await visits(1, { path: '/other' });
  expect(served(await visits(12, { method: 'POST', clients: 2 }))).toBe(0);
  expect(served(await visits(2))).toBe(1);
  await visits(3, { method: 'POST', clients: 3 });
  expect(served(await visits(2, { method: 'POST' }))).toBe(1);
});

it('ejects a primary that fails 32 writes of one client, and a retest too', async () => {
  await brokenPrimary('caller');
  expect(served(await visits(32, { method: 'POST' }))).toBe(0);
  await waitUntil(async () => {
    const { body } = await call<{ events: { type: string; subject: string }[] }>('/v1/events');
    return body.events.some(({ type, subject }) => type === 'backend-ejected' && subject === 'caller/a');
  });
  expect(served(await visits(2, { method: 'POST' }))).toBe(2);
});

it('sends writes to the standby, not back and forth between two broken primaries', async () => {
  const backends = [
    { id: 'a', url: primary.url },
    { id: 'c', url: `${primary.url}/c` },
    { id: 'b', url: peer.url, priority: 1 },
  ];
  await brokenPrimary('tier', { backends, overprovisioning: 10 });
  await visits(60, { method: 'POST', clients: 3 });
  expect(served(await visits(4, { method: 'POST' }))).toBe(4);
});

it('sends a write to a peer of the same priority after 3 errors', async () => {
  await brokenPrimary('equals', { strategy: { type: 'weighted-round-robin' } }, { weight: 0.001 });
  expect([served(await visits(3, { method: 'POST' })), served(await visits(2, { method: 'POST' }))]).toEqual([
    0, 1,
  ]);
});

it('pins no visitor to the peer, until the backend is ejected', async () => {
  await brokenPrimary('sticky', { affinity: { type: 'cookie' } });
  const cookies = async (count: number) =>
    (await visits(count)).flatMap(({ status, headers }) =>
      status === 200 ? [headers['set-cookie'] !== undefined] : [],
    );
  expect(await cookies(7)).toEqual([false, false]);
  await visits(10);
  expect(await cookies(1)).toEqual([true]);
});

it("holds a page that fails on the peer too against neither the peer's circuit breaker nor its counters", async () => {
  const circuitBreaker = { enabled: true, minRequests: 1, failureRatio: 1, openMs: 3_600_000 };
  await brokenPrimary('both', { circuitBreaker });
  primary.reset();
  await visits(1, { path: '/works' });
  for (const origin of [primary, peer]) origin.script({ answer: '500\n\nbroken' });
  await visits(30);
  expect(peer.ledger.entries().length).toBeGreaterThan(1);
  const { body } = await call<Explained>('/v1/explain', { method: 'POST', json: { url: 'http://a.test/' } });
  expect([body.chosen, body.candidates.find(({ backend }) => backend === 'b')?.reason]).toEqual([
    'a',
    expect.not.stringMatching(/circuit/),
  ]);
  const outcomes = await waitUntil(async () => {
    const lines = (await product.api.metrics()).split('\n');
    const own = lines.filter((line) => /^roundel_origin_attempts_total.*pool="both",backend="b"/.test(line));
    return own.length > 0 && own.map((line) => /outcome="(.*?)"/.exec(line)?.[1]);
  });
  expect(outcomes).toEqual(['given-up']);
});

it.each([{ maxEjectedRatio: 0 }, { deviation: 0 }])('moves no request with %j', async (outlier) => {
  await brokenPrimary(Object.keys(outlier).join().toLowerCase(), { outlier });
  expect(served(await visits(20, { clients: 5 }))).toBe(0);
});
