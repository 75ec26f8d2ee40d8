// Finds the replica group (the replicas of one shard) that holds a key, according to a shard map.
import { shardOfKey } from '../../core/sharding/key-owners.ts';
import type { ShardGroup, ShardMap } from '../../durable-objects/interfaces/directory.ts';

export function groupOfKey(map: ShardMap, key: string): ShardGroup {
  const shard = shardOfKey(map, key);
  const group = map.groups[shard];
  if (group?.shard === shard) return group;
  throw new Error(`Cannot find the replicas of shard ${shard}: it is not in the map`);
}
