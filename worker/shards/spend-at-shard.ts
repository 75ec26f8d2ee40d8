// Asks a shard for requests of a rate limit that all edges share. Any member would do that all edges agree on: the
// first of the group in which the key lies.
import { NO_RUNTIME_RETRIES } from '../../core/overload/backoff.ts';
import { httpEntryKey } from '../../core/sharding/entry-key.ts';
import { shardOfKey } from '../../core/sharding/key-owners.ts';
import type { ShardMap } from '../../durable-objects/interfaces/directory.ts';
import type {
  ShardReplicaRpc,
  SpendAnswer,
  SpendRequest,
} from '../../durable-objects/interfaces/shard-replica.ts';

export const shardOfRateKey = (map: ShardMap, key: string): number => shardOfKey(map, httpEntryKey(key));

/** Rejects if the object cannot be reached. */
export async function spendAtShard(
  namespace: DurableObjectNamespace,
  map: ShardMap,
  request: SpendRequest,
): Promise<SpendAnswer> {
  const [member] = map.groups[shardOfRateKey(map, request.key)]?.members ?? [];
  if (member === undefined)
    throw new Error('Cannot count the requests of all edges: the map has no member for them');
  const options = { locationHint: member.region as DurableObjectLocationHint, ...NO_RUNTIME_RETRIES };
  const stub = namespace.get(namespace.idFromName(member.name), options) as unknown as ShardReplicaRpc;
  return stub.spend(request);
}
