// A ring buffer in SQLite of the last five minutes' request counts by second, for the live statistics. A row holds ten
// seconds (a "ten"). Isolates report about every ten seconds, so a batch writes one or two rows.
import { CLOCK_TOLERANCE_MS, isFuture } from '../../core/support/time/clock-steps.ts';
import type { TelemetryBatch } from '../interfaces/telemetry.ts';
import { hasColumn, hasTable } from '../storage/has-column.ts';
import {
  type BackendTens,
  countAttempts,
  countNotFound,
  countTruncated,
  decodeTens,
  encodeTens,
  type RingSeen,
} from './backend-tens.ts';
import { fitsRow } from './row-size.ts';
import {
  countInSecond,
  countNotCached,
  decodeSecond,
  emptySecond,
  encodeSecond,
  OTHER_SERIES,
  type SecondCounters,
  type Series,
} from './second-counters.ts';

const RING_SECONDS = 300;
/** Five minutes may begin and end within ten seconds, which needs one row more. */
const TENS = RING_SECONDS / 10 + 1;

/** By second. */
type Ten = Map<number, SecondCounters>;

interface Row {
  readonly seconds: Ten;
  readonly backends: BackendTens;
}

type RingCounts = Pick<TelemetryBatch, 'requests' | 'attempts' | 'notCached' | 'truncated'>;

/** Texts of other stores that are kept until the next batch, in a row that is written anyway. Each has a column. */
interface Carried {
  readonly cacheUse?: string;
  readonly traffic?: string;
  readonly runs?: string;
}

export class SecondRing {
  readonly #sql: SqlStorage;
  /** A sequence number that identifies the row written last. Null until it is read. */
  #batch: number | null = null;

  constructor(sql: SqlStorage) {
    this.#sql = sql;
    sql.exec(`CREATE TABLE IF NOT EXISTS tens (
      slot INTEGER PRIMARY KEY, ten INTEGER NOT NULL, seconds TEXT NOT NULL, backends TEXT NOT NULL
    )`);
    if (!hasColumn(sql, 'tens', 'cacheUse')) {
      sql.exec("ALTER TABLE tens ADD COLUMN cacheUse TEXT NOT NULL DEFAULT ''");
      sql.exec('ALTER TABLE tens ADD COLUMN batch INTEGER NOT NULL DEFAULT 0');
    }
    if (!hasColumn(sql, 'tens', 'traffic'))
      sql.exec("ALTER TABLE tens ADD COLUMN traffic TEXT NOT NULL DEFAULT ''");
    if (!hasColumn(sql, 'tens', 'runs'))
      sql.exec("ALTER TABLE tens ADD COLUMN runs TEXT NOT NULL DEFAULT ''");
    if (hasTable(sql, 'seconds')) this.#migrate();
  }

  /** Version 0.1.0 had a row for each second. */
  #migrate(): void {
    const tens = new Map<number, Ten>();
    const rows = this.#sql.exec<{ second: number; counters: string }>(
      'SELECT second, counters FROM seconds ORDER BY second',
    );
    for (const { second, counters } of rows) {
      const ten = Math.floor(second / 10);
      const seconds: Ten = tens.get(ten) ?? new Map();
      tens.set(ten, seconds.set(second, decodeSecond(counters)));
    }
    for (const [ten, seconds] of tens) this.#write(ten, { seconds, backends: new Map() });
    this.#sql.exec('DROP TABLE seconds');
  }

  /** Deletes what a clock that was ahead has dated. It would otherwise appear as new when its time comes. */
  discardFuture(nowMs: number): void {
    this.#sql.exec('DELETE FROM tens WHERE ten > ?', Math.floor((nowMs + CLOCK_TOLERANCE_MS) / 10_000));
  }

  /** Ignores counts so old that their row has been reused. */
  count(
    { requests, attempts = [], notCached = [], truncated = [] }: RingCounts,
    nowMs: number,
    carried: Carried = {},
  ): void {
    const tens = new Map<number, Row>();
    const rowOf = (ten: number): Row | null => {
      const row = tens.get(ten) ?? this.#read(ten, nowMs);
      if (row !== null) tens.set(ten, row);
      return row;
    };
    const countersOf = ({ second }: { readonly second: number }): SecondCounters => {
      const seconds = rowOf(Math.floor(second / 10))?.seconds;
      const counters = seconds?.get(second) ?? emptySecond();
      seconds?.set(second, counters);
      return counters;
    };
    for (const item of requests) {
      countInSecond(countersOf(item), item, item.count, item.durationsMs);
      const backends = rowOf(Math.floor(item.second / 10))?.backends;
      if (backends !== undefined) countNotFound(backends, item);
    }
    for (const item of notCached) countNotCached(countersOf(item).notCached, item.cache, item.count);
    for (const item of truncated) {
      countersOf(item).truncated += item.count;
      const backends = rowOf(Math.floor(item.second / 10))?.backends;
      if (backends !== undefined) countTruncated(backends, item);
    }
    for (const item of attempts) {
      const backends = rowOf(item.ten)?.backends;
      if (backends !== undefined) countAttempts(backends, item);
    }
    const newest = Math.max(...tens.keys());
    for (const [ten, row] of tens) this.#write(ten, row, ten === newest ? carried : {});
  }

  /** That of the last batch that had any; '' if there is none. */
  lastCarried(column: keyof Carried): string {
    const [row] = this.#sql
      .exec<{ text: string }>(
        `SELECT ${column} AS text FROM tens WHERE ${column} <> '' ORDER BY batch DESC LIMIT 1`,
      )
      .toArray();
    return row?.text ?? '';
  }

  /** The counts of the last five minutes, ascending. */
  read(nowMs: number): RingSeen {
    const oldest = Math.floor(nowMs / 1000) - RING_SECONDS;
    const newest = Math.floor((nowMs + CLOCK_TOLERANCE_MS) / 1000);
    const rows = this.#sql
      .exec<{ ten: number; seconds: string; backends: string }>(
        'SELECT ten, seconds, backends FROM tens WHERE ten BETWEEN ? AND ? ORDER BY ten',
        Math.floor(oldest / 10),
        Math.floor(newest / 10),
      )
      .toArray();
    return {
      seconds: rows
        .flatMap(({ seconds }) => [...decodeTen(seconds)])
        .filter(([second]) => second > oldest && second <= newest)
        .sort(([a], [b]) => a - b),
      tens: rows.map(({ ten, backends }) => [ten * 10, decodeTens(backends)]),
    };
  }

  /** Like `read`, without the cost of decoding the seconds. */
  readTens(nowMs: number): RingSeen['tens'] {
    return this.#sql
      .exec<{ ten: number; backends: string }>(
        'SELECT ten, backends FROM tens WHERE ten > ? ORDER BY ten',
        nowMs / 10_000 - TENS,
      )
      .toArray()
      .map(({ ten, backends }) => [ten * 10, decodeTens(backends)]);
  }

  #nextBatch(): number {
    this.#batch ??= Number(this.#sql.exec('SELECT coalesce(max(batch), 0) AS last FROM tens').one().last);
    return ++this.#batch;
  }

  /** Null if the row is used for later seconds by now. Seconds in the future have no claim to it. */
  /** Null if the ring does not go back so far. */
  seriesSince(atMs: number, nowMs: number): Series[] | null {
    if (nowMs - atMs >= 1_000 * (RING_SECONDS - 1)) return null;
    return this.read(nowMs).seconds.flatMap(([second, { series }]) =>
      second >= Math.floor(atMs / 1_000) ? [...series.values()] : [],
    );
  }

  #read(ten: number, nowMs: number): Row | null {
    const [row] = this.#sql
      .exec<{ ten: number; seconds: string; backends: string }>(
        'SELECT ten, seconds, backends FROM tens WHERE slot = ?',
        ten % TENS,
      )
      .toArray();
    if (row?.ten === ten) return { seconds: decodeTen(row.seconds), backends: decodeTens(row.backends) };
    const isFree = row === undefined || row.ten < ten || isFuture(row.ten * 10_000, nowMs);
    return isFree ? { seconds: new Map(), backends: new Map() } : null;
  }

  #write(
    ten: number,
    { seconds, backends }: Row,
    { cacheUse = '', traffic = '', runs = '' }: Carried = {},
  ): void {
    let text = encodeTen(seconds);
    let ofBackends = encodeTens(backends);
    if (!fitsRow(runs + text + ofBackends)) {
      text = encodeTen(new Map([...seconds].map(([second, all]) => [second, sumOf(all)])));
      ofBackends = '';
    }
    const kept = fitsRow(runs + text + ofBackends + cacheUse) ? cacheUse : '';
    const keptTraffic = fitsRow(runs + text + ofBackends + kept + traffic) ? traffic : '';
    this.#sql.exec(
      `INSERT OR REPLACE INTO tens (slot, ten, seconds, backends, cacheUse, traffic, runs, batch)
       VALUES (?, ?, ?, ?, ?, ?, ?, ?)`,
      ...[ten % TENS, ten, text, ofBackends, kept, keptTraffic, runs, this.#nextBatch()],
    );
  }
}

/**
 * Collapses a second to its statuses and cache outcomes, without durations, since with very many pools and long names more would not fit into
 * a row.
 */
function sumOf({ series, truncated, notCached }: SecondCounters): SecondCounters {
  const sum = { ...emptySecond(), truncated, notCached };
  for (const { status, cache, count } of series.values())
    countInSecond(sum, { ...OTHER_SERIES, status, cache }, count, []);
  return sum;
}

function encodeTen(seconds: Ten): string {
  return JSON.stringify([...seconds].map(([second, counters]) => [second, encodeSecond(counters)]));
}

function decodeTen(text: string): Ten {
  const seconds = JSON.parse(text) as [number, string][];
  return new Map(seconds.map(([second, counters]) => [second, decodeSecond(counters)]));
}
