// The admin API endpoint that writes an export's keys into one namespace while the deployment keeps serving. Unlike a
// full restore, it does not record that a restore is in progress, and replaces no shard.

import * as z from 'zod';
import { type NamespaceRestored, namespaceRestoredSchema } from '../../../core/api/backup.ts';
import { latestShardMap } from '../../api/call-object.ts';
import { json, type Operation, operation } from '../../api/operation.ts';
import { flag } from '../../api/validate.ts';
import { kvNamespace } from '../../kv/store/kv-address.ts';
import { countExisting, loadEntries } from '../../kv/store/load-entries.ts';

export const RESTORE_NAMESPACE_CALL: Operation = operation({
  method: 'POST',
  path: '/v1/namespaces/{namespace}/restore',
  allowed: [],
  summary:
    'Writes entries of an export into their namespace, not atomically. The body is that of `restores/{id}/pairs`.',
  query: z.strictObject({
    existing: z.enum(['keep', 'overwrite']).default('keep').describe('What happens to a key that exists.'),
    dryRun: flag.optional().describe('1: writes nothing, and counts the keys that exist.'),
  }),
  body: { type: 'bytes' },
  responses: {
    200: { description: 'All are written or skipped.', schema: namespaceRestoredSchema },
    507: { description: 'A shard is full. Some may be written.' },
  },
  async handle(call) {
    const namespace = kvNamespace(call.path.namespace);
    const kept = await (call.query.dryRun ? countExisting : loadEntries)(
      call,
      await latestShardMap(call),
      (write) => (write.namespace === namespace ? null : `"namespace" must be "${namespace}"`),
      call.query.existing === 'keep' ? { type: 'absent' } : null,
    );
    return json<NamespaceRestored>({ kept });
  },
});
