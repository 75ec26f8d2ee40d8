// The edge behind a real nginx and a real HAProxy. With their usual settings, both pass on whatever they do not set.
import { once } from 'node:events';
import { readFileSync } from 'node:fs';
import { createServer, type IncomingHttpHeaders } from 'node:http';
import type { AddressInfo } from 'node:net';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { startHaproxy } from '../support/haproxy.ts';
import { startNginx } from '../support/nginx.ts';
import { onlyIf } from '../support/only-if.ts';
import { type Product, startProduct } from '../support/product.ts';
import { needs } from '../support/program-path.ts';
import { waitUntil } from '../support/wait-until.ts';
import { type EdgeRequest, requestEdge } from './request-edge.ts';

/** The proxies connect from PROXY, and the clients from the other addresses. */
const [PROXY, ANN, BOB, STAFF] = ['127.0.0.1', '127.0.0.2', '127.0.0.3', '127.0.0.4'];

const NGINX_LINES = `
  proxy_set_header Host $host;
  proxy_set_header X-Real-IP $remote_addr;
  proxy_set_header X-Forwarded-For $proxy_add_x_forwarded_for;
  proxy_set_header X-Forwarded-Proto $scheme;`;

const nginx = (lines: string) => (url: string) =>
  startNginx(`location / { proxy_pass ${url}; proxy_http_version 1.1; ${lines} }`);

const haproxy = (lines: string) => (url: string) => startHaproxy(new URL(url).host, lines);

const PROXIES = [
  { name: 'nginx', program: 'nginx', start: nginx(NGINX_LINES) },
  {
    name: 'nginx-with-connection',
    program: 'nginx',
    start: nginx(`${NGINX_LINES} proxy_set_header Connection $http_connection;`),
  },
  {
    name: 'haproxy',
    program: 'haproxy',
    start: haproxy('option forwardfor'),
  },
] as const;

interface Page {
  readonly pool: string;
  /** Differs for each request that the origin gets. */
  readonly serial: number;
  readonly headers: IncomingHttpHeaders;
}

describe('a trusted proxy', onlyIf(process.platform === 'linux', 'only Linux has all of 127.0.0.0/8'), () => {
  let product: Product;
  let serial = 0;
  const origin = createServer(({ url = '', headers }, response) => {
    const client = headers['x-client'];
    response.setHeader('cache-control', 'max-age=600');
    if (client) response.setHeader('x-debug', `node=1; client=${client}`);
    if (url.endsWith('/varied')) response.setHeader('vary', 'X-Tenant');
    if (url.endsWith('/moved')) response.writeHead(301, { location: `/blocked?ip=${client}` });
    response.end(JSON.stringify({ pool: url.split('/')[1], serial: ++serial, headers }));
  });

  beforeAll(async () => {
    await once(origin.listen(0, '127.0.0.1'), 'listening');
    const url = `http://127.0.0.1:${(origin.address() as AddressInfo).port}`;
    const poolOf = (name: string) => ({ backends: [{ id: 'a', url: `${url}/${name}` }], passHost: true });
    const site = (id: string, more: object = {}) => ({
      id,
      match: { hosts: [`${id}.test`] },
      pool: 'rest',
      ...more,
    });
    product = await startProduct({
      world: 'plain',
      config: {
        pools: {
          blog: poolOf('blog'),
          shop: poolOf('shop'),
          rest: poolOf('rest'),
          fetched: { ...poolOf('fetched'), passHost: false },
        },
        routeDefaults: { request: { trustedProxies: [PROXY] }, cache: { enabled: true } },
        routes: [
          site('blog', { pool: 'blog', cache: { purgeAllow: [STAFF] } }),
          site('shop', { pool: 'shop', cache: { purgeAllow: [PROXY, STAFF] } }),
          site('tenants', { match: { hosts: ['*.tenants.test'] } }),
          site('fetched', { pool: 'fetched' }),
          site('allow', { allow: [PROXY, STAFF] }),
          site('deny', { deny: [ANN] }),
          site('inside', { match: { hosts: ['clients.test'], clients: [PROXY, STAFF] }, pool: 'shop' }),
          site('limit', { rateLimit: { requests: 1, windowSeconds: 3_600 } }),
          site('roles', { request: { removeHeaders: ['X-User'], setHeaders: { 'X-Role': 'guest' } } }),
          site('echo', {
            pool: 'fetched',
            request: { setHeaders: { 'X-Client': { template: '{client-ip}' } } },
          }),
          site('keyed', { cache: { key: { headers: ['X-Forwarded-Prefix'] } } }),
          site('edge', { request: { trustedHeaders: ['X-Forwarded-Host', 'X-Forwarded-Prefix'] } }),
          site('private', { match: { hosts: ['edge.internal', PROXY] } }),
          { id: 'rest', pool: 'rest' },
        ],
        shards: { count: 1, replicas: 1, regions: ['weur'] },
      },
    });
  });
  afterAll(async () => {
    await product?.stop();
    origin.closeAllConnections();
    origin.close();
  });

  const pageOf = ({ body }: { body: Buffer }): Page => JSON.parse(body.toString());

  for (const { name, program, start } of PROXIES) {
    describe(name, needs(program), () => {
      let proxy: { url: string; stop(): Promise<void> };
      beforeAll(async () => {
        proxy = await start(product.url);
      });
      afterAll(() => proxy?.stop());

      const send = (host: string, path: string, more: EdgeRequest = {}) =>
        requestEdge(proxy.url, host, { from: ANN, ...more, path: `/${name}${path}` });
      const hit = (host: string, path: string, more: EdgeRequest = {}) =>
        waitUntil(async () => {
          const response = await send(host, path, more);
          return response.headers['cache-status']?.includes('hit') ? response : null;
        });
      const naming = (host: string) => ({ 'x-forwarded-host': host, forwarded: `host=${host}` });

      it.each([
        ['blog', 'shop', 'shop'],
        ['shop', 'blog', 'blog'],
        ['blog', 'unnamed', 'rest'],
      ])('keeps a request for %s there, although it names %s', async (site, other, otherPool) => {
        const path = `/${site}-${other}`;
        const forged = pageOf(await hit(`${site}.test`, path, { headers: naming(`${other}.test`) }));
        expect(forged).toMatchObject({
          pool: site,
          headers: { host: `${site}.test`, 'x-forwarded-host': `${site}.test` },
        });
        expect(JSON.stringify(forged.headers)).not.toContain(`${other}.test`);
        expect(pageOf(await hit(`${site}.test`, path)).serial).toBe(forged.serial);
        expect(pageOf(await send(`${other}.test`, path)).pool).toBe(otherPool);
      });

      it('gives the cache and the origin the same host on a route for several hosts', async () => {
        await hit('a.tenants.test', '/tenant', { headers: naming('b.tenants.test') });
        for (const host of ['a.tenants.test', 'b.tenants.test']) {
          expect(pageOf(await hit(host, '/tenant')).headers).toMatchObject({
            host,
            'x-forwarded-host': host,
          });
        }
      });

      it.each(['POST', 'PURGE'])("lets no %s for one site remove another's page", async (method) => {
        const path = `/${method}`;
        const serialOf = async (host: string) => pageOf(await hit(host, path)).serial;
        const [blog, shop] = [await serialOf('blog.test'), await serialOf('shop.test')];
        const request = { method, from: STAFF, headers: naming('shop.test') };
        expect((await send('blog.test', path, request)).status).toBe(200);
        await waitUntil(async () => (await serialOf('blog.test')) !== blog);
        expect(await serialOf('shop.test')).toBe(shop);
      });

      it("passes no client's claim to the origin of a cached route", async () => {
        const claims = [
          ...['url', 'uri', 'host', 'forwarded-for'].map((kind) => `x-original-${kind}`),
          ...['prefix', 'port', 'scheme', 'server', 'ssl'].map((kind) => `x-forwarded-${kind}`),
          ...['x-rewrite-url', 'x-host', 'x-http-method-override', 'x_original_url', 'x_forwarded_for'],
          ...['x-real-ip', 'cf-connecting-ip', 'true-client-ip', 'x-client-ip'],
        ];
        const headers = Object.fromEntries([...claims, 'x-other'].map((claim) => [claim, STAFF]));
        const page = pageOf(
          await send('blog.test', '/claims', { headers: { ...headers, forwarded: `for=${STAFF}` } }),
        );
        const passed = Object.entries(page.headers).filter(([, value]) => value?.includes(STAFF));
        expect(passed).toEqual([['x-other', STAFF]]);
        expect(page.headers['x-real-ip']).toBe(ANN);
      });

      it('passes on a claim that is part of the cache key', async () => {
        const prefixOf = async (headers = {}) =>
          pageOf(await hit('keyed.test', '/keyed', { headers })).headers['x-forwarded-prefix'];
        expect(await prefixOf({ 'x-forwarded-prefix': '/a' })).toBe('/a');
        expect(await prefixOf()).toBeUndefined();
      });

      it.each([
        { connection: 'close, X-Forwarded-For, X-Real-IP, X-Forwarded-Proto' },
        {
          connection: 'X-Forwarded-For',
          forwarded: `for=${STAFF}`,
          'cf-connecting-ip': STAFF,
          'x-real-ip': STAFF,
        },
        { 'x-forwarded-for': `${STAFF}, "` },
      ])("reports the client's address despite %j", async (headers) => {
        const outcomes = async (from: string) => [
          (await send('allow.test', '/', { from, headers })).status,
          (await send('deny.test', '/', { from, headers })).status,
          (await send('shop.test', '/', { from, headers, method: 'PURGE' })).status === 200,
          pageOf(await send('clients.test', '/', { from, headers })).pool,
          pageOf(await send('blog.test', '/', { from, headers, method: 'POST' })).headers['x-real-ip'],
        ];
        expect(await outcomes(ANN)).toEqual([403, 403, false, 'rest', ANN]);
        expect(await outcomes(STAFF)).toEqual([200, 200, true, 'shop', STAFF]);
      });

      it('counts a client under its own address, whatever Connection names', async () => {
        // Each proxy has its own client, since all share the edge's counters.
        const from = `127.0.1.${PROXIES.findIndex((one) => one.name === name) + 1}`;
        expect((await send('limit.test', '/', { from })).status).toBe(200);
        const headers = { connection: 'X-Forwarded-For, X-Real-IP' };
        expect((await send('limit.test', '/', { from, headers })).status).toBe(429);
      });

      it('applies header rules to the spelling with "_"', async () => {
        const headers = { x_user: 'root', x_role: 'root', 'x-other': 'root' };
        const sent = pageOf(await send('roles.test', '/roles', { headers })).headers;
        expect(Object.keys(sent).filter((header) => sent[header] === 'root')).toEqual(['x-other']);
        expect(sent['x-role']).toBe('guest');
      });

      it('gives an echoed address to its own client only', async () => {
        expect((await send('echo.test', '/echo')).headers['x-debug']).toBe(`node=1; client=${ANN}`);
        await hit('echo.test', '/echo');
        expect((await hit('echo.test', '/echo', { from: BOB })).headers['x-debug']).toBeUndefined();
        for (const from of [ANN, ANN, BOB]) {
          expect((await send('echo.test', '/moved', { from })).headers).toMatchObject({
            location: `/blocked?ip=${from}`,
            'cache-control': 'max-age=600, private',
          });
        }
      });
    });
  }

  it.each(['blog.test', 'fetched.test'])(
    'may pass on X_Tenant, which Vary: X-Tenant covers: %s',
    async (host) => {
      const tenantOf = (headers = {}) =>
        waitUntil(async () => {
          const response = await requestEdge(product.url, host, { path: '/varied', headers });
          return response.headers['cache-status']?.includes('hit')
            ? [pageOf(response).headers.x_tenant]
            : null;
        });
      expect(await tenantOf({ x_tenant: 'a' })).toEqual(['a']);
      expect(await tenantOf()).toEqual([undefined]);
    },
  );

  for (const program of ['nginx', 'haproxy'] as const) {
    it(`ignores forged headers with the manual's setup of ${program}`, needs(program), async () => {
      const manual = readFileSync(new URL('../../docs/routing.md', import.meta.url), 'utf8');
      const lines = manual.split(`\`\`\`${program}\n`)[1]?.split('```')[0] ?? '';
      const proxy = await (program === 'nginx' ? nginx(lines) : haproxy(lines))(product.url);
      try {
        const headers = {
          'x-forwarded-host': 'shop.test',
          'x-forwarded-proto': 'https',
          'x-forwarded-for': STAFF,
        };
        const response = await requestEdge(proxy.url, 'unnamed.test', {
          from: ANN,
          path: `/manual-${program}`,
          headers,
        });
        expect(pageOf(response).headers).toMatchObject({
          host: 'unnamed.test',
          'x-forwarded-proto': 'http',
          'x-real-ip': ANN,
        });
      } finally {
        await proxy.stop();
      }
    });
  }

  it.each([
    ['$proxy_host', undefined],
    ['edge.internal', undefined],
    ['unnamed.test', undefined],
    ['edge.test', '/app'],
  ])('that calls the edge %s reports the site in X-Forwarded-Host', needs('nginx'), async (edge, prefix) => {
    const proxy = await nginx(`
      proxy_set_header Host ${edge};
      proxy_set_header X-Forwarded-Host $host;
      proxy_set_header X-Forwarded-Prefix /app;
      proxy_set_header X-Forwarded-For $proxy_add_x_forwarded_for;
      proxy_set_header Connection $http_connection;`)(product.url);
    try {
      const request = { from: ANN, path: `/${edge}`, headers: { connection: 'X-Forwarded-Host' } };
      expect(pageOf(await requestEdge(proxy.url, 'shop.test', request)).pool).toBe('shop');
      const { pool, headers } = pageOf(await requestEdge(proxy.url, 'other.test', request));
      expect([pool, headers.host, headers['x-forwarded-prefix']]).toEqual(['rest', 'other.test', prefix]);
    } finally {
      await proxy.stop();
    }
  });
});
