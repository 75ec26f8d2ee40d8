// The fixture of the end-to-end cache tests: two edges in front of two mock origins, with a route for each cache
// policy.

import { afterAll, beforeAll, beforeEach } from 'vitest';
import type { ConfigDocument } from '../../../core/config/schema/schema.ts';
import type { RunningOrigin } from '../../../origin-mock/start-origin.ts';
import { type EdgeRequest, requestEdge } from '../clients/request-edge.ts';
import { TRACED_ENTRY } from '../product/bundles.ts';
import { type Product, startProduct } from '../product/product.ts';
import { waitUntil } from '../wait-until.ts';

/** Starts the product before the tests of the calling file, and stops it after them. */
export function cachedSite(env: Readonly<Record<string, string>> = {}) {
  let product: Product;
  let paths = 0;

  beforeAll(async () => {
    product = await startProduct({
      mocks: 2,
      edges: 2,
      config: configFor,
      env,
      entry: TRACED_ENTRY,
      network: { normalizesUrls: false },
    });
    // Warm up the shard: on a busy machine, its first replies may time out.
    const path = '/first';
    product.origins[0]?.script({ on: path, answer: '200\nCache-Control: max-age=600\n\nfirst' });
    for (const url of product.urls) {
      await waitUntil(async () => {
        const { headers } = await requestEdge(url, 'linearizable.test', { path });
        return String(headers['cache-status']).includes('; hit');
      });
    }
  });
  afterAll(() => product?.stop());
  beforeEach(() => {
    for (const origin of product.origins) origin.reset();
  });

  function origin(): RunningOrigin {
    const [first] = product.origins;
    if (!first) throw new Error('There is no origin');
    return first;
  }

  return {
    get product() {
      return product;
    },
    request: (host: string, what?: EdgeRequest, edge = 0) =>
      requestEdge(product.urls[edge] ?? '', host, what),
    /** Like `request`, but also waits for the work that follows the response, such as storing it. */
    async requestSettled(host: string, what: EdgeRequest & { readonly path: string }, edge = 0) {
      const response = await requestEdge(product.urls[edge] ?? '', host, what);
      await product.settled(what.path.split('?')[0]);
      return response;
    },
    origin,
    fetches: (on = '*') => origin().ledger.requestLines({ on }).length,
    /**
     * Counts the requests for a path that reach the origin while it holds all responses, that is, those that are not
     * coalesced.
     */
    async countConcurrentFetches(path: string, send: () => readonly Promise<unknown>[]): Promise<number> {
      const release = origin().hold({ on: path });
      const responses = send();
      const held = () =>
        origin()
          .ledger.entries({ on: path })
          .filter(({ outcome }) => outcome === 'pending').length;
      // A coalesced request also goes to the origin once the first fetch times out, after 30 s.
      await waitUntil(() => held() === responses.length, { timeoutMs: 25_000 }).catch(() => {});
      const concurrent = held();
      release();
      await Promise.all(responses);
      return concurrent;
    },
    /** A path that no other test uses. */
    newPath: (name: string) => `/${name}/${++paths}`,
  };
}

function configFor(origins: readonly RunningOrigin[]): ConfigDocument {
  const backends = origins.map(({ url }, i) => ({ id: 'ab'[i] ?? '', url }));
  // Some tests make the cache ask the origin with a reload.
  const cached = { enabled: true, maxObjectBytes: 600_000, requestDirectives: true };
  return {
    pools: {
      web: { backends: backends.slice(0, 1) },
      both: { backends },
      impatient: { backends: backends.slice(0, 1), timeouts: { idleMs: 4_000 } },
      patient: { backends: backends.slice(0, 1), timeouts: { attemptMs: 600_000, idleMs: 600_000 } },
      once: { backends: backends.slice(0, 1), retry: { attemptsMax: 1 } },
    },
    routes: [
      { id: 'plain', match: { hosts: ['plain.test'] }, pool: 'web' },
      { id: 'counted', match: { hosts: ['counted.test'] }, pool: 'web' },
      {
        id: 'cached',
        match: { hosts: ['cached.test'] },
        pool: 'web',
        cache: cached,
        response: { exposeBackend: true },
      },
      {
        id: 'keyed',
        match: { hosts: ['keyed.test'] },
        pool: 'web',
        cache: {
          ...cached,
          maxObjectBytes: 4_000_000,
          exposeKey: true,
          key: { query: { exclude: ['utm'] }, headers: ['X-Currency'] },
        },
      },
      ...(['linearizable', 'session'] as const).map((consistency) => ({
        id: consistency,
        match: { hosts: [`${consistency}.test`] },
        pool: 'web',
        cache: { ...cached, consistency },
      })),
      {
        id: 'second',
        match: { hosts: ['second.test'] },
        pool: 'web',
        cache: { ...cached, storeOnSecondRequest: true },
      },
      { id: 'once', match: { hosts: ['once.test'] }, pool: 'once', cache: cached },
      { id: 'impatient', match: { hosts: ['impatient.test'] }, pool: 'impatient', cache: cached },
      { id: 'patient', match: { hosts: ['patient.test'] }, pool: 'patient', cache: cached },
      { id: 'changes', match: { hosts: ['split.test'], methods: ['POST'] }, pool: 'web' },
      { id: 'reads', match: { hosts: ['split.test'] }, pool: 'web', cache: cached },
    ],
    shards: { count: 2, replicas: 3 },
  };
}
