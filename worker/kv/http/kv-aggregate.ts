// The call that counts and sums the pairs of a namespace by group. The shards do it where the pairs lie.
import { z } from '@hono/zod-openapi';
import { kvRoom } from '../../../core/sharding/entry-key.ts';
import { shardMapOf } from '../../api/call-object.ts';
import { json, type Operation, operation } from '../../api/operation.ts';
import { inSession } from '../../api/session.ts';
import { GROUPS_MAX, TOTALS, totalsOf } from '../store/kv-totals.ts';
import { kvNamespace, kvReadQuery, listHeaders, readWish } from './kv-request.ts';

/** kv-totals.ts checks the values. */
const aggregateSchema = z
  .strictObject({
    prefix: z.string().optional().describe('Of keys.'),
    groupBy: z
      .strictObject({ separator: z.string(), depth: z.number() })
      .optional()
      .describe('Pairs whose keys have the same first `depth` parts are a group. Default: all are one.'),
    of: z
      .array(z.string())
      .optional()
      .describe(`Any of ${TOTALS.join(', ')}, and reducer:NAME. Default: count.`),
    limit: z.number().optional().describe(`Most groups: 1–${GROUPS_MAX}; default ${GROUPS_MAX}.`),
    cursor: z.string().nullish().describe('The cursor of the previous groups.'),
  })
  .openapi('Aggregate');

const total = z.int().optional();

const totalsSchema = z
  .object({
    groups: z.array(
      z.looseObject({
        name: z.string(),
        count: total,
        bytes: total.describe('Of values.'),
        sum: total,
        min: total.nullable().describe('null if no value is a whole number.'),
        max: total.nullable(),
        notIntegers: total.describe('Values that sum, min and max leave out.'),
      }),
    ),
    cursor: z.string().nullable().describe('null if there are no more groups.'),
  })
  .openapi('Totals');

export const KV_AGGREGATE_CALL: Operation = operation({
  method: 'POST',
  path: '/v1/kv/{namespace}/aggregate',
  allowed: ['kv'],
  summary: 'Counts and sums pairs by the first parts of their keys.',
  query: kvReadQuery,
  headers: listHeaders,
  body: { type: 'json', schema: aggregateSchema, mayBeEmpty: true },
  answers: {
    200: { description: 'The groups in the order of their names.', schema: totalsSchema },
    409: { description: 'A sum is beyond ±(2^53 − 1).' },
    503: { description: 'A shard does not answer. There are no totals of a part.' },
  },
  handle: (call) =>
    inSession(call.request, async (session) => {
      const room = kvRoom(kvNamespace(call.path), call.query.group);
      const map = await shardMapOf(call);
      session.knows(map);
      const wish = readWish(call.query, session);
      const { groups, cursor, seen } = await totalsOf(call.edge.shards, map, room, call.body, wish);
      for (const [groupId, bookmark] of Object.entries(seen)) session.saw(groupId, bookmark);
      return json({ groups, cursor });
    }),
});
