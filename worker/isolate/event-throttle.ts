// Rate-limits the events about a pool or backend. Counters show how often something happens; events show what happened.

const EVERY_MS = 1_000;

interface LastReport {
  at: number;
  /** Occurrences since then. */
  unreported: number;
}

export class EventThrottle {
  readonly #lastReports = new Map<string, LastReport>();

  /** Call at each occurrence. Returns how many to report, this one included, or 0 if it is too early. */
  recordOccurrence(event: string, nowMs: number, everyMs = EVERY_MS): number {
    const last = this.#lastReports.get(event) ?? { at: Number.NEGATIVE_INFINITY, unreported: 0 };
    this.#lastReports.set(event, last);
    last.unreported++;
    if (nowMs - last.at < everyMs) return 0;
    const { unreported } = last;
    last.at = nowMs;
    last.unreported = 0;
    return unreported;
  }
}
