// Works out the shards that a document asks for. Shards are fixed when a state is created, and a field left out means
// "as the state has it". So a document stays acceptable when the defaults for new states change.
import { jsonEquals } from '../schema/json.ts';
import { REGIONS, type Region } from '../schema/regions.ts';
import type { ConfigDocument, ShardsConfig } from '../schema/schema.ts';

type Asked = ConfigDocument['shards'];
type PairShards = Omit<ShardsConfig, 'cache'>;

/** The groups that hold cached responses. */
export interface CacheShards {
  readonly count: number;
  readonly replicas: ShardsConfig['replicas'];
  /** Region of the first replica. */
  readonly region: Region;
}

export interface ShardsOfState extends PairShards {
  /** Absent in states of version 0.1.0, where the same groups hold responses and key-value data. */
  readonly cache?: CacheShards;
}

/** What version 0.1.0 gave every new state. It accepted a document that states these values on each of them. */
const DEFAULTS_OF_0_1: ShardsOfState = { count: 4, replicas: 3, regions: ['enam', 'wnam', 'weur'] };

/** The shards of a new state whose document has no `shards.cache`. */
export function shardsOfNewState({ count, replicas, regions }: ShardsConfig): ShardsOfState {
  const shards = { count, replicas, regions };
  return { ...shards, cache: cacheAs(shards) };
}

export function shardsAsked(asked: Asked, state: ShardsOfState): ShardsOfState {
  const replicas = asked?.replicas ?? (asked?.regions?.length as ShardsConfig['replicas']) ?? state.replicas;
  const ofState = replicas === state.replicas ? state.regions : REGIONS.slice(0, replicas);
  const shards = { count: asked?.count ?? state.count, replicas, regions: asked?.regions ?? ofState };
  const { count, replicas: copies, region } = asked?.cache ?? {};
  const asksForOwn = (count ?? copies ?? region) !== undefined;
  if (state.cache === undefined && !asksForOwn) return shards;
  const { cache: known, ...others } = state;
  const open = known !== undefined && jsonEquals(shards, others) ? known : cacheAs(shards);
  const cache = {
    count: count ?? open.count,
    replicas: copies ?? open.replicas,
    region: region ?? open.region,
  };
  return { ...shards, cache };
}

/** True if version 0.1.0 would have accepted these shards as the defaults. */
export function areDefaultsOfOld(asked: Asked): boolean {
  return jsonEquals(shardsAsked(asked, DEFAULTS_OF_0_1), DEFAULTS_OF_0_1);
}

/** One region for each replica: the chosen one, then the others of `shards.regions`, then any. */
export function regionsOfCache({ replicas, region }: CacheShards, regions: readonly Region[]): Region[] {
  // The list may name a region twice, so only its first place is left out.
  const place = regions.indexOf(region);
  const others = regions.filter((_, index) => index !== place);
  const more = REGIONS.filter((one) => one !== region && !regions.includes(one));
  return [region, ...others, ...more].slice(0, replicas);
}

function cacheAs({ count, replicas, regions }: PairShards): CacheShards {
  return { count, replicas, region: regions[0] ?? REGIONS[0] };
}
