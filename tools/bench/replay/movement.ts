// Counts, for each pool, how many of the log's requests and keys a second configuration would move to other backends.
// Requests that are balanced randomly or by load have no fixed backend, and are counted separately.
import type { Destination } from './router.ts';

export interface Movement {
  readonly pool: string;
  /** The distinct keys that have a fixed backend in both configurations. */
  readonly keys: number;
  /** The fraction of these keys that move, from 0 to 1, determined by their first request. Null without keys. */
  readonly keysMovedRatio: number | null;
  readonly requests: number;
  readonly requestsMovedRatio: number | null;
  /** Requests for which chance decides in at least one of the configurations. */
  readonly unpinned: number;
  /** Those of them that have a fixed backend in the other, and the fraction that reaches another in this replay. */
  readonly pinnedInOne: number;
  readonly pinnedInOneMovedRatio: number | null;
}

class Counted {
  readonly keys = new Set<string>();
  keysMoved = 0;
  requests = 0;
  requestsMoved = 0;
  unpinned = 0;
  pinnedInOne = 0;
  pinnedInOneMoved = 0;
}

const ratio = (part: number, whole: number): number | null => (whole === 0 ? null : part / whole);

export function movements() {
  const pools = new Map<string, Counted>();
  return {
    add(before: Destination, after: Destination | null): void {
      const counted = pools.get(before.pool) ?? new Counted();
      pools.set(before.pool, counted);
      const moved = Number(after === null || after.pool !== before.pool || after.home !== before.home);
      // A request that reaches no pool does so every time.
      const isPinnedAfter = after?.isPinned ?? true;
      if (!before.isPinned || !isPinnedAfter) {
        counted.unpinned++;
        if (before.isPinned || isPinnedAfter) {
          counted.pinnedInOne++;
          counted.pinnedInOneMoved += moved;
        }
        return;
      }
      counted.requests++;
      counted.requestsMoved += moved;
      if (counted.keys.has(before.key)) return;
      counted.keys.add(before.key);
      counted.keysMoved += moved;
    },
    result(): Movement[] {
      return [...pools].map(([pool, counted]) => ({
        pool,
        keys: counted.keys.size,
        keysMovedRatio: ratio(counted.keysMoved, counted.keys.size),
        requests: counted.requests,
        requestsMovedRatio: ratio(counted.requestsMoved, counted.requests),
        unpinned: counted.unpinned,
        pinnedInOne: counted.pinnedInOne,
        pinnedInOneMovedRatio: ratio(counted.pinnedInOneMoved, counted.pinnedInOne),
      }));
    },
  };
}
