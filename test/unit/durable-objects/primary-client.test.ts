// An object's calls to a shard's primary, against replicas that follow a script.
import { afterEach, beforeEach, describe, expect, it, vi } from 'vitest';
import { seededRandom } from '../../../core/random.ts';
import type { ShardGroup } from '../../../durable-objects/interfaces/directory.ts';
import type { SubmitRequest } from '../../../durable-objects/interfaces/shard-replica.ts';
import { PrimaryClient } from '../../../durable-objects/shared/primary-client.ts';
import { TRY_MS } from '../../../runtime/retry-loop.ts';

const GROUP = {
  shard: 0,
  groupId: 'g',
  members: ['a', 'b', 'c'].map((name) => ({ name, region: 'weur' })),
} as unknown as ShardGroup;
const PURGED = {
  type: 'results',
  results: [],
  bookmark: { view: 0, op: 1 },
  limitMs: 0,
  view: 0,
  matched: 3,
};
const NOT_PRIMARY = { type: 'not-primary', view: 1, primary: 1 };
const RECOVERING = { type: 'not-ready', reason: 'recovering' };

/** A reply, or a function that produces it. */
type Step = object | (() => Promise<object>);

const silence = () => new Promise<never>(() => {});

function clientOf(script: Step[]) {
  const called: number[] = [];
  const submit = async ({ to }: SubmitRequest) => {
    called.push(to.member);
    const step = script.shift() ?? silence;
    return typeof step === 'function' ? step() : step;
  };
  const namespace = { idFromName: () => ({}), get: () => ({ submit }) } as unknown as DurableObjectNamespace;
  const client = new PrimaryClient(namespace, () => Date.now(), seededRandom(1));
  const purge = async (deadlineMs = 10_000) => {
    const submitting = client.submit(GROUP, 1, [], Date.now() + deadlineMs, true);
    await vi.runAllTimersAsync();
    return submitting;
  };
  return { purge, called };
}

beforeEach(() => void vi.useFakeTimers());
afterEach(() => void vi.useRealTimers());

describe('the count of a purge', () => {
  it.each<[string, Step[]]>([
    ['no failure', []],
    ['a redirect to the primary', [NOT_PRIMARY]],
    ['a replica that was not ready', [RECOVERING]],
  ])('is known after %s', async (_, failures) => {
    expect(await clientOf([...failures, PURGED]).purge()).toMatchObject({ type: 'results', matched: 3 });
  });

  it.each<[string, Step[]]>([
    ['a partly applied call and a redirect', [{ ...NOT_PRIMARY, isPartlyDone: true }]],
    ['a partly applied call to a replica that was not ready', [{ ...RECOVERING, isPartlyDone: true }]],
    ['a partly applied call and a later refusal', [{ ...RECOVERING, isPartlyDone: true }, NOT_PRIMARY]],
    ['a deposed primary', [{ ...NOT_PRIMARY, type: 'deposed' }]],
    ['a timeout', [silence]],
    ['a lost connection', [() => Promise.reject(new Error('Network connection lost.'))]],
  ])('is unknown after %s', async (_, failures) => {
    expect(await clientOf([...failures, PURGED]).purge()).toMatchObject({ type: 'results', matched: null });
  });
});

it('begins the next call at the primary that replied', async () => {
  const { purge, called } = clientOf([NOT_PRIMARY, { ...PURGED, view: 1 }, { ...PURGED, view: 1 }]);
  await purge();
  await purge();
  expect(called).toEqual([0, 1, 1]);
});

it('reports at once that the keys have moved', async () => {
  const { purge, called } = clientOf([{ type: 'not-ready', reason: 'moved' }]);
  expect(await purge()).toMatchObject({ type: 'failed', isMoved: true });
  expect(called).toEqual([0]);
});

it('makes no attempt after its deadline, even if the first one outlasted its timeout', async () => {
  const stalled = async () => {
    vi.setSystemTime(Date.now() + 4 * TRY_MS);
    return NOT_PRIMARY;
  };
  const late = clientOf([stalled, PURGED]);
  expect(await late.purge(3 * TRY_MS)).toMatchObject({ type: 'failed' });
  expect(late.called).toEqual([0]);
  expect(await clientOf([stalled, PURGED]).purge(5 * TRY_MS)).toMatchObject({ type: 'results' });
});
