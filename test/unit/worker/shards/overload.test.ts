// An edge's lookups and reads at a shard that is slow, overloaded or silent, with the real limits.

import { afterEach, beforeEach, expect, it, vi } from 'vitest';
import { seededRandom } from '../../../../core/random.ts';
import { CallGate, LOOKUP_LIMITS } from '../../../../core/support/overload/call-gate.ts';
import type { ShardGroup } from '../../../../durable-objects/interfaces/directory.ts';
import { sleep } from '../../../../runtime/waiting.ts';
import { type CallOptions, ShardCaller } from '../../../../worker/shards/shard-call.ts';
import { holdOf } from '../../../../worker/shards/transfer.ts';

beforeEach(() => void vi.useFakeTimers());
afterEach(() => {
  // Restored later, a spy on a fake timer would put that timer back for the files that follow.
  vi.restoreAllMocks();
  vi.useRealTimers();
});

const GROUP = {
  shard: 0,
  groupId: 'g',
  members: ['a', 'b', 'c'].map((name) => ({ name })),
} as unknown as ShardGroup;
const NEVER = new Promise<void>(() => {});

function setUp(serve: (member: number) => Promise<unknown>, hasConnectionLimit = false) {
  const shard = { serve, calledAt: [] as number[], shed: 0 };
  const get = vi.fn();
  const caller = new ShardCaller({
    namespace: { idFromName: (name) => ({ name }), get },
    now: () => Date.now(),
    random: seededRandom(1),
    waitUntil: () => {},
    nextTurn: () => sleep(0),
    header: () => ({ protocol: 2, mapEpoch: 1, configVersion: 1, healthEpoch: 1 }),
    onReplyHeader: () => {},
    shed: () => shard.shed++,
    hasConnectionLimit,
  });
  const attempt = async (_: unknown, { member }: { member: number }) => {
    shard.calledAt.push(Date.now());
    return { type: 'decision', body: await shard.serve(member) };
  };
  /** Starts concurrent lookups. The result fills with the latencies of each outcome. */
  const start = (count: number, own: CallOptions<unknown> = {}) => {
    const options = {
      lane: 'lookup bounded',
      probe: attempt,
      tryMs: 400,
      acceptsLateReplies: true,
      ...own,
    } as const;
    const ended = { hit: [] as number[], shed: [] as number[], bypass: [] as number[] };
    const startedAt = Date.now();
    for (let i = 0; i < count; i++) {
      void caller.call(GROUP, 1_000, attempt, options).then((outcome) => {
        ended[outcome.type === 'replied' ? 'hit' : outcome.isShed ? 'shed' : 'bypass'].push(
          Date.now() - startedAt,
        );
      });
    }
    return ended;
  };
  const run = async (count: number, ms: number, own?: CallOptions<unknown>) => {
    const ended = start(count, own);
    await vi.advanceTimersByTimeAsync(ms);
    return ended;
  };
  return { shard, get, start, run };
}

/** Serves one call after the other. */
function inTurn(ms: number) {
  let last = Promise.resolve();
  return () => {
    last = last.then(() => sleep(ms));
    return last;
  };
}

it.each([
  ['lookup bounded', 30_000],
  ['other', 10_000],
] as const)(
  'waits for a slow shard without a retry, and sheds a call in lane %s after %i ms',
  { tags: 'slow' },
  async (lane, ms) => {
    const { shard, run } = setUp(inTurn(ms / 100));
    const { hit, shed, bypass } = await run(120, ms + 1_000, { lane });
    expect(hit.length).toBeGreaterThanOrEqual(99);
    expect(hit.length + shed.length).toBe(120);
    expect(Math.min(...shed)).toBeCloseTo(ms, -3);
    expect([bypass, shard.calledAt.length, shard.shed]).toEqual([[], 120, shed.length]);
  },
);

it.each([
  [1_024, 512],
  [32_000, 262],
  [65_536, 128],
])(
  'after bodies of %i bytes, has %i lookups in flight, whatever misses came since',
  async (bytes, inFlight) => {
    const body = new Uint8Array(bytes);
    const { shard, start, run } = setUp(async () => body);
    await run(200, 0);
    shard.serve = async () => null;
    await run(200, 0);
    shard.serve = () => NEVER;
    shard.calledAt.length = 0;
    start(600);
    expect(shard.calledAt).toHaveLength(inFlight);
  },
);

it('lowers the number in flight as soon as bodies are larger', async () => {
  const [small, large] = [new Uint8Array(1_024), new Uint8Array(65_536)];
  const { shard, run } = setUp(async () => small);
  await run(200, 0);
  shard.serve = () => sleep(10).then(() => large);
  shard.calledAt.length = 0;
  await run(1_000, 10);
  // The first few replies each admit a successor, before the average has followed.
  expect(shard.calledAt.length).toBeLessThan(512 + 128 + 8);
});

it('sets about one timer a second for each of 2,000 waiting lookups', { tags: 'slow' }, async () => {
  const { shard, run } = setUp(async () => new Uint8Array(1_024));
  await run(200, 0);
  // The first attempt of each lookup times out, so that it waits for two replies.
  const busy = sleep(900);
  const next = inTurn(100);
  shard.serve = () => busy.then(next);
  const timers = vi.spyOn(globalThis, 'setTimeout');
  const { shed, bypass } = await run(2_000, 10_000);
  expect([shed, bypass]).toEqual([[], []]);
  expect(timers.mock.calls.length).toBeLessThan(2_000 * 10);
});

it('takes the late reply to an attempt at once, while the next replica is silent', async () => {
  const { run } = setUp((member) => (member === 0 ? sleep(433) : NEVER));
  expect((await run(1, 1_000)).hit).toEqual([433]);
});

it('bypasses a silent shard within about 3 s, also with a full queue', async () => {
  const { shard, run } = setUp(async () => new Uint8Array(1_024));
  await run(200, 0);
  shard.serve = () => NEVER;
  expect((await run(2_500, 3_200)).bypass).toHaveLength(2_500);
});

it('lets large bodies wait for a minute while the shard sends others', { tags: 'slow' }, async () => {
  const { hit, shed, bypass } = await setUp(inTurn(100)).run(700, 61_000, { lane: 'large bounded' });
  expect(hit.length).toBeGreaterThanOrEqual(595);
  expect([shed.length, bypass]).toEqual([700 - hit.length, []]);
  expect(Math.min(...shed)).toBe(60_000);
});

it('has 128 lookups in flight and 2,048 queued, sheds the rest at once, and lets other calls pass', async () => {
  const { shard, start, run } = setUp(() => sleep(10));
  const { hit, shed } = start(128 + 2_048 + 2);
  expect(shard.calledAt).toHaveLength(128);
  expect((await run(1, 200, { lane: 'other' })).hit).toEqual([10]);
  expect([hit.length, shed]).toEqual([128 + 2_048, [0, 0]]);
});

it.each(['lookup bounded', 'large bounded'] as const)(
  'queues any number in lane %s where a supervisor limits the connections',
  async (lane) => {
    const { hit, shed } = await setUp(() => sleep(10), true).run(2_200, 1_000, { lane });
    expect([hit.length, shed]).toEqual([2_200, []]);
  },
);

/**
 * 33 lookups of large bodies, whose readers do `read`. Returns when the last one was sent. `lateMs`: how late a busy
 * event loop fires a timer of 10 ms.
 */
async function lastOfLargeSentAfter(read: (body: ReadableStream) => void, lateMs = 0): Promise<number> {
  const bodies: ReadableStream[] = [];
  const { shard, run } = setUp(async () => bodies[bodies.push(new ReadableStream()) - 1]);
  const startedAt = Date.now();
  await run(33, 0, { lane: 'large bounded' });
  expect(bodies).toHaveLength(32);
  bodies.forEach(read);
  while (Date.now() - startedAt < 4_000) {
    vi.setSystemTime(Date.now() + lateMs);
    await vi.advanceTimersByTimeAsync(10);
  }
  return (shard.calledAt[32] ?? Number.NaN) - startedAt;
}

it('streams 32 large bodies at a time, and lets the next wait only for the shard', async () => {
  const reading = (ms: number, then: 'end' | 'recordReadEnd') => (body: ReadableStream) => {
    holdOf(body)?.recordReadStart();
    setTimeout(() => holdOf(body)?.[then](), ms);
  };
  expect(await lastOfLargeSentAfter(reading(305, 'end'))).toBeCloseTo(305, -1);
  // A slow client, a body that nobody reads, and a long download.
  expect(await lastOfLargeSentAfter(reading(305, 'recordReadEnd'))).toBeCloseTo(340, -1);
  expect(await lastOfLargeSentAfter(() => {})).toBeCloseTo(40, -1);
  expect(await lastOfLargeSentAfter(reading(60_000, 'end'))).toBeCloseTo(1_000, -1);
});

it('does not take the clients of a saturated event loop for slow ones, for two seconds', async () => {
  const waitsForClient = () => {};
  expect(await lastOfLargeSentAfter(waitsForClient, 10)).toBe(4 * 20);
  expect(await lastOfLargeSentAfter(waitsForClient, 15)).toBe(2_000 + 3 * 25);
  expect(await lastOfLargeSentAfter(waitsForClient, 90)).toBe(2_000 + 3 * 100);
  const waitsForShard = (body: ReadableStream) => holdOf(body)?.recordReadStart();
  expect(await lastOfLargeSentAfter(waitsForShard, 15)).toBe(100 * 25);
  const endsAtTenthTurn = (body: ReadableStream) => void setTimeout(() => holdOf(body)?.end(), 100);
  expect(await lastOfLargeSentAfter(endsAtTenthTurn, 90)).toBe(10 * 100);
});

/**
 * The same on Cloudflare's clock, where no timer is ever late. The clients of the 32 bodies take nothing, while an older
 * download from another lane reads `piecesAt(tick)` pieces before each tick.
 */
async function lastOfLargeSentBeside(piecesAt: (tick: number) => number): Promise<number> {
  const bodies: ReadableStream[] = [];
  const { shard, run } = setUp(async () => bodies[bodies.push(new ReadableStream()) - 1]);
  await run(1, 2_000, { lane: 'large linearizable' });
  const older = holdOf(bodies[0] as ReadableStream);
  const startedAt = Date.now();
  await run(33, 0, { lane: 'large bounded' });
  for (let tick = 0; tick < 120; tick++) {
    for (let piece = 0; piece < piecesAt(tick); piece++) older?.recordReadEnd();
    await vi.advanceTimersByTimeAsync(10);
  }
  return (shard.calledAt[33] ?? Number.NaN) - startedAt;
}

it.each<[string, (tick: number) => number, number]>([
  ['is quiet', () => 0, 40],
  ['has little traffic', () => 3, 40],
  ['is busy', () => 4, 1_000],
  ['is busy, and its timers catch up in bursts', (tick) => (tick % 10 === 0 ? 40 : 0), 1_000],
  ['is busy for ten ticks', (tick) => (tick < 10 ? 4 : 0), 140],
])(
  'keeps the limit on large bodies by counting work, if the isolate %s',
  async (_, piecesAt, sentAfterMs) => {
    expect(await lastOfLargeSentBeside(piecesAt)).toBe(sentAfterMs);
  },
);

it('bypasses a paused shard at once after the first timeout, and hits as soon as it resumes', async () => {
  let resume = () => {};
  const paused = new Promise<void>((resolve) => {
    resume = resolve;
  });
  const { shard, run } = setUp(() => paused);
  expect((await run(1, 1_000)).bypass).toEqual([1_000]);
  expect((await run(1, 200)).bypass).toEqual([100]);
  expect((await run(500, 200)).bypass).toEqual(Array(500).fill(0));
  expect(shard.calledAt).toHaveLength(3 + 1);
  resume();
  await vi.advanceTimersByTimeAsync(0);
  expect((await run(1, 0)).hit).toEqual([0]);
});

it('sits out the silence at the start of a spike', async () => {
  const busy = sleep(2_500);
  expect((await setUp(() => busy).run(60, 3_000)).hit).toHaveLength(60);
});

it('fails over from a silent primary after one attempt, also under load', async () => {
  const { run } = setUp(async (member) => (member === 0 ? NEVER : undefined));
  expect((await run(300, 500)).hit).toEqual(Array(300).fill(400));
});

it('spreads the retries of calls that failed together, and turns off those of the runtime', async () => {
  const { shard, get, run } = setUp(() => Promise.reject(new Error('Planted: unreachable')));
  await run(20, 160);
  expect(new Set(shard.calledAt).size).toBeGreaterThan(10);
  expect(get.mock.lastCall?.[1]).toMatchObject({ retry: { maxRetries: 0 } });
});

it('sheds queued lookups when the shard reports overload, instead of sending them to the origin', () => {
  const gate = new CallGate({ ...LOOKUP_LIMITS, inFlightMax: 1 }, seededRandom(1));
  const tickets = [gate.enter(0), gate.enter(0)];
  gate.recordOverload(1);
  expect(tickets.map(({ state }) => state)).toEqual(['admitted', 'shed']);
});
