// Computes how long a strict purge waits after its commit, until no reader at any consistency level but `any` can still
// see what was purged. A read shows everything committed longer ago than the staleness bound, by the reader's clock.
// The rates of two clocks differ by 1 % each at most, and a reply travels for a moment. So it is enough to wait a
// little longer than the bound, by one clock, without a break.

/** The largest ratio of the rates of two clocks that drift by 1 % in opposite directions: 1.01 / 0.99. */
const DRIFT = 1.021;
const SLACK_MS = 250;

/**
 * How long to wait from when the commit was known, by the clock of one instance of the waiting object. `boundMs` is the
 * largest bound in use.
 */
export function strictAfterMs(boundMs: number): number {
  return Math.ceil(boundMs * DRIFT) + SLACK_MS;
}
