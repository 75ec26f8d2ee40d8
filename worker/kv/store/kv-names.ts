// Pages of the namespaces that have a live entry, or of the groups in one.
import { kvScope } from '../../../core/sharding/entry-key.ts';
import { shardMapOf } from '../../api/call-object.ts';
import type { Call } from '../../api/operation.ts';
import { kvNames } from '../../shards/shard-kv-names.ts';
import { encodeCursor, nameIn } from './kv-cursor.ts';
import { failureProblem } from './kv-writes.ts';

/** `groupsOf`: a namespace; null lists the namespaces. */
export async function pageOfNames(
  call: Call<{ readonly limit: number; readonly cursor?: string | undefined }, unknown>,
  groupsOf: string | null,
): Promise<{ readonly names: string[]; readonly cursor: string | null }> {
  const { limit, cursor } = call.query;
  // No listing of keys has an empty group, so their cursors are refused here.
  const listing = kvScope(groupsOf ?? '', '');
  const after = cursor === undefined ? null : nameIn(cursor, listing, '');
  const page = await kvNames(call.edge.shards, await shardMapOf(call), { groupsOf, after, limit });
  if (page.type !== 'names') throw failureProblem(page);
  return {
    names: page.entries.map(({ name }) => name),
    cursor: page.upTo === null ? null : encodeCursor(listing, '', page.upTo),
  };
}
