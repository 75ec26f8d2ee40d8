// Summarizes the retries and hedges that a request could get, without sending anything, for the `explain` diagnostics.
import type { NotRepeatable } from './repeatable.ts';
import { longestBackoff, type RetryPolicy } from './retry-decision.ts';

export interface PlannedAttempts {
  /** Most requests to origins; 1 if the request may not be repeated. */
  readonly attemptsMax: number;
  /** Why the request is sent only once, or null. */
  readonly notRepeatable: NotRepeatable | null;
  /** What would cause a retry: conditions of `retry.on`, and statuses. */
  readonly on: readonly (string | number)[];
  /** Longest pause before each retry, ms, unless the origin's Retry-After is longer. */
  readonly pausesMaxMs: readonly number[];
  /** A hedge is sent after this many ms. Null if there are no hedges, or too few measurements yet. */
  readonly hedgeAfterMs: number | null;
  /** Retries and hedges that the pool's budget allows now. */
  readonly budgetLeft: number;
}

export function plannedAttempts(
  policy: RetryPolicy,
  notRepeatable: NotRepeatable | null,
  hedgeAfterMs: number | null,
  budgetLeft: number,
): PlannedAttempts {
  const attemptsMax = notRepeatable === null ? policy.attemptsMax : 1;
  return {
    attemptsMax,
    notRepeatable,
    on: attemptsMax === 1 ? [] : [...policy.on, ...policy.statuses],
    pausesMaxMs: Array.from({ length: attemptsMax - 1 }, (_, n) => longestBackoff(n + 1, policy)),
    hedgeAfterMs: attemptsMax === 1 ? null : hedgeAfterMs,
    budgetLeft: Math.floor(budgetLeft),
  };
}
