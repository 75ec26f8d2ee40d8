// Limits how often an event about a pool or backend is recorded. Counters tell how often something happens, events
// tell what.

const EVERY_MS = 1_000;

interface Told {
  at: number;
  /** Occurrences since then. */
  untold: number;
}

export class EventPacer {
  readonly #told = new Map<string, Told>();

  /** Call at each occurrence. Returns how many to report, this one included, or 0 if it is too early. */
  occurred(event: string, nowMs: number, everyMs = EVERY_MS): number {
    const told = this.#told.get(event) ?? { at: Number.NEGATIVE_INFINITY, untold: 0 };
    this.#told.set(event, told);
    told.untold++;
    if (nowMs - told.at < everyMs) return 0;
    const { untold } = told;
    told.at = nowMs;
    told.untold = 0;
    return untold;
  }
}
