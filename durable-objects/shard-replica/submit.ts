// Submits the commands of one call inside the replica. They succeed together, or the call is refused as a whole. What a
// refused call has done is remembered by request id, so repeating the call completes it.

import type { BatchPosition } from '../../core/replication/state/client-requests.ts';
import type { CommandResult } from '../../core/replication/state/commands.ts';
import { isNewer, type Viewstamp } from '../../core/replication/state/viewstamp.ts';
import { mayHaveRun } from '../../core/sharding/group-call.ts';
import type { MemberRefusal, SubmitReply, SubmitRequest } from '../interfaces/shard-replica.ts';
import { afterPart, refusalOf } from './refusal.ts';
import type { Ask, RunningReplica } from './run-effects.ts';

export type Results = Omit<Extract<SubmitReply, { type: 'results' }>, 'header' | 'groupId' | 'view'> & {
  /** Of each result: whether it is that of an earlier call. */
  readonly repeats: readonly boolean[];
};

const NOTHING_SEEN: Viewstamp = { view: 0, op: 0 };

export async function submitAll(
  replica: Pick<RunningReplica, 'askAll'>,
  requests: readonly (SubmitRequest['requests'][number] & { readonly place?: BatchPosition | undefined })[],
): Promise<Results | MemberRefusal> {
  const asks = await replica.askAll(
    requests.map(({ reqId, place, command }) => ({ type: 'command', reqId, place, command })),
  );
  const results: CommandResult[] = [];
  const repeats: boolean[] = [];
  let bookmark = NOTHING_SEEN;
  let limitMs = 0;
  for (const ask of asks) {
    if (ask.type !== 'answered' || ask.reply.type !== 'result') {
      return afterPart(refusalOf(ask), asks.some(mayBeDone));
    }
    results.push(ask.reply.result);
    repeats.push(ask.reply.isRepeat === true);
    limitMs = Math.max(limitMs, ask.reply.limitMs);
    if (isNewer(ask.reply.bookmark, bookmark)) bookmark = ask.reply.bookmark;
  }
  return { type: 'results', results, repeats, bookmark, limitMs };
}

function mayBeDone(ask: Ask): boolean {
  const isDone = ask.type === 'answered' && ask.reply.type === 'result';
  return isDone || mayHaveRun(refusalOf(ask));
}
