// How the servers of a cluster agree that a configuration applies, also across a partition. Each tells its processes
// the newest version in the bucket's list, and writes its floor there: the oldest version by which it may still route
// a request. A server that cannot get a version refuses visitors, and so raises its floor all the same.
import type { ServerList } from './server-list.ts';

/** A server needs up to two checks to hear of a version and to answer. */
export const CONFIRMATION_MS = 20_000;

export interface Confirmation {
  /** The servers that may still route by an older version. Null if the list cannot be read. */
  readonly unconfirmed: readonly string[] | null;
}

/** A Directory that has lost the configuration skips versions, and none of those is one to wait for. */
export const newestVersionIn = (list: ServerList): number =>
  Math.max(
    0,
    ...Object.values(list).map(({ isConfigLost, floor = 0, version = 0 }) =>
      isConfigLost ? 0 : Math.max(floor, version),
    ),
  );

/** A server that is starting has no floor yet. */
export const serversBelow = (wanted: number, list: ServerList): string[] =>
  Object.entries(list).flatMap(([address, { floor = 0 }]) => (floor < wanted ? address : []));
