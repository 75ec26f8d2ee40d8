// Events of replicas whose shard has been renumbered.
import { expect, it } from 'vitest';
import type { EventRecord } from '../../../core/events/event.ts';
import type { ShardMap } from '../../../durable-objects/interfaces/directory.ts';
import { withCurrentShardNumbers } from '../../../durable-objects/telemetry/shard-numbers.ts';

const MAP: ShardMap = { epoch: 9, slots: [], groups: [{ shard: 4, groupId: 'g', members: [] }] };
const EVENTS: EventRecord[] = [
  { at: 0, type: 'majority-lost', subject: 'g', detail: { shard: 1, member: 0 } },
  { at: 0, type: 'member-lost', subject: 'shard-1/member-0/weur/g', detail: { shard: 1, member: 0 } },
  { at: 0, type: 'member-failed', subject: 'shard-1/member-0', detail: { shard: 1, member: 0, group: 'g' } },
  { at: 0, type: 'majority-lost', subject: 'gone', detail: { shard: 1, member: 0 } },
];

const shardsBy = async (map: Promise<ShardMap>) =>
  (await withCurrentShardNumbers(EVENTS, map)).map(({ detail }) => detail.shard);

it('name the shard as the map does', async () => {
  expect(await shardsBy(Promise.resolve(MAP))).toEqual([4, 4, 4, 1]);
});

it('are kept if the Directory fails', async () => {
  expect(await shardsBy(Promise.reject(new Error('down')))).toEqual([1, 1, 1, 1]);
});
