// The eviction policy for a replica's stored HTTP responses: which rows are evicted when space runs out. It lives in
// memory, apart from the replicated state. Every replica knows what is written and removed; a replica that serves
// lookups also knows what is used. The primary's choice goes through the log, so all replicas apply it.
//
// After a start nothing is known. Rows that are used or written become known at once, the others a page at a time
// whenever space is needed. So do rows that were dropped from the ranking because it was full.
import { RoundelPolicy } from '../../core/cache/eviction/roundel-policy.ts';
import { SizedCache } from '../../core/cache/eviction/sized-cache.ts';
import type { RowAddress } from '../../core/replication/state/commands.ts';

export interface RankedRow extends RowAddress {
  readonly bytes: number;
}

/** HTTP rows in a fixed order, from after that one (null: from the first). */
type ReadRows = (after: RowAddress | null, limit: number) => readonly RankedRow[];

interface PendingEviction {
  readonly row: RankedRow;
  readonly round: number;
}

/** Most rows that all replicas of an isolate keep track of: some 200 bytes each, plus the key's own. */
export const RANKED_ROWS_MAX = 65_536;
const PAGE_ROWS = 1_024;
/**
 * A chosen row is gone from the store within this many rounds. Otherwise it was not evicted, and can be chosen again.
 */
const EVICTION_ROUNDS = 16;

const idOf = ({ key, variant }: RowAddress): string => `${variant.length}:${variant}${key}`;

export class EvictionRanks {
  readonly #ranked = new SizedCache<RankedRow>(Number.POSITIVE_INFINITY, new RoundelPolicy());
  /** Chosen rows whose eviction is on its way through the log; oldest round first. */
  readonly #evicting = new Map<string, PendingEviction>();
  #evictingBytes = 0;
  #round = 0;
  /** The last row that was read in the present pass; null = none yet. */
  #readTo: RowAddress | null = null;
  readonly #readRows: ReadRows;
  #rowsMax: number;

  constructor(readRows: ReadRows, rowsMax = RANKED_ROWS_MAX) {
    this.#readRows = readRows;
    this.#rowsMax = rowsMax;
  }

  get count(): number {
    return this.#ranked.count;
  }

  resize(rowsMax: number): void {
    this.#rowsMax = rowsMax;
    while (this.#ranked.count > rowsMax) this.#ranked.takeVictim();
  }

  /** A row was written. */
  put({ key, variant, bytes }: RankedRow): void {
    const id = idOf({ key, variant });
    this.#cancelEviction(id);
    this.#rank(id, { key, variant, bytes });
  }

  /** A row is gone. */
  remove(address: RowAddress): void {
    const id = idOf(address);
    // The policy remembers rows that were evicted for space.
    if (!this.#cancelEviction(id)) this.#ranked.delete(id);
  }

  /** A row served a lookup. */
  use(row: RankedRow): void {
    const id = idOf(row);
    if (!this.#ranked.has(id)) this.put(row);
    this.#ranked.get(id);
  }

  /**
   * Up to `limit` rows that would free `bytes`, in eviction order. `storedBytes`: of all HTTP rows. If they are more
   * than those known here, there are unknown ones.
   */
  victims(bytes: number, limit: number, storedBytes: number): RankedRow[] {
    this.#round += 1;
    this.#rerankUnevicted();
    if (this.#ranked.bytes + this.#evictingBytes < storedBytes) this.#readPage();
    const victims: RankedRow[] = [];
    let left = bytes;
    while (left > 0 && victims.length < limit) {
      const victim = this.#ranked.takeVictim();
      if (victim === null) break;
      this.#evicting.set(victim.key, { row: victim.value, round: this.#round });
      this.#evictingBytes += victim.bytes;
      victims.push(victim.value);
      left -= victim.bytes;
    }
    return victims;
  }

  #rank(id: string, row: RankedRow): void {
    this.#ranked.set(id, row, row.bytes);
    if (this.#ranked.count > this.#rowsMax) this.#ranked.takeVictim();
  }

  /** Returns whether its eviction was on its way. */
  #cancelEviction(id: string): boolean {
    const pending = this.#evicting.get(id);
    if (pending === undefined) return false;
    this.#evicting.delete(id);
    this.#evictingBytes -= pending.row.bytes;
    return true;
  }

  #rerankUnevicted(): void {
    for (const [id, { row, round }] of this.#evicting) {
      if (round + EVICTION_ROUNDS > this.#round) return;
      this.#cancelEviction(id);
      this.#rank(id, row);
    }
  }

  #readPage(): void {
    const rows = this.#readRows(this.#readTo, PAGE_ROWS);
    // Starts again at the end, since there may be more rows than this keeps track of.
    this.#readTo = rows.length < PAGE_ROWS ? null : (rows.at(-1) ?? null);
    for (const { key, variant, bytes } of rows) {
      const id = idOf({ key, variant });
      if (!this.#ranked.has(id) && !this.#evicting.has(id)) this.#rank(id, { key, variant, bytes });
    }
  }
}
