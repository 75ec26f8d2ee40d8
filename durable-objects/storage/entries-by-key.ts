// Scans a namespace's key-value entries in a replica's SQLite for aggregation, in the order of their stored keys (by
// length of the name, then by name; entries-after.ts lists by name). Scans read hundreds of thousands of rows, so only
// the needed columns are read, and as arrays: objects would take twice as long.
import type { Body, RowAddress } from '../../core/replication/state/commands.ts';
import type { EntryWalk, Tally, WalkedRow } from '../../core/replication/state/store.ts';
import type { Viewstamp } from '../../core/replication/state/viewstamp.ts';
import { compareTexts } from '../../core/sharding/text-order.ts';
import { lengthsIn } from './entries-after.ts';
import { bodyOf, tagsIn } from './row-codec.ts';

const COLUMNS = `key, view, op, item, expireAt, tags, hashes, bodyBytes, CASE WHEN bodyBytes <= ? THEN body END`;

type Columns = [
  key: string,
  view: number,
  op: number,
  item: number,
  expireAt: number | null,
  tags: string | null,
  hashes: string | null,
  bodyBytes: number,
  body: ArrayBuffer | null,
];

type ReadBody = (address: RowAddress) => ArrayBuffer;

/** O(lengths × log rows + limit). `readBody`: as for `rowOf`. */
export function kvEntriesByKey(sql: SqlStorage, walk: EntryWalk, readBody: ReadBody): WalkedRow[] {
  const { limit, eagerBytes } = walk;
  const found: WalkedRow[] = [];
  for (const { where, bounds } of rangesOf(sql, walk)) {
    const query = `SELECT ${COLUMNS} FROM rows WHERE ${where} ORDER BY key LIMIT ?`;
    const rows = sql.exec(query, eagerBytes, ...bounds, limit - found.length);
    for (const columns of rows.raw<Columns>()) found.push(new StoredKvEntry(columns, readBody));
    if (found.length === limit) break;
  }
  return found;
}

/** See `ReplicaStore.tallyByKey`. */
export function kvTallyByKey(sql: SqlStorage, walk: EntryWalk, t: number, except: readonly string[]) {
  const tally = { count: 0, bytes: 0, expiring: 0 };
  let left = walk.limit;
  for (const { where, bounds } of rangesOf(sql, walk)) {
    const found = sql
      .exec<Record<keyof Tally | 'scanned', number> & { last: string }>(
        `SELECT count(*) AS scanned, max(key) AS last, total(isLive) AS count, total(isLive * bodyBytes) AS bytes,
           total(isLive AND expireAt IS NOT NULL) AS expiring
         FROM (SELECT key, bodyBytes, expireAt, coalesce(expireAt > ?, 1) AS isLive FROM rows
           WHERE ${where} AND key NOT IN (SELECT value FROM json_each(?)) ORDER BY key LIMIT ?)`,
        t,
        ...bounds,
        JSON.stringify(except),
        left,
      )
      .one();
    for (const total of ['count', 'bytes', 'expiring'] as const) tally[total] += found[total];
    left -= found.scanned;
    if (left === 0) return { ...tally, upTo: found.last };
  }
  return { ...tally, upTo: null };
}

/** The conditions on `key` that select the walk's entries: one for each length of a name, in order. */
function* rangesOf(sql: SqlStorage, { namespace, prefix, after }: EntryWalk) {
  const ofNamespace = `k${namespace.length}:${namespace}`;
  const beyond = firstBeyond(prefix);
  for (const length of lengthsIn(sql, ofNamespace, after ?? undefined)) {
    const from = `${ofNamespace}${length}:${prefix}`;
    // ";" is the character after ":".
    const to = beyond === null ? `${ofNamespace}${length};` : `${ofNamespace}${length}:${beyond}`;
    if (after !== null && compareTexts(after, to) >= 0) continue;
    const isBehind = after !== null && compareTexts(after, from) >= 0;
    yield { where: `key ${isBehind ? '>' : '>='} ? AND key < ?`, bounds: [isBehind ? after : from, to] };
  }
}

/** Holds what the core needs of every row; the rest is computed on demand. */
class StoredKvEntry implements WalkedRow {
  readonly key: string;
  readonly viewstamp: Viewstamp;
  readonly item: number;
  readonly expireAt: number | null;
  readonly tags: readonly string[];
  readonly carried: WalkedRow['carried'];
  readonly bodyBytes: number;
  readonly #hashes: string | null;
  readonly #body: ArrayBuffer | null;
  readonly #readBody: ReadBody;

  constructor([key, view, op, item, expireAt, tags, hashes, bodyBytes, body]: Columns, readBody: ReadBody) {
    this.key = key;
    this.viewstamp = { view, op };
    this.item = item;
    this.expireAt = expireAt;
    const marked = tagsIn(tags);
    this.tags = marked.tags;
    this.carried = marked.carried;
    this.bodyBytes = bodyBytes;
    this.#hashes = hashes;
    this.#body = body;
    this.#readBody = readBody;
  }

  /** A key-value entry is created by the write that set its value. */
  get born(): Viewstamp {
    return this.viewstamp;
  }

  get value(): { readonly body: Body } {
    const { key, bodyBytes } = this;
    const columns = { key, variant: '', hashes: this.#hashes, bodyBytes, body: this.#body };
    return { body: bodyOf(columns, this.#readBody) };
  }
}

/** The first text after all that begin with the prefix; null = there is none. */
export function firstBeyond(prefix: string): string | null {
  const points = Array.from(prefix, (character) => character.codePointAt(0) ?? 0);
  for (let last = points.pop(); last !== undefined; last = points.pop()) {
    if (last === 0x10ffff) continue;
    // Surrogates are not characters.
    return String.fromCodePoint(...points, last === 0xd7ff ? 0xe000 : last + 1);
  }
  return null;
}
