// Computes from the configuration history since when each route's URLs have been fetched only by that route and its
// pools. A legacy response (one cached by an older release, core/cache/legacy-responses.ts) that was stored after that
// time is known to belong to the route.
import type { ConfigDocument } from '../schema/schema.ts';

interface ConfigVersion {
  readonly createdAt: number;
  readonly config: ConfigDocument;
}

interface Routing {
  /** The route's id and `match`. */
  readonly requests: string;
  readonly pools: string;
  readonly isCached: boolean;
}

/**
 * Epoch ms for each route of the newest version, in order. `history` is newest first and may stop early, which only makes the
 * times later. `lagMs`: how long isolates may keep using a replaced version. O(size of the versions that are read).
 */
export function routedSince(history: Iterable<ConfigVersion>, lagMs: number): number[] {
  let routes: readonly Routing[] = [];
  let since: number[] = [];
  let newer: ConfigVersion | null = null;
  /** The indexes of the routes that are the same in all versions so far. */
  let unchanged = new Set<number>();
  for (const version of history) {
    const older = routingOf(version.config);
    if (newer === null) {
      routes = older;
      unchanged = new Set(routes.keys());
      since = routes.map(() => 0);
    }
    const sameness = compare(routes, older);
    for (const index of unchanged) {
      if (sameness.get(index) === true) since[index] = version.createdAt;
      else {
        unchanged.delete(index);
        if (sameness.has(index)) since[index] = (newer?.createdAt ?? 0) + lagMs;
      }
    }
    if (unchanged.size === 0) break;
    newer = version;
  }
  return since;
}

/**
 * For each route that the older version has too, by its index: whether it had the same pools, and no caching route that is
 * gone or has moved behind it could take its requests.
 */
function compare(routes: readonly Routing[], older: readonly Routing[]): Map<number, boolean> {
  const indexes = new Map(routes.map(({ requests }, index) => [requests, index]));
  const sameness = new Map<number, boolean>();
  let lastAhead = -1;
  for (const { requests, pools, isCached } of older) {
    const index = indexes.get(requests);
    if (index !== undefined) sameness.set(index, lastAhead < index && routes[index]?.pools === pools);
    if (isCached) lastAhead = Math.max(lastAhead, index ?? Infinity);
  }
  return sameness;
}

function routingOf({ routeDefaults: defaults, routes = [] }: ConfigDocument): Routing[] {
  return routes.map(({ id, match, pool, split, cache }) => ({
    requests: JSON.stringify([id, defaults?.match, match]),
    pools: JSON.stringify([
      pool === undefined ? defaults?.pool : pool,
      // The weights may change, since a response under a split names its pool.
      Boolean(split === undefined ? defaults?.split : split),
    ]),
    isCached: (cache?.enabled ?? defaults?.cache?.enabled) === true,
  }));
}
