// The decision records of two-phase commit. The home shard (the owner of a transaction's first key) keeps one for each
// attempt, and the first `commit` or `settle` decides it. Without a record an attempt is open until its deadline and
// aborted afterwards, for ever, since log timestamps only grow.
import type { PreparedPart } from '../state/commands.ts';
import type { RecordKind } from '../state/records.ts';

export interface AttemptOutcome {
  /** The participants of a committed attempt that may not have finished yet; null if the attempt is aborted. */
  readonly parts: readonly PreparedPart[] | null;
  readonly deadline: number;
  readonly mapEpoch: number;
  /** Logged time of the decision. */
  readonly t: number;
}

/** Outcome records are keyed by attempt id. */
export const OUTCOME: RecordKind<AttemptOutcome> = 'outcome';

/** The edge that committed has this long to finish the parts, before the home does. */
const FINISH_MS = 3_000;

/** The logged time from which the home takes care of deleting the record. */
export function outcomeDueT({ parts, deadline, t }: AttemptOutcome): number {
  return parts === null || parts.length === 0 ? deadline + 1 : t + FINISH_MS;
}
