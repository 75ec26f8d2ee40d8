// Turns refusals of the core, and time-outs, into the refusals that callers of a replica get.
import { isRefusal } from '../../core/replication/state/client-requests.ts';
import type { ReplicaRefusal } from '../interfaces/shard-replica.ts';
import type { RequestOutcome } from './run-effects.ts';

/** Converts a reply that is not the expected one. Throws if it belongs to another kind of request. */
export function refusalOf(outcome: RequestOutcome): ReplicaRefusal {
  if (outcome.type === 'timed-out') return outcome;
  if (isRefusal(outcome.reply)) return outcome.reply;
  throw new Error(`Cannot make a refusal from a reply of type "${outcome.reply.type}"`);
}

/** Refuses a whole call of which a part was executed. */
export function markPartlyDone(refusal: ReplicaRefusal, isPartlyDone: boolean): ReplicaRefusal {
  return isPartlyDone ? { ...refusal, isPartlyDone } : refusal;
}
