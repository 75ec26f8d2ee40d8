// The histories that the torture lab records: the linearizability checker can read them, and finds a lost write.
import { expect, it } from 'vitest';
import { type Grant, LockRecord } from '../../../../tools/bench/torture/lock-record.ts';
import { RecordedHistory } from '../../../../tools/bench/torture/recorded-history.ts';
import { KeyRecord, largeValue } from '../../../../tools/bench/torture/redis-record.ts';
import { differing } from '../../../../tools/bench/torture/round-trip.ts';
import { checkHistory } from '../../../../tools/linearize/check-history.ts';
import { readHistory } from '../../../../tools/linearize/read-history.ts';

const MEMORY_BYTES = 64 * 2 ** 20;

/** The checker's result for a write with an unknown outcome, an acknowledged write, and a read at the end. */
function resultOf(readLast: string | null): string {
  const history = new RecordedHistory();
  const [first, second] = [history.newProcess(), history.newProcess()];
  history.add(first, 'invoke', 'put', 'k "1"', 'a');
  history.add(first, 'info', 'put', 'k "1"', 'a');
  history.add(second, 'invoke', 'put', 'k "1"', 'b');
  history.add(second, 'ok', 'put', 'k "1"', 'b');
  history.add(second, 'invoke', 'get', 'k "1"', null);
  history.add(second, 'ok', 'get', 'k "1"', readLast);
  expect(history.events).toBe(6);
  return checkHistory(readHistory(history.text()), MEMORY_BYTES).verdict;
}

it('the checker accepts a recorded history without errors, and finds the lost write in another one', () => {
  expect(resultOf('b')).toBe('linearizable');
  expect(resultOf('a')).toBe('linearizable');
  expect(resultOf(null)).toBe('not-linearizable');
});

it('locks are checked by their fences, in the order of real time', () => {
  const misplaced = (...grants: [fence: number, sentAt: number, repliedAt: number][]) => {
    const record = new LockRecord();
    for (const [fence, sentAt, repliedAt] of grants) {
      record.granted({
        lock: 'a',
        fence,
        requestedAt: sentAt,
        grantedAt: repliedAt,
        heldUntil: repliedAt,
      } satisfies Grant);
    }
    return record.outOfOrderFences();
  };
  expect(misplaced([1, 0, 1], [2, 2, 3], [3, 4, 5])).toBe(0);
  // Both were requested at the same time, so any order is right.
  expect(misplaced([2, 0, 3], [1, 1, 2])).toBe(0);
  expect(misplaced([2, 0, 1], [1, 2, 3])).toBe(1);
  expect(misplaced([1, 0, 1], [1, 2, 3])).toBe(1);
  expect(misplaced([Number.NaN, 0, 1])).toBe(1);
});

it('what a lock protects refuses clients that were overtaken', () => {
  const record = new LockRecord();
  for (const fence of [1, 2, 1, 2]) record.use('a', fence);
  record.use('b', 1);
  expect(record.refused).toBe(1);
});

it('notices a Redis write that is lost, doubled, invented or damaged, but allows for unknown outcomes', () => {
  const record = new KeyRecord();
  record.acknowledged.push(1, 3);
  record.unknown.push(2);
  const collections = ['1 3', '1 2 3', '1', '1 3 3', '1 3 4'].map((members) => members.split(' '));
  expect(collections.map((members) => record.isCollection(members))).toEqual([
    true,
    true,
    false,
    false,
    false,
  ]);
  expect([1, 2, 3, 4].map((count) => record.isCount(count))).toEqual([false, true, true, false]);
  const values = [3, 2, 1].map((number) => largeValue('k', number));
  const damaged = [largeValue('k', 3).subarray(0, -1), largeValue('other', 3), null];
  const results = [...values, ...damaged].map((value) => record.isLargeValue('k', value));
  expect(results).toEqual([true, true, false, false, false, false]);
});

it('notices an entry that a restore has lost, added, changed or left without its expiry', () => {
  const entry = { content: 'a', expiresAt: 100_000 };
  const before = { same: entry, lost: entry, changed: entry, eternal: entry };
  const after = {
    same: { ...entry, expiresAt: 100_500 },
    changed: { ...entry, content: 'b' },
    eternal: { ...entry, expiresAt: null },
    added: entry,
  };
  const found = differing(new Map(Object.entries(before)), new Map(Object.entries(after)));
  expect(found).toEqual(['lost', 'changed', 'eternal', 'added']);
});
