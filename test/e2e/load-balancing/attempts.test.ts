// Retries, timeouts, hedging, concurrency limits and circuit breakers: what the client sees, and what the origins'
// ledgers record.
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { afterAll, beforeAll, beforeEach, describe, expect, it } from 'vitest';
import type { ConfigDocument } from '../../../core/config/schema/schema.ts';
import { failFast, slow } from '../../../origin-mock/recipes.ts';
import type { ScriptInput } from '../../../origin-mock/script.ts';
import type { RunningOrigin } from '../../../origin-mock/start-origin.ts';
import { startLoop } from '../../../tools/bench/load/open-loop.ts';
import { openRaw, type RawConnection } from '../../support/clients/raw-http.ts';
import { type EdgeRequest, problemOf, requestEdge } from '../../support/clients/request-edge.ts';
import {
  comeBackLater,
  flapping,
  resetBeforeHead,
  resetMidBody,
  silent,
  silentAfterHead,
  trickle,
} from '../../support/origins/origin-faults.ts';
import { type Product, startProduct } from '../../support/product/product.ts';
import { LONG_TIMEOUTS, outlast, waitUntil } from '../../support/wait-until.ts';

let product: Product;

/** Enough time for an origin to respond, even on a busy machine. */
const AMPLE_MS = 2_000;

/** `uploads`: how each ended for the origin. */
let events: {
  readonly url: string;
  readonly begun: true[];
  readonly uploads: ('whole' | 'cut')[];
  stop(): void;
};

beforeAll(async () => {
  events = await startEvents();
  product = await startProduct({ mocks: 5, config: configFor });
});
afterAll(async () => {
  await product?.stop();
  events?.stop();
});
beforeEach(() => {
  for (const origin of product.origins) {
    origin.reset();
    // The runtime resends a GET on each idle connection that fails, and these tests count attempts.
    origin.closeIdleConnections();
  }
});

/** Starts an origin for event streams, whose only event comes late or never. It reads uploads to their end. */
async function startEvents(): Promise<typeof events> {
  const begun: true[] = [];
  const uploads: ('whole' | 'cut')[] = [];
  const server = createServer((request, response) => {
    if (request.method === 'POST') {
      begun.push(true);
      request.on('error', () => {}).on('close', () => uploads.push(request.complete ? 'whole' : 'cut'));
      request.on('end', () => response.end()).resume();
      return;
    }
    response.writeHead(200, { 'content-type': 'text/event-stream' }).flushHeaders();
    if (request.url?.endsWith('/late')) setTimeout(() => response.end('data: 1\n\n'), AMPLE_MS + 500);
  });
  await new Promise<void>((resolve) => server.listen(0, '127.0.0.1', resolve));
  const { port } = server.address() as AddressInfo;
  return {
    url: `http://127.0.0.1:${port}`,
    begun,
    uploads,
    stop() {
      server.closeAllConnections();
      server.close();
    },
  };
}

/**
 * The retry budget of the pool under load. With three of five backends failing, a request needs one retry on average
 * until they are found.
 */
const BUDGET = { ratio: 1, min: 200 };
const NAMES = ['a', 'b', 'c'] as const;
type Name = (typeof NAMES)[number];
type Pools = NonNullable<ConfigDocument['pools']>;

function configFor(origins: readonly RunningOrigin[]): ConfigDocument {
  const backend = (name: Name) => ({ id: name, url: origins[NAMES.indexOf(name)]?.url ?? '' });
  // Backends are tried in order and never ejected, so each test knows which backend gets the first attempt.
  const base = {
    backends: [backend('a'), backend('b')],
    strategy: { type: 'first-available' as const },
    outlier: { maxEjectedRatio: 0 },
    retryBudget: { min: 1_000 },
  };
  const all = { ...base, backends: [backend('a'), backend('b'), backend('c')] };
  const on = ['connect-failure', 'gateway-error', 'timeout'] as const;
  const pools: Pools = {
    default: base,
    eager: { ...all, retry: { attemptsMax: 3, on: [...on] } },
    // Long enough for any backend that responds at all.
    impatient: {
      ...all,
      timeouts: { attemptMs: 2_000, idleMs: 2_000 },
      retry: { attemptsMax: 3, on: [...on] },
    },
    listed: { ...base, retry: { statuses: [429], on: [] } },
    small: { ...base, retry: { bodyBytesMax: 10 } },
    once: { ...base, retry: { attemptsMax: 1, on: [...on] } },
    single: { ...base, backends: [backend('a')], retry: { attemptsMax: 3 } },
    later: { ...base, retry: { on: [...on], retryAfterMaxMs: 1_000 } },
    short: {
      ...base,
      timeouts: { totalMs: AMPLE_MS + 100, attemptMs: AMPLE_MS },
      retry: { attemptsMax: 10, on: [...on], backoffMs: 100, backoffMaxMs: 100 },
    },
    frugal: { ...base, retry: { attemptsMax: 2 }, retryBudget: { ratio: 0.2, min: 3, windowMs: 60_000 } },
    patient: { ...base, timeouts: { firstByteMs: 300 } },
    ample: { ...base, timeouts: { firstByteMs: AMPLE_MS, idleMs: AMPLE_MS } },
    lively: { ...base, timeouts: { idleMs: 300 } },
    eventful: {
      backends: ['x', 'y'].map((id) => ({ id, url: `${events.url}/${id}` })),
      timeouts: { firstByteMs: AMPLE_MS },
    },
    quiet: {
      backends: ['x', 'y'].map((id) => ({ id, url: `${events.url}/${id}` })),
      timeouts: { idleMs: 2_000 },
    },
    breaking: { ...base, outlier: { consecutiveLocalErrors: 3, maxEjectedRatio: 0.5, deviation: 0 } },
    cached: { ...base, retry: { on: ['gateway-error'] } },
    hedged: {
      ...all,
      timeouts: LONG_TIMEOUTS,
      hedge: { enabled: true, afterMs: 100 },
      retry: { attemptsMax: 3, on: [...on] },
    },
    calm: { ...all, hedge: { enabled: true, afterMs: 5_000 } },
    learning: { ...base, timeouts: LONG_TIMEOUTS, hedge: { enabled: true } },
    thrifty: {
      ...base,
      hedge: { enabled: true, afterMs: 50 },
      retryBudget: { ratio: 0, min: 2, windowMs: 60_000 },
    },
    queued: {
      ...base,
      backends: [{ ...backend('a'), maxInFlight: 2 }],
      queue: { max: 4, timeoutMs: 20_000 },
      retry: { attemptsMax: 1 },
    },
    full: { ...base, backends: [{ ...backend('a'), maxInFlight: 1 }], queue: { max: 1, timeoutMs: 200 } },
    capped: { ...base, backends: [{ ...backend('a'), maxInFlight: 1 }] },
    // Generous timeouts, so that a pause of the machine does not count as a fault.
    storm: {
      backends: origins.map(({ url }, i) => ({ id: `s${i}`, url })),
      health: { path: '/up', intervalMs: 5_000, timeoutMs: 5_000, rise: 1, fall: 1, fastIntervalMs: 100 },
      timeouts: { attemptMs: 20_000 },
      retry: { attemptsMax: 4, on: [...on] },
      retryBudget: BUDGET,
      // Only for the silent backend: hedges of requests that a busy machine delays would use up the budget.
      hedge: { enabled: true, afterMs: 8_000 },
      outlier: { baseEjectionMs: 500, maxEjectionMs: 500 },
    },
    shut: {
      ...base,
      retry: { attemptsMax: 1 },
      circuitBreaker: { enabled: true, minRequests: 4, openMs: 60_000 },
    },
    broken: {
      ...base,
      retry: { attemptsMax: 1 },
      circuitBreaker: { enabled: true, minRequests: 4, openMs: 4_000, halfOpenMax: 1 },
    },
  };
  return {
    pools,
    routes: [
      { id: 'under-load', match: { paths: ['/storm/*'] }, pool: 'storm' },
      ...Object.keys(pools).map((name) => ({
        id: name,
        match: { hosts: [`${name}.test`] },
        pool: name,
        cache: { enabled: name === 'cached' },
        response: { exposeBackend: true },
      })),
    ],
    shards: { count: 1, replicas: 1 },
  };
}

const send = (pool: string, what?: EdgeRequest) => requestEdge(product.url, `${pool}.test`, what);

function origin(name: Name): RunningOrigin {
  const found = product.origins[NAMES.indexOf(name)];
  if (!found) throw new Error(`There is no origin ${name}`);
  return found;
}

/** The requests that an origin received, excluding probes. */
const entries = (name: Name, on = '*') =>
  origin(name)
    .ledger.entries({ on })
    .filter(({ target }) => target !== '/up');

/** How many requests each of the first three got. */
const requestCounts = () => NAMES.map((name) => entries(name).length);

async function seconds(work: Promise<unknown>): Promise<number> {
  const startedAt = performance.now();
  await work;
  return (performance.now() - startedAt) / 1_000;
}

describe('a request is retried', () => {
  it.each([
    ['a connection that fails', 'eager', resetBeforeHead()],
    ['503', 'eager', failFast()],
    ['502', 'eager', failFast('*', 502)],
    ['silence', 'impatient', silent()],
    ['silence after the head', 'impatient', silentAfterHead()],
    ['a body that breaks off before its first byte', 'eager', { ...resetMidBody(1_000), faultAfterBytes: 0 }],
  ])('after %s, at a backend that it has not tried', async (_what, pool, fault) => {
    origin('a').script(fault);
    origin('b').script(fault);
    const { status, headers } = await send(pool);
    expect([status, headers['roundel-backend']]).toEqual([200, `${pool}/c`]);
    expect(requestCounts()).toEqual([1, 1, 1]);
  });

  it.each(['PROPFIND', 'REPORT', 'SEARCH', 'QUERY', 'MKCOL', 'PROPPATCH'])(
    'if it is as safe to repeat as a GET: %s',
    async (method) => {
      origin('a').script(resetBeforeHead());
      expect((await send('default', { method, body: '<all/>' })).status).toBe(200);
      expect(entries('b').map((seen) => [seen.method, seen.body])).toEqual([[method, '<all/>']]);
    },
  );

  it('after a status that is listed, and after no other', async () => {
    origin('a').script({ on: '/429', answer: '429' }, failFast('/503'));
    expect((await send('listed', { path: '/429' })).status).toBe(200);
    expect((await send('listed', { path: '/503' })).status).toBe(503);
    expect(requestCounts()).toEqual([2, 1, 0]);
  });

  it('at the same backend only where no other is left', async () => {
    // Not for probes, which would use it up.
    origin('a').script({ ...resetBeforeHead('/'), times: 2 });
    expect((await send('single')).status).toBe(200);
    expect(requestCounts()).toEqual([3, 0, 0]);
  });

  it('up to the configured limit, and then gets the last failure', async () => {
    for (const name of NAMES) origin(name).script({ on: '*', answer: `503\nX-From: ${name}\n\nno` });
    const { status, headers, body } = await send('eager');
    expect([status, headers['x-from'], body.toString()]).toEqual([503, 'c', 'no']);
    expect(requestCounts()).toEqual([1, 1, 1]);
  });

  it('with the same body, byte for byte', async () => {
    origin('a').script(resetBeforeHead());
    const body = 'x'.repeat(60_000);
    expect((await send('default', { method: 'PUT', body })).status).toBe(200);
    const [seen] = entries('b');
    expect([seen?.method, seen?.bodyBytes]).toEqual(['PUT', 60_000]);
    expect(seen?.body).toBe(body);
    expect(requestCounts()).toEqual([1, 1, 0]);
  });

  it("after the origin's Retry-After delay", async () => {
    origin('a').script(comeBackLater(1));
    expect(await seconds(send('later'))).toBeGreaterThan(0.95);
    expect(requestCounts()).toEqual([1, 1, 0]);
  });
});

describe('a request is not retried', () => {
  it.each([
    ['POST', { 'idempotency-key': '"1"' }],
    ['PATCH', { 'idempotency-key': '"1"' }],
    ['POST', { 'x-http-method-override': 'PUT' }],
    ['PUT', { 'x-http-method-override': 'PATCH' }],
  ])('if it is a %s with %j that a backend has received', async (method, headers) => {
    origin('a').script(resetBeforeHead());
    expect((await send('default', { method, headers, body: 'an order' })).status).toBe(502);
    expect(requestCounts()).toEqual([1, 0, 0]);
  });

  it('after an error status from the origin, unless that is configured', async () => {
    origin('a').script(comeBackLater(7));
    const { status, headers } = await send('default');
    expect([status, headers['retry-after'], headers['roundel-backend']]).toEqual([503, '7', 'default/a']);
    expect(requestCounts()).toEqual([1, 0, 0]);
  });

  it.each<[string, string, EdgeRequest]>([
    ['that may change something', 'default', { method: 'POST', body: 'x' }],
    ['whose body is too large', 'small', { method: 'PUT', body: '12345678901' }],
    ['whose body has no length', 'small', { method: 'PUT', body: ['1', '2'] }],
    ['where one attempt is all', 'once', {}],
  ])('%s', async (_what, pool, what) => {
    origin('a').script(resetBeforeHead());
    expect(await problemOf(send(pool, what))).toMatchObject({ status: 502, code: 'origin-unreachable' });
    expect(requestCounts()).toEqual([1, 0, 0]);
  });

  it("when the origin's Retry-After exceeds the maximum wait", async () => {
    origin('a').script(comeBackLater(2));
    const { status, headers, body } = await send('later');
    expect([status, headers['retry-after'], body.toString()]).toEqual([503, '2', 'scripted\n']);
    expect(requestCounts()).toEqual([1, 0, 0]);
  });

  it('after its deadline', async () => {
    for (const name of ['a', 'b'] as const) origin(name).script(silent());
    expect(await problemOf(send('short'))).toMatchObject({ status: 504 });
    expect(requestCounts()[0]).toBe(1);
  });

  it('once the retry budget is exhausted', async () => {
    for (const name of ['a', 'b'] as const) origin(name).script(resetBeforeHead());
    for (let i = 0; i < 40; i++) {
      expect(await problemOf(send('frugal', { path: '/budget' }))).toMatchObject({
        code: 'origin-unreachable',
      });
    }
    // An attempt that the previous test's deadline cut short may reach its origin after the ledger was cleared.
    const attempts = NAMES.flatMap((name) => entries(name, '/budget')).length;
    expect(attempts).toBeGreaterThan(42);
    expect(attempts).toBeLessThanOrEqual(40 + 0.2 * 40);
  });
});

// test/simulation/deadlines.test.ts holds when the timeouts fire.
describe('the timeout', () => {
  it('for the first byte of a body aborts the response', async () => {
    origin('a').script({ ...silentAfterHead(), bodyBytes: 300_000 });
    await expect(send('lively')).rejects.toThrow();
  });

  it('for the first byte of a short body fires before anything is sent to the client', async () => {
    origin('a').script(silentAfterHead());
    expect(await problemOf(send('lively'))).toMatchObject({ status: 504, code: 'origin-timeout' });
    origin('a').reset();
    origin('a').script({ ...resetMidBody(1_000), faultAfterBytes: 0 });
    expect(await problemOf(send('once'))).toMatchObject({ status: 502, code: 'origin-unreachable' });
  });

  it('for response headers is the smallest of its limits', async () => {
    origin('a').script(silent());
    expect(await problemOf(send('patient'))).toMatchObject({ status: 504, code: 'origin-timeout' });
  });

  it('for response headers does not apply to the first event of a stream', async () => {
    const { body } = await send('eventful', { path: '/late' });
    expect(body.toString()).toBe('data: 1\n\n');
  });

  it('of an idle stream does not count against the backend', async () => {
    const quiet = Array.from({ length: 16 }, () =>
      expect(send('quiet', { path: '/quiet' })).rejects.toThrow(),
    );
    await Promise.all(quiet);
    const url = 'http://quiet.test/';
    const response = await product.admin('/v1/explain', { method: 'POST', json: { url } });
    const { candidates } = (await response.json()) as { candidates: { reason: string }[] };
    expect(candidates.map(({ reason }) => reason)).toEqual(['healthy', 'healthy']);
  });

  it.each(['with a Content-Length', 'in chunks'])(
    'of the origin excludes the time that a client takes to send a body %s',
    async (how) => {
      const [pieces, piece] = [5, 'x'.repeat(20_000)];
      const isChunked = how === 'in chunks';
      const framing = isChunked ? 'Transfer-Encoding: chunked' : `Content-Length: ${pieces * piece.length}`;
      const client = await openRaw(product.url);
      client.send(`POST /long HTTP/1.1\r\nHost: ample.test\r\nConnection: close\r\n${framing}\r\n\r\n`);
      for (let i = 0; i < pieces; i++) {
        // The pauses add up to more than the origin's timeout.
        await outlast(AMPLE_MS / (pieces - 1));
        client.send(isChunked ? `${piece.length.toString(16)}\r\n${piece}\r\n` : piece);
      }
      if (isChunked) client.send('0\r\n\r\n');
      await client.until('HTTP/1.1 200', 20_000);
      client.destroy();
      expect(entries('a').map(({ bodyBytes }) => bodyBytes)).toEqual([pieces * piece.length]);
    },
  );

  it.each<[string, (client: RawConnection) => void]>([
    ['stops to send', () => {}],
    ['sends chunks that are none', (client) => client.send('zz\r\nabc\r\n')],
    ['closes its side', (client) => client.halfClose()],
    ['is gone', (client) => client.reset()],
  ])('a client that %s in a body does not make the origin treat it as complete', async (_what, leave) => {
    events.uploads.length = 0;
    events.begun.length = 0;
    const client = await openRaw(product.url);
    const piece = `9000\r\n${'x'.repeat(0x9000)}\r\n`;
    client.send(`POST / HTTP/1.1\r\nHost: quiet.test\r\nTransfer-Encoding: chunked\r\n\r\n${piece}${piece}`);
    await waitUntil(() => events.begun.length > 0, { what: 'the origin to see it' });
    leave(client);
    await waitUntil(() => events.uploads.length > 0, { what: 'the origin to see its end' });
    expect(events.uploads).toEqual(['cut']);
    client.destroy();
  });

  it('for response headers starts once a long body is sent', async () => {
    origin('a').script(silent());
    const pending = problemOf(send('patient', { method: 'POST', body: 'x'.repeat(70_000) }));
    expect(await pending).toMatchObject({ status: 504, code: 'origin-timeout' });
  });

  it.each([2_000, 200_000])('for an idle body aborts a body of %i bytes', async (bodyBytes) => {
    origin('a').script({ on: '*', bodyBytes, fault: 'stall-mid-body' });
    await expect(send('ample')).rejects.toThrow();
  });

  it('does not abort a body that makes progress, however slowly', async () => {
    origin('a').script(trickle(25, AMPLE_MS / 20));
    expect((await send('ample')).body.length).toBe(25);
  });
});

describe('a truncated body', () => {
  let pools = 0;

  it.each([
    ['reset', resetMidBody(200_000, '/broken')],
    ['ended too early', { on: '/broken', fault: 'short-body', bodyBytes: 200_000 } as const],
    [
      'ended too early, chunked',
      { on: '/broken', fault: 'short-body', bodyBytes: 200_000, framing: 'chunked' } as const,
    ],
  ])('counts against its backend (%s)', async (_what, fault) => {
    // A new pool, so that the count starts at zero.
    const name = `breaking-${++pools}`;
    const { config } = (await (await product.admin('/v1/config')).json()) as { config: ConfigDocument };
    const { breaking = {} } = config.pools ?? {};
    await product.configure({
      ...config,
      pools: { ...config.pools, [name]: breaking },
      routes: [{ id: name, match: { hosts: [`${name}.test`] }, pool: name }, ...(config.routes ?? [])],
    });
    expect((await send(name, { path: '/' })).status).toBe(200);
    origin('a').script(fault);
    // Otherwise the retest would show that only one URL is broken.
    origin('a').script({ on: '/', answer: '500' });
    for (let i = 0; i < 3; i++) await expect(send(name, { path: '/broken' })).rejects.toThrow();
    await waitUntil(async () => (await product.api.health()).pools[name]?.backends.a?.ejectedUntil);
    await waitUntil(
      async () => {
        await send(name, { path: '/well' });
        return (requestCounts()[1] ?? 0) > 0;
      },
      { what: 'the backend to be left alone' },
    );
  });
});

describe('a hedge', () => {
  it('is sent to the next backend when the first is late, and the first to respond wins', async () => {
    origin('a').hold();
    const releaseHedge = origin('b').hold();
    const response = send('hedged');
    await waitUntil(() => entries('a').length === 1);
    releaseHedge();
    expect((await response).headers['roundel-backend']).toBe('hedged/b');
    expect(requestCounts()).toEqual([1, 1, 0]);
    // The losing attempt is aborted, and its connection is closed.
    await waitUntil(() => entries('a').every(({ outcome }) => outcome === 'client-left'));
  });

  it('is not sent while responses arrive in time, nor for a request that may not be repeated', async () => {
    origin('a').script(slow(300, '/post'));
    for (let i = 0; i < 5; i++) expect((await send('calm')).status).toBe(200);
    expect((await send('hedged', { path: '/post', method: 'POST', body: 'x' })).status).toBe(200);
    expect(requestCounts()).toEqual([6, 0, 0]);
  });

  it('that fails does not end the wait for the first', async () => {
    const releaseFirst = origin('a').hold();
    origin('b').script(failFast());
    const response = send('hedged');
    await waitUntil(() => entries('b')[0]?.outcome === 'answered');
    releaseFirst();
    const { status, headers } = await response;
    expect([status, headers['roundel-backend']]).toEqual([200, 'hedged/a']);
    expect(requestCounts()).toEqual([1, 1, 0]);
  });

  it('counts as one of the attempts, and others follow when all fail', async () => {
    const releaseFirst = origin('a').hold();
    for (const name of ['a', 'b'] as const) origin(name).script(failFast());
    const response = send('hedged');
    await waitUntil(() => entries('b').length === 1);
    releaseFirst();
    expect((await response).headers['roundel-backend']).toBe('hedged/c');
    expect(requestCounts()).toEqual([1, 1, 1]);
  });

  it('sends a body again', async () => {
    origin('a').hold();
    const body = 'y'.repeat(30_000);
    expect((await send('hedged', { method: 'PUT', body })).status).toBe(200);
    expect(entries('b')[0]?.body).toBe(body);
  });

  it('is sent after the latency percentile, once that is known', async () => {
    for (const name of ['a', 'b'] as const) origin(name).script(slow(20, '/normal'));
    for (let i = 0; i < 40; i++) await send('learning', { path: '/normal' });
    origin('a').hold({ on: '/late' });
    expect((await send('learning', { path: '/late' })).headers['roundel-backend']).toBe('learning/b');
    expect(entries('b', '/late')).toHaveLength(1);
  });

  it('is not sent once the retry budget is exhausted', async () => {
    const releaseFirst = origin('a').hold();
    for (let i = 0; i < 2; i++) expect((await send('thrifty')).headers['roundel-backend']).toBe('thrifty/b');
    releaseFirst();
    origin('a').script(slow(150));
    for (let i = 0; i < 4; i++) expect((await send('thrifty')).headers['roundel-backend']).toBe('thrifty/a');
    expect(requestCounts()).toEqual([6, 2, 0]);
  });
});

describe('a pool at its concurrency limit', () => {
  it('queues requests for a permit in arrival order', async () => {
    const releases = Array.from({ length: 6 }, (_, n) => origin('a').hold({ on: `/${n}` }));
    const served: number[] = [];
    const pending: Promise<unknown>[] = [];
    for (let n = 0; n < 6; n++) {
      pending.push(send('queued', { path: `/${n}` }).then(({ status }) => status === 200 && served.push(n)));
      // Requests that get a permit at once show up at the origin; each of the others must be queued before the next is
      // sent.
      if (n < 2) await waitUntil(() => origin('a').ledger.entries({ on: `/${n}` }).length === 1);
      else await product.admin('/v1/config');
    }
    // Two requests that get their permits together could overtake each other on their way to the origin.
    for (const [n, release] of releases.entries()) {
      await waitUntil(() => entries('a').length >= Math.min(n + 2, 6));
      release();
    }
    await Promise.all(pending);
    expect(served.length).toBe(6);
    const targets = entries('a').map(({ target }) => target);
    expect(targets).toEqual(['/0', '/1', '/2', '/3', '/4', '/5']);
  });

  it('never exceeds the limit of requests in flight', async () => {
    origin('a').script(slow(60));
    await Promise.all(Array.from({ length: 6 }, () => send('queued')));
    const times = entries('a').map(({ at }) => at);
    // The third begins when one of the first two has ended.
    expect((times[2] ?? 0) - (times[0] ?? 0)).toBeGreaterThan(50);
    expect((times[4] ?? 0) - (times[2] ?? 0)).toBeGreaterThan(50);
  });

  it('rejects requests that find the queue full or wait too long', async () => {
    const releaseHolder = origin('a').hold();
    const holder = send('full');
    await waitUntil(() => entries('a').length === 1);
    const refusals = await Promise.all([problemOf(send('full')), problemOf(send('full'))]);
    expect(refusals).toEqual([
      { status: 503, code: 'overloaded', retryAfter: '1' },
      { status: 503, code: 'overloaded', retryAfter: '1' },
    ]);
    expect(requestCounts()[0]).toBe(1);
    releaseHolder();
    expect((await holder).status).toBe(200);
  });

  it('without a queue has no backend', async () => {
    const releaseFirst = origin('a').hold();
    const first = send('capped');
    await waitUntil(() => requestCounts()[0] === 1);
    expect(await problemOf(send('capped'))).toEqual({ status: 503, code: 'no-backend', retryAfter: '1' });
    releaseFirst();
    expect((await first).status).toBe(200);
  });

  it('is not kept full by clients that have left the queue', async () => {
    const releaseHolders = origin('a').hold({ on: '/slow' });
    const holders = [send('queued', { path: '/slow' }), send('queued', { path: '/slow' })];
    await waitUntil(() => requestCounts()[0] === 2);
    for (let i = 0; i < 3; i++) {
      const client = await openRaw(product.url);
      client.send('GET /left HTTP/1.1\r\nHost: queued.test\r\n\r\n');
      client.destroy();
    }
    const stays = send('queued', { path: '/stays' });
    releaseHolders();
    expect((await stays).status).toBe(200);
    await Promise.all(holders);
  });
});

describe('a circuit breaker', () => {
  const events = async (type: string) => {
    const { events: reported } = (await (await product.admin('/v1/events')).json()) as {
      events: { type: string; subject: string }[];
    };
    return reported.filter((event) => event.type === type).map(({ subject }) => subject);
  };

  it('opens for a backend that fails, lets a trial pass in time, and closes', async () => {
    origin('a').script(failFast());
    for (let i = 0; i < 4; i++) expect((await send('broken')).status).toBe(503);
    expect((await send('broken')).headers['roundel-backend']).toBe('broken/b');
    const url = 'http://broken.test/';
    const explained = await product.admin('/v1/explain', { method: 'POST', json: { url } });
    const { candidates } = (await explained.json()) as { candidates: { backend: string; reason: string }[] };
    expect(candidates.find(({ backend }) => backend === 'a')?.reason).toBe('circuit-open');
    expect(requestCounts()).toEqual([4, 1, 0]);
    origin('a').reset();
    await waitUntil(async () => (await send('broken')).headers['roundel-backend'] === 'broken/a', {
      what: 'the circuit to close',
    });
    await waitUntil(async () => {
      const reported = await Promise.all(
        ['circuit-opened', 'circuit-half-open', 'circuit-closed'].map(events),
      );
      return reported.every((subjects) => subjects.includes('broken/a'));
    });
  });

  it('leaves no backend when all circuits are open, and sends Retry-After', async () => {
    for (const name of ['a', 'b'] as const) origin(name).script(resetBeforeHead());
    await waitUntil(async () => (await problemOf(send('shut'))).code === 'no-backend');
    expect(requestCounts()).toEqual([4, 4, 0]);
    const { status, code, retryAfter } = await problemOf(send('shut'));
    expect([status, code]).toEqual([503, 'no-backend']);
    expect(Number(retryAfter)).toBeGreaterThanOrEqual(2);
    expect(Number(retryAfter)).toBeLessThanOrEqual(60);
    expect(requestCounts()).toEqual([4, 4, 0]);
  });
});

describe('under load', { tags: 'slow' }, () => {
  const [PER_SECOND, WELL_MS, FAULTY_MS] = [60, 700, 1_500];

  /** Waits until all backends are healthy, then starts the faults in the middle of the load. */
  async function runWithFaults(faults: readonly (readonly [backend: number, fault: ScriptInput])[]) {
    await waitUntil(async () => {
      const response = await product.admin('/v1/explain', {
        method: 'POST',
        json: { url: 'http://storm.test/' },
      });
      const { candidates } = (await response.json()) as { candidates: { reason: string }[] };
      return candidates.length === 5 && candidates.every(({ reason }) => reason === 'healthy');
    });
    const loop = startLoop({ url: product.url, perSecond: PER_SECOND, path: (n) => `/storm/${n}` });
    await loop.started;
    await outlast(WELL_MS);
    for (const [backend, fault] of faults) product.origins[backend]?.script(fault);
    await outlast(FAULTY_MS);
    const { requests } = await loop.stop();
    // A retry goes to another backend. The runtime's resends on idle connections are part of one attempt.
    const attempts = product.origins.flatMap(({ ledger }) => [
      ...new Set(ledger.entries({ on: '/storm/*' }).map(({ target }) => target)),
    ]);
    return { requests, attempts };
  }

  it.each<[string, readonly (readonly [number, ScriptInput])[]]>([
    ['dead', [[0, resetBeforeHead()]]],
    ['silent', [[0, silent()]]],
    ['20 times slower', [[0, slow(400)]]],
    ['failing fast', [[0, failFast()]]],
    ['flapping', [[0, flapping(150, 150)]]],
    ['sending Retry-After', [[0, comeBackLater(60, '/storm/*')]]],
    [
      'each of these, all at once',
      [
        [0, resetBeforeHead()],
        [1, slow(400)],
        [2, flapping(150, 150)],
        [3, failFast()],
      ],
    ],
  ])(
    'a backend that is %s is not noticed by clients, and stays within the retry budget',
    async (what, faults) => {
      const { requests, attempts } = await runWithFaults(faults);
      const failed = requests.filter(({ status }) => status !== 200);
      // A response whose Retry-After exceeds the maximum wait is passed to the client. Until the backend is ejected it
      // gets one request in five, including those that a busy machine keeps in flight.
      const underWay = ((PER_SECOND / 5) * Math.max(...requests.map(({ tookMs }) => tookMs))) / 1_000;
      if (what !== 'sending Retry-After') expect(failed).toEqual([]);
      else expect(failed.length).toBeLessThan(requests.length / 10 + underWay);
      expect(requests.length).toBeGreaterThan((0.9 * (PER_SECOND * (WELL_MS + FAULTY_MS))) / 1_000);
      expect(attempts.length - requests.length).toBeLessThanOrEqual(
        Math.max(BUDGET.ratio * requests.length, BUDGET.min),
      );
    },
  );
});

describe('explain', () => {
  it('shows what may follow the first attempt', async () => {
    const plan = async (pool: string, json: object = {}) => {
      const url = `http://${pool}.test/`;
      const response = await product.admin('/v1/explain', { method: 'POST', json: { url, ...json } });
      return ((await response.json()) as { plan: unknown }).plan;
    };
    const planned = (await plan('eager')) as { backends: string[] };
    expect(planned).toEqual({
      attemptsMax: 3,
      notRepeatable: null,
      on: ['connect-failure', 'gateway-error', 'timeout'],
      pausesMaxMs: [25, 50],
      hedgeAfterMs: null,
      budgetLeft: expect.any(Number),
      timeouts: expect.objectContaining({ totalMs: 180_000 }),
      backends: expect.arrayContaining([expect.any(String)]),
    });
    expect(await plan('eager', { method: 'POST' })).toMatchObject({
      attemptsMax: 1,
      notRepeatable: 'not-idempotent',
    });
    expect(await plan('small', { method: 'PUT', headers: { 'Content-Length': '11' } })).toMatchObject({
      notRepeatable: 'body-too-large',
    });
  });
});

describe('a stale response', () => {
  it('is served only after every backend has failed', async () => {
    const path = '/stale';
    for (const name of ['a', 'b'] as const) {
      origin(name).script({
        on: path,
        answer: `200\nCache-Control: max-age=0, stale-if-error=60\nETag: "${name}"\n\n${name}`,
      });
    }
    expect((await send('cached', { path })).body.toString()).toBe('a');
    const entry = () => send('cached', { path });
    await waitUntil(async () => (await entry()).headers['cache-status']?.includes('fwd=stale'));
    for (const name of NAMES) origin(name).reset();
    origin('a').script(failFast(path));
    origin('b').script(failFast(path));
    const { status, headers, body } = await entry();
    expect([status, body.toString()]).toEqual([200, 'a']);
    expect(headers['cache-status']).toContain('detail=stale-if-error');
    expect(requestCounts()).toEqual([1, 1, 0]);
    origin('b').reset();
    origin('b').script({ on: path, answer: '200\nCache-Control: no-store\n\nnew' });
    expect((await entry()).body.toString()).toBe('new');
    expect(requestCounts()).toEqual([2, 1, 0]);
  });
});
