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

interface Stored {
  readonly stored: StoredValue;
  /** 'keep': the TTL that the store has goes on. It knows exactly when the pair ends. */
  readonly ttlMs: number | null | 'keep';
  /** The key, as it was read, whose content type, tags and `hold` the value keeps. Null for a replacement. */
  readonly source: string | null;
}

export type Change = { readonly type: 'delete' } | ({ readonly type: 'store' } & Stored);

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

  /** Modifies a key or creates it. Everything but the value stays. */
  write(key: string, stored: StoredValue): void {
    this.#store(key, stored, 'keep', this.#sourceOf(key));
  }

  /** Whatever was there goes, of any kind. */
  replace(key: string, stored: StoredValue, ttlMs: Stored['ttlMs'] = null): void {
    this.#store(key, stored, ttlMs, null);
  }

  /** With everything that belongs to it. `from` must exist. */
  copy(from: string, to: string): void {
    const entry = this.#entries.get(from);
    if (entry !== undefined) this.#store(to, entry.stored, entry.leftMs, this.#sourceOf(from));
  }

  remove(key: string): boolean {
    this.addedStringBytes -= stringBytes(this.#entries.get(key)?.stored);
    if (!this.#entries.delete(key)) return false;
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
    this.#store(key, before.stored, ttlMs, this.#sourceOf(key));
    return true;
  }

  #sourceOf(key: string): string | null {
    const change = this.changes.get(key);
    if (change?.type === 'store') return change.source;
    return this.#entries.has(key) ? key : null;
  }

  /** Empty hashes, sets and lists do not exist. */
  #store(key: string, stored: StoredValue, ttlMs: Stored['ttlMs'], source: string | null): void {
    const { kind, value } = stored;
    if (kind !== 'string' && (kind === 'list' ? value.length : value.size) === 0) {
      this.remove(key);
      return;
    }
    const [before, change] = [this.#entries.get(key), this.changes.get(key)];
    this.addedStringBytes += stringBytes(stored) - stringBytes(before?.stored);
    this.#entries.set(key, { stored, leftMs: ttlMs === 'keep' ? (before?.leftMs ?? null) : ttlMs });
    const kept = change?.type === 'store' ? change.ttlMs : before === undefined ? null : 'keep';
    this.changes.set(key, { type: 'store', stored, ttlMs: ttlMs === 'keep' ? kept : ttlMs, source });
  }
}
