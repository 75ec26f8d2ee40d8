// Runs one seed of the deterministic simulation: the same events at the same times, every time. Faults are injected
// while clients work. Then everything heals, and the group must serve within ten seconds, converge and quiesce.

import { seededRandom } from '../../../core/random.ts';
import { newGroupId } from '../../../core/replication/state/fence.ts';
import { STORED_FROM_MS } from '../../../core/replication/state/group-time.ts';
import { checkAtomicity } from '../checks/atomicity.ts';
import { checkConverged } from '../checks/converged.ts';
import { GroupChecker } from '../checks/group-checker.ts';
import { checkLeftovers } from '../checks/leftovers.ts';
import { checkLinearizable } from '../checks/linearizable.ts';
import { checkLocks, checkShardReset, type Fences } from '../checks/locks.ts';
import type { Model } from '../checks/model.ts';
import { checkCeded, checkPurges } from '../checks/purges.ts';
import {
  checkBounds,
  checkJoins,
  checkPromises,
  checkSessions,
  checkWriteLimits,
} from '../checks/read-guarantees.ts';
import { checkReplay } from '../checks/replay.ts';
import { RevalidatedCopies } from '../checks/revalidated-copies.ts';
import { checkSpan } from '../checks/walks.ts';
import { WatchCheck } from '../checks/watches.ts';
import { CacheMove } from '../clients/cache-move.ts';
import { COUNTERS, KV_KEYS } from '../clients/keys.ts';
import { Origin } from '../clients/origin.ts';
import { drawWatchers } from '../clients/watcher.ts';
import { Workload } from '../clients/workload.ts';
import { Chance } from '../engine/chance.ts';
import { Cluster } from '../engine/cluster.ts';
import { drawFaults, type FaultName, NO_FAULTS } from '../engine/faults.ts';
import { START_AT } from '../engine/instance.ts';
import { Nemesis } from '../engine/nemesis.ts';
import { Scheduler } from '../engine/scheduler.ts';
import { Trace } from '../engine/trace.ts';
import { asViolation, type Invariant, must } from '../engine/violation.ts';
import { World } from '../engine/world.ts';
import { runOnlyCopy } from '../only-copy/run-only-copy.ts';
import { runOverload } from '../overload/run-overload.ts';
import { Coverage } from '../run/coverage.ts';
import { checkLiveness } from '../run/healed-phase.ts';
import { phaseOf } from '../run/phase.ts';
import { drawLimits, drawReplicaCount, drawShards, isSharded, operationsOf } from '../run/profiles.ts';
import { activityOf, addRuns, type Run, type RunOptions } from '../run/run.ts';

const EDGES = 3;

const CLIENTS = 6;

const SHARD_RESET_EVERY = 5;
const AFTER_RESET_SEED = 2 ** 32 - 1;

/**
 * The simulated time within which a run must end by itself: the longest that one operation may take, and a reserve.
 */
const RUN_MS_MIN = 3_600_000;

const OPERATION_MS_MAX = 12_000;

/** Runs a seed of any profile. The sharded ones load the whole product, and run asynchronous code. */
export async function runAnySeed(seed: number, options: RunOptions): Promise<Run> {
  if (!isSharded(options.profile)) return runSeed(seed, options);
  const { runSharded } = await import('../sharded/run-sharded.ts');
  return runSharded(seed, options);
}

/** Throws a Violation if an invariant broke. */
export function runSeed(seed: number, options: RunOptions): Run {
  if (options.profile === 'only-copy') return runOnlyCopy(seed, options);
  if (options.profile === 'overload') return runOverload(seed, options);
  const clusters: Cluster[] = [];
  try {
    return options.profile === 'locks'
      ? runWithShardReset(seed, options, clusters)
      : run(seed, options, clusters).run;
  } catch (error) {
    const violation = asViolation(error);
    const stopped = stoppedIn(clusters);
    // If objects stop themselves again and again, they serve no request. Then that error is the cause to report.
    if (stopped !== null && SECONDARY_VIOLATIONS.has(violation.invariant)) throw asViolation(stopped);
    throw violation;
  }
}

/** These violations can follow from any other. */
const SECONDARY_VIOLATIONS: ReadonlySet<Invariant> = new Set(['liveness', 'idle', 'assertion']);

function stoppedIn(clusters: readonly Cluster[]): unknown {
  return clusters.find(({ stopped }) => stopped !== null)?.stopped ?? null;
}

/** One group, with its checks and its source of faults. */
interface GroupHarness {
  readonly cluster: Cluster;
  readonly checker: GroupChecker;
  readonly nemesis: Nemesis;
}

/** In some runs the shard is then lost for good, and a shard reset replaces it with a new group. */
function runWithShardReset(seed: number, options: RunOptions, clusters: Cluster[]): Run {
  const groupId = newGroupId('0', null);
  const { run: beforeReset, fences } = run(seed, options, clusters, groupId);
  if (seed % SHARD_RESET_EVERY !== 0) return beforeReset;
  const shorter = { ...options, operations: Math.ceil(options.operations / 4) };
  const afterReset = run(AFTER_RESET_SEED - seed, shorter, clusters, newGroupId('0', groupId));
  checkShardReset(fences, afterReset.fences);
  return addRuns(beforeReset, afterReset.run);
}

/**
 * Every nth run tests which cached copies survive which changes: the staleness bound is short, and there is no constant
 * eviction.
 */
const BROWSED_EVERY = 4;
const BROWSED_LIMITS = { boundMs: 300, httpBytesMax: Infinity };

/** In every nth run the responses move to one or two new groups. */
const MOVED_EVERY = 3;

interface RunWithFences {
  readonly run: Run;
  readonly fences: Fences;
}

/**
 * The run's groups are appended to `clusters` as they are created. `groupId` is used for the fencing tokens of locks.
 */
function run(seed: number, options: RunOptions, clusters: Cluster[], groupId = ''): RunWithFences {
  const { profile } = options;
  const chance = new Chance(seededRandom(seed));
  const trace = new Trace(options.print ?? null);
  const faults = options.faults ?? drawFaults(chance);
  const isBrowsed = profile === 'invalidation' && seed % BROWSED_EVERY === 0;
  const limits = { ...drawLimits(profile, chance, faults), ...(isBrowsed && BROWSED_LIMITS) };
  const scheduler = new Scheduler(START_AT);
  const coverage = new Coverage();
  const oldGroups = drawShards(profile, chance);
  const newGroups = profile === 'invalidation' && seed % MOVED_EVERY === 0 ? drawShards(profile, chance) : 0;
  const harnesses = Array.from({ length: oldGroups + newGroups }, (_, shard): GroupHarness => {
    const replicas = options.replicas ?? drawReplicaCount(chance, faults);
    const cluster = new Cluster({
      replicas,
      chance,
      shard,
      scheduler,
      faults,
      limits,
      trace,
      happened: (fault, replica) =>
        coverage.count(fault, phaseOf(cluster, replica, checker.committed.length)),
    });
    clusters.push(cluster);
    const checker = new GroupChecker(cluster);
    // The coordinator is one more caller from outside the group.
    const nemesis = new Nemesis(cluster, EDGES + 1);
    cluster.observer = {
      step(replica, instance, event, effects) {
        checker.step(replica, instance, event, effects);
        nemesis.afterStep(replica, instance);
      },
      replaced: (replica) => checker.replaced(replica),
      escaped: (replica, instance, effect) => checker.escaped(replica, instance, effect),
    };
    return { cluster, checker, nemesis };
  });
  const world = new World(harnesses.map(({ cluster }) => cluster));
  const move = newGroups > 0 ? new CacheMove(world, oldGroups, EDGES) : null;
  const sometimes = (max: number): number => (chance.hits(0.5) ? chance.next() * max : 0);
  /** Counted for the primary's phase, whichever group is concerned. */
  const happened = (fault: FaultName): void => {
    const { cluster, nemesis } = chance.pick(harnesses);
    cluster.happened(fault, nemesis.primary);
  };
  const origin = new Origin(chance, { failing: sometimes(0.3), crawling: sometimes(0.4) }, happened);
  const operate = operationsOf(profile, chance, origin);
  const workload = new Workload(world, {
    edges: EDGES,
    clients: CLIENTS,
    operate,
    isBrowsed,
    isMoving: move !== null,
  });
  if (move !== null) {
    move.onMoved = (key, shard) => {
      checkCeded(key, { shard, entries: harnesses[shard]?.checker.entries ?? [] });
      if (chance.hits(0.6)) workload.justMoved.push(key);
    };
  }
  const { coordinator, history } = workload;
  coordinator.onCrash = () => happened('coordinator-crash');
  for (const { cluster, nemesis } of harnesses) {
    nemesis.onStaleEdge = (edge) => workload.edges[edge]?.forget(cluster.shard);
  }

  const watchers = profile === 'core' ? drawWatchers(world.clusters, chance, EDGES) : [];
  const beganAt = scheduler.now;
  for (const watcher of watchers) watcher.start();
  workload.start(options.operations, chance.pick([10, 60, 300]));
  for (const { nemesis } of harnesses) nemesis.start();
  if (profile === 'invalidation') coordinator.start();
  const movesFrom = move === null ? 0 : chance.between(0.1, 0.7) * options.operations;
  move?.start(history, () => workload.operations >= movesFrom);
  const endAt = beganAt + RUN_MS_MIN + options.operations * OPERATION_MS_MAX;
  scheduler.run(() => workload.running === 0, endAt, 500 * options.operations + 1_000_000);
  must(workload.running === 0, 'liveness', () => 'clients have not come to an end in time');

  for (const { nemesis } of harnesses) nemesis.heal(NO_FAULTS);
  coordinator.heal();
  workload.bound.settle();
  world.print(() => 'everything heals');
  move?.finish(history);
  const healedAt = scheduler.now;
  const { failoverMs, cutOffMs } = checkLiveness(world, workload, profile);
  const jumps = faults.clockJump > 0 ? Number.POSITIVE_INFINITY : 0;
  const ranMs = scheduler.now - beganAt;
  const skewMs = jumps + 2 * faults.clockSkewMs + 2 * faults.clockDrift * ranMs + 1;
  checkAtomicity(history.together);
  const boots = clusters.flatMap(({ replicas }) =>
    replicas.flatMap(({ bootedAt }) => bootedAt.map((at) => history.ticksAt(at))),
  );
  // A clock that jumped forward across a restart cannot be distinguished from a machine that slept, and smaller
  // differences are not stored.
  const fences = checkLocks(history.writes, groupId, (from, to) => {
    const changes = boots.filter((at) => at >= from && at <= to).length;
    return skewMs + (2 * faults.clockSkewMs + STORED_FROM_MS) * changes;
  });
  for (const { cluster, checker } of harnesses) {
    const { shard } = cluster;
    const seen = history.of(shard);
    checkConverged(cluster, workload.bound.newest);
    const lasting = new RevalidatedCopies(seen, checker.committed, workload.limits.boundMs);
    const keys = [...KV_KEYS, ...COUNTERS];
    const watches = watchers.map((one) => new WatchCheck(one, keys, checker.entries));
    const observeOp = (op: number, model: Model): void => {
      lasting.observeOp(op, model);
      for (const span of history.spans) if (span.op === op) checkSpan(span, model, keys);
      for (const watch of watches) watch.observeOp(op, model);
    };
    const end = checkReplay(seen, checker.entries, {
      shard,
      groupId: cluster.groupId,
      observeOp,
      stamped: checker.stamped,
    });
    checkLeftovers(cluster, end);
    for (const watch of watches) watch.finish(history, end, healedAt);
    lasting.check();
    checkSessions(seen);
    checkBounds(seen, checker.committed, workload.limits.boundMs);
    checkWriteLimits(seen);
  }
  if (profile === 'invalidation') {
    checkPromises(history, origin);
    checkJoins(history.joins, origin);
  }
  checkLinearizable(history, { ms: skewMs });
  const groups = harnesses.map(({ cluster: { shard }, checker: { entries } }) => ({ shard, entries }));
  checkPurges(history.purges, groups, (key, purge) =>
    move ? move.ownerDuring(key, purge) : world.shardOf(key),
  );

  const stopped = stoppedIn(clusters);
  if (stopped !== null) throw stopped;
  for (const { reqId, result } of history.writes) trace.mixText(`${reqId} ${result?.type}`);
  for (const { purgeId, repliedAt } of history.purges) trace.mixText(`${purgeId} ${repliedAt}`);
  for (const { key, text } of history.joins) trace.mixText(`${key} ${text}`);
  const acknowledgedWrites = history.writes.filter(({ result }) => result !== null).length;
  const purgesDone = history.purges.filter(({ repliedAt }) => repliedAt !== null).length;
  const result: Run = {
    operations: workload.operations,
    acknowledgedWrites: acknowledgedWrites + purgesDone,
    openWrites: history.writes.length - acknowledgedWrites + history.purges.length - purgesDone,
    reads: history.reads.length,
    joins: history.joins.length,
    lastingReads: history.reads.filter(({ isRenewed }) => isRenewed).length,
    committedOps: harnesses.reduce((total, { checker }) => total + checker.committed.length, 0),
    ...activityOf(world.clusters),
    simulatedMs: ranMs,
    failoverMs,
    cutOffMs,
    coverage: coverage.counts,
    traceHash: trace.hash,
  };
  return { run: result, fences };
}
