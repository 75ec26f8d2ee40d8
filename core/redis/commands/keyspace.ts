// The keys that one command or transaction works on: read before it runs, changed by it in memory, and written together
// afterwards if they are still as they were read. So every command is atomic, whatever it does with its keys.
import { WorkMeter } from '../work.ts';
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

/** What can be known of a key without its value. */
export interface Head {
  readonly stored: { readonly kind: Kind };
  /** Until it expires; null: it stays. */
  readonly leftMs: number | null;
  /** When it expires, if that is known more exactly than `leftMs` tells. */
  readonly endsAt?: number | undefined;
}

export interface Entry extends Head {
  readonly stored: StoredValue;
}

/** 'keep': the TTL that the store has goes on. It knows exactly when the pair ends. */
export type Ttl = number | null | 'keep';

interface Stored {
  readonly stored: StoredValue;
  readonly ttlMs: Ttl;
  /** The instant from which `ttlMs` was computed. */
  readonly endsAt?: number | undefined;
  /** The key, as it was read, whose content type, tags and `hold` the value keeps. Null for a replacement. */
  readonly source: string | null;
}

export type Change = { readonly type: 'delete' } | ({ readonly type: 'store' } & Stored);

/** The run is void: load the values of these keys, and run again. */
export class KeysNotLoaded extends Error {
  readonly keys: readonly string[];

  constructor(keys: readonly string[]) {
    super('A command needs keys that were not loaded');
    this.keys = keys;
  }
}

const isWhole = (head: Head): head is Entry => 'value' in head.stored;

const stringBytes = (head: Head | null | undefined): number =>
  head && isWhole(head) && head.stored.kind === 'string' ? head.stored.value.length : 0;

/** What keys had before their first change since a checkpoint. */
type Undo = Map<string, readonly [Head | null | undefined, Change | undefined]>;

export class Keyspace {
  /** Epoch ms, for commands that name an instant. */
  readonly nowMs: number;
  /** From 0 to below 1, for commands that choose members at random. */
  random: () => number;
  /** Epoch microseconds, for TIME. Each job gets its own clock and its own `random` (job-inputs.ts). */
  timeUs = (): number => Math.floor(this.nowMs * 1_000);
  readonly changes = new Map<string, Change>();
  /** Net growth of all strings. A short SETRANGE or COPY can add megabytes. */
  addedStringBytes = 0;
  /** Of all commands and scripts that have run over it. */
  readonly work = new WorkMeter();
  readonly #entries: Map<string, Head | null>;
  readonly #isAbsent: (key: string) => boolean;
  readonly #undos: Undo[] = [];

  /** `isAbsent`: of a key that `entries` lacks; false if it was not looked for. */
  constructor(
    entries: ReadonlyMap<string, Head | Entry>,
    nowMs: number,
    random: () => number,
    isAbsent: (key: string) => boolean = () => true,
  ) {
    this.#entries = new Map(entries);
    this.nowMs = nowMs;
    this.random = random;
    this.#isAbsent = isAbsent;
  }

  /** Throws one KeysNotLoaded for all of these whose value is unknown. */
  need(keys: readonly string[]): void {
    const missing = keys.filter((key) => {
      const head = this.#entries.get(key);
      return head === undefined ? !this.#isAbsent(key) : head !== null && !isWhole(head);
    });
    if (missing.length > 0) throw new KeysNotLoaded(missing);
  }

  /** Returns a function that takes back all later changes. */
  checkpoint(): () => void {
    const [depth, addedStringBytes] = [this.#undos.length, this.addedStringBytes];
    this.#undos.push(new Map());
    return () => {
      for (const undo of this.#undos.splice(depth).reverse()) {
        for (const [key, [head, change]] of undo) {
          if (head === undefined) this.#entries.delete(key);
          else this.#entries.set(key, head);
          if (change === undefined) this.changes.delete(key);
          else this.changes.set(key, change);
        }
      }
      this.addedStringBytes = addedStringBytes;
    };
  }

  entry(key: string): Head | null {
    const head = this.#entries.get(key);
    if (head === undefined && !this.#isAbsent(key)) throw new KeysNotLoaded([key]);
    return head ?? null;
  }

  /** Of any kind. Null if there is no such key. */
  value(key: string): StoredValue | null {
    const head = this.entry(key);
    if (head === null || isWhole(head)) return head?.stored ?? null;
    throw new KeysNotLoaded([key]);
  }

  /** Null if there is no such key. Throws WRONGTYPE for another kind. */
  read<K extends Kind>(kind: K, key: string): Values[K] | null {
    const stored = this.value(key);
    if (stored === null) return null;
    if (stored.kind !== kind) throw wrongType();
    return stored.value as Values[K];
  }

  /** Modifies a key or creates it. Everything but the value stays. */
  write(key: string, stored: StoredValue): void {
    this.#store(key, { stored, ttlMs: 'keep', source: this.#sourceOf(key) });
  }

  /** Whatever was there goes, of any kind. Unless the TTL is kept, the key need not be loaded. */
  replace(key: string, stored: StoredValue, ttlMs: Ttl = null, endsAt?: number): void {
    this.#store(key, { stored, ttlMs, endsAt, source: null });
  }

  /** With everything that belongs to it. `from` must exist. */
  copy(from: string, to: string): void {
    const [stored, head] = [this.value(from), this.entry(from)];
    if (stored === null || head === null) return;
    this.#store(to, { stored, ttlMs: head.leftMs, endsAt: head.endsAt, source: this.#sourceOf(from) });
  }

  remove(key: string): boolean {
    if (this.entry(key) === null) return false;
    this.#set(key, null, { type: 'delete' });
    return true;
  }

  /**
   * False if there is no such key. A lifetime that is over deletes it. The value is written again, so that other commands
   * notice: some decide by the lifetime.
   */
  expire(key: string, ttlMs: number | null, endsAt?: number): boolean {
    if (ttlMs !== null && ttlMs <= 0) return this.remove(key);
    const stored = this.value(key);
    if (stored === null) return false;
    this.#store(key, { stored, ttlMs, endsAt, source: this.#sourceOf(key) });
    return true;
  }

  #sourceOf(key: string): string | null {
    const change = this.changes.get(key);
    if (change?.type === 'store') return change.source;
    return this.entry(key) === null ? null : key;
  }

  /** Empty hashes, sets and lists do not exist. */
  #store(key: string, given: Stored): void {
    const { stored, ttlMs, endsAt, source } = given;
    const { kind, value } = stored;
    if (kind !== 'string' && (kind === 'list' ? value.length : value.size) === 0) this.remove(key);
    else if (ttlMs !== 'keep') this.#set(key, { stored, leftMs: ttlMs, endsAt }, { type: 'store', ...given });
    else {
      const [before, change] = [this.entry(key), this.changes.get(key)];
      const kept = change?.type === 'store' ? change : { ttlMs: before === null ? null : ttlMs };
      const entry = { stored, leftMs: before?.leftMs ?? null, endsAt: before?.endsAt };
      this.#set(key, entry, { ...kept, type: 'store', stored, source });
    }
  }

  #set(key: string, entry: Entry | null, change: Change): void {
    const [before, undo] = [this.#entries.get(key), this.#undos.at(-1)];
    if (undo?.has(key) === false) undo.set(key, [before, this.changes.get(key)]);
    this.addedStringBytes += stringBytes(entry) - stringBytes(before);
    this.#entries.set(key, entry);
    this.changes.set(key, change);
  }
}
