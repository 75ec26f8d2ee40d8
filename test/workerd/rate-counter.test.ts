// The counts of global rate limits in an object's storage.
import { evictDurableObject, runInDurableObject } from 'cloudflare:test';
import { env } from 'cloudflare:workers';
import { expect, it } from 'vitest';
import type { ShardReplicaRpc } from '../../durable-objects/interfaces/shard-replica.ts';
import { stubOf } from './stubs.ts';

const { SHARD_REPLICA } = env as unknown as Record<'SHARD_REPLICA', DurableObjectNamespace>;
const rule = { requests: 2, windowMs: 3_600_000 };
const spend = (name: string, key: string) =>
  (stubOf(SHARD_REPLICA, name) as unknown as ShardReplicaRpc).spend({ key, wanted: 1, needed: 1, rule });
const query = (name: string, sql: string) =>
  runInDurableObject(stubOf(SHARD_REPLICA, name), (_, { storage }) => storage.sql.exec(sql).toArray());

it('keeps counts across evictions, for one row per grant and none per refusal', async () => {
  await spend('evicted', 'route\ncreates the table');
  for (const granted of [1, 1, 0]) {
    await evictDurableObject(stubOf(SHARD_REPLICA, 'evicted'));
    expect(await spend('evicted', 'route\na')).toMatchObject({ granted, work: { rowsWritten: granted } });
  }
});

it('stores hashed keys, and deletes expired counts when it starts', async () => {
  await spend('swept', 'expired\nsecret');
  await query('swept', 'UPDATE rateWindows SET startedAt = startedAt - windowMs');
  await spend('swept', 'open\nsecret');
  await evictDurableObject(stubOf(SHARD_REPLICA, 'swept'));
  expect(await query('swept', 'SELECT key FROM rateWindows')).toEqual([
    { key: expect.stringMatching(/^open\n[\w+/]{24}$/) },
  ]);
});
