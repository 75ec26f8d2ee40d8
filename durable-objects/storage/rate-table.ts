// The SQL table of global rate limits: for each key, its current time window and how much of it is used. The table
// belongs to one object and is not replicated. It has no index on the expiry, which would double the rows written.
import type { RateWindow, WindowStore } from '../../core/site-rules/rate-window-store.ts';
import { hasTable } from './has-column.ts';

export const hasRateTable = (sql: SqlStorage): boolean => hasTable(sql, 'rateWindows');

export class RateTable implements WindowStore {
  /** Some 20 MB. */
  readonly keysMax = 250_000;
  readonly sweepEveryMs = 60_000;
  readonly #sql: SqlStorage;
  #size: number | null = null;

  constructor(sql: SqlStorage) {
    this.#sql = sql;
    sql.exec(`CREATE TABLE IF NOT EXISTS rateWindows (
      key TEXT PRIMARY KEY, startedAt INTEGER NOT NULL, used INTEGER NOT NULL,
      requests INTEGER NOT NULL, windowMs INTEGER NOT NULL, version INTEGER NOT NULL
    ) WITHOUT ROWID`);
  }

  get size(): number {
    this.#size ??= this.#sql.exec<{ size: number }>('SELECT count(*) AS size FROM rateWindows').one().size;
    return this.#size;
  }

  get(key: string): RateWindow | undefined {
    const query = 'SELECT startedAt, used, requests, windowMs, version FROM rateWindows WHERE key = ?';
    return this.#sql.exec<RateWindow>(query, key).toArray()[0];
  }

  set(key: string, { startedAt, used, requests, windowMs, version }: RateWindow): void {
    if (this.#size !== null && this.get(key) === undefined) this.#size++;
    const query = 'INSERT OR REPLACE INTO rateWindows VALUES (?, ?, ?, ?, ?, ?)';
    this.#sql.exec(query, key, startedAt, used, requests, windowMs, version);
  }

  removeExpired(nowMs: number): void {
    this.#sql.exec('DELETE FROM rateWindows WHERE startedAt + windowMs <= ?', nowMs);
    this.#size = null;
  }
}
