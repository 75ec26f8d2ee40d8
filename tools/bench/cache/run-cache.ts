// The cache lab: the share of requests and bytes that each eviction policy misses, next to the best possible, on
// given or synthetic traces. It also measures the speed of the product's table.

import { CRAWL_THRESHOLD_MIN, DEFAULT_CRAWL_THRESHOLD } from '../../../core/config/values/crawl-threshold.ts';
import { type Capacity, capacityBytes } from '../harness/eviction/capacity.ts';
import { EVICTION_POLICIES } from '../harness/eviction/policies.ts';
import { type Misses, simulate } from '../harness/eviction/simulate.ts';
import type { Trace } from '../harness/eviction/trace.ts';
import type { LabOptions, LabReport } from '../harness/lab.ts';
import { describeEnvironment } from '../report/environment.ts';
import { simulateBelady } from './belady.ts';
import { type CacheRow, cacheNumbers } from './cache-numbers.ts';
import { simulateWithCrawlDetection } from './crawl-detection.ts';
import { Gdsf } from './gdsf.ts';
import { measureSpeed, type SpeedRow } from './speed.ts';
import { syntheticTraces } from './synthetic-traces.ts';

type Simulation = (trace: Trace, bytesMax: number) => Misses;

const simulations: [string, Simulation][] = Object.entries(EVICTION_POLICIES).map(([name, make]) => [
  name,
  (trace, bytesMax) => simulate(make, trace, bytesMax),
]);

/** By name, with the product's eviction policy first. `roundel-crawl` adds crawl detection, `-min` at its lowest threshold. */
export const CONTENDERS: ReadonlyMap<string, Simulation> = new Map<string, Simulation>([
  ...simulations,
  [
    'roundel-crawl',
    (trace, bytesMax) => simulateWithCrawlDetection(trace, bytesMax, DEFAULT_CRAWL_THRESHOLD),
  ],
  [
    'roundel-crawl-min',
    (trace, bytesMax) => simulateWithCrawlDetection(trace, bytesMax, CRAWL_THRESHOLD_MIN),
  ],
  ['gdsf', (trace, bytesMax) => simulate(() => new Gdsf(), trace, bytesMax)],
  ['belady', simulateBelady],
]);

export interface CacheOptions extends LabOptions {
  /** If empty, synthetic traces are used. */
  readonly traces: readonly Trace[];
  readonly capacities: readonly Capacity[];
  /** Names from CONTENDERS. */
  readonly policies: readonly string[];
}

export interface CacheReport extends LabReport<'cache'> {
  readonly traces: readonly {
    readonly trace: string;
    readonly requests: number;
    readonly objects: number;
    readonly distinctBytes: number;
  }[];
  readonly results: readonly CacheRow[];
  readonly speed: readonly SpeedRow[];
}

const ALL_HELD: Capacity = { text: '100%', share: 1 };

export function runCache(options: CacheOptions): CacheReport {
  const { quick, seed, capacities, policies, progress } = options;
  const isSynthetic = options.traces.length === 0;
  const traces = isSynthetic ? syntheticTraces({ seed, quick }) : options.traces;
  const speed: SpeedRow[] = [];
  // The speed is measured first: until another policy has run, V8 has seen only one, as in the product.
  for (const trace of isSynthetic ? traces.slice(0, 2) : traces) {
    for (const capacity of [...capacities, ALL_HELD]) {
      progress(`cache: speed, ${trace.name}, capacity ${capacity.text}`);
      speed.push(measureSpeed(trace, capacity, quick ? 200 : 1000));
    }
  }
  const results: CacheRow[] = [];
  for (const trace of traces) {
    progress(`cache: ${trace.name}`);
    for (const capacity of capacities) {
      const bytesMax = capacityBytes(capacity, trace.distinctBytes);
      for (const policy of policies) {
        const misses = CONTENDERS.get(policy)?.(trace, bytesMax);
        if (misses !== undefined)
          results.push({ policy, trace: trace.name, capacity: capacity.text, ...misses });
      }
    }
  }
  return {
    lab: 'cache',
    environment: describeEnvironment({ seed, quick }, ['lru-cache']),
    traces: traces.map(({ name, requests, keys, distinctBytes }) => ({
      trace: name,
      requests: requests.length,
      objects: keys.length,
      distinctBytes,
    })),
    results,
    speed,
    numbers: cacheNumbers({ results, speed, traces, haveGoals: !isSynthetic }),
  };
}
