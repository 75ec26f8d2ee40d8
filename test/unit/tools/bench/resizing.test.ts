// The checkers of the torture lab's scenario `resizing` and of the resize lab, on made-up records.
import { describe, expect, it } from 'vitest';
import { KnownEntries, knownValue } from '../../../../tools/bench/harness/known-entries.ts';
import { rowsOf } from '../../../../tools/bench/resize/run-resize.ts';
import { isEachCountedOnce, Ledger } from '../../../../tools/bench/torture/ledger.ts';
import { LockRecord } from '../../../../tools/bench/torture/lock-record.ts';

describe('a read of all accounts', () => {
  /** Client 0 has moved 10 from account 0 to 1. Client 1 is moving 5 from 1 to 2. */
  function ledgerOfTwo() {
    const ledger = new Ledger(3, 2);
    ledger.begin(0, { from: 0, to: 1, amount: 10 });
    ledger.acknowledge(0);
    ledger.begin(1, { from: 1, to: 2, amount: 5 });
    return ledger;
  }
  const without = { balances: [990, 1010, 1000], counts: [1, 0] };
  const withIt = { balances: [990, 1005, 1005], counts: [1, 1] };

  it.each([without, withIt])('may or may not show a transfer that is under way: %o', (audit) => {
    const ledger = ledgerOfTwo();
    expect(ledger.check(audit, ledger.done())).toBeNull();
  });

  it.each([
    ['half a transfer', [990, 1005, 1000], [1, 1], 'the accounts add up to 2995 instead of 3000'],
    ['a damaged balance', [990, Number.NaN, 1000], [1, 0], 'the accounts add up to NaN instead of 3000'],
    ['a lost transfer', [1000, 1000, 1000], [0, 0], 'client 0 has 0 transfers, but 1 were done before'],
    ['a doubled transfer', [980, 1020, 1000], [2, 0], 'client 0 has 2 transfers, but made 1'],
    ['money moved twice', [980, 1020, 1000], [1, 0], 'account 0 has 980 instead of 990'],
    ['a count without its money', [990, 1010, 1000], [1, 1], 'account 1 has 1010 instead of 1005'],
  ])('is wrong with %s', (_, balances, counts, fault) => {
    const ledger = ledgerOfTwo();
    expect(ledger.check({ balances, counts }, ledger.done())).toBe(fault);
  });

  it('must show what an earlier read has shown, but not what a concurrent one has', () => {
    const ledger = ledgerOfTwo();
    const concurrent = ledger.done();
    ledger.check(withIt, ledger.done());
    expect(ledger.check(without, concurrent)).toBeNull();
    expect(ledger.check(without, ledger.done())).toBe('client 1 has 0 transfers, but 1 were done before');
  });
});

it('notices a lost and a doubled increment, also if they cancel out', () => {
  expect(isEachCountedOnce([2, 1, 3], 3)).toBe(true);
  expect(isEachCountedOnce([1, 2, 3], 2)).toBe(false);
  expect(isEachCountedOnce([1, 2, 3], 4)).toBe(false);
  expect(isEachCountedOnce([1, 1, 3], 3)).toBe(false);
});

it('notices two holders of a lock', () => {
  const overlaps = (...grants: [lock: string, repliedAt: number, heldUntil: number][]) => {
    const record = new LockRecord();
    for (const [lock, repliedAt, heldUntil] of grants) {
      record.granted({ lock, fence: repliedAt, requestedAt: 0, grantedAt: repliedAt, heldUntil });
    }
    return record.overlaps();
  };
  expect(overlaps(['a', 3, 4], ['a', 1, 2], ['b', 1, 4])).toBe(0);
  expect(overlaps(['a', 2, 3], ['a', 4, 5], ['a', 1, 9])).toBe(2);
  // Its reply came after its TTL.
  expect(overlaps(['a', 1, 9], ['a', 5, 1])).toBe(0);
});

it('notices an entry that is missing, old, of another key or with another ETag, but allows for a failed write', () => {
  const entries = new KnownEntries(2);
  entries.acknowledge(0, 0, 'first');
  entries.acknowledge(0, entries.send(0), 'second');
  entries.send(0);
  expect(entries.isRight(0, knownValue(0, 1), 'second')).toBe(true);
  expect(entries.isRight(0, knownValue(0, 2), 'unknown')).toBe(true);
  expect(entries.isRight(0, undefined, undefined)).toBe(false);
  expect(entries.isRight(0, knownValue(0, 0), 'first')).toBe(false);
  expect(entries.isRight(0, knownValue(0, 3), 'second')).toBe(false);
  expect(entries.isRight(0, knownValue(1, 1), 'second')).toBe(false);
  expect(entries.isRight(0, knownValue(0, 1), 'other')).toBe(false);
});

it('tells a failed write that took effect late from the loss of the next one', () => {
  const entries = new KnownEntries(1);
  const [repeated, timedOut] = [entries.send(0), entries.send(0)];
  entries.acknowledge(0, repeated, '"0-a-0-mark"');
  entries.acknowledge(0, entries.send(0), '"0-c-0-mark"');
  expect(entries.isRight(0, knownValue(0, timedOut), '"0-d-0-mark"')).toBe(true);
  expect(entries.isRight(0, knownValue(0, timedOut), '"0-b-0-mark"')).toBe(false);
  expect(entries.isRight(0, knownValue(0, repeated), '"0-d-0-mark"')).toBe(false);
});

it('a resize misses its goals by one error, one wrong read or one slow write', () => {
  const calm = { writes: [5, 1_000, 5], reads: [2_000], errors: [], wrongReads: 0 };
  const missed = (changes: object) =>
    rowsOf(calm, { ...calm, ...changes }).flatMap(({ figure, met }) => (met === false ? figure : []));
  expect(missed({})).toEqual([]);
  expect(missed({ errors: ['503'] })).toEqual(['client errors']);
  expect(missed({ wrongReads: 1 })).toEqual(['wrong reads']);
  expect(missed({ writes: [5, 1_001, 5] })).toEqual(['longest pause of writes']);
});
