// Atomic batches across four shards, from two edges: under contention, at their limits, and when the edge dies.
// @module-tag slow

import { afterAll, afterEach, beforeAll, describe, expect, it } from 'vitest';
import type { ProblemDocument } from '../../../core/control-plane/api/common.ts';
import type { BatchResult } from '../../../core/control-plane/api/kv.ts';
import { kvEntryKey } from '../../../core/sharding/entry-key.ts';
import { slotOfKey, targetSlotMap } from '../../../core/sharding/slot-map.ts';
import { adminCalls, expectProblem } from '../../support/product/admin-calls.ts';
import { TEST_ENTRY } from '../../support/product/bundles.ts';
import { type AdminInit, type Product, startProduct } from '../../support/product/product.ts';
import { waitUntil } from '../../support/wait-until.ts';

let product: Product;
beforeAll(async () => {
  product = await startProduct({
    config: { shards: { count: 4 } },
    edges: 2,
    entry: TEST_ENTRY,
  });
});
afterEach(() => product.faults('DELETE'));
afterAll(() => product?.stop());

const { call } = adminCalls(() => product);
const range = (length: number) => Array.from({ length }, (_, i) => i);
const SLOTS = targetSlotMap(4);

/** One key in each shard, in their order. */
const spread = (name: string) =>
  range(4).map((shard) => {
    const names = range(100).map((i) => `${name}-${i}`);
    return names.find((key) => SLOTS[slotOfKey(kvEntryKey('bank', key))] === shard) ?? '';
  });

const atomic = (ops: readonly object[], init: AdminInit = {}) =>
  call<ProblemDocument & { results: BatchResult[]; failedOp: number }>('/v1/kv/bank', {
    method: 'POST',
    json: { atomic: true, ops },
    ...init,
  });
const redis = async (command: readonly (string | number)[], edge = 0) => {
  const { body } = await call<{ result?: unknown; error?: string }>('/redis/bank', {
    method: 'POST',
    json: command,
    edge,
  });
  return body.error ?? body.result;
};
const increments = (keys: readonly string[]) => keys.map((key) => ({ op: 'increment', key }));

describe('an atomic batch across shards', () => {
  it('changes nothing if one condition fails, and gives ETags and fences that hold', async () => {
    const keys = spread('etag');
    const put = (value: string, ifMatch: (i: number) => string | null | undefined) =>
      atomic(keys.map((key, i) => ({ op: 'put', key, value, ifMatch: ifMatch(i) })));
    const first = (await put('first', () => undefined)).body.results;
    const refused = await put('never', (i) => (i < 2 ? first[i]?.etag : '"no"'));
    expect([expectProblem(refused), refused.body.failedOp]).toEqual(['precondition-failed', 2]);
    expect(await redis(['MGET', ...keys])).toEqual(Array(4).fill('first'));
    const second = (await put('second', (i) => first[i]?.etag)).body.results;
    expect(second.map(({ fence = 0 }, i) => fence > (first[i]?.fence ?? Infinity))).toEqual(
      Array(4).fill(true),
    );
  });

  it('counts once for an Idempotency-Key, and is seen by its session and by listings', async () => {
    const keys = spread('once');
    const once = { headers: { 'Idempotency-Key': 'once' } };
    const first = await atomic(increments(keys), once);
    const headers = { 'Roundel-Bookmark': first.headers.get('roundel-bookmark') ?? '' };
    const [listed, ...read] = await Promise.all([
      call<{ keys: object[] }>('/v1/kv/bank?prefix=once', { edge: 1 }),
      ...keys.map((key) => call(`/v1/kv/bank/${key}?consistency=session`, { headers, edge: 1 })),
    ]);
    expect([listed.body.keys.length, ...read.map(({ body }) => body)]).toEqual([4, '1', '1', '1', '1']);
    const again = await atomic(increments(keys), { ...once, edge: 1 });
    expect([again.body, again.headers.get('idempotency-replayed')]).toEqual([first.body, 'true']);
    expect(await redis(['MGET', ...keys])).toEqual(['1', '1', '1', '1']);
  });

  it('keeps the sum of contended accounts in every read, and lets single writes through', async () => {
    const accounts = spread('account');
    await atomic(accounts.map((key) => ({ op: 'put', key, value: '100' })));
    const account = (n: number) => accounts[n % 4] ?? '';
    const inTurn = async <T>(call: (n: number) => Promise<T>) => {
      const results: T[] = [];
      for (const n of range(12)) results.push(await call(n));
      return results;
    };
    const transfers = range(6).map((client) =>
      inTurn(async (n) => {
        const ops = [-2, 1, 1].map((by, i) => ({ op: 'increment', key: account(client + n + i), by }));
        // On a slow machine, a transfer can reach its deadline and is then not applied. That contention alone causes no
        // timeout is tested in virtual time (test/unit/core/key-value/transactions/transact.test.ts).
        for (let attempt = 1; ; attempt++) {
          const { status } = await atomic(ops, { edge: client % 2 });
          if (status !== 503 || attempt === 5) return status;
        }
      }),
    );
    const singles = inTurn(
      async (n) =>
        (await call(`/v1/kv/bank/${account(n)}/increment`, { method: 'POST', json: { by: 0 } })).status,
    );
    const sums = inTurn(async (n) => {
      const balances = (await redis(['MGET', ...accounts], n % 2)) as string[];
      return balances.reduce((sum, balance) => sum + Number(balance), 0);
    });
    expect((await Promise.all([...transfers, singles])).flat()).toEqual(Array(84).fill(200));
    expect(await sums).toEqual(Array(12).fill(400));
    // The transfers cancel out if each was applied exactly once.
    expect(await redis(['MGET', ...accounts])).toEqual(Array(4).fill('100'));
  });
});

describe('the commands of Redis', () => {
  it.each([
    [6_000, 10],
    [40, 50_000],
    [3, 2_200_000],
  ])('write, read and delete %i keys of %i bytes together', async (count, bytes) => {
    const entries = range(count).map((i) => [`many-${i}`, `${i}`.padEnd(bytes, '.')] as const);
    const keys = entries.map(([key]) => key);
    expect(await redis(['MSET', ...entries.flat()])).toBe('OK');
    const read = await redis(['MGET', ...keys], 1);
    expect(
      JSON.stringify(read) === JSON.stringify(entries.map(([, value]) => value)) ||
        String(read).slice(0, 200),
    ).toBe(true);
    expect(await redis(['DEL', ...keys])).toBe(count);
  });

  it('wait longer for a slow shard if they have many keys', async () => {
    const shards = await product.api.shards();
    for (const { id: name } of shards[1]?.members ?? []) {
      const fault = { type: 'delayed', delayMs: 2_000 };
      await product.faults('POST', { binding: 'SHARD_REPLICA', name, fault, methods: ['submit'] });
    }
    // The timeout grows with the keys, so nearly the most that are allowed leave the widest margin.
    expect(await redis(['MSET', ...range(9_000).flatMap((i) => [`slow-${i}`, i])])).toBe('OK');
  });

  it('reject more keys than the limit, with a clear error', async () => {
    expect(await redis(['DEL', ...range(10_001)])).toMatch(/^ERR .*at most 10,?000 keys/i);
  });
});

it('an edge that dies between the phases leaves no part of its transaction, and no key locked', async () => {
  const keys = spread('dying');
  const shards = await product.api.shards();
  for (const { id: name } of shards[0]?.members ?? []) {
    const fault = { type: 'delayed', delayMs: 600_000 };
    await product.faults('POST', { binding: 'SHARD_REPLICA', name, fault, methods: ['submit'] });
  }
  const dying = atomic(increments(keys)).catch(() => 'died');
  await waitUntil(async () =>
    (await call<ProblemDocument>(`/v1/kv/bank/${keys[1]}`)).body.detail.includes('(locked)'),
  );
  await product.kill9();
  await dying;
  await product.restart();
  expect(
    await waitUntil(async () => (await atomic(increments(keys.toReversed()))).body.results),
  ).toMatchObject(Array(4).fill({ value: 1 }));
});

it('a shard that is down fails only its own script of a pipeline', async () => {
  const [lost = '', ...others] = spread('outage');
  const down = (await product.api.shards()).find(({ holds }) => holds !== 'responses');
  for (const { id: name } of down?.members ?? [])
    await product.faults('POST', { binding: 'SHARD_REPLICA', name, fault: { type: 'unreachable' } });
  // Enough for one commit across the shards.
  const keys = [lost, ...range(6).flatMap(() => others)];
  const json = keys.map((key) => ['EVAL', "return redis.call('INCR', KEYS[1])", 1, key]);
  const { body } = await call<object[]>('/redis/bank/pipeline', { method: 'POST', json });
  const counts = range(6).flatMap((i) => others.map(() => ({ result: i + 1 })));
  expect(body).toEqual([{ error: expect.any(String) }, ...counts]);
});

it('transactions go on while the shards are replaced, and count once', async () => {
  const keys = spread('moving');
  let isMoved = false;
  const count = async (own: readonly string[], edge: number) => {
    let done = 0;
    for (; !isMoved; done++) {
      const init = { edge, headers: { 'Idempotency-Key': `${own[0]}-${done}` } };
      const { results } = await waitUntil(async () => {
        const { status, body } = await atomic(increments(own), init);
        return status < 500 ? body : null;
      });
      expect(results.map(({ value }) => value)).toEqual(own.map(() => done + 1));
    }
    return own.map(() => `${done}`);
  };
  const counting = Promise.all([count(keys, 0), count(spread('other').slice(2), 1)]);
  await product.admin('/v1/config', { method: 'PATCH', json: { shards: { count: 3 } } });
  const kvShards = async () => (await product.api.shards()).filter(({ holds }) => holds === 'pairs');
  await Promise.race([counting, waitUntil(async () => (await kvShards()).length === 3, { pollMs: 250 })]);
  isMoved = true;
  const counted = (await counting).flat();
  expect(await redis(['MGET', ...keys, ...spread('other').slice(2)])).toEqual(counted);
});
