// Handles the resize driver's handover requests inside the replica.
import type { PrimaryReply, PrimaryRequest } from '../../core/resharding/handover/calls.ts';
import type { ReplicaRefusal } from '../interfaces/shard-replica.ts';
import { checkStaged } from './chunk-hash.ts';
import { refusalOf } from './refusal.ts';
import type { RunningReplica } from './run-effects.ts';

export async function handleDriverRequest(
  replica: Pick<RunningReplica, 'request'>,
  request: PrimaryRequest,
): Promise<PrimaryReply | ReplicaRefusal> {
  if (request.type === 'stage') await checkStaged(request.bytes, request.hash);
  const outcome = await replica.request(request);
  if (outcome.type !== 'replied') return outcome;
  switch (outcome.reply.type) {
    case 'feed':
    case 'chunk':
    case 'intakes':
    case 'frozen':
    case 'conclude':
    case 'staged':
      return outcome.reply;
    default:
      return refusalOf(outcome);
  }
}
