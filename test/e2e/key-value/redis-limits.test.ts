// What a Redis client can make the edge hold, and large values through every protocol.
// @module-tag slow
import { once } from 'node:events';
import { createConnection } from 'node:net';
import IoRedis from 'ioredis';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { encodeReply } from '../../../core/key-value/redis/resp.ts';
import { openRaw } from '../../support/clients/raw-http.ts';
import { type Product, startProduct } from '../../support/product/product.ts';
import { needs } from '../../support/programs/program-path.ts';
import { startRedisServer, wireClient } from '../../support/programs/redis-server.ts';

const MIB = 2 ** 20;
/** 3 MB, with characters that span chunks and that JSON escapes. */
const LARGE = '€"\n😀ab'.repeat(280_001);

let product: Product;
let io: IoRedis;
/** Opened first, so that its timeout passes during the other tests. */
let unauthenticated: Promise<{ readonly received: string }>;
const connect = () => openRaw(`http://127.0.0.1:${product.redisPort}`);
const wire = (...commands: string[][]) => commands.map((command) => encodeReply(command, 2)).join('');
const auth = () => ['AUTH', 'app', product.adminToken];
const rest = (path: string, json: unknown, headers = {}) =>
  product.admin(`/redis/app${path}`, { method: 'POST', json, headers });

beforeAll(async () => {
  product = await startProduct({
    redis: true,
    config: { pools: {}, routes: [], shards: { count: 1, replicas: 1, regions: ['weur'] } },
  });
  io = new IoRedis({
    port: product.redisPort,
    username: 'app',
    password: product.adminToken,
    retryStrategy: () => null,
  });
  await io.set('large', LARGE);
  await io.set('medium', 'x'.repeat(200_000));
  await io.sadd('set', 'x'.repeat(200));
  const hesitant = await connect();
  hesitant.send('*');
  unauthenticated = hesitant.end();
});
afterAll(async () => {
  io?.disconnect();
  await product?.stop();
});

it('keeps every byte of a large value that is not text', async () => {
  const bytes = Buffer.from(Uint8Array.from({ length: 5 * MIB + 1 }, (_, i) => (i * 7) % 257));
  await io.set('binary', bytes.subarray(0, -1));
  await io.append('binary', bytes.subarray(-1));
  const [read] = await io.mgetBuffer('binary', 'absent');
  expect(read?.equals(bytes)).toBe(true);
});

describe('a transaction', () => {
  it('is refused while it is queued, and the connection goes on', async () => {
    const client = await connect();
    const sets = Array(33).fill(['SET', 'queued', 'x'.repeat(MIB)]);
    client.send(
      wire(
        auth(),
        ['MULTI'],
        ...sets,
        ['EXEC'],
        ['EXISTS', 'queued'],
        ['MULTI'],
        ...sets.slice(0, 2),
        ['EXEC'],
        ['QUIT'],
      ),
    );
    expect((await client.end()).received.replaceAll('\r\n', ' ')).toMatch(
      /^(\+OK ){2}(\+QUEUED ){31}-ERR the transaction is too large.* \+QUEUED -EXECABORT.* :0 \+OK (\+QUEUED ){2}\*2 (\+OK ){3}$/,
    );
  });

  it.each([
    ['reply', () => ['GET', 'medium']],
    ['transaction', (i: number) => ['SETRANGE', `grown-${i}`, 20 * MIB, 'x']],
  ])('writes nothing if the %s grows too large', async (what, command) => {
    const response = await rest('/multi-exec', [
      ['SET', 'unwritten', 1],
      ...Array.from({ length: 200 }, (_, i) => command(i)),
    ]);
    expect(await response.text()).toContain(`ERR the ${what} is too large`);
    expect(await io.exists('unwritten')).toBe(0);
  });

  it('counts each transaction of a connection by itself', async () => {
    const value = 'x'.repeat(MIB);
    for (let i = 0; i < 34; i++) expect((await io.multi().echo(value).exec())?.[0]?.[0]).toBeNull();
  });

  it('watches 10,000 different keys', async () => {
    for (let i = 0; i < 10; i++) await io.watch(Array.from({ length: 1_000 }, (_, j) => `${i}-${j}`));
    expect(await io.watch('0-0')).toBe('OK');
    await expect(io.watch('more')).rejects.toThrow('too many watched keys');
    await io.unwatch();
    expect(await io.watch('more')).toBe('OK');
  });
});

describe('a reply', () => {
  it.each([
    ['SRANDMEMBER', ['set', '-1000000']],
    ['MGET', Array(500).fill('medium')],
  ])('to %s is limited', async (name, args) => {
    await expect(io.call(name, args)).rejects.toThrow('the reply is too large');
    expect(await (await rest('', [name, ...args])).text()).toContain('the reply is too large');
  });

  it('is not limited by the others of a RESP pipeline', async () => {
    const replies = await io.pipeline(Array(14).fill(['get', 'large'])).exec();
    expect(replies?.map(([, value]) => value === LARGE)).toEqual(Array(14).fill(true));
  });

  it('has its error in UTF-8', async () => {
    await expect(io.get('')).rejects.toThrow('1–512 bytes');
    expect(await (await rest('', ['GET', ''])).text()).toContain('1–512 bytes');
    expect(await (await rest('/pipeline', [['GET', '']])).text()).toContain('1–512 bytes');
  });
});

describe('a large value', () => {
  it.each([[['GET', 'large']], [['GETRANGE', 'large', 0, -1]]])(
    'arrives whole in every REST format: %j',
    async (command) => {
      const read = async (headers: object) => (await rest('', command, headers)).text();
      const bytes = Buffer.from(LARGE);
      expect([
        JSON.parse(await read({})).result === LARGE,
        JSON.parse(await read({ 'upstash-encoding': 'base64' })).result === bytes.toString('base64'),
        (await read({ 'upstash-response-format': 'resp2' })) === `$${bytes.length}\r\n${LARGE}\r\n`,
      ]).toEqual([true, true, true]);
    },
  );

  it('is read over HTTP with its length and conditions', async () => {
    const response = await product.admin('/v1/kv/app/large');
    expect(Number(response.headers.get('content-length'))).toBe(Buffer.byteLength(LARGE));
    expect((await response.text()) === LARGE).toBe(true);
    const headers = { 'if-none-match': response.headers.get('etag') ?? '' };
    expect((await product.admin('/v1/kv/app/large', { headers })).status).toBe(304);
  });

  it('is buffered for more clients at once than the budget holds', async () => {
    const lengths = await Promise.all(
      Array.from({ length: 16 }, async () => (await rest('', ['STRLEN', 'large'])).json()),
    );
    expect(lengths).toEqual(Array(16).fill({ result: Buffer.byteLength(LARGE) }));
  });
});

describe('commands that hold a large value and need another', () => {
  const CLIENTS = [0, 1, 2, 3, 4, 5, 6, 7];
  const valueFor = (client: number, round: number) => String(client).repeat(6_000_000 - round * 1_000_000);
  const overResp = async (command: string[]) => {
    const client = io.duplicate();
    const [name = '', ...args] = command;
    return client.call(name, args).finally(() => client.disconnect());
  };
  const overRest = async (command: string[]) => {
    const reply = (await (await rest('', command)).json()) as { result?: unknown; error?: string };
    return reply.error ?? reply.result;
  };

  it.each([
    ['RESP', overResp],
    ['REST', overRest],
  ])('take turns over %s', async (protocol, send) => {
    const swap = async (client: number, round: number) => {
      const old = await send(['GETSET', `${protocol}-${client}`, valueFor(client, round)]);
      return old === valueFor(client, round - 1) ? 'the old value' : String(old).slice(0, 100);
    };
    expect(await Promise.all(CLIENTS.map((client) => swap(client, 0)))).toEqual(CLIENTS.map(() => 'null'));
    expect(await Promise.all(CLIENTS.map((client) => swap(client, 1)))).toEqual(
      CLIENTS.map(() => 'the old value'),
    );
  });

  it('take turns as REST pipelines whose replies add up', async () => {
    await io.set('piped', 'x'.repeat(3 * MIB));
    const lengths = CLIENTS.slice(0, 4).map(async () => {
      const response = await rest('/pipeline', Array(4).fill(['GETRANGE', 'piped', 0, -1]));
      return ((await response.json()) as { result?: string }[]).map(({ result }) => result?.length);
    });
    expect(await Promise.all(lengths)).toEqual(Array(4).fill(Array(4).fill(3 * MIB)));
  });

  it('take turns as transactions that grow', async () => {
    const value = 'x'.repeat(2 * MIB);
    const lengths = CLIENTS.map(async (key) => {
      const client = io.duplicate();
      const sets = Array(5).fill(['set', `growing-${key}`, value]);
      const replies = await client.multi([...sets, ['strlen', `growing-${key}`]]).exec();
      client.disconnect();
      return replies?.at(-1)?.[1];
    });
    expect(await Promise.all(lengths)).toEqual(CLIENTS.map(() => value.length));
  });
});

describe('a pipeline that is written before any reply is read', () => {
  const TEXT = 'x'.repeat(10_000);

  /** As redis-py does it. Returns the lines of the replies, with their number where they repeat. */
  async function pipeline(commands: number): Promise<[string, number][]> {
    const socket = createConnection(product.redisPort, '127.0.0.1').pause();
    const requests = wire(auth()) + wire(['ECHO', TEXT]).repeat(commands) + wire(['QUIT']);
    await new Promise((resolve, reject) => socket.on('error', reject).write(requests, resolve));
    const chunks: Buffer[] = [];
    await once(socket.on('data', (chunk: Buffer) => chunks.push(chunk)).resume(), 'end');
    socket.destroy();
    const replies = Buffer.concat(chunks).toString().replaceAll(`$10000\r\n${TEXT}`, 'echo');
    const runs: [string, number][] = [];
    for (const line of replies.trimEnd().split('\r\n')) {
      const last = runs.at(-1);
      if (last?.[0] === line) last[1]++;
      else runs.push([line, 1]);
    }
    return runs;
  }

  it('is served up to the limit', async () => {
    expect(await pipeline(3_200)).toEqual([
      ['+OK', 1],
      ['echo', 3_200],
      ['+OK', 1],
    ]);
  });

  it('gets an error for each command that did not run past it', async () => {
    const runs = await pipeline(12_000);
    const served = runs[1]?.[1] ?? 0;
    expect(runs).toEqual([
      ['+OK', 1],
      ['echo', served],
      [expect.stringMatching(/^-ERR the pipeline is too large.* 33554432 bytes/), 12_001 - served],
    ]);
  });

  it('may be longer if the client reads meanwhile', async () => {
    const replies = await io.pipeline(Array(5_000).fill(['echo', TEXT])).exec();
    expect(replies?.filter(([, reply]) => reply === TEXT)).toHaveLength(5_000);
  });
});

describe('before AUTH', () => {
  it('requests are limited as in Redis', needs('redis-server'), async ({ onTestFinished }) => {
    const server = await startRedisServer();
    onTestFinished(() => server.stop());
    const admin = await server.connect();
    await admin.call(['CONFIG', 'SET', 'requirepass', 'secret']);
    admin.close();
    for (const request of [
      ['MULTI'],
      ['GET', 'x'.repeat(16_384)],
      ['GET', 'x'.repeat(16_385)],
      Array(10).fill('DEL'),
      Array(11).fill('DEL'),
    ]) {
      const [ours, theirs] = [await wireClient({ port: product.redisPort }), await server.connect()];
      expect(await ours.call(request)).toEqual(await theirs.call(request));
      ours.close();
      theirs.close();
    }
  });

  it('a pipelined AUTH lifts the limits only if it succeeds', async () => {
    const repliesAfter = async (first: string[]) => {
      const client = await connect();
      client.send(wire(first, Array(11).fill('DEL'), ['QUIT']));
      return (await client.end()).received;
    };
    expect(await repliesAfter(auth())).toBe('+OK\r\n:0\r\n+OK\r\n');
    expect(await repliesAfter(['AUTH', 'wrong'])).toMatch(
      /^-WRONGPASS.*unauthenticated multibulk length\r\n$/s,
    );
  });

  it('a connection times out, while an older, authenticated one stays', async () => {
    expect((await unauthenticated).received).toBe('-NOAUTH Authentication required within 10000 ms.\r\n');
    expect(await io.ping()).toBe('PONG');
  });
});
