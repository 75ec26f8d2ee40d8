// The applied rows in SQL: what a key holds, what has expired, what should go when space runs out.
import type { RowAddress } from '../../core/replication/state/commands.ts';
import type { PairWalk, Row, RowHead, WalkedRow } from '../../core/replication/state/store.ts';
import { isKvEntryKey } from '../../core/sharding/entry-key.ts';
import { pairsByKey } from './pairs-by-key.ts';
import { RecentMap } from './recent-map.ts';
import {
  EAGER_BODY_BYTES,
  HEAD_COLUMNS,
  type HeadColumns,
  headOf,
  IS_HELD,
  ROW_COLUMNS,
  type RowColumns,
  rowOf,
  tagsText,
} from './row-codec.ts';
import { RowMemory } from './row-memory.ts';

export class RowTable {
  readonly #sql: SqlStorage;
  /** By key, then variant. Applying an op looks at the same heads several times, and hot keys are always in use. */
  readonly #recent = new RecentMap<string, readonly RowHead[]>(REMEMBERED_KEYS_MAX);
  readonly #read = new RowMemory(READ_ROWS_BYTES_MAX);
  /** The last HTTP row that was checked for expiry; null = none in the present pass. */
  #lookedUpTo: RowAddress | null = null;
  /** Only where each row has an id of its own (schema). */
  #ids: RowIds | null | undefined;
  readonly #free: FreePlaces;

  constructor(sql: SqlStorage) {
    this.#sql = sql;
    this.#free = new FreePlaces(sql);
  }

  /** Its caches may use this part of what all members of an isolate may use. */
  resize(part: number): void {
    this.#recent.resize(part * REMEMBERED_KEYS_MAX);
    this.#read.resize(part * READ_ROWS_BYTES_MAX);
  }

  head({ key, variant }: RowAddress): RowHead | undefined {
    return this.#headsOf(key).find((head) => head.variant === variant);
  }

  heads(key: string): RowHead[] {
    return [...this.#headsOf(key)];
  }

  ofKey(key: string): readonly Row[] {
    const known = this.#read.get(key);
    if (known !== undefined) return known;
    const found = this.#sql.exec<RowColumns>(`SELECT ${ROW_COLUMNS} FROM rows WHERE key = ?`, key).toArray();
    const rows = byVariant(found.map((columns) => rowOf(columns, (address) => this.#body(address))));
    // A large body is read on request, which must happen in this very turn.
    const isWhole = found.every(({ hashes, bodyBytes }) => hashes !== null || bodyBytes <= EAGER_BODY_BYTES);
    if (isWhole) this.#read.set(key, rows);
    return rows;
  }

  expired(t: number, limit: number): RowHead[] {
    return this.#sql
      .exec<HeadColumns>(
        `SELECT ${HEAD_COLUMNS} FROM rows INDEXED BY pairsByExpiry
         WHERE expireAt <= ? AND id < 0 ORDER BY expireAt LIMIT ?`,
        t,
        limit,
      )
      .toArray()
      .map(headOf);
  }

  nextExpiry(afterT: number): number | null {
    return this.#sql
      .exec<{ t: number | null }>(
        'SELECT min(expireAt) AS t FROM rows INDEXED BY pairsByExpiry WHERE expireAt > ? AND id < 0',
        afterT,
      )
      .one().t;
  }

  /** Looks at the next HTTP rows, and starts again at the end. */
  expiredResponses(t: number, looked: number, limit: number): RowHead[] {
    const rows = this.httpRowsAfter(this.#lookedUpTo, looked);
    const expired = rows.filter(({ expireAt }) => expireAt !== null && expireAt <= t);
    const isEnough = expired.length > limit;
    const lastSeen = isEnough ? expired[limit - 1] : rows.at(-1);
    this.#lookedUpTo = !isEnough && rows.length < looked ? null : (lastSeen ?? null);
    return expired.slice(0, limit);
  }

  /** HTTP rows in the order of their keys, which all come before those of key-value rows. */
  httpRowsAfter(after: RowAddress | null, limit: number): RowHead[] {
    return this.#sql
      .exec<HeadColumns>(
        `SELECT ${HEAD_COLUMNS} FROM rows
         WHERE (key, variant) > (?, ?) AND key < 'k' ORDER BY key, variant LIMIT ?`,
        after?.key ?? '',
        after?.variant ?? '',
        limit,
      )
      .toArray()
      .map(headOf);
  }

  /** The next to expire comes first. */
  evictablePairs(limit: number): RowHead[] {
    return this.#sql
      .exec<HeadColumns>(
        `SELECT ${HEAD_COLUMNS} FROM rows INDEXED BY pairsByExpiry
         WHERE expireAt IS NOT NULL AND id < 0 AND NOT ${IS_HELD} ORDER BY expireAt LIMIT ?`,
        limit,
      )
      .toArray()
      .map(headOf);
  }

  /** As `ReplicaStore` says. */
  pairsByKey(walk: PairWalk): WalkedRow[] {
    return pairsByKey(this.#sql, walk, (address) => this.#body(address));
  }

  after(cursor: string | null, limit: number): { rows: RowHead[]; cursor: string | null } {
    const [key, variant] = cursor === null ? ['', ''] : (JSON.parse(cursor) as [string, string]);
    const found = this.#sql
      .exec<HeadColumns>(
        `SELECT ${HEAD_COLUMNS} FROM rows WHERE (key, variant) > (?, ?) ORDER BY key, variant LIMIT ?`,
        key,
        variant,
        limit,
      )
      .toArray();
    const last = found.at(-1);
    return {
      rows: found.map(headOf),
      cursor: last === undefined ? cursor : JSON.stringify([last.key, last.variant]),
    };
  }

  put({ value, ...head }: Row): void {
    const { key, variant, viewstamp, item, born, writtenAt, expireAt, bytes } = head;
    const { body } = value;
    this.#read.forget(key);
    const isKv = isKvEntryKey(key);
    const free = isKv ? undefined : this.#free.takeFor(head);
    const content = [
      key,
      variant,
      viewstamp.view,
      viewstamp.op,
      item,
      born.view,
      born.op,
      writtenAt,
      expireAt,
      bytes,
      tagsText(head),
      body.type === 'chunks' ? JSON.stringify(body.hashes) : null,
      body.type === 'chunks' ? body.bytes : body.bytes.byteLength,
      value.meta,
      body.type === 'chunks' ? null : body.bytes,
    ];
    if (free === undefined) this.#sql.exec(PUT, ...content, this.#idFor(isKv));
    else this.#sql.exec(PUT_OVER, ...content, free.key, free.variant);
    const known = this.#recent.get(key);
    if (known !== undefined) this.#remember(key, [...without(known, variant), head]);
  }

  /** The table may still show the row until `settle`, which must come before anything but `put` and `delete`. */
  delete({ key, variant }: RowAddress): void {
    this.#read.forget(key);
    if (isKvEntryKey(key)) this.#deleteNow({ key, variant });
    else this.#free.add({ key, variant });
    const known = this.#recent.get(key);
    if (known !== undefined) this.#remember(key, without(known, variant));
  }

  settle(): void {
    for (const address of this.#free.takeAll()) this.#deleteNow(address);
  }

  #deleteNow({ key, variant }: RowAddress): void {
    this.#sql.exec('DELETE FROM rows WHERE key = ? AND variant = ?', key, variant);
  }

  #headsOf(key: string): readonly RowHead[] {
    const known = this.#recent.get(key);
    if (known !== undefined) return known;
    const found = this.#sql
      .exec<HeadColumns>(`SELECT ${HEAD_COLUMNS} FROM rows WHERE key = ?`, key)
      .toArray();
    return this.#remember(key, found.map(headOf));
  }

  #remember(key: string, heads: RowHead[]): readonly RowHead[] {
    const sorted = byVariant(heads);
    if (key.length <= REMEMBERED_KEY_LENGTH_MAX) this.#recent.set(key, sorted);
    return sorted;
  }

  #body({ key, variant }: RowAddress): ArrayBuffer {
    return this.#sql
      .exec<{ body: ArrayBuffer }>('SELECT body FROM rows WHERE key = ? AND variant = ?', key, variant)
      .one().body;
  }

  #idFor(isKv: boolean): number {
    if (this.#ids === undefined) this.#ids = ownIds(this.#sql);
    if (this.#ids === null) return isKv ? -1 : 1;
    return isKv ? --this.#ids.leastKv : ++this.#ids.greatestHttp;
  }
}

interface RowIds {
  greatestHttp: number;
  leastKv: number;
}

/** null: the id only tells the kind. */
function ownIds(sql: SqlStorage): RowIds | null {
  const isKey = sql.exec("SELECT 1 FROM pragma_table_info('rows') WHERE name = 'id' AND pk = 1").toArray();
  if (isKey.length === 0) return null;
  const { least, greatest } = sql
    .exec<{ least: number | null; greatest: number | null }>(
      'SELECT (SELECT min(id) FROM rows) AS least, (SELECT max(id) FROM rows) AS greatest',
    )
    .one();
  return { leastKv: Math.min(0, least ?? 0), greatestHttp: Math.max(0, greatest ?? 0) };
}

/** Shared by all members in an isolate. */
const READ_ROWS_BYTES_MAX = 16 * 1024 * 1024;
const REMEMBERED_KEYS_MAX = 8_192;
const REMEMBERED_KEY_LENGTH_MAX = 1_024;

const CONTENT = `key, variant, view, op, item, bornView, bornOp, writtenAt, expireAt, bytes, tags, hashes, bodyBytes,
  meta, body`;
const NEW_CONTENT = `view = excluded.view, op = excluded.op, item = excluded.item, bornView = excluded.bornView,
  bornOp = excluded.bornOp, writtenAt = excluded.writtenAt, expireAt = excluded.expireAt, bytes = excluded.bytes,
  tags = excluded.tags, hashes = excluded.hashes, bodyBytes = excluded.bodyBytes, meta = excluded.meta,
  body = excluded.body`;
const PUT = `INSERT INTO rows (${CONTENT}, id) VALUES (?, ?, ?, ?, ?, ?, ?, ?, ?, ?, ?, ?, ?, ?, ?, ?)
  ON CONFLICT (key, variant) DO UPDATE SET ${NEW_CONTENT}`;
const PUT_OVER = `UPDATE rows SET (${CONTENT}) = (?, ?, ?, ?, ?, ?, ?, ?, ?, ?, ?, ?, ?, ?, ?)
  WHERE key = ? AND variant = ?`;

function without(heads: readonly RowHead[], variant: string): RowHead[] {
  return heads.filter((head) => head.variant !== variant);
}

/** SQLite compares UTF-8 bytes, the core code units. The orders differ for characters above the basic plane. */
function byVariant<R extends RowAddress>(rows: R[]): R[] {
  return rows.length < 2 ? rows : rows.sort((a, b) => (a.variant < b.variant ? -1 : 1));
}

/**
 * Places of removed HTTP rows. A new row is written over a removed one, which counts as one written row instead of
 * two.
 */
class FreePlaces {
  readonly #sql: SqlStorage;
  /** By `nameOf`. Their rows are still in the table. */
  readonly #places = new Map<string, RowAddress>();

  constructor(sql: SqlStorage) {
    this.#sql = sql;
  }

  /** A row may have been removed before it was ever written. */
  add({ key, variant }: RowAddress): void {
    if (this.#isStored({ key, variant })) this.#places.set(nameOf({ key, variant }), { key, variant });
  }

  /** For an HTTP row that is about to be written; undefined = the row has a place of its own. */
  takeFor(address: RowAddress): RowAddress | undefined {
    if (this.#places.size === 0) return undefined;
    const own = this.#places.get(nameOf(address));
    const place = own ?? (this.#isStored(address) ? undefined : this.#places.values().next().value);
    if (place !== undefined) this.#places.delete(nameOf(place));
    return place;
  }

  takeAll(): RowAddress[] {
    const all = [...this.#places.values()];
    this.#places.clear();
    return all;
  }

  #isStored({ key, variant }: RowAddress): boolean {
    const found = this.#sql.exec('SELECT 1 FROM rows WHERE key = ? AND variant = ?', key, variant);
    return found.toArray().length > 0;
  }
}

const nameOf = ({ key, variant }: RowAddress): string => `${key}\0${variant}`;
