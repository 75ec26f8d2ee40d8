// The map's epoch in bookmarks.
import { expect, it } from 'vitest';
import { decodeBookmark, encodeBookmark } from '../../../../../core/replication/client/bookmark.ts';
import {
  bookmarkForShardMap,
  epochIn,
  readOptionsForShardMap,
} from '../../../../../core/replication/client/bookmark-epoch.ts';

const at = { view: 0, op: 3 };
const OLD = { epoch: 4, groups: [{ groupId: 'old' }] };
const NEW = { epoch: 9, ownersSince: 7, groups: [{ groupId: 'new' }] };

it('a deployment whose slots never moved keeps its bookmarks', () => {
  expect(bookmarkForShardMap({ old: at, gone: at }, OLD)).toEqual({ old: at });
});

it('a session that has seen the new groups cannot be taken back by an edge with the old map', () => {
  const bookmark = bookmarkForShardMap({ old: at, new: at }, NEW);
  expect(encodeBookmark(bookmark)).toBe('b1.map~0~7.new~0~3');
  const afterOldEdge = { ...bookmarkForShardMap(bookmark, OLD), old: at };
  expect(afterOldEdge).toMatchObject(bookmark);
  const levels = [OLD, NEW].map(
    (map) => readOptionsForShardMap({ level: 'session', bookmark: afterOldEdge }, map).level,
  );
  expect(levels).toEqual(['linearizable', 'session']);
  expect(readOptionsForShardMap({ level: 'any', bookmark }, OLD).level).toBe('any');
});

it('an epoch from a recovery, which is a time, survives the text', () => {
  const reading = decodeBookmark(encodeBookmark(bookmarkForShardMap({}, { ...NEW, ownersSince: 2e12 })));
  expect(reading.type === 'bookmark' && epochIn(reading.bookmark)).toBe(2e12);
});
