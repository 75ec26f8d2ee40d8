// The questions of a handover's driver inside the member.
import type { PrimaryReply, PrimaryRequest } from '../../core/resharding/handover/calls.ts';
import type { MemberRefusal } from '../interfaces/shard-replica.ts';
import { checkStaged } from './chunk-hash.ts';
import { refusalOf } from './refusal.ts';
import type { RunningReplica } from './run-effects.ts';

export async function handleDriverRequest(
  replica: Pick<RunningReplica, 'ask'>,
  request: PrimaryRequest,
): Promise<PrimaryReply | MemberRefusal> {
  if (request.type === 'stage') await checkStaged(request.bytes, request.hash);
  const ask = await replica.ask(request);
  if (ask.type !== 'answered') return ask;
  switch (ask.reply.type) {
    case 'feed':
    case 'chunk':
    case 'intakes':
    case 'frozen':
    case 'conclude':
    case 'staged':
      return ask.reply;
    default:
      return refusalOf(ask);
  }
}
