// Collects, for the next telemetry batch, which requests failed, how long each URL took, why responses were not cached,
// and the requests that live tails want.

import type { MissDiagnosis } from '../../core/cache/not-cached-reasons.ts';
import type { RequestLine } from '../../core/control-plane/api/diagnostics.ts';
import { OTHER } from '../../core/monitoring/metrics/configured-names.ts';
import {
  type Revalidation,
  TrafficSummary,
  type UrlWait,
} from '../../core/monitoring/metrics/traffic-summary.ts';
import type { UrlRecord } from '../../core/monitoring/metrics/url-record.ts';
import type { TelemetryBatch } from '../../durable-objects/interfaces/telemetry.ts';
import { DurationCounts } from './duration-counts.ts';
import { TailBuffer } from './tail-buffer.ts';

type NotCachedLabels = readonly [second: number, cache: string, reason: string, route: string];
type TruncatedLabels = readonly [second: number, backend: string, code: string, pool: string, route: string];

/** Distinct counts of each kind between two batches. Further ones are counted as OTHER. */
const COUNTS_MAX = 2_000;
/** These counts have no durations, so there is nothing to sample. */
const NO_SAMPLE = { next: () => 1 };

export type DiagnosticsBatch = Pick<TelemetryBatch, 'traffic' | 'notCached' | 'truncated' | 'tails'>;

export class DiagnosticsRecorder {
  readonly tail = new TailBuffer();
  #summary = new TrafficSummary();
  readonly #notCached = new DurationCounts<NotCachedLabels>({
    random: NO_SAMPLE,
    countsMax: COUNTS_MAX,
    beyondMax: ([second, cache, reason]) => [second, cache, reason, OTHER],
  });
  readonly #truncated = new DurationCounts<TruncatedLabels>({
    random: NO_SAMPLE,
    countsMax: COUNTS_MAX,
    beyondMax: ([second, , code]) => [second, OTHER, code, OTHER, OTHER],
  });

  get isEmpty(): boolean {
    return this.#summary.isEmpty && !this.tail.hasLines;
  }

  /** For a request that went to a backend, or failed. */
  request(line: RequestLine): void {
    this.#summary.addUrlRequest(line.route, line.url, line.durationMs, line.method);
    if (line.status >= 500) this.#summary.addFailure(line);
  }

  answer(route: string, url: string, record: UrlRecord): void {
    this.#summary.addUrlRecord(route, url, record);
  }

  wait(route: string, url: string, wait: UrlWait, ms: number): void {
    this.#summary.addUrlWait(route, url, wait, ms);
  }

  revalidation(route: string, url: string, seen: Revalidation): void {
    this.#summary.addRevalidation(route, url, seen);
  }

  /** For a 4xx error of the edge, whose page shows the request id. */
  refusal(line: RequestLine): void {
    this.#summary.addRefusal(line);
  }

  notCached(
    { at, route, url, cache }: Pick<RequestLine, 'at' | 'route' | 'url' | 'cache'>,
    diagnosis: MissDiagnosis,
  ): void {
    this.#notCached.add([Math.floor(at / 1_000), cache, diagnosis.reason, route], 0);
    this.#summary.addNotCached(route, url, { ...diagnosis, requests: 1, lastAt: at });
  }

  /** For a response that was counted as a success when it began. */
  truncated(line: RequestLine, code: string): void {
    this.#truncated.add([Math.floor(line.at / 1_000), line.backend, code, line.pool, line.route], 0);
    this.#summary.addFailure(line);
    this.tail.add(line, true);
  }

  /** Returns what was collected since the last call. */
  take(watchedUrls: readonly string[] = []): DiagnosticsBatch {
    const notCached = this.#notCached
      .take()
      .map(({ labels: [second, cache, reason, route], count }) => ({ second, cache, reason, route, count }));
    const truncated = this.#truncated
      .take()
      .map(({ labels: [second, backend, code, pool, route], count }) => ({
        second,
        backend,
        code,
        pool,
        route,
        count,
      }));
    const tails = this.tail.take();
    const summary = this.#summary;
    this.#summary = new TrafficSummary();
    return {
      ...(!summary.isEmpty && { traffic: summary.data(watchedUrls) }),
      ...(notCached.length > 0 && { notCached }),
      ...(truncated.length > 0 && { truncated }),
      ...(tails.length > 0 && { tails }),
    };
  }
}
