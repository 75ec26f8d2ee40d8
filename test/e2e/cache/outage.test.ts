// Request coalescing while no replica of the cache's shard can be reached.
// @module-tag slow

import { afterAll, beforeAll, describe, it } from 'vitest';
import { type EdgeRequest, requestEdge } from '../../support/clients/request-edge.ts';
import { useOrigin } from '../../support/origins/use-origin.ts';
import { TEST_ENTRY } from '../../support/product/bundles.ts';
import { type Product, startProduct } from '../../support/product/product.ts';
import { outlast, waitUntil } from '../../support/wait-until.ts';

/** By path: how many requests the origin has had. */
const counts = new Map<string, number>();
let finishHeld = (): void => {};
const film = Buffer.alloc(
  3_000_000,
  Uint8Array.from({ length: 251 }, (_, i) => i),
);
const origin = useOrigin(({ url = '', method, headers }, response) => {
  counts.set(url, (counts.get(url) ?? 0) + 1);
  const filmBytes = Number(/^\/film\/(\d+)/.exec(url)?.[1] ?? 0);
  if (filmBytes > 0) {
    const [first = 0, last = filmBytes - 1] = headers.range?.match(/\d+/g)?.map(Number) ?? [];
    response.writeHead(headers.range ? 206 : 200, {
      'content-length': last + 1 - first,
      'x-seen': `${method} ${headers.cookie ?? ''}`.trim(),
      ...(headers.range && { 'content-range': `bytes ${first}-${last}/${filmBytes}` }),
    });
    response.end(film.subarray(first, last + 1));
    return;
  }
  response.setHeader('vary', 'x-kind');
  if (url.includes('?click')) response.writeHead(301, { location: '/landing' });
  if (headers['if-none-match']) response.statusCode = 304;
  if (url === '/blip' && counts.get(url) === 1) response.statusCode = 500;
  if (url === '/held' && headers['x-hold']) {
    response.write('{"version":');
    finishHeld = () => response.end('1}');
    return;
  }
  const padding = ' '.repeat(url === '/large' ? 600_000 : 0);
  response.end(
    JSON.stringify({ version: counts.get(url), kind: headers['x-kind'], cookie: headers.cookie }) + padding,
  );
});

let product: Product;
beforeAll(async () => {
  const cache = { enabled: true, defaultTtlSeconds: 600, key: { query: { exclude: ['click'] } } };
  product = await startProduct({
    edges: 2,
    entry: TEST_ENTRY,
    config: {
      pools: {
        web: { backends: [{ id: 'a', url: origin.url }] },
      },
      routes: [
        {
          id: 'strict',
          match: { paths: ['/strict', '/film/77'] },
          pool: 'web',
          cache: { ...cache, consistency: 'linearizable' },
        },
        { id: 'all', pool: 'web', cache },
      ],
    },
  });
  await breakShards();
});

async function breakShards(): Promise<void> {
  const { shards } = (await (await product.admin('/v1/shards')).json()) as {
    shards: { members: { id: string }[] }[];
  };
  for (const { id: name } of shards.flatMap(({ members }) => members)) {
    await product.faults('POST', { binding: 'SHARD_REPLICA', name, fault: { type: 'unreachable' } });
  }
}
afterAll(() => product?.stop());

const get = async (path: string, headers = {}) =>
  JSON.parse(`${(await requestEdge(product.url, 'site.test', { path, headers })).body}`);

const send = (what: EdgeRequest) => requestEdge(product.url, 'site.test', what);
const boundsSince = (startedAt: number) => Math.ceil((performance.now() - startedAt) / 5_000);

describe('without a shard, HEAD and range requests', () => {
  const HEAD = { method: 'HEAD' };
  const RANGE = { headers: { range: 'bytes=10-19' } };

  it('share a HEAD fetch, which is not used for a GET', async ({ expect }) => {
    const path = '/film/2999999';
    const startedAt = performance.now();
    const responses = await Promise.all(Array.from({ length: 30 }, () => send({ ...HEAD, path })));
    const seen = responses.map(
      ({ status, headers }) => `${status} ${headers['x-seen']} ${headers['content-length']}`,
    );
    expect(new Set(seen)).toEqual(new Set(['200 HEAD 2999999']));
    expect(counts.get(path)).toBeLessThanOrEqual(boundsSince(startedAt));
    expect((await send({ path })).body.length).toBe(2_999_999);
  });

  it.for([
    ['share fetches for different ranges of a small file', 1_000_000, 30, 2],
    ['get their own range of a file over the limit', 2_999_998, 3, 30],
  ] as const)('%s', async ([, bytes, ranges, fetches], { expect }) => {
    const path = `/film/${bytes}`;
    const startedAt = performance.now();
    const firsts = Array.from({ length: 30 }, (_, i) => (i % ranges) * 30_000 + 1);
    const responses = await Promise.all(
      firsts.map((first) => send({ path, headers: { range: `bytes=${first}-${first + 99}` } })),
    );
    expect(responses.map(({ status, headers, body }) => [status, headers['content-range'], body])).toEqual(
      firsts.map((first) => [
        206,
        `bytes ${first}-${first + 99}/${bytes}`,
        film.subarray(first, first + 100),
      ]),
    );
    expect(counts.get(path)).toBeLessThanOrEqual(fetches * boundsSince(startedAt));
  });

  it.for([HEAD, RANGE])('share no personal response: %j', async (kind: EdgeRequest, { expect }) => {
    const cookies = ['user=a', 'user=b', 'user=c'];
    const responses = await Promise.all(
      cookies.map((cookie) => send({ ...kind, path: '/film/55', headers: { ...kind.headers, cookie } })),
    );
    expect(responses.map(({ headers }) => `${headers['x-seen']}`.split(' ')[1])).toEqual(cookies);
  });

  it.for([HEAD, RANGE])('reuse no earlier fetch on a linearizable route: %j', async (kind, { expect }) => {
    for (let i = 0; i < 3; i++) {
      const before = counts.get('/film/77') ?? 0;
      await send({ ...kind, path: '/film/77' });
      expect(counts.get('/film/77')).toBeGreaterThan(before);
    }
  });

  it.for([HEAD, RANGE])("see their client's own change: %j", async (kind, { expect }) => {
    const path = `/film/${'method' in kind ? 2_500_000 : 2_600_000}`;
    await send({ ...kind, path });
    await send({ method: 'PUT', path, body: 'x' });
    await send({ ...kind, path });
    expect(counts.get(path)).toBe(3);
  });
});

describe('without a shard', () => {
  it.for(['/small', '/large'])('requests for %s share a fetch for each variant', async (path, { expect }) => {
    const kinds = Array.from({ length: 40 }, (_, i) => `${i % 2}`);
    const startedAt = performance.now();
    const pages = await Promise.all(kinds.map((kind) => get(path, { 'x-kind': kind })));
    expect(pages.map(({ kind }) => kind)).toEqual(kinds);
    expect(counts.get(path)).toBeLessThanOrEqual(2 * Math.ceil((performance.now() - startedAt) / 5_000));
  });

  it('personal responses are not shared, and anonymous ones still are', async ({ expect }) => {
    const cookies = ['user=a', 'user=b', 'user=c'];
    const pages = await Promise.all(cookies.map((cookie) => get('/account', { cookie })));
    expect(pages.map(({ cookie }) => cookie)).toEqual(cookies);
    const anonymous = await Promise.all(Array.from({ length: 20 }, () => get('/account')));
    expect(anonymous.filter(({ cookie }) => cookie)).toEqual([]);
    expect(counts.get('/account')).toBeLessThan(13);
  });

  it.concurrent('a redirect is served only for its own URL', async ({ expect }) => {
    const statusOf = async (path: string) => (await requestEdge(product.url, 'site.test', { path })).status;
    expect([await statusOf('/landing?click=1'), await statusOf('/landing')]).toEqual([301, 200]);
  });

  it.concurrent('a linearizable route reuses no earlier fetch', async ({ expect }) => {
    expect([await get('/strict'), await get('/strict')]).toEqual([{ version: 1 }, { version: 2 }]);
  });

  it.concurrent('a copy lasts for the staleness bound, not for its TTL', async ({ expect }) => {
    await get('/bounded');
    const fetchedBefore = Date.now();
    let lastHitAt = fetchedBefore;
    await waitUntil(async () => {
      const sentAt = Date.now();
      const { version } = await get('/bounded');
      if (version === 1) lastHitAt = sentAt;
      return version > 1;
    });
    expect(lastHitAt - fetchedBefore).toBeLessThanOrEqual(5_000);
  });

  it.for([
    ['/conditional', { 'if-none-match': '"1"' }],
    ['/blip', {}],
  ] as const)('requests for %s share a fetch too', async ([path, headers], { expect }) => {
    for (let i = 0; i < 12; i++) await requestEdge(product.url, 'site.test', { path, headers });
    expect(counts.get(path)).toBeLessThan(7);
  });

  it('a client does not join a fetch from before its own change', async ({ expect }) => {
    const before = get('/held', { 'x-hold': 'yes' });
    await waitUntil(() => counts.has('/held'));
    await requestEdge(product.url, 'site.test', { method: 'PUT', path: '/held', body: 'x' });
    const after = get('/held');
    // A later request passes through the same steps, so the earlier ones have arrived.
    await get('/other');
    finishHeld();
    expect([await before, await after]).toEqual([{ version: 1 }, { version: 3 }]);
  });

  it('a client sees its own change', async ({ expect }) => {
    await get('/changed');
    await requestEdge(product.url, 'site.test', { method: 'PUT', path: '/changed', body: 'x' });
    expect(await get('/changed')).toEqual({ version: 3 });
  });
});

it.for([
  ['the shard', []],
  ['the shard and the coordinator', ['purge-coordinator']],
] as const)('a change made without %s holds afterwards, at every edge', async ([, names], { expect }) => {
  const path = `/edited-${names.length}`;
  const sendToEdge = (edge: number) => requestEdge(product.urls[edge] ?? '', 'site.test', { path });
  const versionAt = async (edge: number) => JSON.parse(`${(await sendToEdge(edge)).body}`).version;
  const untilStored = () =>
    waitUntil(async () => /uri-miss.*stored/.test(`${(await sendToEdge(0)).headers['cache-status']}`));
  await product.faults('DELETE');
  await untilStored();
  await waitUntil(async () => /hit; ttl=\d+$/.test(`${(await sendToEdge(1)).headers['cache-status']}`));
  await breakShards();
  for (const name of names) {
    await product.faults('POST', { binding: 'PURGE_COORDINATOR', name, fault: { type: 'unreachable' } });
  }
  const changed = await send({ method: 'POST', path, body: 'x' });
  expect(changed.headers['cache-status']).toContain('invalidation-not-confirmed');
  const changedAt = counts.get(path) ?? 0;
  // By then the edge has given up its own write.
  await outlast(6_000);
  await product.faults('DELETE');
  expect(await versionAt(0)).toBeGreaterThan(changedAt);
  await waitUntil(async () => (await versionAt(1)) > changedAt);
  await product.admin('/v1/purge', { method: 'POST', json: { urls: [`http://site.test${path}`] } });
  await untilStored();
});
