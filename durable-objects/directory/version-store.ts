// The Directory's history of configuration versions in SQLite, for rollback and audit. Versions are immutable; the
// newest is the current one.

import type { ConfigDocument } from '../../core/config/schema/schema.ts';
import type { ConfigVersion, VersionSummary } from '../../core/control-plane/api/config.ts';

/** Number of versions kept, which is how far a rollback can go back. Each has at most 1 MiB. */
export const VERSIONS_MAX = 1_000;

/** `recent` stops beyond this many characters, so that a long history does not delay isolates that wait for a snapshot. */
const RECENT_LENGTH_MAX = 1_048_576;

type VersionRow = { version: number; createdAt: number; createdBy: string };

export class VersionStore {
  readonly #sql: SqlStorage;
  #current: ConfigVersion;

  /** A new state gets an empty version 1, created by "system". */
  constructor(sql: SqlStorage, nowMs: number) {
    this.#sql = sql;
    sql.exec(`CREATE TABLE IF NOT EXISTS config_versions (
      version INTEGER PRIMARY KEY, createdAt INTEGER NOT NULL, createdBy TEXT NOT NULL, document TEXT NOT NULL
    )`);
    // Not a column, because the last release inserts its rows by position.
    sql.exec(
      'CREATE TABLE IF NOT EXISTS config_rollbacks (version INTEGER PRIMARY KEY, target INTEGER NOT NULL)',
    );
    const newest = sql
      .exec<{ version: number | null }>('SELECT max(version) AS version FROM config_versions')
      .one().version;
    this.#current =
      (newest === null ? null : this.find(newest)) ??
      this.#insert(1, nowMs, 'system', { pools: {}, routes: [] });
  }

  current(): ConfigVersion {
    return this.#current;
  }

  find(version: number): ConfigVersion | null {
    const row = this.#sql
      .exec<VersionRow & { document: string }>(
        'SELECT version, createdAt, createdBy, document FROM config_versions WHERE version = ?',
        version,
      )
      .toArray()[0];
    if (row === undefined) return null;
    const { document, ...summary } = row;
    return { ...summary, config: JSON.parse(document) as ConfigDocument };
  }

  /** The latest versions with their documents, newest first. They are read as the caller takes them. */
  *recent(): Generator<ConfigVersion> {
    yield this.#current;
    let { version } = this.#current;
    for (let length = 0; length < RECENT_LENGTH_MAX;) {
      const [row] = this.#sql
        .exec<VersionRow & { document: string }>(
          'SELECT * FROM config_versions WHERE version < ? ORDER BY version DESC LIMIT 1',
          version,
        )
        .toArray();
      if (row === undefined) return;
      const { document, ...summary } = row;
      yield { ...summary, config: JSON.parse(document) as ConfigDocument };
      version = row.version;
      length += document.length;
    }
  }

  /** Newest first. */
  list(): (VersionSummary & { readonly rollbackTo?: number })[] {
    return this.#sql
      .exec<VersionRow & { target: number | null }>(
        `SELECT version, createdAt, createdBy, target FROM config_versions LEFT JOIN config_rollbacks USING (version)
           ORDER BY version DESC`,
      )
      .toArray()
      .map(({ target, ...summary }) => (target === null ? summary : { ...summary, rollbackTo: target }));
  }

  /** Call within the transaction that appends `version`. */
  markRollback(version: number, target: number): void {
    this.#sql.exec('DELETE FROM config_rollbacks WHERE version < (SELECT min(version) FROM config_versions)');
    this.#sql.exec('INSERT OR REPLACE INTO config_rollbacks VALUES (?, ?)', version, target);
  }

  /** Call within a transaction. If that fails, this object's memory is ahead of the storage and must be dropped. */
  append(document: ConfigDocument, createdBy: string, nowMs: number): ConfigVersion {
    const version = this.#current.version + 1;
    this.#current = this.#insert(version, nowMs, createdBy, document);
    // Deletes by count, since a recovery skips version numbers. The last file shows which access rules are its own.
    this.#sql.exec(
      `DELETE FROM config_versions WHERE version <=
         (SELECT version FROM config_versions ORDER BY version DESC LIMIT 1 OFFSET ${VERSIONS_MAX})
         AND version IS NOT (SELECT max(version) FROM config_versions WHERE createdBy IN ('file', 'deployment'))`,
    );
    return this.#current;
  }

  /** Call within a transaction. Puts a witness's version into the history, and goes on with its content as `version`. */
  recover(copy: ConfigVersion, version: number, nowMs: number): void {
    this.#sql.exec('DELETE FROM config_versions WHERE version = ?', copy.version);
    this.#insert(copy.version, copy.createdAt, copy.createdBy, copy.config);
    this.#current = this.#insert(version, nowMs, 'recovery', copy.config);
  }

  #insert(version: number, createdAt: number, createdBy: string, document: ConfigDocument): ConfigVersion {
    const text = JSON.stringify(document);
    this.#sql.exec('INSERT INTO config_versions VALUES (?, ?, ?, ?)', version, createdAt, createdBy, text);
    return { version, createdAt, createdBy, config: JSON.parse(text) as ConfigDocument };
  }
}
