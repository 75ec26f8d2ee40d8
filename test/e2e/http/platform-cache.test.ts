// What a CF-Cache-Status in a backend's response means. On Cloudflare, its cache has responded in place of the backend.
// Self-hosted, the backend has only relayed the header.
import { afterAll, beforeAll, beforeEach, describe, expect, it } from 'vitest';
import type { ConfigDocument } from '../../../core/config/schema/schema.ts';
import { type RunningOrigin, startOrigin } from '../../../origin-mock/start-origin.ts';
import { ApiClient } from '../../../worker/api/client.ts';
import { type EdgeRequest, requestEdge } from '../../support/clients/request-edge.ts';
import { bundleOf, TRACED_ENTRY } from '../../support/product/bundles.ts';
import { bundleOnMiniflare, type OnMiniflare } from '../../support/product/on-miniflare.ts';
import { type Product, startProduct } from '../../support/product/product.ts';
import { waitUntil } from '../../support/wait-until.ts';

const HIT = '200\nCache-Control: max-age=600\nCF-Cache-Status: HIT\n\nold';
/** It is stale on arrival, and is kept for validation. */
const STALE = '200\nCache-Control: max-age=600\nAge: 600\nETag: "a"';
const NOT_MODIFIED_HIT = '304\nCache-Control: max-age=600\nETag: "a"\nCF-Cache-Status: HIT';

let origin: RunningOrigin;
beforeAll(async () => {
  origin = await startOrigin({ name: 'a' });
});
afterAll(() => origin?.stop());
beforeEach(() => origin.reset());

/** Each name is a host with a pool of its own, since an edge remembers that it has met the cache at a backend. */
function configOf(...names: string[]): ConfigDocument {
  const pool = { backends: [{ id: 'a', url: origin.url }], retry: { attemptsMax: 1 } };
  return {
    pools: Object.fromEntries(names.map((name) => [name, pool])),
    routes: names.map((id) => ({
      id,
      match: { hosts: [`${id}.test`] },
      pool: id,
      cache: { enabled: id !== 'uncached' },
    })),
    shards: { count: 1, replicas: 1, regions: ['weur'] },
  };
}

/** For each request that the origin has got, whether it forbids caches to respond. */
const bypasses = (): boolean[] =>
  origin.ledger
    .entries()
    .map(({ fields }) => fields.some(([name]) => /^(pragma|cache-control)$/i.test(name)));

describe('self-hosted', () => {
  let product: Product;
  beforeAll(async () => {
    product = await startProduct({
      world: 'plain',
      entry: TRACED_ENTRY,
      config: configOf('site', 'uncached'),
    });
  });
  afterAll(() => product?.stop());

  async function get(host: string, path: string) {
    const { headers } = await requestEdge(product.url, `${host}.test`, { path });
    await product.settled();
    return headers;
  }

  it.each(['HIT', 'STALE', 'UPDATING', 'REVALIDATED'])(
    'a relayed %s is stored, and passed on',
    async (status) => {
      origin.script({ answer: HIT.replace('HIT', status) });
      await get('site', `/${status}.png`);
      expect(await get('site', `/${status}.png`)).toMatchObject({
        'cache-status': expect.stringContaining('; hit'),
        'cf-cache-status': status,
      });
      expect(bypasses()).toEqual([false]);
    },
  );

  it('a relayed hit repeats no request, and changes no later one', async () => {
    origin.script({ answer: HIT });
    await get('uncached', '/first');
    await get('uncached', '/second');
    expect(bypasses()).toEqual([false, false]);
  });

  it('a 304 with a relayed hit renews the stored response', async () => {
    origin.script(
      { times: 1, answer: `${STALE}\nCF-Cache-Status: HIT\n\nold` },
      { answer: NOT_MODIFIED_HIT },
    );
    await get('site', '/renewed');
    await get('site', '/renewed');
    expect((await get('site', '/renewed'))['cache-status']).toContain('; hit');
    expect(bypasses()).toEqual([false, false]);
  });
});

// Miniflare has none of the bindings of a self-hosted edge, so its origins can stand for Cloudflare's cache.
describe('as on Cloudflare', () => {
  let worker: OnMiniflare;
  let api: ApiClient;
  beforeAll(async () => {
    const token = 'the-admin-token';
    worker = await bundleOnMiniflare(await bundleOf(undefined), 'wrangler.toml', {
      ROUNDEL_ADMIN_TOKEN: token,
    });
    api = new ApiClient({ baseUrl: `${worker.url}/_roundel`, token, fetch });
    await api.putConfig(configOf('bypassed', 'cached', 'validated'), { wait: true });
  });
  afterAll(() => worker?.stop());

  const send = (host: string, what: EdgeRequest) => requestEdge(worker.url, `${host}.test`, what);

  it("if Cloudflare's cache responds unexpectedly, the edge bypasses it and stores the origin's response", async () => {
    const [kept, fresh] = ['200\nCF-Cache-Status: HIT\n\nold', '200\nCache-Control: max-age=600\n\nnew'];
    origin.script({ times: 1, answer: kept }, { answer: fresh });
    for (let i = 0; i < 2; i++)
      expect((await send('bypassed', { path: '/file.js' })).body.toString()).toBe('new');
    expect(bypasses()).toEqual([false, true]);
  });

  it("a response that still comes from Cloudflare's cache is passed on but not stored, and an event names a remedy", async () => {
    origin.script({ answer: HIT });
    for (let i = 1; i <= 2; i++) {
      const { body, headers } = await send('cached', { path: '/cached' });
      expect([body.toString(), headers['cache-status']]).toEqual([
        'old',
        expect.stringMatching(/platform-cache/),
      ]);
      // The first request has a second attempt, which might have bypassed the cache.
      expect(origin.ledger.entries()).toHaveLength(i + 1);
    }
    const event = await waitUntil(async () => {
      const { events } = await api.json<{ events: { type: string }[] }>('/v1/events');
      return events.find(({ type }) => type === 'answered-by-platform-cache');
    });
    expect(event).toMatchObject({
      subject: 'cached/a',
      detail: { detail: expect.stringContaining('Bypass cache') },
    });
  });

  it("a 304 from Cloudflare's cache renews nothing", async () => {
    origin.script({ times: 1, answer: `${STALE}\n\nold` }, { answer: NOT_MODIFIED_HIT });
    await send('validated', { path: '/page' });
    const { body, headers } = await send('validated', { path: '/page' });
    expect([body.toString(), headers['cache-status']]).toEqual([
      'old',
      expect.stringMatching(/platform-cache/),
    ]);
  });
});
