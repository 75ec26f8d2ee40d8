// A Redis pipeline harms neither other clients nor its own other commands.
// @module-tag slow
import { hash } from 'node:crypto';
import { afterAll, beforeAll, describe, expect, it, onTestFinished } from 'vitest';
import { runRedisStalls } from '../../../tools/bench/redis-stalls/run-redis-stalls.ts';
import { type Product, startProduct } from '../../support/product/product.ts';
import { wireClient } from '../../support/programs/redis-server.ts';
import { onlyIf } from '../../support/runner/only-if.ts';
import { deadline, waitUntil } from '../../support/wait-until.ts';

const NOW = "local t = redis.call('TIME') local now = t[1] .. string.format('%06d', t[2]) ";

let product: Product;
beforeAll(async () => {
  product = await startProduct({
    redis: true,
    config: { pools: {}, routes: [], shards: { count: 1, replicas: 1, regions: ['weur'] } },
  });
  await waitUntil(async () => (await pipeline([['SET', 'up', '1']]))[0] === 'OK');
});
afterAll(() => product?.stop());

/** The results, or the texts of the errors. */
async function pipeline(json: (string | number)[][]): Promise<unknown[]> {
  const response = await product.admin('/redis/app/pipeline', { method: 'POST', json });
  const replies = [await response.json()].flat() as { result?: unknown; error?: string }[];
  return replies.map(({ result, error }) => error ?? result);
}

const range = (length: number) => Array.from({ length }, (_, i) => i);

describe('long work', () => {
  const BUSY = `for i = 1, 600000 do end ${NOW} return now`;
  const commands = range(20).map(() => ['EVAL', BUSY, '0']);

  async function respPipeline(requests: string[][]): Promise<unknown[]> {
    const client = await wireClient({ port: product.redisPort });
    await client.call(['AUTH', 'app', product.adminToken]);
    return Promise.all(requests.map(client.call)).finally(client.close);
  }

  it.each([
    ['REST', pipeline],
    ['RESP', respPipeline],
  ])('of a %s pipeline lets other requests in', async (_, send) => {
    // An isolate's times are in the order of execution. Without a pause, no attempt succeeds.
    await waitUntil(async () => {
      let times: unknown[] = [];
      const running = send(commands).then((replies) => {
        times = replies;
      });
      const others: number[] = [];
      const isInTime = deadline();
      while (times.length === 0 && isInTime())
        others.push(Number(await send([['EVAL', `${NOW} return now`, '0']])));
      await running;
      // The first command may arrive without the others.
      const [first, last] = [Number(times[5]), Number(times.at(-1))];
      return others.some((time) => time > first && time < last);
    });
  });
});

it('a command that exceeds a limit fails alone in its pipeline', async () => {
  const neighbours = range(5).map((i) => ['RPUSH', `neighbour-${i}`, 'x']);
  await pipeline([['SADD', 'wide', 'x'.repeat(1_000)]]);
  const tooLarge = ['SRANDMEMBER', 'wide', -100_000];
  const replies = await pipeline([...neighbours, tooLarge, ...neighbours]);
  expect(replies).toEqual([1, 1, 1, 1, 1, expect.stringMatching(/^ERR .*limit/), 2, 2, 2, 2, 2]);
});

describe('scripts and transactions that follow each other', () => {
  const multi = (...commands: string[][]) => [['MULTI'], ...commands, ['EXEC']];
  const script = (text: string, ...keys: string[]) => [['EVAL', text, `${keys.length}`, ...keys]];
  const count = (key: string) => script("return redis.call('INCR', KEYS[1])", key);
  const KINDS = [
    ['scripts', count],
    ['transactions', (key: string) => multi(['INCR', key], ['EXPIRE', key, '100'])],
  ] as const;

  const LATE = "return redis.call('INCRBY', KEYS[1], 10)";
  /** The undeclared key ends the shared commit, so that the others run one by one. */
  const CALLED_EARLY = [
    ...script("return redis.call('INCR', 'other')"),
    ['EVALSHA', hash('sha1', LATE), '1', 'n'],
    ...script(LATE, 'n'),
  ];

  async function signIn(namespace: string) {
    const client = await wireClient({ port: product.redisPort });
    onTestFinished(client.close);
    await client.call(['AUTH', namespace, product.adminToken]);
    return client;
  }

  it.each(KINDS)('share a commit: %s', async (kind, increment) => {
    const keys = range(3).map((i) => `${kind}-${i}`);
    await (await signIn('app')).pipeline(keys.flatMap(increment));
    const etags = keys.map(async (key) => (await product.admin(`/v1/kv/app/${key}`)).headers.get('etag'));
    // The second part of an ETag is the time of its commit.
    const times = (await Promise.all(etags)).map((etag) => etag?.split('-')[1]);
    expect(times).toEqual(keys.map(() => times[0] ?? 'an ETag'));
  });

  it.each(KINDS)(
    'keep their order, and count once, while other clients use the key: %s',
    async (kind, increment) => {
      const sums = await Promise.all(
        range(4).map(async () => {
          const replies = await (await signIn('app')).pipeline(
            range(30).flatMap(() => increment(`hot-${kind}`)),
          );
          return replies.map((reply) => (Array.isArray(reply) ? reply[0] : reply)).filter(Number.isInteger);
        }),
      );
      const sorted = (numbers: unknown[]) => numbers.map(Number).toSorted((a, b) => a - b);
      expect(sums).toEqual(sums.map(sorted));
      expect(sorted(sums.flat())).toEqual(range(120).map((i) => i + 1));
    },
  );

  it.each<[string, string[][]]>([
    ['a script that fails after a write', script("redis.call('INCR', KEYS[1]) error('no')", 'n')],
    [
      'a script that lists keys',
      script("return #redis.call('KEYS', '*') + redis.call('INCR', KEYS[1])", 'n'),
    ],
    ['a script with an undeclared key', script("return redis.call('INCR', 'other')")],
    ['an unknown script', [['EVALSHA', 'f'.repeat(40), '1', 'n']]],
    ['a script that is called before its text is sent', CALLED_EARLY],
    ['the same in transactions', CALLED_EARLY.flatMap((command) => multi(command))],
    ['a wrong number of keys', [['EVAL', 'return 1', '9', 'n']]],
    ['a transaction with a wrong type', multi(['LPUSH', 'n', 'x'], ['INCR', 'n'])],
    ['a transaction with an unknown command', multi(['INCR', 'n'], ['NONSENSE'])],
    ['a transaction with a command on all keys', multi(['INCR', 'n'], ['DBSIZE'])],
    [
      'a transaction with a script that lists keys',
      multi(['INCR', 'n'], ...script("redis.call('KEYS', '*')")),
    ],
    ['a transaction with an invalid key', multi(['INCR', 'n'], ['INCR', '\udcff'])],
    ['an empty transaction', multi()],
    ['a discarded transaction', [['MULTI'], ['INCR', 'n'], ['DISCARD']]],
    ['a watched key that changes', [['WATCH', 'n'], ['INCR', 'n'], ...multi(['INCR', 'n'])]],
  ])('reply as they do one by one, around %s', async (name, odd) => {
    for (const [kind, increment] of KINDS) {
      const around = [...increment('n'), ...increment('m'), ...increment('n')];
      const commands = [...around, ...odd, ...around, ['MGET', 'n', 'm', 'other']];
      const namespace = `${kind}-${name.replaceAll(' ', '-')}`.slice(0, 55);
      const [alone, together] = [await signIn(`a-${namespace}`), await signIn(`b-${namespace}`)];
      const expected = [];
      for (const command of commands) expected.push(await alone.call(command));
      expect(expected.at(-1)).toHaveLength(3);
      expect(await together.pipeline(commands)).toEqual(expected);
    }
  });
});

it(
  'the redis-stalls lab reports the delay of a page beside its goal',
  onlyIf(process.platform === 'linux', 'needs Linux'),
  async () => {
    const options = { quick: true, seed: 1, progress() {}, only: 'MULTI: 10 endless' };
    const { numbers } = await runRedisStalls(options);
    expect(numbers).toMatchObject([
      { figure: 'MULTI: 10 endless scripts (refused)', goal: { relation: '≤', value: 250 } },
    ]);
    expect(numbers[0]?.measured).toBeGreaterThan(0);
  },
);
