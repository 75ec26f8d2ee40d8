// Clients of the Redis port: they add to lists, hashes, sets, sorted sets and counters, or replace large values and read
// them back. Each has keys of its own.
import { Redis } from 'ioredis';
import type { EdgeProcess } from '../harness/edge-process.ts';
import { pause } from '../support/until.ts';
import { KeyRecord, largeValue } from './redis-record.ts';

interface Kind {
  write(redis: Redis, key: string, number: number): Promise<unknown>;
  isRight(redis: Redis, key: string, record: KeyRecord): Promise<boolean>;
}

const DAY_SECONDS = 86_400;

const KINDS = {
  list: {
    write: (redis, key, number) => redis.rpush(key, number),
    isRight: async (redis, key, record) => record.isCollection(await redis.lrange(key, 0, -1)),
  },
  hash: {
    write: (redis, key, number) => redis.hset(key, number, 'x'),
    isRight: async (redis, key, record) => record.isCollection(await redis.hkeys(key)),
  },
  set: {
    async write(redis, key, number) {
      const replies = await redis.multi().sadd(key, number).expire(key, DAY_SECONDS).exec();
      if (!replies?.every(([error]) => error === null)) throw new Error('The transaction failed');
    },
    isRight: async (redis, key, record) =>
      record.isCollection(await redis.smembers(key)) && (await redis.ttl(key)) !== -1,
  },
  zset: {
    write: (redis, key, number) => redis.zadd(key, number, number),
    isRight: async (redis, key, record) => record.isCollection(await redis.zrange(key, '0', '-1')),
  },
  counter: {
    write: (redis, key) => redis.incr(key),
    isRight: async (redis, key, record) => record.isCount(Number(await redis.get(key))),
  },
  large: {
    write: (redis, key, number) => redis.set(key, largeValue(key, number)),
    isRight: async (redis, key, record) => record.isLargeValue(key, await redis.getBuffer(key)),
  },
} satisfies Record<string, Kind>;

export type KindName = keyof typeof KINDS;

export interface RedisClientOptions {
  readonly random: () => number;
  /** Null while the product is down, or the clients are quiet. */
  readonly target: () => EdgeProcess | null;
  readonly isOver: () => boolean;
}

const NAMESPACE = 'torture-redis';
const TIMEOUT_MS = 20_000;
/** After this many writes a client switches to new keys, so that collections stay small. */
const WRITES_PER_KEY_SET = 200;

export class RedisClients {
  readonly #keys = new Map<string, { readonly kind: Kind; readonly record: KeyRecord }>();
  /** Keys that were read with a wrong value. */
  readonly wrong = new Set<string>();

  acknowledged(...kinds: KindName[]): number {
    const own = [...this.#keys.values()].filter(({ kind }) => kinds.some((name) => KINDS[name] === kind));
    return own.reduce((sum, { record }) => sum + record.acknowledged.length, 0);
  }

  /** Reads each key before it writes to it. Never throws. */
  async run(
    name: string,
    kinds: readonly KindName[],
    pauseMs: number,
    { random, target, isOver }: RedisClientOptions,
  ) {
    let redis: Redis | null = null;
    for (let number = 0; !isOver(); await pause(pauseMs)) {
      const edge = target();
      if (edge === null) continue;
      const kindName = kinds[Math.floor(random() * kinds.length)] ?? 'counter';
      const key = `${name}-${kindName}-${Math.floor(number / WRITES_PER_KEY_SET)}`;
      const { kind, record } = this.#keys.get(key) ?? { kind: KINDS[kindName], record: new KeyRecord() };
      this.#keys.set(key, { kind, record });
      try {
        redis ??= await connect(edge);
        if (!(await kind.isRight(redis, key, record))) this.wrong.add(key);
        record.unknown.push(++number);
        await kind.write(redis, key, number);
        record.unknown.pop();
        record.acknowledged.push(number);
      } catch {
        redis?.disconnect();
        redis = null;
      }
    }
    redis?.disconnect();
  }

  /** Reads every key once more. One that cannot be read is wrong. */
  async check(edge: EdgeProcess): Promise<void> {
    const redis = await connect(edge);
    for (const [key, { kind, record }] of this.#keys) {
      if (!(await kind.isRight(redis, key, record).catch(() => false))) this.wrong.add(key);
    }
    redis.disconnect();
  }
}

/** The connection never resends a command. */
export async function connect({ redisPort, token }: EdgeProcess, namespace = NAMESPACE): Promise<Redis> {
  if (redisPort === null) throw new Error('The product has no Redis port');
  const redis = new Redis({
    host: '127.0.0.1',
    port: redisPort,
    username: namespace,
    password: token,
    lazyConnect: true,
    retryStrategy: null,
    enableOfflineQueue: false,
    commandTimeout: TIMEOUT_MS,
  });
  // Errors are reported through the failing commands.
  redis.on('error', () => {});
  await redis.connect();
  return redis;
}
