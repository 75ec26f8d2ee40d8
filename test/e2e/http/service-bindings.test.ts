// Backends behind service bindings, on miniflare with two more Workers. The URL of each names a real server, which must
// never be contacted.
import { once } from 'node:events';
import { readFileSync } from 'node:fs';
import { stripTypeScriptTypes } from 'node:module';
import { type AddressInfo, createServer } from 'node:net';
import { afterAll, afterEach, beforeAll, describe, expect, it } from 'vitest';
import type { ConfigDocument, PoolDocument } from '../../../core/config/schema/schema.ts';
import type { ConfigChanged } from '../../../core/control-plane/api/config.ts';
import { startOrigin } from '../../../origin-mock/start-origin.ts';
import { ApiClient } from '../../../worker/api/client.ts';
import { closedUrl } from '../../support/origins/closed-url.ts';
import { type OnMiniflare, onMiniflare } from '../../support/product/on-miniflare.ts';
import { startProduct } from '../../support/product/product.ts';
import { waitUntil } from '../../support/wait-until.ts';

const TOKEN = 'miniflare-token';
const UNUSABLE = {
  ABSENT: 'does not exist in this Worker',
  A_SECRET: 'is not a service binding or VPC service',
  A_BUCKET: 'is not a service binding or VPC service',
  DIRECTORY: 'is reserved for Roundel itself',
};

let connections = 0;
const decoy = createServer((socket) => {
  connections++;
  socket.on('error', () => {});
  socket.once('data', () =>
    socket.end('HTTP/1.1 200 OK\r\nContent-Length: 5\r\nConnection: close\r\n\r\ndecoy'),
  );
}).listen(0, '127.0.0.1');
let url: string;

beforeAll(async () => {
  if (!decoy.listening) await once(decoy, 'listening');
  url = `http://127.0.0.1:${(decoy.address() as AddressInfo).port}`;
});
afterEach(() => expect(connections).toBe(0));
afterAll(() => void decoy.close());

const bound = (binding: string, more = {}) => ({ id: binding, url, binding, ...more });

describe('backends with a binding', () => {
  let edge: OnMiniflare;
  let api: ApiClient;
  let changed: ConfigChanged;

  beforeAll(async () => {
    const script = stripTypeScriptTypes(readFileSync('test/support/workers/service-worker.ts', 'utf8'));
    edge = await onMiniflare({
      entry: 'worker/index.ts',
      config: 'wrangler.toml',
      variables: { ROUNDEL_ADMIN_TOKEN: TOKEN, A_SECRET: 'hidden-value' },
      buckets: ['A_BUCKET'],
      services: { ONE: script, TWO: script },
    });
    api = new ApiClient({ baseUrl: `${edge.url}/_roundel`, token: TOKEN, fetch });
    const inOrder = {
      strategy: { type: 'first-available' },
      backends: [bound('ONE'), bound('TWO')],
    } satisfies PoolDocument;
    const health = { path: '/health', intervalMs: 1_000, timeoutMs: 1_000, rise: 1, fall: 1 };
    const pools: Record<string, PoolDocument> = {
      one: { backends: [bound('ONE')] },
      network: { backends: [{ id: 'a', url }] },
      based: { backends: [bound('ONE', { url: 'https://inner.test/base' })] },
      named: { backends: [bound('ONE', { hostHeader: 'named.test' })] },
      passed: { backends: [bound('ONE')], passHost: true },
      two: inOrder,
      hasty: { backends: [bound('ONE')], timeouts: { attemptMs: 200 } },
      copies: { backends: [bound('TWO')] },
      probed: { backends: [bound('ONE'), bound('TWO', { hostHeader: 'two.test' })], health },
      throwing: { backends: [bound('ONE')], health: { path: '/?throws=ONE', intervalMs: 3_600_000 } },
      unusable: { backends: Object.keys(UNUSABLE).map((name) => bound(name)), health },
      partly: { backends: [bound('ABSENT'), bound('TWO')] },
      falling: { backends: [bound('ABSENT')], fallbackPool: 'one' },
    };
    const route = (id: string, pool = id) => ({
      id,
      pool,
      match: { headers: { 'x-route': id } },
      response: { exposeBackend: true },
    });
    const routes: ConfigDocument['routes'] = [
      ...Object.keys(pools).map((pool) => route(pool)),
      { ...route('mirrored', 'one'), mirror: { pool: 'copies' } },
      { ...route('cached', 'one'), cache: { enabled: true } },
      { id: 'socket', match: { paths: ['/socket'] }, pool: 'named' },
    ];
    await waitUntil(async () => (await api.send('/ready')).status === 200);
    changed = await api.putConfig({ pools, routes });
    await waitUntil(async () => (await send('one', '/')).status === 200);
  });
  afterAll(() => edge?.stop());

  const send = (route: string, path: string, init: RequestInit = {}) =>
    fetch(edge.url + path, { redirect: 'manual', ...init, headers: { 'x-route': route, ...init.headers } });
  const read = async (route: string, path: string, init?: RequestInit) =>
    (await send(route, path, init)).text();
  const received = async (service: string, path: string) => {
    const worker = await edge.runtime.getWorker(service);
    const response = await worker.fetch('http://service/ledger');
    const ledger = (await response.json()) as { url: string; headers: Record<string, string> }[];
    return ledger.filter((request) => request.url.endsWith(path));
  };

  it('are reached through it, while a backend without one is reached at its URL', async () => {
    expect(await read('one', '/a?b=c')).toBe(`ONE GET ${url}/a?b=c`);
    expect(await read('one', '/form', { method: 'POST', body: 'a=1' })).toBe(`ONE POST ${url}/form a=1`);
    expect(await read('one', '/head', { method: 'HEAD' })).toBe('');
    expect(connections).toBe(0);
    expect(await read('network', '/')).toBe('decoy');
    expect(connections).toBeGreaterThan(0);
    connections = 0;
  });

  it('get the scheme and base path of the URL, and the Host that is configured', async () => {
    expect(await read('based', '/x')).toBe('ONE GET https://inner.test/base/x');
    expect(await read('named', '/host')).toBe('ONE GET http://named.test/host');
    expect(await read('passed', '/x')).toBe(`ONE GET ${edge.url}/x`);
    expect(await received('ONE', '/host')).toMatchObject([
      { headers: { host: 'named.test', 'x-forwarded-host': new URL(edge.url).host } },
    ]);
    expect((await send('named', '/redirect')).headers.get('location')).toBe(`${edge.url}/next`);
  });

  it('stream responses and uploads', async () => {
    const pieces = (await send('one', '/stream')).body?.pipeThrough(new TextDecoderStream()).getReader();
    expect((await pieces?.read())?.value).toBe('data: first\n\n');
    await read('one', '/?open=stream');
    expect((await pieces?.read())?.value).toBe('data: last\n\n');

    const text = 'upload '.repeat(300_000);
    const body = new Blob([text]).stream();
    const echoed = await read('one', '/echo', { method: 'PUT', body, duplex: 'half' });
    expect(echoed === text).toBe(true);
  });

  it('speak WebSocket', async () => {
    const socket = new WebSocket(`${edge.url.replace('http', 'ws')}/socket`);
    await once(socket, 'open');
    socket.send('hello');
    expect((await once(socket, 'message'))[0].data).toBe('hello at named.test');
    socket.close();
  });

  it.each([
    ['/asset', 'asset', 'detail=zero-ttl'],
    ['/gzip', 'squeezed', 'hit'],
  ])('answer %s on a caching route with %s and %s', async (path, text, word) => {
    await waitUntil(async () => {
      const response = await send('cached', path);
      expect(await response.text()).toBe(text);
      return response.headers.get('cache-status')?.includes(`; ${word}`);
    });
  });

  it('can respond with statuses that are otherwise taken for those of Cloudflare', async () => {
    const response = await send('one', '/relayed');
    expect([response.status, await response.text()]).toEqual([521, 'of the service']);
  });

  it('are retried after an exception if the request may be repeated, and keep their other requests', async () => {
    expect(await read('two', '/get?throws=ONE')).toBe(`TWO GET ${url}/get?throws=ONE`);
    const posted = await send('two', '/post?throws=ONE', { method: 'POST', body: 'once' });
    expect([posted.status, await posted.text()]).toEqual([
      502,
      expect.stringContaining('binding ONE threw: out of order'),
    ]);
    expect(await received('TWO', '/post?throws=ONE')).toEqual([]);
    expect(await read('two', '/other')).toBe(`ONE GET ${url}/other`);
  });

  it('time out', async () => {
    const response = await send('hasty', '/?hangs=ONE');
    expect([response.status, await response.text()]).toEqual([504, expect.stringContaining('within 200 ms')]);
  });

  it('get mirrored requests', async () => {
    expect(await read('mirrored', '/copied')).toBe(`ONE GET ${url}/copied`);
    const copy = await waitUntil(async () => (await received('TWO', '/copied'))[0]);
    expect(copy.headers['roundel-mirror']).toBe('1');
  });

  it('are probed through it', async () => {
    const states = async () =>
      Object.values((await api.health()).pools.probed?.backends ?? {}).map(({ state }) => state);
    await waitUntil(async () => (await api.probe('probed')).backends.TWO?.ok);
    expect((await received('TWO', '/health'))[0]).toMatchObject({
      url: 'http://two.test/health',
      headers: { host: 'two.test', 'user-agent': 'roundel-health/1' },
    });
    await read('copies', '/?open=ill');
    await waitUntil(async () => (await states()).join() === 'healthy,unhealthy');
    expect((await api.probe('throwing')).backends.ONE?.error).toBe('binding ONE threw: out of order');
  });

  it.each(Object.entries(UNUSABLE))('report that %s %s', async (name, why) => {
    const problem = `binding ${name} ${why}`;
    expect(changed.warnings).toContainEqual({
      path: `pools.unusable.backends[${Object.keys(UNUSABLE).indexOf(name)}].binding`,
      message: expect.stringContaining(problem),
    });
    expect((await api.status()).problems).toContainEqual(
      expect.objectContaining({
        severity: 'error',
        subject: `unusable/${name}`,
        what: expect.stringContaining(problem),
      }),
    );
    const { candidates, chosen } = await api.explain({
      url: `${edge.url}/`,
      headers: { 'x-route': 'unusable' },
    });
    expect(chosen).toBeNull();
    expect(candidates).toContainEqual(
      expect.objectContaining({ accepted: false, reason: 'no-binding', binding: { name, problem } }),
    );
    expect((await api.probe('unusable')).backends[name]).toMatchObject({ ok: false, error: problem });
  });

  it('leave their requests to others if the binding is unusable', async () => {
    const refused = await send('unusable', '/');
    expect([refused.status, await refused.text()]).toEqual([
      503,
      expect.stringContaining('ABSENT has no usable binding'),
    ]);
    for (const path of ['/1', '/2']) {
      expect(await read('partly', path, { method: 'POST' })).toBe(`TWO POST ${url}${path}`);
    }
    expect(await read('falling', '/')).toBe(`ONE GET ${url}/`);
    expect(changed.warnings?.filter(({ path }) => !/unusable|partly|falling/.test(path))).toEqual([]);
  });
});

describe('on plain workerd', () => {
  it('does not probe the URL when a bound server is late or down, as it does for other backends', async () => {
    const origin = await startOrigin({ name: 'late' });
    origin.hold();
    const services = { LATE: new URL(origin.url).host, DOWN: new URL(await closedUrl()).host };
    const pools = {
      late: { backends: [bound('LATE')], timeouts: { attemptMs: 400 } },
      down: { backends: [bound('DOWN')], health: { path: '/' } },
    };
    const routes = Object.keys(pools).map((id) => ({ id, pool: id, match: { query: { pool: id } } }));
    const product = await startProduct({ services, config: { pools, routes } });
    try {
      expect((await fetch(`${product.url}/?pool=late`)).status).toBe(504);
      expect((await fetch(`${product.url}/?pool=down`)).status).toBe(502);
      expect((await product.api.probe('down')).backends.DOWN?.error).toMatch(/^binding DOWN threw/);
    } finally {
      await product.stop();
      await origin.stop();
    }
  });

  it('has no binding for backends, not even those that the Worker itself fetches from', async () => {
    const pools = { web: { backends: [bound('SHOP'), bound('BYTE_ECHO')] } };
    const product = await startProduct({ config: { pools, routes: [{ id: 'all', pool: 'web' }] } });
    try {
      expect((await fetch(product.url)).status).toBe(503);
      expect((await product.api.status()).problems).toContainEqual(
        expect.objectContaining({
          subject: 'web/SHOP',
          todo: expect.stringContaining('`npm start` has no such bindings'),
        }),
      );
    } finally {
      await product.stop();
    }
  });
});
