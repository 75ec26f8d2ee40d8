// Responses above `maxObjectBytes` on a route with `maxSlicedBytes`: what clients get, and what the origin is asked.
import { once } from 'node:events';
import { readdirSync, readFileSync, rmSync, truncateSync, writeFileSync } from 'node:fs';
import { get as httpGet, type IncomingMessage } from 'node:http';
import { join } from 'node:path';
import { buffer } from 'node:stream/consumers';
import { afterAll, beforeAll, describe, expect, it, onTestFinished } from 'vitest';
import { SLICE_BYTES as SLICE } from '../../core/cache/storing/slices.ts';
import type { ConfigDocument } from '../../core/config/schema/schema.ts';
import { BUFFER_BYTES_MAX } from '../../core/memory-budget.ts';
import { type Deviation, type OriginFile, seededBytes, startFileOrigin } from '../support/file-origin.ts';
import { onMiniflare } from '../support/on-miniflare.ts';
import { type Product, startProduct } from '../support/product.ts';
import { waitUntil } from '../support/wait-until.ts';
import { type EdgeRequest, requestEdge } from './request-edge.ts';

const LARGE = 2 * SLICE + 1_000;
/** More than the buffers of a connection hold. */
const LARGEST = 4 * SLICE;
/** One slice. */
const SMALL = 5_000;
const HOST = 'sliced.test';
const BREAKABLE = 'test/support/failing-slices-worker.ts';

let product: Product;
let origin: Awaited<ReturnType<typeof startFileOrigin>>;

function configWith(maxSlicedBytes: number): ConfigDocument {
  const cache = { enabled: true, maxObjectBytes: 1_000, consistency: 'linearizable' } as const;
  const files = { backends: [{ id: 'a', url: origin.url }], outlier: { maxEjectedRatio: 0 } };
  return {
    pools: { files, impatient: { ...files, timeouts: { idleMs: 2_000 } } },
    routes: [
      { id: 'sliced', match: { hosts: [HOST] }, pool: 'files', cache: { ...cache, maxSlicedBytes } },
      { id: 'whole', match: { hosts: ['whole.test'] }, pool: 'files', cache },
      {
        id: 'impatient',
        match: { hosts: ['impatient.test'] },
        pool: 'impatient',
        cache: { ...cache, maxSlicedBytes },
      },
    ],
    shards: { count: 2, replicas: 1 },
  };
}

beforeAll(async () => {
  origin = await startFileOrigin();
  product = await startProduct({ edges: 2, entry: BREAKABLE, config: configWith(LARGEST) });
  const file = origin.add(100);
  for (const edge of [0, 1])
    await waitUntil(async () => (await get(file, {}, { edge })).cache.includes('hit'));
});
afterAll(async () => {
  await product?.stop();
  origin?.stop();
});

type Options = EdgeRequest & { readonly edge?: number; readonly host?: string };

async function get({ path }: OriginFile, headers = {}, { edge = 0, host = HOST, ...more }: Options = {}) {
  const response = await requestEdge(product.urls[edge] ?? '', host, { path, headers, ...more });
  return { ...response, cache: String(response.headers['cache-status']) };
}

/** Reads a range, or else all, and checks that it has the file's present bytes. Returns Cache-Status. */
async function read(
  file: OriginFile,
  range?: readonly [number, number],
  options: Options = {},
  headers = {},
) {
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

/** The last slice may be stored after it is sent, and a second reader waits for that. */
async function fill(file: OriginFile, range?: readonly [number, number]): Promise<void> {
  await read(file, range);
  await read(file, range);
  file.requests.length = 0;
}

const asked = ({ requests }: OriginFile) =>
  requests.map(({ headers, status }) => `${headers.range} ${status}`);
const slice = (index: number, length = LARGE) =>
  `bytes=${index * SLICE}-${Math.min((index + 1) * SLICE, length) - 1} 206`;
const onSlices = (deviation: Deviation) => (headers: object) =>
  'if-range' in headers ? deviation : undefined;

function change(file: OriginFile, etag: string): void {
  file.bytes = seededBytes(`${file.path} changed to ${etag}`, file.bytes.length);
  file.headers.etag = etag;
}

async function purge(json: object): Promise<void> {
  expect((await product.admin('/v1/purge', { method: 'POST', json })).status).toBe(200);
}

const eventsOf = async (type: string) =>
  ((await (await product.admin(`/v1/events?type=${type}`)).json()) as { events: { subject: string }[] })
    .events;

describe('a large file', () => {
  it('is fetched once, a slice at a time and only where clients read', async () => {
    const file = origin.add(LARGE);
    expect(await read(file, [SLICE + 5, SLICE + 9])).toBe('Roundel; fwd=uri-miss; fwd-status=206; stored');
    expect(asked(file)).toEqual([`bytes=${SLICE + 5}-${SLICE + 9} 206`, slice(1)]);
    expect(await read(file, [SLICE - 1, SLICE], { edge: 1 })).toBe('Roundel; fwd=partial');
    expect(await read(file)).toContain('; hit');
    expect(await read(file, [LARGE - 1, LARGE - 1])).toContain('; hit');
    expect(asked(file).slice(1)).toEqual([slice(1), slice(0), slice(2)]);
    await waitUntil(async () => {
      const text = await (await product.admin('/metrics')).text();
      return ['hit', 'miss'].every((result) =>
        new RegExp(`slices_total{result="${result}"} [1-9]`).test(text),
      );
    });
    const { cache } = await product.api.explain({ url: `http://${HOST}${file.path}` });
    expect(cache).toEqual({ decision: 'hit', reason: expect.stringContaining(`${LARGE} bytes in slices`) });
  });

  it('costs a crowd of range requests at two edges one head and one fetch of each slice', async () => {
    const file = origin.add(LARGE);
    await Promise.all(
      [...Array(6).keys()].map((n) => read(file, [SLICE - 9 + n, SLICE + n], { edge: n % 2 })),
    );
    expect(asked(file).slice(1)).toEqual([slice(0), slice(1)]);
  });

  it('answers HEAD, conditions and unsatisfiable ranges without a slice', async () => {
    const file = origin.add(LARGE);
    await fill(file, [LARGE - 1, LARGE - 1]);
    const head = await get(file, {}, { method: 'HEAD' });
    expect([head.status, head.headers['content-length']]).toEqual([200, String(LARGE)]);
    expect((await get(file, { 'if-none-match': '"1"' })).status).toBe(304);
    const beyond = await get(file, { range: `bytes=${LARGE}-` });
    expect([beyond.status, beyond.headers['content-range']]).toEqual([416, `bytes */${LARGE}`]);
    const suffix = await get(file, { range: 'bytes=-7', 'if-range': '"1"' });
    expect([suffix.status, suffix.body]).toEqual([206, file.bytes.subarray(-7)]);
    expect((await get(file, { 'cache-control': 'only-if-cached' })).status).toBe(504);
    expect(asked(file)).toEqual([]);
    await read(file, undefined, {}, { range: 'bytes=-7', 'if-range': '"0"' });
  });

  it.each<[string, number, ...[number, number][]]>([
    ['slices', SMALL, [0, 9]],
    ['one range with every byte', 500, [0, 499]],
    ['adjoining ranges', 500, [0, 199], [200, 499]],
  ])('announces ranges in a 200 that is made of %s', async (_, length, ...ranges) => {
    const file = origin.add(length, { 'accept-ranges': undefined });
    for (const range of ranges) await fill(file, range);
    const { status, headers } = await get(file);
    expect([status, headers['accept-ranges'], asked(file)]).toEqual([200, 'bytes', []]);
  });

  it('passes several ranges through', async () => {
    const file = origin.add(SMALL);
    await fill(file);
    expect((await get(file, { range: 'bytes=0-1,9-10' })).cache).toMatch(/fwd=bypass.*detail=range/);
    expect(asked(file)).toEqual(['bytes=0-1,9-10 200']);
  });

  it.each([
    ['not-sliceable', SMALL, { etag: undefined }],
    ['not-sliceable', SMALL, { etag: 'W/"1"' }],
    ['not-sliceable', SMALL, { 'accept-ranges': undefined }],
    ['too-large', LARGEST + 1, {}],
    ['private', SMALL, { 'cache-control': 'private, max-age=3600' }],
  ])('passes through as %s with %i bytes and %o', async (reason, length, headers) => {
    const file = origin.add(length, headers);
    for (const _ of [1, 2]) expect(await read(file)).toContain(`detail=${reason}`);
    const { notCached } = await product.api.explain({ url: `http://${HOST}${file.path}` });
    expect(notCached?.reasons).toMatchObject([{ reason, remedy: expect.stringMatching(/\S/) }]);
  });

  it('leaves no part in a shard on a route without slices', async () => {
    const file = origin.add(SMALL);
    for (const _ of [1, 2])
      expect(await read(file, [5, 9], { host: 'whole.test' })).toMatch(/uri-miss; fwd-status=206; detail/);
  });

  it('is a miss once the route does not slice', async () => {
    const file = origin.add(SMALL);
    await fill(file);
    await product.configure(configWith(0));
    expect(await read(file).finally(() => product.configure(configWith(LARGEST)))).toContain(
      'detail=too-large',
    );
    expect(await read(file)).toContain('; hit');
  });
});

describe('a purge', () => {
  it.each<[string, (path: string) => Promise<unknown>]>([
    ['URL', (path) => purge({ urls: [`http://${HOST}${path}`] })],
    ['tag', () => purge({ tags: ['films'] })],
    ['prefix', (path) => purge({ prefixes: [`http://${HOST}${path.replace('film', '')}`] })],
    ['everything', () => purge({ all: true })],
    ['a write', (path) => requestEdge(product.url, HOST, { method: 'DELETE', path })],
  ])('by %s reaches the slices, although the ETag stays the same', async (_, run) => {
    const file = origin.add(SMALL, { 'roundel-cache-tag': 'films' });
    await fill(file);
    change(file, '"1"');
    await run(file.path);
    await read(file, [7, 99], { edge: 1 });
    expect(await read(file)).toContain('; hit');
  });

  it('refuses a head whose fetch began before it', async () => {
    const file = origin.add(SMALL);
    file.deviate = async () => {
      file.deviate = undefined;
      await purge({ urls: [`http://${HOST}${file.path}`] });
      return undefined;
    };
    await read(file, [0, 9]);
    change(file, '"1"');
    expect(await read(file)).toContain('uri-miss');
  });

  it.each([undefined, [3, 9] as const])('that is soft costs one 304, with the range %j', async (range) => {
    const file = origin.add(SMALL);
    await fill(file);
    await purge({ urls: [`http://${HOST}${file.path}`], soft: true });
    expect(await read(file, range)).toContain('fwd-status=304');
    expect(await read(file)).toContain('; hit');
    expect(file.requests.map(({ status }) => status)).toEqual([304]);
  });
});

describe('a stale head', () => {
  it('is refreshed in the background, and keeps its slices', async () => {
    const file = origin.add(SMALL, {
      'cache-control': 'max-age=600, stale-while-revalidate=3600',
      age: '700',
    });
    await read(file);
    file.headers.age = undefined;
    await waitUntil(async () => /ttl=\d/.test(await read(file)));
    expect(asked(file)).toEqual(['undefined 200', slice(0, SMALL), 'undefined 304']);
  });

  it('serves its stored slices while the origin fails', async () => {
    const file = origin.add(SMALL);
    await fill(file);
    await purge({ urls: [`http://${HOST}${file.path}`], soft: true });
    file.deviate = () => ({ status: 503 });
    expect(await read(file, [1, 2])).toContain('stale-if-error');
  });
});

describe('a file that changes at the origin', () => {
  it('makes a request start over before its headers are sent', async () => {
    const file = origin.add(LARGE);
    await fill(file, [0, 9]);
    change(file, '"2"');
    expect(await read(file, [LARGE - 9, LARGE - 1])).toContain('stored');
    await read(file, [0, 9], { edge: 1 });
  });

  it.each<Deviation>([{}, { ignoresIfRange: true }])(
    'aborts the download in progress, and no other: %o',
    async (deviation) => {
      const file = origin.add(LARGE);
      file.deviate = () => deviation;
      await fill(file, [0, 9]);
      change(file, '"2"');
      await expect(get(file)).rejects.toThrow();
      await read(file);
    },
  );

  it('keeps its new version when an older download notices the change late', async () => {
    const file = origin.add(LARGE);
    await fill(file, [0, 9]);
    file.deviate = async () => {
      file.deviate = undefined;
      change(file, '"2"');
      await purge({ urls: [`http://${HOST}${file.path}`] });
      await fill(file, [0, 9]);
      return undefined;
    };
    await expect(get(file)).rejects.toThrow();
    for (const edge of [0, 1]) expect(await read(file, [0, 9], { edge })).toContain('; hit');
  });

  it.each([404, 403])('is gone for everybody once a slice gets %i', async (status) => {
    const file = origin.add(LARGE);
    await fill(file, [0, 9]);
    file.deviate = () => ({ status, headers: { 'cache-control': 'no-store' } });
    expect((await get(file, { range: `bytes=${SLICE}-` })).status).toBe(status);
    expect((await get(file, { range: 'bytes=0-9' }, { edge: 1 })).status).toBe(status);
  });

  it.each<[string, Deviation]>([
    ['another ETag', { headers: { etag: '"other"' } }],
    ['no range', { ignoresRange: true }],
  ])('passes through if its slices keep coming with %s', async (_, deviation) => {
    const file = origin.add(SMALL);
    file.deviate = onSlices(deviation);
    expect(await read(file)).toContain('unstable-etag');
    file.requests.length = 0;
    expect(await read(file)).toContain('unstable-etag');
    expect(asked(file)).toEqual(['undefined 200']);
    await waitUntil(async () => JSON.stringify(await eventsOf('slicing-paused')).includes(file.path));
  });
});

describe('a failing origin', () => {
  it.each<Deviation>([{ status: 500 }, { isCut: true }])(
    'with %o costs no stored slice',
    async (deviation) => {
      const file = origin.add(LARGE);
      await fill(file, [0, 9]);
      file.deviate = onSlices(deviation);
      await expect(get(file)).rejects.toThrow();
      expect(await read(file, [SLICE, SLICE + 9])).toContain('detail=slice-failed');
      file.deviate = undefined;
      file.requests.length = 0;
      await read(file);
      expect(asked(file)).toEqual([slice(1), slice(2)]);
    },
  );

  it.each<[string, Deviation]>([
    ['stops halfway', { isSilent: true }],
    ['is too long', { prefix: Buffer.from('junk') }],
  ])('whose slice %s has it neither sent nor stored', async (_, deviation) => {
    const file = origin.add(SMALL);
    file.deviate = onSlices(deviation);
    expect(await read(file, undefined, { host: 'impatient.test' })).toContain('detail=slice-failed');
    file.deviate = undefined;
    expect(await read(file, undefined, { host: 'impatient.test' })).toBe('Roundel; fwd=partial');
  });

  it('leaves a slice that has failed to one of the next requests, while the first goes on', async () => {
    const file = origin.add(LARGE);
    await fill(file, [0, 9]);
    const last = [LARGE - 1, LARGE - 1] as const;
    file.deviate = async (headers) => {
      if ('if-range' in headers) return { status: 500 };
      file.deviate = undefined;
      await Promise.all([0, 1, 0, 1].map((edge) => read(file, last, { edge })));
      return undefined;
    };
    expect(await read(file, last)).toContain('detail=slice-failed');
    expect(asked(file).slice(1, -1)).toEqual([slice(2)]);
  });
});

describe('personal requests and responses', () => {
  it('do not cost other viewers the file if the origin refuses one of them', async () => {
    const file = origin.add(LARGE);
    const signed = { cookie: 'signature=valid' };
    file.deviate = ({ cookie }) =>
      cookie === signed.cookie ? undefined : { status: 403, headers: { 'cache-control': undefined } };
    await read(file, [0, 9], {}, signed);
    for (const refused of [{}, { cookie: 'signature=expired' }]) {
      expect((await get(file, { ...refused, range: `bytes=${SLICE}-` })).status).toBe(403);
      expect(await read(file, [0, 9], {}, signed)).toContain('; hit');
    }
  });

  it("keep one user's bytes out of a shared file, although the ETag is the same", async () => {
    const file = origin.add(LARGE);
    const [shared, personal] = [file.bytes, seededBytes('personal', LARGE)];
    file.deviate = ({ cookie }) => {
      file.bytes = cookie === 'user=b' ? personal : shared;
      return cookie === 'user=b' ? { headers: { 'cache-control': 'public, max-age=0' } } : undefined;
    };
    await read(file, [0, 9], {}, { cookie: 'user=a' });
    const range = `bytes=${LARGE - 9}-`;
    const own = await get(file, { range, cookie: 'user=b' });
    expect((await get(file, { range })).body).toEqual(shared.subarray(-9));
    expect([own.body, own.headers['cache-control']]).toEqual([personal.subarray(-9), 'public, max-age=0']);
  });

  it("fetch the slices of an anonymous head without the client's cookies", async () => {
    const file = origin.add(LARGE);
    await fill(file, [0, 9]);
    await read(file, [LARGE - 1, LARGE - 1], {}, { cookie: 'session=a', 'x-other': 'kept' });
    expect(file.requests.map(({ headers }) => [headers.cookie, headers['x-other']])).toEqual([
      [undefined, 'kept'],
    ]);
  });

  it('give a cookie only to the client for which it was set', async () => {
    const file = origin.add(SMALL, { 'set-cookie': 'visit=1' });
    expect((await get(file)).headers['set-cookie']).toEqual(['visit=1']);
    const { cache, headers } = await get(file);
    expect([cache, headers['set-cookie']]).toEqual([expect.stringContaining('; hit'), undefined]);
  });

  it('store no slice for a client that forbids it', async () => {
    const file = origin.add(LARGE);
    await fill(file, [0, 9]);
    await read(file, [LARGE - 1, LARGE - 1], {}, { 'cache-control': 'no-store' });
    for (const _ of [1, 2]) await read(file, [LARGE - 1, LARGE - 1]);
    expect(asked(file)).toEqual([slice(2), slice(2)]);
  });
});

describe('the store', () => {
  it.each<[string, (path: string) => void]>([
    ['lost', (path) => rmSync(path)],
    ['short', (path) => truncateSync(path, 100)],
    ['corrupt', (path) => writeFileSync(path, readFileSync(path).fill(0, 10, 99))],
  ])('may have a %s slice, which is a miss', async (_, damage) => {
    const folder = join(product.stateDir, 'slices');
    const before = new Set(readdirSync(folder));
    const file = origin.add(SMALL);
    await fill(file);
    const generation = readdirSync(folder).find((name) => !before.has(name));
    damage(join(folder, `${generation}/0`));
    expect(await read(file)).toBe('Roundel; fwd=partial');
    expect(await read(file)).toContain('; hit');
    expect(asked(file)).toEqual([slice(0, SMALL)]);
  });

  it('may be full: the rest comes in one request, and the status says so', async () => {
    const file = origin.add(LARGE);
    await read(file, undefined, {}, { 'x-test-slices': 'full' });
    expect(asked(file)).toEqual(['undefined 200', slice(0), `bytes=${SLICE}-${LARGE - 1} 206`]);
    await waitUntil(async () => JSON.stringify(await product.api.status()).includes('store for slices'));
    expect((await eventsOf('cache-bypassed')).map(({ subject }) => subject)).toContain('slice-store');
  });

  it('may be down: the range comes from the origin, and only in the version of the head', async () => {
    const file = origin.add(LARGE);
    const down = { 'x-test-slices': 'down' };
    await fill(file, [0, 9]);
    expect(await read(file, [5, SLICE + 5], {}, down)).toBe('Roundel; fwd=bypass; detail=slices-unavailable');
    expect(asked(file)).toEqual([`bytes=5-${SLICE + 5} 206`]);
    change(file, '"2"');
    expect((await get(file, down)).headers.etag).toBe('"2"');
  });
});

describe('the memory budget', () => {
  it('serves more paused clients from slices than it can hold slices', async () => {
    const file = origin.add(LARGEST);
    await fill(file);
    const paused: IncomingMessage[] = [];
    while (paused.length * SLICE <= BUFFER_BYTES_MAX) {
      const request = httpGet(product.url + file.path, { headers: { host: HOST }, agent: false });
      paused.push((await once(request, 'response'))[0]);
    }
    for (const response of paused) expect((await buffer(response)).equals(file.bytes)).toBe(true);
    expect(asked(file)).toEqual([]);
  });

  it('passes a download through if it has no room', async () => {
    const file = origin.add(SMALL);
    await fill(file);
    expect(await read(file, undefined, {}, { 'x-test-slices': 'no-memory' })).toContain('detail=no-memory');
    expect(await read(file)).toContain('; hit');
  });
});

it('has a limit on subrequests only on Cloudflare', async () => {
  const file = origin.add(LARGE);
  await fill(file);
  await read(file, undefined, {}, { 'x-test-slices': 'few-subrequests' });
  const isLimited = process.env.ROUNDEL_TEST_WORLD === 'cloudflare';
  expect(asked(file)).toEqual(isLimited ? [`bytes=${SLICE}-${LARGE - 1} 206`] : []);
});

describe('on Miniflare', () => {
  async function start(entry: string, buckets: string[]) {
    const variables = { ROUNDEL_ADMIN_TOKEN: 'token' };
    const edge = await onMiniflare({ entry, config: 'wrangler.toml', variables, buckets });
    onTestFinished(edge.stop);
    const admin = (path: string, init?: RequestInit) =>
      fetch(`${edge.url}/_roundel/v1/${path}`, { ...init, headers: { authorization: 'Bearer token' } });
    const { routes, ...config } = configWith(LARGEST);
    const body = JSON.stringify({ ...config, routes: [{ ...routes?.[0], match: {} }] });
    return { url: edge.url, admin, put: await admin('config', { method: 'PUT', body }) };
  }

  it('a download that has used up its subrequests gets the rest in one request', async () => {
    const { url, admin } = await start(BREAKABLE, ['ROUNDEL_SLICES']);
    const file = origin.add(LARGE);
    const download = (headers = {}) => requestEdge(url, HOST, { path: file.path, headers });
    await waitUntil(async () => String((await download()).headers['cache-status']).includes('; hit'));
    file.requests.length = 0;
    expect((await download({ 'x-test-slices': 'few-subrequests' })).body.equals(file.bytes)).toBe(true);
    expect(asked(file)).toEqual([`bytes=${SLICE}-${LARGE - 1} 206`]);
    expect(file.requests[0]?.headers['if-range']).toBe('"1"');
    await waitUntil(async () => (await (await admin('status')).text()).includes('subrequest-budget'));
  });

  it.each([
    ['slices are kept in the bucket', ['ROUNDEL_SLICES'], '; hit', 3],
    ['a large file passes through without a bucket, with a warning', [], 'detail=slices-unavailable', 0],
  ])('%s', async (_, buckets, status, slices) => {
    const { url, put } = await start('worker/index.ts', buckets);
    expect([put.ok, (await put.text()).includes('ROUNDEL_SLICES')]).toEqual([true, slices === 0]);
    const file = origin.add(LARGE);
    const download = () => requestEdge(url, HOST, { path: file.path });
    await waitUntil(async () => String((await download()).headers['cache-status']).includes(status));
    expect((await download()).body.equals(file.bytes)).toBe(true);
    expect(file.requests.filter((one) => one.status === 206)).toHaveLength(slices);
  });
});
