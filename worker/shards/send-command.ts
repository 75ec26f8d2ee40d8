// Sends one write (a command) to the primary of its key's shard, after uploading the chunks of a large body. Every
// attempt has the same request id, so it takes effect once. The cache client and the key-value client both use it.
import type { SharedCallOutcome } from '../../durable-objects/interfaces/shard-replica.ts';
import type { CallFailed } from '../../runtime/retry-loop.ts';
import type { BatchableOutcome } from './batched-call.ts';
import { groupOfKey } from './group-of-key.ts';
import type { Router, RoutingAttempt } from './router.ts';
import type { FromGroup, ShardCaller, ShardFailure } from './shard-call.ts';
import { orChunksMissing, type Staged, sendStaged } from './staging.ts';

/** What the cache client and the key-value client share. */
export interface ClientDependencies {
  readonly caller: ShardCaller;
  readonly router: Router;
  now(): number;
  newRequestId(): string;
}

export type WriteOutcome = Extract<SharedCallOutcome, { type: 'result' }> & { readonly groupId: string };

/** `isStored`: the shard has the command's chunks already, unless it reports otherwise. */
export async function sendCommand(
  caller: ShardCaller,
  { map, leftMs }: RoutingAttempt,
  key: string,
  reqId: string,
  { logged: command, chunks }: Staged,
  isStored = false,
): Promise<WriteOutcome | CallFailed> {
  const group = groupOfKey(map, key);
  const op = { type: 'command', reqId, command } as const;
  const lane = command.type === 'fill' ? 'fill' : 'other';
  const outcome = await sendStaged<FromGroup<BatchableOutcome>>(
    { caller, group, chunks, leftMs, isStored },
    () => caller.callBatched(group, leftMs(), op, { lane, read: orChunksMissing }),
  );
  if (outcome.type === 'failed') return outcome;
  const { reply } = outcome;
  if (reply.type !== 'result') throw new Error(`Unexpected reply "${reply.type}" to a write`);
  return reply;
}

export function writeFailure({ maybeDone, detail }: Pick<CallFailed, 'maybeDone' | 'detail'>): ShardFailure {
  return { type: maybeDone ? 'outcome-unknown' : 'unavailable', detail };
}
