// The HTTP endpoint behind `roundel kv import`. It stores a batch of entries and, unlike PUT, accepts the metadata and
// the large values that Workers KV allows.

import * as z from 'zod';
import { type Operation, operation } from '../../api/operation.ts';
import { kvNamespace } from '../store/kv-address.ts';
import { importEntries } from '../store/load-entries.ts';

export const KV_IMPORT_CALL: Operation = operation({
  method: 'POST',
  path: '/v1/kv/{namespace}/import',
  allowed: ['kv'],
  summary:
    'Stores up to 1,000 entries, not atomically. The body is one line with a JSON list of ' +
    '`namespace`, `key`, `meta`, `bytes` and `expiresAt`, and then the values.',
  query: z.strictObject({}),
  body: { type: 'bytes' },
  responses: {
    204: { description: 'All are stored.' },
    507: { description: 'A shard is full. Some may be stored.' },
  },
  async handle(call) {
    await importEntries(call, kvNamespace(call.path.namespace));
    return new Response(null, { status: 204 });
  },
});
