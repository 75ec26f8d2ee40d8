// The calls that list the namespaces, and the groups of one, page by page. Only those with a live pair exist.
import * as z from 'zod';
import {
  type GroupList,
  groupListSchema,
  type NamespaceList,
  namespaceListSchema,
} from '../../../core/api/kv.ts';
import { kvRoom } from '../../../core/sharding/entry-key.ts';
import { shardMapOf } from '../../api/call-object.ts';
import { type Call, json, type Operation, operation } from '../../api/operation.ts';
import { kvNamespace } from '../store/kv-address.ts';
import { encodeCursor, nameIn } from '../store/kv-cursor.ts';
import { failureProblem } from '../store/kv-writes.ts';
import { pageParameters } from './kv-list.ts';

const query = z.strictObject(pageParameters);
const PAGE = 'One page, which may be short or empty. The last one has no cursor.';

export const KV_NAMES_CALLS: readonly Operation[] = [
  operation({
    method: 'GET',
    path: '/v1/namespaces',
    allowed: ['kv'],
    summary: 'Namespaces that have key-value pairs, in order, page by page.',
    query,
    answers: { 200: { description: PAGE, schema: namespaceListSchema } },
    async handle(call) {
      const { names, cursor } = await pageOfNames(call, null);
      return json<NamespaceList>({ namespaces: names, cursor });
    },
  }),
  operation({
    method: 'GET',
    path: '/v1/namespaces/{namespace}/groups',
    allowed: ['kv'],
    summary: 'Groups of a namespace that have pairs, in order, page by page.',
    query,
    answers: { 200: { description: PAGE, schema: groupListSchema } },
    async handle(call) {
      const { names, cursor } = await pageOfNames(call, kvNamespace(call.path.namespace));
      return json<GroupList>({ groups: names, cursor });
    },
  }),
];

async function pageOfNames(
  call: Call<z.infer<typeof query>, unknown>,
  groupsOf: string | null,
): Promise<{ readonly names: string[]; readonly cursor: string | null }> {
  const { limit, cursor } = call.query;
  // No listing of keys has an empty group, so their cursors are refused here.
  const listing = kvRoom(groupsOf ?? '', '');
  const after = cursor === undefined ? null : nameIn(cursor, listing, '');
  const page = await call.edge.shards.kvNames(await shardMapOf(call), { groupsOf, after, limit });
  if (page.type !== 'names') throw failureProblem(page);
  return {
    names: page.entries.map(({ name }) => name),
    cursor: page.upTo === null ? null : encodeCursor(listing, '', page.upTo),
  };
}
