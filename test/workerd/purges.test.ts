// Purges by tag, prefix and namespace in the shards, and the coordinator that calls all of them.
import { abortAllDurableObjects, runDurableObjectAlarm, runInDurableObject } from 'cloudflare:test';
import { describe, expect, it } from 'vitest';
import { httpEntryKey, kvEntryKey } from '../../core/sharding/entry-key.ts';
import type { TelemetryRpc } from '../../durable-objects/interfaces/telemetry.ts';
import type { PurgeCoordinator } from '../../durable-objects/purge-coordinator.ts';
import type { UnstagedCommand } from '../../worker/shards/staging.ts';
import { clearFault, clearFaults, setFault } from '../support/faults/fault-table.ts';
import { waitUntil } from '../support/wait-until.ts';
import {
  cutOff,
  env,
  fill,
  groupOf,
  idOf,
  keyIn,
  lookUp,
  map,
  primaryOf,
  purge,
  purgeOf,
  purges,
  put,
  read,
  replicaStub,
  requestPurge,
  statusOf,
  stubOf,
  tokenOf,
  urlKeyIn,
  useShards,
  write,
} from './use-shards.ts';

useShards();

/** Counts the rows that every object writes and reads during `body`, index entries included. */
async function rowsTouchedBy(body: () => Promise<void>): Promise<{ written: number; read: number }> {
  const { sql } = await runInDurableObject(purges(), (_, { storage }) => ({ sql: storage.sql }));
  const prototype = Object.getPrototypeOf(sql);
  const { exec } = prototype;
  const cursors: { readonly rowsWritten: number; readonly rowsRead: number }[] = [];
  prototype.exec = function (this: SqlStorage, ...query: Parameters<SqlStorage['exec']>) {
    const cursor = exec.apply(this, query);
    // Heartbeats touch a row of each awake replica, however long this takes.
    if (!query[0].includes('touches')) cursors.push(cursor);
    return cursor;
  };
  try {
    await body();
  } finally {
    prototype.exec = exec;
  }
  return {
    written: cursors.reduce((sum, { rowsWritten }) => sum + rowsWritten, 0),
    read: cursors.reduce((sum, { rowsRead }) => sum + rowsRead, 0),
  };
}

describe('a purge of more than one URL', () => {
  it('a purge writes a few rows on each replica, whatever it covers, and reads none of the entries', {
    tags: 'slow',
  }, async () => {
    const ENTRIES = 100_000;
    const [shards, replicas] = [map.groups.length, groupOf(0).members.length];
    // The rows are written directly into the tables, without the log: the purge must not read them.
    const perShard = ENTRIES / shards;
    const keys = map.groups.map(({ shard }) => urlKeyIn(shard, 3, 'tagged'));
    for (const key of keys) {
      await write(key, { ...fill(key, tokenOf(await lookUp(key)), 'x'), tags: ['many'] } as UnstagedCommand);
    }
    // A purge writes everything that waits in memory. And the very first event creates the telemetry's tables, which
    // must not be counted.
    await purgeOf('none', { tags: ['nothing'] });
    for (const { shard, members: replicas } of map.groups) {
      const key = keys[shard] ?? '';
      for (const index of replicas.keys()) {
        await waitUntil(() =>
          runInDurableObject(
            replicaStub(shard, index),
            (_, { storage }) =>
              storage.sql.exec('SELECT 1 FROM rows WHERE key = ?', key).toArray().length > 0,
          ),
        );
        await runInDurableObject(replicaStub(shard, index), (_, { storage }) => {
          storage.sql.exec(
            `WITH RECURSIVE n(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n WHERE i < ?)
             INSERT INTO largeRows (id, key, variant, view, op, item, bornView, bornOp, writtenAt, expireAt, bytes, tags,
               bodyBytes, meta, body)
             SELECT 1000000 + i, 'h' || i || 'copy', '', view, op, item, bornView, bornOp, writtenAt, expireAt, bytes,
               tags, bodyBytes, meta, body FROM n, rows WHERE rows.key = ?`,
            perShard - 1,
            key,
          );
        });
      }
    }
    const applied = async () => {
      const all = map.groups.flatMap(({ shard, members: replicas }) =>
        replicas.map((_, index) => statusOf(shard, index)),
      );
      return (await Promise.all(all)).every(({ op, applied }) => op === applied);
    };
    await waitUntil(applied);
    const { written, read: rowsRead } = await rowsTouchedBy(async () => {
      expect(await purgeOf('many', { tags: ['many'] })).toMatchObject({
        type: 'done',
        shards: { acked: shards, total: shards },
      });
      await waitUntil(applied);
    });
    console.info(`A purge by tag over ${ENTRIES} entries: ${written} rows written, ${rowsRead} read`);
    expect(rowsRead).toBeLessThan(50 * shards * replicas);
    expect(written).toBeLessThanOrEqual(4 * shards * replicas + 4);
    expect(written).toBeGreaterThanOrEqual(3 * shards * replicas);
    const key = urlKeyIn(1, 3, 'tagged');
    await waitUntil(async () => (await lookUp(key)).decision.type === 'miss');
    for (const { shard, members: replicas } of map.groups) {
      for (const index of replicas.keys()) {
        await runInDurableObject(replicaStub(shard, index), (_, { storage }) => {
          storage.sql.exec('DELETE FROM largeRows WHERE id > 1000000');
        });
      }
    }
  });

  it('a purge by prefix reaches every shard, and one by namespace empties it in all of them', async () => {
    const keys = map.groups.map(({ shard }) => keyIn(shard, 0, (i) => kvEntryKey('emptied', `key-${i}`)));
    const urls = map.groups.map(({ shard }) => urlKeyIn(shard, 0, 'below/page'));
    for (const key of keys) await write(key, put(key, 'x'));
    for (const key of urls) await write(key, fill(key, tokenOf(await lookUp(key)), 'x'));
    const prefixes = ['http://www.example/below/'];
    const reply = await purgeOf('both', { prefixes, namespaces: ['emptied'] });
    expect(reply).toMatchObject({ type: 'done', shards: { acked: 4, total: 4 } });
    expect(Object.keys(reply.bookmarks).length).toBe(4);
    for (const key of keys) expect(await read(key)).toBeNull();
    // For a moment, a backup may still serve a bounded lookup from before the purge.
    for (const key of urls) await waitUntil(async () => (await lookUp(key)).decision.type === 'miss');
    for (const key of keys) {
      await write(key, put(key, 'y'));
      expect(await read(key)).toBe('y');
    }
  });

  it('a softly purged response must be revalidated, and may be served if the origin fails', async () => {
    const key = urlKeyIn(2, 4, 'soft');
    const fresh = await lookUp(key);
    const tagged = fill(key, tokenOf(fresh), 'x', [['etag', '"a"']]);
    await write(key, { ...tagged, tags: ['soft'] } as UnstagedCommand);
    await waitUntil(async () => (await lookUp(key)).decision.type === 'hit');
    const before = Date.now();
    await purgeOf('soft', { tags: ['soft'], soft: true });
    const stale = await waitUntil(async () => {
      const result = await lookUp(key);
      return result.decision.type === 'hit' ? null : result;
    });
    expect(stale).toMatchObject({ decision: { type: 'revalidate', forward: 'stale' }, bodyBytes: 1 });
    const { freshUntilAt } = JSON.parse(stale.meta ?? '{}');
    expect(freshUntilAt).toBeGreaterThanOrEqual(before);
    expect(freshUntilAt).toBeLessThanOrEqual(Date.now());
    await write(key, { ...fill(key, tokenOf(stale), 'y'), tags: ['soft'] } as UnstagedCommand);
    await waitUntil(async () => (await lookUp(key)).decision.type === 'hit');
  });
});

describe('the purge coordinator', () => {
  it('the coordinator keeps selections of any size', async () => {
    const long = Array.from({ length: 200 }, (_, i) =>
      httpEntryKey(`http://www.example/${i}/${'語'.repeat(3_000)}`),
    );
    setFault(idOf(env.DIRECTORY, 'directory'), { type: 'unreachable' });
    expect((await requestPurge('long', { keys: long })).type).toBe('pending');
    clearFault(idOf(env.DIRECTORY, 'directory'));
    expect(await purgeOf('long', { keys: long })).toMatchObject({ type: 'done' });
  });

  /** Purges logged so far by each shard. Replicas log other commands at their own time. */
  const purgesOf = () =>
    Promise.all(
      map.groups.map(async ({ shard }) => {
        const sql = `SELECT count(*) AS n FROM log WHERE instr(items, CAST('"type":"purge"' AS BLOB)) > 0`;
        return runInDurableObject(
          replicaStub(shard, await primaryOf(shard)),
          (_, { storage }) => storage.sql.exec<{ n: number }>(sql).one().n,
        );
      }),
    );

  it('each purge reaches exactly the shards that it concerns, once', async () => {
    const keys = [urlKeyIn(0, 5), urlKeyIn(0, 6), urlKeyIn(2, 5)];
    const before = await purgesOf();
    const first = await purge('twice', keys);
    expect(first).toMatchObject({
      type: 'done',
      purgeId: 'twice',
      shards: { acked: 2, total: 2 },
      missing: [],
    });
    const after = await purgesOf();
    expect(after.map((op, shard) => op - (before[shard] ?? 0))).toEqual([1, 0, 1, 0]);
    expect(first.bookmarks).toEqual({
      [groupOf(0).groupId]: { view: expect.any(Number), op: expect.any(Number) },
      [groupOf(2).groupId]: { view: expect.any(Number), op: expect.any(Number) },
    });
    expect(await purge('twice', [...keys].reverse())).toEqual(first);
    expect(await purgesOf()).toEqual(after);
  });

  it('equal calls at the same time share one purge', async () => {
    const before = await purgesOf();
    const replies = await Promise.all([1, 2, 3].map(() => purge('together', [urlKeyIn(1, 5)])));
    expect(replies.map(({ type }) => type)).toEqual(['done', 'done', 'done']);
    expect((await purgesOf())[1]).toBe((before[1] ?? 0) + 1);
  });

  it('an id that was used for another selection is refused', async () => {
    await purge('used', [urlKeyIn(0, 5)]);
    expect((await purge('used', [urlKeyIn(0, 6)])).type).toBe('mismatch');
    expect((await purge('used', [], true)).type).toBe('mismatch');
  });

  it('after a restart the coordinator continues with what it had written down', async () => {
    // All replicas: if one were left out, the others would find a new primary.
    cutOff(3, 0, 1, 2);
    const open = requestPurge('restarted', { all: true }).catch((error: unknown) => String(error));
    const ackedIn = (stub: DurableObjectStub) =>
      runInDurableObject(stub, (_, { storage }) => {
        const [row] = storage.sql
          .exec<{ targets: string }>("SELECT targets FROM purges WHERE purgeId = 'restarted'")
          .toArray();
        const targets: { bookmark: unknown }[] = JSON.parse(row?.targets ?? '[]');
        return targets.filter(({ bookmark }) => bookmark !== null).length;
      });
    await waitUntil(async () => (await ackedIn(purges())) === 3);
    await abortAllDurableObjects();
    await open;
    clearFaults();
    const before = await purgesOf();
    expect(await runDurableObjectAlarm(purges())).toBe(true);
    const report = await purge('restarted', [], true);
    expect(report).toMatchObject({ type: 'done', shards: { acked: 4, total: 4 }, missing: [] });
    const more = (await purgesOf()).map((op, shard) => op - (before[shard] ?? 0));
    expect(more.slice(0, 3)).toEqual([0, 0, 0]);
    expect(more[3]).toBeGreaterThanOrEqual(1);
  });

  it('a handover is held back while only some shards have committed a purge of entries', async () => {
    const coordinator = purges() as unknown as PurgeCoordinator;
    cutOff(3, 0, 1, 2);
    const open = purgeOf('partial', { tags: ['red'] });
    await waitUntil(() =>
      runInDurableObject(purges(), (_, { storage }) => {
        const [row] = storage.sql
          .exec<{ targets: string }>("SELECT targets FROM purges WHERE purgeId = 'partial'")
          .toArray();
        return JSON.parse(row?.targets ?? '[]').some(
          ({ bookmark }: { bookmark: unknown }) => bookmark !== null,
        );
      }),
    );
    expect(await coordinator.holdPairPurges()).toBe(false);
    clearFaults();
    await open;
    expect(await coordinator.holdPairPurges()).toBe(true);
    await coordinator.releasePairPurges();
  });

  it('a purge is remembered while the Directory is unreachable', async () => {
    setFault(idOf(env.DIRECTORY, 'directory'), { type: 'unreachable' });
    const key = urlKeyIn(0, 7);
    const early = await requestPurge('no-map', { keys: [key] });
    expect(early).toMatchObject({ type: 'pending', shards: { acked: 0, total: 0 } });
    clearFault(idOf(env.DIRECTORY, 'directory'));
    await runDurableObjectAlarm(purges());
    expect(await purge('no-map', [key])).toMatchObject({ type: 'done', shards: { acked: 1, total: 1 } });
  });

  it('every completed purge is reported as an event', async () => {
    const telemetry = stubOf(env.TELEMETRY, 'telemetry') as unknown as TelemetryRpc;
    await purge('told', [urlKeyIn(0, 8)]);
    const event = await waitUntil(async () => {
      const { events } = await telemetry.events(null, 100);
      return events.find(({ type, subject }) => type === 'purged' && subject === 'told');
    });
    expect(event.detail).toMatchObject({ by: 'test', all: false, urls: 1, tags: 0, soft: false, shards: 1 });
  });
});
