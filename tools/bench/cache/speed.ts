// Compares the operations per second of the product's table with the npm package lru-cache, which is bounded by bytes
// as well.
// They take turns in short rounds, and only this thread's processor time counts, so other programs affect both alike,
// and little. Each has its own loop: V8 would make a shared loop slower for both, by different amounts.
import { LRUCache } from 'lru-cache';
import { SizedCache } from '../../../core/cache/eviction/sized-cache.ts';
import { seededRandom } from '../../../core/random.ts';
import { type Capacity, capacityBytes } from '../harness/eviction/capacity.ts';
import { EVICTION_POLICIES } from '../harness/eviction/policies.ts';
import type { Trace } from '../harness/eviction/trace.ts';
import { makeKeys } from '../load/workload.ts';

export interface SpeedRow {
  readonly trace: string;
  readonly capacity: string;
  /** Per second of processor time. A request is one operation: a get, and after a miss also a set. */
  readonly roundelPerSecond: number;
  readonly lruCachePerSecond: number;
  readonly ratio: number;
}

const VALUE = {};
const WARM_UP_ROUNDS = 3;
const ROUNDS_MIN = 5;

/**
 * The processor time of this thread. It is only exact to a few milliseconds, so add up many measurements. At least a
 * microsecond.
 */
function processorMs(work: () => void): number {
  const before = process.threadCpuUsage();
  work();
  const { user, system } = process.threadCpuUsage(before);
  return Math.max(user + system, 1) / 1000;
}

/** Each round runs the trace again, with the cache as the round before left it. */
export function measureSpeed(trace: Trace, capacity: Capacity, budgetMs: number): SpeedRow {
  const { requests, sizes, name } = trace;
  const bytesMax = capacityBytes(capacity, trace.distinctBytes);
  // The keys are as long as URLs, whatever the trace calls them.
  const distinct = makeKeys(trace.keys.length, seededRandom(1));
  const keys = Array.from(requests, (index) => distinct[index] as string);
  const count = keys.length;
  const own = new SizedCache<object>(bytesMax, EVICTION_POLICIES.roundel());
  const other = new LRUCache<string, object>({ maxSize: bytesMax });
  const ownRound = () => {
    for (let i = 0; i < count; i++) {
      const key = keys[i] as string;
      if (own.get(key) === undefined) own.set(key, VALUE, sizes[i] as number);
    }
  };
  const otherRound = () => {
    for (let i = 0; i < count; i++) {
      const key = keys[i] as string;
      if (other.get(key) === undefined) other.set(key, VALUE, { size: sizes[i] as number });
    }
  };
  for (let round = 0; round < WARM_UP_ROUNDS; round++) {
    ownRound();
    otherRound();
  }
  let ownMs = 0;
  let otherMs = 0;
  let rounds = 0;
  const end = performance.now() + budgetMs;
  for (; rounds < ROUNDS_MIN || performance.now() < end; rounds++) {
    ownMs += processorMs(ownRound);
    otherMs += processorMs(otherRound);
  }
  return {
    trace: name,
    capacity: capacity.text,
    roundelPerSecond: (1000 * count * rounds) / ownMs,
    lruCachePerSecond: (1000 * count * rounds) / otherMs,
    ratio: otherMs / ownMs,
  };
}
