// The checks of the sharded world, on histories that are right and on the same with one thing wrong.
import { describe, expect, it } from 'vitest';
import { Violation } from '../../../../tools/simulate/engine/violation.ts';
import { checkFences } from '../../../../tools/simulate/sharded/checks/fences.ts';
import type { Operation, Step, Write } from '../../../../tools/simulate/sharded/checks/history.ts';
import { Owners } from '../../../../tools/simulate/sharded/checks/owners.ts';
import { checkSerializable } from '../../../../tools/simulate/sharded/checks/serializable.ts';

type Put = Extract<Write, { type: 'put' }>;

const unacknowledged = (key: string, value: string): Put => ({
  type: 'put',
  key,
  value,
  ttlMs: null,
  tags: [],
});
const put = (key: string, value: string, more: Partial<Put> = {}): Put => ({
  ...unacknowledged(key, value),
  result: { etag: `e${value}` },
  ...more,
});
const get = (key: string, value: string | null, etag = `e${value}`): Step => ({
  type: 'get',
  key,
  seen: value === null ? null : { value, etag },
});
const at = (from: number, until: number | null, ...steps: Step[]): Operation => ({
  kind: 'strict',
  by: 'c',
  steps,
  from,
  until,
});
const as = (kind: Operation['kind'], operation: Operation, ...after: Operation[]): Operation => ({
  ...operation,
  kind,
  after,
});

function broken(check: () => void): string | null {
  try {
    check();
    return null;
  } catch (error) {
    if (error instanceof Violation) return error.invariant;
    throw error;
  }
}

const violationOf = (...operations: Operation[]) =>
  broken(() => checkSerializable({ operations, calmAt: 0 }));

describe('the order of one key', () => {
  it('finds a lost write, and a changed etag', () => {
    const writes = [at(0, 1, put('a', '1')), at(2, 3, put('a', '2'))];
    expect(violationOf(...writes, at(4, 5, get('a', '2')))).toBeNull();
    expect(violationOf(...writes, at(4, 5, get('a', '1')))).toBe('I5');
    expect(violationOf(...writes, at(4, 5, get('a', '2', 'other')))).toBe('I5');
  });

  it('lets a write without a reply happen late, or never, but not twice', () => {
    const open = at(0, null, { type: 'increment', key: 'n', by: 5 });
    expect(violationOf(open, at(4, 5, get('n', null)))).toBeNull();
    expect(violationOf(open, at(4, 5, get('n', null)), at(6, 7, get('n', '5')))).toBeNull();
    expect(violationOf(open, at(6, 7, get('n', '10')))).toBe('I5');
  });

  it('finds a condition that should have failed', () => {
    const writes = [at(0, 1, put('a', '1')), at(2, 3, put('a', '2'))];
    const swap = (etag: string) => at(4, 5, put('a', '3', { condition: { type: 'etag', etag } }));
    expect(violationOf(...writes, swap('e2'))).toBeNull();
    expect(violationOf(...writes, swap('e1'))).toBe('I5');
  });

  it('finds a TTL that expires early or never, and an entry that comes back', () => {
    const lock = at(0, 1, put('a', '1', { ttlMs: 1_000 }));
    expect(violationOf(lock, at(900, 901, get('a', '1')), at(1_000, 1_001, get('a', null)))).toBeNull();
    expect(violationOf(lock, at(900, 901, get('a', null)))).toBe('I5');
    expect(violationOf(lock, at(2_000, 2_001, get('a', '1')))).toBe('I5');
    expect(violationOf(lock, at(990, 991, get('a', null)), at(992, 993, get('a', '1')))).toBe('I5');
    const renewal = at(500, 501, {
      type: 'touch',
      key: 'a',
      ttlMs: 1_000,
      result: { etag: 'e1', existed: true },
    });
    expect(violationOf(lock, renewal, at(1_200, 1_201, get('a', '1')))).toBeNull();
    expect(violationOf(lock, renewal, at(1_200, 1_201, get('a', null)))).toBe('I5');
  });

  it('finds a purge that misses an entry, removes another, or happens twice', () => {
    const purge = (tag: string) => at(2, 20, { type: 'purge', key: 'a', tag });
    const first = at(0, 1, put('a', '1', { tags: ['x'] }));
    expect(violationOf(first, purge('x'), at(21, 22, get('a', null)))).toBeNull();
    expect(violationOf(first, purge('x'), at(21, 22, get('a', '1')))).toBe('I5');
    expect(violationOf(first, purge('y'), at(21, 22, get('a', null)))).toBe('I5');
    const again = [first, purge('x'), at(3, 4, get('a', null)), at(5, 6, put('a', '2', { tags: ['x'] }))];
    expect(violationOf(...again, at(21, 22, get('a', '2')))).toBeNull();
    expect(violationOf(...again, at(21, 22, get('a', null)))).toBe('I5');
  });
});

describe('the order of transactions', () => {
  const first = at(0, 1, put('a', '1'), put('b', '1'));

  it('finds half a transaction, with or without a reply', () => {
    const acknowledged = at(2, 10, put('a', '2'), put('b', '2'));
    expect(violationOf(first, acknowledged, at(3, 4, get('a', '2'), get('b', '2')))).toBeNull();
    expect(violationOf(first, acknowledged, at(3, 4, get('a', '2'), get('b', '1')))).toBe('I19');
    const open = at(2, null, unacknowledged('a', '2'), unacknowledged('b', '2'));
    expect(violationOf(first, open, at(3, 4, get('b', '1')), at(5, 6, get('a', '2')))).toBeNull();
    expect(violationOf(first, open, at(3, 4, get('a', '2')), at(5, 6, get('b', '1')))).toBe('I19');
  });

  it('finds write skew', () => {
    const checks = (key: string): Step => ({
      type: 'touch',
      key,
      ttlMs: 'keep',
      condition: { type: 'etag', etag: 'e1' },
    });
    const one = at(2, 5, checks('a'), put('b', '2'));
    expect(violationOf(first, one, at(2, 5, put('a', '3')))).toBeNull();
    expect(violationOf(first, one, at(2, 5, checks('b'), put('a', '3')))).toBe('I19');
  });

  it('finds an export that shows no one instant', () => {
    const writes = [first, at(3, 4, put('a', '2')), at(5, 6, put('b', '2'))];
    expect(violationOf(...writes, as('export', at(2, 9, get('a', '2'), get('b', '1'))))).toBeNull();
    expect(violationOf(...writes, as('export', at(2, 9, get('a', '1'), get('b', '2'))))).toBe('I20');
  });
});

describe('weaker reads', () => {
  const [old, own] = [at(0, 1, put('a', '1')), at(2, 3, put('a', '2'))];

  it('may be old, but not older than their session or their bound', () => {
    expect(violationOf(old, own, as('session', at(1.5, 5, get('a', '1'))))).toBeNull();
    expect(violationOf(old, own, as('session', at(1.5, 5, get('a', '1')), own))).toBe('I7');
    expect(violationOf(old, own, as('bounded', at(4, 5, get('a', '1'))))).toBe('I8');
  });

  it('finds a watch that goes back', () => {
    const watched = (value: string, until: number, ...after: Operation[]) =>
      as('watch', at(0, until, get('a', value)), ...after);
    const [early, late] = [watched('1', 8), watched('2', 8)];
    expect(violationOf(old, own, early, watched('2', 9, early))).toBeNull();
    expect(violationOf(old, own, late, watched('1', 9, late))).toBe('I15');
  });
});

describe('fences', () => {
  const granted = (from: number, etag: string, fence: number) =>
    at(from, from + 1, put('a', etag, { result: { etag, fence } }));
  const renewed = (fence: number) =>
    at(2, 3, { type: 'touch', key: 'a', ttlMs: 5, result: { etag: 'x', fence } });

  it('must grow, and stay with their etag', () => {
    expect(broken(() => checkFences([granted(0, 'x', 7), renewed(7), granted(4, 'y', 8)]))).toBeNull();
    expect(broken(() => checkFences([granted(0, 'x', 7), granted(4, 'y', 7)]))).toBe('I14');
    expect(broken(() => checkFences([granted(0, 'x', 7), renewed(9)]))).toBe('I14');
  });
});

describe('the owners of a key', () => {
  it('serve it only while the map assigns it to them', () => {
    const owners = new Owners();
    owners.recordMap(0, () => 'old');
    expect(broken(() => owners.checkServed('new', 'a', 5))).toBe('I17');
    owners.recordMap(10, () => 'new');
    expect(broken(() => owners.checkServed('new', 'a', 9))).toBeNull();
    expect(broken(() => owners.checkServed('old', 'a', 9))).toBeNull();
    expect(broken(() => owners.checkServed('old', 'a', 11))).toBe('I17');
  });
});
