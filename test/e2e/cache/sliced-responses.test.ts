// Responses above `maxObjectBytes` on a route with `maxSlicedBytes`: what clients get, and what the origin is asked.
import { readdirSync, readFileSync, rmSync, truncateSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, it, onTestFinished } from 'vitest';
import { SLICE_BYTES as SLICE } from '../../../core/cache/storing/slices.ts';
import {
  asked,
  BREAKABLE,
  bytes,
  configWith,
  control,
  fill,
  get,
  HOST,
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
import { requestEdge } from '../../support/clients/request-edge.ts';
import { type Deviation, type OriginFile, seededBytes } from '../../support/origins/file-origin.ts';
import { onMiniflare } from '../../support/product/on-miniflare.ts';
import { waitUntil } from '../../support/wait-until.ts';

useSlicedSite();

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
  it('is fetched only where clients read', async () => {
    const file = origin.add(LARGE);
    expect(await read(file, [SLICE + 5, SLICE + 9])).toBe('Roundel; fwd=uri-miss; fwd-status=206; stored');
    await untilStored(file, [SLICE, SLICE]);
    expect(asked(file)).toEqual([bytes(SLICE + 5, SLICE + 10), slice(1)]);
    expect(await read(file, [0, SLICE])).toBe('Roundel; fwd=partial');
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

  it("is cut from a response whose Content-Range numbers items, which frees its backend's only slot", async () => {
    const file = origin.add(SMALL);
    file.deviate = ({ range }) => (range ? undefined : { headers: { 'content-range': 'items 0-9/10' } });
    const { status, body } = await get(file, {}, { host: 'limited.test' });
    expect([status, body.equals(file.bytes), asked(file)]).toEqual([200, true, ['undefined 200']]);
    await read(origin.add(SMALL), undefined, { host: 'limited.test' });
  });

  it('costs a crowd of range requests at two edges one head, and each edge at most one fetch', async () => {
    const file = origin.add(SLICE);
    await Promise.all([...Array(12).keys()].map((n) => read(file, [9, 99], { edge: n % 2 })));
    await untilStored(file);
    expect(file.requests.filter(({ headers }) => !('if-range' in headers))).toHaveLength(1);
    // The first bytes of the slice take a request of their own.
    expect(file.requests.length).toBeLessThanOrEqual(4);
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

  it.each<[string, number, [number, number]]>([
    ['slices', SMALL, [0, 9]],
    ['one range with every byte', 500, [0, 499]],
  ])('announces ranges in a 200 that is made of %s', async (_, length, range) => {
    const file = origin.add(length, { 'accept-ranges': undefined });
    await fill(file, range);
    const { status, headers } = await get(file);
    expect([status, headers['accept-ranges'], asked(file)]).toEqual([200, 'bytes', []]);
  });

  it('is not mistaken for a fragment that has status 200', async () => {
    const file = origin.add(SMALL);
    file.deviate = () => ({ rangeStatus: 200 });
    const { headers, body } = await get(file, { range: 'bytes=0-1999' });
    expect([headers['content-range'], body.length]).toEqual([`bytes 0-1999/${SMALL}`, 2_000]);
    await read(file);
  });

  it('keeps the encoding that one viewer has selected for a viewer who accepts more', async () => {
    const [name, first, later] = ['accept-encoding', 'gzip', 'gzip, br'];
    const file = origin.add(LARGE, { vary: name, 'content-encoding': first });
    file.deviate = (headers) => (headers[name] === first ? undefined : { headers: { etag: '"other"' } });
    await read(file, [0, 9], {}, { [name]: first });
    const probe = () =>
      get(file, { [name]: first, range: 'bytes=0-9', 'cache-control': 'only-if-cached' }, { edge: 1 });
    await waitUntil(async () => (await probe()).status === 206);
    expect(await read(file, [0, LARGE - 2], { edge: 1 }, { [name]: later })).toContain('; hit');
  });

  it('keeps the headers of a file in a 304', async () => {
    const file = origin.add(SMALL, { 'access-control-allow-origin': '*' });
    await fill(file);
    const { status, headers, cache } = await get(file, { 'if-none-match': '*' });
    expect([status, headers['access-control-allow-origin']]).toEqual([304, '*']);
    expect(cache).toContain('; hit');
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

  it('passes every range through on a route without slices', async () => {
    const file = origin.add(SMALL);
    for (const _ of [1, 2]) {
      const cache = await read(file, [0, 9], { host: 'whole.test' });
      expect(cache).toBe('Roundel; fwd=uri-miss; fwd-status=206; detail=whole-too-large');
      await product.settled(file.path);
    }
    expect(asked(file)).toHaveLength(2);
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
    ['prefix', (path) => purge({ prefixes: [`http://${HOST}${path.replace('film.mp4', '')}`] })],
    ['everything', () => purge({ all: true })],
    ['a write', (path) => requestEdge(product.url, HOST, { method: 'DELETE', path })],
  ])('by %s reaches the slices, although the ETag stays the same', async (_, run) => {
    const file = origin.add(SMALL, { 'roundel-cache-tag': 'films' });
    await fill(file);
    change(file, '"1"');
    await run(file.path);
    await read(file, [7, 99], { edge: 1 });
    await untilStored(file);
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
    expect(asked(file)).toEqual(['undefined 200', 'undefined 304']);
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

  it.each([404, 403])('stays while it is fresh, although a slice gets %i', async (status) => {
    const file = origin.add(LARGE);
    await fill(file, [0, 9]);
    file.deviate = () => ({ status, headers: { 'cache-control': 'no-store' } });
    expect((await get(file, { range: `bytes=${SLICE}-` })).status).toBe(status);
    expect(await read(file, [0, 9], { edge: 1 })).toContain('; hit');
  });

  it.each([404, 403])('is gone for everybody once it is stale and a slice gets %i', async (status) => {
    const file = origin.add(LARGE);
    await fill(file, [0, 9]);
    await purge({ urls: [`http://${HOST}${file.path}`], soft: true });
    // Revalidations fail, so only the request for a slice can show that the file is gone.
    file.deviate = (headers) => ({ status: 'if-range' in headers ? status : 503 });
    expect(await read(file, [0, 9])).toContain('stale-if-error');
    await get(file, { range: `bytes=${SLICE}-` });
    expect((await get(file, { range: 'bytes=0-9' })).status).toBe(503);
  });

  it('passes through if its slices keep coming with another ETag', async () => {
    const file = origin.add(SMALL);
    file.deviate = onSlices({ headers: { etag: '"other"' } });
    await waitUntil(async () => (await read(file, [5, 9])).includes('unstable-etag'));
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
      const file = origin.add(2 * SLICE);
      await fill(file, [0, 9]);
      file.deviate = onSlices(deviation);
      await expect(get(file)).rejects.toThrow();
      file.deviate = undefined;
      await read(file);
      expect(asked(file).filter((one) => one.startsWith('bytes=0-'))).toEqual([]);
    },
  );

  it.each<[string, Deviation]>([
    ['stops halfway', { isSilent: true }],
    ['is too long', { prefix: Buffer.from('junk') }],
  ])('whose slice %s has it neither completed nor stored', async (_, deviation) => {
    const file = origin.add(LARGE);
    const impatient = { host: 'impatient.test' };
    await fill(file, [0, 9], impatient);
    file.deviate = onSlices(deviation);
    await expect(get(file, {}, impatient)).rejects.toThrow();
    file.deviate = undefined;
    await read(file, undefined, impatient);
  });

  it('leaves a slice that has failed to one of the next requests, while the first goes on', async () => {
    const file = origin.add(LARGE);
    await fill(file, [0, 9]);
    const last = [2 * SLICE, LARGE - 1] as const;
    file.deviate = async (headers) => {
      if ('if-range' in headers) return { status: 500 };
      file.deviate = undefined;
      await Promise.all([1, 2, 3].map(() => read(file, last)));
      return undefined;
    };
    expect(await read(file, last)).toContain('detail=slice-failed');
    expect(asked(file).slice(1, -1)).toEqual([slice(2)]);
  });
});

describe('personal requests and responses', () => {
  it('do not cost other viewers the file if the origin refuses one of them', async () => {
    const file = origin.add(LARGE, { 'cache-control': 'public, max-age=3600' });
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
    await read(file, [2 * SLICE, LARGE - 1], {}, { cookie: 'session=a', 'x-other': 'kept' });
    expect(file.requests.map(({ headers }) => [headers.cookie, headers['x-other']])).toEqual([
      [undefined, 'kept'],
    ]);
  });

  it('give a cookie only to the client for which it was set', async () => {
    const file = origin.add(SMALL, { 'set-cookie': 'AWSALB=1' });
    expect((await get(file)).headers['set-cookie']).toEqual(['AWSALB=1']);
    const { cache, headers } = await get(file);
    expect([cache, headers['set-cookie']]).toEqual([expect.stringContaining('; hit'), undefined]);
  });

  it('store no slice for a client that forbids it', async () => {
    const file = origin.add(LARGE);
    await fill(file, [0, 9]);
    await read(file, [2 * SLICE, LARGE - 1], {}, { 'cache-control': 'no-store' });
    for (const _ of [1, 2]) await read(file, [2 * SLICE, LARGE - 1]);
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

  it('may have a slice with a corrupt block, from which on the origin supplies a download', async () => {
    const folder = join(product.stateDir, 'slices');
    const before = new Set(readdirSync(folder));
    const file = origin.add(LARGE);
    await fill(file);
    const path = join(folder, `${readdirSync(folder).find((name) => !before.has(name))}/1`);
    writeFileSync(path, readFileSync(path).fill(0, 300_000, 300_100));
    await read(file);
    await untilStored(file);
    expect(asked(file)).toEqual([bytes(SLICE + 262_144, 2 * SLICE), bytes(SLICE, SLICE + 262_144)]);
  });
});

describe('on Miniflare', () => {
  async function start(entry: string, buckets: string[]) {
    const variables = { ROUNDEL_ADMIN_TOKEN: 'token', ROUNDEL_SUBREQUESTS: '50000' };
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
    const download = () => requestEdge(url, HOST, { path: file.path });
    await download();
    await waitUntil(async () => (await control('', url)).reservedBytes === 0);
    file.requests.length = 0;
    expect((await control('', url)).limit).toBe(45_000);
    await control('few-subrequests', url);
    expect((await download()).body.equals(file.bytes)).toBe(true);
    expect(asked(file)).toEqual([`bytes=${SLICE}-${LARGE - 1} 206`]);
    expect(file.requests[0]?.headers['if-range']).toBe('"1"');
    await waitUntil(async () => (await (await admin('status')).text()).includes('subrequest-budget'));
  });

  it.each([
    ['slices are kept in the bucket', ['ROUNDEL_SLICES'], '; hit', true],
    ['a large file passes through without a bucket, with a warning', [], 'detail=slices-unavailable', false],
  ])('%s', async (_, buckets, status, isCached) => {
    const { url, put } = await start('worker/index.ts', buckets);
    expect([put.ok, (await put.text()).includes('ROUNDEL_SLICES')]).toEqual([true, !isCached]);
    const file = origin.add(LARGE);
    const download = () => requestEdge(url, HOST, { path: file.path });
    await waitUntil(async () => String((await download()).headers['cache-status']).includes(status));
    expect((await download()).body.equals(file.bytes)).toBe(true);
    expect(file.requests.length === 1).toBe(isCached);
  });
});
