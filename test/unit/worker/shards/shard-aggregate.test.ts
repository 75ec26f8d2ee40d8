// Aggregates over several shards, which are scanned call by call. The result is complete, or there is none.
import { describe, expect, it } from 'vitest';
import { seededRandom } from '../../../../core/random.ts';
import { LINEARIZABLE } from '../../../../core/replication/client/read-level.ts';
import { EntryFold } from '../../../../core/sharding/fold-entries.ts';
import { targetSlotMap } from '../../../../core/sharding/slot-map.ts';
import type { ShardGroup, ShardMap } from '../../../../durable-objects/interfaces/directory.ts';
import { Router } from '../../../../worker/shards/router.ts';
import { kvTotals } from '../../../../worker/shards/shard-aggregate.ts';
import type { CallOutcome, ShardCaller } from '../../../../worker/shards/shard-call.ts';

const FOLD = { groupBy: null, after: null, limit: 9, integers: true, reducers: [] };
const SHARDS = 3;
const ENTRIES = 5;

const map: ShardMap = {
  epoch: 1,
  slots: targetSlotMap(SHARDS),
  groups: Array.from({ length: SHARDS }, (_, shard) => ({ shard, groupId: `g${shard}`, members: [] })),
};

/** Each shard has five entries with the value 1, and returns two per call. */
function shards(responds: (group: ShardGroup, after: string | null) => boolean): Pick<ShardCaller, 'call'> {
  return {
    async call(group, _, attempt): Promise<CallOutcome<never>> {
      let after: string | null = null;
      await attempt(
        { kvFold: async (options: { after: string | null }) => (after = options.after) } as never,
        {} as never,
        {} as never,
      );
      if (!responds(group, after))
        return { type: 'failed', maybeDone: false, detail: `shard ${group.shard}: lost` };
      const from = after === null ? 0 : Number(after);
      const upTo = Math.min(ENTRIES, from + 2);
      const totals = new EntryFold(FOLD, []);
      for (let n = from; n < upTo; n++) totals.add({ key: `${n}`, value: '1', bytes: 1, integer: 1 });
      const reply = {
        type: 'folded',
        folded: totals.result(),
        upTo: upTo === ENTRIES ? null : `${upTo}`,
        groupId: group.groupId,
        bookmark: { view: 0, op: from },
      };
      return { type: 'replied', maybeDone: false, reply: reply as never };
    },
  };
}

const runAggregate = (caller: Pick<ShardCaller, 'call'>) =>
  kvTotals(
    { caller, router: new Router({ now: () => 0, random: seededRandom(1) }) },
    map,
    { namespace: 'ns', prefix: '', fold: FOLD },
    LINEARIZABLE,
  );

describe('totals of several shards', () => {
  it('are those of all entries, however many calls a shard takes', async () => {
    const found = await runAggregate(shards(() => true));
    expect(found).toMatchObject({ type: 'totals', folded: { groups: [{ count: 15, sum: 15n }] } });
  });

  it.each([null, '2', '4'])('are none if one shard does not reply after %s', async (lost) => {
    const found = await runAggregate(shards((group, after) => group.shard !== 1 || after !== lost));
    expect(found).toEqual({ type: 'unavailable', detail: 'shard 1: lost' });
  });
});
