// When a process has no descriptors or no memory left for further connections, and when it has them again.
import { describe, expect, it } from 'vitest';
import {
  ConnectionBudget,
  connectionsMaxOf,
  type Limits,
} from '../../../../core/support/overload/connection-budget.ts';

/** 8,000.3 usable descriptors, for 2,000 connections. */
const LIMITS: Limits = { descriptors: 10_027, memoryBytes: 1e12, processes: 1, serving: 1 };

function budgetAfter(census: { descriptors: number; accepted: number } | null, queued = 0) {
  const budget = new ConnectionBudget(LIMITS);
  if (census) budget.recordCensus({ nowMs: 0, usedBytes: 0, ...census });
  return (descriptors: number) => {
    budget.record(descriptors, queued);
    return budget;
  };
}

const areFull = (at: ReturnType<typeof budgetAfter>, counts: readonly number[]) =>
  counts.map((count) => at(count).shortage === 'descriptors');

it.each([
  [1_024, 128],
  [20_000, 4_244],
  [524_288, 117_708],
  [Infinity, Infinity],
])('a limit of %d descriptors leaves room for %d connections', (limit, expected) => {
  expect(connectionsMaxOf(limit)).toBe(expected);
});

it.each([
  ['without a census, all descriptors are those of clients', null, 0, 4_000],
  ['the accept queue counts, also of a process without clients', null, 1_990, 20],
  ['idle clients could all send a request', { descriptors: 4_100, accepted: 1_999 }, 0, 4_102],
  ['new descriptors are those of clients', { descriptors: 3_700, accepted: 1_800 }, 0, 4_100],
  ['until a census shows that they are backend sockets', { descriptors: 7_200, accepted: 1_800 }, 0, 7_600],
  ['descriptors that clients have left behind take room', { descriptors: 4_000, accepted: 100 }, 0, 6_000],
  ['which is free as soon as they are closed', { descriptors: 7_000, accepted: 100 }, 300, 6_800],
  ["a predecessor's connections have no descriptors here", { descriptors: 3_000, accepted: 9_000 }, 0, 4_000],
])('%s', (_, census, queued, fullAt) => {
  expect(areFull(budgetAfter(census, queued), [fullAt - 2, fullAt])).toEqual([false, true]);
});

it('stays full until it has room for more than eight connections', () => {
  const counts = [3_998, 4_000, 3_998, 3_984, 3_982, 3_998];
  expect(areFull(budgetAfter(null), counts)).toEqual([false, true, true, true, false, false]);
});

it('forgets the census when the crowd has left', () => {
  const at = budgetAfter({ descriptors: 6_000, accepted: 1_500 });
  expect(areFull(at, [4_000, 512, 4_000, 511, 4_000])).toEqual([false, false, false, false, true]);
});

it('is checked more often as its room shrinks', () => {
  expect([0, 2_000, 4_000].map((count) => budgetAfter(null)(count).checkInMs)).toEqual([80, 40, 5]);
});

describe('with 2 GB for two serving processes and a third', () => {
  const BASE_BYTES = 300e6;

  /** Clients connect for as long as there is room, and take their memory up to 3 s later. Returns their number. */
  function fill(bytesEach: number, limits: Partial<Limits> = {}, keptBytes = 0) {
    const budget = new ConnectionBudget({
      descriptors: Infinity,
      memoryBytes: 2e9,
      processes: 3,
      serving: 2,
      ...limits,
    });
    let [accepted, settled] = [0, 0];
    for (let nowMs = 0; nowMs < 180_000; nowMs += 100) {
      if (nowMs % 3_000 === 0) settled = accepted;
      budget.recordCensus({
        nowMs,
        descriptors: 4 * accepted,
        accepted,
        usedBytes: Math.max(keptBytes, BASE_BYTES + 2 * settled * bytesEach),
      });
      for (budget.record(4 * accepted, 0); budget.shortage === null;) budget.record(4 * ++accepted, 0);
    }
    return { budget, connections: 2 * accepted };
  }

  it.each([2e6, 215e3])('admits connections of %d bytes until three quarters are used', (bytesEach) => {
    const { budget, connections } = fill(bytesEach);
    expect(budget.shortage).toBe('memory');
    expect((BASE_BYTES + connections * bytesEach) / 1.5e9).toBeCloseTo(1, 1);
  });

  it.each([
    [1.5e9, 1.7e9],
    [1.75e9, 1.8e9],
  ])(
    'lets a later crowd reuse the %d bytes that the processes have kept, and grow to %d',
    (keptBytes, bytesMax) => {
      const { connections } = fill(2e6, {}, keptBytes);
      expect((BASE_BYTES + connections * 2e6) / bytesMax).toBeCloseTo(1, 1);
    },
  );

  it('admits 450 again, although the processes keep their memory', () => {
    const { budget } = fill(215e3);
    const shortages = [225, 224].map((accepted, i) => {
      budget.record(4 * accepted, 0);
      budget.recordCensus({
        nowMs: 200_000 + 3_000 * i,
        descriptors: 4 * accepted,
        accepted,
        usedBytes: 1.9e9,
      });
      return budget.shortage;
    });
    expect(shortages).toEqual(['memory', null]);
  });

  it('does not take database files for clients', () => {
    const { budget } = fill(215e3);
    budget.record(2_000, 0);
    budget.recordCensus({ nowMs: 200_000, descriptors: 2_000, accepted: 0, usedBytes: 1.9e9 });
    expect(budget.shortage).toBeNull();
  });

  it('serves some clients in a container that is too small', () => {
    expect(fill(2e6, { memoryBytes: 256e6 }).connections).toBe(128);
  });
});
