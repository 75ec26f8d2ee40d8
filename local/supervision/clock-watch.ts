// Notices that the machine's clock was set back. workerd shows none of its objects a time before one that it has seen: in
// those that go on, time stands still until the clock is there again, with all that waits for it. Only a new workerd helps.

/** Less is over before anybody notices. */
const SET_BACK_MS = 1_000;

export class ClockWatch {
  readonly #now: () => number;
  readonly #passed: () => number;
  #offsetMs: number;

  /** @param now the machine's clock @param passed ms since any instant, whatever that clock does */
  constructor(now: () => number, passed: () => number) {
    this.#now = now;
    this.#passed = passed;
    this.#offsetMs = now() - passed();
  }

  /** By how much since the last look, ms; 0: it was not. */
  setBackMs(): number {
    const offsetMs = this.#now() - this.#passed();
    const backMs = this.#offsetMs - offsetMs;
    if (backMs > 0 && backMs < SET_BACK_MS) return 0;
    this.#offsetMs = offsetMs;
    return Math.max(0, backMs);
  }
}
