// Change marks identify what a change affects, and what an edge's cached copy depends on. A copy is unaffected by a
// change that has none of its marks. They are hashes: a collision only costs a lookup.
//
// Edges compare marks that other releases have made, so their values must stay. A new kind of scope needs one that
// older copies carry too.
import { hashKey } from '../../sharding/key-hash.ts';
import type { PurgeSelector } from './commands.ts';
import { scopeOf, scopesCovering } from './purge-scope.ts';
import type { RowHead } from './store.ts';

/** A row with more tags carries one mark for all tags, so that replies stay small. */
const TAGS_MAX = 128;
const ANY_TAG = hashKey('tag');

export function marksOfKey(key: string): number[] {
  return [hashKey(key)];
}

export function marksOfPurge(selector: PurgeSelector): number[] {
  if (selector.type === 'url') return marksOfKey(selector.key);
  if (selector.type !== 'tag' && selector.type !== 'response-tag') return [hashKey(scopeOf(selector))];
  return [hashKey(scopeOf({ type: 'tag', tag: selector.tag })), ANY_TAG];
}

/** O(tags + segments). */
export function marksOfCopy({ key, tags }: Pick<RowHead, 'key' | 'tags'>): number[] {
  const hasMany = tags.length > TAGS_MAX;
  const row = { key, tags: hasMany ? [] : tags };
  const scopes = scopesCovering(row, (kind) => kind !== 'url' && kind !== 'response-tag');
  return [...marksOfKey(key), ...scopes.map((scope) => hashKey(scope)), ...(hasMany ? [ANY_TAG] : [])];
}
