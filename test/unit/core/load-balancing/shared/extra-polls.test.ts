// How often isolates may poll the Directory only to report, and what such a poll carries.
import { expect, it } from 'vitest';
import {
  CREDIT_MAX,
  INVITED_MAX,
  PollBudget,
} from '../../../../../core/load-balancing/shared/poll-budget.ts';
import { REPORTED_MAX, ReportOutbox } from '../../../../../core/load-balancing/shared/report-outbox.ts';

const A = { version: 1, pool: 'web', backend: 'a' };
const keys = () => ({
  path: 1,
  endpoint: 2,
  request: 3,
  client: 4,
  pin: null,
  isSafe: true,
  isOwnError: true,
  dataCenter: null,
});

/** Every request fails, in an isolate of its own. Returns the extra polls of each second. */
function outage(perSecond: number, seconds: number): number[] {
  const budget = new PollBudget();
  return Array.from({ length: seconds }, (_, second) => {
    const [nowMs, isBusy] = [1_000 * (second + 1), perSecond >= 50];
    const isolates = Array.from({ length: perSecond }, () => {
      const [outbox, extraPolls] = [new ReportOutbox(), budget.recordPoll(false, isBusy, nowMs)];
      outbox.follow({ ...(extraPolls && { extraPolls }) }, nowMs);
      return outbox;
    });
    const reporting = isolates.filter((outbox) => outbox.scheduleExtraPoll(nowMs) !== null);
    for (const outbox of reporting)
      budget.recordPoll(outbox.take(1, 0, nowMs)?.isExtra === true, isBusy, nowMs);
    return reporting.length;
  });
}

it('bounds the reports of a large site in a total outage', () => {
  expect(outage(1_000, 5)).toEqual(Array(5).fill(INVITED_MAX));
});

it('thins out the reports of a small site that go on in vain, but never ends them', () => {
  const polls = outage(1, 2_000);
  expect(polls.slice(0, CREDIT_MAX)).not.toContain(0);
  expect(polls.slice(1_000).filter(Boolean).length).toBeCloseTo(200, -1);
});

it('spaces the polls of an isolate, and outlives a request that is cancelled before its poll', () => {
  const outbox = new ReportOutbox();
  expect([outbox.scheduleExtraPoll(0), outbox.scheduleExtraPoll(1)]).toEqual([0, null]);
  outbox.take(1, 0, 2);
  expect([300, 400, 1_999, 2_000].map((at) => outbox.scheduleExtraPoll(at))).toEqual([700, null, null, 0]);
});

it.each([
  ['pause', [false, false, true]],
  ['soon', [true, false, false]],
  ['none', [false, false, false]],
] as const)('follows the advice "%s"', (extraPolls, expected) => {
  const outbox = new ReportOutbox();
  outbox.follow({ extraPolls }, 0);
  expect([1_000, 10_000, 60_000].map((at) => outbox.scheduleExtraPoll(at) !== null)).toEqual(expected);
});

it('carries a bounded sample, of the current configuration only', () => {
  const outbox = new ReportOutbox();
  for (let i = 0; i < 1_000; i++) outbox.addAttempt(A, 'server-error', keys, 0);
  expect(outbox.take(1, 0, 0)?.attempts).toHaveLength(REPORTED_MAX);
  outbox.addAttempt(A, 'server-error', keys, 0);
  expect(outbox.take(2, 0, 0)).toBeNull();
  for (const version of [1, 2, 1]) outbox.addAttempt({ ...A, version }, 'server-error', keys, version);
  expect(outbox.take(2, 0, 10)?.attempts).toMatchObject([{ ageMs: 8 }]);
});
