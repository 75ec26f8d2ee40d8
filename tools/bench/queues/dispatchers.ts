// The simulated edges. Each sees only its own requests and chooses with the product's own code: strategy, ejections,
// health status, slow start and bounded load.

import { outlierSchema } from '../../../core/config/schema/outlier-schema.ts';
import type { AttemptOutcome } from '../../../core/load-balancing/attempts/attempt-outcome.ts';
import { LoadMeter } from '../../../core/load-balancing/attempts/load-meter.ts';
import { availability } from '../../../core/load-balancing/backend/availability.ts';
import { NEW_RECORD } from '../../../core/load-balancing/backend/record.ts';
import { OutlierDetector } from '../../../core/load-balancing/health/outlier-detector.ts';
import { divideIntoTiers } from '../../../core/load-balancing/selection/divide-into-tiers.ts';
import { strategyAfterRefusal } from '../../../core/load-balancing/selection/refusal-strategy.ts';
import { type Selection, selectBackend } from '../../../core/load-balancing/selection/select-backend.ts';
import type { SelectionLayers, Tier } from '../../../core/load-balancing/selection/selection-layers.ts';
import type { SelectionInput } from '../../../core/load-balancing/selection/skip-reasons.ts';
import { SlowStart } from '../../../core/load-balancing/selection/slow-start.ts';
import type { PoolView } from '../../../core/load-balancing/strategies/balancer.ts';
import type { BalancerType } from '../../../core/load-balancing/strategies/create-balancer.ts';
import type { Random } from '../../../core/random.ts';
import type { Contender } from './contenders.ts';
import type { HealthStatuses } from './health-statuses.ts';
import type { Workload } from './workloads.ts';

export interface Clock {
  nowMs: number;
}

export interface Dispatcher {
  readonly usesKey: boolean;
  /** The index of the chosen backend, or −1 if none may be used. The request counts as in flight until `ended`. */
  choose(key: string): number;
  /**
   * Like `choose`, for a request that the backends in `tried` have refused. Returns −1 if no other backend is healthy.
   */
  chooseOther(key: string, tried: readonly number[]): number;
  /** Ends an attempt that the backend refused. It does not count as a failure. */
  refused(backend: number): void;
  ended(backend: number, startedAtMs: number, outcome: AttemptOutcome): void;
  /** Null if this edge has not measured it lately. */
  latencyMs(backend: number): number | null;
}

export interface DispatcherDependencies {
  readonly backends: readonly string[];
  readonly workload: Workload;
  readonly contender: Contender;
  readonly clock: Clock;
  readonly healthStatuses: HealthStatuses;
  readonly random: Random;
  /** True if busy backends shed load by refusing requests. */
  readonly mayRefuse: boolean;
}

type MutableQuery = { -readonly [K in keyof SelectionInput]: SelectionInput[K] };

/** The product's defaults. */
const OUTLIER = outlierSchema.parse({});
const UP = availability(NEW_RECORD, {}, 0);
const READS_LATENCY = 'peak-ewma';
const MAX_SHARE = 1.1;
const OVERPROVISIONING = 1.4;

/** Hashing strategies keep nothing between requests, so all dispatchers share one. */
export function createDispatchers(count: number, deps: DispatcherDependencies): Dispatcher[] {
  const { backends, contender, random, mayRefuse } = deps;
  const selectable = backends.map((id) => ({ id, weight: 1, priority: 0, state: 'active' as const }));
  const parameters = { type: contender.type ?? '', maxShare: MAX_SHARE, hashSeed: 0 };
  const makeTiers = (type = parameters.type) =>
    divideIntoTiers(selectable, { ...parameters, type }, false, random)(null);
  const typeForOthers = mayRefuse ? strategyAfterRefusal(parameters.type as BalancerType) : parameters.type;
  let shared: readonly Tier[] | null = null;
  return Array.from({ length: count }, () => {
    const tiers: readonly Tier[] = shared ?? makeTiers();
    if (tiers[0]?.balancer.usesKey) shared = tiers;
    const tiersForOthers = typeForOthers === parameters.type ? tiers : makeTiers(typeForOthers);
    return createDispatcher(selectable, tiers, tiersForOthers, deps);
  });
}

function createDispatcher(
  backends: SelectionInput['backends'],
  tiers: readonly Tier[],
  tiersForOthers: readonly Tier[],
  { workload, contender, clock, healthStatuses, random, mayRefuse }: DispatcherDependencies,
): Dispatcher {
  const ids = backends.map(({ id }) => id);
  const balancer = tiers[0]?.balancer;
  if (!balancer) throw new Error('Cannot simulate a pool without backends');
  const inFlight = new Int32Array(ids.length);
  const meters: (LoadMeter | undefined)[] = new Array(ids.length).fill(undefined);
  const mayFail = workload.failsFast || workload.outage !== null;
  // Pauses after refusals depend on latency too. Otherwise the other strategies only read failures, and a hundred meters
  // for each of a thousand edges would not fit into the processor's cache.
  const readsLatency = contender.type === READS_LATENCY || mayRefuse;
  const outliers = new OutlierDetector(OUTLIER, random);
  outliers.reconfigure(OUTLIER, ids, ids);
  const slowStart = workload.slowStart.windowMs > 0 ? new SlowStart() : null;
  slowStart?.reconfigure(workload.slowStart, ids, ids, 0);

  const isUsable = (id: string) => healthStatuses.of(id)?.state !== 'unhealthy';
  const isEjected = (index: number): boolean => {
    const id = ids[index] as string;
    if (outliers.ejectedUntil(id, clock.nowMs) === null) return false;
    const healthStatus = healthStatuses.of(id);
    if (healthStatus?.state === 'healthy')
      outliers.records.apply(id, { type: 'renewed', at: healthStatus.since }, clock.nowMs);
    return outliers.ejectedUntil(id, clock.nowMs) !== null;
  };
  const pool: PoolView = {
    inFlight: (index) => inFlight[index] as number,
    latencyMs: (index) => meters[index]?.latencyMs(clock.nowMs) ?? null,
    failureLoad: (index) => meters[index]?.failureLoad(clock.nowMs) ?? 0,
  };
  const warmthOf = (index: number): number => {
    const id = ids[index] as string;
    isEjected(index);
    return slowStart?.warmth(id, outliers.ejectionEndedAt(id, clock.nowMs), clock.nowMs) ?? 1;
  };
  const layers: SelectionLayers | null =
    contender.boundedLoad > 0 || slowStart !== null
      ? {
          tiers,
          overprovisioning: OVERPROVISIONING,
          boundedLoad: contender.boundedLoad,
          warmthOf: slowStart && warmthOf,
          hashSeed: 0,
          random,
        }
      : null;
  const query: MutableQuery = {
    balancer,
    backends,
    key: '',
    pool,
    availabilityOf(index) {
      const id = ids[index] as string;
      if (!(mayFail && isEjected(index)) && isUsable(id)) return UP;
      return availability(outliers.records.of(id), { probes: healthStatuses.of(id) ?? null }, clock.nowMs);
    },
    layers,
    panicThreshold: 0.5,
    tried: [],
  };
  const queryForOthers: MutableQuery = {
    ...query,
    balancer: tiersForOthers[0]?.balancer ?? balancer,
    layers: layers && { ...layers, tiers: tiersForOthers },
    isRefused: true,
  };
  const chooseBy = (selectionQuery: MutableQuery): Selection => {
    slowStart?.observeHealth(healthStatuses.current, healthStatuses.of, 'healthy', clock.nowMs);
    return selectBackend(selectionQuery);
  };
  const enter = (backend: number): number => {
    inFlight[backend] = (inFlight[backend] as number) + 1;
    return backend;
  };

  return {
    usesKey: balancer.usesKey === true,
    choose(key) {
      query.key = key;
      const selection = chooseBy(query);
      return selection.type === 'backend' ? enter(selection.backend) : -1;
    },
    chooseOther(key, tried) {
      queryForOthers.key = key;
      queryForOthers.tried = tried;
      const selection = chooseBy(queryForOthers);
      const isAvailable = selection.type === 'backend' && selection.reason !== 'last-resort';
      return isAvailable ? enter(selection.backend) : -1;
    },
    refused(index) {
      inFlight[index] = (inFlight[index] as number) - 1;
    },
    ended(index, startedAtMs, outcome) {
      inFlight[index] = (inFlight[index] as number) - 1;
      if (mayFail) outliers.record(ids[index] as string, outcome, clock.nowMs, isUsable);
      if (outcome === 'success' && !readsLatency) return;
      let meter = meters[index];
      if (!meter) {
        meter = new LoadMeter();
        meters[index] = meter;
      }
      meter.record(clock.nowMs - startedAtMs, outcome !== 'success', clock.nowMs);
    },
    latencyMs: (index) => meters[index]?.latencyMs(clock.nowMs) ?? null,
  };
}
