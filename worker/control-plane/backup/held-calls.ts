// The admin API endpoints that list and release held backups. After a shard reset has lost data, a backup is held
// (exempt from deletion) until it is restored or released; see core/backup/retention.ts.
import * as z from 'zod';
import { type HeldBackups, heldBackupsSchema } from '../../../core/api/backup.ts';
import { awaitingRestore, type Retention, type RetentionRequest } from '../../../core/backup/retention.ts';
import { callDirectory } from '../../api/call-object.ts';
import { type Call, json, type Operation, operation } from '../../api/operation.ts';
import { Problem } from '../../api/problem.ts';

/** The range of a `Date`. */
const TIME_MAX = 8.64e15;

const restoredSchema = z
  .strictObject({
    revision: z.int().min(0).meta({ description: 'From `GET backups/held`, before the restore began.' }),
    startedAt: z.number().min(0).max(TIME_MAX).meta({ description: 'From the first line of the file.' }),
  })
  .meta({ id: 'Restored' });

const STILL_HELD = { description: 'The backups that still await a restore.', schema: heldBackupsSchema };

export const HELD_BACKUP_CALLS: readonly Operation[] = [
  operation({
    method: 'GET',
    path: '/v1/backups/held',
    allowed: ['read'],
    summary: 'The backups that are exempt from retention, because a shard reset has lost their data.',
    responses: { 200: STILL_HELD },
    async handle(call) {
      return respond(await send(call, 'read the held backups', { type: 'read' }));
    },
  }),
  operation({
    method: 'DELETE',
    path: '/v1/backups/held/{file}',
    allowed: [],
    summary: 'Releases a held backup without restoring it. Retention can then delete it.',
    responses: { 200: STILL_HELD, 404: { description: 'This file is not held.' } },
    async handle(call) {
      const { file = '' } = call.path;
      const view = await send(call, 'release the backup', { type: 'release', file });
      if (!view.isChanged) throw new Problem('not-found', 'No backup of this name is held');
      return respond(view);
    },
  }),
  operation({
    method: 'POST',
    path: '/v1/backups/restored',
    allowed: [],
    summary: 'Reports that a whole export was restored. This ends the holds of the shard resets after it.',
    body: { type: 'json', schema: restoredSchema },
    responses: { 200: STILL_HELD },
    async handle(call) {
      return respond(await send(call, 'record the restore', { type: 'restored', ...call.body }));
    },
  }),
];

const send = (call: Call<unknown, unknown>, action: string, request: RetentionRequest) =>
  callDirectory(call, action, (directory) => directory.retention(request));

const respond = ({ retention }: { readonly retention: Retention }): Response =>
  json<HeldBackups>({ revision: retention.revision, held: awaitingRestore(retention) });
