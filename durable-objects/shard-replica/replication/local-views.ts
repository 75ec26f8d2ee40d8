// On a single self-hosted server, all replicas run in one isolate. So a primary can see the views of the others here,
// and need not ask them before a linearizable read (core/replication/primary/confirm-round.ts).
import { canLead, isMajorityLost } from '../../../core/replication/state/replica-predicates.ts';
import type { ReplicaState } from '../../../core/replication/state/replica-state.ts';

/** By group and member. A hibernating replica keeps its view, and has no entry only until it first wakes. */
const views = new Map<string, (number | null)[]>();

/** Call it after each step, before another object runs. */
export function publishView(state: ReplicaState): void {
  const { groupId, memberId } = state.identity;
  const mayVote = canLead(state) && !isMajorityLost(state) && !state.loss.isFenced;
  const ofGroup = views.get(groupId) ?? [];
  ofGroup[memberId] = mayVote ? state.view : null;
  views.set(groupId, ofGroup);
}

export const localViewsOf = (groupId: string): readonly (number | null)[] => views.get(groupId) ?? [];
