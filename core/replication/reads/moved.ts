// Rejects reads of data that resharding has moved to another replica group, so that the edge fetches a newer shard map.
// It decides by the state that the read would see: a replica that has not yet applied the seal (the command that closes
// the old group) serves a state from before the move, which is no older than the read's consistency level allows.
import { hasCeded } from '../state/ceded.ts';
import type { ClientReply } from '../state/client-requests.ts';
import { isClosed, isSealed } from '../state/gate.ts';
import { isMajorityLost } from '../state/replica-predicates.ts';
import type { Step } from '../state/step.ts';

type Refusal = Extract<ClientReply, { type: 'not-ready' }>;

/** Returns null if the group serves the read. Call it with no await before the reply. O(1). */
export function movedRefusal(step: Pick<Step, 'state' | 'store'>): Refusal | null {
  // Without a majority no seal can be lifted, and the entries must still be rescued.
  if (isSealed(step) && !isMajorityLost(step.state)) return { type: 'not-ready', reason: 'moved' };
  if (!isClosed(step)) return null;
  // The primary has probably opened.
  return { type: 'not-ready', reason: step.state.primary === null ? 'behind' : 'moved' };
}

/** As `movedRefusal`, for the responses of one key. */
export function cededRefusal(step: Pick<Step, 'state' | 'store'>, key: string): Refusal | null {
  return hasCeded(step, key) ? { type: 'not-ready', reason: 'moved' } : null;
}
