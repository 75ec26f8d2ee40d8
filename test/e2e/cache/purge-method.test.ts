// PURGE and BAN as content management systems send them: which responses are purged, which stay, and who may send them.
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import type { ConfigDocument } from '../../../core/config/schema/schema.ts';
import { rawExchange } from '../../support/clients/raw-http.ts';
import { requestEdge } from '../../support/clients/request-edge.ts';
import { TRACED_ENTRY } from '../../support/product/bundles.ts';
import { defaultWorld, type Product, startProduct } from '../../support/product/product.ts';
import { onlyIf } from '../../support/runner/only-if.ts';
import { waitUntil } from '../../support/wait-until.ts';

type Headers = Record<string, string>;

const TOKEN = 'test-purge-token';
const READ_TOKEN = 'test-read-token';
const BEARER = { authorization: `Bearer ${TOKEN}` };
const [CMS, STRANGER] = ['198.51.100.7', '203.0.113.9'];
const from = (address: string) => ({ 'x-forwarded-for': address });
const HTTPS = { 'x-forwarded-proto': 'https' };
// The emulation of Cloudflare's network is a Node server, which does not know the method BAN.
const BAN = defaultWorld === 'plain' ? 'BAN' : 'PURGE';

const OPEN = { enabled: true, requestDirectives: true, purgeAllow: ['198.51.100.0/24'] };
const on = (host: string, id: string, cache: object, match = {}) => ({
  id,
  match: { hosts: [host], ...match },
  cache,
});
const ROUTES = [
  on('token.test', 'authorized', {}, { headers: { Authorization: '*' } }),
  on(
    'token.test',
    'beta',
    { enabled: true, key: { query: 'none', cookies: ['beta'] } },
    { cookies: { beta: '*' } },
  ),
  on('token.test', 'get-only', { enabled: true, purgeMethod: true }, { methods: ['GET'] }),
  on('own.test', 'own-purges', {}, { methods: ['PURGE'], paths: ['/varnish/*'] }),
  { ...on('own.test', 'own', { enabled: true, purgeMethod: true }), request: { removeQuery: ['utm_*'] } },
  on('cms.test', 'cms-files', OPEN, { paths: ['/files/*'] }),
  on('cms.test', 'cms', OPEN),
  on('mixed.test', 'mixed-open', OPEN, { paths: ['/open/*'] }),
  on('mixed.test', 'mixed-closed', { enabled: true }),
  on('closed.test', 'closed', { enabled: true }),
  on('later.test', 'later', { enabled: true }, { cookies: { a: null } }),
];

let product: Product;
const configOf = (url: string, routes: object[]) =>
  ({
    pools: { web: { backends: [{ id: 'a', url }] } },
    routeDefaults: { pool: 'web', request: { trustedProxies: ['127.0.0.1'] } },
    routes,
    shards: { count: 1, replicas: 1, regions: ['weur'] },
  }) as ConfigDocument;
beforeAll(async () => {
  product = await startProduct({
    entry: TRACED_ENTRY,
    mocks: 1,
    env: { ROUNDEL_PURGE_TOKEN: TOKEN, ROUNDEL_READ_TOKEN: READ_TOKEN },
    config: ([origin]) => configOf(origin?.url ?? '', ROUTES),
  });
});
afterAll(() => product?.stop());

/** `hostAndPath` is a URL without its scheme. */
function send(method: string, hostAndPath: string, headers: Headers = {}) {
  const slash = hostAndPath.indexOf('/');
  return requestEdge(product.url, hostAndPath.slice(0, slash), {
    method,
    path: hostAndPath.slice(slash),
    headers,
  });
}
const statusOf = async (...args: Parameters<typeof send>) => (await send(...args)).status;

/** Stores a page, and returns a function that returns whether it is still a hit. */
async function stored(hostAndPath: string, tagLine = 'X-None: 1', headers: Headers = {}) {
  const path = hostAndPath.slice(hostAndPath.indexOf('/'));
  product.origins[0]?.script({
    on: `GET ${path}`,
    answer: `200\nCache-Control: max-age=600\n${tagLine}\n\nx`,
  });
  const isHit = async () =>
    `${(await send('GET', hostAndPath, headers)).headers['cache-status']}`.includes('; hit');
  await waitUntil(isHit);
  await product.settled();
  return isHit;
}
async function hits(pages: readonly (() => Promise<boolean>)[]) {
  const found = [];
  for (const isHit of pages) found.push(await isHit());
  return found;
}
/** Header names are in lower case, since `fetch` and a socket spell them differently. */
const forwarded = (path: string) =>
  product.origins[0]?.ledger
    .wire({ on: `PURGE ${path}`, fields: ['authorization', 'fastly-key'] })
    .map((request) => request.replace(/^[\w-]+:/gm, (name) => name.toLowerCase()));

describe(
  'a purge by the admin API',
  onlyIf(defaultWorld === 'plain', 'needs visitors of two schemes'),
  () => {
    const purge = async (json: object) =>
      (await (await product.admin('/v1/purge', { method: 'POST', json })).json()) as {
        purgeId: string;
        matched: number;
      };

    it.each([
      ['urls', 'https://closed.test/both/1', '/both/1', {}],
      ['urls', 'http://closed.test:80/both/2', '/both/2', { soft: true }],
      ['prefixes', 'https://closed.test:443/both/3/', '/both/3/a', {}],
      ['prefixes', 'http://closed.test/both/4/', '/both/4/a', { soft: true }],
    ])('of the %s %s reaches both schemes', async (kind, url, path, options) => {
      const pages = [
        await stored(`closed.test${path}`),
        await stored(`closed.test${path}`, undefined, HTTPS),
      ];
      const selection = { [kind]: [url], ...options };
      expect((await purge({ ...selection, dryRun: true })).matched).toBe(2);
      const { purgeId } = await purge(selection);
      expect(await hits(pages)).toEqual([false, false]);
      const event = await waitUntil(async () => {
        const response = await product.admin('/v1/events?type=purged');
        const { events } = (await response.json()) as { events: { subject: string; detail: object }[] };
        return events.find(({ subject }) => subject === purgeId);
      });
      expect(event.detail).toMatchObject({ [kind]: 1 });
    });
  },
);

describe('a purge with a token', () => {
  it('reaches both schemes', onlyIf(defaultWorld === 'plain', 'needs visitors of two schemes'), async () => {
    const pages = [await stored('token.test/k'), await stored('token.test/k', undefined, HTTPS)];
    expect(await statusOf('PURGE', 'token.test/k', BEARER)).toBe(200);
    expect(await hits(pages)).toEqual([false, false]);
  });

  it('reaches every route of the URL, whichever route it takes itself', async () => {
    const pages = [
      await stored('token.test/a?x=1'),
      await stored('token.test/a?x=1', undefined, { cookie: 'beta=1' }),
      await stored('token.test/a?x=2'),
      await stored('closed.test/a?x=1'),
    ];
    expect(await statusOf('PURGE', 'token.test/a?x=1', BEARER)).toBe(200);
    expect(await hits(pages)).toEqual([false, false, true, true]);
    expect(forwarded('/a?x=1')).toEqual([]);
  });

  it('is forwarded without it by a route that accepts no purges, and purges too if the origin agrees', async () => {
    const page = await stored('closed.test/b');
    product.origins[0]?.script({ on: 'PURGE /b', answer: '405\n\nno', times: 1 });
    expect(
      await statusOf('PURGE', 'closed.test/b', { 'fastly-key': TOKEN, authorization: 'Basic b3du' }),
    ).toBe(405);
    product.origins[0]?.script({ on: 'PURGE /b', answer: '200\n\npurged behind' });
    expect(await statusOf('PURGE', 'closed.test/b')).toBe(200);
    expect(await page()).toBe(true);
    expect(`${(await send('PURGE', 'closed.test/b', BEARER)).body}`).toBe('purged behind');
    expect(await page()).toBe(false);
    expect(forwarded('/b')).toEqual(['PURGE /b\nauthorization: Basic b3du', 'PURGE /b', 'PURGE /b']);
  });

  it("returns the edge's error instead of the origin's 200 if the edge's own purge fails", async () => {
    const page = await stored('closed.test/refused');
    product.origins[0]?.script({ on: 'PURGE /refused', answer: '200\n\npurged behind' });
    expect(await statusOf('PURGE', 'closed.test/refused', { authorization: `Bearer ${READ_TOKEN}` })).toBe(
      403,
    );
    expect([forwarded('/refused'), await page()]).toEqual([['PURGE /refused'], true]);
  });

  it('finds a page by a URL with parameters that the route removes', async () => {
    const page = await stored('own.test/j?a=1');
    expect(await statusOf('PURGE', 'own.test/j?utm_source=x&a=1', BEARER)).toBe(200);
    expect(await page()).toBe(false);
  });

  it('is left to a route that names the method', async () => {
    await send('PURGE', 'own.test/varnish/c', { authorization: 'Bearer of-the-origin' });
    expect(forwarded('/varnish/c')).toEqual(['PURGE /varnish/c\nauthorization: Bearer of-the-origin']);
    expect(await statusOf('PURGE', 'own.test/c', { authorization: 'Bearer of-the-origin' })).toBe(401);
  });
});

describe('a purge from an address in purgeAllow', () => {
  it('needs no token, unlike one from another address', async () => {
    const page = await stored('cms.test/d', undefined, HTTPS);
    for (const headers of [{}, from(STRANGER), from(`${CMS}, ${STRANGER}`)]) {
      expect(await statusOf('PURGE', 'cms.test/d', headers)).toBe(401);
    }
    expect(await statusOf('PURGE', 'token.test/d', from(CMS))).toBe(401);
    expect(await page()).toBe(true);
    expect(await statusOf('PURGE', 'cms.test/d', from(CMS))).toBe(200);
    expect(await page()).toBe(false);
    expect(await statusOf('PURGE', 'cms.test/d', { ...from(STRANGER), ...BEARER })).toBe(200);
  });

  it(
    'may have an absolute target, as MediaWiki sends it',
    onlyIf(defaultWorld === 'plain', 'needs the edge as a proxy'),
    async () => {
      const page = await stored('cms.test/wiki/A*', undefined, HTTPS);
      const head = [
        'PURGE http://cms.test/wiki/A* HTTP/1.1',
        'Host: cms.test',
        'User-Agent: MediaWiki/1.39.0 CdnCacheUpdate',
      ];
      await rawExchange(
        product.url,
        [...head, `X-Forwarded-For: ${CMS}`, 'Connection: close', '', ''].join('\r\n'),
      );
      expect(await page()).toBe(false);
    },
  );

  it('purges a directory, or the whole site, and no other site', async () => {
    const all = async () => [
      await stored('cms.test/files/e?v=1', undefined, HTTPS),
      await stored('cms.test/e'),
      await stored('mixed.test/open/e'),
    ];
    let pages = await all();
    expect(await statusOf(BAN, 'cms.test/files/*', from(CMS))).toBe(200);
    expect(await hits(pages)).toEqual([false, true, true]);
    pages = await all();
    expect(await statusOf('PURGE', 'cms.test/.*', { ...from(CMS), 'x-purge-method': 'regex' })).toBe(200);
    expect(await hits(pages)).toEqual([false, false, true]);
  });

  it.each<[string, string, string, Headers]>([
    [
      'X-Magento-Tags: store,cat_p_1',
      'PURGE',
      'cms.test/',
      { 'x-magento-tags-pattern': '((^|,)cat_p_1(,|$))' },
    ],
    ['Cache-Tags: node:1 rendered', BAN, 'cms.test/tags', { 'cache-tags': 'node:1 node:2' }],
    ['Purge-Cache-Tags: node:1 rendered', BAN, 'cms.test/', { 'purge-cache-tags': 'node:2|node:1' }],
    [
      'X-Cache-Tags: p-1,home',
      'PURGE',
      'cms.test/',
      { 'x-purge-method': 'tags', 'x-cache-tags-pattern': 'p-1' },
    ],
    ['xkey: k1 k2', 'PURGE', 'cms.test/', { 'xkey-purge': 'k1' }],
  ])(
    'purges responses with %s, but none of routes that do not list it',
    async (line, method, hostAndPath, headers) => {
      const name = line.split(':')[0];
      const pages = [
        await stored(`cms.test/${name}`, line),
        await stored(`cms.test/files/${name}`, line),
        await stored(`cms.test/${name}-10`, line.replace('1', '10')),
        await stored(`closed.test/${name}`, line),
        await stored(`mixed.test/${name}`, line),
      ];
      expect(await statusOf(method, hostAndPath, { ...from(CMS), ...headers })).toBe(200);
      expect(await hits(pages)).toEqual([false, false, true, true, true]);
    },
  );

  it('purges a response that a HEAD has revalidated', async () => {
    const page = await stored('cms.test/renewed', 'xkey: renewed');
    const script = '200\nCache-Control: max-age=600\nxkey: renewed\nX-Renewed: 1\n\nx';
    product.origins[0]?.script({ on: 'HEAD /renewed', answer: script });
    await send('HEAD', 'cms.test/renewed', { 'cache-control': 'no-cache' });
    await waitUntil(async () => (await send('GET', 'cms.test/renewed')).headers['x-renewed']);
    expect(await statusOf('PURGE', 'cms.test/', { ...from(CMS), xkey: 'renewed' })).toBe(200);
    expect(await page()).toBe(false);
  });

  it('purges everything of the routes that list it, and nothing else', async () => {
    const pages = [await stored('cms.test/f'), await stored('mixed.test/f'), await stored('closed.test/f')];
    expect(await statusOf('PURGE', 'cms.test/', { ...from(CMS), 'x-magento-tags-pattern': '.*' })).toBe(200);
    expect(await hits(pages)).toEqual([false, true, true]);
  });

  it('is refused whole if a route that may have cached a part does not list it', async () => {
    const pages = [await stored('mixed.test/open/g', 'xkey: g'), await stored('mixed.test/g', 'xkey: g')];
    for (const refused of [
      await send('PURGE', 'mixed.test/*', from(CMS)),
      await send('PURGE', 'mixed.test/', { ...from(CMS), xkey: 'g' }),
    ]) {
      expect([refused.status, JSON.parse(`${refused.body}`).detail]).toEqual([
        403,
        expect.stringContaining('route "mixed-closed"'),
      ]);
    }
    expect(await hits(pages)).toEqual([true, true]);
    expect(await statusOf('PURGE', 'mixed.test/open/*', from(CMS))).toBe(200);
    expect(await hits(pages)).toEqual([false, true]);
  });

  it('purges only the home page for BAN /, and reports that', async () => {
    const pages = [await stored('cms.test/'), await stored('cms.test/l')];
    expect(JSON.parse(`${(await send(BAN, 'cms.test/', from(CMS))).body}`)).toMatchObject({
      purged: { urls: ['http://cms.test/'] },
      matched: 1,
    });
    expect(await hits(pages)).toEqual([false, true]);
  });

  it('gets 422 for a pattern that is not understood', async () => {
    const refused = await send('PURGE', 'cms.test/.*.css', { ...from(CMS), 'x-purge-method': 'regex' });
    expect([refused.status, JSON.parse(`${refused.body}`).detail]).toEqual([
      422,
      expect.stringMatching(/^target: is an unsupported pattern/),
    ]);
  });

  it('is explained, in a dry run and when it happens', async () => {
    const post = async (path: string, json: object) =>
      (await product.admin(path, { method: 'POST', json })).json() as Promise<{ token: string }>;
    const dry = (clientIp: string) =>
      post('/v1/explain', { method: 'PURGE', url: 'http://cms.test/*', clientIp });
    const allowed = {
      route: 'cms',
      rules: [{ rule: 'purge', passes: true, reason: `the IP address ${CMS} is in cache.purgeAllow` }],
      cache: { decision: 'purge', reason: 'prefix' },
    };
    expect(await dry(CMS)).toMatchObject(allowed);
    expect(await dry(STRANGER)).toMatchObject({
      rules: [{ passes: false }],
      cache: { reason: 'unauthorized' },
    });
    const { token } = await post('/v1/explain/token', {});
    const { headers } = await send('PURGE', 'cms.test/*', { ...from(CMS), 'roundel-explain': token });
    const recorded = () => product.admin(`/v1/explain/${headers['roundel-explain-id']}`);
    await waitUntil(async () => (await recorded()).ok);
    expect(await (await recorded()).json()).toMatchObject({ ...allowed, status: 200 });
  });

  // These change the configuration.
  const configure = (routes: object[]) => product.configure(configOf(product.origins[0]?.url ?? '', routes));
  const later = on('later.test', 'later', OPEN, { cookies: { a: null } });

  it('leaves no response that the route stored before it listed the address', async () => {
    const page = await stored('later.test/h', 'xkey: h');
    await configure([...ROUTES.slice(0, -1), later]);
    expect(await statusOf('PURGE', 'later.test/', { ...from(CMS), xkey: 'h' })).toBe(200);
    expect(await page()).toBe(false);
  });

  it("is all or nothing if its Host is the cache's, and leaves sites with their own list alone", async () => {
    const purge = () =>
      send('PURGE', '127.0.0.1/', { ...from(CMS), 'x-magento-tags-pattern': '((^|,)m(,|$))' });
    const sites = (other: object) => [
      on('cms.test', 'cms', OPEN),
      on('closed.test', 'closed', other),
      { id: 'default' },
    ];
    await configure(sites({ enabled: true }));
    const page = await stored('cms.test/m', 'X-Magento-Tags: m');
    const refused = await purge();
    expect([refused.status, JSON.parse(`${refused.body}`).detail, await page()]).toEqual([
      403,
      expect.stringMatching(/route "closed".* of its own/),
      true,
    ]);
    await configure(sites({ enabled: true, purgeAllow: [] }));
    const other = await stored('closed.test/m', 'X-Magento-Tags: m');
    expect(JSON.parse(`${(await purge()).body}`)).toMatchObject({
      purged: { tags: ['m'], routes: ['cms'] },
      matched: 1,
    });
    expect(await hits([page, other])).toEqual([false, true]);
  });

  it("reads tags from the route's own tagsHeader", async () => {
    await configure([on('cms.test', 'cms', { ...OPEN, tagsHeader: 'X-Section' })]);
    const page = await stored('cms.test/n', 'X-Section: n');
    expect(await statusOf(BAN, 'cms.test/', { ...from(CMS), 'x-section': 'n' })).toBe(200);
    expect(await page()).toBe(false);
  });

  it('deletes no key-value entry, even where every route lists it', async () => {
    await configure([later]);
    const entryPath = '/v1/kv/orders/i';
    await product.admin(`${entryPath}?tags=i`, { method: 'PUT', body: 'x' });
    const page = await stored('later.test/i', 'xkey: i');
    expect(await statusOf('PURGE', 'later.test/', { ...from(CMS), xkey: 'i' })).toBe(200);
    expect([await page(), (await product.admin(entryPath)).status]).toEqual([false, 200]);
    expect(await statusOf('PURGE', 'later.test/', { ...BEARER, xkey: 'i' })).toBe(200);
    expect((await product.admin(entryPath)).status).toBe(200);
    await product.api.purge({ namespaces: ['orders'], keyTags: ['i'] });
    expect((await product.admin(entryPath)).status).toBe(404);
  });
});
