// Detects a backend that accepts every request while the others in its pool refuse some (shed load). Its own
// concurrency limit is probably missing, so it is overloaded by what the others shed.
import { keepOnly } from '../keep-only.ts';
import { SlidingWindowCounter } from './sliding-window-counter.ts';

const WINDOW_MS = 300_000;
/** After this many requests, a backend that refuses as often as the others would have refused some. */
const REQUESTS_MIN = 100;
const SHARE_OF_OTHERS_MIN = 0.1;

export class RefusalShares {
  /** Requests, and how many of them were refused. */
  readonly #all = new SlidingWindowCounter(WINDOW_MS);
  readonly #byBackend = new Map<string, SlidingWindowCounter>();

  /** Counts a response of the backend. Returns true if the backend seems to have no limit. O(1). */
  recordAndCheckUnlimited(backend: string, isRefused: boolean, nowMs: number): boolean {
    const own = this.#byBackend.get(backend) ?? new SlidingWindowCounter(WINDOW_MS);
    this.#byBackend.set(backend, own);
    for (const counter of [this.#all, own]) counter.add(1, isRefused ? 1 : 0, nowMs);
    const [ofAll, ofOwn] = [this.#all.atMost(nowMs), own.atMost(nowMs)];
    const others = ofAll.all - ofOwn.all;
    return (
      ofOwn.some === 0 &&
      Math.min(ofOwn.all, others) >= REQUESTS_MIN &&
      ofAll.some >= others * SHARE_OF_OTHERS_MIN
    );
  }

  keepOnly(ids: readonly string[]): void {
    keepOnly(ids, this.#byBackend);
  }
}
