// Administrative calls to single shard replicas: reading their status, and erasing one's storage. They are not retried.
import type { Holder } from '../../core/sharding/key-owners.ts';
import type { ShardGroup, ShardMap } from '../../durable-objects/interfaces/directory.ts';
import type { ReplicaStatus } from '../../durable-objects/interfaces/shard-replica.ts';
import type { ShardCaller } from './shard-call.ts';

export interface ShardStatus extends Holder {
  readonly shard: number;
  readonly groupId: string;
  readonly members: readonly {
    readonly name: string;
    readonly region: string;
    /** Null if the replica did not reply. */
    readonly status: ReplicaStatus | null;
  }[];
}

const STATUS_DEADLINE_MS = 2_000;
const ERASE_DEADLINE_MS = 10_000;

export function statusOfShards(caller: ShardCaller, map: ShardMap): Promise<ShardStatus[]> {
  return Promise.all(map.groups.map((group) => statusOf(caller, group)));
}

async function statusOf(caller: ShardCaller, group: ShardGroup): Promise<ShardStatus> {
  const { members: _, ...described } = group;
  const members = await Promise.all(
    group.members.map(async ({ name, region }, index) => {
      const pending = caller.callReplica(group, index, STATUS_DEADLINE_MS, (replica, to) =>
        replica.status(to),
      );
      return { name, region, status: await pending.catch(() => null) };
    }),
  );
  return { ...described, members };
}

/** Empties the storage of one replica. Rejects if the replica does not reply. */
export function eraseReplica(caller: ShardCaller, group: ShardGroup, replica: number): Promise<void> {
  return caller.callReplica(group, replica, ERASE_DEADLINE_MS, (stub, to) => stub.forget(to));
}
