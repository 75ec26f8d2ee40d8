// The keys that one connection watches. A shard can prove for a minute that a key stayed absent, so absent keys are read
// again before that is over.
import { RedisError } from '../../../core/redis/commands/reply.ts';
import { WATCHED_KEYS_MAX } from '../../../core/redis/limits.ts';
import { isUnchanged } from '../../../core/transactions/unchanged.ts';
import type { Database, KeySnapshot, Watched } from './database.ts';
import { rethrow } from './redis-errors.ts';

const RENEW_MS = 20_000;

export class WatchedKeys {
  readonly #snapshots = new Map<string, KeySnapshot>();
  #timer: ReturnType<typeof setInterval> | null = null;

  get isEmpty(): boolean {
    return this.#snapshots.size === 0;
  }

  async add(database: Database, keys: readonly string[]): Promise<void> {
    // What was watched before counts from then on.
    const added = [...new Set(keys)].filter((key) => !this.#snapshots.has(key));
    if (this.#snapshots.size + added.length > WATCHED_KEYS_MAX) {
      throw new RedisError(`ERR too many watched keys: the limit is ${WATCHED_KEYS_MAX}`);
    }
    if (added.length === 0) return;
    for (const [key, snapshot] of await database.readSnapshots(added).catch(rethrow)) {
      this.#snapshots.set(structuredClone(key), snapshot);
    }
    // If it fails, EXEC may abort without need.
    this.#timer ??= setInterval(() => this.#refreshAbsentKeys(database).catch(() => {}), RENEW_MS);
  }

  /** Ends the watch. Undefined if there was none. */
  take(): Watched | undefined {
    if (this.#timer !== null) clearInterval(this.#timer);
    this.#timer = null;
    const taken = this.isEmpty ? undefined : new Map(this.#snapshots);
    this.#snapshots.clear();
    return taken;
  }

  /** A key that has changed keeps its old snapshot, by which EXEC aborts. */
  async #refreshAbsentKeys(database: Database): Promise<void> {
    const absent = new Map([...this.#snapshots].filter(([, { type }]) => type === 'absent'));
    if (absent.size === 0) return;
    for (const [key, now] of await database.readSnapshots([...absent.keys()])) {
      const before = absent.get(key);
      if (before && this.#snapshots.get(key) === before && isUnchanged(before, now))
        this.#snapshots.set(key, now);
    }
  }
}
