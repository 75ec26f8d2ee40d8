// Accepts late replies from replicas whose attempt has timed out, while the next replica is being called. Without this,
// calls to a shard that needs a little longer than one attempt, because it is busy or far away, would never succeed.
import type { Background } from './waiting.ts';

/** Holds the first late reply to the attempts of one operation. Each reply is either taken or discarded. */
export class LateReplies<A> {
  readonly #background: Background;
  readonly #discard: (unused: A) => void;
  #first: A | null = null;
  #isClosed = false;
  #wake: (() => void) | null = null;

  constructor(background: Background, discard: (unused: A) => void) {
    this.#background = background;
    this.#discard = discard;
  }

  add(reply: A): void {
    if (this.#isClosed || this.#first !== null) this.#discard(reply);
    else this.#first = reply;
    this.#wake?.();
  }

  /** Returns null if no reply has arrived. */
  take(): A | null {
    const first = this.#first;
    this.#first = null;
    return first;
  }

  /**
   * Resolves with the result of the current attempt, or with a late reply that arrives first. That may be delivered by
   * another request, so `current` must time out by a timer of the waiting one.
   */
  async race(current: Promise<A>): Promise<A> {
    if (this.#first === null) {
      const woken = new Promise<void>((resolve) => {
        this.#wake = resolve;
      });
      await Promise.race([current, woken]);
      this.#wake = null;
    }
    const late = this.take();
    if (late === null) return current;
    this.#background.waitUntil(current.then(this.#discard));
    return late;
  }

  /** Call when the operation has ended. Unused and later replies are discarded. */
  close(): void {
    this.#isClosed = true;
    const unused = this.take();
    if (unused !== null) this.#discard(unused);
  }
}
