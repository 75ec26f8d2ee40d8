// Helpers for Redis read-modify-write commands that keep conflicting on a key: one locates the key's shard, and one
// reserves the key, so that unconditional writes cannot starve them.

import { kvEntryKey } from '../../../core/sharding/entry-key.ts';
import { type Caller, shardMapOf } from '../../api/call-object.ts';
import { groupOfKey } from '../../shards/group-of-key.ts';

export async function locateKey(
  caller: Caller,
  namespace: string,
  key: string,
): Promise<{ readonly shard: number; readonly region: string }> {
  const { shard, members } = groupOfKey(await shardMapOf(caller), kvEntryKey(namespace, key));
  return { shard, region: members[0]?.region ?? '' };
}

/** The primary delays unconditional writes of the key for a moment, or until the returned function is called. Advisory. */
export async function reserveKey(caller: Caller, namespace: string, key: string): Promise<() => void> {
  const { edge, context } = caller;
  const [map, entryKey, id] = [await shardMapOf(caller), kvEntryKey(namespace, key), edge.newRequestId()];
  await edge.shards.kv.reserve(map, { key: entryKey, id, isHeld: true });
  return () => context.waitUntil(edge.shards.kv.reserve(map, { key: entryKey, id, isHeld: false }));
}
