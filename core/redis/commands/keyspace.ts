// The keys that one command or transaction works on: read before it runs, changed by it in memory, and written together
// afterwards if they are still as they were read. So every command is atomic, whatever it does with its keys.
import { wrongType } from './reply.ts';

export interface Values {
  readonly string: string;
  readonly hash: ReadonlyMap<string, string>;
  readonly set: ReadonlySet<string>;
  /** Scores by member. */
  readonly zset: ReadonlyMap<string, number>;
  readonly list: readonly string[];
}

export type Kind = keyof Values;

export type StoredValue = { readonly [K in Kind]: { readonly kind: K; readonly value: Values[K] } }[Kind];

export interface Entry {
  readonly stored: StoredValue;
  /** Until it expires; null: it stays. */
  readonly leftMs: number | null;
}

/** Of a key that was changed. `ttlMs`: 'keep' = its lifetime goes on. */
export type Change =
  | { readonly type: 'delete' }
  | { readonly type: 'store'; readonly stored: StoredValue; readonly ttlMs: number | null | 'keep' };

const stringBytes = (stored: StoredValue | undefined): number =>
  stored?.kind === 'string' ? stored.value.length : 0;

export class Keyspace {
  /** Epoch ms, for commands that name an instant. */
  readonly nowMs: number;
  /** From 0 to below 1, for commands that choose members at random. */
  readonly random: () => number;
  readonly changes = new Map<string, Change>();
  /** Net growth of all strings. A short SETRANGE or COPY can add megabytes. */
  addedStringBytes = 0;
  readonly #entries: Map<string, Entry>;
  /** Keys whose lifetime was set, or ended, by a command. */
  readonly #hasOwnTtl = new Set<string>();

  constructor(entries: ReadonlyMap<string, Entry>, nowMs: number, random: () => number) {
    this.#entries = new Map(entries);
    this.nowMs = nowMs;
    this.random = random;
  }

  entry(key: string): Entry | null {
    return this.#entries.get(key) ?? null;
  }

  /** Null if there is no such key. Throws WRONGTYPE for another kind. */
  read<K extends Kind>(kind: K, key: string): Values[K] | null {
    const stored = this.#entries.get(key)?.stored;
    if (stored === undefined) return null;
    if (stored.kind !== kind) throw wrongType();
    return stored.value as Values[K];
  }

  /** Empty hashes, sets and lists do not exist. */
  write(key: string, stored: StoredValue, ttlMs: number | null | 'keep' = 'keep'): void {
    const { kind, value } = stored;
    const isEmpty = kind !== 'string' && (kind === 'list' ? value.length : value.size) === 0;
    if (isEmpty) {
      this.remove(key);
      return;
    }
    const before = this.#entries.get(key);
    this.addedStringBytes += stringBytes(stored) - stringBytes(before?.stored);
    const leftMs = ttlMs === 'keep' ? (before?.leftMs ?? null) : ttlMs;
    // The store knows exactly when the pair ends, as long as no command has said otherwise.
    const isStoresOwn = ttlMs === 'keep' && before !== undefined && !this.#hasOwnTtl.has(key);
    if (!isStoresOwn) this.#hasOwnTtl.add(key);
    this.#entries.set(key, { stored, leftMs });
    this.changes.set(key, { type: 'store', stored, ttlMs: isStoresOwn ? 'keep' : leftMs });
  }

  /** Whatever was there goes, of any kind, and its lifetime too. */
  replace(key: string, stored: StoredValue): void {
    this.remove(key);
    this.write(key, stored, null);
  }

  remove(key: string): boolean {
    this.addedStringBytes -= stringBytes(this.#entries.get(key)?.stored);
    if (!this.#entries.delete(key)) return false;
    this.#hasOwnTtl.add(key);
    this.changes.set(key, { type: 'delete' });
    return true;
  }

  /**
   * False if there is no such key. A lifetime that is over deletes it. The value is written again, so that other commands
   * notice: some decide by the lifetime.
   */
  expire(key: string, ttlMs: number | null): boolean {
    const before = this.#entries.get(key);
    if (before === undefined) return false;
    if (ttlMs !== null && ttlMs <= 0) return this.remove(key);
    this.#hasOwnTtl.add(key);
    this.#entries.set(key, { ...before, leftMs: ttlMs });
    this.changes.set(key, { type: 'store', stored: before.stored, ttlMs });
    return true;
  }
}
