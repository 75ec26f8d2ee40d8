// The call that lists the keys of a namespace in order, page by page, merged from all shards. It is no snapshot:
// changes made meanwhile may or may not appear.
import { z } from '@hono/zod-openapi';
import { type KeyList, listSchema } from '../../../core/api/kv.ts';
import { kvRoom } from '../../../core/sharding/entry-key.ts';
import { shardMapOf } from '../../api/call-object.ts';
import { json, type Operation, operation } from '../../api/operation.ts';
import { inSession } from '../../api/session.ts';
import { encodeCursor } from '../store/kv-cursor.ts';
import { gatherPage, nameIn } from '../store/kv-page.ts';
import {
  consistency,
  keyBytesProblem,
  kvGroupQuery,
  kvNamespace,
  listHeaders,
  readWish,
} from './kv-request.ts';
import { watchPairs } from './kv-watch.ts';

const LIMIT_MAX = 1_000;
const limitMessage = `must be a whole number from 1 to ${LIMIT_MAX}`;

const listQuery = z.strictObject({
  prefix: z
    .string()
    .superRefine((prefix, context) => {
      const message = prefix === '' ? null : keyBytesProblem(prefix);
      if (message !== null) context.addIssue({ code: 'custom', message });
    })
    .default('')
    .openapi({ description: 'Of keys.' }),
  limit: z
    .string()
    .regex(/^[1-9]\d{0,3}$/, limitMessage)
    .transform(Number)
    .refine((limit) => limit <= LIMIT_MAX, limitMessage)
    .default(100)
    .openapi({ description: `1–${LIMIT_MAX}; default 100.` }),
  cursor: z.string().optional().openapi({ description: 'The cursor of the previous page.' }),
  consistency,
  group: kvGroupQuery.shape.group,
  watch: z.literal('1').optional().openapi({
    description:
      'Answers with an event stream of what changes, instead of a page. `Last-Event-ID` continues one.',
  }),
});

export const KV_LIST_CALL: Operation = operation({
  method: 'GET',
  path: '/v1/kv/{namespace}',
  allowed: ['kv'],
  summary: 'Keys of a namespace in the order of their UTF-8 bytes, page by page; or a watch of them.',
  query: listQuery,
  headers: listHeaders.extend({
    'Last-Event-ID': z.string().optional().describe('With watch: the id after which to continue.'),
  }),
  answers: {
    200: {
      description: 'One page. The last one has no cursor. With watch: text/event-stream.',
      schema: listSchema,
    },
  },
  handle: (call) =>
    inSession(call.request, async (session) => {
      const { prefix, limit, cursor, group, watch } = call.query;
      const namespace = kvRoom(kvNamespace(call.path), group);
      if (watch !== undefined) return watchPairs(call, session, namespace, prefix);
      const wish = readWish(call.query, session);
      const after = cursor === undefined ? null : nameIn(cursor, namespace, prefix);
      const map = await shardMapOf(call);
      session.knows(map);
      const found = await gatherPage(call.edge.shards, map, { namespace, prefix, after, limit }, wish);
      for (const [groupId, bookmark] of found.seen) session.saw(groupId, bookmark);
      return json<KeyList>({
        keys: found.entries.map(({ name, etag, bodyBytes }) => ({
          key: name,
          etag: `"${etag}"`,
          bytes: bodyBytes,
        })),
        cursor: found.upTo === null ? null : encodeCursor(namespace, prefix, found.upTo),
      });
    }),
});
