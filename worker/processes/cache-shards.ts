// Lets the self-hosted supervisor see which replicas hold only responses, and empty such a shard when its disk space is
// needed (local/disk/cache-files.ts). Unlike the admin API, it wakes no replica, and cannot reset a shard that has keys.
import { within } from '../../runtime/waiting.ts';
import type { Edge } from '../isolate/edge.ts';
import { eraseReplica } from '../shards/shard-admin.ts';

const DIRECTORY_TIMEOUT_MS = 2_000;

/** On a full disk the Directory may fail, so this falls back to the isolate's own map. */
export async function listGroups(edge: Edge): Promise<Response> {
  const latest = await within(edge.directory().shardMap(), DIRECTORY_TIMEOUT_MS).catch(() => null);
  const map = latest ?? edge.snapshots.peek()?.shardMap;
  return map ? Response.json(map.groups) : new Response(null, { status: 503 });
}

/** Succeeds if the group has left the map. */
export async function emptyCacheGroup(edge: Edge, groupId: string): Promise<Response> {
  try {
    const group = (await edge.directory().shardMap()).groups.find((one) => one.groupId === groupId);
    if (group === undefined) return new Response();
    if (group.holds !== 'responses') return new Response(null, { status: 409 });
    const { type } = await edge.directory().rebirth(group.shard, groupId, 'system');
    if (type !== 'reborn') return new Response(null, { status: 503 });
    await Promise.allSettled(
      group.members.map((_, replica) => eraseReplica(edge.shards.caller, group, replica)),
    );
    return new Response();
  } catch (error) {
    return new Response(String(error), { status: 503 });
  }
}
