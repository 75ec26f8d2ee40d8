// An operator's questions, asked through the API and the CLI: why is this not cached, what fails, what is slow, and
// what is happening right now.
import { spawn } from 'node:child_process';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, it, onTestFinished } from 'vitest';
import type { RequestLine } from '../../../core/control-plane/api/diagnostics.ts';
import type { TailFilter } from '../../../core/monitoring/metrics/tail-filter.ts';
import { repository } from '../../../local/support/repository.ts';
import type { ScriptInput } from '../../../origin-mock/script.ts';
import { roundelAt } from '../../support/local/roundel-command.ts';
import { TRACED_ENTRY } from '../../support/product/bundles.ts';
import { type Product, startProduct } from '../../support/product/product.ts';
import { waitUntil } from '../../support/wait-until.ts';

const READ_TOKEN = 'test-read-token';
let product: Product;
const script = (one: ScriptInput) => product.origins[0]?.script(one);
const roundel = async (...args: string[]) => (await roundelAt(product)(...args)).stdout;

beforeAll(async () => {
  product = await startProduct({
    entry: TRACED_ENTRY,
    mocks: 1,
    edges: 2,
    env: { ROUNDEL_READ_TOKEN: READ_TOKEN },
    config: ([origin]) => ({
      pools: { web: { backends: [{ id: 'a', url: origin?.url ?? '' }] } },
      accessLog: { query: ['page', 'key'] },
      routes: [
        {
          id: 'preview',
          match: { paths: ['/preview'], query: { key: 'open-sesame' } },
          pool: 'web',
          cache: { enabled: true },
        },
        {
          id: 'shop',
          match: { paths: ['/renewed'] },
          pool: 'web',
          cache: { enabled: true, sessionCookies: ['sid'] },
        },
        { id: 'locked', match: { paths: ['/locked'] }, deny: ['0.0.0.0/0', '::/0'], pool: 'web' },
        { id: 'closed', match: { paths: ['/closed'], methods: ['GET'] }, respond: { status: 503 } },
        { id: 'api', match: { paths: ['/api/*'] }, pool: 'web' },
        {
          id: 'site',
          match: { methods: ['GET'] },
          pool: 'web',
          cache: {
            enabled: true,
            requestDirectives: true,
            maxObjectBytes: 100_000,
            key: { query: { exclude: ['fbclid'] } },
          },
        },
      ],
    }),
  });
});
afterAll(() => product?.stop());

async function get(path: string, headers: Record<string, string> = {}, edge = 0): Promise<Response> {
  const response = await fetch(`${product.urls[edge]}${path}`, { headers });
  await response.arrayBuffer();
  return response;
}

const explain = (path: string) => product.api.explain({ url: `${product.url}${path}` });

describe('why a response is not cached', () => {
  const TTL = 'Cache-Control: max-age=60';
  it.each<
    [
      reason: string,
      header: string | null,
      response: string,
      request?: Record<string, string>,
      more?: ScriptInput,
    ]
  >([
    ['no-freshness', null, '200'],
    ['private', 'cache-control: private, max-age=60', '200\nCache-Control: private, max-age=60'],
    ['no-store', 'cdn-cache-control: no-store', `200\n${TTL}\nCDN-Cache-Control: no-store`],
    ['set-cookie', 'set-cookie: session=…', '200\nETag: "a"\nSet-Cookie: session=secret; Path=/'],
    ['cookie', 'cookie: who=…; …', '200\nETag: "a"', { cookie: 'who=secret; secret' }],
    ['authorization', 'authorization: …', `200\n${TTL}`, { authorization: 'Bearer secret' }],
    ['credentials', 'x-api-key: …', '200\nETag: "a"', { 'x-api-key': 'secret' }],
    ['no-freshness', 'cache-control: public', '200\nCache-Control: public\nETag: "a"'],
    ['zero-ttl', 'cache-control: max-age=0', '200\nCache-Control: max-age=0\nETag: "a"'],
    ['zero-ttl', 'expires: 0', '200\nExpires: 0'],
    ['stale-on-arrival', 'age: 100', `200\n${TTL}\nAge: 100\nETag: "a"`],
    ['cookie', 'cookie: ab=…', '200\nCache-Control: public, max-age=0\nETag: "a"', { cookie: 'ab=secret' }],
    ['no-cache', 'cache-control: no-cache, public', '200\nCache-Control: no-cache, public'],
    ['no-cache', 'cache-control: no-cache', '200\nCache-Control: no-cache\nETag: "a"'],
    ['vary-star', 'vary: *', `200\n${TTL}\nVary: *`],
    ['status', 'status 403', '403'],
    ['too-large', 'content-length: 200000', `200\n${TTL}`, {}, { bodyBytes: 200_000 }],
    ['too-large', null, `200\n${TTL}`, {}, { bodyBytes: 200_000, framing: 'chunked' }],
  ])('is %s, with the header %s', async (reason, header, answer, request = {}, more = {}) => {
    const path = `/${reason}-${header?.length}`;
    script({ on: `${path};*`, answer, ...more });
    for (let i = 0; i < 2; i++) await get(`${path};id=secret?q=secret&hidden`, request);
    const { notCached } = await explain(`${path};id=1?q=other&1`);
    expect(notCached).toMatchObject({ scope: 'url', reasons: [{ reason, header, requests: 2 }] });
    const { urls } = await product.api.cacheUse(100);
    expect(urls.find(({ url }) => url === `${product.url}${path};id=?q=&…`)?.notCached).toEqual(
      notCached?.reasons,
    );
    expect(JSON.stringify(await product.api.cacheUse(100))).not.toMatch(/secret|hidden/);
  });

  it('blames the cookie that a 304 sets', async () => {
    script({ on: '/renewed', times: 1, answer: `200\n${TTL}\nAge: 100\nETag: "a"` });
    await get('/renewed');
    await product.settled();
    script({ on: '/renewed', answer: '304\nETag: "a"\nSet-Cookie: lang=secret' });
    expect((await get('/renewed')).headers.get('cache-status')).toContain('fwd-status=304');
    const { notCached } = await explain('/renewed');
    expect(notCached?.reasons).toContainEqual(
      expect.objectContaining({ reason: 'set-cookie', header: 'set-cookie: lang=…' }),
    );
  });

  it('has no reason for an ordinary miss, but for a reload and for variants by cookie', async () => {
    script({ on: '/varied', answer: `200\n${TTL}\nVary: Cookie` });
    const reasons = async () =>
      (await product.api.cacheUse(100)).urls.find(({ url }) => url.endsWith('/varied'))?.notCached;
    await waitUntil(async () => (await get('/varied')).headers.get('cache-status')?.includes('hit'));
    await product.settled();
    expect(await reasons()).toBeUndefined();
    await get('/varied', { cookie: 'a=1' });
    await get('/varied', { 'cache-control': 'no-cache' });
    expect(await reasons()).toMatchObject([
      { reason: 'vary', header: 'vary: Cookie' },
      { reason: 'request-no-cache', header: 'cache-control: no-cache' },
    ]);
  });

  it('blames campaign parameters only where they are in the cache key', async () => {
    script({ on: '/landing*', answer: `200\n${TTL}` });
    for (const query of ['gclid=1', 'gclid=2', 'a=1&utm_source=mail', 'not_gclid=1', 'a=gclid=', 'fbclid=1'])
      await get(`/landing?${query}`);
    const { notCached } = await product.api.cacheUse(100);
    const blamed = notCached?.urls.filter(({ reasons }) =>
      reasons.some(({ reason }) => reason === 'campaign'),
    );
    expect(blamed?.map(({ url, reasons }) => [new URL(url).search, reasons[0]?.requests])).toEqual([
      ['?gclid=', 2],
      ['?a=&utm_source=', 1],
    ]);
  });

  it('is counted by route in the statistics and metrics, from every isolate, and survives a restart', async () => {
    script({ on: '/preview', answer: '200\nCache-Control: private' });
    for (const edge of [0, 1, 1]) await get('/preview?key=open-sesame', {}, edge);
    await product.apiOf(1).stats();
    await product.api.stats();
    await product.restart();
    const { notCached } = await product.api.cacheUse();
    expect(notCached?.routes).toContainEqual({
      route: 'preview',
      reasons: [expect.objectContaining({ reason: 'private', requests: 3 })],
    });
    expect((await product.api.stats()).totals.routes.preview?.notCached).toEqual({ 'uri-miss': 3 });
    expect(await product.api.metrics()).toContain(
      'roundel_not_cached_total{route="preview",reason="private",cache="uri-miss"} 3',
    );
  });

  it('is explained for a route without a cache, an unknown URL and a live request, and by the CLI', async () => {
    script({ on: '/account', answer: '200\nCache-Control: private' });
    const { token } = await product.api.explainToken();
    await get('/account', { 'roundel-explain': token });
    const [live] = await waitUntil(async () => {
      const explanations = await product.api.explanations();
      return explanations.length > 0 ? explanations : null;
    });
    expect(live?.notCached).toMatchObject({ scope: 'request', reasons: [{ reason: 'private' }] });
    expect((await explain('/api/x')).notCached).toMatchObject({ reasons: [{ reason: 'route-off' }] });
    expect((await explain('/never-requested')).notCached?.scope).toBe('route');
    expect(
      (await product.api.explain({ url: `${product.url}/locked`, clientIp: '192.0.2.1' })).notCached,
    ).toBeUndefined();
    const remedy = live?.notCached?.reasons[0]?.remedy ?? 'none';
    for (const text of [
      await roundel('cache', '--limit', '100'),
      await roundel('explain', `${product.url}/account`),
    ]) {
      expect(text).toMatch(/cache-control: private$/m);
      expect(text).toContain(remedy);
    }
  });
});

describe('traffic', () => {
  it('names the failing and the slow URL, on a route without a cache', async () => {
    script({ on: '/api/pay', answer: '500' });
    script({ on: '/api/report', answer: '200', latency: { type: 'fixed', ms: 300 } });
    for (const path of [
      '/api/pay?card=secret&page=2',
      '/api/pay?card=other&page=2',
      '/api/report',
      '/closed',
    ])
      await get(path);
    const { routes, failingUrls, slowUrls, failures } = await product.api.traffic({ limit: 50 });
    const api = routes.find(({ route }) => route === 'api');
    expect(api).toMatchObject({ requests: 3, failed: 2 });
    expect(api?.p99Ms).toBeGreaterThan(280);
    const url = `${product.url}/api/pay?card=&page=2`;
    expect(failingUrls[0]).toMatchObject({ route: 'api', url, requests: 2, failed: 2 });
    expect(slowUrls.find((one) => one.url.endsWith('/api/report'))?.meanMs).toBeGreaterThan(280);
    expect(failures.slice(0, 2)).toMatchObject([
      { route: 'closed', status: 503, backend: '', error: { code: 'fixed-response' } },
      { url, status: 500, pool: 'web', backend: 'a', error: { code: 'origin-error' } },
    ]);
    expect(await roundel('traffic')).toContain(`500 GET ${url}`);
  });

  it("hides a route's secret parameter from the read token everywhere", async () => {
    script({ on: '/preview', answer: '500' });
    const read = async (path: string, token: string) =>
      (
        await fetch(`${product.url}/_roundel/v1/${path}`, { headers: { authorization: `Bearer ${token}` } })
      ).text();
    const { cursor } = await product.api.tail({});
    product.origins[0]?.reset();
    script({ on: '/preview', answer: '500' });
    for (let i = 0; i < 10; i++) await get('/preview?key=open-sesame');
    for (const path of ['traffic', 'stats', 'cache?limit=100', `tail?after=${cursor}`]) {
      const [admin, reader] = [await read(path, product.adminToken), await read(path, READ_TOKEN)];
      expect([path, admin.includes('open-sesame'), reader.includes('open-sesame')]).toEqual([
        path,
        true,
        false,
      ]);
      expect(reader).toContain('/preview?key=');
    }
  });
});

describe('a tail', () => {
  async function open(filter: TailFilter) {
    let { cursor } = await product.api.tail(filter);
    const seen: RequestLine[] = [];
    return async (lastPath: string): Promise<string[]> => {
      await waitUntil(async () => {
        const tail = await product.api.tail({ ...filter, after: cursor });
        cursor = tail.cursor;
        seen.push(...tail.requests);
        return seen.some(({ url }) => url.endsWith(lastPath));
      });
      return seen.map(({ url }) => new URL(url).pathname);
    };
  }

  it('shows the matching requests of an isolate that did not know of it, each once', async () => {
    script({ on: '/tail/error', answer: '502' });
    script({ on: '/tail/private', answer: '200\nCache-Control: private' });
    const filters = [{}, { status: '5xx' }, { route: 'api' }, { cache: 'private' }, { status: '403' }];
    const tails = await Promise.all(filters.map(open));
    const paths = ['/tail/error', '/api/tail', '/tail/private', '/locked'];
    for (const path of paths) await get(path, {}, 1);
    const seen = await Promise.all(tails.map((until, i) => until(paths.at(i - 1) ?? '')));
    // The unfiltered tail may still be open from the test before.
    expect([seen[0]?.slice(-4), ...seen.slice(1)]).toEqual([paths, ...paths.map((path) => [path])]);
  });

  it('is printed by the CLI as JSON lines, also after a restart of the edge', async () => {
    const env = { ...process.env, ROUNDEL_URL: product.url, ROUNDEL_TOKEN: READ_TOKEN };
    const args = [
      join(repository, 'local/cli.ts'),
      'tail',
      '--json',
      '--route',
      'closed',
      '--status',
      'failed',
    ];
    const child = spawn(process.execPath, args, { env });
    onTestFinished(() => void child.kill());
    const output = { stdout: '', stderr: '' };
    for (const name of ['stdout', 'stderr'] as const)
      child[name].on('data', (text) => (output[name] += text));
    await waitUntil(() => output.stderr !== '');
    await get('/api/tail');
    await get('/closed?token=secret');
    await waitUntil(() => output.stdout.endsWith('\n'));
    expect(JSON.parse(output.stdout)).toMatchObject({ status: 503, url: `${product.url}/closed?token=` });

    const notices = output.stderr;
    await product.kill9();
    await waitUntil(() => output.stderr !== notices);
    await product.restart();
    await waitUntil(async () => (await get('/closed?again=1')) && output.stdout.includes('again'));
  });

  it('leaves the query out of an error that quotes the URL', async () => {
    const { cursor } = await product.api.tail({ status: '404' });
    await (await fetch(`${product.url}/closed?token=secret`, { method: 'PUT' })).text();
    const [line] = await waitUntil(async () => {
      const { requests } = await product.api.tail({ status: '404', after: cursor });
      return requests.length > 0 ? requests : null;
    });
    expect(line?.error).toEqual({ code: 'no-route', detail: `Cannot route PUT ${product.url}/closed?…` });
  });

  it.each([
    ['route', 'nowhere'],
    ['status', '50'],
    ['cache', 'warm'],
  ])('refuses --%s %s', async (name, value) => {
    const { status, stderr } = await roundelAt(product)('tail', `--${name}`, value);
    expect([status, stderr]).toEqual([1, expect.stringContaining(`${name}: `)]);
  });
});
