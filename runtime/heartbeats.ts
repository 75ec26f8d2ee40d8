// Periodic signs of life from requests that wait for an origin, such as the renewal of a permit or a lease. They stop if
// the runtime cancels the request. While few requests wait, each has its own timer. In a crowd the timers are delayed
// (waits.ts), and whichever fires also beats for the delayed ones, so a cancellation takes longer to show.
import { type Background, within } from './waiting.ts';
import { type Cancellable, type Wait, Waits } from './waits.ts';

const TIMERS_PER_SECOND = 20;

/** `other` is set if it runs in another request. It must then not touch its own request's streams or signal. */
type Beat = (other?: Background) => void;

export class Heartbeats {
  readonly #now: () => number;
  readonly #everyMs: number;
  readonly #waits: Waits;
  readonly #delayed = new Map<Wait, Beat>();
  #roundAt = Number.NEGATIVE_INFINITY;

  constructor(now: () => number, everyMs: number, timersPerSecond = TIMERS_PER_SECOND) {
    this.#now = now;
    this.#everyMs = everyMs;
    this.#waits = new Waits(now, within, timersPerSecond);
  }

  /** Calls `beat` at each interval, until the returned function is called. */
  start(background: Background, beat: Beat, request?: Cancellable): () => void {
    let wait: Wait | null = null;
    const run = async (own: Wait): Promise<void> => {
      let dueAt = 0;
      for (wait = own; wait !== null; this.#delayed.delete(own)) {
        // A request is woken early when it becomes the head.
        if (this.#now() >= dueAt) {
          dueAt = this.#now() + this.#everyMs;
          beat();
        }
        if (wait === null) return;
        this.#beatForDelayed(background);
        const paused = own.pause(dueAt - this.#now());
        if (own.delayMs > 0) this.#delayed.set(own, beat);
        await paused;
      }
    };
    // Most requests end before their first beat.
    const timer = setTimeout(() => run(this.#waits.join(this, request)), this.#everyMs);
    return () => {
      clearTimeout(timer);
      if (wait !== null) this.#delayed.delete(wait);
      wait?.leave();
      wait = null;
    };
  }

  /** O(n). The head's timer may just miss a round, so rounds are at most one and a half intervals apart. */
  #beatForDelayed(background: Background): void {
    const nowMs = this.#now();
    if (nowMs - this.#roundAt < this.#everyMs / 2) return;
    this.#roundAt = nowMs;
    for (const [wait, beat] of this.#delayed) {
      if (wait.isCancelled(nowMs)) this.#delayed.delete(wait);
      else beat(background);
    }
  }
}
