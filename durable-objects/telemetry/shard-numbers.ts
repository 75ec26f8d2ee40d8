// Corrects the shard numbers in events. A replica knows the number that its shard had when it registered, but cache
// shards are renumbered when the counts change. An operator who acts on an event must find the same shard under that
// number, so it is looked up by the group's id.
import type { EventRecord } from '../../core/events/event.ts';
import { within } from '../../runtime/waiting.ts';
import type { ShardMap } from '../interfaces/directory.ts';

const REPLICA_EVENTS: ReadonlySet<string> = new Set([
  'state-differs',
  'member-readmitted',
  'member-rolled-back',
  'member-lost',
  'member-failed',
  'majority-lost',
]);

const MAP_WAIT_MS = 500;

export function isReplicaEvent({ type }: EventRecord): boolean {
  return REPLICA_EVENTS.has(type);
}

/** Without a map the events stay as they are. */
export async function withCurrentShardNumbers(
  events: readonly EventRecord[],
  mapRequest: Promise<ShardMap>,
): Promise<readonly EventRecord[]> {
  const map = await within(mapRequest, MAP_WAIT_MS).catch(() => null);
  return events.map((event) => {
    const named = `${event.detail.group ?? event.subject}`;
    const group = map?.groups.find(({ groupId }) => named === groupId || named.endsWith(`/${groupId}`));
    return isReplicaEvent(event) && group
      ? { ...event, detail: { ...event.detail, shard: group.shard } }
      : event;
  });
}
