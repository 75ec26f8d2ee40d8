// When a process has no descriptors left for further connections, and when its connections must be counted.
import { expect, it } from 'vitest';
import {
  connectionsMaxOf,
  DescriptorBudget,
  queuedMaxOf,
} from '../../../../core/support/overload/descriptor-budget.ts';

/** 8,000.3 usable descriptors, for 2,000 connections. */
const LIMIT = 10_027;

function budgetAfter(census: { descriptors: number; accepted: number } | null, queued = 0) {
  const budget = new DescriptorBudget(LIMIT);
  if (census) budget.recordCensus({ nowMs: 5_000, ...census });
  return (descriptors: number, nowMs = 5_000) => {
    budget.record({ nowMs, descriptors }, () => queued);
    return budget;
  };
}

it.each([
  [1_024, 128, 64],
  [20_000, 4_244, 2_122],
  [524_288, 117_708, 58_854],
  [Infinity, Infinity, Infinity],
])('a limit of %d descriptors leaves room for %d connections, %d of them queued', (limit, ...expected) => {
  expect([connectionsMaxOf(limit), queuedMaxOf(limit)]).toEqual(expected);
});

it('without a census, all descriptors count as those of clients', () => {
  const at = budgetAfter(null);
  expect([3_998, 4_000, 8_000, 8_001].map((count) => at(count).state)).toEqual([
    'room',
    'maybe-full',
    'maybe-full',
    'full',
  ]);
});

it('is full with as many idle clients as could all send a request', () => {
  expect(budgetAfter({ descriptors: 4_100, accepted: 1_999 })(4_100).state).toBe('room');
  expect(budgetAfter({ descriptors: 4_100, accepted: 2_000 })(4_100).state).toBe('full');
});

it('counts the accept queue at each check, without waiting for a census', () => {
  const budget = budgetAfter({ descriptors: 2_500, accepted: 1_200 })(2_500);
  const stateWith = (queued: number) => {
    budget.record({ nowMs: 5_001, descriptors: 2_500 }, () => queued);
    return budget.state;
  };
  expect([799, 800, 0].map(stateWith)).toEqual(['room', 'full', 'room']);
});

it('reads the accept queue only in a crowd', () => {
  expect([2_000, 2_001].map((count) => budgetAfter(null, 2_000)(count).state)).toEqual(['room', 'full']);
});

it('takes new descriptors for clients, until a census shows that they are backend sockets', () => {
  const at = budgetAfter({ descriptors: 3_700, accepted: 1_800 });
  expect([4_098, 4_100].map((count) => at(count).state)).toEqual(['room', 'maybe-full']);
  expect(budgetAfter({ descriptors: 7_300, accepted: 1_800 })(7_300).state).toBe('room');
});

it('does not count twice the clients that came while the census was taken', () => {
  const at = budgetAfter({ descriptors: 2_100, accepted: 1_800 });
  expect([3_998, 4_000].map((count) => at(count).state)).toEqual(['room', 'maybe-full']);
});

it('leaves less room by the descriptors that clients have left behind', () => {
  const at = budgetAfter({ descriptors: 4_000, accepted: 100 });
  expect([5_998, 6_000].map((count) => at(count).state)).toEqual(['room', 'maybe-full']);
});

it('has that room again as soon as those descriptors are closed', () => {
  const at = budgetAfter({ descriptors: 7_000, accepted: 100 }, 300);
  expect([7_000, 6_800, 6_796].map((count) => at(count).state)).toEqual(['full', 'full', 'room']);
});

it("does not count a predecessor's connections, for which it has no descriptors", () => {
  expect(budgetAfter({ descriptors: 3_000, accepted: 9_000 })(3_000).state).toBe('room');
});

it('forgets the census when the crowd has left', () => {
  const at = budgetAfter({ descriptors: 6_000, accepted: 1_500 });
  expect([4_000, 2_001, 4_000, 2_000, 4_000].map((count) => at(count).state)).toEqual([
    'room',
    'room',
    'room',
    'room',
    'maybe-full',
  ]);
});

it('asks for a census only in a crowd, and then every second', () => {
  expect([2_000, 2_001].map((count) => budgetAfter(null)(count).needsCensus)).toEqual([false, true]);
  const at = budgetAfter({ descriptors: 4_000, accepted: 1_000 });
  expect([5_999, 6_000].map((nowMs) => at(4_000, nowMs).needsCensus)).toEqual([false, true]);
});

it('asks sooner when half of the room may be used, or a full process may have room', () => {
  const needs = (accepted: number, queued: number, counts: number[]) =>
    counts.map((count) => budgetAfter({ descriptors: 5_000, accepted }, queued)(count).needsCensus);
  expect(needs(1_500, 0, [3_000, 5_498, 5_500])).toEqual([false, false, true]);
  expect(needs(1_500, 100, [5_398, 5_400])).toEqual([false, true]);
  expect(needs(2_000, 0, [6_000, 5_000, 4_998])).toEqual([false, false, true]);
  expect(needs(2_100, 0, [4_800, 4_798])).toEqual([false, true]);
});

it('is checked more often as its room shrinks', () => {
  expect([0, 2_000, 4_000].map((count) => budgetAfter(null)(count).checkInMs)).toEqual([80, 40, 5]);
  expect(budgetAfter({ descriptors: 2_002, accepted: 1_000 })(2_002).checkInMs).toBe(40);
});
