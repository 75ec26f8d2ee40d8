// Error responses that Cloudflare sends in place of an origin, simulated by origins on plain workerd. The edge treats
// them as failures, and passes on what an origin itself sends.
import { afterAll, beforeAll, beforeEach, expect, it } from 'vitest';
import type { ConfigDocument } from '../../../core/config/schema/schema.ts';
import type { RunningOrigin } from '../../../origin-mock/start-origin.ts';
import { type EdgeRequest, problemOf, requestEdge } from '../../support/clients/request-edge.ts';
import { type Product, startProduct } from '../../support/product/product.ts';
import { waitUntil } from '../../support/wait-until.ts';

let product: Product;

beforeAll(async () => {
  product = await startProduct({ mocks: 2, config: (origins) => configFor(origins) });
});
afterAll(() => product?.stop());
beforeEach(() => {
  for (const origin of product.origins) origin.reset();
});

/** Self-hosted, only a backend with a name can be behind Cloudflare. */
function configFor(origins: readonly RunningOrigin[], hostname = 'localhost'): ConfigDocument {
  const [a = '', b = ''] = origins.map(({ url }) => url.replace('127.0.0.1', hostname));
  const one = { id: 'a', url: a };
  const both = {
    backends: [one, { id: 'b', url: b }],
    strategy: { type: 'first-available' as const },
  };
  const [once, exposing] = [{ attemptsMax: 1 }, { exposeBackend: true }];
  return {
    pools: {
      one: { backends: [one], retry: once },
      // The retests of a skipped backend would reach the origins during later tests.
      two: { ...both, outlier: { maxEjectedRatio: 0 } },
      own: both,
      fresh: { backends: [one], retry: once },
    },
    routes: ['one', 'two', 'own', 'fresh'].map((pool) => ({
      id: pool,
      match: { hosts: [`${pool}.test`] },
      pool,
      cache: { enabled: true },
      response: exposing,
    })),
    shards: { count: 1, replicas: 1, regions: ['weur'] },
  };
}

const send = (host: string, what?: EdgeRequest) => requestEdge(product.url, `${host}.test`, what);
const origin = (index: number): RunningOrigin => {
  const found = product.origins[index];
  if (!found) throw new Error(`There is no origin ${index}`);
  return found;
};
const ofPlatform = (status: number, text = `error code: ${status}`) =>
  `${status}\nServer: cloudflare\nContent-Type: text/plain; charset=UTF-8\n\n${text}`;

it.each([
  [520, 502, 'origin-unreachable'],
  [521, 502, 'origin-unreachable'],
  [522, 504, 'origin-timeout'],
  [524, 504, 'origin-timeout'],
  [530, 502, 'origin-unreachable'],
])("Cloudflare's %i becomes %i %s", async (status, expectedStatus, code) => {
  origin(0).script({ answer: ofPlatform(status) });
  expect(await problemOf(send('one', { path: `/told/${status}` }))).toMatchObject({
    status: expectedStatus,
    code,
  });
});

it('an error from Cloudflare becomes a message with the cause and a remedy', async () => {
  origin(0).script({ answer: ofPlatform(403, 'error code: 1042') });
  const { status, body } = await send('one', { path: '/cause' });
  expect([status, JSON.parse(body.toString()).detail]).toEqual([
    502,
    expect.stringContaining('custom domain'),
  ]);
});

it('after an error from Cloudflare, another backend is tried, and a stored response is served if all fail', async () => {
  const kept = '200\nCache-Control: max-age=0, stale-if-error=600\nETag: "1"\n\nkept';
  origin(0).script({ answer: ofPlatform(521) });
  origin(1).script({ answer: kept });
  expect((await send('two', { path: '/page' })).body.toString()).toBe('kept');
  origin(1).reset();
  origin(1).script({ answer: ofPlatform(530, 'error code: 1016') });
  const stale = await waitUntil(async () => {
    const response = await send('two', { path: '/page' });
    return response.status === 200 ? response : null;
  });
  expect([stale.body.toString(), stale.headers['cache-status']]).toEqual([
    'kept',
    expect.stringMatching(/stale-if-error/),
  ]);
});

it('if Cloudflare refuses to fetch from an IP address, the request is repeated over a socket, and later ones use a socket at once', async (test) => {
  // A self-hosted edge expects no such refusal.
  const { url, stop } = await startProduct({
    world: 'cloudflare',
    config: configFor(product.origins, '127.0.0.1'),
  });
  test.onTestFinished(stop);
  origin(0).script({ times: 2, answer: ofPlatform(403, 'error code: 1003') });
  for (const path of ['/first', '/second']) {
    expect((await requestEdge(url, 'fresh.test', { method: 'PUT', path, body: 'all of it' })).status).toBe(
      200,
    );
  }
  const entries = origin(0).ledger.entries();
  const isOfSocket = ({ fields }: (typeof entries)[number]) =>
    fields.some(([name, value]) => name.toLowerCase() === 'connection' && value === 'close');
  expect(entries.map((entry) => [entry.target, entry.bodyBytes, isOfSocket(entry)])).toEqual([
    ['/first', 9, false],
    ['/.well-known/roundel-reachability', 0, false],
    ['/first', 9, true],
    ['/second', 9, true],
  ]);
});

it.each([
  [521, 'Server: nginx', 'down for today'],
  [529, 'X-Kind: own', 'too busy'],
  [403, 'Server: cloudflare\nContent-Type: text/plain', 'not for you'],
  [403, 'Server: cloudflare\nContent-Type: text/plain', 'error code: 1020'],
  [404, 'Server: cloudflare\nContent-Type: text/plain', 'x'.repeat(100_000)],
])("an origin's own %i (%s) is passed on unchanged, without a retry", async (status, field, text) => {
  origin(0).script({ answer: `${status}\n${field}\n\n${text}` });
  const response = await send('own', { path: '/own' });
  expect([response.status, response.body.toString()]).toEqual([status, text]);
  expect(origin(0).ledger.entries({ on: '* /own' })).toHaveLength(1);
  expect(origin(1).ledger.entries()).toEqual([]);
});
