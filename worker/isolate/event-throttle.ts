// Throttles the entries about a pool or backend in the event log: each kind is reported at most once per interval, with
// the number of occurrences since the last report.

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
