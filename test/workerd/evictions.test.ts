// A full shard of three replicas evicts keys, and the Telemetry object learns of each once.
import { expect, it } from 'vitest';
import { DEFAULT_LIMITS } from '../../core/replication/state/limits.ts';
import { kvEntryKey } from '../../core/sharding/entry-key.ts';
import type { TelemetryRpc } from '../../durable-objects/interfaces/telemetry.ts';
import { waitUntil } from '../support/wait-until.ts';
import { env, keyIn, put, read, stubOf, useShards, write } from './use-shards.ts';

useShards();

it('counts evicted keys once, by shard and namespace', async ({ onTestFinished }) => {
  const { kvBytesMax } = DEFAULT_LIMITS;
  Object.assign(DEFAULT_LIMITS, { kvBytesMax: 10_000 });
  onTestFinished(() => void Object.assign(DEFAULT_LIMITS, { kvBytesMax }));
  const keysOf = (namespace: string, count: number) =>
    Array.from({ length: count }, (_, n) => keyIn(1, n, (i) => kvEntryKey(namespace, `key-${i}`)));
  const [sessions, pages] = [keysOf('sessions', 3), keysOf('pages', 12)];
  for (const key of sessions) await write(key, put(key, 'x'.repeat(2_000), { ttlMs: 1e6 }));
  for (const key of pages) await write(key, put(key, 'x'.repeat(2_000), { ttlMs: 1e9 }));
  const left = async () => (await Promise.all([...sessions, ...pages].map(read))).filter(Boolean).length;
  await waitUntil(async () => (await left()) <= 4);
  const telemetry = stubOf(env.TELEMETRY, 'telemetry') as unknown as TelemetryRpc;
  const { evictions } = await waitUntil(async () => {
    const incidents = await telemetry.incidents();
    return (incidents.totals['keys-evicted'] ?? 0) >= 15 - (await left()) ? incidents : null;
  });
  expect(evictions).toEqual([
    [1, 'sessions', 3],
    [1, 'pages', 12 - (await left())],
  ]);
});
