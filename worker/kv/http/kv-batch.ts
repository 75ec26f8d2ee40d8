// The call for batches of key-value operations: at most a hundred, with one round trip for each shard concerned. Each
// succeeds or fails by itself, in the order of the batch for one key, or all of them are one atomic write.

import { resultsSchema } from '../../../core/api/kv.ts';
import { kvEntryKey, kvRoom } from '../../../core/sharding/entry-key.ts';
import { shardMapOf } from '../../api/call-object.ts';
import { json, type Operation, operation } from '../../api/operation.ts';
import { inSession } from '../../api/session.ts';
import type { KvOp } from '../../shards/shard-kv-calls.ts';
import { writeAtomically } from './kv-atomic.ts';
import { batchSchema, kvOpOf, OPS_MAX, resultOf } from './kv-ops.ts';
import { batchHeaders, kvNamespace, kvReadQuery, readWish, writeRequestId } from './kv-request.ts';

export const KV_BATCH_CALL: Operation = operation({
  method: 'POST',
  path: '/v1/kv/{namespace}',
  allowed: ['kv'],
  summary: `Up to ${OPS_MAX} reads and writes. Each succeeds or fails by itself, or all together.`,
  query: kvReadQuery,
  headers: batchHeaders,
  body: { type: 'json', schema: batchSchema },
  answers: { 200: { description: 'The result of each operation, in order.', schema: resultsSchema } },
  handle: (call) =>
    inSession(call.request, async (session) => {
      const namespace = kvRoom(kvNamespace(call.path), call.query.group);
      const { ops, atomic } = call.body;
      const { edge, request } = call;
      if (atomic) return json({ results: await writeAtomically(call, session, namespace, ops) });
      const wanted = await Promise.all(
        ops.map(async (op, place): Promise<KvOp> => {
          const idAt = (at?: number) =>
            writeRequestId(request.headers, namespace, op.key, edge.newRequestId, at);
          const isRepeatable = request.headers.has('idempotency-key');
          return kvOpOf(namespace, op, {
            reqId: await idAt(place),
            aloneId: isRepeatable ? await idAt() : undefined,
          });
        }),
      );
      const map = await shardMapOf(call);
      session.knows(map);
      const { outcomes, bookmarks } = await edge.shards.kvBatch(map, wanted, readWish(call.query, session));
      for (const [groupId, bookmark] of Object.entries(bookmarks)) session.saw(groupId, bookmark);
      const written = outcomes.filter(({ type }) => type === 'result');
      if (written.length > 0 && written.every((outcome) => 'isRepeat' in outcome && outcome.isRepeat)) {
        session.isReplay();
      }
      const results = outcomes.map((outcome, i) => {
        const key = ops[i]?.key ?? '';
        const { groupId } = edge.shards.groupOf(map, kvEntryKey(namespace, key));
        return resultOf(outcome, { namespace, key, groupId });
      });
      return json({ results });
    }),
});
