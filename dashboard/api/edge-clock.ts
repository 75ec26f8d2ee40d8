// The page's estimate of the edge's clock. Ages are computed from it, so that a wrong browser clock does not matter.

export class EdgeClock {
  #offsetMs: number;

  /** `guessMs` (epoch ms) is used until the edge has reported its time. */
  constructor(guessMs: number, monotonicMs: number) {
    this.#offsetMs = guessMs - monotonicMs;
  }

  sync(edgeMs: number, monotonicMs: number): void {
    this.#offsetMs = edgeMs - monotonicMs;
  }

  now(monotonicMs: number): number {
    return this.#offsetMs + monotonicMs;
  }
}
