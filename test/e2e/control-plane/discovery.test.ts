// Pools that find their backends in DNS or in keys, with real name servers on loopback. Every pool names its resolvers,
// so no query leaves the machine.
import { once } from 'node:events';
import { createServer } from 'node:http';
import { type AddressInfo, connect, createServer as createTcpServer, type Socket } from 'node:net';
import { createClient } from 'redis';
import { afterAll, beforeAll, describe, expect, it, onTestFinished } from 'vitest';
import type { PoolDocument } from '../../../core/config/schema/schema.ts';
import type { DryRun } from '../../../core/control-plane/api/config.ts';
import type { Explained } from '../../../core/control-plane/api/explain.ts';
import type { StoredEvent } from '../../../core/events/event.ts';
import { reservePort } from '../../../tools/bench/harness/reserve-port.ts';
import { startBrowser } from '../../support/clients/browser.ts';
import { startUsers } from '../../support/clients/steady-users.ts';
import { roundelAt } from '../../support/local/roundel-command.ts';
import { silentHost } from '../../support/origins/silent-host.ts';
import { adminCalls } from '../../support/product/admin-calls.ts';
import { type Product, startProduct } from '../../support/product/product.ts';
import { startConsul, startDnsmasq } from '../../support/programs/name-servers.ts';
import { needs } from '../../support/programs/program-path.ts';
import { onlyIf } from '../../support/runner/only-if.ts';
import { FOR_RELEASE } from '../../support/runner/tiers.ts';
import { outlast, waitUntil } from '../../support/wait-until.ts';

const CONFIG_MS = 2_000;
const intervalMs = 1_000;

let product: Product;
beforeAll(async () => {
  product = await startProduct({
    world: 'plain',
    edges: 2,
    redis: true,
    env: { ROUNDEL_AFFINITY_SECRET: 'of-the-test' },
  });
});
afterAll(() => product?.stop());

const { call, read, currentVersion } = adminCalls(() => product);

/** Each test has a pool of its own name, and so its own discovered backends, events and keys. */
let pools = 0;
async function configure(
  definition: (name: string) => PoolDocument,
  others: Record<string, PoolDocument> = {},
) {
  const name = `pool-${++pools}`;
  const version = await product.configure({
    pools: { [name]: definition(name), ...others },
    routes: [{ id: 'all', pool: name }],
  });
  const health = async () => (await product.api.health()).pools[name];
  return {
    name,
    version,
    health,
    holds: async () =>
      Object.fromEntries(
        Object.entries((await health())?.backends ?? {}).map(([id, { hold }]) => [
          id,
          hold?.reason ?? 'listed',
        ]),
      ),
    urls: async () =>
      Object.values((await health())?.backends ?? {})
        .filter(({ hold }) => hold?.reason !== 'omitted')
        .flatMap((one) => one.discovered?.url ?? [])
        .sort(),
    events: async () =>
      (await read<{ events: StoredEvent[] }>('/v1/events?limit=1000')).events
        .filter(({ type, subject }) => subject === name && type.startsWith('discovery-'))
        .sort((a, b) => a.id - b.id),
  };
}

const srv = (resolvers: string[], name = 'web.test') => ({
  type: 'srv' as const,
  name,
  resolvers,
  intervalMs,
});
const kv = (name: string, urls = ['http://127.0.0.1:*']) => ({
  type: 'kv' as const,
  namespace: 'backends',
  prefix: `${name}/`,
  urls,
  intervalMs,
});
const srvRecords = (...backends: { port: number }[]) => [
  'host-record=node.test,127.0.0.1',
  ...backends.map(({ port }) => `srv-host=web.test,node.test,${port}`),
];

async function register(key: string, url: string, ttl = 600): Promise<void> {
  const { status } = await call(`/v1/kv/backends/${encodeURIComponent(key)}?ttl=${ttl}`, {
    method: 'PUT',
    body: url,
  });
  expect(status).toBeLessThan(300);
}

/** Responds with its own URL. */
async function startBackend(host = '127.0.0.1', wantedPort?: number) {
  const server = createServer((request, response) => {
    if (request.url !== '/up') backend.requests++;
    if (backend.fault === 'reset') request.socket.resetAndDestroy();
    else if (backend.fault !== 'silence') response.writeHead(backend.status).end(backend.url);
  });
  await once(server.listen(wantedPort ?? (await reservePort()), host), 'listening');
  const { port } = server.address() as AddressInfo;
  const stop = () => void server.close().closeAllConnections();
  const backend = {
    url: `http://${host}:${port}`,
    id: `${host}-${port}`,
    port,
    status: 200,
    fault: '',
    requests: 0,
    stop,
  };
  onTestFinished(stop);
  return backend;
}

/** How many of `count` requests each backend served; the status for a failure. */
async function shares(count = 12, edge = 0): Promise<Record<string, number>> {
  const counts: Record<string, number> = {};
  for (let i = 0; i < count; i++) {
    const response = await fetch(product.urls[edge] ?? '');
    const text = await response.text();
    const name = response.ok ? text : String(response.status);
    counts[name] = (counts[name] ?? 0) + 1;
  }
  return counts;
}

async function untilServedBy(...backends: { url: string }[]): Promise<void> {
  const wanted = backends
    .map(({ url }) => url)
    .sort()
    .join();
  for (const edge of [0, 1])
    await waitUntil(
      async () =>
        Object.keys(await shares(12, edge))
          .sort()
          .join() === wanted,
      { what: wanted },
    );
}

const explain = async (edge = 0) =>
  (await call<Explained>('/v1/explain', { method: 'POST', json: { url: 'http://a.test/' }, edge })).body;

describe('with dnsmasq', needs('dnsmasq'), () => {
  it('gives three addresses a third each, and none to one that fails its health check', async () => {
    const a = await startBackend('127.0.0.1');
    const [b, c] = [await startBackend('127.0.0.2', a.port), await startBackend('127.0.0.3', a.port)];
    const records = [1, 2, 3].map((n) => `host-record=app.test,127.0.0.${n}`);
    const dns = await startDnsmasq(...records, 'cname=alias.test,app.test');
    const pool = await configure(() => ({
      discovery: { type: 'dns', name: 'Alias.test.', port: a.port, resolvers: [dns.address], intervalMs },
      health: { path: '/up', intervalMs, timeoutMs: 1_000, vantages: ['weur', 'enam', 'wnam'] },
    }));
    const states = async () =>
      (await explain()).candidates
        .map(({ reason }) => reason)
        .sort()
        .join();
    await untilServedBy(a, b, c);
    await waitUntil(async () =>
      Object.values((await pool.health())?.backends ?? {}).every(({ state }) => state === 'healthy'),
    );
    await waitUntil(async () =>
      (await product.api.events()).events.some(({ type }) => type === 'backend-healthy'),
    );
    const { stdout } = await roundelAt(product)('events');
    expect(stdout).toContain(`${pool.name}/`);
    expect(stdout).not.toContain('backend-healthy');
    expect(await shares(300)).toEqual({ [a.url]: 100, [b.url]: 100, [c.url]: 100 });

    a.status = 503;
    await waitUntil(async () => (await states()) === 'healthy,healthy,unhealthy');
    expect(Object.keys(await shares(60)).sort()).toEqual([b.url, c.url]);
  });

  it('takes IPv6 addresses only of a name without IPv4, and the names of targets for https', async () => {
    const dns = await startDnsmasq(
      'host-record=six.test,::1',
      'host-record=both.test,127.0.0.1,::1',
      'srv-host=web.test,both.test,8443,5,30',
    );
    const at = { port: 81, resolvers: [dns.address] };
    await configure(() => ({ discovery: { type: 'dns', name: 'six.test', ...at } }), {
      both: { discovery: { type: 'dns', name: 'both.test', ...at } },
      tls: { discovery: { ...srv([dns.address]), scheme: 'https' } },
    });
    const found = async () =>
      Object.values((await product.api.health()).pools).flatMap(({ backends }) => Object.values(backends));
    await waitUntil(async () => (await found()).length >= 3);
    expect((await found()).map(({ discovered }) => discovered)).toEqual([
      { url: 'http://[::1]:81', weight: 1, priority: 0 },
      { url: 'http://127.0.0.1:81', weight: 1, priority: 0 },
      { url: 'https://both.test:8443', weight: 30, priority: 5 },
    ]);
  });

  it('replaces ten backends one by one under load, without a failed request or a new version', {
    tags: 'slow',
    timeout: 600_000,
  }, async () => {
    const backends = await Promise.all(Array.from({ length: 10 }, () => startBackend()));
    const dns = await startDnsmasq(...srvRecords(...backends));
    // Without retries, a single request to a backend that has stopped would show.
    const pool = await configure(() => ({ discovery: srv([dns.address]), retry: { attemptsMax: 1 } }));
    await untilServedBy(...backends);
    const loads = product.urls.map((url) => startUsers(url, 5, 50));
    for (const old of [...backends]) {
      const next = await startBackend();
      backends.splice(0, 1);
      backends.push(next);
      await dns.serve(...srvRecords(...backends));
      await outlast(intervalMs + CONFIG_MS);
      // A busy machine may be later than that.
      for (const edge of [0, 1])
        await waitUntil(async () =>
          (await explain(edge)).candidates.every(({ backend, accepted }) => backend !== old.id || !accepted),
        );
      old.stop();
      await waitUntil(() => next.requests > 0);
    }
    await Promise.all(loads.map((load) => load.stop()));
    const requests = loads.flatMap((load) => load.requests);
    expect(requests.length).toBeGreaterThan(100);
    expect(requests.filter(({ status }) => status !== 200)).toEqual([]);
    expect(await pool.urls()).toEqual(backends.map(({ url }) => url).sort());
    expect(await currentVersion()).toBe(pool.version);
  });

  it('keeps the list while the name server is down, also across a crash and a rollback, and reports that once', async () => {
    const [a, b] = [await startBackend(), await startBackend()];
    const dns = await startDnsmasq(...srvRecords(a));
    const pool = await configure(() => ({ discovery: srv([dns.address]) }));
    await untilServedBy(a);
    await dns.stop();
    await waitUntil(async () => (await pool.events()).length > 0);
    expect((await pool.health())?.discovery).toMatchObject({
      lastSuccessAt: expect.any(Number),
      lastError: expect.stringContaining(`${dns.address}: the connection failed`),
    });
    await waitUntil(async () =>
      (await product.api.status()).problems.some(({ subject }) => subject === 'discovery'),
    );

    await product.kill9();
    await product.restart();
    expect(await shares()).toEqual({ [a.url]: 12 });
    const json = { discovery: { name: 'other.test' } };
    expect((await call(`/v1/pools/${pool.name}`, { method: 'PATCH', json })).status).toBe(200);
    expect(await pool.urls()).toEqual([a.url]);
    expect(
      (await call('/v1/config/rollback', { method: 'POST', json: { version: pool.version } })).status,
    ).toBe(200);
    expect(await pool.urls()).toEqual([a.url]);

    await dns.serve(...srvRecords(b));
    await untilServedBy(b);
    await waitUntil(async () => (await pool.events()).length > 1);
    expect((await pool.events()).map(({ type }) => type)).toEqual([
      'discovery-failed',
      'discovery-recovered',
    ]);
    await waitUntil(async () =>
      (await product.api.status()).problems.every(({ subject }) => subject !== 'discovery'),
    );
  });

  it('keeps the backend of a target that cannot be resolved, and follows the other records', async () => {
    const [a, b, c] = [await startBackend(), await startBackend(), await startBackend()];
    // Without an address of its own, dnsmasq refuses a name outside its domain.
    const foreign = `srv-host=web.test,node.example,${a.port}`;
    const dns = await startDnsmasq(...srvRecords(b), foreign, 'host-record=node.example,127.0.0.1');
    const pool = await configure(() => ({ discovery: srv([dns.address]) }));
    await untilServedBy(a, b);
    await dns.serve(...srvRecords(c), foreign);
    await untilServedBy(a, c);
    expect((await pool.health())?.discovery?.skipped).toEqual([expect.stringContaining('REFUSED')]);
  });

  it('warns of a pool that gets no backends, although its last list or its fallback serves', async () => {
    const [a, spare] = [await startBackend(), await startBackend()];
    const dns = await startDnsmasq(...srvRecords(a));
    const others = {
      spare: { backends: [{ id: 'spare', url: spare.url }] },
      // dnsmasq refuses this name.
      failing: { discovery: srv([dns.address], 'web.example'), fallbackPool: 'spare' },
    };
    const pool = await configure(() => ({ discovery: srv([dns.address]) }), others);
    const warned = async () =>
      (await product.api.status()).problems
        .flatMap(({ subject, severity }) =>
          severity === 'warning' && subject in { ...others, [pool.name]: 0 } ? subject : [],
        )
        .sort()
        .join();
    await untilServedBy(a);
    await waitUntil(async () => (await warned()) === 'failing');
    await call(`/v1/pools/${pool.name}`, { method: 'PATCH', json: { discovery: { name: 'typo.test' } } });
    await waitUntil(async () => (await warned()) === `failing,${pool.name}`);
  });

  it('believes a name without records only after 30 s, while the monitor hibernates in between', {
    ...FOR_RELEASE,
    timeout: 300_000,
  }, async () => {
    const [a, spare] = [await startBackend(), await startBackend()];
    const dns = await startDnsmasq(...srvRecords(a));
    // workerd evicts an object after ten idle seconds.
    const pool = await configure(
      () => ({ discovery: { ...srv([dns.address]), intervalMs: 15_000 }, fallbackPool: 'spare' }),
      {
        spare: { backends: [{ id: 'spare', url: spare.url }] },
      },
    );
    await untilServedBy(a);
    const emptiedAt = Date.now();
    await dns.serve();
    await untilServedBy(spare);
    expect(Date.now() - emptiedAt).toBeGreaterThanOrEqual(30_000);
    expect(await pool.urls()).toEqual([]);
  });

  const stickyClient = async () => {
    const cookie = (await fetch(product.url)).headers.get('set-cookie')?.split(';')[0] ?? '';
    return async () => (await fetch(product.url, { headers: { cookie } })).text();
  };

  it('holds an omitted backend for its sticky sessions, and for everybody while no listed one is healthy', async () => {
    const [a, b] = [await startBackend(), await startBackend()];
    const dns = await startDnsmasq(...srvRecords(a));
    const pool = await configure(() => ({ discovery: srv([dns.address]), affinity: { type: 'cookie' } }));
    await untilServedBy(a);
    const sticky = await stickyClient();
    await dns.serve(...srvRecords(b));
    await untilServedBy(b);
    expect(await pool.holds()).toEqual({ [a.id]: 'omitted', [b.id]: 'listed' });
    expect(await sticky()).toBe(a.url);
    b.stop();
    expect(await shares()).toEqual({ [a.url]: 12 });
  });

  it.each([
    ['connection', 'omits it'],
    ['connection', 'fails'],
    ['probe', 'omits it'],
    ['probe', 'fails'],
    ["probe's connection", 'fails'],
  ])(
    'drops a held backend at a failed %s while the lookup %s, until it is listed again',
    async (failure, lookup) => {
      const a = await startBackend();
      const dns = await startDnsmasq(...srvRecords(a));
      const pool = await configure(() => ({
        discovery: srv([dns.address]),
        ...(failure !== 'connection' && { health: { path: '/up', intervalMs, fall: 100 } }),
      }));
      await untilServedBy(a);
      await (lookup === 'fails' ? dns.stop() : dns.serve());
      await waitUntil(
        async () => (await pool.holds())[a.id] === (lookup === 'fails' ? 'lookup-failed' : 'omitted'),
      );
      expect(await shares()).toEqual({ [a.url]: 12 });
      const heldUntil = (await pool.health())?.backends[a.id]?.hold?.until;
      if (failure === 'probe') a.status = lookup === 'fails' ? 404 : 500;
      else a.stop();
      if (failure === 'connection') expect(await shares(1)).toEqual({ 502: 1 });
      await waitUntil(async () => (await explain()).candidates.length === 0);
      expect(Date.now()).toBeLessThan(heldUntil ?? 0);

      a.stop();
      const stranger = await startBackend('127.0.0.1', a.port);
      expect([await shares(), stranger.requests]).toEqual([{ 503: 12 }, 0]);
      await dns.serve(...srvRecords(stranger));
      await untilServedBy(stranger);
    },
  );

  it.each(['silence', 'reset', '500'])(
    'lets the health check judge a %s while the lookup fails, so that the backend returns',
    async (fault) => {
      const a = await startBackend();
      const dns = await startDnsmasq(...srvRecords(a));
      const pool = await configure(() => ({
        discovery: srv([dns.address]),
        health: { path: '/up', intervalMs, timeoutMs: 1_000 },
      }));
      await untilServedBy(a);
      await dns.stop();
      await waitUntil(async () => (await pool.holds())[a.id] === 'lookup-failed');
      Object.assign(a, { fault, status: 500 });
      await waitUntil(async () =>
        Object.values((await pool.health())?.backends ?? {}).every(({ state }) => state === 'unhealthy'),
      );
      expect(await pool.holds()).toEqual({ [a.id]: 'lookup-failed' });
      Object.assign(a, { fault: '', status: 200 });
      await untilServedBy(a);
    },
  );

  it('keeps a backend without a health check whose connections time out while the lookup fails', {
    ...onlyIf(process.platform === 'linux', 'needs Linux'),
    tags: 'slow',
  }, async () => {
    const [host, refusing] = [await silentHost(), await startBackend()];
    onTestFinished(host.stop);
    const port = Number(new URL(host.url).port);
    const dns = await startDnsmasq(...srvRecords({ port }, refusing));
    const pool = await configure(() => ({ discovery: srv([dns.address]), timeouts: { attemptMs: 4_000 } }));
    await waitUntil(async () => (await pool.urls()).length === 2);
    await dns.stop();
    await waitUntil(async () => (await pool.holds())[refusing.id] === 'lookup-failed');
    await waitUntil(async () => {
      await shares(1);
      return (await product.api.events()).events.some(
        ({ type, subject }) => type === 'origin-unreachable' && subject === `${pool.name}/127.0.0.1-${port}`,
      );
    });
    // The monitor gets this report after the other.
    refusing.stop();
    await waitUntil(async () => (await shares(1)) && !(refusing.id in (await pool.holds())));
    expect(await pool.urls()).toEqual([host.url]);
  });

  it('finds the replacement of an unreachable backend before the next interval', async () => {
    const [a, b] = [await startBackend(), await startBackend()];
    const dns = await startDnsmasq(...srvRecords(a));
    const pool = await configure(() => ({ discovery: { ...srv([dns.address]), intervalMs: 300_000 } }));
    await untilServedBy(a);
    await dns.serve();
    a.stop();
    await waitUntil(async () => '503' in (await shares(1)));
    await dns.serve(...srvRecords(b));
    await untilServedBy(b);
    expect(await pool.holds()).toEqual({ [b.id]: 'listed' });
  });

  it('lets requests, auth requests and the readiness probe wait for the first list', async () => {
    const [a, spare] = [await startBackend(), await startBackend()];
    const dns = await startDnsmasq(...srvRecords(a));
    let isOpen = false;
    const gate = createTcpServer(async (socket) => {
      socket.on('error', () => {});
      await waitUntil(() => isOpen);
      const resolver = connect(Number(dns.address.split(':')[1]), '127.0.0.1').on('error', () => {});
      socket.pipe(resolver).pipe(socket);
    });
    await once(gate.listen(0, '127.0.0.1'), 'listening');
    onTestFinished(() => void gate.close());
    // Each resolver gets two seconds.
    const discovery = srv(Array(4).fill(`127.0.0.1:${(gate.address() as AddressInfo).port}`));
    await product.configure({
      pools: {
        first: { discovery, fallbackPool: 'spare' },
        auth: { discovery },
        spare: { backends: [{ id: 'spare', url: spare.url }] },
      },
      routes: [
        {
          id: 'private',
          match: { paths: ['/private'] },
          pool: 'spare',
          forwardAuth: { pool: 'auth', path: '/' },
        },
        { id: 'free', match: { paths: ['/free'] }, pool: 'spare' },
        { id: 'all', pool: 'first' },
      ],
    });
    const get = async (path: string) => [await (await fetch(`${product.url}${path}`)).text(), isOpen];
    const responses = Promise.all(['/', '/private', '/_roundel/ready'].map(get));
    expect(await get('/free')).toEqual([spare.url, false]);
    await outlast(200);
    isOpen = true;
    expect(await responses).toEqual([a.url, spare.url, '{"ready":true}'].map((body) => [body, true]));
  });

  it('lets a request wait while a failed first lookup is retried', async () => {
    const a = await startBackend();
    const dns = await startDnsmasq();
    await dns.stop();
    const pool = await configure(() => ({ discovery: { ...srv([dns.address]), intervalMs: 300_000 } }));
    await waitUntil(async () => (await pool.health())?.discovery?.lastError);
    const waiting = shares(1);
    await dns.serve(...srvRecords(a));
    expect(await waiting).toEqual({ [a.url]: 1 });
  });

  const header = (query: Buffer, flags: number, answers = 0) => {
    const message = Buffer.from(query);
    message.writeUInt16BE(flags, 4);
    message.writeUInt16BE(answers, 8);
    return message;
  };
  const FAULTS: Record<string, (socket: Socket, query: Buffer) => void> = {
    'no answer within': () => {},
    SERVFAIL: (socket, query) => socket.write(header(query, 0x8182)),
    truncated: (socket, query) => socket.write(header(query, 0x8380)),
    malformed: (socket, query) => socket.write(header(query, 0x8180, 3)),
    'another query': (socket, query) => socket.write(header(query, 0x8180).fill('x', 15, 16)),
    closed: (socket, query) => socket.end(header(query, 0x8180).subarray(0, 9)),
  };

  it('tries the next resolver after any bad answer, and keeps the list if there is none', async () => {
    const a = await startBackend();
    const dns = await startDnsmasq(...srvRecords(a));
    let fault = 'SERVFAIL';
    const broken = createTcpServer((socket) => {
      socket.on('error', () => {}).once('data', (query: Buffer) => FAULTS[fault]?.(socket, query));
    });
    await once(broken.listen(0, '127.0.0.1'), 'listening');
    onTestFinished(() => void broken.close());
    const pool = await configure(() => ({
      discovery: srv([`127.0.0.1:${(broken.address() as AddressInfo).port}`, dns.address]),
    }));
    await untilServedBy(a);
    await dns.stop();
    for (fault of Object.keys(FAULTS)) {
      await waitUntil(
        async () => (await pool.health())?.discovery?.lastError?.split(';')[0]?.includes(fault),
        { what: fault },
      );
      expect(await pool.urls()).toEqual([a.url]);
    }
  });
});

it('finds 40 of 40 instances in Consul', needs('consul'), async () => {
  const backends = await Promise.all(Array.from({ length: 40 }, () => startBackend()));
  const consul = await startConsul(
    backends.map(({ port }) => ({ id: `api-${port}`, name: 'api', address: '127.0.0.1', port })),
  );
  const pool = await configure(() => ({ discovery: srv([consul], 'api.service.consul') }));
  await waitUntil(async () => Object.keys(await shares(40)).length === 40);
  expect(await pool.urls()).toEqual(backends.map(({ url }) => url).sort());
});

describe('with keys', () => {
  it('responds with 503 while the list is empty, and follows registrations by HTTP and Redis, and their expiry', async () => {
    const [a, b] = [await startBackend(), await startBackend()];
    const pool = await configure((name) => ({ discovery: kv(name) }));
    expect(await shares(1)).toEqual({ 503: 1 });
    await register(`${pool.name}/a`, `${a.url}\n`);
    const redis = await createClient({
      url: `redis://backends:${product.adminToken}@127.0.0.1:${product.redisPort}`,
    }).connect();
    await redis.sendCommand(['SET', `${pool.name}/b`, b.url, 'EX', '600']);
    redis.destroy();
    await untilServedBy(a, b);
    await register(`${pool.name}/a`, a.url, 1);
    await untilServedBy(b);
    expect(await currentVersion()).toBe(pool.version);
    expect(JSON.stringify(await product.api.config())).not.toContain(b.url);
  });

  it("keeps backends in rotation whose keys expired during Roundel's own outage", {
    tags: 'slow',
  }, async () => {
    const [a, b] = [await startBackend(), await startBackend()];
    const pool = await configure((name) => ({ discovery: kv(name) }));
    for (const { id, url } of [a, b]) await register(`${pool.name}/${id}`, url);
    await untilServedBy(a, b);
    await register(`${pool.name}/${b.id}`, b.url, 6);
    await product.kill9();
    await outlast(intervalMs + 6_000);
    await product.restart();
    await waitUntil(async () => (await pool.holds())[b.id] === 'renewing');
    await untilServedBy(a, b);
    await register(`${pool.name}/${b.id}`, b.url);
    await waitUntil(async () => (await pool.holds())[b.id] === 'listed');
  });

  it('skips a key outside `urls`, or without an origin, and names each once', async () => {
    const [a, outside] = [await startBackend(), await startBackend('127.0.0.2')];
    const pool = await configure((name) => ({ discovery: kv(name), health: { path: '/', intervalMs } }));
    const values = { a: a.url, long: 'x'.repeat(100_000), outside: outside.url, path: `${a.url}/admin` };
    for (const [key, value] of Object.entries(values)) await register(`${pool.name}/${key}`, value);
    await untilServedBy(a);
    await waitUntil(async () => (await pool.events()).length >= 3);
    const { lastSuccessAt } = (await pool.health())?.discovery ?? {};
    await waitUntil(async () => (await pool.health())?.discovery?.lastSuccessAt !== lastSuccessAt);
    const keys = (await pool.events()).map(({ detail }) => /\/(\w+)"/.exec(String(detail.reason))?.[1]);
    expect(keys.sort()).toEqual(['long', 'outside', 'path']);
    expect(outside.requests).toBe(0);
  });

  it('takes the first 1,000 of more backends', async () => {
    const pool = await configure((name) => ({ discovery: kv(name) }));
    const redis = await createClient({
      url: `redis://backends:${product.adminToken}@127.0.0.1:${product.redisPort}`,
    }).connect();
    // Nothing is sent to these.
    const urls = Array.from({ length: 1_010 }, (_, n) => `http://127.0.0.1:${2_000 + n}`);
    await Promise.all(urls.map((url, n) => redis.set(`${pool.name}/${n}`, url)));
    redis.destroy();
    await waitUntil(async () => (await pool.urls()).join() === urls.slice(0, 1_000).join(), { pollMs: 500 });
    await waitUntil(async () => (await pool.events()).length === 1);
  });

  it('lets a configured backend disable a discovered one, and shows those in explain, dry runs, metrics and the CLI', async () => {
    const [a, b] = [await startBackend(), await startBackend()];
    const pool = await configure((name) => ({
      discovery: kv(name),
      strategy: { type: 'rendezvous', key: ['url'] },
    }));
    for (const { id, url } of [a, b]) await register(`${pool.name}/${id}`, url);
    await waitUntil(async () => (await explain()).candidates.length === 2);
    expect((await explain()).candidates).toMatchObject([{ isDiscovered: true }, { isDiscovered: true }]);
    const { stdout } = await roundelAt(product)('health');
    expect(stdout).toContain(`${pool.name}/${a.id} (discovered)`);
    expect(stdout).toMatch(new RegExp(`${pool.name} +kv +2 `));

    const path = `/v1/pools/${pool.name}/backends/off`;
    const json = { url: `${a.url}/`, state: 'disabled' };
    const { body } = await call<DryRun>(`${path}?dryRun=1`, { method: 'PUT', json });
    expect(body.warnings ?? []).toEqual([]);
    expect(body.preview.pools[pool.name]?.keysMovedRatio).toBeCloseTo(0.5, 1);
    await call(path, { method: 'PUT', json });
    await untilServedBy(b);
    expect(await pool.urls()).toEqual([b.url]);
    await waitUntil(async () => (await read<string>('/metrics')).includes(`backend="${b.id}"`));
  });

  it('says how to drain or remove a discovered backend, and an override under any id keeps its sticky sessions', async () => {
    const [a, b] = [await startBackend(), await startBackend()];
    const pool = await configure((name) => ({ discovery: kv(name), affinity: { type: 'cookie' } }));
    await register(`${pool.name}/a`, a.url);
    await untilServedBy(a);
    const cookie = (await fetch(product.url)).headers.get('set-cookie')?.split(';')[0] ?? '';
    const sticky = async () => (await fetch(product.url, { headers: { cookie } })).text();
    await register(`${pool.name}/b`, b.url);
    await untilServedBy(a, b);

    const roundel = roundelAt(product);
    const advice = async (...command: string[]) => {
      const { status, stderr } = await roundel(...command);
      expect(status).not.toBe(0);
      return /`roundel (api) (PUT) (\S+) '(.+)'`/.exec(stderr)?.slice(1) ?? [];
    };
    expect(await advice('drain', `${pool.name}/unknown`)).toEqual([]);
    expect((await advice('backend', 'remove', `${pool.name}/${a.id}`))[3]).toContain('disabled');
    expect(await roundel(...(await advice('drain', `${pool.name}/${a.id}`)))).toMatchObject({ status: 0 });
    await untilServedBy(b);
    expect(await sticky()).toBe(a.url);

    const backends = [
      { id: 'other', url: b.url },
      { id: 'old', url: `${a.url}/`, state: 'draining' },
    ];
    await call(`/v1/pools/${pool.name}`, { method: 'PATCH', json: { backends } });
    await waitUntil(async () => (await explain()).candidates.some(({ backend }) => backend === 'old'));
    expect(await sticky()).toBe(a.url);
  });

  it('starts a new discovered backend slowly', async () => {
    const [a, fixed] = [await startBackend(), await startBackend()];
    const pool = await configure((name) => ({
      discovery: kv(name),
      backends: [{ id: 'fixed', url: fixed.url }],
      slowStart: { windowMs: 3_600_000, fromRatio: 0.1 },
    }));
    await untilServedBy(fixed);
    await register(`${pool.name}/a`, a.url);
    await waitUntil(async () => a.url in (await shares()));
    // It gets about 15, and would get 150 without slow start.
    expect((await shares(300))[fixed.url]).toBeGreaterThan(225);
  });

  it('shows discovered backends in the dashboard and counts them in its outage warning, without the actions for configured backends', {
    ...needs('chromium'),
    ...FOR_RELEASE,
  }, async () => {
    const [a, fixed] = [await startBackend(), await startBackend()];
    const pool = await configure((name) => ({
      discovery: kv(name),
      backends: [{ id: 'fixed', url: fixed.url }],
    }));
    const browser = await startBrowser();
    onTestFinished(() => browser.close());
    const page = await browser.newPage();
    await page.goto(`${await product.dashboard()}#pools/${pool.name}/fixed`);
    await page.getByLabel('Token').fill(product.adminToken);
    await page.keyboard.press('Enter');
    await page.getByRole('button', { name: 'Remove' }).waitFor();
    await page.getByText(/Last successful lookup: .*\d/).waitFor();
    const form = page.locator('form.change');
    const preview = async (weight: string) => {
      await form.getByLabel('Weight').fill(weight);
      await form.getByRole('button', { name: 'Preview' }).click();
    };
    await page.getByRole('button', { name: 'Change weight' }).click();
    await preview('1,5');
    await form.getByText(/such as 2/).waitFor();
    // Taking out the last configured backend is an outage only while there is no discovered backend.
    await preview('0');
    await form.getByRole('alert').waitFor();
    await register(`${pool.name}/a`, a.url);
    await form.getByRole('alert').waitFor({ state: 'detached' });
    expect(await form.getByRole('status').count()).toBe(1);

    await page.getByRole('link', { name: a.id }).first().click();
    await page.getByText(a.url).waitFor();
    expect(await page.getByRole('button', { name: 'Remove' }).count()).toBe(0);
  });
});

it('drops a held backend to which Cloudflare cannot connect', async () => {
  const hosted = await startProduct({ world: 'cloudflare' });
  onTestFinished(() => hosted.stop());
  const a = await startBackend();
  await hosted.configure({ pools: { web: { discovery: kv('web') } }, routes: [{ id: 'all', pool: 'web' }] });
  const status = async () => (await fetch(hosted.url)).status;
  const holdOfA = async () => (await hosted.api.health()).pools.web?.backends[a.id]?.hold;
  await hosted.admin('/v1/kv/backends/web%2Fa', { method: 'PUT', body: a.url });
  await waitUntil(async () => (await status()) === 200);
  await hosted.admin('/v1/kv/backends/web%2Fa', { method: 'DELETE' });
  const { until } = await waitUntil(holdOfA);
  expect(await status()).toBe(200);
  a.stop();
  await waitUntil(async () => (await status()) === 503);
  expect(Date.now()).toBeLessThan(until);
});
