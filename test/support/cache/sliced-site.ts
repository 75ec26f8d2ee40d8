// A product with two edges and a route with slices, for the tests of large files, and the requests that they send.
import { once } from 'node:events';
import { get as httpGet, type IncomingMessage } from 'node:http';
import { afterAll, afterEach, beforeAll, expect } from 'vitest';
import { SLICE_BYTES as SLICE } from '../../../core/cache/storing/slices.ts';
import type { ConfigDocument } from '../../../core/config/schema/schema.ts';
import { type EdgeRequest, requestEdge } from '../clients/request-edge.ts';
import { type OriginFile, startFileOrigin } from '../origins/file-origin.ts';
import { NEVER_OVERDUE, type Product, startProduct } from '../product/product.ts';
import { LONG_TIMEOUTS, waitUntil } from '../wait-until.ts';

export const LARGE = 2 * SLICE + 1_000;
/** More than the buffers of a connection hold. */
export const LARGEST = 8 * SLICE;
/** One slice. */
export const SMALL = 5_000;
export const HOST = 'sliced.test';
export const BREAKABLE = 'test/support/workers/failing-slices-worker.ts';

export let product: Product;
export let origin: Awaited<ReturnType<typeof startFileOrigin>>;

export function configWith(maxSlicedBytes: number, draining = ''): ConfigDocument {
  const cache = { enabled: true, maxObjectBytes: 1_000, consistency: 'linearizable' } as const;
  const files = { backends: [{ id: 'a', url: origin.url }], outlier: { maxEjectedRatio: 0 } };
  const backends = ['a', 'b'].map(
    (id) => ({ id, url: `${origin.url}/${id}`, state: id === draining ? 'draining' : 'active' }) as const,
  );
  const route = (id: string, pool: string) => ({
    id,
    match: { hosts: [`${id}.test`] },
    pool,
    cache: { ...cache, maxSlicedBytes, requestDirectives: true },
  });
  return {
    pools: {
      files,
      impatient: { ...files, timeouts: { idleMs: 2_000 } },
      limited: { backends: [{ id: 'a', url: origin.url, maxInFlight: 1 }], timeouts: LONG_TIMEOUTS },
      two: { backends, strategy: { type: 'round-robin' } },
    },
    routes: [
      route('sliced', 'files'),
      route('impatient', 'impatient'),
      route('limited', 'limited'),
      route('two', 'two'),
      { ...route('whole', 'files'), cache },
      { ...route('uncached', 'files'), cache: {} },
    ],
    shards: { count: 2, replicas: 1 },
  };
}

export function useSlicedSite(): void {
  beforeAll(async () => {
    origin = await startFileOrigin();
    product = await startProduct({
      env: NEVER_OVERDUE,
      edges: 2,
      entry: BREAKABLE,
      config: configWith(LARGEST),
    });
    const file = origin.add(100);
    for (const edge of [0, 1])
      await waitUntil(async () => (await get(file, {}, { edge })).cache.includes('hit'));
  });
  afterEach(async () => {
    for (const url of product.urls) await control('reset', url);
  });
  afterAll(async () => {
    await product?.stop();
    origin?.stop();
  });
}

/** Sets the state of an edge that runs `BREAKABLE`, and returns its counts. */
export async function control(state = '', url = product.url) {
  const response = await fetch(`${url}/__test/slices`, { headers: { 'x-test-slices': state } });
  return (await response.json()) as Record<'reads' | 'lockWaits' | 'reservedBytes' | 'limit', number>;
}

type Options = EdgeRequest & { readonly edge?: number; readonly host?: string };
type Range = readonly [number, number];

export async function get(
  { path }: OriginFile,
  headers = {},
  { edge = 0, host = HOST, ...more }: Options = {},
) {
  const response = await requestEdge(product.urls[edge] ?? '', host, { path, headers, ...more });
  return { ...response, cache: String(response.headers['cache-status']) };
}

/** Reads a range, or else all, and checks that it has the file's present bytes. Returns Cache-Status. */
export async function read(file: OriginFile, range?: Range, options: Options = {}, headers = {}) {
  const [first, last] = range ?? [0, file.bytes.length - 1];
  const response = await get(
    file,
    { ...headers, ...(range && { range: `bytes=${first}-${last}` }) },
    options,
  );
  expect([response.status, response.headers['content-range']]).toEqual(
    range ? [206, `bytes ${first}-${last}/${file.bytes.length}`] : [200, undefined],
  );
  expect(response.body.equals(file.bytes.subarray(first, last + 1))).toBe(true);
  return response.cache;
}

/** Resolves with the headers. The body is left unread. */
export async function begin({ path }: OriginFile, headers = {}, edge = 0): Promise<IncomingMessage> {
  const request = httpGet(product.urls[edge] + path, { headers: { host: HOST, ...headers }, agent: false });
  return (await once(request, 'response'))[0];
}

/** Waits until the second edge, which cannot read the buffers of the first, finds the range in the store. */
export async function untilStored(file: OriginFile, range?: Range, options: Options = {}): Promise<void> {
  const onlyIfCached = { 'cache-control': 'only-if-cached' };
  const isStored = () => read(file, range, { ...options, edge: 1 }, onlyIfCached).catch(() => false);
  await waitUntil(isStored, { what: 'the slices in the store' });
}

export async function fill(file: OriginFile, range?: Range, options: Options = {}): Promise<void> {
  await read(file, range, options);
  await untilStored(file, range, options);
  file.requests.length = 0;
}

export const asked = ({ requests }: OriginFile) =>
  requests.map(({ headers, status }) => `${headers.range} ${status}`);
export const bytes = (first: number, end: number) => `bytes=${first}-${end - 1} 206`;
export const slice = (index: number, length = LARGE) =>
  bytes(index * SLICE, Math.min((index + 1) * SLICE, length));
