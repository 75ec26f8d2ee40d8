// The admission policy for large bodies in the isolate's memory cache: a body is read into memory only on a repeated
// hit of a recent key, and by one request at a time. Buffering it delays that response, and a body that is requested
// once would only evict others.
import { TwoGenerationLru } from '../../runtime/two-generation-lru.ts';

const KEYS_MAX = 64;
/** A request that reads for longer than this is presumed cancelled. */
const LOST_MS = 15_000;

export class PopularBodies {
  readonly #now: () => number;
  /** Until when a request is reading each key's body. */
  readonly #readUntil = new TwoGenerationLru<number>(KEYS_MAX);

  constructor(now: () => number) {
    this.#now = now;
  }

  /** Counts a hit. If true, the caller reads the body and then calls `done`. */
  claim(key: string): boolean {
    const until = this.#readUntil.get(key);
    if (until === undefined) this.done(key);
    if (until === undefined || until > this.#now()) return false;
    this.#readUntil.set(key, this.#now() + LOST_MS);
    return true;
  }

  done(key: string): void {
    this.#readUntil.set(key, Number.NEGATIVE_INFINITY);
  }
}
