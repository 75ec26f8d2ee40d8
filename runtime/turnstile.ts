// Lets work in progress go before new work: only a few requests may pass in each turn of the event loop. A turn takes a
// millisecond in an idle process, however slow the origins are, and as long as the backlog in a saturated one.
import { yieldToRequests } from './waiting.ts';
import type { Waits } from './waits.ts';

/** workerd handles 16 socket events in a turn, and a request takes several. */
const PASSES_PER_TURN = 4;
/** Each request wakes the next, so they poll only to notice a cancellation. */
const POLL_MS = 10_000;
/** After a gap this long the loop has turned anyway, so a quiet site never waits. */
const QUIET_MS = 5;

export class Turnstile {
  readonly #waits: Waits;
  #passesLeft = PASSES_PER_TURN;
  readonly #now: () => number;
  #passedAt = 0;

  constructor(waits: Waits, now: () => number) {
    this.#now = now;
    this.#waits = waits;
  }

  /** Resolves in the order of the calls. */
  async pass(): Promise<void> {
    const wait = this.#waits.join(this);
    if (wait.isHead() && this.#now() - this.#passedAt >= QUIET_MS) this.#passesLeft = PASSES_PER_TURN;
    while (!wait.isHead()) await wait.pause(POLL_MS);
    if (this.#passesLeft <= 0) {
      await wait.race(yieldToRequests(), POLL_MS);
      this.#passesLeft = PASSES_PER_TURN;
    }
    this.#passesLeft--;
    this.#passedAt = this.#now();
    wait.leave();
  }
}
