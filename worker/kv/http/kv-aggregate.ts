// The HTTP endpoint that aggregates (count, sum and others) the entries of a key-value namespace, grouped by key
// prefix. Each shard aggregates its own entries.
import * as z from 'zod';
import { json, type Operation, operation } from '../../api/operation.ts';
import { GROUPS_MAX, TOTALS } from '../store/kv-totals.ts';
import { kvReadQuery, listHeaders } from './kv-request.ts';
import { withStore } from './with-store.ts';

/** kv-totals.ts checks the values. */
const aggregateSchema = z
  .strictObject({
    prefix: z.string().optional().describe('Key prefix.'),
    groupBy: z
      .strictObject({ separator: z.string(), depth: z.number() })
      .optional()
      .describe('Groups keys by their first `depth` segments. Default: one group for all.'),
    of: z
      .array(z.string())
      .optional()
      .describe(`Any of ${TOTALS.join(', ')}, and reducer:NAME. Default: count.`),
    limit: z
      .number()
      .optional()
      .describe(`Maximum number of groups: 1–${GROUPS_MAX}; default ${GROUPS_MAX}.`),
    cursor: z.string().nullish().describe('The cursor of the previous page.'),
  })
  .meta({ id: 'Aggregate' });

const total = z.int().optional();

const totalsSchema = z
  .object({
    groups: z.array(
      z.looseObject({
        name: z.string(),
        count: total,
        bytes: total.describe('Total size of the values.'),
        sum: total,
        min: total.nullable().describe('null if no value is an integer.'),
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
  summary: 'Aggregates (count, sum and others) by key prefix.',
  query: kvReadQuery,
  headers: listHeaders,
  body: { type: 'json', schema: aggregateSchema, mayBeEmpty: true },
  responses: {
    200: { description: 'The groups in the order of their names.', schema: totalsSchema },
    409: { description: 'A sum is beyond ±(2^53 − 1).' },
    503: { description: 'A shard is not responding. Partial aggregates are not returned.' },
  },
  handle: (call) => withStore(call, async (store) => json(await store.aggregate(call.body))),
});
