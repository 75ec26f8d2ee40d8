// Counts, for each pool, how many of the log's requests and keys a second configuration would move to other backends.
// Requests that are balanced randomly or by load have no fixed backend, and are counted separately.
import type { Destination } from './router.ts';

export interface Movement {
  readonly pool: string;
  /** The distinct keys that either configuration always sends to the same backend. */
  readonly keys: number;
  /** The fraction of these keys that move, from 0 to 1, determined by their first request. */
  readonly keysMovedRatio: number;
  readonly requests: number;
  readonly requestsMovedRatio: number;
  /** Requests for which chance decides in at least one of the configurations. */
  readonly unpinned: number;
}

interface Counted {
  readonly keys: Set<string>;
  keysMoved: number;
  requests: number;
  requestsMoved: number;
  unpinned: number;
}

export function movements() {
  const pools = new Map<string, Counted>();
  return {
    add(before: Destination, after: Destination | null): void {
      let counted = pools.get(before.pool);
      if (!counted) {
        counted = { keys: new Set(), keysMoved: 0, requests: 0, requestsMoved: 0, unpinned: 0 };
        pools.set(before.pool, counted);
      }
      if (!before.isPinned || after?.isPinned === false) {
        counted.unpinned++;
        return;
      }
      const moved = Number(after === null || after.pool !== before.pool || after.home !== before.home);
      counted.requests++;
      counted.requestsMoved += moved;
      if (counted.keys.has(before.key)) return;
      counted.keys.add(before.key);
      counted.keysMoved += moved;
    },
    result(): Movement[] {
      return [...pools].map(([pool, { keys, keysMoved, requests, requestsMoved, unpinned }]) => ({
        pool,
        keys: keys.size,
        keysMovedRatio: keysMoved / Math.max(1, keys.size),
        requests,
        requestsMovedRatio: requestsMoved / Math.max(1, requests),
        unpinned,
      }));
    },
  };
}
