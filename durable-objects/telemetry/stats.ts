// Creates the response to `GET stats` from the counts: sums by route, pool and backend since counting began, quantiles
// of the last five minutes, and one point for each second. Names come from configurations, so the results are built as
// Maps first.

import type {
  BackendTraffic,
  Counts,
  DurationQuantiles,
  Stats,
  StatsSecond,
  StatsTenSeconds,
} from '../../core/control-plane/api/telemetry.ts';
import {
  addHistogram,
  type DurationHistogram,
  meanMs,
  quantileMs,
} from '../../core/monitoring/metrics/duration-histogram.ts';
import { FAILING_SHOWN, keepFailing } from '../../core/monitoring/problems/failing-urls.ts';
import type { FailureRun } from '../../core/monitoring/problems/failure-runs.ts';
import type { ShardWork } from '../interfaces/telemetry.ts';
import { type BackendTens, mergeTens, type RingSeen } from './backend-tens.ts';
import { type Measures, readMeasureKey } from './measures.ts';
import { countNotCached, type SecondCounters, type Series } from './second-counters.ts';

class RequestCounter {
  requests = 0;
  truncated = 0;
  notCached = new Map<string, number>();
  private readonly statuses = new Map<string, number>();
  private readonly cache = new Map<string, number>();

  add({ status, cache, count }: Series): void {
    this.requests += count;
    this.statuses.set(status, (this.statuses.get(status) ?? 0) + count);
    this.cache.set(cache, (this.cache.get(cache) ?? 0) + count);
  }

  counts(): Counts {
    return {
      requests: this.requests,
      statuses: Object.fromEntries(this.statuses),
      cache: Object.fromEntries(this.cache),
      ...(this.truncated > 0 && { truncated: this.truncated }),
      ...(this.notCached.size > 0 && { notCached: Object.fromEntries(this.notCached) }),
    };
  }
}

class CountersByName {
  private readonly byName = new Map<string, RequestCounter>();

  add(name: string, series: Series): void {
    let counter = this.byName.get(name);
    if (!counter) {
      counter = new RequestCounter();
      this.byName.set(name, counter);
    }
    counter.add(series);
  }

  get(name: string): RequestCounter | undefined {
    return this.byName.get(name);
  }

  counts(): Record<string, Counts> {
    return Object.fromEntries([...this.byName].map(([name, counter]) => [name, counter.counts()]));
  }
}

function totalsOf(totals: Iterable<Series>, measures: Measures): Stats['totals'] {
  const all = new RequestCounter();
  const routes = new CountersByName();
  const pools = new CountersByName();
  const backends = new Map<string, CountersByName>();
  for (const series of totals) {
    all.add(series);
    if (series.route !== '') routes.add(series.route, series);
    if (series.pool === '') continue;
    pools.add(series.pool, series);
    if (series.backend === '') continue;
    const ofPool = backends.get(series.pool) ?? new CountersByName();
    backends.set(series.pool, ofPool);
    ofPool.add(series.backend, series);
  }
  for (const [key, [count = 0]] of measures) {
    const { name, labels } = readMeasureKey(key);
    const [route = '', second = '', third = ''] = labels;
    if (name === 'notCached') {
      for (const counter of [all, routes.get(route)])
        if (counter) countNotCached(counter.notCached, third, count);
    } else if (name === 'truncated') {
      for (const counter of [all, routes.get(route), pools.get(second), backends.get(second)?.get(third)])
        if (counter) counter.truncated += count;
    }
  }
  return {
    ...all.counts(),
    routes: routes.counts(),
    pools: Object.fromEntries(
      Object.entries(pools.counts()).map(([pool, counts]) => [
        pool,
        { ...counts, backends: backends.get(pool)?.counts() ?? {} },
      ]),
    ),
  };
}

function quantilesOf(histogram: DurationHistogram): DurationQuantiles {
  return {
    p50Ms: quantileMs(histogram, 0.5),
    p90Ms: quantileMs(histogram, 0.9),
    p95Ms: quantileMs(histogram, 0.95),
    p99Ms: quantileMs(histogram, 0.99),
    maxMs: quantileMs(histogram, 1),
  };
}

const MINUTE_S = 60;
/** A duration weighs at least 1, so less than this is a rounding error of the subtraction. */
const WEIGHT_MIN = 0.001;

/** The merged histogram of the minute that ends with the second added last. Seconds must be added in order. */
class SlidingMinute {
  readonly durations: DurationHistogram = new Map();
  readonly #seconds: (readonly [number, DurationHistogram])[] = [];

  add(second: number, durations: DurationHistogram): void {
    this.#seconds.push([second, durations]);
    addHistogram(this.durations, durations);
    const firstKept = this.#seconds.findIndex(([one]) => one > second - MINUTE_S);
    for (const [, expired] of this.#seconds.splice(0, firstKept)) {
      for (const [bucket, weight] of expired) {
        const left = (this.durations.get(bucket) ?? 0) - weight;
        if (left < WEIGHT_MIN) this.durations.delete(bucket);
        else this.durations.set(bucket, left);
      }
    }
  }
}

function pointsOf(seconds: RingSeen['seconds'], after: number): StatsSecond[] {
  const minute = new SlidingMinute();
  return seconds.flatMap(([second, counters]) => {
    if (second <= after - MINUTE_S) return [];
    const durations: DurationHistogram = new Map();
    for (const histogram of counters.durations.values()) addHistogram(durations, histogram);
    minute.add(second, durations);
    if (second <= after) return [];
    return { second, ...countsOf(counters), ...latencyOf(durations), minute: latencyOf(minute.durations) };
  });
}

const latencyOf = (durations: DurationHistogram) => ({
  p50Ms: quantileMs(durations, 0.5),
  p99Ms: quantileMs(durations, 0.99),
});

function countsOf(counters: SecondCounters): Counts & Pick<StatsSecond, 'pools'> {
  const all = new RequestCounter();
  all.truncated = counters.truncated;
  all.notCached = counters.notCached;
  const pools = new Map<string, number>();
  for (const series of counters.series.values()) {
    all.add(series);
    if (series.pool !== '') pools.set(series.pool, (pools.get(series.pool) ?? 0) + series.count);
  }
  return { ...all.counts(), pools: Object.fromEntries(pools) };
}

function backendsOf(seen: BackendTens): StatsTenSeconds['backends'] {
  const pools = new Map<string, [string, BackendTraffic][]>();
  for (const { pool, backend, attempts, failed, notFound, notFoundAttempts, durations } of seen.values()) {
    const figures = {
      // A body may break off after the interval in which its attempt was counted.
      attempts: Math.max(attempts, failed),
      failed,
      ...(notFound > 0 && { notFound }),
      ...(notFoundAttempts > 0 && { notFoundAttempts }),
      ...latencyOf(durations),
      meanMs: meanMs(durations),
    };
    pools.set(pool, [...(pools.get(pool) ?? []), [backend, figures]]);
  }
  const backends = [...pools].map(([pool, figures]) => [pool, Object.fromEntries(figures)]);
  return Object.fromEntries(backends);
}

export function backendFigures(tens: RingSeen['tens'], after = 0): Pick<Stats, 'tens' | 'backends'> {
  return {
    // The ten seconds that include `after` may still change.
    tens: tens.flatMap(([second, backends]) =>
      second + 10 > after ? [{ second, backends: backendsOf(backends) }] : [],
    ),
    backends: backendsOf(mergeTens(tens)),
  };
}

export function failingOf(runs: readonly FailureRun[], nowMs: number): NonNullable<Stats['failing']> {
  return keepFailing(runs, nowMs)
    .slice(0, FAILING_SHOWN)
    .map(({ subject: route, url = null, endpoint, requests, failed, since }) => ({
      route,
      url,
      ...(endpoint && { endpoint }),
      requests: Math.max(requests, failed),
      failed,
      since,
    }));
}

function amplificationOf(work: ShardWork): Stats['shards'] {
  const { operations, objectCalls, rowsWritten } = work;
  const each = (count: number) =>
    operations === 0 ? null : Math.round((count / operations) * 1_000) / 1_000;
  return {
    ...work,
    objectCallsPerOperation: each(objectCalls),
    rowsWrittenPerOperation: each(rowsWritten),
  };
}

export interface StatsParts {
  readonly atMs: number;
  readonly countedSince: number;
  readonly totals: Iterable<Series>;
  readonly measures: Measures;
  readonly failing: NonNullable<Stats['failing']>;
  readonly ring: RingSeen;
  /** Return only points of later seconds, epoch s. */
  readonly after: number;
  readonly shardWork: ShardWork;
  readonly inFlight: Stats['inFlight'];
}

/** O(series + seconds × series of a second). */
export function buildStats({
  atMs,
  countedSince,
  totals,
  measures,
  failing,
  ring,
  after,
  shardWork,
  inFlight,
}: StatsParts): Stats {
  const all: DurationHistogram = new Map();
  const byPool = new Map<string, DurationHistogram>();
  for (const [, counters] of ring.seconds) {
    for (const [pool, histogram] of counters.durations) {
      addHistogram(all, histogram);
      if (pool === '') continue;
      const ofPool = byPool.get(pool) ?? new Map();
      byPool.set(pool, ofPool);
      addHistogram(ofPool, histogram);
    }
  }
  return {
    at: atMs,
    since: countedSince,
    totals: totalsOf(totals, measures),
    shards: amplificationOf(shardWork),
    durations: {
      all: quantilesOf(all),
      pools: Object.fromEntries([...byPool].map(([pool, histogram]) => [pool, quantilesOf(histogram)])),
    },
    seconds: pointsOf(ring.seconds, after),
    ...backendFigures(ring.tens, after),
    inFlight,
    ...(failing.length > 0 && { failing }),
  };
}
