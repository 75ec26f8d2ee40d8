// Objects of another process, called through their namespace: which calls are batched, and that each settles
// independently.
import { afterEach, beforeEach, expect, it, vi } from 'vitest';
import { parseConfig } from '../../../../core/config/validate/parse-config.ts';
import { WINDOW_BYTES, WINDOW_CALLS } from '../../../../worker/processes/call-window.ts';
import {
  type CallReplies,
  NOT_STARTED,
  type ObjectCall,
} from '../../../../worker/processes/gateway-protocol.ts';
import { far, near } from '../../../../worker/processes/objects-elsewhere.ts';
import { RunningCalls } from '../../../../worker/processes/running-calls.ts';

type Stub = Record<string, (...given: unknown[]) => Promise<unknown>>;

const noFetch = () => Promise.reject(new Error('Not expected here'));

/** Creates a namespace whose objects run the test's function. */
function objects(run: (call: ObjectCall) => Promise<unknown>) {
  const journeys: string[][] = [];
  const call = (calls: readonly ObjectCall[]): Promise<CallReplies> => {
    journeys.push(calls.map(({ name, method }) => `${name}.${method}`));
    return new RunningCalls(calls.map(run)).nextReplies();
  };
  const namespace = far({ gateway: { call, fetch: noFetch }, binding: 'SHARD_REPLICA' });
  return { journeys, stub: (name: string) => namespace.get(namespace.idFromName(name)) as Stub };
}

beforeEach(() => {
  vi.useFakeTimers();
});
afterEach(() => {
  vi.useRealTimers();
});

it('get the calls of one turn as one batch', async () => {
  const { journeys, stub } = objects(async ({ name, method, given }) => [name, method, ...given]);
  const results = await Promise.all([stub('a').read?.(1), stub('b').write?.(2, 3)]);
  expect(results).toEqual([
    ['a', 'read', 1],
    ['b', 'write', 2, 3],
  ]);
  await stub('c').read?.();
  expect(journeys).toEqual([['a.read', 'b.write'], ['c.read']]);
});

it('reply and fail independently', async () => {
  const { journeys, stub } = objects(({ name }) => {
    if (name === 'fast') return Promise.resolve('fast');
    if (name === 'broken') return Promise.reject(Object.assign(new Error('full'), { overloaded: true }));
    return new Promise((resolve) => {
      setTimeout(() => resolve(name), name === 'slow' ? 1_000 : 3_000);
    });
  });
  const ended: unknown[] = [];
  const calls = ['slow', 'fast', 'broken', 'slowest'].map((name) =>
    stub(name)
      .read?.()
      .then(
        (reply) => ended.push(reply),
        ({ message, overloaded }) => ended.push([message, overloaded]),
      ),
  );
  await vi.advanceTimersByTimeAsync(20);
  expect(ended).toEqual(['fast', ['full', true]]);
  await vi.advanceTimersByTimeAsync(1_000);
  expect(ended.slice(2)).toEqual(['slow']);
  await vi.advanceTimersByTimeAsync(2_000);
  await Promise.all(calls);
  expect(ended.slice(3)).toEqual(['slowest']);
  expect(journeys).toHaveLength(1);
});

it('leave no call open once the last reply has come', async () => {
  const dispose = vi.fn();
  const last: CallReplies = { answered: [[0, { value: 'late' }]] };
  const more = Object.assign(async () => last, { [Symbol.dispose]: dispose });
  const namespace = far({
    gateway: { call: async () => ({ answered: [], more }), fetch: noFetch },
    binding: 'DIRECTORY',
  });
  expect(await (namespace.get(namespace.idFromName('a')) as Stub).read?.()).toBe('late');
  expect(dispose).toHaveBeenCalledOnce();
});

it('fail all at once when their process is gone', async () => {
  const call = () => Promise.reject(new Error('gone'));
  const namespace = far({ gateway: { call, fetch: noFetch }, binding: 'DIRECTORY' });
  const stub = namespace.get(namespace.idFromName('directory')) as Stub;
  const settled = await Promise.allSettled([stub.newest?.(), stub.current?.()]);
  for (const one of settled) {
    expect(one).toMatchObject({ reason: { message: expect.stringMatching(/is unreachable.*gone/) } });
  }
});

it.for([
  ['bytes', 4, new Uint8Array(WINDOW_BYTES / 4)],
  ['bytes behind a small view', 4, new Uint8Array(WINDOW_BYTES / 4).subarray(0, 1)],
  ['calls', WINDOW_CALLS, 'small'],
] as const)('get a limited number of %s while their process reads none', async ([, fitting, value]) => {
  const received: ObjectCall[] = [];
  let isReading = false;
  const call = (calls: readonly ObjectCall[]): Promise<CallReplies> => {
    received.push(...calls);
    // As for a request that has ended, the replies to the earlier calls never come.
    return isReading ? new RunningCalls(calls.map(async () => 'done')).nextReplies() : new Promise(() => {});
  };
  const namespace = far({ gateway: { call, fetch: noFetch }, binding: 'SHARD_REPLICA' });
  const write = (deadlineMs: number) =>
    (namespace.get(namespace.idFromName('a'), { deadlineMs }) as Stub)
      .write?.({ chunks: [value] })
      .catch(({ message }) => message);
  const startedAt = Date.now();
  for (let i = 0; i < fitting; i++) {
    void write(1_000);
    await Promise.resolve();
  }
  const abandoned = write(1_000);
  await vi.advanceTimersByTimeAsync(1);
  const patient = write(10_000);
  await vi.advanceTimersByTimeAsync(2_000);
  expect(await abandoned).toBe(NOT_STARTED);
  expect(received.map(({ deadlineAt }) => deadlineAt - startedAt)).toEqual(Array(fitting).fill(1_000));
  isReading = true;
  await vi.advanceTimersByTimeAsync(1_000);
  expect(await patient).toBe('done');
  expect(received).toHaveLength(fitting + 1);
});

it('are reached by their own fetch, which names the target object', async () => {
  const requests: Request[] = [];
  const fetch = async (request: Request) => {
    requests.push(request);
    return new Response('hello');
  };
  const namespace = far({ gateway: { call: noFetch, fetch }, binding: 'SHARD_REPLICA' });
  const stub = namespace.get(namespace.idFromName('über x')) as Stub;
  const response = (await stub.fetch?.('http://member/?a=1', { headers: { 'x-own': '1' } })) as Response;
  expect(await response.text()).toBe('hello');
  expect(requests[0]?.url).toBe('http://member/?a=1');
  expect(Object.fromEntries(requests[0]?.headers ?? [])).toEqual({
    'x-own': '1',
    'roundel-object': 'SHARD_REPLICA %C3%BCber%20x',
  });
});

it('can be awaited as any stub', async () => {
  const { stub, journeys } = objects(async () => 1);
  await stub('a');
  expect(journeys).toEqual([]);
});

it('give an edge the part of the configuration that is for its process', async () => {
  const parsed = parseConfig({ l1: { bytesMax: 1_000 } });
  const config = parsed.ok ? parsed.config : null;
  const reply = { version: 3, config };
  const part = { index: 1, of: 4 };
  const directory = { snapshot: async () => reply, current: async () => reply };
  const own = near({ namespace: { idFromName: () => ({}), get: () => directory }, part });
  const call = (calls: readonly ObjectCall[]) => new RunningCalls(calls.map(async () => reply)).nextReplies();
  const others = far({ gateway: { call, fetch: noFetch }, binding: 'DIRECTORY', part });
  for (const namespace of [own, others]) {
    const stub = namespace.get(namespace.idFromName('directory')) as Stub;
    expect(await stub.snapshot?.()).toMatchObject({ version: 3, config: { l1: { bytesMax: 250 } } });
    expect(await stub.current?.()).toEqual(reply);
  }
});
