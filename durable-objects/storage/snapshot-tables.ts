// Reads and clears a replica's tables for a snapshot, by which a replica that is too far behind gets the state of
// another, part by part. The tables are listed in snapshot order, and each row is sent as the write that recreates it.
// A new table of replicated state must be added here: otherwise replicas that install a snapshot would differ from the
// others. test/workerd/sqlite-store.test.ts checks this.
import type { Invalidation, Row, Tombstone, Write } from '../../core/replication/state/store.ts';
import { rowsOfRun } from './dedupe-table.ts';
import { type RecordColumns, recordOf } from './record-table.ts';
import { HEAD_COLUMNS, type RowColumns, rowOf } from './row-codec.ts';
import { rowTablesOf } from './row-layout.ts';

type Key = readonly (string | number)[];

interface Item {
  readonly key: Key;
  readonly bytes: number;
  readonly write: Write;
}

interface SnapshotTable {
  readonly name: string;
  /** In the order of their keys, after `after`. */
  read(sql: SqlStorage, after: Key | null, limit: number): Item[];
  /** Removes what lies after `after` and up to `to`; null = from the start, to the end. */
  clear(sql: SqlStorage, after: Key | null, to: Key | null): void;
}

/** Pages grow from the first size to the second, since a few large rows fill a part. */
const PAGE_MIN = 4;
const PAGE_MAX = 64;
/** What a row of the small tables counts for. */
const SMALL_BYTES = 256;
/** No key is empty, so all come after it. With an "or" instead, every part would search the whole table. */
const NO_TEXT = '';

export const SNAPSHOT_TABLES: readonly SnapshotTable[] = [
  {
    name: 'rows',
    read: (sql, after, limit) =>
      sql
        .exec<RowColumns>(
          `SELECT ${HEAD_COLUMNS}, hashes, bodyBytes, meta, body FROM rows
           WHERE (key, variant) > (?, ?) ORDER BY key, variant LIMIT ?`,
          after?.[0] ?? NO_TEXT,
          after?.[1] ?? NO_TEXT,
          limit,
        )
        .toArray()
        .map((columns) => {
          const row: Row = rowOf(columns, () => new ArrayBuffer(0));
          const bytes = row.bytes + (columns.tags?.length ?? 0);
          return { key: [row.key, row.variant], bytes, write: { type: 'putRow', row } };
        }),
    clear(sql, after, to) {
      const from = [after?.[0] ?? NO_TEXT, after?.[1] ?? NO_TEXT];
      for (const table of rowTablesOf(sql)) {
        const deleteAfter = `DELETE FROM ${table} WHERE (key, variant) > (?, ?)`;
        if (to === null) sql.exec(deleteAfter, ...from);
        else sql.exec(`${deleteAfter} AND (key, variant) <= (?, ?)`, ...from, to[0], to[1]);
      }
    },
  },
  keyedByText('tombstones', 'key', (sql, after, limit) =>
    sql
      .exec<{ key: string; view: number; op: number; t: number }>(
        'SELECT key, view, op, t FROM tombstones WHERE key > ? ORDER BY key LIMIT ?',
        after,
        limit,
      )
      .toArray()
      .map(({ key, view, op, t }): Item => {
        const tombstone: Tombstone = { key, stamp: { view, op }, t };
        return { key: [key], bytes: SMALL_BYTES + key.length, write: { type: 'tombstone', tombstone } };
      }),
  ),
  keyedByText('invalidations', 'scope', (sql, after, limit) =>
    sql
      .exec<{ scope: string; content: string }>(
        'SELECT scope, content FROM invalidations WHERE scope > ? ORDER BY scope LIMIT ?',
        after,
        limit,
      )
      .toArray()
      .map(({ scope, content }): Item => {
        const row: Invalidation = { scope, ...JSON.parse(content) };
        return {
          key: [scope],
          bytes: SMALL_BYTES + scope.length + content.length,
          write: { type: 'invalidation', row },
        };
      }),
  ),
  keyedByText('records', 'name', (sql, after, limit) =>
    sql
      .exec<RecordColumns>(
        'SELECT name, content FROM records WHERE name > ? ORDER BY name LIMIT ?',
        after,
        limit,
      )
      .toArray()
      .map(
        (columns): Item => ({
          key: [columns.name],
          bytes: SMALL_BYTES + columns.content.length,
          write: { type: 'record', record: recordOf(columns) },
        }),
      ),
  ),
  {
    // In the order of their ops, which is also that of their runs. The receiver makes runs of its own.
    name: 'dedupeRuns',
    read: readRequestIds,
    clear(sql, after) {
      if (after === null) sql.exec('DELETE FROM dedupeRuns');
    },
  },
];

/** The cursor's key is the run, and how many of its rows were read. */
function readRequestIds(sql: SqlStorage, after: Key | null, limit: number): Item[] {
  const items: Item[] = [];
  let [run, count] = [Number(after?.[0] ?? 0), Number(after?.[1] ?? 0)];
  const found = sql.exec<{ run: number; content: string }>(
    'SELECT run, content FROM dedupeRuns WHERE run >= ? ORDER BY run',
    run,
  );
  for (const columns of found) {
    if (columns.run !== run) ({ run, count } = { run: columns.run, count: 0 });
    for (const row of rowsOfRun(columns.content).slice(count)) {
      count += 1;
      const bytes = SMALL_BYTES + row.reqId.length + JSON.stringify(row.result).length;
      items.push({ key: [run, count], bytes, write: { type: 'dedupe', row } });
      if (items.length === limit) return items;
    }
  }
  return items;
}

function keyedByText(
  name: string,
  column: string,
  read: (sql: SqlStorage, after: string, limit: number) => Item[],
): SnapshotTable {
  return {
    name,
    read: (sql, after, limit) => read(sql, String(after?.[0] ?? NO_TEXT), limit),
    clear(sql, after, to) {
      const from = after?.[0] ?? NO_TEXT;
      if (to === null) sql.exec(`DELETE FROM ${name} WHERE ${column} > ?`, from);
      else sql.exec(`DELETE FROM ${name} WHERE ${column} > ? AND ${column} <= ?`, from, to[0]);
    },
  };
}

interface SnapshotPosition {
  readonly table: number;
  readonly key: Key | null;
}

function positionOf(cursor: string | null): SnapshotPosition {
  if (cursor === null) return { table: 0, key: null };
  const [name, ...key] = JSON.parse(cursor) as [string, ...(string | number)[]];
  const table = SNAPSHOT_TABLES.findIndex((one) => one.name === name);
  if (table < 0) throw new Error(`Cannot go on with a snapshot at table "${name}": this code has none`);
  return { table, key };
}

/** O(items read). `to` null: nothing is left after these. */
export function readSnapshotPart(
  sql: SqlStorage,
  cursor: string | null,
  bytesMax: number,
): { writes: Write[]; to: string | null } {
  const writes: Write[] = [];
  let to = cursor;
  let bytes = 0;
  let { table, key } = positionOf(cursor);
  for (; table < SNAPSHOT_TABLES.length; table++, key = null) {
    const { name, read } = SNAPSHOT_TABLES[table] as SnapshotTable;
    for (let limit = PAGE_MIN; ; limit = Math.min(2 * limit, PAGE_MAX)) {
      const page = read(sql, key, limit);
      for (const item of page) {
        bytes += item.bytes;
        if (writes.length > 0 && bytes > bytesMax) return { writes, to };
        writes.push(item.write);
        key = item.key;
        to = JSON.stringify([name, ...item.key]);
      }
      if (page.length < limit) break;
    }
  }
  return { writes, to: null };
}

/** Deletes the rows between two cursors. */
export function clearSnapshotRange(sql: SqlStorage, after: string | null, to: string | null): void {
  const from = positionOf(after);
  const end = to === null ? { table: SNAPSHOT_TABLES.length - 1, key: null } : positionOf(to);
  for (let table = from.table; table <= end.table; table++) {
    const isFirst = table === from.table;
    const isLast = table === end.table;
    SNAPSHOT_TABLES[table]?.clear(sql, isFirst ? from.key : null, isLast ? end.key : null);
  }
}
