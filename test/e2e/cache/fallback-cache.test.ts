// A fallback pool's responses are cached while it is in use, and never stand in for those of the route's own pool.
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import type { Explained } from '../../../core/control-plane/api/explain.ts';
import type { RunningOrigin } from '../../../origin-mock/start-origin.ts';
import { type EdgeRequest, requestEdge } from '../../support/clients/request-edge.ts';
import { TRACED_ENTRY } from '../../support/product/bundles.ts';
import { NEVER_OVERDUE, type Product, startProduct } from '../../support/product/product.ts';
import { waitUntil } from '../../support/wait-until.ts';

let product: Product;
let site: RunningOrigin;
let spare: RunningOrigin;

beforeAll(async () => {
  product = await startProduct({
    entry: TRACED_ENTRY,
    env: NEVER_OVERDUE,
    mocks: 2,
    config(origins) {
      [site, spare] = origins as [RunningOrigin, RunningOrigin];
      const web = {
        backends: [{ id: 'a', url: site.url }],
        retry: { on: ['gateway-error' as const] },
        outlier: { maxEjectedRatio: 0 },
        fallbackPool: 'spare',
      };
      const cache = {
        enabled: true,
        defaultTtlSeconds: 600,
        maxObjectBytes: 10_000,
        requestDirectives: true,
      };
      return {
        pools: { web, spare: { backends: [{ id: 'b', url: spare.url }] } },
        routes: [{ id: 'all', pool: 'web', cache }],
        shards: { count: 1, replicas: 1 },
      };
    },
  });
});
afterAll(() => product?.stop());

async function get(path: string, more: EdgeRequest = {}) {
  const { status, headers, body } = await requestEdge(product.url, 'site.test', { path, ...more });
  return { status, body: body.toString(), cache: String(headers['cache-status']), headers };
}

async function explain(path: string): Promise<Explained> {
  const json = { url: `http://site.test${path}` };
  return (await product.admin('/v1/explain', { method: 'POST', json })).json() as Promise<Explained>;
}

async function switchTo(pool: 'web' | 'spare'): Promise<void> {
  const backends = [{ id: 'a', url: site.url, state: pool === 'web' ? 'active' : 'disabled' }];
  await product.admin('/v1/config', { method: 'PATCH', json: { pools: { web: { backends } } } });
  await waitUntil(async () => (await explain('/')).pool === pool);
}

/** Returns the first hit, once the shard has the response too. */
const cached = (path: string, more: EdgeRequest = {}) =>
  waitUntil(async () => {
    const response = await get(path, more);
    await product.settled(path);
    return response.cache.includes('; hit') ? response : null;
  });

async function makeStale(path: string): Promise<void> {
  const json = { urls: [`http://site.test${path}`], soft: true };
  expect((await product.admin('/v1/purge', { method: 'POST', json })).status).toBe(200);
}

/** Replaces all of the origin's scripts; each response but the last is given once. */
function serve(origin: RunningOrigin, on: string, ...scripts: string[]): void {
  origin.reset();
  origin.script(
    ...scripts.map((response, i) => ({ on, answer: response, ...(i < scripts.length - 1 && { times: 1 }) })),
  );
}

const FRESH = 'Cache-Control: max-age=600';
const page = (body: string, ...fields: string[]) => `${['200', ...fields].join('\n')}\n\n${body}`;
const fetches = (origin: RunningOrigin, on: string) => origin.ledger.entries({ on }).length;

/** Returns how often the site is fetched when eight clients request a path at once. */
async function fetchesOfBurst(path: string): Promise<number> {
  const before = fetches(site, path);
  const release = site.hold({ on: path });
  const responses = Array.from({ length: 8 }, () => get(path));
  await waitUntil(() => fetches(site, path) > before);
  // The others have looked the path up by the time that a later request has passed through the same shard.
  await get(`${path}-later`, { method: 'HEAD' });
  release();
  expect((await Promise.all(responses)).map(({ body }) => body)).toEqual(Array(8).fill('site'));
  return fetches(site, path) - before;
}

describe('during an outage', () => {
  it.each([
    ['/explicit', [FRESH]],
    ['/by-route', []],
    ['/while-stale', ['Cache-Control: max-age=0, stale-while-revalidate=600']],
  ])('the fallback pool is cached, but only until the outage ends: %s', async (path, fields) => {
    serve(site, path, page('site', FRESH));
    serve(spare, path, page('spare', ...fields));
    await switchTo('spare');
    expect((await cached(path)).body).toBe('spare');
    expect((await explain(path)).cache?.reason).toMatch(/, from fallback pool "spare"$/);
    await switchTo('web');
    expect((await explain(path)).cache?.decision).toBe('uri-miss');
    expect((await get(path)).body).toBe('site');
    expect((await cached(path)).body).toBe('site');
  });

  it('requests share one fetch from the fallback pool', async () => {
    serve(spare, '/crowd', page('spare', FRESH));
    await switchTo('spare');
    const release = spare.hold({ on: '/crowd' });
    const responses = Array.from({ length: 8 }, () => get('/crowd'));
    await waitUntil(() => fetches(spare, '/crowd') > 0);
    release();
    expect((await Promise.all(responses)).map(({ body }) => body)).toEqual(Array(8).fill('spare'));
    expect(fetches(spare, '/crowd')).toBe(1);
  });

  it("the site's response is served while it is fresh, and is not replaced when it is stale", async () => {
    serve(site, '/kept', page('site', FRESH, 'ETag: "1"'), '304\nETag: "1"');
    serve(spare, '/kept', page('spare', FRESH, 'ETag: "1"'));
    await switchTo('web');
    await cached('/kept');
    await switchTo('spare');
    expect((await get('/kept')).body).toBe('site');
    await makeStale('/kept');
    expect((await cached('/kept')).body).toBe('spare');
    await switchTo('web');
    expect(await get('/kept')).toMatchObject({
      body: 'site',
      cache: expect.stringContaining('fwd-status=304'),
    });
  });

  it("the site's stale response is served if the fallback pool fails too", async () => {
    serve(site, '/last', page('site', FRESH));
    serve(spare, '/last', '503');
    await switchTo('web');
    await cached('/last');
    await makeStale('/last');
    await switchTo('spare');
    expect(await get('/last')).toMatchObject({
      body: 'site',
      cache: expect.stringContaining('stale-if-error'),
    });
  });

  it('the fallback pool revalidates its own response', async () => {
    serve(spare, '/own', page('spare', FRESH, 'ETag: "1"'), '304\nETag: "1"');
    await switchTo('spare');
    await cached('/own');
    await makeStale('/own');
    expect(await get('/own')).toMatchObject({
      body: 'spare',
      cache: expect.stringContaining('fwd-status=304'),
    });
  });
});

describe('after an outage', () => {
  const MODIFIED = 'Last-Modified: Mon, 01 Jan 2024 00:00:00 GMT';

  it.each([
    ['/guessed', page('spare', MODIFIED), 'no-store'],
    ['/moved', '301\nLocation: /maintenance', 'no-store'],
    ['/stated', page('spare', MODIFIED, FRESH), 'max-age=600'],
  ])(
    "browsers have kept only what the fallback pool's headers allowed: %s",
    async (path, response, expected) => {
      serve(site, path, page('site', MODIFIED));
      serve(spare, path, response);
      await switchTo('spare');
      const controls = [await get(path), await cached(path)].map(({ headers }) => headers['cache-control']);
      expect(controls).toEqual([expected, expected]);
      await switchTo('web');
      const { body, headers } = await get(path);
      expect([body, headers['cache-control']]).toEqual(['site', undefined]);
    },
  );

  it.each([
    ['/page', 'text/html; charset=utf-8', undefined],
    ['/data', 'application/json', '"1"'],
  ])("clients have no validator of the fallback pool but an API's tag: %s", async (path, type, tag) => {
    const fields = [FRESH, MODIFIED, 'ETag: "1"', `Content-Type: ${type}`];
    const validators = ({ headers }: Awaited<ReturnType<typeof get>>) => [
      headers.etag,
      headers['last-modified'],
    ];
    serve(site, path, page('site', ...fields));
    serve(spare, path, page('spare', ...fields));
    await switchTo('spare');
    expect([await get(path), await cached(path)].map(validators)).toEqual(Array(2).fill([tag, undefined]));
    await switchTo('web');
    expect(validators(await get(path))).toEqual(['"1"', expect.any(String)]);
  });

  it("requests share a fetch, although the fallback pool's response could not be stored", async () => {
    serve(site, '/hot', page('site', FRESH));
    serve(spare, '/hot', page('spare', 'Cache-Control: no-store'));
    await switchTo('spare');
    await get('/hot');
    await switchTo('web');
    expect(await fetchesOfBurst('/hot')).toBe(1);
  });

  it('no request waits for the end of a fetch from the fallback pool', async () => {
    serve(site, '/slow', page('site', FRESH));
    serve(spare, '/slow', page('spare', FRESH));
    await switchTo('spare');
    const release = spare.hold({ on: '/slow' });
    const slow = get('/slow');
    await waitUntil(() => fetches(spare, '/slow') > 0);
    await switchTo('web');
    // A request that has waited in vain has no lease, and stores nothing.
    expect(await get('/slow')).toMatchObject({ body: 'site', cache: expect.stringContaining('; stored') });
    release();
    expect([(await slow).body, (await cached('/slow')).body]).toEqual(['spare', 'site']);
  });

  it("the fallback pool's stale response does not hide an error of the site", async () => {
    serve(site, '/error', '500');
    serve(spare, '/error', page('spare', FRESH));
    await switchTo('spare');
    await cached('/error');
    await makeStale('/error');
    await switchTo('web');
    expect((await get('/error')).status).toBe(500);
  });
});

describe('a retry that ends in the fallback pool', () => {
  beforeAll(() => switchTo('web'));

  it('is served only to its own request', async () => {
    serve(site, '/retried', '503', page('site', FRESH));
    serve(spare, '/retried', page('spare', FRESH));
    const release = spare.hold({ on: '/retried' });
    const first = get('/retried');
    await waitUntil(() => fetches(spare, '/retried') > 0);
    const waiting = get('/retried');
    release();
    expect([(await first).body, (await waiting).body]).toEqual(['spare', 'site']);
    expect((await cached('/retried')).body).toBe('site');
  });

  it.each([
    ['/kept-apart', FRESH],
    ['/not-kept', 'Cache-Control: no-store'],
  ])('does not keep later requests from sharing a fetch: %s', async (path, control) => {
    serve(site, path, '503', page('site', FRESH));
    serve(spare, path, page('spare', control));
    expect((await get(path)).body).toBe('spare');
    // Waits until the fallback pool's response has passed through the shard.
    await makeStale(path);
    expect(await fetchesOfBurst(path)).toBe(1);
  });

  it("does not revalidate the site's response by a 304", async () => {
    serve(site, '/confirmed', page('old', FRESH, 'ETag: "1"'), '503', page('new', FRESH));
    serve(spare, '/confirmed', `304\n${FRESH}`, page('spare', FRESH));
    await cached('/confirmed');
    await makeStale('/confirmed');
    expect((await get('/confirmed')).body).toBe('spare');
    expect((await cached('/confirmed')).body).toBe('new');
  });

  it("does not make the site's response stale by a HEAD", async () => {
    serve(site, '/head', page('site', FRESH), '503');
    serve(spare, '/head', '404');
    await cached('/head');
    const head = await get('/head', { method: 'HEAD', headers: { 'Cache-Control': 'no-cache' } });
    expect(head.status).toBe(404);
    // A purge of another URL passes through the same shard, after any that the HEAD has caused.
    await makeStale('/other');
    expect((await get('/head')).cache).toContain('; hit');
  });
});
