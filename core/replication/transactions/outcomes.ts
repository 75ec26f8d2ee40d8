// Outcomes: what the home of a transaction has decided about one attempt. The first `commit` or `settle` decides. Without
// a record an attempt is open until its deadline and aborted afterwards, for ever, since logged time only grows.
import type { PreparedPart } from '../state/commands.ts';
import type { RecordKind } from '../state/records.ts';

export interface AttemptOutcome {
  /** Of a committed attempt: the parts that may not be finished yet. null: it is aborted. */
  readonly parts: readonly PreparedPart[] | null;
  readonly deadline: number;
  readonly mapEpoch: number;
  /** Logged time of the decision. */
  readonly t: number;
}

/** By attempt. */
export const OUTCOME: RecordKind<AttemptOutcome> = 'outcome';

/** The edge that committed has this long to finish the parts, before the home does. */
const FINISH_MS = 3_000;

/** The logged time from which the home takes care of deleting the record. */
export function outcomeDueT({ parts, deadline, t }: AttemptOutcome): number {
  return parts === null || parts.length === 0 ? deadline + 1 : t + FINISH_MS;
}
