// The map's epoch in bookmarks.
import { expect, it } from 'vitest';
import { decodeBookmark, encodeBookmark } from '../../../../../core/replication/client/bookmark.ts';
import {
  bookmarkUnder,
  epochIn,
  readOptionsUnder,
} from '../../../../../core/replication/client/bookmark-epoch.ts';

const at = { view: 0, op: 3 };
const OLD = { epoch: 4, groups: [{ groupId: 'old' }] };
const NEW = { epoch: 9, ownersSince: 7, groups: [{ groupId: 'new' }] };

it('a deployment whose slots never moved keeps its bookmarks', () => {
  expect(bookmarkUnder({ old: at, gone: at }, OLD)).toEqual({ old: at });
});

it('a session that has seen the new groups cannot be taken back by an edge with the old map', () => {
  const bookmark = bookmarkUnder({ old: at, new: at }, NEW);
  expect(encodeBookmark(bookmark)).toBe('b1.map~0~7.new~0~3');
  const afterOldEdge = { ...bookmarkUnder(bookmark, OLD), old: at };
  expect(afterOldEdge).toMatchObject(bookmark);
  const levels = [OLD, NEW].map(
    (map) => readOptionsUnder({ level: 'session', bookmark: afterOldEdge }, map).level,
  );
  expect(levels).toEqual(['linearizable', 'session']);
  expect(readOptionsUnder({ level: 'any', bookmark }, OLD).level).toBe('any');
});

it('an epoch from a recovery, which is a time, survives the text', () => {
  const reading = decodeBookmark(encodeBookmark(bookmarkUnder({}, { ...NEW, ownersSince: 2e12 })));
  expect(reading.type === 'bookmark' && epochIn(reading.bookmark)).toBe(2e12);
});
