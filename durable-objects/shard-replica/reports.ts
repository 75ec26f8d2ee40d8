// What a replica reports about itself: to the Directory that it is near capacity, and its events to Telemetry.

import type { NewEvent } from '../../core/events/event.ts';
import { isCrowded } from '../../core/replication/primary/crowding.ts';
import type { ReplicaState } from '../../core/replication/state/replica-state.ts';
import { within } from '../../runtime/waiting.ts';
import { directoryOf, recordEvents } from '../shared/other-objects.ts';

const EVERY_MS = 60_000;

/** The check follows steps that happen anyway, so an idle group costs nothing. */
export class CrowdingReport {
  readonly #tell: (groupId: string) => Promise<unknown>;
  #toldAt = Number.NEGATIVE_INFINITY;

  constructor(tell: (groupId: string) => Promise<unknown>) {
    this.#tell = tell;
  }

  /** O(1). A Directory that fails, or is of an earlier release, hears it again in a minute. */
  look(state: ReplicaState): void {
    if (!isCrowded(state) || Date.now() - this.#toldAt < EVERY_MS) return;
    this.#toldAt = Date.now();
    this.#tell(state.identity.groupId).catch(() => {});
  }
}

type Env = Parameters<typeof directoryOf>[0] & Parameters<typeof recordEvents>[0];

const MAP_WAIT_MS = 1_000;

/**
 * Never rejects. A replica knows only the number that its shard had when it registered, and a cache group gets another
 * when the number of key-value shards changes, so the current number comes from the Directory.
 */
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
