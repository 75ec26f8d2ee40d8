// The call that counts and sums the pairs of a namespace by group. The shards do it where the pairs lie.
import * as z from 'zod';
import { json, type Operation, operation } from '../../api/operation.ts';
import { GROUPS_MAX, TOTALS } from '../store/kv-totals.ts';
import { kvReadQuery, listHeaders } from './kv-request.ts';
import { withStore } from './with-store.ts';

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
  .meta({ id: 'Aggregate' });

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
  .meta({ id: 'Totals' });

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
  handle: (call) => withStore(call, async (store) => json(await store.aggregate(call.body))),
});
