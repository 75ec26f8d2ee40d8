// The tables of rows: the space that they take, the rows that queries read, and the migration of earlier releases' table.

import { evictDurableObject, runDurableObjectAlarm, runInDurableObject } from 'cloudflare:test';
import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { rowBytes } from '../../core/replication/state/sizes.ts';
import type { Write } from '../../core/replication/state/store.ts';
import { httpEntryKey, kvEntryKey } from '../../core/sharding/entry-key.ts';
import { RegistrationRecord } from '../../durable-objects/shard-replica/replication/registration.ts';
import { countedSql, WorkCount } from '../../durable-objects/shard-replica/reporting/work-count.ts';
import { hasTable } from '../../durable-objects/storage/has-column.ts';
import { hasOldRows } from '../../durable-objects/storage/row-layout.ts';
import {
  MigratingStorage,
  moveOldRows,
  RESUME_MS,
  STEP_BYTES_MAX,
  STEP_ROWS_MAX,
} from '../../durable-objects/storage/row-migration.ts';
import { createTables } from '../../durable-objects/storage/schema.ts';
import { SqliteStore } from '../../durable-objects/storage/sqlite-store.ts';
import { MemoryStore } from '../../tools/simulate/engine/memory-store.ts';
import { waitUntil } from '../support/wait-until.ts';
import { layOutAs, OLD_INDEXES, RELEASES, type Release } from './old-row-tables.ts';
import { allOf, everythingOf, IDENTITY, inFreshStorage, writer } from './sqlite-stores.ts';
import { env, pattern, stubOf } from './use-shards.ts';

function putOf(
  key: string,
  bodyBytes: number,
  expireAt: number | null = null,
  meta = '{"type":"text/plain"}',
) {
  const value = { meta, body: { type: 'inline' as const, bytes: pattern(bodyBytes).slice() } };
  const address = { key, variant: '' };
  const stamp = { view: 1, op: 100_000 };
  const head = { viewstamp: stamp, item: 3, born: stamp, writtenAt: 1_800_000_000_000, expireAt, tags: [] };
  return { type: 'putRow' as const, row: { ...address, ...head, bytes: rowBytes(address, value), value } };
}

/** In no order of keys. */
const entries = (count: number, bytesOf: (n: number) => number, expireAt: number | null = null): Write[] =>
  Array.from({ length: count }, (_, n) =>
    putOf(kvEntryKey('n', `key-${(n * 7_919) % count}`), bytesOf(n), expireAt),
  );

const countIn = (sql: SqlStorage, table: string): number =>
  sql.exec<{ n: number }>(`SELECT count(*) AS n FROM ${table}`).one().n;

function newStore(sql: SqlStorage, writes: readonly Write[], identity = IDENTITY): SqliteStore {
  const store = new SqliteStore(sql);
  store.write([{ type: 'identity', identity }, ...writes]);
  return store;
}

/** The store as today's code opens it after that release has left it. */
function upgraded(release: Release, sql: SqlStorage): SqliteStore {
  layOutAs(release, sql);
  createTables(sql);
  return new SqliteStore(sql);
}

describe('the tables of rows', () => {
  it('take at most 1.5 times the size of values of 1.2 KB', () =>
    inFreshStorage((sql) => {
      newStore(
        sql,
        entries(3_000, () => 1_200),
      );
      expect(sql.databaseSize / (3_000 * 1_200)).toBeLessThan(1.5);
    }));

  it('keep rows out of the tree of keys by their size in bytes, whichever column has them', () =>
    inFreshStorage((sql) => {
      const writes = [
        putOf(kvEntryKey('n', 'small'), 400),
        putOf(kvEntryKey('n', 'body'), 600),
        putOf(kvEntryKey('n', 'meta'), 0, null, '語'.repeat(200)),
        putOf(kvEntryKey('n', 'k'.repeat(600)), 0),
      ];
      newStore(sql, writes);
      const small = () => sql.exec('SELECT key FROM smallRows').toArray();
      expect(small()).toEqual([{ key: kvEntryKey('n', 'small') }]);
      upgraded('fda9bbf', sql);
      moveOldRows(sql);
      expect([small(), countIn(sql, 'largeRows')]).toEqual([[{ key: kvEntryKey('n', 'small') }], 3]);
    }));

  it('free their pages for other rows, since the runtime lets no file shrink', () =>
    inFreshStorage((sql) => {
      newStore(
        sql,
        entries(1_000, () => 1_200),
      );
      const full = sql.databaseSize;
      sql.exec('DELETE FROM largeRows');
      expect(sql.databaseSize).toBeLessThan(full / 5);
      for (const statement of ['VACUUM', 'PRAGMA auto_vacuum = FULL', 'PRAGMA incremental_vacuum']) {
        expect(() => sql.exec(statement), statement).toThrow(/SQLITE_(AUTH|ERROR)/);
      }
    }));

  it('bill one row for a write, and one more for a large row that is new', () =>
    inFreshStorage((sql) => {
      const work = new WorkCount();
      const store = new SqliteStore(countedSql(sql, work));
      const billed = (name: string, bytes: number) => {
        store.write([putOf(kvEntryKey('n', name), bytes)]);
        return work.take().rowsWritten;
      };
      expect([billed('a', 100), billed('a', 101), billed('b', 5_000), billed('b', 5_001)]).toEqual([
        1, 1, 2, 1,
      ]);
    }));

  it('take one statement for a write, unless the row may be in the other table', () =>
    inFreshStorage((sql) => {
      const verbs: string[] = [];
      const exec = (query: string, ...bindings: unknown[]) => {
        verbs.push(query.slice(0, 6));
        return sql.exec(query, ...bindings);
      };
      const store = new SqliteStore({ exec } as SqlStorage);
      const key = httpEntryKey('http://a/');
      const verbsOf = (...writes: Write[]) => {
        verbs.length = 0;
        store.write(writes);
        expect(countIn(sql, 'rows')).toBe(1);
        return verbs.join(' ');
      };
      // As the core does before it writes.
      store.rowHeads(key);
      expect([5_000, 5_001, 10, 11].map((bytes) => verbsOf(putOf(key, bytes)))).toEqual([
        'INSERT',
        'INSERT',
        'DELETE INSERT',
        'INSERT',
      ]);
      const removal: Write = { type: 'deleteRow', address: { key, variant: '' } };
      expect(verbsOf(removal, putOf(key, 5_000))).toMatch(/DELETE INSERT$/);
    }));

  it.each([null, ...RELEASES])('are searched by index, never scanned; while migrating from %s', (release) =>
    inFreshStorage((sql) => {
      const sizeOf = (n: number) => (n % 2) * 600;
      const responses = Array.from({ length: 600 }, (_, n) =>
        putOf(httpEntryKey(`http://a/${n}`), sizeOf(n), 5),
      );
      newStore(sql, [...responses, ...entries(1_500, sizeOf, 9_000)]);
      if (release !== null) {
        upgraded(release, sql);
        moveOldRows(sql);
        moveOldRows(sql);
      }
      const cursors: { readonly rowsRead: number }[] = [];
      const exec = (query: string, ...bindings: unknown[]) => {
        const cursor = sql.exec(query, ...bindings);
        cursors.push(cursor);
        return cursor;
      };
      const store = new SqliteStore({ exec } as SqlStorage);
      const key = kvEntryKey('n', 'key-700');
      const reads = {
        rows: () => store.rows(key),
        rowHeads: () => store.rowHeads(key),
        expired: () => store.expired(10_000, 5),
        nextExpiry: () => store.nextExpiry(0),
        evictablePairs: () => store.evictableEntries(['n'], 5),
        expiredResponses: () => store.expiredResponses(10, 5, 5),
        rowsAfter: () => store.rowsAfter(JSON.stringify([key, '']), 5),
        pairsAfter: () => store.entriesAfter('n', 'key', 'key-3', 5),
        pairsByKey: () =>
          store.entriesByKey({ namespace: 'n', prefix: '', after: key, limit: 5, eagerBytes: 9 }),
        tally: () =>
          store.tallyByKey({ namespace: 'n', prefix: '', after: key, limit: 5, eagerBytes: 0 }, 0, []),
        snapshotPart: () => store.snapshotPart(null, 1),
        sweepChunks: () => store.write([{ type: 'sweepChunks', stagedBefore: 5 }]),
      };
      store.write([{ type: 'chunk', hash: 'unused', bytes: pattern(9), stagedAt: 1 }]);
      for (const [name, read] of Object.entries(reads)) {
        cursors.length = 0;
        read();
        const rowsRead = cursors.reduce((sum, cursor) => sum + cursor.rowsRead, 0);
        expect(rowsRead, name).toBeGreaterThan(0);
        expect(rowsRead, name).toBeLessThan(100);
      }
    }),
  );
});

describe.each(RELEASES)('the rows of release %s', (release) => {
  it('read as in a store in memory at every step of the migration, with writes and restarts between', async () => {
    await fc.assert(
      fc.asyncProperty(fc.iterator(fc.nat(1_000_000), { minLength: Infinity }), (stream) =>
        inFreshStorage((sql) => {
          const nextWrites = writer((below) => (stream.next().value as number) % below);
          // Each of these ends a step, and they lie between the keys of the random writes.
          const dividers = [httpEntryKey('http://a/~'), kvEntryKey('m', 'x'), kvEntryKey('n', 'xx')];
          const first = [
            ...dividers.map((key) => ({
              type: 'putRow' as const,
              row: { ...putOf(key, 9).row, bytes: STEP_BYTES_MAX },
            })),
            ...Array.from({ length: 25 }, nextWrites).flat(),
          ];
          const memory = new MemoryStore(IDENTITY);
          memory.write(first);
          newStore(sql, first);
          let store = upgraded(release, sql);
          let steps = 0;
          for (let isMore = true; isMore; steps++) {
            isMore = moveOldRows(sql);
            const writes = Array.from({ length: 3 }, nextWrites).flat();
            memory.write(writes);
            store.write(writes);
            if (steps === 1) store = new SqliteStore(sql);
            expect(everythingOf(store, 0)).toEqual(everythingOf(memory, 0));
          }
          expect(steps).toBeGreaterThanOrEqual(3);
        }),
      ),
      { numRuns: 3, seed: 3 },
    );
  });

  it('move in bounded steps, each of which may fail, and end as small as new ones', () =>
    runInDurableObject(stubOf(env.SHARD_REPLICA, `steps-${release}`), (_, { storage }) => {
      const { sql } = storage;
      newStore(sql, [...entries(3_000, () => 1_200), putOf(kvEntryKey('n', 'nul\0 and half \ud83d'), 9)]);
      const everything = () =>
        sql.exec('SELECT hex(key), hex(body), meta, op FROM rows ORDER BY 1').toArray();
      const before = JSON.stringify(everything());
      upgraded(release, sql);
      for (let left = 3_001; left > 0; left -= STEP_ROWS_MAX) {
        const failing = () => {
          moveOldRows(sql);
          throw new Error('The disk is full');
        };
        expect(() => storage.transactionSync(failing)).toThrow('The disk is full');
        createTables(sql);
        expect([countIn(sql, 'oldRows'), countIn(sql, 'rows')]).toEqual([left, 3_001]);
        moveOldRows(sql);
      }
      createTables(sql);
      expect([hasTable(sql, 'oldRows'), JSON.stringify(everything()) === before]).toEqual([false, true]);
      expect(sql.databaseSize / (3_000 * 1_200)).toBeLessThan(1.5);
    }));

  it('make the same snapshot however far they have moved, and are replaced by one', async () => {
    const halfWay = (sql: SqlStorage, writes: readonly Write[]) => {
      const before = allOf(newStore(sql, writes));
      const store = upgraded(release, sql);
      expect([moveOldRows(sql), JSON.stringify(allOf(store)) === JSON.stringify(before)]).toEqual([
        true,
        true,
      ]);
      return { store, before };
    };
    const writes = await inFreshStorage(
      (sql) =>
        halfWay(
          sql,
          entries(600, (n) => (n % 3) * 300),
        ).before,
    );
    await inFreshStorage((sql) => {
      const { store } = halfWay(
        sql,
        entries(900, (n) => (n % 2) * 600),
      );
      store.write([{ type: 'replaceRange', after: null, to: null, writes }]);
      expect([hasOldRows(sql), JSON.stringify(allOf(store)) === JSON.stringify(writes)]).toEqual([
        false,
        true,
      ]);
    });
  });

  it('are refused by that release once they have been opened', () =>
    inFreshStorage((sql) => {
      layOutAs(release, sql);
      sql.exec(OLD_INDEXES);
      createTables(sql);
      expect(() => sql.exec(OLD_INDEXES)).toThrow('views may not be indexed');
    }));

  it('all move without a request, and then the replica sleeps', async () => {
    const name = `quiet-${release}`;
    const stub = stubOf(env.SHARD_REPLICA, name);
    await runInDurableObject(stub, async (_, { storage }) => {
      const bootstrap = new RegistrationRecord(storage.sql);
      bootstrap.nonce();
      bootstrap.saveMembers([{ name, region: 'weur' }]);
      newStore(
        storage.sql,
        entries(3 * STEP_ROWS_MAX, (n) => (n % 2) * 600),
        { ...IDENTITY, memberId: 0, memberCount: 1 },
      );
      layOutAs(release, storage.sql);
      await storage.setAlarm(Date.now() + RESUME_MS);
    });
    await evictDurableObject(stub);
    await runDurableObjectAlarm(stub);
    await waitUntil(() => runInDurableObject(stub, (_, { storage }) => !hasOldRows(storage.sql)));
    await runDurableObjectAlarm(stub);
    const left = await runInDurableObject(stub, async (_, { storage }) => ({
      rows: countIn(storage.sql, 'rows'),
      alarm: await storage.getAlarm(),
    }));
    expect(left).toEqual({ rows: 3 * STEP_ROWS_MAX, alarm: null });
  });
});

it('a migration keeps an alarm, whatever the replica wants, until its last step', () =>
  inFreshStorage(async (sql) => {
    newStore(
      sql,
      entries(5, () => 1),
    );
    upgraded('fda9bbf', sql);
    const alarms: (number | null)[] = [];
    const storage = new MigratingStorage(
      {
        transactionSync: (body) => body(),
        setAlarm: async (atMs) => void alarms.push(atMs),
        deleteAlarm: async () => void alarms.push(null),
      },
      sql,
    );
    const far = Date.now() + 1e9;
    const asReplica = () => Promise.all([storage.setAlarm(5), storage.setAlarm(far), storage.deleteAlarm()]);
    storage.resume();
    await asReplica();
    expect(
      alarms.splice(0).map((atMs) => (atMs === 5 ? 5 : (atMs ?? far) <= Date.now() + RESUME_MS)),
    ).toEqual([true, 5, true, true]);
    await waitUntil(() => !hasOldRows(sql));
    storage.resume();
    await asReplica();
    expect(alarms).toEqual([5, far, null]);
  }));
