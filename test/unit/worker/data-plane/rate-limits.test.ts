// Global rate limits at an edge whose counter is distant, slow or unreachable.
import { afterEach, beforeEach, expect, it, vi } from 'vitest';
import { RateWindows } from '../../../../core/site-rules/rate-windows.ts';
import { sleep } from '../../../../runtime/waiting.ts';
import { type GlobalCounter, RateLimits } from '../../../../worker/isolate/rate-limits.ts';

const RULE = { requests: 10, windowMs: 60_000, version: 1 };

beforeEach(() => void vi.useFakeTimers());
afterEach(() => void vi.useRealTimers());

function setUp(latencyMs = 2) {
  const limits = new RateLimits(() => Date.now(), { next: () => 0 });
  const object = new RateWindows();
  const link = { latencyMs, failures: 0, overloaded: false, calls: 0, reports: 0 };
  const counter: GlobalCounter = {
    name: 'a',
    background: { waitUntil: () => {} },
    reportUnreachable: () => link.reports++,
    async spend({ key, wanted, needed, rule }) {
      link.calls++;
      if (link.failures-- > 0) throw Object.assign(new Error('Planted'), { overloaded: link.overloaded });
      const grant = object.spend(key, wanted, needed, rule, Date.now());
      await sleep(link.latencyMs);
      return grant;
    },
  };
  /** How many of `count` concurrent requests pass. */
  const passing = async (count: number, rule = RULE, name = 'a') => {
    const all = Promise.all(
      Array.from({ length: count }, () => limits.takeShared('k', rule, { ...counter, name })),
    );
    await vi.runAllTimersAsync();
    return (await all).filter(({ isAllowed }) => isAllowed).length;
  };
  const spendElsewhere = (count: number) => object.spend('k', count, count, RULE, Date.now()).granted;
  return { link, passing, spendElsewhere };
}

it.each([2, 280, 2_500])(
  'holds the limit %i ms from the counter, with one call for all who wait',
  async (latencyMs) => {
    const { link, passing, spendElsewhere } = setUp(latencyMs);
    spendElsewhere(4);
    expect(await passing(12)).toBe(6);
    expect(link).toMatchObject({ calls: 2, reports: 0 });
  },
);

it('serves requests whose window ends before the grant arrives', async () => {
  expect(await setUp(1_200).passing(3, { ...RULE, windowMs: 1_000 })).toBe(3);
});

it('uses a late grant, and waits longer after it', async () => {
  const { link, passing, spendElsewhere } = setUp();
  await passing(1);
  link.latencyMs = 1_500;
  expect([await passing(1), link.reports]).toEqual([1, 1]);
  expect([await passing(1), link.calls]).toEqual([1, 2]);
  expect(spendElsewhere(10)).toBe(7);
  expect([await passing(5), link.reports]).toEqual([0, 1]);
});

it('retries a call that a restart broke', async () => {
  const { link, passing, spendElsewhere } = setUp();
  spendElsewhere(10);
  link.failures = 1;
  expect(await passing(1)).toBe(0);
});

it('admits only the known remainder while the counter is unreachable, and reports once per pause', async () => {
  const { link, passing, spendElsewhere } = setUp();
  spendElsewhere(6);
  await passing(1);
  link.failures = 100;
  expect([await passing(2), await passing(9), link.calls, link.reports]).toEqual([2, 1, 3, 1]);
  vi.advanceTimersByTime(1_000);
  expect([await passing(1), link.reports]).toEqual([0, 2]);
});

it('adds what it admitted alone to the count', async () => {
  const { link, passing, spendElsewhere } = setUp();
  link.failures = 2;
  expect(await passing(6)).toBe(6);
  vi.advanceTimersByTime(1_000);
  expect([await passing(1), spendElsewhere(10)]).toEqual([1, 3]);
});

it('pauses only calls to the counter that failed', async () => {
  const { link, passing, spendElsewhere } = setUp();
  spendElsewhere(10);
  link.failures = 2;
  expect([await passing(1), await passing(1, RULE, 'b')]).toEqual([1, 0]);
});

it('calls no counter while three are paused', async () => {
  const { link, passing } = setUp();
  Object.assign(link, { failures: 100, overloaded: true });
  for (const name of 'abcde') await passing(1, RULE, name);
  expect([link.calls, link.reports]).toEqual([3, 3]);
  vi.advanceTimersByTime(10_000);
  await passing(1, RULE, 'e');
  expect(link.calls).toBe(4);
});

it('follows a changed rule at once, whatever it was granted before', async () => {
  const { passing } = setUp();
  expect(await passing(11)).toBe(10);
  expect(await passing(1, { ...RULE, requests: 1_000, version: 2 })).toBe(1);
  expect(await passing(1, { ...RULE, version: 3 })).toBe(0);
  vi.advanceTimersByTime(1_000);
  expect(await passing(11, { ...RULE, windowMs: 1_000, version: 4 })).toBe(10);
});

it('does not retry at an overloaded counter', async () => {
  const { link, passing } = setUp();
  Object.assign(link, { failures: 1, overloaded: true });
  expect([await passing(1), await passing(1), link.calls]).toEqual([1, 1, 1]);
});
