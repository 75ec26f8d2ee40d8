// Reads one page of key-value namespaces, or of the key groups (`?group=`) in one namespace, for the HTTP endpoints
// that list them. Only those with a live entry appear.
import { kvScope } from '../../../core/sharding/entry-key.ts';
import { shardMapOf } from '../../api/call-object.ts';
import type { Call } from '../../api/operation.ts';
import { kvNames } from '../../shards/shard-kv-names.ts';
import { encodeCursor, nameIn } from './kv-cursor.ts';
import { failureProblem } from './kv-writes.ts';

/** `groupsOf` is the namespace whose key groups to list, or null to list the namespaces. */
export async function pageOfNames(
  call: Call<{ readonly limit: number; readonly cursor?: string | undefined }, unknown>,
  groupsOf: string | null,
): Promise<{ readonly names: string[]; readonly cursor: string | null }> {
  const { limit, cursor } = call.query;
  // The cursors are bound to an empty key group, which no listing of keys has, so cursors of key listings are rejected
  // here.
  const listing = kvScope(groupsOf ?? '', '');
  const after = cursor === undefined ? null : nameIn(cursor, listing, '');
  const page = await kvNames(call.edge.shards, await shardMapOf(call), { groupsOf, after, limit });
  if (page.type !== 'names') throw failureProblem(page);
  return {
    names: page.entries.map(({ name }) => name),
    cursor: page.upTo === null ? null : encodeCursor(listing, '', page.upTo),
  };
}
