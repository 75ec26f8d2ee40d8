// Migrates the rows of an earlier release's table to the current tables (row-layout.ts), a step at a time while the
// replica serves. A step is one transaction, and what is left in `oldRows` is its only progress, so it resumes after
// any crash. The view `rows` shows the same before and after each step, so replicas need not agree on how far they are.
import { CONTENT, hasOldRows, IS_SMALL } from './row-layout.ts';

export const STEP_ROWS_MAX = 512;
export const STEP_BYTES_MAX = 1024 * 1024;
/** Leaves most of the thread to requests. */
const PAUSE_MS = 50;
/** Timers are lost when the object is evicted. An alarm wakes it again, even if no request does. */
export const RESUME_MS = 30_000;

const FIRST_ROWS = 'FROM oldRows ORDER BY key, variant LIMIT ?';

/** One step. The caller holds the transaction. Returns whether rows are left. */
export function moveOldRows(sql: SqlStorage): boolean {
  const sizes = sql
    .exec<{ bytes: number }>(
      `SELECT bytes + coalesce(length(tags), 0) - CASE WHEN hashes IS NULL THEN 0 ELSE bodyBytes END AS bytes
       ${FIRST_ROWS}`,
      STEP_ROWS_MAX,
    )
    .toArray();
  let count = 0;
  for (let bytes = 0; count < sizes.length && bytes < STEP_BYTES_MAX; count++)
    bytes += sizes[count]?.bytes ?? 0;
  // Version 0.1.0 gave each row an id of its own.
  const moved = `SELECT CASE WHEN id < 0 THEN -1 ELSE 1 END, ${CONTENT} FROM (SELECT * ${FIRST_ROWS})`;
  sql.exec(`INSERT INTO smallRows (id, ${CONTENT}) ${moved} WHERE ${IS_SMALL}`, count);
  sql.exec(`INSERT INTO largeRows (id, ${CONTENT}) ${moved} WHERE NOT (${IS_SMALL})`, count);
  sql.exec(`DELETE FROM oldRows WHERE (key, variant) IN (SELECT key, variant ${FIRST_ROWS})`, count);
  return hasOldRows(sql);
}

interface Storage {
  transactionSync<T>(body: () => T): T;
  setAlarm(atMs: number): Promise<void>;
  deleteAlarm(): Promise<void>;
}

/**
 * Runs the migration, and wraps the replica's storage to share the object's only alarm with it. The replica tolerates
 * alarms that come too soon.
 */
export class MigratingStorage implements Storage {
  readonly #storage: Storage;
  readonly #sql: SqlStorage;
  #isMigrating: boolean;
  #timer: ReturnType<typeof setTimeout> | null = null;

  constructor(storage: Storage, sql: SqlStorage) {
    this.#storage = storage;
    this.#sql = sql;
    this.#isMigrating = hasOldRows(sql);
  }

  /** Call at boot and at each alarm, before the replica sets its own alarm. */
  resume(): void {
    if (!this.#isMigrating) return;
    this.setAlarm(Infinity).catch(report);
    this.#timer ??= setTimeout(() => this.#step(), PAUSE_MS);
  }

  transactionSync<T>(body: () => T): T {
    return this.#storage.transactionSync(body);
  }

  setAlarm(atMs: number): Promise<void> {
    return this.#storage.setAlarm(this.#isMigrating ? Math.min(atMs, Date.now() + RESUME_MS) : atMs);
  }

  deleteAlarm(): Promise<void> {
    return this.#isMigrating ? this.setAlarm(Infinity) : this.#storage.deleteAlarm();
  }

  #step(): void {
    this.#timer = null;
    try {
      this.#isMigrating = this.#storage.transactionSync(() => moveOldRows(this.#sql));
      if (this.#isMigrating) this.#timer = setTimeout(() => this.#step(), PAUSE_MS);
    } catch (error) {
      report(error);
    }
  }
}

function report(error: unknown): void {
  console.error(`Cannot migrate the rows of an earlier release, and will try again: ${String(error)}`);
}
