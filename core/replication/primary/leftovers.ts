// Triggers the garbage collection of tombstones and request ids in an idle group. Replicas delete them by logged time
// (apply/compaction.ts), which stands still while nothing is logged. So a primary that holds some logs a no-op once its log
// has been quiet for long enough.
import { propose } from '../state/command-queue.ts';
import { groupTime } from '../state/group-time.ts';
import { DEDUPE_OPS, DEDUPE_TTL_MS } from '../state/limits.ts';
import type { PrimaryState } from '../state/primary-state.ts';
import { isNormal } from '../state/replica-predicates.ts';
import type { ReplicaState } from '../state/replica-state.ts';
import type { Step } from '../state/step.ts';

/** The no-op itself makes one more op's request ids old enough. Those are spared, or each no-op would cause another. */
const SPARE_OPS = 32;

/** The group's time at which to log the no-op; Infinity if there is nothing to delete. */
export function noOpDueT({ log }: ReplicaState, { mayHaveLeftovers }: PrimaryState): number {
  return mayHaveLeftovers ? log.lastT + DEDUPE_TTL_MS + 1 : Infinity;
}

/**
 * Records that the op may have left tombstones or request ids to delete. Call it for each applied op. Reads nothing
 * from the store.
 */
export function expectLeftovers({ overlay }: ReplicaState, primary: PrimaryState, op: number): void {
  primary.mayHaveLeftovers ||= overlay.tombstones.size > 0 || (op > DEDUPE_OPS && op % SPARE_OPS === 0);
}

export function checkForLeftovers({ state, store }: Step, primary: PrimaryState): void {
  const { overlay, head } = state;
  const hasOldIds = (store.oldestDedupeOp() ?? Infinity) < head.applied - DEDUPE_OPS - SPARE_OPS;
  primary.mayHaveLeftovers = hasOldIds || overlay.tombstones.size > 0 || store.hasTombstones();
}

/** Called at an alarm. Proposes the no-op if it is due. */
export function proposeNoOpIfDue(step: Step, primary: PrimaryState): void {
  const { state, nowMs } = step;
  checkForLeftovers(step, primary);
  if (!isNormal(state) || primary.pendingCount > 0 || noOpDueT(state, primary) > groupTime(state, nowMs))
    return;
  propose(primary, { type: 'floor', upTo: state.floor, t: 0 });
}
