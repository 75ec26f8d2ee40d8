// A large value is stored as chunks, which commands and rows reference by content hash. This file stores chunks, lists
// those that a command references, and tracks which are in use, so that garbage collection (apply/sweep-chunks.ts)
// spares them.

import type { Body, Command } from './commands.ts';
import { updateMaintenance } from './maintenance-record.ts';
import type { Step } from './step.ts';
import type { GroupRecord, Write } from './store.ts';

/** Most chunks on their way to one receiver: it holds them in memory until they are durable. */
export const CHUNKS_AT_ONCE = 4;

/** Most chunks that a sweep spares because they are in use. */
const IN_USE_MAX = 1_024;
/** Most chunks of a log entry with several items. A backup must be able to collect them all between sweeps. */
export const ENTRY_CHUNKS_MAX = IN_USE_MAX / 4;

/** The largest body that is stored inline. Larger ones are stored as chunks. */
export const INLINE_BYTES_MAX = 256 * 1024;

export function storeChunk(step: Step, hash: string, bytes: Uint8Array): void {
  step.writes.push({ type: 'chunk', hash, bytes, stagedAt: step.nowMs });
  step.chunksWritten.add(hash);
  updateMaintenance(step.state, { stagedBytes: step.state.maintenance.stagedBytes + bytes.byteLength });
  markChunksInUse(step, [hash]);
  scheduleChunkSweep(step);
}

/** An upload or a download needs these chunks, whether or not anything names them. O(hashes). */
export function markChunksInUse({ state: { chunksInUse }, nowMs }: Step, hashes: readonly string[]): void {
  for (const hash of hashes) {
    chunksInUse.delete(hash);
    chunksInUse.set(hash, nowMs);
  }
  for (const oldest of chunksInUse.keys()) {
    if (chunksInUse.size <= IN_USE_MAX) break;
    chunksInUse.delete(oldest);
  }
}

/**
 * Call it when a chunk is stored, or something is removed that may have referenced one: a sweep is due
 * (apply/sweep-chunks).
 */
export function scheduleChunkSweep({ state, nowMs }: Step): void {
  if ((state.maintenance.unusedAt ?? Infinity) > nowMs) updateMaintenance(state, { unusedAt: nowMs });
}

/** The chunks of a command's body. */
export function chunksOf(command: Command): readonly string[] {
  if (command.type === 'take') {
    return command.page.pairs.flatMap(({ value: { body } }) => (body.type === 'chunks' ? body.hashes : []));
  }
  if (command.type === 'prepare') return command.writes.flatMap(chunksOf);
  const body: Body | null = command.type === 'put' || command.type === 'fill' ? command.value.body : null;
  return body?.type === 'chunks' ? body.hashes : [];
}

/** The chunks of all rows and records among the writes. */
export function chunksOfWrites(writes: readonly Write[]): readonly string[] {
  return writes.flatMap((write) => {
    if (write.type === 'record') return chunksOfRecord(write.record);
    if (write.type !== 'putRow') return [];
    const { body } = write.row.value;
    return body.type === 'chunks' ? body.hashes : [];
  });
}

/** A record that needs chunks lists their hashes as `chunks`. */
function chunksOfRecord({ content }: GroupRecord): readonly string[] {
  return content !== null && 'chunks' in content ? (content.chunks as readonly string[]) : [];
}

export function holdsChunk(step: Step, hash: string): boolean {
  return step.chunksWritten.has(hash) || step.store.hasChunk(hash);
}
