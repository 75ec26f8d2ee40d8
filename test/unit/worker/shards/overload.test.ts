// An edge's lookups and reads at a shard that is slow, overloaded or silent, with the real limits.

import { afterEach, beforeEach, expect, it, vi } from 'vitest';
import { CallGate, LOOKUP_LIMITS } from '../../../../core/overload/call-gate.ts';
import { seededRandom } from '../../../../core/random.ts';
import type { ShardGroup } from '../../../../durable-objects/interfaces/directory.ts';
import { sleep } from '../../../../runtime/waiting.ts';
import { type CallOptions, ShardCaller } from '../../../../worker/shards/shard-call.ts';
import { holdOf } from '../../../../worker/shards/transfer.ts';

beforeEach(() => void vi.useFakeTimers());
afterEach(() => void vi.useRealTimers());

const GROUP = {
  shard: 0,
  groupId: 'g',
  members: ['a', 'b', 'c'].map((name) => ({ name })),
} as unknown as ShardGroup;
const NEVER = new Promise<void>(() => {});

function setUp(serve: (member: number) => Promise<unknown>) {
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

it('waits for a slow shard without a retry, and sheds after ten seconds', async () => {
  const { shard, run } = setUp(inTurn(100));
  const { hit, shed, bypass } = await run(120, 11_000);
  expect(hit.length).toBeGreaterThanOrEqual(99);
  expect(shed).toEqual(Array(120 - hit.length).fill(10_000));
  expect([bypass, shard.calledAt.length, shard.shed]).toEqual([[], 120, shed.length]);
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
