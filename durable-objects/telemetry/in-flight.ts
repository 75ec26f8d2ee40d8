// Sums the requests in flight at each backend from the latest reports of the isolates, for statistics and metrics; load
// balancing does not use it. Kept in memory only, since they are outdated within seconds.
import type { InFlight } from '../interfaces/telemetry.ts';

/** An isolate with requests reports at least this often, unless it was given a longer interval. */
const EVERY_MS = 10_000;
const LATE_MS = 5_000;

export class InFlightTracker {
  readonly #reports = new Map<string, { readonly keptUntil: number; readonly counts: InFlight }>();

  /** `nextMs`: how long the isolate may wait with its next report. */
  report(isolate: string, counts: InFlight, nowMs: number, nextMs = EVERY_MS): void {
    const keptUntil = nowMs + Math.max(EVERY_MS, nextMs) + LATE_MS;
    this.#reports.delete(isolate);
    if (counts.length > 0) this.#reports.set(isolate, { keptUntil, counts });
  }

  /** By pool and backend, for all edges. O(isolates × backends). */
  sum(nowMs: number): Record<string, Record<string, number>> {
    const pools = new Map<string, Map<string, number>>();
    for (const [isolate, { keptUntil, counts }] of this.#reports) {
      if (nowMs > keptUntil) {
        this.#reports.delete(isolate);
        continue;
      }
      for (const [pool, backend, count] of counts) {
        const ofPool = pools.get(pool) ?? new Map<string, number>();
        pools.set(pool, ofPool.set(backend, (ofPool.get(backend) ?? 0) + count));
      }
    }
    return Object.fromEntries([...pools].map(([pool, counts]) => [pool, Object.fromEntries(counts)]));
  }
}
