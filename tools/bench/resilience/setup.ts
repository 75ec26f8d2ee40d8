// What all scenarios share: the product, four origins, and a load of 200 GET/s. Each run has a pool with a new name,
// so that it does not use what an isolate learned in an earlier run.
import type { ConfigDocument } from '../../../core/config/schema/schema.ts';
import { type EdgeProcess, startEdgeProcess } from '../harness/edge-process.ts';
import { type OriginProcess, startOriginProcess } from '../harness/origin-process.ts';
import { type RunningLoop, startLoop } from '../load/open-loop.ts';
import type { NumberRow } from '../report/number-row.ts';
import { until } from '../support/until.ts';

type PoolDocument = NonNullable<ConfigDocument['pools']>[string];
export type StrategyType = NonNullable<NonNullable<PoolDocument['strategy']>['type']>;

/** The strategies that use each backend's load or latency. */
export const LOAD_AWARE: readonly StrategyType[] = ['least-requests', 'peak-ewma'];

export const PER_SECOND = 200;
const NAMES = ['a', 'b', 'c', 'd'] as const;
/** The path of the probes. Users request other paths. */
export const PROBE_PATH = '/up';

export interface ResilienceSetup {
  readonly edge: EdgeProcess;
  /** In the order of their ids. When a run begins, all are alive and have no scripts. */
  readonly origins: readonly OriginProcess[];
  /** The last origin, which gets all the faults. */
  readonly victim: OriginProcess;
  readonly others: readonly OriginProcess[];
  /** Shortens the scenarios that have a choice. */
  readonly quick: boolean;
  stop(): Promise<void>;
}

/** One scenario under one strategy. */
export interface Run {
  readonly scenario: string;
  readonly strategy: StrategyType;
  readonly numbers: readonly NumberRow[];
  readonly notes: readonly string[];
}

export async function startSetup({
  quick,
  seed,
}: {
  quick: boolean;
  seed: number;
}): Promise<ResilienceSetup> {
  const origins = await Promise.all(NAMES.map((name, i) => startOriginProcess(name, seed + i)));
  const edge = await startEdgeProcess();
  const [a, b, c, victim] = origins as [OriginProcess, OriginProcess, OriginProcess, OriginProcess];
  return {
    edge,
    origins,
    victim,
    others: [a, b, c],
    quick,
    async stop() {
      await edge.stop();
      await Promise.all(origins.map((origin) => origin.stop()));
    },
  };
}

/**
 * A configuration with one pool of all origins. Keyed strategies use the path as the key. `first` comes first in the
 * list.
 */
export function documentOf(
  setup: ResilienceSetup,
  name: string,
  strategy: StrategyType,
  settings: PoolDocument,
  first?: OriginProcess,
): ConfigDocument {
  const ordered = [...setup.origins].sort((a, b) => Number(b === first) - Number(a === first));
  const backends = ordered.map(({ name: id, url }) => ({ id, url }));
  return {
    pools: { [name]: { backends, strategy: { type: strategy, key: ['path'] }, ...settings } },
    routes: [{ id: 'all', pool: name }],
  };
}

/** Resolves when all origins are alive and reset, and the edge uses the configuration. */
export async function prepare(setup: ResilienceSetup, document: ConfigDocument): Promise<void> {
  await Promise.all(setup.origins.map((origin) => origin.revive()));
  await Promise.all(setup.origins.map((origin) => origin.reset()));
  await setup.edge.configure(document);
}

/** Starts the load of every scenario. Each request has a new path, so that keyed strategies spread them. */
export async function load(setup: ResilienceSetup): Promise<RunningLoop> {
  const loop = startLoop({ url: setup.edge.url, perSecond: PER_SECOND, path: (n) => `/user/${n}` });
  await loop.started;
  return loop;
}

/** When users' requests arrived at these origins, in milliseconds since the epoch. Skips dead origins. */
export async function arrivals(origins: readonly OriginProcess[]): Promise<number[]> {
  const ledgers = await Promise.all(origins.map((origin) => origin.ledger('/user/*')));
  return ledgers.flat().map(({ at }) => at);
}

/** Why the edge would not use the backend now; 'healthy' if it would. */
export async function reasonOf(setup: ResilienceSetup, backend: string): Promise<string> {
  const { candidates } = await setup.edge.api.explain({ url: `${setup.edge.url}/user/0` });
  return candidates.find((candidate) => candidate.backend === backend)?.reason ?? 'not a candidate';
}

export const untilReason = (
  setup: ResilienceSetup,
  backend: string,
  reasons: readonly string[],
): Promise<void> =>
  until(
    async () => reasons.includes(await reasonOf(setup, backend)),
    `${backend} to be ${reasons.join(' or ')}`,
  );
