// The snapshot by which an isolate routes requests (configuration, backend health and shard map), and how partial
// updates from the Directory, the Durable Object that stores them, are merged into it. config-snapshot.ts does the
// polling.

import type { Config } from '../../core/config/schema/schema.ts';
import { jsonEquals } from '../../core/config/values/json.ts';
import type { RunningNumbers } from '../../core/control-plane/directory/witnesses.ts';
import {
  type DiscoveredByPool,
  withDiscoveredBackends,
} from '../../core/control-plane/discovery/discovered-backends.ts';
import type { SharedEjections } from '../../core/load-balancing/shared/protocol.ts';
import type {
  EnabledAt,
  HealthStatuses,
  ShardMap,
  SnapshotReply,
} from '../../durable-objects/interfaces/directory.ts';

export interface EdgeSnapshot {
  readonly version: number;
  readonly healthEpoch: number;
  /** The version since which the staleness bound has its value. */
  readonly boundSince: number;
  readonly config: Config;
  /** The release whose defaults `config` has. */
  readonly parsedBy?: string | undefined;
  /** For each route of `config`: since when it has had its URLs and pools, epoch ms. Absent if that is unknown. */
  readonly routedSince?: readonly number[] | undefined;
  readonly health: HealthStatuses;
  readonly enabledAt?: EnabledAt | undefined;
  readonly ejections?: SharedEjections | undefined;
  /** The discovered backends, which are also in `config`. Absent if there have been none. */
  readonly members?: DiscoveredByPool;
  readonly shardMap: ShardMap;
  /** Identifies this deployment, for CDN-Loop. */
  readonly deployment?: string | undefined;
}

export function numbersOf(snapshot: EdgeSnapshot | null): RunningNumbers {
  return {
    version: snapshot?.version ?? -1,
    healthEpoch: snapshot?.healthEpoch ?? -1,
    mapEpoch: snapshot?.shardMap.epoch ?? -1,
  };
}

export type SnapshotUpdate = Omit<SnapshotReply, 'deployment'> & Pick<EdgeSnapshot, 'deployment'>;

/** Another isolate's snapshot as the Directory would send it: without the parts that `known` has. */
export function updateFrom(other: EdgeSnapshot, known: EdgeSnapshot): SnapshotUpdate {
  return {
    ...other,
    config: other.version === known.version ? null : other.config,
    health: other.healthEpoch === known.healthEpoch ? null : other.health,
    shardMap: other.shardMap.epoch === known.shardMap.epoch ? null : other.shardMap,
  };
}

/** Unchanged parts stay the same objects, and so does everything that was built from them. */
export function merge(known: EdgeSnapshot | null, update: SnapshotUpdate): EdgeSnapshot | null {
  // Replies may arrive out of order, but versions and epochs only grow.
  const isNewerConfig = update.config !== null && update.version >= (known?.version ?? 0);
  const isNewerHealth = update.health !== null && update.healthEpoch >= (known?.healthEpoch ?? 0);
  const config = isNewerConfig ? update.config : known?.config;
  const health = isNewerHealth ? update.health : known?.health;
  const shardMap = update.shardMap ?? known?.shardMap;
  if (!config || !health || !shardMap) return known;
  const members = mergeLists(known, update, config);
  return {
    version: isNewerConfig ? update.version : (known?.version ?? update.version),
    boundSince: (isNewerConfig ? update.boundSince : known?.boundSince) ?? 0,
    healthEpoch: isNewerHealth ? update.healthEpoch : (known?.healthEpoch ?? update.healthEpoch),
    config: members === undefined ? config : withDiscoveredBackends(config, members),
    ...(members && { members }),
    parsedBy: isNewerConfig ? update.parsedBy : known?.parsedBy,
    routedSince: isNewerConfig ? update.routedSince : known?.routedSince,
    health,
    enabledAt: isNewerHealth ? update.enabledAt : known?.enabledAt,
    ejections: isNewerHealth ? update.ejections : known?.ejections,
    shardMap:
      known && update.shardMap && update.shardMap.epoch < known.shardMap.epoch ? known.shardMap : shardMap,
    deployment: update.deployment ?? known?.deployment,
  };
}

/** A pool keeps its list if the update has none for it: a Directory that lost its storage must be told first. */
function mergeLists(
  known: EdgeSnapshot | null,
  update: SnapshotUpdate,
  { pools }: Config,
): DiscoveredByPool | undefined {
  if (known?.members === undefined)
    return update.healthEpoch >= (known?.healthEpoch ?? 0) ? update.members : undefined;
  const all = { ...known.members, ...(update.healthEpoch >= known.healthEpoch && update.members) };
  return Object.fromEntries(
    Object.entries(all).filter(([name]) => Object.hasOwn(pools, name) && pools[name]?.discovery),
  );
}

/** For a request that has waited. It keeps the version by which it was routed, and whose access rules it has passed. */
function withLatestHealth(own: EdgeSnapshot, latest: EdgeSnapshot | null): EdgeSnapshot {
  return latest === null || latest.health === own.health
    ? own
    : { ...own, health: latest.health, enabledAt: latest.enabledAt, ejections: latest.ejections };
}

/** By the latest configuration, and then by a request's own. Many requests wait at once, and comparing is O(routes). */
const adopted = new WeakMap<Config, WeakMap<Config, Config>>();

/**
 * Like `withLatestHealth`, with the latest pools too, so that the request finds a backend that has replaced its own.
 * Not if the routes have changed, because a new backend may then need other access rules.
 */
export function withLatestBackends(own: EdgeSnapshot, latest: EdgeSnapshot | null): EdgeSnapshot {
  if (latest === null || latest.config.pools === own.config.pools) return withLatestHealth(own, latest);
  const known = adopted.get(latest.config) ?? new WeakMap<Config, Config>();
  const { routes, pools } = latest.config;
  const config =
    known.get(own.config) ?? (jsonEquals(routes, own.config.routes) ? { ...own.config, pools } : own.config);
  adopted.set(latest.config, known.set(own.config, config));
  return { ...withLatestHealth(own, latest), config };
}
