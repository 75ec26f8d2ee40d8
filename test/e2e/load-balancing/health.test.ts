// Health checks and ejections over real sockets on plain workerd: what probes send and how they are evaluated, how
// failures of users' requests eject a backend, and how soon. The origins' ledgers prove it.
import { once } from 'node:events';
import { readFileSync } from 'node:fs';
import { createServer } from 'node:https';
import type { AddressInfo } from 'node:net';
import { fileURLToPath } from 'node:url';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import type { ConfigDocument } from '../../../core/config/schema/schema.ts';
import type { ProblemDocument } from '../../../core/control-plane/api/common.ts';
import type { Health } from '../../../core/control-plane/api/status.ts';
import type { ProbeResult } from '../../../durable-objects/interfaces/health-monitor.ts';
import { startOrigin } from '../../../origin-mock/start-origin.ts';
import { reservePort } from '../../../tools/bench/harness/reserve-port.ts';
import { closedUrl } from '../../support/origins/closed-url.ts';
import { silentHost } from '../../support/origins/silent-host.ts';
import { adminCalls, badFields, expectProblem } from '../../support/product/admin-calls.ts';
import { defaultWorld, type Product, startProduct } from '../../support/product/product.ts';
import { onlyIf } from '../../support/runner/only-if.ts';
import { LONG_EJECTION, LONG_TIMEOUTS, waitUntil } from '../../support/wait-until.ts';

const closed = await closedUrl();
const tlsFile = (name: string) => fileURLToPath(new URL(`../../support/tls/${name}.pem`, import.meta.url));
let product: Product;
beforeAll(async () => {
  // An operator with his own certificate authority sets this.
  process.env.SSL_CERT_FILE = tlsFile('authority');
  product = await startProduct({
    mocks: 4,
    config: { shards: { count: 1, replicas: 1, regions: ['weur'] } },
  });
});
afterAll(async () => {
  // Other files may run in this process later.
  delete process.env.SSL_CERT_FILE;
  await product?.stop();
});

const { call: send, currentVersion } = adminCalls(() => product);

/** No second round of probes comes, and a busy machine fails none. */
const HOURLY = { path: '/up', intervalMs: 3_600_000, timeoutMs: 60_000 };

type PoolDocument = NonNullable<ConfigDocument['pools']>[string];

/** The pool in use. Each test has its own, because an ejection survives new configuration versions. */
let pool = '';
let pools = 0;

/** Sends all requests to a new pool with all origins, and with these settings. */
async function serve(more: PoolDocument = {}, beforeFirstProbe = () => {}): Promise<void> {
  for (const origin of product.origins) origin.reset();
  beforeFirstProbe();
  const backends = product.origins.map(({ name, url }) => ({ id: name, url }));
  pool = `pool-${++pools}`;
  await product.configure({
    pools: { [pool]: { backends, ...more, outlier: { ...LONG_EJECTION, ...more.outlier } } },
    routes: [{ id: 'all', pool, response: { exposeBackend: true } }],
  });
}

/** The state of the backends, once this many of them have a health status. */
const settled = (statusCount: number) =>
  waitUntil(async () => {
    const shown = (await send<Health>('/v1/health')).body;
    const withStatus = Object.values(shown.pools[pool]?.backends ?? {}).filter(
      ({ epoch }) => epoch > 0,
    ).length;
    return withStatus === statusCount
      ? {
          epoch: shown.epoch,
          states: Object.values(shown.pools[pool]?.backends ?? {}).map(({ state }) => state),
        }
      : null;
  });

describe('a probe on demand', () => {
  interface Probed {
    readonly pool: string;
    readonly version: number;
    readonly backends: Record<string, ProbeResult>;
    readonly unprobed: readonly string[];
  }
  const probe = () => send<Probed>(`/v1/pools/${pool}/probe`, { method: 'POST' });

  it('reports its result for every backend, and changes nothing', async () => {
    const [a, b, c, d] = product.origins;
    const one = { url: a?.url ?? '' };
    const scriptOrigins = () => {
      const script = (status: number, text: string, ...lines: string[]) =>
        [`HTTP/1.1 ${status}`, 'X-Kind: api', ...lines, '', text].join('\n');
      a?.script({ on: '* /up', answer: script(307, '', 'Location: /up2') });
      a?.script({ on: '* /up2', answer: script(200, 'Hello') });
      b?.script({ on: '* /up', answer: script(200, 'Bye') });
      c?.script({ on: '* /up', answer: script(200, ''), bodyBytes: 2 ** 30 });
      d?.script({ on: '* /up', answer: script(302, '', `Location: ${a?.url}/up2`) });
    };
    await serve(
      {
        backends: [
          { id: 'ok', ...one },
          { id: 'named', hostHeader: 'app.example', ...one },
          { id: 'wordless', state: 'disabled', url: b?.url ?? '' },
          { id: 'huge', url: c?.url ?? '' },
          { id: 'away', url: d?.url ?? '' },
          { id: 'closed', url: closed },
        ],
        health: {
          ...HOURLY,
          rise: 1,
          fall: 1,
          headers: { 'X-Probe': '1' },
          followRedirects: true,
          expect: { body: 'Hello', header: { 'X-Kind': 'api' } },
          monitors: [{ path: '/second', expect: {} }],
        },
      },
      scriptOrigins,
    );
    const version = await currentVersion();
    const before = await settled(5);
    const { status, body } = await probe();
    expect([status, body.pool, body.version, body.unprobed]).toEqual([200, pool, version, []]);
    expect(body.backends).toMatchObject({
      ok: { ok: true, status: 200, error: null },
      named: { ok: true, status: 200, error: null },
      wordless: { ok: false, status: 200, error: 'the body does not contain "Hello"' },
      huge: { ok: false, status: 200, error: 'the body does not contain "Hello"' },
      away: { ok: false, status: null, error: `redirected to another origin: ${a?.url}/up2` },
      closed: { ok: false, status: null, error: expect.stringContaining('connection refused') },
    });
    // The origin had far more to send.
    await waitUntil(() => c?.ledger.entries().at(-1)?.outcome === 'client-left');
    expect(await currentVersion()).toBe(version);
    expect(await settled(5)).toEqual(before);
    const hosts = a?.ledger
      .entries({ on: '* /second' })
      .map(({ fields }) => fields.find(([name]) => name.toLowerCase() === 'host')?.[1]);
    expect(new Set(hosts)).toEqual(new Set(['app.example', new URL(one.url).host]));
  });

  it('goes to `health.port`, as scheduled probes do, while clients go to the port of the URL', async () => {
    const [app, management] = product.origins;
    const url = `${app?.url}/base`;
    const port = Number(new URL(management?.url ?? '').port);
    await serve({
      backends: [
        { id: 'plain', url },
        { id: 'named', url, hostHeader: 'app.example' },
      ],
      health: { ...HOURLY, port, rise: 1, fall: 1, monitors: [{ path: '/second' }] },
    });
    expect((await settled(2)).states).toEqual(['healthy', 'healthy']);
    management?.script({ on: '/base/second', answer: '503\n\n' });
    expect((await probe()).body.backends).toMatchObject({ plain: { status: 503 }, named: { status: 503 } });
    await (await fetch(`${product.url}/page`)).text();
    expect(app?.ledger.requestLines({ on: '* /base/*' })).toEqual([expect.stringContaining('/base/page')]);
  });

  it('is refused for a pool that does not exist or has no health check', async () => {
    await serve();
    expect(expectProblem(await send<ProblemDocument>('/v1/pools/none/probe', { method: 'POST' }))).toBe(
      'not-found',
    );
    const unprobed = await send<ProblemDocument>(`/v1/pools/${pool}/probe`, { method: 'POST' });
    expect([unprobed.status, expectProblem(unprobed)]).toEqual([422, 'invalid']);
  });

  it('cannot be defined with a timeout longer than its interval, and the error names the field', async () => {
    const document = { pools: { web: { health: { path: '/up', intervalMs: 1_000, timeoutMs: 1_001 } } } };
    const response = await send<ProblemDocument>('/v1/config', { method: 'PUT', json: document });
    expect([response.status, badFields(response)]).toEqual([422, ['pools.web.health.timeoutMs']]);
  });
});

const ejectedOf = async () =>
  Object.entries((await send<Health>('/v1/health')).body.pools[pool]?.backends ?? {}).flatMap(
    ([id, { ejectedUntil }]) => (ejectedUntil === null ? [] : [[id, ejectedUntil] as const]),
  );
const get = async (path = '/') => {
  const response = await fetch(`${product.url}${path}`);
  await response.arrayBuffer();
  return response.status;
};
const times = async (count: number, path = '/') => {
  const statuses: number[] = [];
  for (let i = 0; i < count; i++) statuses.push(await get(path));
  return statuses;
};

const reasons = async () => {
  const { body } = await send<{ candidates: { backend: string; reason: string }[] }>('/v1/explain', {
    method: 'POST',
    json: { url: `${product.url}/` },
  });
  return Object.fromEntries(body.candidates.map(({ backend, reason }) => [backend, reason]));
};

describe("failures of users' requests", () => {
  it.each(['round-robin', 'random', 'weighted-round-robin', 'weighted-random'] as const)(
    'eject a backend that fails fast after a few errors, under %s',
    async (type) => {
      await serve({ strategy: { type } });
      const [bad] = product.origins;
      bad?.script({ answer: '503' });
      await waitUntil(async () => (await times(10)) && (await ejectedOf()).length > 0);
      expect(bad?.ledger.entries().length).toBeLessThanOrEqual(10);
      const [[id, until] = ['', 0]] = await ejectedOf();
      expect(id).toBe('a');
      expect(until).toBeGreaterThan(Date.now() + 20_000);
      const { body } = await send<{ candidates: { backend: string; reason: string; accepted: boolean }[] }>(
        '/v1/explain',
        { method: 'POST', json: { url: `${product.url}/` } },
      );
      expect(body.candidates.find(({ backend }) => backend === 'a')).toMatchObject({
        accepted: false,
        reason: 'ejected',
      });
    },
  );

  it('keep a backend ejected across configuration versions', async () => {
    await serve({ outlier: { consecutiveGatewayErrors: 2, deviation: 0 } });
    await get();
    // The third error is that of the retest, whose page has worked.
    product.origins[0]?.script({ answer: '503', times: 3 });
    await waitUntil(async () => (await get()) && (await ejectedOf()).length > 0);
    const ejected = await ejectedOf();
    expect(ejected.map(([id]) => id)).toEqual(['a']);
    const backends = product.origins.map(({ name, url }) => ({ id: name, url, weight: 2 }));
    await send(`/v1/pools/${pool}?wait=1`, { method: 'PATCH', json: { backends } });
    expect(await ejectedOf()).toEqual(ejected);
  });

  it('keep a backend ejected only for the set time', async () => {
    await serve({ outlier: { baseEjectionMs: 1_500, consecutiveGatewayErrors: 2, deviation: 0 } });
    const [bad] = product.origins;
    await get();
    bad?.script({ answer: '503' });
    const until = await waitUntil(async () => {
      await get();
      return (await ejectedOf())[0]?.[1];
    });
    bad?.reset();
    await waitUntil(async () => (await get()) && bad?.ledger.entries().length === 1);
    expect(bad?.ledger.entries()[0]?.at).toBeGreaterThanOrEqual(until);
    expect(await ejectedOf()).toEqual([]);
  });

  it('cause an event with the reason and the end of the ejection', async () => {
    await serve({ outlier: { consecutiveLocalErrors: 3 } });
    product.origins[1]?.script({ fault: 'reset' });
    expect(new Set(await times(40))).toEqual(new Set([200]));
    interface Event {
      readonly subject: string;
      readonly detail: { readonly cause: string; readonly until: number };
    }
    const event = await waitUntil(async () => {
      const { body } = await send<{ events: (Event & { type: string })[] }>('/v1/events?limit=50');
      return body.events.find(({ type, subject }) => type === 'backend-ejected' && subject === `${pool}/b`);
    });
    expect(event.detail).toMatchObject({ cause: 'consecutive-local-errors', until: expect.any(Number) });
  });

  it.each([
    // Half of the 20 requests that reach it fail, but neither in a row nor with the errors that are counted in a row.
    ['a high ratio of failures', { failureRatio: 0.5, deviation: 0 }, 'failure-ratio'],
    ['a success rate far below that of the others', { failureRatio: 0 }, 'success-rate'],
  ] as const)('eject a backend because of %s', async (_, rule, cause) => {
    const [a, b, c, d] = product.origins.map(({ url }) => url);
    const backends = [a, b, c, d, d].map((url, index) => ({ id: `b${index}`, url: `${url}/base${index}` }));
    // The interval is long enough for a busy machine to send each backend its ten requests.
    const outlier = { ...rule, minRequests: 10, intervalMs: 4_000, consecutiveGatewayErrors: 0 };
    await serve({ backends, outlier });
    product.origins[3]?.script({ on: '* /base4*', errorRatio: 0.6, errorStatus: 500 });
    await waitUntil(async () => {
      await times(10);
      return (await ejectedOf()).length > 0;
    });
    expect((await ejectedOf()).map(([id]) => id)).toEqual(['b4']);
    const event = await waitUntil(async () => {
      const { body } = await send<{ events: { type: string; subject: string; detail: object }[] }>(
        '/v1/events?limit=50',
      );
      return body.events.find(({ type, subject }) => type === 'backend-ejected' && subject === `${pool}/b4`);
    });
    expect(event.detail).toMatchObject({ cause });
    expect(new Set(await times(10))).toEqual(new Set([200]));
  });

  it('never eject the only backend', async () => {
    const [only] = product.origins;
    await serve({ backends: [{ id: 'only', url: only?.url ?? '' }] });
    only?.script({ answer: '503' });
    expect(await times(12)).toEqual(Array.from({ length: 12 }, () => 503));
    expect(await ejectedOf()).toEqual([]);
  });
});

// On Cloudflare, statuses reveal the cause (platform-responses.test.ts), and sockets reveal nothing.
describe(
  'a backend that cannot be reached',
  onlyIf(defaultWorld === 'plain', 'applies to plain workerd only, and runs there'),
  () => {
    /** An origin that speaks TLS for "localhost", with a certificate of the tests. */
    const secured = async (certificate: 'localhost' | 'untrusted') => {
      const key = readFileSync(tlsFile(`${certificate}-key`));
      const server = createServer({ key, cert: readFileSync(tlsFile(certificate)) }, (_, response) =>
        response.end('secured'),
      );
      await once(server.listen(0, '127.0.0.1'), 'listening');
      return {
        url: `https://localhost:${(server.address() as AddressInfo).port}`,
        stop: () => void server.close(),
      };
    };
    const known = (url: string) => async () => ({ url, stop() {} });
    const post = () => fetch(product.url, { method: 'POST', body: 'x'.repeat(1_000) });

    it.each([
      ['refuses connections', /connection refused/, known(closed)],
      ['has a name that does not resolve', /DNS lookup failed/, known('http://nobody.invalid')],
      ['has a certificate of an unknown authority', /TLS handshake failed/, () => secured('untrusted')],
      ['is off', /connection timed out/, silentHost],
    ])('is reported with the cause if it %s', async (_, cause, start) => {
      const { url, stop } = await start();
      const timeouts = { attemptMs: 2_000 };
      const health = { path: '/', intervalMs: 3_600_000 };
      await serve({ backends: [{ id: 'x', url }], timeouts, health, panic: { threshold: 1 } });
      const details: string[] = [];
      for (const pending of [fetch(product.url), post()]) {
        const response = await pending;
        expect(response.status).toBe(502);
        details.push(((await response.json()) as { detail: string }).detail);
      }
      expect(details).toEqual([expect.stringMatching(cause), expect.stringMatching(cause)]);
      const event = await waitUntil(async () => {
        const { body } = await send<{ events: { type: string; detail: { detail: string } }[] }>('/v1/events');
        return body.events.find(
          ({ type, detail }) => type === 'origin-unreachable' && detail.detail.startsWith(`${pool}/x`),
        );
      });
      expect(event.detail.detail).toMatch(cause);
      if (start !== silentHost) {
        await waitUntil(async () => {
          const { vantages } = (await send<Health>('/v1/health')).body.pools[pool]?.backends.x ?? {};
          return cause.test(vantages?.default?.lastError ?? '');
        });
      }
      stop();
    });

    it('becomes reachable if SSL_CERT_FILE contains the authority of its certificate', async () => {
      const { url, stop } = await secured('localhost');
      await serve({ backends: [{ id: 'x', url }] });
      expect(await (await fetch(product.url)).text()).toBe('secured');
      expect(await (await post()).text()).toBe('secured');
      stop();
    });

    it('causes no failed requests on a small site with default settings and two other backends', async () => {
      const dying = await startOrigin({ name: 'dying', port: await reservePort() });
      const [b, c] = product.origins.map(({ name, url }) => ({ id: name, url }));
      if (!b || !c) throw new Error('The test needs origins');
      await serve({ backends: [{ id: 'dying', url: dying.url }, b, c] });
      expect(new Set(await times(6))).toEqual(new Set([200]));
      await dying.stop();
      // Like a browser that requests a page with all its parts: a third goes to the dead backend before the edge notices.
      const page = await Promise.all(Array.from({ length: 30 }, () => get()));
      expect(new Set(page)).toEqual(new Set([200]));
      for (let i = 0; i < 9; i++) expect((await post()).status).toBe(200);
      expect((await ejectedOf()).map(([id]) => id)).toEqual(['dying']);
      // There is no health check, and the ejection has not ended: the backend is back as soon as it accepts connections.
      const back = await startOrigin({ name: 'dying', port: dying.port });
      await waitUntil(async () => (await get()) === 200 && back.ledger.entries().length > 0);
      await back.stop();
    });

    it('delays only the first request, by seconds, if its host is switched off', async () => {
      const off = await silentHost();
      const [b] = product.origins.map(({ name, url }) => ({ id: name, url }));
      if (!b) throw new Error('The test needs origins');
      for (const send of [post, () => fetch(product.url)]) {
        await serve({
          backends: [{ id: 'off', url: off.url }, b],
          timeouts: LONG_TIMEOUTS,
          strategy: { type: 'first-available' },
        });
        const startedAt = performance.now();
        expect((await send()).status).toBe(200);
        // Linux itself gives up on the connection after 127 s.
        expect(performance.now() - startedAt).toBeLessThan(120_000);
        expect((await ejectedOf()).map(([id]) => id)).toEqual(['off']);
      }
      off.stop();
    });
  },
);

describe('traffic that proves a backend healthy', () => {
  it('replaces its probes, appears in the health report, and does not delay the detection of a failure', async () => {
    const [a, b] = product.origins;
    await serve({
      backends: [
        { id: 'busy', url: a?.url ?? '' },
        { id: 'idle', url: b?.url ?? '', weight: 0 },
      ],
      health: { path: '/up', intervalMs: 1_000, rise: 1, skipWhenTrafficProves: true, jitterRatio: 0 },
    });
    const probes = (origin: typeof a) => origin?.ledger.entries({ on: '* /up' }).length ?? 0;
    await settled(2);
    const shownOf = async (id: string) => (await send<Health>('/v1/health')).body.pools[pool]?.backends[id];
    // A machine that stands still causes probes, since there is no traffic meanwhile. So the saved ones are counted.
    const { vantages } = await waitUntil(async () => {
      await get();
      const shown = probes(b) - probes(a) >= 3 ? await shownOf('busy') : null;
      return shown?.reason === '1 health check passed; confirmed by traffic since the last check'
        ? shown
        : null;
    });
    expect(vantages.default?.lastProofAt).toBeGreaterThan(vantages.default?.lastProbeAt ?? Infinity);
    expect((await shownOf('idle'))?.vantages.default?.lastProofAt).toBeNull();

    const before = probes(a);
    a?.script({ answer: '503' });
    await waitUntil(async () => {
      await get();
      return (await shownOf('busy'))?.state === 'unhealthy';
    });
    // The health status does not wait for the interval.
    expect((await shownOf('busy'))?.reason).toMatch(/\(checked after a failed request\)$/);
    expect(probes(a)).toBeGreaterThan(before);
  });
});

describe('a pool that is probed from three regions', () => {
  const health: PoolDocument['health'] = { ...HOURLY, rise: 1, vantages: ['weur', 'enam', 'oc'] };
  const shownOf = async (id: string) => (await send<Health>('/v1/health')).body.pools[pool]?.backends[id];
  const eventOf = (wanted: string) =>
    waitUntil(async () => {
      interface Event {
        readonly type: string;
        readonly subject: string;
        readonly detail: object;
      }
      const { body } = await send<{ events: Event[] }>('/v1/events?limit=50');
      return body.events.find(({ type, subject }) => type === wanted && subject === `${pool}/a`);
    });

  it('keeps a backend that a single region cannot reach, and drops one at once that no region can reach', async () => {
    const [a, b] = product.origins;
    await serve({
      backends: [
        { id: 'a', url: a?.url ?? '' },
        { id: 'b', url: b?.url ?? '' },
      ],
      health,
    });
    await waitUntil(async () => (await shownOf('a'))?.reason === 'up from all 3 vantage points');
    a?.script({ on: '* /up', when: ['Roundel-Vantage: weur'], answer: '500' });
    const patch = { health: { ...health, fall: 1 } };
    await send(`/v1/pools/${pool}`, { method: 'PATCH', json: patch });
    const one = await waitUntil(async () => {
      const shown = await shownOf('a');
      return shown?.vantages.weur?.state === 'unhealthy' && shown.reason.startsWith('down') ? shown : null;
    });
    expect(one).toMatchObject({
      state: 'healthy',
      reason: 'down from weur only (1 of 3 vantage points): status 500, expected 2xx (1 health check failed)',
      vantages: { weur: { lastError: 'status 500, expected 2xx' }, enam: { state: 'healthy' } },
    });
    expect((await eventOf('backend-down-from-some')).detail).toMatchObject({ vantages: ['weur'], of: 3 });
    const probed = await send<{ backends: Record<string, object>; silent: object }>(
      `/v1/pools/${pool}/probe`,
      { method: 'POST' },
    );
    expect(probed.body.silent).toEqual({});
    expect(probed.body.backends.a).toMatchObject({
      ok: true,
      status: 200,
      vantages: { weur: { ok: false, status: 500 }, enam: { ok: true }, oc: { ok: true } },
    });

    expect(new Set(await times(10))).toEqual(new Set([200]));
    a?.reset();
    a?.script({ answer: '503' });
    // One suspicion causes three probes at the same time. By the interval, it would take an hour.
    await waitUntil(async () => {
      await get();
      return (await shownOf('a'))?.state === 'unhealthy';
    });
    expect((await shownOf('a'))?.reason).toMatch(
      /^down from (all 3 vantage points|\w+, \w+ \(2 of 3 vantage points\)): /,
    );
    await waitUntil(async () => {
      const before = a?.ledger.entries({ on: 'GET /' }).length;
      await times(4);
      return a?.ledger.entries({ on: 'GET /' }).length === before;
    });
    expect((await eventOf('backend-unhealthy')).detail).toMatchObject({ before: 'healthy' });
  });
});

describe('before the first health status', () => {
  it('a pool with "initial: unhealthy" sends its backends nothing until a probe succeeds', async () => {
    const [a] = product.origins;
    await serve();
    a?.script({ on: '* /up', answer: '503' });
    await product.configure({
      pools: {
        [pool]: {
          backends: [{ id: 'a', url: a?.url ?? '' }],
          health: { path: '/up', initial: 'unhealthy', rise: 1, fall: 100, fastIntervalMs: 50 },
          panic: { threshold: 0 },
        },
      },
      routes: [{ id: 'all', pool }],
    });
    await waitUntil(() => (a?.ledger.entries({ on: '* /up' }).length ?? 0) >= 3);
    expect(await times(3)).toEqual([503, 503, 503]);
    expect(a?.ledger.entries({ on: 'GET /' })).toEqual([]);
    a?.reset();
    await waitUntil(async () => (await get()) === 200);
    expect(await settled(1)).toMatchObject({ states: ['healthy'] });
  });
});

describe('a backend that is drained, then disabled', () => {
  it('finishes the running response, and gets no new request', async () => {
    await serve({ strategy: { type: 'first-available' } });
    const [a] = product.origins;
    a?.script({ on: '/long', answer: '200\n\nbegun, ended', chunkBytes: 5, framing: 'chunked' });
    const sendRest = a?.hold({ part: 'rest-of-body' });
    const running = await fetch(`${product.url}/long`);
    for (const [call, reason] of [
      ['drain', 'draining'],
      ['disable', 'disabled'],
    ] as const) {
      await send(`/v1/pools/${pool}/backends/a/${call}`, { method: 'POST' });
      await waitUntil(async () => (await reasons()).a === reason);
      expect(new Set(await times(6))).toEqual(new Set([200]));
      expect(a?.ledger.requestLines()).toEqual(['GET /long']);
    }
    sendRest?.();
    expect(await running.text()).toBe('begun, ended');
  });
});

describe('the panic mode of a pool', () => {
  const health = { ...HOURLY, rise: 1, fall: 1 };

  it('lets requests reach unhealthy backends after the healthy ones, and an event reports why', async () => {
    const [up, sick] = product.origins;
    sick?.script({ on: '* /up', answer: '500' });
    const alive = { id: 'alive', url: up?.url ?? '' };
    await serve({
      backends: [alive, { id: 'sick', url: sick?.url ?? '' }, { id: 'dead', url: closed }],
      health,
      strategy: { type: 'weighted-round-robin' },
    });
    sick?.script({ on: '* /up', answer: '500' });
    await send(`/v1/pools/${pool}`, { method: 'PATCH', json: { health: { ...health, path: '/up?2' } } });
    await waitUntil(async () => {
      const shown = (await send<Health>('/v1/health')).body.pools[pool]?.backends;
      return shown?.sick?.state === 'unhealthy' && shown.dead?.state === 'unhealthy';
    });
    await waitUntil(async () => (await reasons()).sick === 'unhealthy');
    // One of three is healthy, so the pool is in panic, but that has no effect while the healthy one responds.
    expect(new Set(await times(6))).toEqual(new Set([200]));
    expect(sick?.ledger.entries({ on: 'GET /' })).toEqual([]);
    // The healthy one breaks the connection, so the others are tried.
    up?.script({ on: 'GET /', fault: 'reset' });
    const statuses = await times(4);
    expect(statuses).toContain(200);
    expect(sick?.ledger.entries({ on: 'GET /' }).length).toBeGreaterThan(0);
    const event = await waitUntil(async () => {
      const { body } = await send<{ events: { type: string; subject: string; detail: object }[] }>(
        '/v1/events?limit=50',
      );
      return body.events.find(({ type, subject }) => type === 'panic' && subject === pool);
    });
    expect(event.detail).toMatchObject({
      despite: 'unhealthy',
      healthy: 1,
      eligible: 3,
      reason: '1 of 3 backends are healthy, less than 0.5 of them',
    });
  });

  it('is off with a threshold of 0, and then a pool without healthy backends returns 503', async () => {
    await serve({ backends: [{ id: 'dead', url: closed }], health, panic: { threshold: 0 } });
    const response = await waitUntil(async () => {
      const response = await fetch(product.url);
      return response.status === 503 ? response : null;
    });
    expect(response.headers.get('retry-after')).toBe('1');
    expect(await response.json()).toMatchObject({
      type: 'urn:roundel:problem:no-backend',
      detail: `Cannot choose a backend in pool "${pool}": 0 of 1 backends are available (dead is unhealthy)`,
    });
  });
});
