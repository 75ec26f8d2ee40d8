// A read of one pair in a call of its own, which can stream a large value.
import type { Body } from '../../core/replication/state/commands.ts';
import { bodyBytes, CHUNK_BYTES } from '../../core/replication/state/sizes.ts';
import type { KvOpened, KvReadRequest, MemberRefusal } from '../interfaces/shard-replica.ts';
import { joinBody, type ReadChunk } from './join-body.ts';
import { askKvs, describeKv } from './kv-read.ts';
import { openBody } from './read-body.ts';
import type { RunningReplica } from './run-effects.ts';

/** A stream holds one chunk at a time, so it would save nothing for smaller values. */
export const isStreamed = (body: Body): boolean => bodyBytes(body) > CHUNK_BYTES;

export async function readKv(
  replica: RunningReplica,
  readChunk: ReadChunk,
  { key, need, withBody, acceptsStream }: KvReadRequest,
): Promise<KvOpened | MemberRefusal> {
  const read = (body: Body) => {
    if (!withBody) return null;
    return acceptsStream && isStreamed(body) ? openBody(body, readChunk) : joinBody(body, readChunk);
  };
  const [found] = await askKvs(replica, [key], need, (ask) => describeKv(replica, ask, read));
  if (found === undefined) throw new Error('A read has no answer');
  return found;
}
