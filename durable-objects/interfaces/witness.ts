// The RPC of a witness: one of two ShardReplica objects that keep a backup of the Directory's record (configuration and
// shard map), from which the Directory recovers if its storage is lost or rolled back.
import type { WitnessOffer, WitnessReply } from '../../core/directory/witnesses.ts';

export interface WitnessRpc {
  /** Stores the offered record if it follows from the one held. Idempotent. Earlier releases lack the method. */
  witness(offer: WitnessOffer): Promise<WitnessReply>;
}
