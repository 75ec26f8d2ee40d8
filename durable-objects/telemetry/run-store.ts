// Feeds the telemetry batches into the runs of failures (core/monitoring/problems/failure-runs.ts). Written rows are billed, so the
// runs are stored in a row that each batch writes anyway (second-ring.ts).
import { withUrlRoles } from '../../core/monitoring/metrics/failure-report.ts';
import type { TrafficSummary } from '../../core/monitoring/metrics/traffic-summary.ts';
import {
  currentRuns,
  type FailureRun,
  type RunScope,
  type Sample,
  withSamples,
} from '../../core/monitoring/problems/failure-runs.ts';
import type { CounterKey, TelemetryBatch } from '../interfaces/telemetry.ts';
import { failuresOf } from './backend-tens.ts';

const NOTHING_UNSEEN = { requests: 0, failed: 0, lastFailedAt: 0 };

export class RunStore {
  readonly #stored: () => string;
  #runs: readonly FailureRun[] | null = null;

  /** `stored` returns what `text` gave for the last batch that was stored, or the empty string. */
  constructor(stored: () => string) {
    this.#stored = stored;
  }

  /** Call it within a transaction that stores `text`, and `onRollback` if that fails. */
  add(batches: readonly TelemetryBatch[], nowMs: number, lastHour: () => TrafficSummary): void {
    const runs = this.current(nowMs);
    const isHealthy = runs.length === 0 && !batches.some(hasFailure);
    this.#runs = isHealthy
      ? runs
      : withUrlRoles(
          withSamples(runs, [...samplesOf(batches), ...urlSamplesOf(batches, nowMs)], nowMs),
          lastHour,
        );
  }

  current(nowMs: number): FailureRun[] {
    this.#runs ??= JSON.parse(this.#stored() || '[]') as FailureRun[];
    return currentRuns(this.#runs, nowMs);
  }

  text(): string {
    return JSON.stringify(this.#runs ?? []);
  }

  onRollback(): void {
    this.#runs = null;
  }
}

const hasFailure = ({ requests, attempts = [], truncated = [] }: TelemetryBatch): boolean =>
  truncated.length > 0 ||
  requests.some(({ status }) => /^(5|404)/.test(status)) ||
  attempts.some((one) => failuresOf(one) > 0);

/** One sample for each second, within which requests have no order. */
function samplesOf(batches: readonly TelemetryBatch[]): Iterable<Sample> {
  const samples = new Map<string, Sample & { requests: number; failed: number }>();
  const count = (scope: RunScope, subject: string, second: number, requests: number, failed: number) => {
    const key = `${scope} ${second} ${subject}`;
    const sample = samples.get(key) ?? {
      scope,
      subject,
      since: 1_000 * second,
      lastAt: 1_000 * second,
      requests: 0,
      failed: 0,
    };
    samples.set(key, sample);
    sample.requests += requests;
    sample.failed += failed;
  };
  const countServed = (
    { route, pool, backend }: Omit<CounterKey, 'status' | 'cache'>,
    ...counts: [number, number, number]
  ) => {
    count('site', '', ...counts);
    if (route !== '') count('route', route, ...counts);
    if (pool !== '') count('origin', pool, ...counts);
    if (backend !== '') count('origin', `${pool}/${backend}`, ...counts);
  };
  for (const { requests, truncated = [], attempts = [] } of batches) {
    for (const one of requests) {
      const { route, pool, backend, status, second } = one;
      const notFound = status === '404' ? one.count : 0;
      countServed(one, second, one.count, status.startsWith('5') ? one.count : 0);
      count('unrouted', '', second, one.count, route === '' ? notFound : 0);
      if (backend !== '') count('not-found', `${pool}/${backend}`, second, one.count, notFound);
    }
    for (const one of truncated) countServed(one, one.second, 0, one.count);
    for (const one of attempts) {
      const { pool, backend, ten, kind, outcome } = one;
      const ofBackend = [`${pool}/${backend}`, 10 * ten, one.count, failuresOf(one)] as const;
      count('attempts', ...ofBackend);
      count('most-attempts', ...ofBackend);
      // A retry takes the place of the attempt that failed before it.
      const failed = failuresOf(one) - (kind === 'retry' ? one.count : 0);
      for (const scope of ['fetches', 'most-fetches'] as const)
        count(scope, pool, 10 * ten, failed + (outcome === 'answered' ? one.count : 0), failed);
    }
  }
  // That attempt may belong to another pool or interval.
  return [...samples.values()].map((one) =>
    one.failed < 0 ? { ...one, requests: one.requests - one.failed, failed: 0 } : one,
  );
}

function urlSamplesOf(batches: readonly TelemetryBatch[], nowMs: number): Sample[] {
  return batches
    .flatMap(({ traffic }) => traffic?.urls ?? [])
    .flatMap(({ route, url, endpoint, onset, writes, unseen = NOTHING_UNSEEN, ...seen }): Sample[] => {
      const failed = seen.failed + unseen.failed;
      const lastAt = failed > 0 ? Math.max(seen.lastFailedAt, unseen.lastFailedAt) : nowMs;
      const [since, earlier] = onset ?? [lastAt, 0];
      const requests = seen.requests + unseen.requests - earlier;
      if (requests + failed === 0) return [];
      const sample = {
        subject: route,
        url,
        since,
        lastAt,
        requests,
        failed,
        earlier,
        ...(unseen.failed > 0 && { isStale: true }),
      };
      const ofUrl: Sample = { ...sample, scope: 'url', endpoint, writes };
      return endpoint === undefined ? [{ ...sample, scope: 'pages' }, ofUrl] : [ofUrl];
    });
}
