// Slices are cut from streams: how many requests a download costs the origin, and what its bytes wait for.
import { once } from 'node:events';
import { buffer } from 'node:stream/consumers';
import { describe, expect, it, onTestFinished } from 'vitest';
import { SLICE_BYTES as SLICE } from '../../../core/cache/storing/slices.ts';
import { BUFFER_BYTES_MAX } from '../../../core/support/limits/memory-budget.ts';
import {
  asked,
  begin,
  bytes,
  configWith,
  control,
  fill,
  get,
  LARGE,
  LARGEST,
  origin,
  product,
  read,
  SMALL,
  slice,
  untilStored,
  useSlicedSite,
} from '../../support/cache/sliced-site.ts';
import type { Deviation, OriginFile } from '../../support/origins/file-origin.ts';
import { defaultWorld } from '../../support/product/product.ts';
import { waitUntil } from '../../support/wait-until.ts';

useSlicedSite();

/** The origin sends only so many bytes of the responses that `applies` selects, until the result is called. */
function hold(file: OriginFile, after: number, applies = (_range?: string) => true): () => void {
  const { promise, resolve } = Promise.withResolvers<void>();
  file.deviate = ({ range }) => (applies(range) ? { holds: { after, until: promise } } : undefined);
  onTestFinished(() => resolve());
  return resolve;
}

const within = (index: number) => [index * SLICE + 5, index * SLICE + 9] as const;
const isWhole = async (file: OriginFile, body: Promise<Buffer>) => (await body).equals(file.bytes);

describe('the origin', () => {
  it.each([undefined, 'bytes=0-'])(
    'gets one request for a first download with the range %s',
    async (range) => {
      const file = origin.add(LARGEST);
      expect((await get(file, range ? { range } : {})).body.equals(file.bytes)).toBe(true);
      await untilStored(file);
      expect(asked(file)).toEqual([`${range} ${range ? 206 : 200}`]);
    },
  );

  it('gets one request for each run of missing slices', async () => {
    const file = origin.add(LARGEST);
    for (const index of [0, 3, 4, 6]) await fill(file, within(index));
    await read(file);
    await untilStored(file);
    expect(asked(file)).toEqual([bytes(SLICE, 3 * SLICE), slice(5, LARGEST), slice(7, LARGEST)]);
  });

  it("sends a seek from the client's offset, and no byte twice", async () => {
    const file = origin.add(LARGE);
    await fill(file, within(0));
    await read(file, [SLICE + 1_000, 2 * SLICE + 9]);
    await untilStored(file);
    expect(asked(file)).toEqual([bytes(SLICE + 1_000, LARGE), bytes(SLICE, SLICE + 1_000)]);
  });

  it('may refuse every request after the first, as for a link that expires', async () => {
    const file = origin.add(LARGEST);
    file.deviate = () => (file.requests.length > 0 ? { status: 403 } : undefined);
    await read(file);
    await untilStored(file);
  });

  it.each<[string, Deviation]>([
    ['the whole file', { ignoresRange: true }],
    ['the range, but status 200', { rangeStatus: 200 }],
    ['only the start of the range', { rangeBytesMax: SLICE }],
    ['no Content-Length', { prefix: Buffer.of() }],
  ])('may respond to a range with %s', async (_, deviation) => {
    const file = origin.add(LARGE);
    await fill(file, within(0));
    file.deviate = () => deviation;
    await read(file);
    await untilStored(file);
    expect(file.requests).toHaveLength(deviation.rangeBytesMax ? 2 : 1);
  });

  it('may limit ranges to a part of a slice, and still sends each byte once', async () => {
    const file = origin.add(LARGE);
    const limit = SLICE / 4;
    file.deviate = () => ({ rangeBytesMax: limit });
    await read(file, [0, LARGE - 1]);
    await untilStored(file);
    expect(file.requests).toHaveLength(Math.ceil(LARGE / limit));
  });

  it('is not asked to complete a slice in tiny ranges', async () => {
    const file = origin.add(LARGE);
    file.deviate = () => ({ rangeBytesMax: 1_000 });
    await read(file, [0, 9]);
    await waitUntil(async () => (await control()).reservedBytes === 0);
    expect(asked(file)).toEqual([bytes(0, 10), bytes(10, SLICE)]);
  });

  it('may forbid storing the bytes that complete a slice', async () => {
    const file = origin.add(SMALL);
    file.deviate = ({ range }) => (range?.startsWith('bytes=10-') ? { headers: { vary: '*' } } : undefined);
    await read(file, [0, 9]);
    await waitUntil(async () => (await control()).reservedBytes === 0);
    expect(await read(file, [20, 29])).toBe('Roundel; fwd=partial');
  });

  it('may close a response that a paused client holds up', async () => {
    const file = origin.add(LARGEST);
    file.deviate = ({ range }) => ({ isCut: range === undefined });
    await read(file);
    expect(asked(file).slice(1)).toEqual([
      expect.stringMatching(`-${LARGEST - 1} 206`),
      ...asked(file).slice(2, 3),
    ]);
    await untilStored(file);
  });

  it('is the backend that gave the head, unless that is draining', async () => {
    const file = origin.add(LARGEST);
    const two = { host: 'two.test' };
    const backends = () => [...new Set(file.requests.map(({ backend }) => backend))];
    await read(file, within(0), two);
    for (const index of [2, 4]) await read(file, within(index), { ...two, edge: 1 });
    await untilStored(file, within(0), two);
    await product.admin('/v1/purge', { method: 'POST', json: { all: true, soft: true } });
    for (const index of [1, 3]) await read(file, within(index), two);
    const [first = ''] = backends();
    expect([backends(), asked(file).filter((one) => one.endsWith('304')).length]).toEqual([[first], 1]);

    await product.configure(configWith(LARGEST, first));
    await read(file, within(6), two).finally(() => product.configure(configWith(LARGEST)));
    expect(backends()).toHaveLength(2);
  });
});

describe('bytes', () => {
  it('of a first download flow before their slice is complete, to all its viewers', async () => {
    const file = origin.add(LARGE);
    const release = hold(file, 1_000);
    const first = await begin(file);
    const second = await begin(file);
    expect(await read(file, [5, 999])).toContain('collapsed');
    release();
    expect(await Promise.all([first, second].map((one) => isWhole(file, buffer(one))))).toEqual([true, true]);
    expect(asked(file)[0]).toBe('undefined 200');
    expect(asked(file).filter((one) => /=\d{1,6}-/.test(one))).toEqual([]);
  });

  it('of a range wait neither for the start of their slice nor for its end', async () => {
    const file = origin.add(LARGE);
    const release = hold(file, 10);
    await read(file, [0, 1]);
    await read(file, [SLICE + 2_000_000, SLICE + 2_000_009]);
    release();
    await untilStored(file, [0, 2 * SLICE - 1]);
  });

  it('far ahead of a slow fill come from the origin', async () => {
    const file = origin.add(LARGE);
    hold(file, 1_000, (range) => range === undefined);
    const download = await begin(file);
    expect(await read(file, [SLICE - 10, SLICE - 1])).toBe('Roundel; fwd=partial');
    expect(await read(file, [5, 9], { edge: 1 })).toBe('Roundel; fwd=partial');
    download.destroy();
  });

  it('that another edge is fetching are awaited', async () => {
    const file = origin.add(SMALL);
    const other = product.urls[1];
    const release = hold(file, 1_000);
    await control('patient', other);
    const download = await begin(file);
    // This edge's lock reaches the shard before a lookup that it sends afterwards.
    await waitUntil(async () => (await get(file, {}, { method: 'HEAD' })).cache.includes('hit'));
    const reading = read(file, undefined, { edge: 1 });
    await waitUntil(async () => (await control('', other)).lockWaits > 0);
    release();
    await Promise.all([reading, buffer(download)]);
    expect(asked(file)).toEqual(['undefined 200']);
  });
});

describe('a viewer who', () => {
  it('leaves costs at most the slices that it has begun, and those are stored', async () => {
    const file = origin.add(LARGEST);
    const release = hold(file, 1_000);
    const download = await begin(file);
    download.destroy();
    await once(download, 'close').catch(() => {});
    release();
    await untilStored(file, within(0));
    await waitUntil(async () => (await control()).reservedBytes === 0);
    expect(await read(file, within(7))).toBe('Roundel; fwd=partial');
  });

  it("needs only the start of a response frees its place under the backend's concurrency limit", async () => {
    const [file, other] = [origin.add(LARGE), origin.add(100, { 'cache-control': 'no-store' })];
    const limited = { host: 'limited.test' };
    const { promise, resolve } = Promise.withResolvers<void>();
    file.deviate = () => ({ ignoresRange: true, holds: { after: 1_000, until: promise } });
    await read(file, [0, 9], limited);
    expect((await get(other, {}, limited)).status).toBe(503);
    resolve();
    await waitUntil(async () => (await get(other, {}, limited)).status === 200);
  });

  it('gets bytes that are not stored holds no memory for them', async () => {
    const file = origin.add(LARGE);
    await fill(file, within(0));
    const release = hold(file, 1_000);
    const download = await begin(file, { range: `bytes=${SLICE}-`, 'cache-control': 'no-store' });
    await waitUntil(async () => (await control()).reservedBytes === 0);
    release();
    expect((await buffer(download)).equals(file.bytes.subarray(SLICE))).toBe(true);
  });

  it.each([
    ['leaves the rest to the store', ''],
    ['keeps its response if the link may expire', '?expires=1'],
  ])('pauses holds up no other, and %s', async (_, query) => {
    const file = origin.add(LARGEST, { 'cache-control': 'public, max-age=3600' }, query);
    const paused = await begin(file);
    await read(file, [0, 7 * SLICE - 1]);
    await untilStored(file, [0, 7 * SLICE - 1]);
    file.requests.length = 0;
    expect(await isWhole(file, buffer(paused))).toBe(true);
    // The emulation adds a connection, whose buffers can grow until the edge sees no pause.
    const wasBuffered = defaultWorld === 'cloudflare' && file.requests.length === 0;
    expect(asked(file)).toEqual(query || wasBuffered ? [] : [slice(7, LARGEST)]);
  });

  it('reads a stored file holds no slice in memory, and reads each once', async () => {
    const file = origin.add(LARGEST);
    await fill(file);
    await waitUntil(async () => (await control()).reservedBytes === 0);
    const viewers = Math.ceil(BUFFER_BYTES_MAX / SLICE);
    const paused = await Promise.all(
      Array.from({ length: viewers }, () => begin(file, { 'x-test-slices': 'counted' })),
    );
    expect((await control()).reservedBytes).toBeLessThanOrEqual((viewers * SLICE) / 8);
    await control('no-memory');
    for (const response of paused) expect(await isWhole(file, buffer(response))).toBe(true);
    expect([asked(file), (await control()).reads]).toEqual([[], (viewers * LARGEST) / SLICE]);
  });
});

describe('without memory', () => {
  it('a download is stored as it passes, and a short range is not widened', async () => {
    const file = origin.add(LARGEST);
    await fill(file, within(0));
    await control('no-memory');
    expect(await read(file, within(1))).toContain('detail=no-memory');
    await read(file);
    await untilStored(file);
    expect(asked(file)).toEqual([bytes(SLICE + 5, SLICE + 10), bytes(SLICE, LARGEST)]);
  });

  it.each([
    ['only the end of it', 5, {}, 'detail=no-memory'],
    ['it with no-store', 0, { 'cache-control': 'no-store' }, 'fwd=partial'],
  ])('a slice is not stored if a client reads %s', async (_, offset, headers, cache) => {
    const file = origin.add(LARGE);
    await fill(file, within(0));
    await control('no-memory');
    expect(await read(file, [2 * SLICE + offset, LARGE - 1], {}, headers)).toContain(cache);
    await read(file, within(2));
    expect(file.requests).toHaveLength(2);
  });

  it('a slice that a client has left is not stored', async () => {
    const file = origin.add(LARGE);
    await fill(file, within(0));
    await control('no-memory');
    const release = hold(file, 200_000);
    (await begin(file, { range: `bytes=${SLICE}-` })).destroy();
    release();
    await read(file);
  });
});

describe('a store that', () => {
  it('fails one read costs that slice', async () => {
    const file = origin.add(LARGEST);
    await fill(file);
    await read(file, undefined, {}, { 'x-test-slices': 'flaky' });
    expect(asked(file)).toEqual([slice(1, LARGEST)]);
  });

  it("is full costs a download nothing, then only the clients' own ranges are fetched", async () => {
    const file = origin.add(LARGEST);
    const stored = origin.add(SMALL);
    const full = { 'x-test-slices': 'full' };
    await fill(stored);
    await read(file, undefined, {}, full);
    await waitUntil(async () => (await control()).reservedBytes === 0);
    expect(await read(file, within(2), {}, full)).toBe('Roundel; fwd=bypass; detail=slices-unavailable');
    expect(await read(stored, undefined, {}, full)).toContain('; hit');
    expect(asked(file)).toEqual(['undefined 200', bytes(2 * SLICE + 5, 2 * SLICE + 10)]);
    await waitUntil(async () => JSON.stringify(await product.api.status()).includes('store for slices'));
  });

  it('is down costs a download one request, in the version of the head', async () => {
    const file = origin.add(LARGE);
    const down = { 'x-test-slices': 'down' };
    await fill(file, within(0));
    expect(await read(file, [0, LARGE - 2], {}, down)).toBe('Roundel; fwd=bypass; detail=slices-unavailable');
    await read(file, within(0), {}, down);
    expect(asked(file)).toEqual([bytes(0, LARGE), bytes(5, 10)]);
    file.headers.etag = '"2"';
    expect((await get(file, down)).headers.etag).toBe('"2"');
  });
});

describe('a file with an extension that Cloudflare caches', () => {
  it.each(['sliced.test', 'uncached.test'])(
    'gets its ranges and conditions to the origin on %s',
    async (host) => {
      const file = origin.add(SMALL, { 'cache-control': 'max-age=30', age: '40' });
      await read(file, [0, SMALL - 1], { host });
      await product.settled(file.path);
      expect((await get(file, { 'if-none-match': '"1"' }, { host })).status).toBe(304);
      expect(asked(file).slice(0, 2)).toEqual([bytes(0, SMALL), 'undefined 304']);
      expect(file.requests.map(({ headers }) => headers['cache-control'])).toEqual([undefined, undefined]);
    },
  );
});

it('has a limit on subrequests only on Cloudflare', async () => {
  const file = origin.add(LARGE);
  await fill(file);
  await control('few-subrequests');
  await read(file);
  expect(asked(file)).toEqual(defaultWorld === 'cloudflare' ? [bytes(SLICE, LARGE)] : []);
});
