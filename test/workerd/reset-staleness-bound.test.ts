// Edges keep copies from a group that was replaced, so strict purges in its successor must wait for those too.
// @module-tag slow
import { describe, expect, it } from 'vitest';
import type { DirectoryRpc } from '../../durable-objects/interfaces/directory.ts';
import type { ShardReplicaRpc } from '../../durable-objects/interfaces/shard-replica.ts';
import { waitUntil } from '../support/wait-until.ts';
import { replace } from './stubs.ts';
import { env, groupOf, HEADER, newRequestId, stubOf, useShards } from './use-shards.ts';

useShards();

const directory = () => stubOf(env.DIRECTORY, 'directory') as unknown as DirectoryRpc;

/** How long a strict purge waits in the shard's new group, to which no edge has reported a bound. */
async function limitAfterReset(shard: number): Promise<number> {
  const reset = await directory().rebirth(shard, groupOf(shard).groupId, 'admin');
  if (reset.type !== 'reborn') throw new Error(reset.type);
  const to = { shard, member: 0, name: reset.after.members[0]?.name ?? '' };
  const primary = stubOf(env.SHARD_REPLICA, to.name) as unknown as ShardReplicaRpc;
  const requests = [
    { reqId: newRequestId(), command: { type: 'purge', selector: { type: 'all' } } } as const,
  ];
  return waitUntil(async () => {
    const reply = await primary.submit({ to, header: HEADER, requests });
    return reply.type === 'results' ? reply.limitMs : undefined;
  });
}

describe('a group after a shard reset', () => {
  it('begins with the configured staleness bound, or a larger one that was lowered a moment ago', async () => {
    expect(await limitAfterReset(0)).toBe(5_000);
    expect((await replace(directory(), { staleness: { boundMs: 30_000 } })).type).toBe('changed');
    expect(await limitAfterReset(1)).toBe(30_000);
    expect((await replace(directory(), { staleness: { boundMs: 1_000 } })).type).toBe('changed');
    expect(await limitAfterReset(2)).toBe(30_000);
  });
});
