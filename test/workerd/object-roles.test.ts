// The classes that have several roles pick one by the object's name.
import { runInDurableObject } from 'cloudflare:test';
import { env } from 'cloudflare:workers';
import { expect, it } from 'vitest';
import type { PurgeCoordinator } from '../../durable-objects/purge-coordinator.ts';
import { stubOf } from './stubs.ts';

const { SHARD_REPLICA, PURGE_COORDINATOR } = env as unknown as Record<
  'SHARD_REPLICA' | 'PURGE_COORDINATOR',
  DurableObjectNamespace
>;

const tablesOf = (stub: DurableObjectStub) =>
  runInDurableObject(stub, (_, { storage }) =>
    storage.sql
      .exec<{ name: string }>("SELECT name FROM sqlite_master WHERE type = 'table'")
      .toArray()
      .map(({ name }) => name),
  );

it("opens a replica's storage in a replica, but not in a witness", async () => {
  expect(await tablesOf(stubOf(SHARD_REPLICA, 'a replica'))).toContain('chunks');
  expect(await tablesOf(stubOf(SHARD_REPLICA, 'witness-1'))).not.toContain('chunks');
});

it.each([
  ['purge-coordinator', [true, false]],
  ['backup-driver', [false, true]],
  ['shard-driver', [false, false]],
])('serves only the calls of its own role in "%s"', async (name, served) => {
  const results = await runInDurableObject(stubOf(PURGE_COORDINATOR, name), (instance) => {
    const object = instance as unknown as PurgeCoordinator;
    return Promise.allSettled([object.waiting(1), object.backupStatus(24, 1)]).then((settled) =>
      settled.map(({ status }) => status === 'fulfilled'),
    );
  });
  expect(results).toEqual(served);
});
