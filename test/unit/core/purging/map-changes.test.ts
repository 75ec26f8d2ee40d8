// Purges while groups are replaced, renumbered or added, and the barrier that keeps them apart from a handover.
import { describe, expect, it } from 'vitest';
import { HOLD_PURGES_MS } from '../../../../core/purging/pair-barrier.ts';
import type { PurgedGroup, PurgedMap } from '../../../../core/purging/plan-purge.ts';
import { PurgeBook } from '../../../../core/purging/purge-book.ts';
import type { PurgeSelection } from '../../../../core/purging/purge-selection.ts';
import { strictAfterMs } from '../../../../core/replication/state/strict-purge.ts';
import { MemoryIntents } from '../../../../tools/simulate/engine/memory-intents.ts';

const NOTHING: PurgeSelection = { keys: [], tags: [], prefixes: [], all: false, namespaces: [], soft: false };
const TAG = { ...NOTHING, tags: ['t'] };

/** Groups named p… hold pairs, the others responses. */
function mapOf(ids: string, more: Partial<PurgedMap<PurgedGroup>> = {}): PurgedMap<PurgedGroup> {
  const groups = ids.split(' ').map((groupId, shard): PurgedGroup => {
    return { shard, groupId, holds: groupId.startsWith('p') ? 'pairs' : 'responses' };
  });
  return { slots: [], groups, ...more };
}

function bookWith(selection: PurgeSelection, store = new MemoryIntents()): PurgeBook {
  const book = new PurgeBook(store);
  book.take({ purgeId: 'p', by: 'me', digest: 'd' }, selection, 0);
  return book;
}

/** Returns the groups that were called. */
function round(book: PurgeBook, map: PurgedMap<PurgedGroup>, silent = ''): string {
  const one = book.round('p', map);
  for (const { group } of one?.open ?? []) {
    if (group.groupId !== silent) one?.committed(group.shard, { bookmark: { view: 0, op: 1 }, limitMs: 10 });
  }
  one?.end(0);
  return one?.open.map(({ group }) => group.groupId).join(' ') ?? '';
}

describe('an open purge', () => {
  it('is not repeated in renumbered groups, nor in the successors of groups that have all committed it', () => {
    const book = bookWith(TAG);
    expect(round(book, mapOf('p1 p2 c1 c2'), 'c2')).toBe('p1 p2 c1 c2');
    expect(round(book, mapOf('p3 c1 c2', { ownersSince: 5 }), 'c2')).toBe('c2');
    expect(round(book, mapOf('p4 p5 c1 c2 c3', { ownersSince: 7 }))).toBe('c2 c3');
    expect(book.report('p', 0)).toMatchObject({ type: 'done', ownersSince: 7 });
  });

  it('goes to the successors of sealed groups, and to a group that was reset', () => {
    const sealed = bookWith(TAG);
    round(sealed, mapOf('p1 c1'), 'p1');
    expect(round(sealed, mapOf('p2 p3 c1', { ownersSince: 5 }))).toBe('p2 p3');
    const afterReset = bookWith(TAG);
    round(afterReset, mapOf('p1 c1'), 'c1');
    expect(round(afterReset, mapOf('p2 c1'))).toBe('p2 c1');
  });
});

it('a strict purge outwaits the copies from ceded groups, also of slots that moved after its first round', () => {
  const [plain, moved] = [bookWith({ ...NOTHING, all: true }), bookWith({ ...NOTHING, all: true })];
  for (const book of [plain, moved]) round(book, mapOf('c1 c2'), 'c1');
  round(plain, mapOf('c2'));
  round(moved, mapOf('c2', { formerBound: { limitMs: 60_000, endsAt: 100 } }));
  expect([plain.strictMs('p'), moved.strictMs('p')]).toEqual([10, 60_000].map(strictAfterMs));
});

describe('the barrier', () => {
  it('counts a purge of pairs as under way until all groups of pairs have committed it', () => {
    const book = bookWith(TAG);
    book.barrier.hold(0);
    expect(book.pairsUnderWay(0)).toEqual(['p']);
    round(book, mapOf('p1 p2 c1'), 'p2');
    expect(book.pairsUnderWay(0)).toEqual(['p']);
    round(book, mapOf('p1 p2 c2'), 'c2');
    expect([book.hasOpen, book.pairsUnderWay(0)]).toEqual([true, []]);
    expect(bookWith({ ...NOTHING, all: true, responseTags: ['t'] }).pairsUnderWay(0)).toEqual([]);
  });

  it('holds back new key-value purges until it lapses, however often a driver requests it', () => {
    const store = new MemoryIntents();
    const book = new PurgeBook(store);
    book.barrier.hold(0);
    book.take({ purgeId: 'p', by: 'me', digest: 'd' }, { ...NOTHING, namespaces: ['n'] }, 1);
    book.take({ purgeId: 'responses', by: 'me', digest: 'd' }, { ...NOTHING, all: true }, 1);
    book.barrier.hold(HOLD_PURGES_MS - 1);
    expect(['p', 'responses'].map((id) => book.barrier.holds(id, HOLD_PURGES_MS - 1))).toEqual([true, false]);
    expect(book.pairsUnderWay(HOLD_PURGES_MS - 1)).toEqual([]);
    // A restarted coordinator does not know that nothing was sent.
    expect(new PurgeBook(store).pairsUnderWay(2)).toEqual(['p']);
    book.barrier.hold(HOLD_PURGES_MS);
    expect(book.pairsUnderWay(HOLD_PURGES_MS)).toEqual(['p']);
  });
});
