// Stores of replicas in fresh storages, with random writes, and all that can be read from one.

import { runInDurableObject } from 'cloudflare:test';
import { anyCaseMark } from '../../core/cache/purging/purge-marks.ts';
import type { Value } from '../../core/replication/state/commands.ts';
import type { LogEntry } from '../../core/replication/state/log-entry.ts';
import { initialMaintenance } from '../../core/replication/state/maintenance-record.ts';
import { rowBytes } from '../../core/replication/state/sizes.ts';
import type { EntryWalk, Identity, ReplicaStore, Row, Write } from '../../core/replication/state/store.ts';
import { httpEntryKey, kvEntryKey } from '../../core/sharding/entry-key.ts';
import { createTables } from '../../durable-objects/storage/schema.ts';
import type { SqliteStore } from '../../durable-objects/storage/sqlite-store.ts';
import { layOutAs, type Release } from './old-row-tables.ts';
import { env, pattern, stubOf, text, UTF8 } from './use-shards.ts';

export const IDENTITY: Identity = {
  groupId: 'g',
  shard: 0,
  memberId: 1,
  memberCount: 3,
  incarnation: 1,
  epoch: 1,
};

// These sort by UTF-8 bytes in another order than by code units.
const VARIANTS = ['', 'a', '\u{1f600}', '\uffee'];

const KEYS = [
  httpEntryKey('http://a/'),
  httpEntryKey('http://b/'),
  kvEntryKey('n', 'x'),
  kvEntryKey('n', 'ü'),
  kvEntryKey('n', 'x:1'),
  kvEntryKey('n', 'xxxxxxxxxxxx'),
  kvEntryKey('n', '\u{1f600}'),
  kvEntryKey('n', '\uffeex'),
  kvEntryKey('nn', 'x'),
];

const EVICTING = ['n'];

const SCOPES = ['all:', 'tag:a', 'tag:"', 'prefix:http://a/', 'url:http://a/', 'namespace:n'];

const HASHES = ['aa', 'bb', 'cc'];

export const RECORD_KINDS = ['seal', 'sealed'];

const SIZES = [0, 1, 1_000, 40_000];

/** Turns free choices into writes that a core could request. */
export function writer(choose: (below: number) => number) {
  let op = 0;
  let before = 0;
  let t = 1_000;
  const pick = <T>(options: readonly T[]): T => options[choose(options.length)] as T;
  const stamp = () => ({ view: 0, op: choose(op + 1) });
  const value = (): Value => {
    const body =
      choose(4) === 0
        ? { type: 'chunks' as const, hashes: [pick(HASHES), pick(HASHES)], bytes: 600_000 }
        : { type: 'inline' as const, bytes: pattern(pick(SIZES)).slice() };
    return { meta: `{"n":"${choose(10)} \u{1f600}"}`, body };
  };
  const entry = (): LogEntry => {
    const items = Array.from({ length: choose(4) }, (_, i) => ({
      reqId: `r${op}.${i}`,
      digest: 'd',
      command: {
        type: 'put' as const,
        key: pick(KEYS),
        value: value(),
        condition: null,
        ttlMs: null,
        tags: ['t'],
      },
    }));
    t += 1 + choose(5);
    return { op: ++op, view: 0, t, items };
  };
  const row = (): Row => {
    const key = pick(KEYS);
    const variant = key.startsWith('k') ? '' : pick(VARIANTS);
    const content = value();
    return {
      key,
      variant,
      viewstamp: stamp(),
      item: choose(3),
      born: stamp(),
      writtenAt: ++t,
      expireAt: choose(2) === 0 ? null : choose(5_000),
      tags: choose(2) === 0 ? [] : ['x', key.startsWith('k') ? 'y"z' : anyCaseMark('Y"z')],
      bytes: rowBytes({ key, variant }, content),
      value: content,
      ...(key.startsWith('k') && choose(4) === 0 && { isHeld: true }),
    };
  };
  const kinds: (() => Write)[] = [
    () => ({ type: 'append', entries: Array.from({ length: 1 + choose(3) }, entry) }),
    () => {
      const fromOp = before + 1 + choose(op - before + 1);
      op = Math.min(op, fromOp - 1);
      return { type: 'truncateSuffix', fromOp };
    },
    () => {
      if (op === before) return { type: 'touch' };
      before += 1 + choose(op - before);
      return { type: 'truncatePrefix', before: { view: 0, op: before } };
    },
    () => ({
      type: 'applied',
      commit: choose(99),
      applied: choose(99),
      appliedT: choose(9_999),
      fillFloor: stamp(),
      fillMark: stamp(),
      fillMarkT: choose(99),
      httpBytes: choose(99),
      kvBytes: choose(99),
      kvKeptBytes: choose(99),
      entries: choose(99),
      stateHash: 4_294_967_295 - choose(9),
      boundMs: choose(99),
      boundSince: choose(99),
      boundMaxMs: choose(99),
      changedT: choose(9_999),
      clockT: choose(9_999),
      timedFrom: choose(3),
      incarnations: choose(2) === 0 ? [] : [1, 1 + choose(3), 2],
    }),
    () => ({ type: 'forsaken', incarnation: 1 + choose(3) }),
    () => ({ type: 'ahead', aheadMs: choose(9_999) - 5_000 }),
    () => ({ type: 'putRow', row: row() }),
    () => ({ type: 'putRow', row: row() }),
    () => ({ type: 'deleteRow', address: { key: pick(KEYS), variant: pick(VARIANTS) } }),
    () => ({ type: 'tombstone', tombstone: { key: pick(KEYS), stamp: stamp(), t: choose(99) } }),
    () => ({ type: 'forgetTombstones', upTo: stamp() }),
    () => {
      const purge = () => ({ ...stamp(), item: choose(3), t: choose(99) });
      const hard = choose(2) === 0 ? null : purge();
      const soft = hard === null || choose(2) === 0 ? purge() : null;
      return { type: 'invalidation', row: { scope: pick(SCOPES), hard, soft, reqIds: ['r'] } };
    },
    () => ({
      type: 'forgetInvalidations',
      upTo: stamp(),
      beforeT: 600_000 + choose(2) * 86_000_000 + choose(99),
    }),
    () => ({ type: 'floor', floor: stamp() }),
    () => ({ type: 'view', view: choose(9) }),
    () => {
      const content = choose(3) === 0 ? null : { n: choose(9) };
      return { type: 'record', record: { kind: pick(RECORD_KINDS), id: pick(['', 'a b']), content } };
    },
    () => {
      const dedupe = {
        reqId: `r${choose(6)}.0`,
        digest: 'd',
        op: ++op,
        t: ++t,
        result: { type: 'purged' as const },
        ...(choose(2) === 0 && { slot: choose(1_024) }),
      };
      op -= 1;
      return { type: 'dedupe', row: dedupe };
    },
    () => ({
      type: 'forgetDedupe',
      beforeT: t - choose(20),
      beforeOp: op + 2 - choose(4),
      // Beyond the last op, since rows that are stored together go together.
      limit: 100_000,
    }),
    () => {
      const hash = pick(HASHES);
      return { type: 'chunk', hash, bytes: UTF8.encode(`content of ${hash}`), stagedAt: ++t };
    },
    () => ({ type: 'sweepChunks', stagedBefore: t - choose(20) }),
    () => ({ type: 'sweepChunks', stagedBefore: t + 1, spared: [pick(HASHES)] }),
    () => ({ type: 'upkeep', upkeep: initialMaintenance(choose(2) === 0 ? null : t) }),
    () => ({ type: 'touch' }),
  ];
  const ofRows: (() => Write)[] = [
    () => ({ type: 'putRow', row: row() }),
    () => ({ type: 'deleteRow', address: { key: pick(KEYS), variant: pick(VARIANTS) } }),
  ];
  // All in one step, since new rows may replace removed ones.
  return () => (choose(3) === 0 ? Array.from({ length: 6 }, () => pick(ofRows)()) : [pick(kinds)()]);
}

export function everythingOf(store: ReplicaStore, ops: number): unknown {
  return withBytesAsText({
    head: store.head(),
    rows: KEYS.map((key) => store.rows(key)),
    heads: KEYS.map((key) => store.rowHeads(key)).map((heads) => heads.map(withoutValue)),
    ofVariants: KEYS.map((key) => VARIANTS.map((variant) => withoutValue(store.rowHead({ key, variant })))),
    tombstones: KEYS.map((key) => store.tombstone(key)),
    invalidations: SCOPES.map((scope) => store.invalidation(scope)),
    invalidationCounts: store.invalidationCounts(),
    invalidationSpan: store.invalidationSpan(),
    records: RECORD_KINDS.map((kind) => Object.fromEntries(store.records(kind))),
    looked: scanAll(store),
    evictablePairs: [2, 99].map((limit) =>
      store.evictableEntries(EVICTING, limit).map(({ expireAt }) => expireAt),
    ),
    pairs: ['n', 'x'].flatMap((namespace) =>
      ['', 'x', '\u{1f600}'].flatMap((prefix) =>
        [null, 'x', '\uffee'].flatMap((after) =>
          [1, 99].map((limit) => store.entriesAfter(namespace, prefix, after, limit).map(withoutValue)),
        ),
      ),
    ),
    pairsFrom: ['', 'k', kvEntryKey('n', 'x'), 'k1;'].flatMap((from) =>
      [1, 99].map((limit) => store.entriesFrom(from, limit).map(withoutValue)),
    ),
    walked: ['', 'x'].flatMap((prefix) =>
      [null, kvEntryKey('n', 'x')].flatMap((after) =>
        [2, 99].map((limit) => {
          const walk = { namespace: 'n', prefix, after, limit, eagerBytes: 9 };
          const walked = walkedOf(store, walk);
          const [first, second] = walked;
          const except = first === undefined ? [] : [first.key];
          return [
            walked,
            store.tallyByKey(walk, 0, []),
            store.tallyByKey(walk, second?.expireAt ?? 0, except),
          ];
        }),
      ),
    ),
    dedupe: Array.from({ length: 7 }, (_, i) => store.dedupe(`r${i}.0`)),
    log: [1, 3].map((fromOp) => [0, 50_000, 1e9].map((bytesMax) => store.logEntries(fromOp, bytesMax))),
    views: Array.from({ length: ops }, (_, op) => store.viewAt(op)),
    places: [store.logHeaders(1, 3), store.logHeaders(4, 99)],
    chunks: HASHES.map((hash) => [store.hasChunk(hash), text(store.chunk(hash) ?? null)]),
    newestChunkAt: store.newestChunkAt(),
    upkeep: store.maintenance(),
    hasTombstones: store.hasTombstones(),
    hasDedupe: store.oldestDedupeOp() !== null,
    expired: [store.expired(2_500, 2), store.expired(9_999, 99)].map((found) =>
      found.map(({ expireAt }) => expireAt),
    ),
    nextExpiry: [0, 2_500, 9_999].map((t) => store.nextExpiry(t)),
  });
}

/** `toEqual` takes microseconds for each byte of an array. */
function withBytesAsText(value: unknown): unknown {
  if (value instanceof Uint8Array) return { latin1: new TextDecoder('latin1').decode(value) };
  if (Array.isArray(value)) return value.map(withBytesAsText);
  if (typeof value !== 'object' || value === null) return value;
  return Object.fromEntries(Object.entries(value).map(([name, inner]) => [name, withBytesAsText(inner)]));
}

/** Without `born`, which is the viewstamp of every real entry. */
function walkedOf(store: ReplicaStore, walk: EntryWalk) {
  return store.entriesByKey(walk).map(({ key, viewstamp, item, expireAt, tags, bodyBytes, value }) => {
    const { body } = value;
    const held = body.type === 'inline' ? body.bytes : body.hashes;
    return { key, viewstamp, item, expireAt, tags, bodyBytes, held };
  });
}

/** Every row once, in any order. */
function scanAll(store: ReplicaStore) {
  const found: string[] = [];
  for (let cursor: string | null = null; ;) {
    const page = store.rowsAfter(cursor, 2);
    found.push(...page.rows.map(({ key, variant }) => `${key} ${variant}`));
    if (page.rows.length < 2) return found.sort();
    cursor = page.cursor;
  }
}

function withoutValue<T extends object>(head: T | undefined) {
  if (head === undefined) return undefined;
  const { value: _, ...rest } = head as T & { value?: unknown };
  return rest;
}

/** A replica's storage that no other test uses. */
let stores = 0;

export const inFreshStorage = <T>(body: (sql: SqlStorage) => T, release: Release | null = null): Promise<T> =>
  runInDurableObject(stubOf(env.SHARD_REPLICA, `store-${++stores}`), (_, { storage }) => {
    if (release !== null) layOutAs(release, storage.sql);
    createTables(storage.sql);
    return body(storage.sql);
  });

export function allOf(store: SqliteStore): Write[] {
  return structuredClone([...store.snapshotPart(null, Number.POSITIVE_INFINITY).writes]);
}
