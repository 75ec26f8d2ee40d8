// A feed polls one resource of the admin API and holds its latest value, for as long as a dashboard component
// subscribes to it.

import { ApiError } from '../../worker/api/client.ts';
import { Store } from './store.ts';

export interface Loaded<T> {
  /** The last value that was read, however long ago; null before the first. */
  readonly value: T | null;
  /** Why the last poll failed; null if it succeeded. */
  readonly error: ApiError | null;
}

/** The polling interval of a hidden tab, whose title still shows the overall status. */
const HIDDEN_EVERY_MS = 20_000;

export class Feed<T> {
  readonly #store = new Store<Loaded<T>>({ value: null, error: null });
  readonly #read: (before: T | null) => Promise<T>;
  readonly #everyMs: number;
  readonly #isHidden: () => boolean;
  #timer: ReturnType<typeof setTimeout> | undefined;
  #isReading = false;
  #isStale = false;
  /** Raised by `reset`, so that a response still in flight is dropped too. */
  #generation = 0;

  /** `read` gets the previous value, so that it can request only what is new. */
  constructor(
    everyMs: number,
    read: (before: T | null) => Promise<T>,
    isHidden: () => boolean = () => false,
  ) {
    this.#everyMs = everyMs;
    this.#read = read;
    this.#isHidden = isHidden;
  }

  get loaded(): Loaded<T> {
    return this.#store.value;
  }

  get isWatched(): boolean {
    return this.#store.isWatched;
  }

  subscribe(listener: () => void): () => void {
    const wasIdle = !this.#store.isWatched;
    const end = this.#store.subscribe(listener);
    if (wasIdle) this.refresh();
    return () => {
      end();
      if (!this.#store.isWatched) clearTimeout(this.#timer);
    };
  }

  /** Polls immediately. A read that is in flight may predate a change, so it is repeated. */
  refresh(): void {
    clearTimeout(this.#timer);
    if (this.#isReading) this.#isStale = true;
    else void this.#poll();
  }

  /** Drops the value, because what one session read must not be shown to another. */
  reset(): void {
    this.#generation += 1;
    this.#store.set({ value: null, error: null });
  }

  async #poll(): Promise<void> {
    this.#isReading = true;
    this.#isStale = false;
    const startedAt = performance.now();
    const before = this.loaded.value;
    const generation = this.#generation;
    try {
      const value = await this.#read(before);
      if (generation === this.#generation) this.#store.set({ value, error: null });
    } catch (error) {
      const known = error instanceof ApiError ? error : new ApiError(0, String(error));
      if (known.status === 401) this.reset();
      else this.#store.set({ value: this.loaded.value, error: known });
    }
    this.#isReading = false;
    if (!this.#store.isWatched) return;
    const everyMs = this.#isHidden() ? Math.max(this.#everyMs, HIDDEN_EVERY_MS) : this.#everyMs;
    const pause = this.#isStale ? 0 : Math.max(everyMs / 4, everyMs - (performance.now() - startedAt));
    this.#timer = setTimeout(() => void this.#poll(), pause);
  }
}
