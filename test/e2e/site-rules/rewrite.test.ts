// `routes[].rewrite` in the whole product, in front of an origin that behaves like a bucket.

import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import type { IncomingMessage, OutgoingHttpHeaders } from 'node:http';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { text } from 'node:stream/consumers';
import { gzipSync } from 'node:zlib';
import { convertV4MiniflareOptions, Miniflare } from 'miniflare';
import { afterAll, beforeAll, beforeEach, describe, expect, it, onTestFinished } from 'vitest';
import type { ConfigDocument } from '../../../core/config/schema/schema.ts';
import type { Explanation } from '../../../core/control-plane/api/explain.ts';
import { explanationText } from '../../../local/admin/inspect.ts';
import { type EdgeRequest, problemOf, requestEdge } from '../../support/clients/request-edge.ts';
import { basic, hashOf } from '../../support/clients/site-passwords.ts';
import { roundelAt } from '../../support/local/roundel-command.ts';
import { closedUrl } from '../../support/origins/closed-url.ts';
import { useOrigin } from '../../support/origins/use-origin.ts';
import { TRACED_ENTRY } from '../../support/product/bundles.ts';
import { defaultWorld, fromClient, type Product, startProduct } from '../../support/product/product.ts';
import { waitUntil } from '../../support/wait-until.ts';

const FILES = {
  '/index.html': 'release 1',
  '/assets/app.js': 'script',
  '/about.html': 'about',
  '/docs/index.html': 'docs',
  '/files/a.zip': 'archive',
  '/errors/down.html': 'back soon',
  '/private/keys': 'keys',
};
let files: Record<string, string>;
/** Replies that take precedence over the files, by method and URL. */
let replies: Record<string, [status: number, headers: OutgoingHttpHeaders, body?: string]>;
let seen: { line: string; body: string; headers: IncomingMessage['headers'] }[];

const bucket = useOrigin(async (request, response) => {
  const { method, url = '', headers } = request;
  seen.push({ line: `${method} ${url}`, body: await text(request), headers });
  const body = files[url.split('?')[0] ?? ''];
  const reply = replies[`${method} ${url}`];
  if (reply) response.writeHead(reply[0], reply[1]).end(reply[2]);
  else if (url === '/busy') response.writeHead(503, { 'retry-after': '7' }).end('busy');
  else if (url === '/verify') {
    const user = headers['x-login'];
    response.writeHead(user ? 200 : 401, user ? { 'x-who': user } : {}).end();
  } else if (url === '/me')
    response.writeHead(200, { 'cache-control': 'max-age=600' }).end(`for ${headers['x-who']}`);
  else if (url === '/large') response.writeHead(404, { 'content-length': 600_000 }).end('x'.repeat(600_000));
  else if (url === '/endless') response.writeHead(404).write('no such');
  else if (body === undefined) response.writeHead(404).end('no such key');
  else {
    const isZipped = headers['x-zip'] !== undefined;
    response.writeHead(200, {
      'cache-control': 'max-age=600',
      etag: `"${body.replace(' ', '-')}"`,
      ...(isZipped && { 'content-encoding': 'gzip' }),
    });
    response.end(isZipped ? gzipSync(body) : body);
  }
});

const ANN = basic('ann:secret');
const basicAuth = { users: { ann: hashOf('secret') } };
const SPA = { onStatus: [404], paths: ['/index.html'] };
const on = (...paths: string[]) => ({ match: { paths } });

let product: Product;
let pools: object;
let host = '';
let sites = 0;

beforeAll(async () => {
  const { url } = bucket;
  pools = {
    bucket: { backends: [{ id: 'a', url }] },
    narrow: { backends: [{ id: 'a', url, maxInFlight: 1 }] },
    sticky: { backends: [{ id: 'a', url }], affinity: { type: 'cookie' } },
    down: { backends: [{ id: 'a', url: await closedUrl() }] },
  };
  product = await startProduct({ entry: TRACED_ENTRY, env: { ROUNDEL_AFFINITY_SECRET: 'of-the-test' } });
});
beforeEach(() => {
  files = { ...FILES };
  replies = {};
  seen = [];
  host = `site${++sites}.test`;
});
afterAll(() => product?.stop());

const configure = (...routes: object[]) =>
  product.configure({
    pools,
    accessLog: { sampleRatio: 1 },
    routeDefaults: { pool: 'bucket', cache: { enabled: true } },
    routes,
  } as ConfigDocument);
const send = (path: string, request: EdgeRequest = {}) =>
  requestEdge(product.url, host, { path, ...request });
async function page(path: string, request?: EdgeRequest): Promise<string> {
  const { status, body } = await send(path, request);
  return `${status} ${body}`;
}
const statusOf = async (path: string, request?: EdgeRequest) => (await send(path, request)).status;
const lines = () => seen.map(({ line }) => line);
async function untilHit(path: string): Promise<void> {
  await waitUntil(async () => `${(await send(path)).headers['cache-status']}`.includes('hit'));
  await product.settled();
}

describe('after a status', () => {
  it('fetches index.html once for twenty deep links, and one purge updates them all', async () => {
    await configure({ id: 'assets', ...on('/assets/*') }, { id: 'app', rewrite: SPA });
    const links = Array.from({ length: 20 }, (_, n) => `/orders/${n}?tab=${n}`);
    for (const link of links) expect(await page(link)).toBe('200 release 1');
    expect(lines().filter((line) => line.includes('index.html'))).toEqual(['GET /index.html']);
    expect(await page('/assets/gone.js')).toBe('404 no such key');

    files['/index.html'] = 'release 2';
    expect(await page('/orders/1')).toBe('200 release 1');
    const json = { urls: [`http://${host}/index.html`], guarantee: 'strict' };
    expect((await product.admin('/v1/purge', { method: 'POST', json })).status).toBe(200);
    for (const link of links) expect(await page(link)).toBe('200 release 2');
  });

  it('applies conditions and ranges to the new entry, and leaves other methods alone', async () => {
    await configure({ id: 'app', rewrite: SPA });
    await untilHit('/orders/1');
    expect(await page('/orders/2', { headers: { 'if-none-match': '"release-1"' } })).toBe('304 ');
    expect(await page('/orders/3', { headers: { range: 'bytes=0-2' } })).toBe('206 rel');
    expect(await page('/orders/4', { method: 'HEAD' })).toBe('200 ');
    expect(await page('/orders/5', { method: 'DELETE' })).toBe('404 no such key');
  });

  it('still caches the first response, and frees its place at the backend', async () => {
    await configure({ id: 'app', pool: 'narrow', rewrite: SPA, cache: { statusTtlSeconds: { 404: 600 } } });
    expect(await page('/orders/1')).toBe('200 release 1');
    await waitUntil(async () => {
      seen = [];
      return (await page('/orders/1')) === '200 release 1' && seen.length === 0;
    });
  });

  it('tries the paths in order, and ends with the whole first response', async () => {
    const rewrite = { onStatus: [403, 404], paths: ['{path}.html', '{path}/index.html'] };
    await configure({ id: 'app', rewrite, cache: { enabled: false } });
    expect([await page('/about?a=1'), await page('/docs/')]).toEqual(['200 about', '200 docs']);
    expect(lines()).toEqual(
      ['/about?a=1', '/about.html', '/docs/', '/docs/.html', '/docs/index.html'].map((url) => `GET ${url}`),
    );
    expect(await page('/gone')).toBe('404 no such key');
    const { status, body, headers } = await send('/large');
    expect([status, body.length, headers['content-length']]).toEqual([404, 600_000, '600000']);
  });

  it('does not wait for the end of a first response that has none', async () => {
    await configure({ id: 'app', rewrite: SPA });
    expect(await page('/endless')).toBe('200 release 1');
  });

  it("gives a response its own route's headers, CORS and error pages", async () => {
    const of = (id: string) => ({
      id,
      response: { setHeaders: { [`x-${id}`]: '1' } },
      cors: { origins: [`https://${id}.test`] },
      errorPages: { 404: { body: `page of ${id}`, origin: true } },
    });
    await configure({ ...of('second'), ...on('/index.html') }, { ...of('first'), rewrite: SPA });
    const parts = async (path: string) => {
      const { body, headers } = await send(path, { headers: { origin: 'https://second.test' } });
      return [`${body}`, headers['x-first'], headers['x-second'], headers['access-control-allow-origin']];
    };
    expect(await parts('/a')).toEqual(['release 1', undefined, '1', 'https://second.test']);
    files = {};
    host = `other-${host}`;
    expect(await parts('/a')).toEqual(['page of first', '1', undefined, undefined]);
  });

  it('sends an outage page with the first status, for no cache to keep', async () => {
    const rewrite = {
      onStatus: [502, 503],
      paths: ['/errors/gone.html', '/errors/down.html'],
      keepStatus: true,
    };
    await configure(
      {
        id: 'errors',
        ...on('/errors/*'),
        response: { setHeaders: { 'Cache-Control': 'max-age=99', 'CDN-Cache-Control': 'max-age=99' } },
        errorPages: { '5xx': { body: 'inline', origin: true } },
      },
      { id: 'busy', ...on('/busy'), rewrite },
      { id: 'app', pool: 'down', rewrite },
    );
    const headers = { range: 'bytes=0-1', 'if-none-match': '"back-soon"', 'if-match': '"other"' };
    expect(await page('/cart', { headers })).toBe('502 back soon');
    await untilHit('/errors/down.html');
    for (const request of [{}, { headers }]) {
      const busy = await send('/busy', request);
      expect([busy.status, `${busy.body}`]).toEqual([503, 'back soon']);
      expect(busy.headers).toMatchObject({ 'cache-control': 'no-store', 'retry-after': '7' });
      expect([busy.headers.etag, busy.headers['cdn-cache-control']]).toEqual([undefined, undefined]);
    }
    const direct = await send('/errors/down.html');
    expect(direct.headers).toMatchObject({ etag: '"back-soon"', 'cdn-cache-control': 'max-age=99' });
    await waitUntil(async () => /origin-unreachable/.test(await (await product.admin('/v1/events')).text()));

    host = `zipped-${host}`;
    const zipped = await send('/cart', { headers: { 'x-zip': '1', 'accept-encoding': 'gzip' } });
    expect(zipped.body).toEqual(gzipSync('back soon'));
  });
});

describe('at once', () => {
  const downloads = { id: 'dl', ...on('/dl-*'), pool: null, rewrite: { paths: ['/files/{path.1}'] } };

  it('rewrites any method with its query and body, within the limits of both routes', async () => {
    await configure({ ...downloads, request: { bodyBytesMax: 5 } }, { id: 'files' });
    expect(await page('/dl-/a.zip?v=2', { method: 'PUT', body: 'hello' })).toBe('200 archive');
    expect(await statusOf('/dl-a.zip', { method: 'PUT', body: 'hello!' })).toBe(413);
    expect(seen).toMatchObject([{ line: 'PUT /files/a.zip?v=2', body: 'hello' }]);
  });

  it.each([
    [5, 9],
    [9, 5],
  ])('applies the lower of the body limits %i and %i', async (first, second) => {
    await configure(
      { ...downloads, request: { bodyBytesMax: first } },
      { id: 'files', request: { bodyBytesMax: second } },
    );
    const put = (body: string) => statusOf('/dl-a.zip', { method: 'PUT', body });
    expect([await put('hello'), await put('hello!')]).toEqual([200, 413]);
  });

  it("ignores the second route's rewrite, and needs its pool", async () => {
    const toSelf = { id: 'self', ...on('/self/*'), pool: null, rewrite: { paths: ['/self/again'] } };
    await configure(toSelf, { id: 'all', rewrite: { paths: ['/files{path}'] } });
    expect(await page('/a.zip')).toBe('200 archive');
    expect(await problemOf(send('/self/a'))).toMatchObject({ status: 404, code: 'no-route' });
  });

  it('never resolves a dot segment', async () => {
    await configure(downloads, { id: 'files' });
    for (const up of ['../', '%2e%2E/', '..%2f', '..;/', '.%2e%5c', '%252e%252e/', './']) {
      expect(await problemOf(send(`/dl-${up}private/keys`)), up).toMatchObject({ code: 'bad-target' });
    }
    expect(seen).toEqual([]);
  });

  it('lets the second route answer a preflight', async () => {
    const cors = { origins: ['https://app.test'] };
    await configure(
      { ...downloads, basicAuth, deny: ['192.0.2.9'] },
      { id: 'open', ...on('/open'), cors, rewrite: { paths: ['/about.html'] } },
      { id: 'files', ...on('/files/*'), cors },
      { id: 'rest' },
    );
    const preflight = async (path: string, ip = '192.0.2.1') => {
      const headers = {
        origin: 'https://app.test',
        'access-control-request-method': 'GET',
        ...fromClient(ip),
      };
      const response = await send(path, { method: 'OPTIONS', headers });
      return [response.status, response.headers['access-control-allow-origin']];
    };
    expect(await preflight('/dl-a.zip')).toEqual([204, 'https://app.test']);
    expect(await preflight('/dl-a.zip', '192.0.2.9')).toEqual([403, undefined]);
    expect(await preflight('/open')).toEqual([200, undefined]);
    expect(lines()).toEqual(['OPTIONS /about.html']);
  });
});

describe.each([{}, { onStatus: [401, 403, 404, 429] }])('access rules with %j', (when) => {
  const via = { id: 'via', ...on('/via/*'), rewrite: { ...when, paths: ['/{path.1}'] } };

  it('hold for the new path in any spelling, and keep its password from origins', async () => {
    await configure(via, { id: 'private', ...on('/private/*'), basicAuth }, { id: 'rest' });
    expect(await page('/via/private/keys', { headers: ANN })).toBe('200 keys');
    expect(seen.filter(({ headers }) => headers.authorization)).toEqual([]);
    for (const path of [
      'private/keys',
      '/private/keys',
      'Private/keys',
      'private%2fkeys',
      '%70rivate;a/keys',
    ])
      expect(await statusOf(`/via/${path}`), path).toBe(401);
    await send('/via/about.html', { headers: ANN });
    expect(seen.at(-1)?.headers.authorization).toBe(ANN.authorization);
  });

  it('hold for the first route, whose password reaches no origin either', async () => {
    await configure({ ...via, basicAuth }, { id: 'rest' });
    expect(await statusOf('/via/about.html')).toBe(401);
    expect(await page('/via/about.html', { headers: ANN })).toBe('200 about');
    expect(seen.filter(({ headers }) => headers.authorization)).toEqual([]);
  });

  it.each(['first', 'second'])(
    'include forward auth on the %s route, whose pages stay personal',
    async (which) => {
      const forwardAuth = { pool: 'bucket', path: '/verify', copyHeaders: ['X-Who'] };
      await configure(
        { ...via, ...(which === 'first' && { forwardAuth }) },
        { id: 'rest', ...(which === 'second' && { forwardAuth }) },
      );
      for (const user of ['ann', 'ann', 'bob']) {
        const { body, headers } = await send('/via/me', { headers: { 'x-login': user, 'x-who': 'root' } });
        expect([`${body}`, headers['cache-control']]).toEqual([
          `for ${user}`,
          expect.stringContaining('private'),
        ]);
      }
      expect(await statusOf('/via/me', { headers: { 'x-who': 'root' } })).toBe(401);
    },
  );

  it('count a request once for each route', async () => {
    const rateLimit = (requests: number) => ({ requests, windowSeconds: 3_600 });
    await configure(
      { ...via, id: `${host}-first`, rateLimit: rateLimit(9) },
      { id: `${host}-second`, rateLimit: rateLimit(3), rewrite: { ...when, paths: ['/index.html'] } },
    );
    const { headers } = await send('/via/about.html');
    expect(headers.ratelimit).toMatch(/^"default";r=8;t=\d+, "edge-1";r=2;/);
    expect([await statusOf('/a'), await statusOf('/b'), await statusOf('/c')]).toEqual([200, 200, 429]);
  });
});

const CACHED = { 'cache-control': 'max-age=600' };
const DOWNLOADS = { id: 'dl', ...on('/dl/*'), pool: null, rewrite: { paths: ['/files/{path.1}'] } };
const CLEAN_URLS = { onStatus: [404], paths: ['{path}.html', '{path}index.html'] };

describe('purges and invalidations', () => {
  const cloudflare = async (json: object) =>
    (await product.admin('/cloudflare/client/v4/zones/z/purge_cache', { method: 'POST', json })).json();
  const purgeMethod = (path: string, method = 'PURGE') =>
    send(path, { method, headers: fromClient('192.0.2.7') });
  // The emulation of Cloudflare's network is a Node server, which does not know the method BAN.
  const BAN = defaultWorld === 'plain' ? 'BAN' : 'PURGE';
  const open = { cache: { purgeAllow: ['192.0.2.7'] } };
  const routes = [
    { ...DOWNLOADS, match: { paths: ['/dl/*'], methods: ['GET', 'PUT'] } },
    { id: 'form', ...on('/form'), pool: null, rewrite: { paths: ['/scripts/form'] } },
    { id: 'app', ...on('/app/*'), pool: null, rewrite: { paths: ['/index.html'] } },
    { id: 'blog', ...on('/blog/*'), pool: null, rewrite: { paths: ['/posts/post-{path.1}'] } },
    { id: 'spa', ...on('/spa/*'), rewrite: SPA, ...open },
    { id: 'rest', rewrite: CLEAN_URLS, ...open },
  ];
  const urls = (path: string) => product.api.purge({ urls: [`http://${host}${path}`] });
  const prefixes = (path: string) => product.api.purge({ prefixes: [`http://${host}${path}`] });
  function write(method: string, path: string, received: string, headers = {}) {
    replies[`${method} ${received}`] = [204, headers];
    return send(path, { method });
  }
  beforeAll(() => configure(...routes));

  it.each<[string, string, string, () => Promise<unknown>]>([
    ['the URL', '/dl/a.zip?v=1', '/files/a.zip', () => urls('/dl/%61.zip?v=1')],
    ['a clean URL', '/about', '/about.html', () => urls('/about')],
    ['a deep link', '/spa/7', '/index.html', () => urls('/spa/7')],
    ['the prefix', '/dl/a.zip', '/files/a.zip', () => prefixes('/dl/')],
    ['the prefix of a fixed path', '/app/a/b?c', '/index.html', () => prefixes('/app/a/')],
    ['PURGE', '/dl/a.zip', '/files/a.zip', () => purgeMethod('/dl/a.zip')],
    ['a pattern', '/dl/a.zip', '/files/a.zip', () => purgeMethod('/dl/.*', BAN)],
    [
      "Cloudflare's files",
      '/dl/a.zip',
      '/files/a.zip',
      () => cloudflare({ files: [`https://${host}/dl/a.zip`] }),
    ],
    ["Cloudflare's prefixes", '/dl/a.zip', '/files/a.zip', () => cloudflare({ prefixes: [`${host}/dl`] })],
    [
      "Cloudflare's prefix of a page",
      '/dl/a.zip?v=1',
      '/files/a.zip',
      () => cloudflare({ prefixes: [`${host}/dl/a.zip`] }),
    ],
    ['a rewritten write', '/dl/a.zip', '/files/a.zip', () => write('PUT', '/dl/a.zip', '/files/a.zip')],
    [
      'a write that is not rewritten',
      '/dl/a.zip',
      '/files/a.zip',
      () => write('DELETE', '/dl/a.zip', '/dl/a.zip'),
    ],
    ['a write to a clean URL', '/about', '/about.html', () => write('POST', '/about', '/about')],
    [
      'Location',
      '/dl/a.zip',
      '/files/a.zip',
      () => write('POST', '/form', '/scripts/form', { location: '/dl/a.zip' }),
    ],
    [
      'Content-Location',
      '/about',
      '/about.html',
      () => write('POST', '/edit', '/edit', { 'content-location': 'about' }),
    ],
  ])('by %s remove what it serves, and nothing else', async (_, path, file, remove) => {
    for (const cached of [path, '/assets/app.js']) await untilHit(cached);
    files[file] = files['/assets/app.js'] = 'changed';
    expect(await page(path)).not.toBe('200 changed');
    await remove();
    expect([await page(path), await page('/assets/app.js')]).toEqual(['200 changed', '200 script']);
  });

  it('keep the fallback that other URLs share after a write', async () => {
    await untilHit('/spa/7');
    files['/index.html'] = 'changed';
    await write('POST', '/spa/7', '/spa/7');
    expect(await page('/spa/7')).toBe('200 release 1');
  });

  it('report a prefix that cannot be mapped, in every dialect', async () => {
    const warning = expect.stringContaining(`://${host}/posts/`);
    expect((await prefixes('/blog/')).warnings).toEqual([warning]);
    expect((await prefixes('/dl/')).warnings).toBeUndefined();
    expect((await prefixes('/')).warnings).toBeUndefined();
    expect(JSON.parse(`${(await purgeMethod('/blog/.*')).body}`).warnings).toContainEqual(warning);
    expect(await cloudflare({ prefixes: [`${host}/blog`] })).toMatchObject({
      messages: expect.arrayContaining([{ code: 1000, message: warning }]),
    });
    for (const flags of [[], ['--dry-run']])
      expect(
        (await roundelAt(product)('purge', '--prefix', `http://${host}/blog/`, ...flags)).stderr,
      ).toEqual(warning);
  });

  it('by PURGE need the consent of the route that has stored the response', async () => {
    const files = { id: 'files', ...on('/files/*'), cache: { purgeAllow: [] } };
    await configure({ ...DOWNLOADS, ...open }, files, { id: 'rest', ...open });
    const statuses = [];
    for (const path of ['/dl/a.zip', '/dl/.*', '/about']) statuses.push((await purgeMethod(path)).status);
    expect(statuses).toEqual([403, 403, 200]);
  });
});

describe('redirects', () => {
  async function redirect(path: string): Promise<string> {
    const { status, headers } = await send(path);
    return `${status} ${headers.location}`;
  }

  it('name the public path, while the cached response keeps the new one', async () => {
    await configure(DOWNLOADS, { id: 'rest' });
    replies['GET /files/data'] = [301, { ...CACHED, location: '/files/data/' }];
    replies['GET /files/soon'] = [
      200,
      { refresh: '5; url=/files/a.zip', 'content-location': '/files/soon.en' },
    ];
    expect(await redirect('/dl/data')).toBe('301 /dl/data/');
    await untilHit('/dl/data');
    expect([await redirect('/dl/data'), await redirect('/files/data')]).toEqual([
      '301 /dl/data/',
      '301 /files/data/',
    ]);
    expect((await send('/dl/soon')).headers).toMatchObject({
      refresh: '5; url=/dl/a.zip',
      'content-location': '/dl/soon.en',
    });
  });

  it('to another name of the page are followed under its rules, and purges follow them', async () => {
    const admin = { id: 'admin', ...on('/admin'), basicAuth };
    await configure(
      admin,
      { id: 'panel', ...on('/panel/*'), rewrite: { paths: ['/admin.html'] } },
      { id: 'app', rewrite: SPA },
    );
    replies['GET /index.html'] = [301, { ...CACHED, location: '/index' }];
    replies['GET /index'] = [301, { ...CACHED, location: './' }];
    replies['GET /admin.html'] = [307, { location: '/admin' }];
    Object.assign(files, { '/': 'shell', '/admin': 'panel' });
    await untilHit('/orders/7');
    expect(await page('/orders/7')).toBe('200 shell');
    files['/'] = 'changed';
    await product.api.purge({ urls: [`http://${host}/orders/7`] });
    expect(await page('/orders/7')).toBe('200 changed');
    expect([await statusOf('/panel/a'), await page('/panel/a', { headers: ANN })]).toEqual([
      401,
      '200 panel',
    ]);
    expect(seen.at(-1)).toMatchObject({ line: 'GET /admin', headers: expect.not.objectContaining(ANN) });
  });

  it("to another name of the page reach the client if they set the origin's cookie, or answer a write", async () => {
    const pages = { id: 'pages', ...on('/pg/*'), pool: null, rewrite: { paths: ['/pages/{path.1}.html'] } };
    await configure(pages, { id: 'rest', pool: 'sticky' });
    const location = '/pages/form';
    files[location] = 'form';
    replies['GET /pages/form.html'] = replies['POST /pages/form.html'] = [303, { location }];
    expect(await send('/pg/form', { method: 'POST' })).toMatchObject({
      status: 303,
      headers: { location: '/pg/form' },
    });
    expect(lines()).toEqual(['POST /pages/form.html']);
    expect(await send('/pg/form')).toMatchObject({
      status: 200,
      headers: { 'set-cookie': [expect.any(String)] },
    });
    replies['GET /pages/form.html'] = [302, { location, 'set-cookie': 'sid=1' }];
    expect(await send('/pg/form')).toMatchObject({
      status: 302,
      headers: { location, 'set-cookie': expect.arrayContaining(['sid=1']) },
    });
  });

  it("of Cloudflare's static assets lead to the page", async () => {
    const directory = mkdtempSync(join(tmpdir(), 'roundel-assets-'));
    onTestFinished(() => rmSync(directory, { recursive: true }));
    mkdirSync(join(directory, 'site'));
    for (const name of ['index', '404', 'site/about']) writeFileSync(join(directory, `${name}.html`), name);
    const script = 'export default { fetch: (request, env) => env.ASSETS.fetch(request) };';
    const worker = {
      name: 'site',
      script,
      modules: true,
      compatibilityDate: '2025-01-01',
      assets: { directory, binding: 'ASSETS' },
    };
    const assets = new Miniflare(convertV4MiniflareOptions({ workers: [worker], cf: false }));
    onTestFinished(() => assets.dispose());
    await product.configure({
      pools: { assets: { backends: [{ id: 'a', url: (await assets.ready).origin }] } },
      routeDefaults: { pool: 'assets' },
      routes: [
        { id: 'direct', ...on('/index.html') },
        { id: 'app', ...on('/orders/*'), rewrite: SPA },
        { id: 'info', ...on('/info/*'), rewrite: { paths: ['/site/{path.1}'] } },
        { id: 'rest', rewrite: { onStatus: [404], paths: ['/404.html'], keepStatus: true } },
      ],
    });
    expect([await redirect('/index.html'), await redirect('/info/about.html')]).toEqual([
      '307 /',
      '307 /info/about',
    ]);
    expect([await page('/orders/7'), await page('/gone')]).toEqual(['200 index', '404 404']);
  });

  it('of a fixed fallback are skipped if they loop or are permanent', async () => {
    await configure({ id: 'app', rewrite: SPA, cache: { enabled: false } });
    const results = [];
    replies['GET /index'] = [307, { location: '/index.html' }];
    for (const [status, location] of [
      [307, '/'],
      [307, '/index'],
      [301, '/home'],
      [302, '/login'],
    ] as const) {
      replies['GET /index.html'] = [status, { location }];
      results.push(await redirect('/'));
    }
    expect(results).toEqual(['404 undefined', '404 undefined', '404 undefined', '302 /login']);
  });

  it('add the slash that the relative links of an index page need', async () => {
    await configure({ id: 'app', rewrite: CLEAN_URLS });
    expect(await redirect('/docs?a=1')).toBe('301 /docs/?a=1');
    expect([await page('/docs/'), await page('/about'), await page('/gone')]).toEqual([
      '200 docs',
      '200 about',
      '404 no such key',
    ]);
    await untilHit('/docs/');
    const { status, body } = await send('/docs', { headers: { range: 'bytes=0-1' } });
    expect([status, `${body}`]).toEqual([301, '']);
  });
});

describe('a page from another URL', () => {
  it('is not validated by the date of a deleted one', async () => {
    await configure({ id: 'app', rewrite: SPA });
    const date = new Date(1.6e12).toUTCString();
    replies['GET /index.html'] = [200, { ...CACHED, 'last-modified': date }, 'shell'];
    await untilHit('/index.html');
    const results = async (path: string) => [
      await page(path, { headers: { 'if-modified-since': date } }),
      await page(path, { headers: { 'if-range': date, range: 'bytes=2-' } }),
    ];
    expect(await results('/index.html')).toEqual(['304 ', '206 ell']);
    expect(await results('/offer.html')).toEqual(['200 shell', '200 shell']);
  });

  it("may have the error's own status, as the last resort", async () => {
    const to = (...paths: string[]) => ({ onStatus: [404], keepStatus: true, paths });
    await configure(
      { id: 'a', ...on('/a'), rewrite: to('/404') },
      { id: 'b', ...on('/b'), rewrite: to('/404', '/about.html') },
      { id: 'c', ...on('/c'), rewrite: to('/404'), errorPages: { 404: { body: 'inline', origin: true } } },
      { id: 'rest' },
    );
    replies['GET /404'] = [404, {}, 'friendly'];
    expect([await page('/a'), await page('/b'), await page('/c')]).toEqual([
      '404 friendly',
      '404 about',
      '404 inline',
    ]);
  });

  it("keeps the error's challenge and cookies, unless the first route removes them", async () => {
    const rewrite = { onStatus: [401], keepStatus: true, paths: ['/about.html'] };
    await configure(
      { id: 'bare', ...on('/bare'), rewrite, response: { removeHeaders: ['Set-Cookie'] } },
      { id: 'app', rewrite },
    );
    const headers = { 'www-authenticate': 'Basic realm="app"', 'set-cookie': ['a=1', 'b=2'] };
    replies['GET /app'] = replies['GET /bare'] = [401, headers];
    await untilHit('/about.html');
    expect(await send('/app')).toMatchObject({ status: 401, body: Buffer.from('about'), headers });
    for (const path of ['/bare', '/about.html'])
      expect((await send(path)).headers['set-cookie']).toBeUndefined();
  });
});

describe('for the operator', () => {
  const routes = [
    { id: 'dl', ...on('/dl-*'), pool: null, allow: ['0.0.0.0/0'], rewrite: { paths: ['/files/{path.1}'] } },
    { id: 'files', ...on('/files/*', '/index.html'), deny: ['192.0.2.9'] },
    { id: 'app', rewrite: SPA },
  ];
  const explain = (path: string) =>
    product.api.explain({ url: `http://${host}${path}`, clientIp: '192.0.2.1' });

  it('explain follows an unconditional rewrite, and lists the candidates of a conditional one', async () => {
    await configure(...routes);
    const followed = await explain('/dl-a.zip');
    expect(followed).toMatchObject({ route: 'files', rewrittenTo: '/files/a.zip', pool: 'bucket' });
    expect(followed.cacheKey).toContain('/files/a.zip');
    expect(followed.rules.map(({ rule }) => rule)).toEqual(['addresses', 'addresses']);
    expect((await explain('/dl-../keys')).cache).toEqual({ decision: 'refused', reason: 'bad-target' });
    const listed = await explain('/orders/1');
    const candidates = [{ path: '/index.html', route: 'files' }];
    expect(listed).toMatchObject({ route: 'app', rewrite: { route: 'app', onStatus: [404], candidates } });
    expect(listed.rewrittenTo).toBeUndefined();
    expect(explanationText(listed)).toContain('/index.html');
    expect([listed, followed].map((one) => explanationText(one).includes('requested path'))).toEqual([
      true,
      false,
    ]);
  });

  it('logs and traces a request once, under the route that answered', async () => {
    await configure(...routes);
    const made = await product.admin('/v1/explain/token', { method: 'POST', json: {} });
    const { token } = (await made.json()) as { token: string };
    const { headers } = await send('/orders/1', { headers: { 'roundel-explain': token } });
    const traced = await waitUntil(async () => {
      const response = await product.admin(`/v1/explain/${headers['roundel-explain-id']}`);
      return response.ok ? ((await response.json()) as Explanation) : null;
    });
    expect(traced).toMatchObject({ route: 'files', rewrittenTo: '/index.html', status: 200 });
    expect(traced.request.url).toBe(`http://${host}/orders/1`);

    await send('/about.html');
    const logged = () => product.log.filter((line) => line.includes(`"host":"${host}"`));
    await waitUntil(() => logged().length >= 2);
    const [rewritten, plain] = logged().map((line) => JSON.parse(line));
    expect(rewritten).toMatchObject({
      path: '/orders/1',
      rewrittenTo: '/index.html',
      route: 'files',
      attempts: 2,
    });
    expect([plain.path, plain.rewrittenTo]).toEqual(['/about.html', undefined]);
  });
});
