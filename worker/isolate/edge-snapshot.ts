// What an edge knows of configuration, health and shards, and how the Directory's answers change it.
import type { Config } from '../../core/config/schema/schema.ts';
import type { RunningNumbers } from '../../core/directory/witnesses.ts';
import type { HealthVerdicts, ShardMap, SnapshotAnswer } from '../../durable-objects/interfaces/directory.ts';

export interface EdgeSnapshot {
  readonly version: number;
  readonly healthEpoch: number;
  /** The version since which the staleness bound has its value. */
  readonly boundSince: number;
  readonly config: Config;
  /** For each route of `config`: since when it has had its URLs and pools, epoch ms. Absent if that is unknown. */
  readonly routedSince?: readonly number[] | undefined;
  readonly health: HealthVerdicts;
  readonly shardMap: ShardMap;
  /**
   * Identifies this deployment, for CDN-Loop. The first release's Directory, which may still run during a deployment,
   * does not send it.
   */
  readonly deployment?: string | undefined;
}

export function numbersOf(snapshot: EdgeSnapshot | null): RunningNumbers {
  return {
    version: snapshot?.version ?? -1,
    healthEpoch: snapshot?.healthEpoch ?? -1,
    mapEpoch: snapshot?.shardMap.epoch ?? -1,
  };
}

export type SnapshotNews = Omit<SnapshotAnswer, 'deployment'> & Pick<EdgeSnapshot, 'deployment'>;

/** Another isolate's snapshot as the Directory would send it: without the parts that `known` has. */
export function newsIn(other: EdgeSnapshot, known: EdgeSnapshot): SnapshotNews {
  return {
    ...other,
    config: other.version === known.version ? null : other.config,
    health: other.healthEpoch === known.healthEpoch ? null : other.health,
    shardMap: other.shardMap.epoch === known.shardMap.epoch ? null : other.shardMap,
  };
}

/** Unchanged parts stay the same objects, and so does everything that was built from them. */
export function merge(known: EdgeSnapshot | null, answer: SnapshotNews): EdgeSnapshot | null {
  // Answers may overtake each other, but versions and epochs only grow.
  const isNewerConfig = answer.config !== null && answer.version >= (known?.version ?? 0);
  const isNewerHealth = answer.health !== null && answer.healthEpoch >= (known?.healthEpoch ?? 0);
  const config = isNewerConfig ? answer.config : known?.config;
  const health = isNewerHealth ? answer.health : known?.health;
  const shardMap = answer.shardMap ?? known?.shardMap;
  if (!config || !health || !shardMap) return known;
  return {
    version: isNewerConfig ? answer.version : (known?.version ?? answer.version),
    boundSince: (isNewerConfig ? answer.boundSince : known?.boundSince) ?? 0,
    healthEpoch: isNewerHealth ? answer.healthEpoch : (known?.healthEpoch ?? answer.healthEpoch),
    config,
    routedSince: isNewerConfig ? answer.routedSince : known?.routedSince,
    health,
    shardMap:
      known && answer.shardMap && answer.shardMap.epoch < known.shardMap.epoch ? known.shardMap : shardMap,
    deployment: answer.deployment ?? known?.deployment,
  };
}
