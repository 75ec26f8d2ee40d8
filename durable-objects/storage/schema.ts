// The SQL schema of one shard replica. Rows that every request writes are in as few B-trees as possible, because each
// of them is a page to write, and a row to pay for on Cloudflare. The tables of responses and key-value entries are in
// row-layout.ts.
//
// `log.total` is the sum of `bytes` of all entries ever, so that the log's size needs no scan at boot. `log.items`
// holds at most ITEMS_PART_BYTES; the rest is in `logParts` (a value may have 2 MB). `dedupeRuns` are numbered in op
// order, so the oldest are found without an index. Hashes (32 bits each, `hashKey` of the ids) come before the content,
// so that a start reads only them.

import { hasColumn } from './has-column.ts';
import { createRowTables } from './row-layout.ts';

export const ITEMS_PART_BYTES = 1_500_000;

const TABLES = `
CREATE TABLE IF NOT EXISTS birth (
  id INTEGER PRIMARY KEY CHECK (id = 1), nonce TEXT NOT NULL, members TEXT
);
CREATE TABLE IF NOT EXISTS head (
  id INTEGER PRIMARY KEY CHECK (id = 1), touches INTEGER NOT NULL DEFAULT 0,
  groupId TEXT NOT NULL, shard INTEGER NOT NULL, memberId INTEGER NOT NULL, memberCount INTEGER NOT NULL,
  incarnation INTEGER NOT NULL, epoch INTEGER NOT NULL,
  view INTEGER NOT NULL DEFAULT 0, floorView INTEGER NOT NULL DEFAULT 0, floorOp INTEGER NOT NULL DEFAULT 0,
  beforeView INTEGER NOT NULL DEFAULT 0, beforeOp INTEGER NOT NULL DEFAULT 0,
  beforeTotal INTEGER NOT NULL DEFAULT 0,
  "commit" INTEGER NOT NULL DEFAULT 0, applied INTEGER NOT NULL DEFAULT 0, appliedT INTEGER NOT NULL DEFAULT 0,
  fillFloorView INTEGER NOT NULL DEFAULT 0, fillFloorOp INTEGER NOT NULL DEFAULT 0,
  fillMarkView INTEGER NOT NULL DEFAULT 0, fillMarkOp INTEGER NOT NULL DEFAULT 0,
  fillMarkT INTEGER NOT NULL DEFAULT 0,
  httpBytes INTEGER NOT NULL DEFAULT 0, kvBytes INTEGER NOT NULL DEFAULT 0, kvKeptBytes INTEGER NOT NULL DEFAULT 0,
  entries INTEGER NOT NULL DEFAULT 0,
  stateHash INTEGER NOT NULL DEFAULT 0, incarnations TEXT,
  boundMs INTEGER NOT NULL DEFAULT 0, boundSince INTEGER NOT NULL DEFAULT 0, boundMaxMs INTEGER NOT NULL DEFAULT 0,
  changedT INTEGER NOT NULL DEFAULT 0, clockT INTEGER NOT NULL DEFAULT 0, notedT INTEGER NOT NULL DEFAULT 0,
  changes TEXT
);
CREATE TABLE IF NOT EXISTS log (
  op INTEGER PRIMARY KEY, view INTEGER NOT NULL, t INTEGER NOT NULL, bytes INTEGER NOT NULL,
  total INTEGER NOT NULL, parts INTEGER NOT NULL, hashes TEXT, items BLOB NOT NULL
);
CREATE INDEX IF NOT EXISTS logWithChunks ON log (op) WHERE hashes IS NOT NULL;
CREATE TABLE IF NOT EXISTS logParts (
  op INTEGER NOT NULL, part INTEGER NOT NULL, items BLOB NOT NULL, PRIMARY KEY (op, part)
);
CREATE TABLE IF NOT EXISTS tombstones (
  key TEXT PRIMARY KEY, view INTEGER NOT NULL, op INTEGER NOT NULL, t INTEGER NOT NULL
) WITHOUT ROWID;
CREATE INDEX IF NOT EXISTS tombstonesByStamp ON tombstones (view, op);
CREATE TABLE IF NOT EXISTS invalidations (
  scope TEXT PRIMARY KEY, view INTEGER NOT NULL, op INTEGER NOT NULL, goesAt INTEGER NOT NULL, content TEXT NOT NULL
) WITHOUT ROWID;
CREATE TABLE IF NOT EXISTS records (name TEXT PRIMARY KEY, content TEXT NOT NULL) WITHOUT ROWID;
CREATE TABLE IF NOT EXISTS facts (name TEXT PRIMARY KEY, value TEXT NOT NULL) WITHOUT ROWID;
CREATE TABLE IF NOT EXISTS dedupeRuns (
  run INTEGER PRIMARY KEY, lastOp INTEGER NOT NULL, lastT INTEGER NOT NULL, hashes BLOB NOT NULL,
  content TEXT NOT NULL
);
CREATE TABLE IF NOT EXISTS chunks (
  hash TEXT PRIMARY KEY, stagedAt INTEGER NOT NULL, bytes BLOB NOT NULL
);
CREATE INDEX IF NOT EXISTS chunksByAge ON chunks (stagedAt);
`;

/** In the storage of an earlier release, it adds what is missing. */
export function createTables(sql: SqlStorage): void {
  sql.exec(TABLES);
  createRowTables(sql);
  // This column is the newest, so a head that has it has them all.
  if (hasColumn(sql, 'head', 'changes')) return;
  for (const column of ['changedT', 'clockT', 'notedT']) {
    if (hasColumn(sql, 'head', column)) continue;
    sql.exec(`ALTER TABLE head ADD COLUMN ${column} INTEGER NOT NULL DEFAULT 0`);
  }
  sql.exec('ALTER TABLE head ADD COLUMN changes TEXT');
}
