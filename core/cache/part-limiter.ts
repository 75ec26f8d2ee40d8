// Limits how often an isolate stores a range of a file that is too large to be cached whole. A shard keeps one range of
// each file, so a viewer of a video would otherwise have every range written to all replicas, only to replace the last.

import { LruMap } from '../lru-map.ts';

const WINDOW_MS = 60_000;
const WRITES_MAX = 3;
/** Further writes are kept for ranges that have been requested before, so that viewers cannot crowd those out. */
const WRITES_OF_REPEATED_MAX = 6;
const KEYS_MAX = 1_000;

export class PartLimiter {
  readonly #files = new LruMap<string, { readonly since: number; writes: number }>(KEYS_MAX);
  readonly #ranges = new LruMap<string, true>(KEYS_MAX);

  tryAcquire(key: string, range: string, nowMs: number): boolean {
    const known = this.#files.get(key);
    const file = known && nowMs - known.since < WINDOW_MS ? known : { since: nowMs, writes: 0 };
    this.#files.set(key, file);
    const isRepeated = this.#ranges.peek(`${range} ${key}`);
    this.#ranges.set(`${range} ${key}`, true);
    if (file.writes >= (isRepeated ? WRITES_OF_REPEATED_MAX : WRITES_MAX)) return false;
    file.writes++;
    return true;
  }
}
