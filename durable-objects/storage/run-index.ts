// The in-memory index of dedupe-table.ts, which stores the results of many request ids in each numbered SQL row (a
// "run"). It tells which runs may hold an id, so that a new id usually needs no SQL. An id takes a slot of four bytes:
// the run's number and 16 bits of the id's hash. The tables use open addressing (linear probing) and fill one after the
// other, so the oldest is dropped as a whole once its runs are gone. With 100 full tables, about one new id in 160 is a
// false positive.

const SLOTS = 2 ** 15;
/** Five eighths full. Beyond that, more and more slots must be probed. */
const IDS_PER_TABLE = (SLOTS / 8) * 5;
/** 16 MiB and 2.6 million ids. */
const TABLES_MAX = 128;

interface Table {
  /** 0 = free; otherwise the high half of a hash, and the run's number counted from `firstRun - 1`. */
  readonly slots: Uint32Array;
  readonly firstRun: number;
  lastRun: number;
  ids: number;
}

const NONE: readonly number[] = [];

export class RunIndex {
  #tables: Table[] = [];
  readonly #tablesMax: number;
  #evictedUpTo = 0;

  constructor(tablesMax = TABLES_MAX) {
    this.#tablesMax = tablesMax;
  }

  /** Runs up to this one were dropped for lack of space, so they may hold any id. 0 = none. */
  get evictedUpTo(): number {
    return this.#evictedUpTo;
  }

  /** @param run from 1, never below that of the call before */
  add(hash: number, run: number): void {
    let newest = this.#tables.at(-1);
    if (newest === undefined || newest.ids >= IDS_PER_TABLE || run - newest.firstRun >= 0xffff) {
      newest = { slots: new Uint32Array(SLOTS), firstRun: run, lastRun: run, ids: 0 };
      this.#tables.push(newest);
      if (this.#tables.length > this.#tablesMax) {
        this.#evictedUpTo = this.#tables.shift()?.lastRun ?? this.#evictedUpTo;
      }
    }
    const { slots, firstRun } = newest;
    let slot = hash & (SLOTS - 1);
    while (slots[slot] !== 0) slot = (slot + 1) & (SLOTS - 1);
    slots[slot] = ((hash & 0xffff0000) | (run - firstRun + 1)) >>> 0;
    newest.lastRun = run;
    newest.ids += 1;
  }

  /** Runs that may hold an id with this hash, newest first. O(tables). */
  runsOf(hash: number): readonly number[] {
    let found: number[] | null = null;
    for (const { slots, firstRun } of this.#tables) {
      for (let slot = hash & (SLOTS - 1); ; slot = (slot + 1) & (SLOTS - 1)) {
        const entry = slots[slot] ?? 0;
        if (entry === 0) break;
        if (entry >>> 16 !== hash >>> 16) continue;
        found ??= [];
        found.push(firstRun + (entry & 0xffff) - 1);
      }
    }
    return found === null ? NONE : [...new Set(found)].sort((a, b) => b - a);
  }

  /** Drops the tables that index only runs before this one, which have been deleted. O(tables). */
  dropBefore(run: number): void {
    if (this.#evictedUpTo < run) this.#evictedUpTo = 0;
    if ((this.#tables[0]?.lastRun ?? run) >= run) return;
    this.#tables = this.#tables.filter(({ lastRun }) => lastRun >= run);
  }
}
