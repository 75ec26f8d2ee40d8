// The tables that hold a replica's rows. Each row is in exactly one of them, and `rows` is a view of all.
//
// `smallRows` is one B-tree by key, so a new row is one written row on the bill. But SQLite keeps only about 1,000
// bytes of such a record in its page, gives the rest a page of its own, and reads all of it to compare its key. So
// larger rows are in `largeRows`, where records share pages and only the keys are in an index. `oldRows` is the one
// table of earlier releases, until it is empty (row-migration). Those releases cannot index a view, so they refuse the
// storage instead of serving a part of it.
//
// A query of the view merges one index walk for each table, if it selects the columns that it orders by. Aggregates and
// DISTINCT read every row.
import { hasTable } from './has-column.ts';

export type RowTableName = 'smallRows' | 'largeRows' | 'oldRows';

/**
 * The limit for a row's texts and inline body together. A page of `smallRows` then holds at least seven, which keeps
 * the tree shallow.
 */
export const SMALL_ROW_BYTES_MAX = 512;

/** All columns but `id`, which encodes the kind: positive for HTTP rows, negative for key-value rows. */
export const CONTENT = `key, variant, view, op, item, bornView, bornOp, writtenAt, expireAt, bytes, tags, hashes,
  bodyBytes, meta, body`;

/** Values come last, so that reading the front of a row touches no overflow page. */
const COLUMNS = `id INTEGER NOT NULL, key TEXT NOT NULL, variant TEXT NOT NULL,
  view INTEGER NOT NULL, op INTEGER NOT NULL, item INTEGER NOT NULL,
  bornView INTEGER NOT NULL, bornOp INTEGER NOT NULL, writtenAt INTEGER NOT NULL, expireAt INTEGER,
  bytes INTEGER NOT NULL, tags TEXT, hashes TEXT, bodyBytes INTEGER NOT NULL, meta TEXT NOT NULL, body BLOB`;

const indexesOf = (table: RowTableName): string => `
CREATE INDEX IF NOT EXISTS ${table}ByExpiry ON ${table} (expireAt) WHERE expireAt IS NOT NULL AND id < 0;
CREATE INDEX IF NOT EXISTS ${table}WithChunks ON ${table} (id) WHERE hashes IS NOT NULL;`;

const TABLES = `
CREATE TABLE IF NOT EXISTS smallRows (${COLUMNS}, PRIMARY KEY (key, variant)) WITHOUT ROWID;
${indexesOf('smallRows')}
CREATE TABLE IF NOT EXISTS largeRows (${COLUMNS}, UNIQUE (key, variant));
${indexesOf('largeRows')}`;

/** Moves no row, so its time does not depend on what is stored. */
export function createRowTables(sql: SqlStorage): void {
  const isOld =
    sql.exec("SELECT 1 FROM sqlite_master WHERE name = 'rows' AND type = 'table'").toArray().length > 0;
  if (isOld) sql.exec('ALTER TABLE rows RENAME TO oldRows');
  // The old table is dropped here and not in the migration's last step: SQLite drops no table while any cursor is open,
  // and listings leave some open.
  if (hasTable(sql, 'oldRows') && !hasOldRows(sql)) sql.exec('DROP VIEW IF EXISTS rows; DROP TABLE oldRows');
  const selects = rowTablesOf(sql).map((table) => `SELECT id, ${CONTENT} FROM ${table}`);
  sql.exec(`${TABLES} CREATE VIEW IF NOT EXISTS rows AS ${selects.join(' UNION ALL ')}`);
}

export function rowTablesOf(sql: SqlStorage): readonly RowTableName[] {
  return hasTable(sql, 'oldRows') ? ['smallRows', 'largeRows', 'oldRows'] : ['smallRows', 'largeRows'];
}

export function hasOldRows(sql: SqlStorage): boolean {
  return hasTable(sql, 'oldRows') && sql.exec('SELECT 1 FROM oldRows LIMIT 1').toArray().length > 0;
}

const encoder = new TextEncoder();
const scratch = new Uint8Array(SMALL_ROW_BYTES_MAX);

/** The table for a row with these columns. O(SMALL_ROW_BYTES_MAX). */
export function tableFor(content: readonly (string | number | Uint8Array | null)[]): RowTableName {
  // Encoding is a call into the runtime, and the lengths mostly decide: a code unit takes one to three bytes.
  let least = 0;
  let most = 0;
  for (const value of content) {
    if (value === null || typeof value === 'number') continue;
    least += value.length;
    most += typeof value === 'string' ? 3 * value.length : value.length;
  }
  if (least > SMALL_ROW_BYTES_MAX) return 'largeRows';
  if (most <= SMALL_ROW_BYTES_MAX) return 'smallRows';
  let bytes = 0;
  for (const value of content) {
    if (value instanceof Uint8Array) bytes += value.byteLength;
    else if (typeof value === 'string') {
      const { read, written } = encoder.encodeInto(value, scratch);
      bytes += written + value.length - read;
    }
  }
  return bytes <= SMALL_ROW_BYTES_MAX ? 'smallRows' : 'largeRows';
}

/** The same rule in SQL. */
export const IS_SMALL = `coalesce(length(body), 0)
  + length(CAST(key || variant || coalesce(tags, '') || coalesce(hashes, '') || meta AS BLOB)) <= ${SMALL_ROW_BYTES_MAX}`;
