// An edge whose groups reply `moved`: where its operations go next, what they carry, and how it queries the Directory.
import { afterEach, beforeEach, describe, expect, it, vi } from 'vitest';
import { seededRandom } from '../../../../core/random.ts';
import { withEpoch } from '../../../../core/replication/client/bookmark-epoch.ts';
import { LINEARIZABLE } from '../../../../core/replication/client/read-level.ts';
import { httpEntryKey, kvEntryKey } from '../../../../core/sharding/entry-key.ts';
import { EntryFold } from '../../../../core/sharding/fold-entries.ts';
import { shardOfKey } from '../../../../core/sharding/key-owners.ts';
import type { ShardMap } from '../../../../durable-objects/interfaces/directory.ts';
import type { ReplicaAddress } from '../../../../durable-objects/interfaces/shard-replica.ts';
import type { LookupOptions } from '../../../../worker/shards/cache-client.ts';
import { kvTotals } from '../../../../worker/shards/shard-aggregate.ts';
import { createShardClients } from '../../../../worker/shards/shard-clients.ts';
import { kvNames } from '../../../../worker/shards/shard-kv-names.ts';
import { INLINE_BODY_BYTES } from '../../../../worker/shards/staging.ts';

function mapOf(epoch: number, ...ids: string[]): ShardMap {
  const groups = ids.map((groupId, shard) => {
    return { shard, groupId, members: [0, 1, 2].map((n) => ({ name: `${groupId}/${n}`, region: 'weur' })) };
  });
  return { epoch, groups, slots: Array.from({ length: 1024 }, (_, slot) => slot % ids.length) };
}

const OLD = mapOf(1, 'old');
const NEW = mapOf(2, 'a', 'b');
const KEYS = Array.from({ length: 20 }, (_, n) => kvEntryKey('ns', `k${n}`));
const [IN_A = '', IN_B = ''] = [0, 1].map((shard) => KEYS.find((key) => shardOfKey(NEW, key) === shard));
const MOVED = { type: 'not-ready', reason: 'moved' };
const POSITION = { view: 0, op: 1 };
const FOLD = { groupBy: null, after: null, limit: 9, integers: false, reducers: [] };
const LOOKUP = {
  key: httpEntryKey('http://a/'),
  method: 'GET',
  fields: [],
  readOptions: { level: 'bounded', bookmark: {} },
  wantLease: true,
} as unknown as LookupOptions;

const put = (key: string, bytes = 1) =>
  ({
    type: 'put',
    key,
    meta: '{}',
    body: new Uint8Array(bytes),
    condition: null,
    ttlMs: null,
    tags: [],
  }) as const;

interface CallArguments {
  readonly ops?: readonly { type: string; reqId?: string; need?: { level: string } }[];
  readonly level?: string;
  readonly seenT?: number;
  readonly after?: string | null;
}

interface Call extends CallArguments {
  readonly method: string;
  readonly group: string;
  readonly member: number;
}

function replyTo({ method, ops = [], group, after }: Call): object {
  const outcomes = ops.map(({ type }) => ({
    type: type === 'read' ? 'absent' : 'result',
    bookmark: POSITION,
  }));
  const one = new EntryFold(FOLD, []);
  one.add({ key: 'k', value: '', bytes: 0, integer: null });
  const replies: Record<string, object> = {
    gathered: { type: 'gathered', outcomes },
    kvBatch: { type: 'outcomes', outcomes },
    stage: { type: 'staged' },
    lookup: { type: 'decision' },
    kvPage: { type: 'page', entries: [{ name: group }], upTo: null },
    kvNames: { type: 'names', names: [group], upTo: null, resumeAt: null },
    kvFold: { type: 'folded', folded: one.result(), upTo: after === null ? 'k' : null },
  };
  return replies[method] ?? {};
}

/** `refusal` returns what a replica sends instead of its normal reply. */
function edge(
  refusal: (call: Call) => object | false = ({ group }) => group === 'old' && MOVED,
  first = OLD,
) {
  const world = { known: first, published: first, mapQueries: 0, calls: [] as Call[] };
  const serve =
    (method: string) => async (args: ReplicaAddress | ({ to: ReplicaAddress } & CallArguments)) => {
      const { name, member: replica } = 'to' in args ? args.to : args;
      const call = { ...args, method, member: replica, group: name.split('/')[0] ?? '' };
      world.calls.push(call);
      return { groupId: call.group, view: 0, bookmark: POSITION, ...(refusal(call) || replyTo(call)) };
    };
  const client = createShardClients({
    namespace: {
      idFromName: () => ({}),
      get: () => new Proxy({}, { get: (_, name) => serve(String(name)) }),
    },
    now: () => Date.now(),
    random: seededRandom(1),
    waitUntil: () => {},
    nextTurn: async () => {},
    newRequestId: () => 'made',
    observeVersions: () => {},
    header: () => ({ mapEpoch: 1, configVersion: 1, healthEpoch: 1 }),
    maps: {
      newest: () => world.known,
      former: () => null,
      refresh() {
        world.mapQueries += 1;
        world.known = world.published;
      },
    },
  });
  const publishAfter = (ms: number) => setTimeout(() => (world.published = NEW), ms);
  return { client, world, publishAfter };
}

async function ended<T>(work: Promise<T>): Promise<T> {
  await vi.runAllTimersAsync();
  return work;
}

beforeEach(() => {
  vi.useFakeTimers();
});
afterEach(() => {
  vi.useRealTimers();
});

describe('a write', () => {
  it('goes to the new group with the same request id', async () => {
    const { client, world, publishAfter } = edge();
    publishAfter(700);
    expect(await ended(client.kv.write(OLD, IN_B, 'r', put(IN_B)))).toMatchObject({
      type: 'result',
      groupId: 'b',
    });
    expect(new Set(world.calls.map(({ group, ops }) => `${group} ${ops?.[0]?.reqId}`))).toEqual(
      new Set(['old r', 'b r']),
    );
  });

  it('stages its chunks again', async () => {
    vi.useRealTimers();
    const { client, world } = edge(({ group, method }) => group === 'old' && method !== 'stage' && MOVED);
    world.published = NEW;
    await client.kv.write(OLD, IN_B, 'r', put(IN_B, INLINE_BODY_BYTES + 1));
    const calls = new Set(world.calls.map(({ group, method }) => `${method} ${group}`));
    expect([...calls]).toEqual(['stage old', 'gathered old', 'stage b', 'gathered b']);
  });

  it('is served by the same group when the seal is lifted', async () => {
    const liftedAt = Date.now() + 3_500;
    const { client } = edge(() => Date.now() < liftedAt && MOVED);
    expect(await ended(client.kv.write(OLD, IN_A, 'r', put(IN_A)))).toMatchObject({
      type: 'result',
      groupId: 'old',
    });
  });

  it.each([
    [MOVED, 'unavailable'],
    [{ type: 'deposed', view: 1, primary: 1 }, 'outcome-unknown'],
  ])(
    'that began with %o and is refused by the new group is %s, alone and in a batch',
    async (first, type) => {
      for (const isAlone of [true, false]) {
        const replies = [first, MOVED];
        const { client, world } = edge(() => replies.shift() ?? { type: 'overloaded' });
        world.published = NEW;
        const batch = () =>
          client.kv.batch(OLD, [{ type: 'write', reqId: 'r', command: put(IN_A) }], LINEARIZABLE);
        const outcome = isAlone
          ? await ended(client.kv.write(OLD, IN_A, 'r', put(IN_A)))
          : (await ended(batch())).outcomes[0];
        expect(outcome).toMatchObject({ type });
        expect(world.calls.at(-1)?.group).toBe('a');
      }
    },
  );

  it('of several keys is not sent to a group that owns only some of them', async () => {
    const { client, world, publishAfter } = edge();
    publishAfter(0);
    const atomic = (...keys: string[]) =>
      ended(
        client.kv.write(OLD, IN_A, 'r', {
          type: 'atomic',
          writes: keys.map((key) => ({ type: 'delete', key, condition: null })),
        }),
      );
    expect(await atomic(IN_A, IN_B)).toMatchObject({ type: 'unavailable', isSplit: true });
    expect(world.calls.every(({ group }) => group === 'old')).toBe(true);
    expect(await atomic(IN_A)).toMatchObject({ type: 'result', groupId: 'a' });
  });
});

it('a batch sends only what was refused again, in its order', async () => {
  const before = mapOf(1, 'a', 'old');
  const { client, world, publishAfter } = edge(undefined, before);
  publishAfter(0);
  const ops = [IN_B, IN_A, IN_B].map(
    (key, n) => ({ type: 'write', reqId: `r${n}`, command: put(key) }) as const,
  );
  const { outcomes } = await ended(client.kv.batch(before, ops, LINEARIZABLE));
  expect(outcomes).toMatchObject([{ groupId: 'b' }, { groupId: 'a' }, { groupId: 'b' }]);
  const sent = world.calls.filter(({ group }) => group !== 'old');
  expect(sent.map((call) => call.ops?.map(({ reqId }) => reqId))).toEqual([['r1'], ['r0', 'r2']]);
});

it('pages, names and totals come from the groups of one map', async () => {
  const before = mapOf(1, 'stale', 'old');
  const fresh = () => {
    const made = edge(({ group, after }) => group === 'old' && after !== null && MOVED, before);
    made.publishAfter(100);
    return made.client;
  };
  const entries = [{ name: 'a' }, { name: 'b' }];
  const page = fresh().kv.page(before, { namespace: 'ns', prefix: '', after: '', limit: 9 }, LINEARIZABLE);
  expect(await ended(page)).toMatchObject({ entries });
  expect(await ended(kvNames(fresh(), before, { groupsOf: null, after: '', limit: 9 }))).toMatchObject({
    entries,
  });
  const totals = kvTotals(fresh(), before, { namespace: 'ns', prefix: '', fold: FOLD }, LINEARIZABLE);
  expect(await ended(totals)).toMatchObject({ folded: { groups: [{ count: 4 }] } });
});

it('a read gets past a replica that has not learned that the seal was lifted', async () => {
  const { client, world } = edge(({ member: replica }) => replica === 0 && MOVED);
  expect(await ended(client.kv.read(OLD, IN_A, { level: 'any', bookmark: {} }, true))).toMatchObject({
    type: 'absent',
  });
  expect(world.calls.at(-1)?.member).toBe(1);
});

it('forty waiting requests query the Directory as often as one, and less and less', async () => {
  const { client, world, publishAfter } = edge();
  publishAfter(2_500);
  const reads = await ended(
    Promise.all(Array.from({ length: 40 }, () => client.kv.read(OLD, IN_A, LINEARIZABLE, true))),
  );
  expect(reads.filter(({ type }) => type === 'absent')).toHaveLength(40);
  expect(world.mapQueries).toBeLessThan(30);
});

describe('a lookup', () => {
  it('does not open the circuit breaker, and stops waiting for a map that is overdue', async () => {
    let isMoved = true;
    const { client } = edge(() => isMoved && MOVED);
    const waits: number[] = [];
    for (let n = 0; n < 5; n++) {
      const startedAt = Date.now();
      expect(await ended(client.cache.lookup(OLD, LOOKUP))).toMatchObject({
        type: 'unavailable',
        detail: expect.stringContaining('moved'),
      });
      waits.push(Date.now() - startedAt);
    }
    expect([(waits[0] ?? 0) > 500, waits[4]]).toEqual([true, 0]);
    isMoved = false;
    expect(await ended(client.cache.lookup(OLD, LOOKUP))).toMatchObject({ type: 'decision' });
  });

  it('does not send the new group its position in the old one', async () => {
    const { client, world, publishAfter } = edge();
    publishAfter(0);
    await ended(client.cache.lookup(OLD, { ...LOOKUP, seenT: 77 }));
    expect([world.calls[0]?.seenT, world.calls.at(-1)?.seenT]).toEqual([77, 0]);
  });

  it('calls a primary while the session, or a purge through this edge, is ahead of the map', async () => {
    const { client, world } = edge(() => false);
    const bookmark = { old: POSITION };
    for (const epoch of [1, 2])
      await ended(
        client.cache.lookup(OLD, {
          ...LOOKUP,
          readOptions: { level: 'session', bookmark: withEpoch(bookmark, epoch) },
        }),
      );
    expect(world.mapQueries).toBe(0);
    for (const epoch of [1, 2]) {
      client.cache.recordPurgeEpoch(epoch);
      await ended(client.cache.lookup(OLD, LOOKUP));
    }
    expect(world.calls.map(({ level }) => level)).toEqual([
      'session',
      'linearizable',
      'bounded',
      'linearizable',
    ]);
    expect(world.mapQueries).toBe(1);
  });
});
