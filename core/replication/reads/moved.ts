// Refuses reads of data that a handover has moved, based on the state that the read would see. A replica that has not
// applied the seal serves a state from before the handover, which is no older than the read's level allows.
import { hasCeded } from '../state/ceded.ts';
import type { ClientReply } from '../state/client-requests.ts';
import { isClosed, isSealed } from '../state/gate.ts';
import { isMajorityLost } from '../state/replica-predicates.ts';
import type { Step } from '../state/step.ts';

type Refusal = Extract<ClientReply, { type: 'not-ready' }>;

/** Must be called in the same turn as the reply. Returns null if the group serves the read. O(1). */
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
