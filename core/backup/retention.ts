// Tracks which backup files are held (exempt from deletion) because a shard reset has lost data that only they have.
// The Directory, the singleton object that stores the shard map, saves this state in the transaction of the reset, so a
// hold outlasts the backup driver's storage. Revisions order the backups, resets and restores, because a clock may have
// been wrong.
import type { HeldBackup } from '../api/backup.ts';
import { isStartedAt } from './backup-files.ts';

export interface Retention {
  /** Grows with each change. */
  readonly revision: number;
  /** The newest complete backup, with the revision at which it began. */
  readonly last: { readonly file: string; readonly revision: number } | null;
  /** One for each reset whose hold has not ended, oldest first. */
  readonly holds: readonly Hold[];
}

export interface ShardReset {
  readonly shard: number;
  readonly resetAt: number;
  /** The shard has kept a surviving replica's data, which may still be older than the backup. */
  readonly isKept: boolean;
}

interface Hold extends ShardReset {
  readonly revision: number;
  /** The held backup file, or null if none is known. One that was being written may still complete. */
  readonly file: string | null;
  /** The revision of the restore that recovered the data. The file is kept until a later backup contains that data. */
  readonly restoredIn: number | null;
}

export interface CompletedBackup {
  readonly type: 'completed';
  readonly file: string;
  readonly startedAt: number;
  /** The revision that was read together with its shard map. Null if an earlier release began it. */
  readonly revision: number | null;
}

interface CompletedRestore {
  readonly type: 'restored';
  /** When the export began. */
  readonly startedAt: number;
  /** The revision from before the restore began. */
  readonly revision: number;
}

export type RetentionRequest =
  | { readonly type: 'read' }
  | CompletedBackup
  | CompletedRestore
  | { readonly type: 'release'; readonly file: string };

export const NO_RETENTION: Retention = { revision: 1, last: null, holds: [] };

export function afterReset({ revision, last, holds }: Retention, reset: ShardReset): Retention {
  const hold = { ...reset, revision: revision + 1, file: last?.file ?? null, restoredIn: null };
  // Without scheduled backups, nothing else would remove the holds that have no file.
  const earlier = holds.filter(({ file }) => file !== null);
  // A restore that has no backup yet is outstanding again.
  return {
    revision: hold.revision,
    last,
    holds: [...earlier.map((one) => ({ ...one, restoredIn: null })), hold],
  };
}

/** Returns the same object if the request changes nothing. */
export function afterRequest(state: Retention, request: RetentionRequest): Retention {
  switch (request.type) {
    case 'read':
      return state;
    case 'completed':
      return afterBackup(state, request);
    case 'restored':
      return afterRestore(state, request);
    case 'release': {
      const holds = state.holds.filter(({ file }) => file !== request.file);
      return holds.length === state.holds.length ? state : { ...state, revision: state.revision + 1, holds };
    }
  }
}

function afterBackup(state: Retention, { file, startedAt, revision }: CompletedBackup): Retention {
  const { last } = state;
  // A driver whose storage was rolled back reports a file that may have been deleted.
  const isNewer = last === null || (revision === null ? file > last.file : revision > last.revision);
  if (!isNewer) return state;
  const holds = state.holds.flatMap((hold) => {
    // An export fails if a shard is replaced under it, so one that began before a reset has the data.
    if (revision === null ? startedAt < hold.resetAt : revision < hold.revision) return [{ ...hold, file }];
    const isSuperseded = revision !== null && hold.restoredIn !== null && revision >= hold.restoredIn;
    return isSuperseded || hold.file === null ? [] : [hold];
  });
  return {
    revision: Math.max(state.revision, revision ?? 0) + 1,
    last: { file, revision: revision ?? last?.revision ?? 0 },
    holds,
  };
}

function afterRestore(state: Retention, restore: CompletedRestore): Retention {
  // A reset during the restore may have lost what it had written.
  if (state.holds.some((hold) => hold.revision > restore.revision)) return state;
  // Any other file may be older, or another deployment's, so one mistyped name must not cost the only good copy.
  const first = state.holds.findIndex(({ file }) => file !== null && isStartedAt(file, restore.startedAt));
  if (first === -1) return state;
  const revision = state.revision + 1;
  const holds = state.holds.map((hold, index) => (index < first ? hold : { ...hold, restoredIn: revision }));
  return { ...state, revision, holds };
}

/** The files that retention must not delete. */
export const heldFiles = ({ holds }: Retention): string[] => holds.flatMap(({ file }) => file ?? []);

/** The resets whose data is still to be restored, oldest first. */
export const awaitingRestore = ({ holds }: Retention): HeldBackup[] =>
  holds.flatMap(({ file, shard, resetAt, isKept, restoredIn }) =>
    file === null || restoredIn !== null ? [] : [{ file, shard, resetAt, isKept }],
  );
