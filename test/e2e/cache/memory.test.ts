// The cache with little memory left, and with clients that read slowly or not at all.
// @module-tag slow

import { get, type IncomingMessage, type RequestListener, type ServerResponse } from 'node:http';
import { Readable } from 'node:stream';
import { buffer } from 'node:stream/consumers';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { stallLimitMs } from '../../../core/support/limits/stall-limit.ts';
import { useOrigin } from '../../support/origins/use-origin.ts';
import { TEST_ENTRY } from '../../support/product/bundles.ts';
import { type Product, startProduct } from '../../support/product/product.ts';
import { outlast, waitUntil } from '../../support/wait-until.ts';

const MIB = 2 ** 20;
const FRESH = { 'cache-control': 'max-age=600' };
const IDLE_MS = 2_000;
const STALL_MS = stallLimitMs(IDLE_MS, 64 * MIB);
const pattern = Buffer.alloc(
  64 * MIB,
  Uint8Array.from({ length: 251 }, (_, i) => i),
);
const paths = new Map<string, RequestListener>();
const origin = useOrigin((request, response) => {
  const listener = paths.get(request.url ?? '');
  if (listener) listener(request, response);
  else response.end();
});
let product: Product;

beforeAll(async () => {
  const backends = [{ id: 'a', url: origin.url }];
  const cache = { enabled: true, maxObjectBytes: 25 * MIB, defaultTtlSeconds: 600, requestDirectives: true };
  product = await startProduct({
    edges: 2,
    entry: TEST_ENTRY,
    config: {
      pools: {
        web: { backends, timeouts: { idleMs: 300_000 } },
        frail: { backends, timeouts: { idleMs: 300_000 }, retry: { statuses: [503] }, fallbackPool: 'web' },
        strict: { backends, timeouts: { idleMs: IDLE_MS } },
      },
      routes: [
        { id: 'strict', match: { paths: ['/strict/*'] }, pool: 'strict', cache },
        { id: 'frail', match: { paths: ['/frail/*'] }, pool: 'frail', cache },
        { id: 'all', pool: 'web', cache },
      ],
      shards: { count: 1, replicas: 1 },
    },
  });
  await untilStored(file(10).path);
});
afterAll(() => product?.stop());

function serve(listener: RequestListener, folder = '') {
  const served = { path: `${folder}/${paths.size}`, fetches: 0, open: 0 };
  paths.set(served.path, serveAgain(served, listener));
  return served;
}

function serveAgain(served: { fetches: number; open: number }, listener: RequestListener): RequestListener {
  return (request, response) => {
    served.fetches++;
    served.open++;
    response.on('close', () => served.open--);
    listener(request, response);
  };
}

/** The origin sends one byte, and the rest once `gate` resolves. */
function file(
  bytes: number,
  { gate = Promise.resolve(), isChunked = false, folder = '', headers = {} } = {},
) {
  return serve((_, response) => {
    response
      .writeHead(200, { ...FRESH, ...headers, ...(isChunked ? {} : { 'content-length': bytes }) })
      .write(pattern.subarray(0, 1));
    void gate.then(() => response.end(pattern.subarray(1, bytes)));
  }, folder);
}

function closedGate() {
  let release = (): void => {};
  const gate = new Promise<void>((resolve) => {
    release = resolve;
  });
  return { gate, release };
}

/** Reads nothing of the body. */
function open(path: string, headers = {}, edge = 0): Promise<IncomingMessage> {
  return new Promise((resolve, reject) => {
    get(
      `${product.urls[edge]}${path}`,
      { agent: false, headers: { host: 'site.test', ...headers } },
      (response) => resolve(response.on('error', () => {})),
    ).on('error', reject);
  });
}

const statusOf = ({ headers }: IncomingMessage) => String(headers['cache-status']);

async function expectBody(response: IncomingMessage, bytes: number, from = 0): Promise<void> {
  const body = await buffer(response);
  expect([body.length, body.equals(pattern.subarray(from, from + bytes))]).toEqual([bytes, true]);
}

/** The length of the body, or why it was truncated. A failed assertion on the body itself would print megabytes. */
const outcomeOf = (response: IncomingMessage): Promise<number | string> =>
  buffer(response).then(
    ({ length }) => length,
    ({ message }) => message,
  );

const STORED_HIT = /; hit(?!.*collapsed)/;

async function purge(path: string): Promise<void> {
  const urls = ['http', 'https'].map((scheme) => `${scheme}://site.test${path}`);
  const response = await product.admin('/v1/purge', { method: 'POST', body: JSON.stringify({ urls }) });
  expect(await response.json()).toHaveProperty('matched');
}

/** Retries while the fill of an earlier test still occupies the memory budget. */
function openUntil(path: string, status: RegExp): Promise<IncomingMessage> {
  return waitUntil(
    async () => {
      const response = await open(path);
      if (status.test(statusOf(response))) return response;
      response.destroy();
      // A body that got buffer space only while it streamed was stored after all, and no request would fetch it again.
      if (STORED_HIT.test(statusOf(response))) await purge(path);
      throw new Error(`Cache-Status: ${statusOf(response)}`);
    },
    { pollMs: 200 },
  );
}

async function untilStored(path: string): Promise<void> {
  (await openUntil(path, STORED_HIT)).destroy();
}

/** Starts a fetch of 25 MiB at the first edge. The origin sends one byte, and waits for `finish` or `abort`. */
async function holdFetch(request = {}, { status = 200, headers = {} } = {}) {
  let held: ServerResponse;
  const served = serve((_, response) => {
    held = response.writeHead(status, { ...FRESH, ...headers, 'content-length': 25 * MIB });
    held.write(pattern.subarray(0, 1));
  });
  const client = await open(served.path, request);
  const finish = () => held.end(pattern.subarray(1, 25 * MIB));
  const abort = () => {
    held.destroy();
    client.destroy();
  };
  return { served, client, finish, abort };
}

/** Returns a held fetch that has reserved its buffer, as soon as the fills of earlier tests have released theirs. */
function holdBuffered(...args: Parameters<typeof holdFetch>) {
  return waitUntil(
    async () => {
      const held = await holdFetch(...args);
      if (statusOf(held.client).includes('; stored')) return held;
      // Left open, this fetch could still get the memory that the next attempt needs, and so could each one after it.
      held.abort();
      throw new Error(`Cache-Status: ${statusOf(held.client)}`);
    },
    { pollMs: 200 },
  );
}

/** Takes 25 MiB of the first edge's budget, until the returned function is called. */
const occupyBudget = async () => (await holdBuffered()).abort;

describe('with the memory budget exhausted', () => {
  it('large bodies stream through, small ones are stored, and the memory is released', async () => {
    const release = await occupyBudget();
    const large = file(12 * MIB);
    const passed = await open(large.path);
    expect(statusOf(passed)).toBe('Roundel; fwd=uri-miss; fwd-status=200; detail=no-memory');
    await expectBody(passed, 12 * MIB);
    await expectBody(await open(file(14 * MIB, { isChunked: true }).path), 14 * MIB);

    const ends = closedGate();
    const pages = Array.from({ length: 40 }, () => file(9_000, { gate: ends.gate, isChunked: true }));
    const responses = await Promise.all(pages.map(({ path }) => open(path)));
    ends.release();
    await Promise.all(responses.map((response) => expectBody(response, 9_000)));
    await Promise.all(pages.map(({ path }) => untilStored(path)));
    expect(pages.map(({ fetches }) => fetches)).toEqual(pages.map(() => 1));
    release();
    await untilStored(large.path);
  });

  it('a revalidated body streams from its shard, whole or as a range', async () => {
    const { path } = serve((request, response) => {
      const headers = { ...FRESH, etag: '"1"' };
      if (request.headers['if-none-match']) response.writeHead(304, headers).end();
      else response.writeHead(200, headers).end(pattern.subarray(0, 12 * MIB));
    });
    await untilStored(path);
    const noCache = { 'cache-control': 'max-age=0' };
    const release = await occupyBudget();
    const streamed = await open(path, noCache);
    expect(statusOf(streamed)).toMatch(/fwd-status=304; detail=no-memory/);
    await expectBody(streamed, 12 * MIB);
    await expectBody(await open(path, { ...noCache, range: 'bytes=2000000-2000099' }), 100, 2_000_000);
    release();
    await waitUntil(async () => {
      const renewed = await open(path, noCache);
      await expectBody(renewed, 12 * MIB);
      return statusOf(renewed).includes('304; stored');
    });
  });
});

describe.each(['with', 'without'])('with a full budget and %s a shard', (shard) => {
  const ends = closedGate();
  beforeAll(async () => {
    const { shards } = (await (await product.admin('/v1/shards')).json()) as {
      shards: { members: { id: string }[] }[];
    };
    for (const { id: name } of shard === 'with' ? [] : shards.flatMap(({ members }) => members)) {
      await product.faults('POST', { binding: 'SHARD_REPLICA', name, fault: { type: 'unreachable' } });
    }
    const slow = () =>
      serve((_, response) => {
        response.writeHead(200, { ...FRESH, 'content-length': 1_900_000 }).write('x');
        void ends.gate.then(() => response.destroy());
      });
    for (const response of await Promise.all(Array.from({ length: 24 }, () => open(slow().path)))) {
      response.resume();
    }
  });
  afterAll(async () => {
    ends.release();
    await product.faults('DELETE');
    await untilStored(file(10).path);
  });

  it.each([
    [100, 1_900_000, false],
    [20, 1_900_000, true],
    [5, 3_000_000, false],
  ])('%i requests for %i bytes share one fetch (chunked: %s)', async (count, bytes, isChunked) => {
    const { gate, release } = closedGate();
    const hot = file(bytes, { gate, isChunked });
    const responses = await Promise.all(Array.from({ length: count }, () => open(hot.path)));
    expect(hot.fetches).toBe(1);
    release();
    await Promise.all(responses.map((response) => expectBody(response, bytes)));
    expect(hot.fetches).toBe(1);
  });

  it('requests still share a fetch after a response went unstored', async () => {
    const { gate, release } = closedGate();
    const hot = file(8 * MIB, { gate });
    const first = await open(hot.path);
    release();
    await expectBody(first, 8 * MIB);
    paths.set(
      hot.path,
      serveAgain(hot, (_, response) =>
        response.writeHead(200, { ...FRESH, 'content-length': 8 * MIB }).write('x'),
      ),
    );
    const responses = await Promise.all(Array.from({ length: 10 }, () => open(hot.path)));
    for (const response of responses) response.destroy();
    expect(hot.fetches).toBe(2);
  });

  it('the status, the events and the metrics report it', async () => {
    const textOf = async (path: string) => (await product.admin(path)).text();
    await waitUntil(async () => /bypassed the cache, because memory /.test(await textOf('/v1/status')));
    expect(await textOf('/v1/events?type=cache-bypassed')).toContain('"reason":"no-memory"');
    expect(await textOf('/metrics')).toMatch(/^roundel_cache_bypassed_total [1-9]/m);
  });
});

describe('a paused client', () => {
  it('delays no other edge, gives up its buffer, and gets the rest from the shard', async () => {
    const largest = file(25 * MIB);
    const paused = await openUntil(largest.path, /; stored/);
    const { fetches } = largest;
    (await occupyBudget())();
    await expectBody(await open(largest.path, {}, 1), 25 * MIB);
    await expectBody(paused, 25 * MIB);
    expect(largest.fetches).toBe(fetches);
  });

  /** Two clients share a body that will outgrow the cache. Each later fetch gets `again`. */
  async function shareOversized(again: RequestListener, { folder = '', headers = {} } = {}) {
    const { gate, release } = closedGate();
    const archive = file(64 * MIB, { gate, isChunked: true, folder, headers });
    const [paused, fast] = [await open(archive.path), await open(archive.path)];
    expect(archive.fetches).toBe(1);
    paths.set(archive.path, serveAgain(archive, again));
    release();
    return { archive, paused, fast };
  }

  const changed: RequestListener = (_, response) => response.writeHead(200, FRESH).end(pattern.subarray(1));

  it('delays no reader of an oversized body, and is safe from later changes', async () => {
    const headers = { 'last-modified': 'Mon, 01 Jan 2024 00:00:00 GMT' };
    const { archive, paused, fast } = await shareOversized(
      (_, response) =>
        response.writeHead(200, { ...FRESH, 'last-modified': 'Tue, 02 Jan 2024 00:00:00 GMT' }).end(pattern),
      { headers },
    );
    await expectBody(fast, 64 * MIB);
    paths.set(archive.path, changed);
    await expectBody(paused, 64 * MIB);
    expect(archive.fetches).toBe(2);
  });

  it.each<[string, RequestListener]>([
    ['other bytes', changed],
    [
      'another ETag',
      (_, response) =>
        response.writeHead(200, { ...FRESH, etag: '"2"' }).end(Buffer.from(pattern).fill(0, 60 * MIB)),
    ],
    [
      'a private response that begins alike',
      (_, response) =>
        response.writeHead(200, { 'cache-control': 'private' }).end(Buffer.from(pattern).fill(0, 60 * MIB)),
    ],
    ['an error', (_, response) => response.writeHead(404).end()],
  ])('stays with the shared fetch if its own gets %s', async (_, again) => {
    const ownFetch = closedGate();
    const { archive, paused, fast } = await shareOversized((request, response) =>
      again(request, response.on('close', ownFetch.release)),
    );
    const fastBody = expectBody(fast, 64 * MIB);
    // Whether the shared fetch is still open at the origin depends on the size of the kernel's buffers.
    await ownFetch.gate;
    await Promise.all([expectBody(paused, 64 * MIB), fastBody]);
    expect(archive.fetches).toBe(2);
  });

  it('does not get the rest from a fallback pool', async () => {
    const ownFetch = closedGate();
    const again: RequestListener = (_, response) => {
      if (archive.fetches === 2) response.writeHead(503).end();
      else
        response
          .on('close', ownFetch.release)
          .writeHead(200, FRESH)
          .end(Buffer.from(pattern).fill(0, 60 * MIB));
    };
    const { archive, paused, fast } = await shareOversized(again, { folder: '/frail' });
    const fastBody = expectBody(fast, 64 * MIB);
    await Promise.race([ownFetch.gate, fastBody]);
    await Promise.all([expectBody(paused, 64 * MIB), fastBody]);
    expect(archive.fetches).toBe(3);
  });

  it('is disconnected if it has no other copy and keeps blocking the others', async () => {
    // It holds up nobody until the budget and the kernel's buffers, of up to 36 MiB for each hop, are full.
    const copies = 4;
    const { gate, release } = closedGate();
    const archive = serve((_, response) => {
      response.writeHead(200, FRESH).write('x');
      void gate.then(() => Readable.from(Array(copies).fill(pattern)).pipe(response));
    });
    const [paused, fast] = [await open(archive.path), await open(archive.path)];
    paths.set(archive.path, changed);
    release();
    let bytes = 0;
    for await (const piece of fast) bytes += piece.length;
    expect([bytes, await outcomeOf(paused)]).toEqual([1 + copies * pattern.length, 'aborted']);
  });

  /** Returns a paused client of a purged response, once its reader has looked for the rest at the changed origin. */
  async function pauseOnPurged(again: RequestListener, request = {}, head = {}): Promise<IncomingMessage> {
    const { served, client, finish } = await holdBuffered(request, head);
    paths.set(served.path, serveAgain(served, again));
    // Before the body arrives, since a reader may move to the shard as soon as the response is stored.
    await purge(served.path);
    finish();
    const hasRefetched = async () => {
      (await holdFetch()).abort();
      return served.fetches > 1;
    };
    try {
      await waitUntil(hasRefetched, { timeoutMs: 20_000, pollMs: 200 });
      return client;
    } catch (error) {
      // The kernel's buffers may have taken the whole body, so the caller tries again.
      client.destroy();
      throw error;
    }
  }

  it('keeps its buffer if the response was purged and the origin has changed', async () => {
    await expectBody(await waitUntil(() => pauseOnPurged(changed)), 25 * MIB);
  });

  it('requests the same range again if its response is a 206', async () => {
    const bytes = 25 * MIB;
    const range = `bytes=0-${bytes - 1}`;
    const headers = { ...FRESH, etag: '"1"', 'content-range': `bytes 0-${bytes - 1}/${bytes}` };
    const ranges = new Set<string | undefined>();
    const again: RequestListener = (request, response) => {
      ranges.add(request.headers.range);
      response.writeHead(206, { ...headers, 'content-length': bytes }).end(pattern.subarray(0, bytes));
    };
    await expectBody(await waitUntil(() => pauseOnPurged(again, { range }, { status: 206, headers })), bytes);
    expect([...ranges]).toEqual([range]);
  });

  it('times out and releases the origin, while a slow one goes on', async () => {
    const folder = '/strict';
    const stored = file(20 * MIB, { folder });
    await untilStored(stored.path);
    const hits = await Promise.all(Array.from({ length: 5 }, () => open(stored.path)));
    // The cache's buffer and the kernel's, of up to 36 MiB for each hop, must not take a whole body. The origin would
    // be done before the timeout, and reading would then revive the download.
    const copies = Array(8).fill(pattern);
    const files = [{ 'content-length': copies.length * pattern.length }, {}].map((length) =>
      serve(
        (_, response) => Readable.from(copies).pipe(response.writeHead(200, { ...FRESH, ...length })),
        folder,
      ),
    );
    const stalled = await Promise.all(files.map(({ path }) => open(path)));
    // Too slow to get a write through loopback's buffers in 15 s.
    const slow = await open(file(64 * MIB, { folder }).path);
    const startedAt = performance.now();
    let bytes = 0;
    for await (const piece of slow) {
      bytes += piece.length;
      if (performance.now() - startedAt < 20_000) await outlast(piece.length / 60);
    }
    expect(bytes).toBe(64 * MIB);
    await waitUntil(() => files.every((served) => served.open === 0));
    for (const response of stalled) expect(await outcomeOf(response)).toBe('aborted');
    // Only reading shows whether a hit has timed out, and on a slow machine its stall begins late.
    const outcomes = [];
    for (const hit of hits) {
      outcomes.push(await outcomeOf(hit));
      if (outcomes.at(-1) !== 20 * MIB) break;
      await outlast(STALL_MS);
    }
    for (const hit of hits) hit.destroy();
    expect(outcomes.at(-1)).toBe('aborted');
  });
});

describe('an event stream', () => {
  it.each([
    [{}, /detail=event-stream$/],
    [{ 'last-modified': 'Mon, 01 Jan 2024 00:00:00 GMT' }, /detail=event-stream$/],
    [FRESH, /fwd-status=200$/],
  ])('with %j ends with its subscriber', async (headers, status) => {
    const events = serve((_, response) => {
      response.writeHead(200, { ...headers, 'content-type': 'Text/Event-Stream; charset=utf-8' });
      const timer = setInterval(() => response.write('data: tick\n\n'), 50);
      response.on('close', () => clearInterval(timer));
    });
    const response = await open(events.path);
    expect([statusOf(response), events.open]).toEqual([expect.stringMatching(status), 1]);
    response.destroy();
    await waitUntil(() => events.open === 0);
  });
});
