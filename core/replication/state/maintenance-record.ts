// What a replica stores about its garbage collection of chunks and purged rows, so that hibernation and restarts
// neither delay nor repeat it; also whether the replica is frozen. The record is not replicated: it decides when work
// is proposed or done, never what a command does, and is not part of a snapshot.
import type { Viewstamp } from './viewstamp.ts';

/** One scan of all rows for purged ones (primary/discard.ts). */
export interface DiscardPass {
  /** When it began, everything up to this op was in the store. */
  readonly from: Viewstamp;
  /** Logged time when it began. */
  readonly t: number;
  /** The cursor of `rowsAfter`. */
  readonly cursor: string | null;
}

export interface MaintenanceRecord {
  /** Since when some chunk may be unused, epoch ms; null = none is. */
  readonly unusedAt: number | null;
  /** Bytes of chunks stored since the last sweep. */
  readonly stagedBytes: number;
  /** Logged time of the first purge since a pass last began; null = none is known. */
  readonly purgedT: number | null;
  /** The pass under way, as far as its removals are applied. */
  readonly pass: DiscardPass | null;
  /** The last complete pass: no row is left that a purge up to this op had made useless at this logged time. */
  readonly passedUpTo: Viewstamp;
  readonly passedT: number;
  /** The replica has left its group for a shard reset (handover/frozen.ts). */
  readonly isFrozen?: true;
}

/** For a storage without the record. Earlier versions did not store one, and may have left unused chunks. */
export function initialMaintenance(newestChunkAt: number | null): MaintenanceRecord {
  return {
    unusedAt: newestChunkAt,
    stagedBytes: 0,
    purgedT: null,
    pass: null,
    passedUpTo: { view: 0, op: 0 },
    passedT: 0,
  };
}

/** Updates the record in memory. It is persisted with the next write. */
export function updateMaintenance(
  state: { maintenance: MaintenanceRecord },
  change: Partial<MaintenanceRecord>,
): void {
  state.maintenance = { ...state.maintenance, ...change };
}
