// Stores the health status that each vantage (probe location) last reported for every backend, and when it reported:
// the votes from which the Directory computes the combined status. When a backend or vantage is removed, the epoch of
// its last status is kept as a tombstone, so that a late message cannot restore it.
import type { VantageVote } from '../../core/load-balancing/health/vantage-majority.ts';
import type { HealthStatus } from '../interfaces/directory.ts';

type VoteRow = { vantage: string; state: string; reason: string };

/** The number of tombstones that are kept; the oldest are dropped first. */
const GONE_MAX = 10_000;

export class VantageStore {
  readonly #sql: SqlStorage;

  constructor(sql: SqlStorage) {
    this.#sql = sql;
    // `state` is NULL if the backend or the vantage was removed and only the epoch is kept.
    sql.exec(`CREATE TABLE IF NOT EXISTS vantage_verdicts (
      pool TEXT NOT NULL, backend TEXT NOT NULL, vantage TEXT NOT NULL, state TEXT, since INTEGER NOT NULL,
      epoch INTEGER NOT NULL, reason TEXT NOT NULL, PRIMARY KEY (pool, backend, vantage)
    )`);
    sql.exec(`CREATE TABLE IF NOT EXISTS vantages (
      pool TEXT NOT NULL, vantage TEXT NOT NULL, heard_at INTEGER NOT NULL, is_silent INTEGER NOT NULL,
      PRIMARY KEY (pool, vantage)
    )`);
  }

  /** Returns false if a status that is at least as new is already stored. */
  recordStatus(pool: string, backend: string, vantage: string, status: HealthStatus): boolean {
    const { state, since, epoch, reason } = status;
    const { rowsWritten } = this.#sql.exec(
      `INSERT INTO vantage_verdicts VALUES (?, ?, ?, ?, ?, ?, ?) ON CONFLICT (pool, backend, vantage) DO UPDATE SET
         state = excluded.state, since = excluded.since, epoch = excluded.epoch, reason = excluded.reason
       WHERE excluded.epoch > epoch`,
      ...[pool, backend, vantage, state, since, epoch, reason],
    );
    return rowsWritten > 0;
  }

  /** The votes of vantages that are not silent, in the order of `vantages`. */
  votes(pool: string, backend: string, vantages: readonly string[]): VantageVote[] {
    const rows = this.#sql
      .exec<VoteRow>(
        `SELECT vantage, state, reason FROM vantage_verdicts WHERE pool = ? AND backend = ? AND state IS NOT NULL
           AND vantage NOT IN (SELECT vantage FROM vantages WHERE pool = ? AND is_silent = 1)`,
        ...[pool, backend, pool],
      )
      .toArray();
    return vantages.flatMap((vantage) => {
      const row = rows.find((candidate) => candidate.vantage === vantage);
      return row === undefined ? [] : [{ ...row, state: row.state as VantageVote['state'] }];
    });
  }

  /**
   * These vantages must report regularly from now on, and the pool's others are removed. A single vantage need not
   * report.
   */
  setExpectedVantages(pool: string, vantages: readonly string[], nowMs: number): void {
    const known = this.#sql
      .exec<{ vantage: string }>('SELECT vantage FROM vantages WHERE pool = ?', pool)
      .toArray();
    const expected = vantages.length > 1 ? vantages : [];
    for (const { vantage } of known) {
      if (!expected.includes(vantage)) {
        this.#sql.exec('DELETE FROM vantages WHERE pool = ? AND vantage = ?', pool, vantage);
      }
    }
    for (const vantage of expected) {
      this.#sql.exec('INSERT OR IGNORE INTO vantages VALUES (?, ?, ?, 0)', pool, vantage, nowMs);
    }
  }

  /**
   * True if this report means that a silent vantage is reporting again or that one has fallen silent, so that the votes
   * must be recounted.
   */
  changesSilence(pool: string, vantage: string, nowMs: number, silenceMs: number): boolean {
    return this.#sql
      .exec<{ vantage: string; heard_at: number; is_silent: number }>(
        'SELECT vantage, heard_at, is_silent FROM vantages WHERE pool = ?',
        pool,
      )
      .toArray()
      .some((row) => (row.vantage === vantage || row.heard_at > nowMs - silenceMs ? 0 : 1) !== row.is_silent);
  }

  recordReport(pool: string, vantage: string, nowMs: number, silenceMs: number): void {
    this.#sql.exec(
      'UPDATE vantages SET heard_at = ?, is_silent = 0 WHERE pool = ? AND vantage = ?',
      ...[nowMs, pool, vantage],
    );
    this.#sql.exec(
      'UPDATE vantages SET is_silent = 1 WHERE pool = ? AND is_silent = 0 AND heard_at <= ?',
      ...[pool, nowMs - silenceMs],
    );
  }

  /** Removes the statuses that `isKept` rejects. Returns the backends that lost a vote. */
  keepOnly(isKept: (pool: string, backend: string, vantage: string) => boolean) {
    const gone = this.#sql
      .exec<{ pool: string; backend: string; vantage: string }>(
        'SELECT pool, backend, vantage FROM vantage_verdicts WHERE state IS NOT NULL',
      )
      .toArray()
      .filter(({ pool, backend, vantage }) => !isKept(pool, backend, vantage));
    for (const { pool, backend, vantage } of gone) {
      this.#sql.exec(
        'UPDATE vantage_verdicts SET state = NULL WHERE pool = ? AND backend = ? AND vantage = ?',
        ...[pool, backend, vantage],
      );
    }
    if (gone.length > 0) {
      this.#sql.exec(
        `DELETE FROM vantage_verdicts WHERE state IS NULL AND rowid NOT IN
           (SELECT rowid FROM vantage_verdicts WHERE state IS NULL ORDER BY since DESC LIMIT ${GONE_MAX})`,
      );
    }
    return gone.map(({ pool, backend }) => ({ pool, backend }));
  }
}
