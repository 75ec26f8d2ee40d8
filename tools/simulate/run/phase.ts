// The phase of the protocol in which a fault meets a replica: the columns of the coverage table.
import { isAdmitted } from '../../../core/replication/state/incarnations.ts';
import { isNormal } from '../../../core/replication/state/replica-predicates.ts';
import type { Cluster } from '../engine/cluster.ts';
import type { SimulatedReplica } from '../engine/replica.ts';

export const PHASES = [
  'at-rest',
  'quiet',
  'in-flight',
  'catching-up',
  'recovering',
  'view-change',
  'lost',
  'away',
] as const;
export type Phase = (typeof PHASES)[number];

/** `committed`: how many ops the group has committed. O(replicas). */
export function phaseOf(cluster: Cluster, replica: SimulatedReplica, committed: number): Phase {
  const state = replica.instance?.state;
  if (state === undefined) return 'away';
  if (!isAdmitted(state)) return 'lost';
  const { primary, log, head } = state;
  if (state.joining !== null || state.failureDetector.exitSentAt !== null) return 'view-change';
  if (state.isQuiesced) return 'at-rest';
  if (primary !== null && !isNormal(state)) return 'recovering';
  const isBehind = log.last.op + cluster.replicas.length < committed;
  if (isBehind || primary?.peers.some((peer) => peer.mode !== 'stream' && peer.verified < head.commit)) {
    return 'catching-up';
  }
  return log.last.op > head.commit || (primary?.pendingCount ?? 0) > 0 ? 'in-flight' : 'quiet';
}
