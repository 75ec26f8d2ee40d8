// Which stored rows a replica evicts first, and that it finds every row in time.
import { describe, expect, it } from 'vitest';
import type { RowAddress } from '../../../core/replication/state/commands.ts';
import { EvictionRanks, type RankedRow } from '../../../durable-objects/storage/eviction-ranks.ts';

const row = (name: string, bytes = 10): RankedRow => ({ key: name, variant: '', bytes });
const names = (rows: readonly RankedRow[]): string[] => rows.map(({ key }) => key);

/** Rows in the order of their numbers, as a store would read them. */
function stored(count: number) {
  const rows = new Map(Array.from({ length: count }, (_, i) => [i + 1, row(`row-${i + 1}`)]));
  let reads = 0;
  const read = (after: RowAddress | null, limit: number) => {
    reads += 1;
    const from = Number(after?.key.slice('row-'.length) ?? 0);
    return [...rows].flatMap(([id, one]) => (id > from ? [one] : [])).slice(0, limit);
  };
  const bytes = (): number => 10 * rows.size;
  const remove = (ranks: EvictionRanks, gone: readonly RankedRow[]) => {
    for (const one of gone) {
      for (const [id, { key }] of rows) if (key === one.key) rows.delete(id);
      ranks.remove(one);
    }
  };
  return { rows, read, bytes, remove, reads: () => reads };
}

const nothing = () => [];

describe('EvictionRanks', () => {
  it('picks only as many rows as free the needed bytes, within a limit, the least recently used first', () => {
    const ranks = new EvictionRanks(nothing);
    for (const name of ['a', 'b', 'c', 'd', 'e']) ranks.put(row(name));
    ranks.use(row('a'));
    expect(names(ranks.victims(11, 9, 50))).toEqual(['b', 'c']);
    expect(names(ranks.victims(99, 1, 50))).toEqual(['d']);
    expect(ranks.victims(0, 9, 50)).toEqual([]);
  });

  it('does not pick a row again while it is being removed, but picks it later if it was never removed', () => {
    const ranks = new EvictionRanks(nothing);
    ranks.put(row('a'));
    expect(names(ranks.victims(5, 9, 10))).toEqual(['a']);
    const later = Array.from({ length: 16 }, () => names(ranks.victims(5, 9, 10)));
    expect(later.slice(0, 15).flat()).toEqual([]);
    expect(later[15]).toEqual(['a']);
  });

  it('keeps a row that is written or used after it was picked', () => {
    const ranks = new EvictionRanks(nothing);
    for (const name of ['a', 'b', 'c']) ranks.put(row(name));
    expect(names(ranks.victims(20, 9, 30))).toEqual(['a', 'b']);
    ranks.use(row('a'));
    ranks.put(row('b', 20));
    expect(ranks.count).toBe(3);
    ranks.remove(row('b'));
    expect(ranks.count).toBe(2);
    ranks.put(row('b', 20));
    expect(names(ranks.victims(5, 9, 40))).toEqual(['c']);
  });

  it('keeps the variants of a key apart', () => {
    const ranks = new EvictionRanks(nothing);
    ranks.put({ key: 'a', variant: '', bytes: 10 });
    ranks.put({ key: '', variant: 'a', bytes: 10 });
    ranks.remove({ key: 'a', variant: '' });
    expect(ranks.victims(99, 9, 10)).toEqual([{ key: '', variant: 'a', bytes: 10 }]);
  });

  it('reads the rows that were stored before the start only when space is needed', () => {
    const store = stored(3);
    const ranks = new EvictionRanks(store.read);
    ranks.use(row('row-1'));
    expect(store.reads()).toBe(0);
    expect(names(ranks.victims(15, 9, store.bytes()))).toEqual(['row-2', 'row-3']);
    expect(store.reads()).toBe(1);
  });

  it('reads nothing more once it knows all stored rows', () => {
    const store = stored(3);
    const ranks = new EvictionRanks(store.read);
    for (let i = 0; i < 5; i++) ranks.victims(0, 9, store.bytes());
    expect(store.reads()).toBe(1);
  });

  it('tracks a bounded number of rows, and still evicts every row in time', { tags: 'slow' }, () => {
    const store = stored(5_000);
    const ranks = new EvictionRanks(store.read, 100);
    const gone = new Set<string>();
    for (let round = 0; round < 2_000 && store.rows.size > 0; round++) {
      const victims = ranks.victims(100, 20, store.bytes());
      for (const name of names(victims)) {
        expect(gone.has(name)).toBe(false);
        gone.add(name);
      }
      store.remove(ranks, victims);
      expect(ranks.count).toBeLessThanOrEqual(100);
    }
    expect(gone.size).toBe(5_000);
  });
});
