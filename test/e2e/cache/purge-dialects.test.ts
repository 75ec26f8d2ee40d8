// Purges as clients of other products send them: Cloudflare's API, and the method PURGE.
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { requestEdge } from '../../support/clients/request-edge.ts';
import { TRACED_ENTRY } from '../../support/product/bundles.ts';
import { type Product, startProduct } from '../../support/product/product.ts';

const HOST = 'shop.test';
const TOKEN = 'test-purge-token';

let product: Product;
beforeAll(async () => {
  product = await startProduct({
    entry: TRACED_ENTRY,
    mocks: 1,
    env: { ROUNDEL_PURGE_TOKEN: TOKEN },
    config: ([origin]) => ({
      pools: { web: { backends: [{ id: 'a', url: origin?.url ?? '' }] } },
      routes: [
        {
          id: 'shop',
          match: { hosts: [HOST] },
          pool: 'web',
          cache: { enabled: true, purgeMethod: true },
        },
        { id: 'closed', pool: 'web', cache: { enabled: true } },
      ],
      shards: { count: 1, replicas: 1, regions: ['weur'] },
    }),
  });
});
afterAll(() => product?.stop());

/** What Cloudflare's npm client sends; test/clients has it itself. */
async function purge(selection: object, token = TOKEN, call = 'purge_cache', method = 'POST') {
  const response = await fetch(`${product.url}/_roundel/cloudflare/client/v4/zones/any/${call}`, {
    method,
    headers: { Authorization: `Bearer ${token}`, 'Content-Type': 'application/json' },
    body: JSON.stringify(selection),
  });
  return { status: response.status, body: (await response.json()) as Record<string, unknown> };
}

const send = (path: string, method = 'GET', headers = {}, host = HOST) =>
  requestEdge(product.url, host, { path, method, headers });
const isHit = async (path: string, host = HOST) => {
  const status = (await send(path, 'GET', {}, host)).headers['cache-status'];
  return /; hit/.test(`${status}`);
};

let pages = 0;
/** Returns a cached page with a tag of its own. */
async function storedPage(folder = ''): Promise<{ path: string; tag: string }> {
  const path = `${folder}/page-${++pages}`;
  const tag = `tag-${pages}`;
  await stored(path, tag);
  return { path, tag };
}

async function stored(path: string, tag = 'page'): Promise<void> {
  product.origins[0]?.script({
    on: path,
    answer: `200\nCache-Control: max-age=600\nRoundel-Cache-Tag: ${tag}\n\nx`,
  });
  await send(path);
  await product.settled();
  expect(await isHit(path)).toBe(true);
}

describe("Cloudflare's purge API", () => {
  it.each<[string, (page: { path: string; tag: string }) => object]>([
    ['files', ({ path }) => ({ files: [`http://${HOST}${path}`] })],
    ['files with headers', ({ path }) => ({ files: [{ url: `http://${HOST}${path}`, headers: {} }] })],
    ['tags', ({ tag }) => ({ tags: [tag] })],
    ['hosts', () => ({ hosts: [HOST] })],
    ['prefixes', () => ({ prefixes: [`${HOST}/folder`] })],
    ['the page that a prefix names', ({ path }) => ({ prefixes: [`${HOST}${path}`] })],
    ['everything', () => ({ purge_everything: true })],
  ])('purges by %s', async (_, selection) => {
    const page = await storedPage('/folder');
    expect(await purge(selection(page))).toEqual({
      status: 200,
      body: { success: true, errors: [], messages: [], result: { id: expect.any(String) } },
    });
    expect(await isHit(page.path)).toBe(false);
  });

  it.each<[number, RegExp, object, string]>([
    [422, /^files\[0\]: must be/, { files: ['/relative'] }, TOKEN],
    [422, /^prefixes\[1\]: must have no query/, { prefixes: [HOST, `${HOST}/a?b=c`] }, TOKEN],
    [422, /^prefixes\[0\]: must have no wildcard/, { prefixes: [`${HOST}/d/*`] }, TOKEN],
    [422, /^hosts\[0\]: must have no wildcard/, { hosts: [`*.${HOST}`] }, TOKEN],
    [
      422,
      /^files\[1\]: must have no wildcard/,
      { files: [`http://${HOST}/A*`, `http://${HOST}/d/*`] },
      TOKEN,
    ],
    [422, /^Nothing is selected: give "files"/, {}, TOKEN],
    [422, /tag/, { tag: ['a'] }, TOKEN],
    [401, /token/, { tags: ['a'] }, 'wrong'],
  ])("returns %i in Cloudflare's own error format", async (status, message, selection, token) => {
    expect(await purge(selection, token)).toEqual({
      status,
      body: {
        success: false,
        errors: [{ code: status, message: expect.stringMatching(message) }],
        messages: [],
        result: null,
      },
    });
  });

  it.each(['', '/'])('purges a prefix with every query, and no longer name: %j at its end', async (end) => {
    const name = `/shop${end.length}`;
    const [gone, kept] = [
      ['', '?page=2', '/?page=2', '/a?b'],
      ['s', 's?page=2'],
    ];
    for (const rest of [...gone, ...kept]) await stored(name + rest);
    expect((await purge({ prefixes: [`${HOST}${name}${end}`] })).status).toBe(200);
    for (const rest of [...gone, ...kept])
      expect([rest, await isHit(name + rest)]).toEqual([rest, kept.includes(rest)]);
  });

  it('purges a file in both schemes, and no other query', async () => {
    for (const path of ['/site.css', '/site.css?v=2']) await stored(path);
    await purge({ files: [`https://${HOST}/site.css`] });
    expect([await isHit('/site.css'), await isHit('/site.css?v=2')]).toEqual([false, true]);
  });

  it("ignores the case of tags, which Roundel's own API does not", async () => {
    const tags = ['Product-7', 'product-7', 'PRODUCT-7', 'Product-70'];
    const hits = () => Promise.all(tags.map((tag) => isHit(`/${tag}`)));
    for (const tag of tags) await stored(`/${tag}`, tag);
    await product.admin('/v1/purge', { method: 'POST', json: { tags: ['product-7'] } });
    expect(await hits()).toEqual([true, false, true, true]);
    await stored('/product-7', 'product-7');
    await purge({ tags: ['pRODUCT-7'] });
    expect(await hits()).toEqual([false, false, false, true]);
  });

  it('takes the method of older clients', async () => {
    const { path, tag } = await storedPage();
    expect((await purge({ tags: [tag] }, TOKEN, 'purge_cache', 'DELETE')).status).toBe(200);
    expect(await isHit(path)).toBe(false);
  });

  it('makes responses stale by invalidate_cache', async () => {
    const { path, tag } = await storedPage();
    expect((await purge({ tags: [tag] }, TOKEN, 'invalidate_cache')).status).toBe(200);
    expect((await send(path)).headers['cache-status']).toMatch(/fwd=stale/);
  });
});

describe('the method PURGE', () => {
  const authorization = `Bearer ${TOKEN}`;

  it('purges the page that it is sent to, or those with a tag', async () => {
    const [page, tagged] = [await storedPage(), await storedPage()];
    const response = await send(page.path, 'PURGE', { authorization });
    expect([response.status, JSON.parse(response.body.toString())]).toEqual([
      200,
      {
        status: 'ok',
        id: expect.any(String),
        purged: { urls: [`http://${HOST}${page.path}`], soft: false },
        matched: 1,
      },
    ]);
    expect([await isHit(page.path), await isHit(tagged.path)]).toEqual([false, true]);
    const byTag = await send('/', 'PURGE', { 'fastly-key': TOKEN, 'surrogate-key': tagged.tag });
    expect(byTag.status).toBe(200);
    expect(await isHit(tagged.path)).toBe(false);
  });

  it('marks a page stale if the client requests a soft purge', async () => {
    const { path } = await storedPage();
    await send(path, 'PURGE', { authorization, 'fastly-soft-purge': '1' });
    expect((await send(path)).headers['cache-status']).toMatch(/fwd=stale/);
  });

  it('purges by several keys of xkey', async () => {
    const [a, b] = [await storedPage(), await storedPage()];
    await send('/', 'PURGE', { authorization, xkey: `${a.tag} ${b.tag}` });
    expect([await isHit(a.path), await isHit(b.path)]).toEqual([false, false]);
  });

  it('needs a token, and a route that allows it', async () => {
    const page = await storedPage();
    expect((await send(page.path, 'PURGE')).status).toBe(401);
    expect(await isHit(page.path)).toBe(true);
    await send(page.path, 'PURGE', { authorization }, 'other.test');
    expect(product.origins[0]?.ledger.requestLines({ on: `PURGE ${page.path}` }).length).toBe(1);
  });
});
