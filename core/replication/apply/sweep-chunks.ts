// Garbage collection of chunks (the pieces in which large values are stored) that no row, prepared transaction or log
// entry references. Each replica sweeps independently, because no command's result depends on unused chunks.

import { chunksOf } from '../state/body-chunks.ts';
import { takeReclaimTurn } from '../state/disk-limit.ts';
import { CHUNK_TTL_MS } from '../state/limits.ts';
import { updateMaintenance } from '../state/maintenance-record.ts';
import type { ReplicaState } from '../state/replica-state.ts';
import { CHUNK_BYTES } from '../state/sizes.ts';
import type { Step } from '../state/step.ts';
import { chunksOfIntents } from '../transactions/intents.ts';

const SWEEP_RETRY_MS = 5_000;
/** On a small disk, unused chunks may take this share of the database's limit. */
const UNUSED_DISK_SHARE = 1 / 16;

/** When the next sweep is due, by the replica's clock; Infinity if no chunk can be unused. */
export function sweepDueAt({ maintenance: { unusedAt } }: ReplicaState): number {
  return unusedAt === null ? Infinity : unusedAt + CHUNK_TTL_MS;
}

/** At an alarm: removes the unused chunks that are older than any upload may take. */
export function sweepOldChunks(step: Step): void {
  const { state, store, nowMs } = step;
  if (sweepDueAt(state) > nowMs) return;
  const stagedBefore = nowMs - CHUNK_TTL_MS;
  if (queuedChunks(state).length > 0) {
    // A sweep does not see commands that are not logged yet, and would remove their chunks.
    updateMaintenance(state, { unusedAt: stagedBefore + SWEEP_RETRY_MS });
    return;
  }
  step.sweep = { type: 'sweepChunks', stagedBefore, spared: chunksOfIntents(step) };
  step.flush = true;
  const newestAt = store.newestChunkAt();
  updateMaintenance(state, {
    unusedAt: newestAt !== null && newestAt >= stagedBefore ? newestAt : null,
    stagedBytes: 0,
  });
}

/**
 * Called in every step. Values that are replaced quickly would fill the storage before their chunks are old. So after a
 * certain amount, young chunks are swept too, except those being uploaded or read. If an upload still loses one (it
 * began before the object restarted), its command is refused as `chunks-missing`.
 */
export function sweepYoungChunks(step: Step): void {
  const { state, nowMs } = step;
  const { sweepEveryBytes, diskBytesMax } = state.limits;
  const isDue =
    state.maintenance.stagedBytes >=
    Math.min(sweepEveryBytes, Math.max(CHUNK_BYTES, UNUSED_DISK_SHARE * diskBytesMax));
  if (!takeReclaimTurn(step) && !isDue) return;
  const inUse = [...state.chunksInUse].filter(([, at]) => at + CHUNK_TTL_MS > nowMs).map(([hash]) => hash);
  inUse.push(...chunksOfIntents(step));
  step.sweep = { type: 'sweepChunks', stagedBefore: nowMs + 1, spared: [...inUse, ...queuedChunks(state)] };
  step.flush = true;
  updateMaintenance(state, { stagedBytes: 0 });
}

function queuedChunks({ primary }: ReplicaState): string[] {
  return primary?.queue.flatMap(({ item }) => chunksOf(item.command)) ?? [];
}
