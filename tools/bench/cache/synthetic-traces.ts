// Synthetic traces for when no real one is available. Each is the pure form of a pattern that real traces mix:
// constant popularity, a scan through objects that are used only once, a loop, changing popularity, and keys that
// come in bursts and never again. Keys and sizes depend only on the seed.

import { type Random, seededRandom } from '../../../core/random.ts';
import type { Trace } from '../harness/eviction/trace.ts';
import { traceOf } from '../harness/eviction/trace.ts';
import { zipfSampler } from '../load/workload.ts';

const KEYS = 10_000;
const REQUESTS = 100_000;
const REQUESTS_QUICK = 20_000;

/** For each trace, a function from a request's index to its key's number. */
const SEQUENCES: Readonly<Record<string, (random: Random, requests: number) => (i: number) => number>> = {
  zipf: (random) => zipfSampler(2 * KEYS, 0.9, random),
  scan: (random, requests) => {
    const popular = zipfSampler(KEYS, 0.9, random);
    return (i) => (i % (requests / 5) < requests / 7 ? popular() : KEYS + i);
  },
  loop: (random) => {
    const popular = zipfSampler(KEYS, 0.9, random);
    return (i) => (random.next() < 0.5 ? popular() : KEYS + (i % KEYS));
  },
  shift: (random, requests) => {
    const popular = zipfSampler(KEYS, 1, random);
    return (i) => (popular() * 7919 + Math.floor((10 * i) / requests) * 3571) % KEYS;
  },
  bursts: (random) => {
    const popular = zipfSampler(KEYS, 0.8, random);
    const recent: number[] = [];
    let last = KEYS;
    return () => {
      const chance = random.next();
      if (chance < 0.5) return popular();
      if (chance < 0.75) {
        recent[last % 300] = ++last;
        return last;
      }
      return recent[Math.floor(random.next() * recent.length)] ?? popular();
    };
  },
};

/** The size of an object in bytes: log-normal with a median of 8 KB, so that most are small and a few are large. */
function sizeOf(random: Random): number {
  const normal = Math.sqrt(-2 * Math.log(1 - random.next())) * Math.cos(2 * Math.PI * random.next());
  return Math.round(Math.max(100, Math.min(4e6, Math.exp(9 + 1.5 * normal))));
}

function makeTrace(name: string, key: (i: number) => number, requestCount: number, random: Random): Trace {
  const requests = new Uint32Array(requestCount);
  const sizes = new Float64Array(requestCount);
  const indexes = new Map<number, number>();
  const sizeByIndex: number[] = [];
  for (let i = 0; i < requestCount; i++) {
    const number = key(i);
    let index = indexes.get(number);
    if (index === undefined) {
      index = indexes.size;
      indexes.set(number, index);
      sizeByIndex.push(sizeOf(random));
    }
    requests[i] = index;
    sizes[i] = sizeByIndex[index] as number;
  }
  const keys = Array.from(indexes.keys(), (number) => `https://www.example.com/${number}`);
  return traceOf(`synthetic-${name}`, keys, requests, sizes);
}

/**
 * Each trace comes twice: with sizes, and with one byte for each object, which shows only how well a policy chooses
 * objects.
 */
export function syntheticTraces({ seed, quick }: { seed: number; quick: boolean }): Trace[] {
  const count = quick ? REQUESTS_QUICK : REQUESTS;
  return Object.entries(SEQUENCES).flatMap(([name, sequence]) => {
    const random = seededRandom(seed);
    const sized = makeTrace(name, sequence(random, count), count, random);
    const ones = sized.sizes.map(() => 1);
    return [traceOf(`${sized.name}-even`, sized.keys, sized.requests, ones), sized];
  });
}
