// The call of a ShardReplica that serves as a witness of the Directory.
import type { WitnessOffer, WitnessReply } from '../../core/directory/witnesses.ts';

export interface WitnessRpc {
  /** Stores the offered record if it follows from the one held. Idempotent. Earlier releases lack the method. */
  witness(offer: WitnessOffer): Promise<WitnessReply>;
}
