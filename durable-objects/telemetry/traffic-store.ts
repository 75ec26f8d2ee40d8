// Keeps the last hour's summaries of traffic by route and URL (core/metrics/traffic-summary.ts), in periods of five
// minutes. Each period is one row, so a group of batches writes one row.
import { CLOCK_TOLERANCE_MS } from '../../core/clock-steps.ts';
import type { RecentTraffic } from '../../core/metrics/traffic-reports.ts';
import { type SummaryData, TrafficSummary } from '../../core/metrics/traffic-summary.ts';
import type { TelemetryBatch } from '../interfaces/telemetry.ts';
import { fitsRow } from './row-size.ts';

const PERIOD_MINUTES = 5;
/** An hour, and the period that has begun. */
const PERIODS = 13;

interface Period {
  /** Epoch ms / the length of a period. */
  readonly number: number;
  readonly since: number;
  readonly data: SummaryData;
}

const periodNumber = (atMs: number): number => Math.floor(atMs / (PERIOD_MINUTES * 60_000));

export class TrafficStore {
  readonly #sql: SqlStorage;
  /** The rows that were read or written, by slot; null for an empty slot. */
  readonly #rows = new Map<number, Period | null>();
  /** The current period with all its URLs, of which its row has only the leaders. */
  #current: (Omit<Period, 'data'> & { readonly summary: TrafficSummary }) | null = null;

  constructor(sql: SqlStorage) {
    this.#sql = sql;
    sql.exec(
      'CREATE TABLE IF NOT EXISTS traffic (slot INTEGER PRIMARY KEY, writtenAt INTEGER NOT NULL, period TEXT NOT NULL)',
    );
  }

  /** Deletes the periods that have failures from a clock that was ahead, which would pass for the latest. Call it first. */
  discardFuture(nowMs: number): void {
    this.#sql.exec('DELETE FROM traffic WHERE writtenAt > ?', nowMs + CLOCK_TOLERANCE_MS);
  }

  /** Call it within a transaction, and `onRollback` if that fails. */
  add(batches: readonly TelemetryBatch[], nowMs: number): void {
    if (!batches.some(({ requests, traffic }) => requests.length > 0 || traffic !== undefined)) return;
    const number = periodNumber(nowMs);
    if (this.#current?.number !== number) {
      const stored = this.#read(number);
      this.#current = { number, since: stored?.since ?? nowMs, summary: new TrafficSummary() };
      if (stored !== null) this.#current.summary.merge(stored.data);
    }
    const { since, summary } = this.#current;
    for (const { requests, traffic } of batches) {
      for (const { route, count, durationsMs } of requests)
        summary.addRouteRequests(route, count, durationsMs);
      if (traffic !== undefined) summary.merge(traffic);
    }
    const period = { number, since, data: summary.data() };
    const text = JSON.stringify(period);
    this.#rows.set(number % PERIODS, period);
    // Only hundreds of routes with very long headers exceed a row. Their period then stays in memory.
    if (fitsRow(text))
      this.#sql.exec('INSERT OR REPLACE INTO traffic VALUES (?, ?, ?)', number % PERIODS, nowMs, text);
  }

  onRollback(): void {
    this.#rows.clear();
    this.#current = null;
  }

  /** Covers at least `minutes`, and up to five more. Periods that a clock correction has left in the future are ignored. */
  recent(nowMs: number, minutes: number): RecentTraffic {
    const last = periodNumber(nowMs);
    const summary = new TrafficSummary();
    let since: number | null = null;
    for (let number = Math.max(0, last - Math.ceil(minutes / PERIOD_MINUTES)); number <= last; number++) {
      const period = this.#read(number);
      if (period === null) continue;
      since ??= period.since;
      summary.merge(period.data);
    }
    return { since, summary };
  }

  #read(number: number): Period | null {
    const slot = number % PERIODS;
    if (!this.#rows.has(slot)) {
      const [row] = this.#sql
        .exec<{ period: string }>('SELECT period FROM traffic WHERE slot = ?', slot)
        .toArray();
      this.#rows.set(slot, row === undefined ? null : JSON.parse(row.period));
    }
    const period = this.#rows.get(slot);
    return period?.number === number ? period : null;
  }
}
