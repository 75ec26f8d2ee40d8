// The features lab's rows on the key-value store: by HTTP, through Redis and on the command line.
import assert from 'node:assert/strict';
import { join } from 'node:path';
import { Redis } from 'ioredis';
import { type ApiClient, kvPath } from '../../../worker/api/client.ts';
import type { EdgeProcess } from '../harness/edge-process.ts';
import { fillEntries, totalsOf } from '../harness/kv-load.ts';
import { NamespaceMirror } from '../harness/namespace-mirror.ts';
import type { Recipe } from '../harness/neighbours/neighbour.ts';
import { reservePort } from '../harness/reserve-port.ts';
import { temporaryFolder } from '../harness/temporary-folder.ts';
import { listing, roundel } from './command.ts';
import { BARE, CONSTANT, type Feature, type Goals, ROUNDEL, type Side, type Stage } from './feature.ts';

const KEYS = { input: 'keys', small: 300 };
/** For work on all keys that takes seconds. */
const FEWER_KEYS = { ...KEYS, quickSmall: 30 };
const LONE_READ: Goals = { overBesideMax: 0.5 };
const SCRIPT = "local n = redis.call('INCR', KEYS[1]) redis.call('PEXPIRE', KEYS[1], ARGV[1]) return n";

const valueFor = (n: number, bytes = 100) => `${n}`.padStart(bytes, 'v');
const upTo = (count: number) => Array.from({ length: count }, (_, n) => n);

/** It syncs each write before it replies, as Roundel does. */
const redisServer: Recipe<number> = {
  name: 'redis-server',
  command: 'redis-server',
  versionFlag: '--version',
  roles: [],
  prepare: (_folder, _ports, port) =>
    `--bind 127.0.0.1 --port ${port} --appendonly yes --appendfsync always --save`.split(' ').concat(''),
};

/** The namespace "lab" has that many keys, and keeps them. */
const store = (stage: Stage, keys: number): Promise<EdgeProcess> =>
  stage.once(`store ${keys}`, async () => {
    const edge = await stage.edge(`${keys}`, { redis: true, config: { shards: { count: 2 } } });
    await fillEntries(edge.api, keys, valueFor);
    return edge;
  });

/** A client of that store, and one of a redis-server with the same keys. */
const redisClients = (stage: Stage, keys: number) =>
  stage.once(`clients ${keys}`, async () => {
    const connect = (options: { port: number; username?: string; password?: string }) => {
      // It connects again until the server listens. A failure rejects the command.
      const redis = new Redis({ host: '127.0.0.1', ...options }).on('error', () => {});
      stage.bed.keep({ stop: () => redis.disconnect() });
      return redis;
    };
    const { pid, redisPort, token } = await store(stage, keys);
    const clients = [
      { name: ROUNDEL, pid, redis: connect({ port: redisPort ?? 0, username: 'lab', password: token }) },
    ];
    const port = await reservePort();
    for (const { name, pid } of await stage.neighbour(`${keys}`, redisServer, port)) {
      const redis = connect({ port });
      if (keys > 0) await redis.mset(Object.fromEntries(upTo(keys).map((n) => [`key-${n}`, valueFor(n)])));
      clients.push({ name, pid, redis });
    }
    return clients;
  });

type Scale = Pick<Feature, 'input' | 'small' | 'quickSmall' | 'atOnce' | 'goals'>;
type Operation<Client> = (client: Client, size: number, n: number) => Promise<unknown>;

/** Other inputs than keys use a store that starts empty. */
const keysOf = ({ input }: Scale, size: number) => (input === KEYS.input ? size : 0);

const byHttp = (name: string, scale: Scale, run: Operation<ApiClient>): Feature => ({
  name,
  ...scale,
  async sides(stage, size) {
    const { api, pid } = await store(stage, keysOf(scale, size));
    return [{ name: ROUNDEL, pid, run: (n) => run(api, size, n) }];
  },
});

const byRedis = (name: string, scale: Scale, run: Operation<Redis>): Feature => ({
  name,
  ...scale,
  sides: async (stage, size) =>
    (await redisClients(stage, keysOf(scale, size))).map(({ redis, ...side }) => ({
      ...side,
      run: (n) => run(redis, size, n),
    })),
});

/** Reads or writes of one value, beside a bare Worker with one Durable Object. */
const single = (name: string, isWrite: boolean, more?: Partial<Scale>, query = ''): Feature => ({
  name,
  input: 'bytes',
  small: 1_000,
  ...more,
  async sides(stage, size) {
    const { url, pid, token } = await store(stage, 0);
    const bare = await stage.bare();
    const own = (_: string, key: string) => `${url}/_roundel${kvPath('values', key)}`;
    const servers = [
      { name: ROUNDEL, pid, urlOf: own },
      {
        name: BARE,
        pid: bare.pid,
        urlOf: (verb: string, key: string) => `${bare.urlOf('object')}/${verb}/${key}`,
      },
    ];
    const headers = { authorization: `Bearer ${token}` };
    return Array.fromAsync(servers, async ({ urlOf, ...server }): Promise<Side> => {
      const keyOf = (n: number) => `${name}-${size}-${n}`;
      const write = async (n: number) => {
        const response = await fetch(urlOf('write', keyOf(n)), {
          method: 'PUT',
          headers,
          body: valueFor(n, size),
        });
        assert(response.ok, await response.text());
      };
      const read = async (n: number) => {
        const response = await fetch(urlOf('read', keyOf(n)) + (urlOf === own ? query : ''), { headers });
        assert(
          (await response.text()) === valueFor(n, size),
          `a read got another value, with ${response.status}`,
        );
      };
      if (isWrite) return { ...server, run: write, verify: read };
      await write(0);
      return { ...server, run: () => read(0) };
    });
  },
});

/** One write that has to reach all watches. */
async function watched(stage: Stage, watches: number): Promise<Side[]> {
  const { api, pid } = await store(stage, 0);
  const namespace = `watched-${watches}`;
  let notified = (_key: string) => {};
  await Array.fromAsync(upTo(watches), () => {
    const mirror = stage.bed.keep(
      new NamespaceMirror({ namespace, target: () => api, onPut: (key) => notified(key) }),
    );
    return new Promise<void>((ready) => void mirror.follow(ready));
  });
  const run = (n: number) => {
    const all = Promise.withResolvers<void>();
    let left = watches;
    notified = (key) => {
      if (key === `${n}` && --left === 0) all.resolve();
    };
    return Promise.all([api.text(kvPath(namespace, `${n}`), { method: 'PUT', body: 'x' }), all.promise]);
  };
  return [{ name: ROUNDEL, pid, run }];
}

async function allKeys(page: (cursor: string | null) => Promise<[string | null, string[]]>, count: number) {
  const keys = new Set<string>();
  let cursor: string | null = null;
  do {
    const [next, found]: [string | null, string[]] = await page(cursor);
    for (const key of found) keys.add(key);
    cursor = next;
  } while (cursor !== null);
  assert.equal(keys.size, count);
}

async function backup(stage: Stage, keys: number) {
  const edge = await store(stage, keys);
  const file = join(temporaryFolder('features'), 'export.jsonl');
  const save = async () =>
    assert.equal(JSON.parse(await roundel(stage, edge, 'export', file, '--json')).pairs, keys);
  return { edge, file, save };
}

/** All operations change the same key, and each must see another count. */
const hotKey = (name: string, increment: (redis: Redis, key: string) => Promise<unknown>): Feature =>
  byRedis(name, { input: 'commands at once', small: 1 }, async (redis, size, n) => {
    const counts = await Promise.all(upTo(size).map(() => increment(redis, `${name}-${size}`)));
    assert.deepEqual(new Set(counts), new Set(upTo(size).map((i) => n * size + i + 1)));
  });

export const KEY_VALUE: readonly Feature[] = [
  single('kv-read', false, { goals: LONE_READ }),
  single('kv-read-8-clients', false, { atOnce: 8 }),
  single('kv-read-bounded', false, {}, '?consistency=bounded'),
  single('kv-write', true),
  single('kv-write-8-clients', true, { atOnce: 8 }),
  byHttp('kv-lock', { input: 'locks at once', small: 1 }, (api, size) =>
    Array.fromAsync(
      upTo(size).map(async (i) => {
        const path = kvPath('locks', `${i}`);
        const take = {
          method: 'PUT',
          body: 'x',
          query: { ttl: 60, hold: 1 },
          headers: { 'if-none-match': '*' },
        };
        const taken = await api.request(path, take);
        await taken.text();
        await api.text(path, { method: 'DELETE', headers: { 'if-match': taken.headers.get('etag') ?? '' } });
      }),
    ),
  ),
  // The large transaction spans both shards.
  byHttp('kv-transaction', { input: 'writes', small: 1 }, async (api, size, n) => {
    const json = { atomic: true, ops: upTo(size).map((i) => ({ op: 'increment', key: `${size}-${i}` })) };
    const { results } = await api.json<{ results: { value: unknown }[] }>(kvPath('accounts'), {
      method: 'POST',
      json,
    });
    assert.deepEqual(
      results.map(({ value }) => Number(value)),
      Array(size).fill(n + 1),
    );
  }),
  byRedis('redis-set', { input: 'bytes', small: 1_000 }, async (redis, size, n) =>
    assert.equal(await redis.set(`value-${size}`, valueFor(n, size)), 'OK'),
  ),
  hotKey('redis-hincrby', (redis, key) => redis.hincrby(key, 'views', 1)),
  hotKey(
    'redis-multi',
    async (redis, key) => (await redis.multi().incr(key).expire(key, 3_600).exec())?.[0]?.[1],
  ),
  hotKey('redis-eval', (redis, key) => redis.eval(SCRIPT, 1, key, 3_600_000)),
  { name: 'kv-watch', input: 'watches', small: 1, sides: watched },
  byRedis('redis-get', { ...KEYS, goals: { ...CONSTANT, ...LONE_READ } }, async (redis, size, n) =>
    assert.equal(await redis.get(`key-${n % size}`), valueFor(n % size)),
  ),
  byHttp('redis-rest-get', { ...KEYS, goals: CONSTANT }, async (api, size, n) =>
    assert.deepEqual(await api.json('/redis/lab', { method: 'POST', json: ['GET', `key-${n % size}`] }), {
      result: valueFor(n % size),
    }),
  ),
  byRedis('redis-dbsize', KEYS, async (redis, size) => assert.equal(await redis.dbsize(), size)),
  byHttp('kv-batch-of-100', { ...KEYS, goals: CONSTANT }, async (api) => {
    const results = await api.batch(
      'lab',
      upTo(100).map((n) => ({ op: 'get', key: `key-${n}` })),
    );
    assert.partialDeepStrictEqual(
      results,
      upTo(100).map((n) => ({ value: valueFor(n) })),
    );
  }),
  byHttp('kv-list-page', { ...KEYS, goals: CONSTANT }, async (api) =>
    assert.equal((await api.keys('lab', { limit: 100 })).keys.length, 100),
  ),
  byHttp('kv-list', KEYS, (api, size) =>
    allKeys(async (cursor) => {
      const found = await api.keys('lab', { limit: 1_000, cursor });
      return [found.cursor, found.keys.map(({ key }) => key)];
    }, size),
  ),
  byHttp('kv-aggregate', KEYS, async (api, size) =>
    assert.equal((await totalsOf(api, { of: ['count'] }))?.count, size),
  ),
  {
    name: 'cli-kv-list',
    ...KEYS,
    goals: { overPeerMax: 1.5 },
    sides: async (stage, size) =>
      listing(stage, await store(stage, size), ['kv', 'list', 'lab'], /key-\d+/g, size),
  },
  byRedis('redis-scan', FEWER_KEYS, (redis, size) =>
    allKeys(async (cursor) => {
      const [next, keys] = await redis.scan(cursor ?? 0, 'COUNT', 100);
      return [next === '0' ? null : next, keys];
    }, size),
  ),
  {
    name: 'cli-export',
    ...FEWER_KEYS,
    async sides(stage, size) {
      const { edge, save } = await backup(stage, size);
      return [{ name: ROUNDEL, pid: edge.pid, run: save }];
    },
  },
  {
    name: 'cli-restore',
    ...FEWER_KEYS,
    async sides(stage, size) {
      const { edge, file, save } = await backup(stage, size);
      await save();
      const side: Side = {
        name: ROUNDEL,
        pid: edge.pid,
        prepare: (n) => edge.api.text(kvPath('lab', `key-${n}`), { method: 'DELETE' }),
        run: () => roundel(stage, edge, 'restore', file, '--replace'),
        async verify() {
          const totals = await totalsOf(edge.api, { of: ['count', 'bytes'] });
          assert.partialDeepStrictEqual(totals, { count: size, bytes: size * valueFor(0).length });
        },
      };
      return [side];
    },
  },
];
