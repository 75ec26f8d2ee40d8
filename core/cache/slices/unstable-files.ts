// Remembers the URLs whose slices keep belonging to other versions than their heads, as when the backends of a pool give
// one file different ETags. Slicing such a URL would abort one download after another, so it passes through for a while.

import { LruMap } from '../../lru-map.ts';

const REPEAT_MS = 60_000;
export const PASS_THROUGH_MS = 600_000;
const KEYS_MAX = 1_000;

interface Change {
  readonly at: number;
  readonly generation: string;
  readonly isRepeat: boolean;
}

export class UnstableFiles {
  readonly #changes = new LruMap<string, Change>(KEYS_MAX);

  /** Records that a slice did not fit the head that was requested at `requestedAt`. True if the URL becomes unstable. */
  recordChange(key: string, generation: string, requestedAt: number, nowMs: number): boolean {
    const last = this.#changes.get(key);
    // Every download in progress notices the same change, so only a head that was fetched afterwards counts again.
    const isKnown = last !== undefined && (last.generation === generation || requestedAt < last.at);
    if (isKnown || this.has(key, nowMs)) return false;
    const isRepeat = last !== undefined && nowMs - last.at < REPEAT_MS;
    this.#changes.set(key, { at: nowMs, generation, isRepeat });
    return isRepeat;
  }

  has(key: string, nowMs: number): boolean {
    const last = this.#changes.get(key);
    return last?.isRepeat === true && nowMs - last.at < PASS_THROUGH_MS;
  }
}
