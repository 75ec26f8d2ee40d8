// The parts of an export, for an object that writes one.

import {
  type DraftPart,
  type ExportFailure,
  type ExportPart,
  firstDraft,
  nextLines,
} from '../../core/backup/export-parts.ts';
import { inExportOrder, RESTORE_UNFINISHED } from '../../core/backup/restore-marker.ts';
import type { ShardMap } from '../interfaces/directory.ts';
import type { ShardCaller } from './shard-caller.ts';

/** Time for a failover. */
const DEADLINE_MS = 9_000;

/** `config`: the document as it was written. */
export function firstExportPart(map: ShardMap, config: object, nowMs: number): Promise<ExportPart> {
  return sealed(firstDraft(inExportOrder(map), config, 'linearizable', nowMs));
}

export async function nextExportPart(
  caller: Pick<ShardCaller, 'exportLines'>,
  map: ShardMap,
  cursor: string,
  nowMs: number,
): Promise<ExportPart | ExportFailure> {
  const next = nextLines(inExportOrder(map), cursor);
  if (next.type === 'failed') return next;
  const lines = await caller.exportLines(next.group, map.epoch, next.from, nowMs + DEADLINE_MS);
  if (lines.type === 'failed') {
    return { type: 'failed', isFinal: false, detail: `shard ${next.group.shard}: ${lines.detail}` };
  }
  // Not final: a restore that brings `backup` with its configuration ends a moment later.
  if (lines.isRestoring) return { type: 'failed', isFinal: false, detail: RESTORE_UNFINISHED };
  const draft = next.draft(lines, nowMs);
  return draft.type === 'failed' ? draft : sealed(draft);
}

async function sealed(draft: DraftPart): Promise<ExportPart> {
  return draft.sealed(await crypto.subtle.digest('SHA-256', draft.hashed));
}
