// Remembers, for each replica group, the log position of the newest purge made through this isolate (read-your-writes
// for purges). The next read through the same isolate must reflect it, although replicas that serve bounded reads may
// learn of it later.
import { isNewer, type Viewstamp } from '../state/viewstamp.ts';

export interface PurgesSeen {
  record(groupId: string, viewstamp: Viewstamp): void;
  /** Returns null if no purge is known. */
  lastIn(groupId: string): Viewstamp | null;
}

/**
 * More groups than any shard map has. Beyond this all are evicted, and then reads may be as old as the staleness bound
 * allows.
 */
const GROUPS_MAX = 1_024;

export function createPurgesSeen(): PurgesSeen {
  const last = new Map<string, Viewstamp>();
  return {
    record(groupId, viewstamp) {
      const known = last.get(groupId);
      if (known !== undefined && !isNewer(viewstamp, known)) return;
      if (known === undefined && last.size >= GROUPS_MAX) last.clear();
      last.set(groupId, viewstamp);
    },
    lastIn: (groupId) => last.get(groupId) ?? null,
  };
}
