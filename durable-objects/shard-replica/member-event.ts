// Records what a member reports about itself. It knows the number that its shard had at its birth, and a cache group gets
// another when the number of key-value shards changes, so the Directory is asked for today's.
import type { NewEvent } from '../../core/events/event.ts';
import { within } from '../../runtime/waiting.ts';
import { directoryOf, recordEvents } from '../shared/other-objects.ts';

type Env = Parameters<typeof directoryOf>[0] & Parameters<typeof recordEvents>[0];

const MAP_WAIT_MS = 1_000;

/** Never rejects. */
export async function recordMemberEvent(
  env: Env,
  groupId: string | undefined,
  event: NewEvent,
): Promise<void> {
  const map = await within(directoryOf(env).shardMap(), MAP_WAIT_MS).catch(() => null);
  const shard = map?.groups.find((group) => group.groupId === groupId)?.shard;
  const current =
    shard === undefined ? event : ({ ...event, detail: { ...event.detail, shard } } as NewEvent);
  await recordEvents(env, [current]);
}
