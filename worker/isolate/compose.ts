// Builds the edge: the only place where the clock, chance, and the parts that live as long as the isolate are made.

import { waitUntil } from 'cloudflare:workers';
import { EarlyKeys } from '../../core/cache/early-keys.ts';
import { BypassFetches } from '../../core/cache/flights/bypass-fetches.ts';
import { Flights } from '../../core/cache/flights/flights.ts';
import { WholeFetches } from '../../core/cache/flights/whole-fetches.ts';
import { BodyLoans } from '../../core/cache/memory/body-loans.ts';
import { MemoryTier } from '../../core/cache/memory/memory-tier.ts';
import { RenewalPace } from '../../core/cache/memory/renewal-pace.ts';
import { healthMonitor, homeOf, type SingleObject, singleObject } from '../../core/config/named-objects.ts';
import { ProofLog } from '../../core/load-balancing/health/proof-log.ts';
import { MemoryBudget } from '../../core/memory-budget.ts';
import { PendingInvalidations } from '../../core/purging/pending-invalidations.ts';
import { seededRandom } from '../../core/random.ts';
import { CopyRenewals } from '../../core/replication/client/copy-renewals.ts';
import type { BackupDriverRpc } from '../../durable-objects/interfaces/backup-driver.ts';
import type { DirectoryRpc } from '../../durable-objects/interfaces/directory.ts';
import type { HealthMonitorRpc } from '../../durable-objects/interfaces/health-monitor.ts';
import type { PurgeCoordinatorRpc } from '../../durable-objects/interfaces/purge-coordinator.ts';
import type { TelemetryRpc } from '../../durable-objects/interfaces/telemetry.ts';
import { sleep, within } from '../runtime/waiting.ts';
import { ShardClient } from '../shards/shard-client.ts';
import { createAccessLog } from '../telemetry/access-log.ts';
import { GatheredLines } from '../telemetry/gathered-lines.ts';
import { TelemetryRecorder } from '../telemetry/telemetry-recorder.ts';
import type { Env } from '../types/env.ts';
import { affinitySignerWith } from './affinity-signer.ts';
import { SnapshotSource } from './config-snapshot.ts';
import { prefixOf } from './control-prefix.ts';
import type { Edge } from './edge.ts';
import { EndedSessions } from './ended-sessions.ts';
import { ExplainTokens } from './explain-tokens.ts';
import { Passwords } from './passwords.ts';
import { PlatformCache } from './platform-cache.ts';
import { PoolRegistry } from './pool-registry.ts';
import { PopularBodies } from './popular-bodies.ts';
import { RateLimits } from './rate-limits.ts';
import { SealedCache } from './sealed-cache.ts';
import { SharedSnapshots } from './shared-snapshots.ts';
import { createTargetMemory } from './target-memory.ts';
import { UncacheableKeys } from './uncacheable-keys.ts';

/** Longest wait for the key that checks a request's token. */
const EXPLAIN_KEY_WAIT_MS = 1_000;

let edge: Edge | null = null;
/** A Worker that uses this one as a library may pass several environments. */
const edges = new WeakMap<Env, Edge>();

/** The isolate's edge. The first request builds it, since the runtime gives no random numbers before. */
export function edgeOf(env: Env): Edge {
  if (edge?.env !== env) {
    edge = edges.get(env) ?? createEdge(env);
    edges.set(env, edge);
  }
  return edge;
}

function createEdge(env: Env): Edge {
  const now = () => Date.now();
  const [seed = 0] = crypto.getRandomValues(new Uint32Array(1));
  const random = seededRandom(seed);
  const isolateId = crypto.randomUUID().replaceAll('-', '');
  let requests = 0;
  const budget = new MemoryBudget(now);
  const loans = new BodyLoans(budget);
  let memory = new MemoryTier(0);
  const newRequestId = () => `${isolateId}-${(requests++).toString(36)}`;

  // A stub belongs to the request that makes it, and is dead after a failure, so each call gets a new one.
  const single = <Rpc>(namespace: DurableObjectNamespace, name: SingleObject): Rpc =>
    singleObject(namespace, name, homeOf(env.ROUNDEL_HOME, snapshots.peek()?.config.shards.regions));
  const directory = () => single<DirectoryRpc>(env.DIRECTORY, 'directory');
  const telemetryObject = () => single<TelemetryRpc>(env.TELEMETRY, 'telemetry');
  const proofs = new ProofLog();
  const isAllLogged = env.ROUNDEL_ACCESS_LOG === 'all';
  const lines = new GatheredLines((text) => console.log(text));
  const pools = new PoolRegistry({ random, now, region: env.ROUNDEL_REGION || null, env });
  const telemetry = new TelemetryRecorder({
    telemetryObject,
    isolateId,
    now,
    random,
    inFlight: () => pools.inFlight(),
  });
  const cache = new SealedCache({
    open: () => caches.open('roundel'),
    prefix: prefixOf(env),
    secret: env.ROUNDEL_ADMIN_TOKEN,
    // Each deployment's namespace gives the name another id.
    deployment: () => env.DIRECTORY.idFromName('directory').toString(),
  });
  const shared = new SharedSnapshots({ now, random, cache });
  const snapshots = new SnapshotSource({ now, random, directory, sleep, proofs, shared });
  const fetchKey = async (): Promise<string> => {
    const key = await within(telemetryObject().explainKey(), EXPLAIN_KEY_WAIT_MS);
    if (key === null) throw new Error(`no key within ${EXPLAIN_KEY_WAIT_MS} ms`);
    return key;
  };
  return {
    env,
    now,
    random,
    isolateId,
    newRequestId,
    snapshots,
    targetOf: createTargetMemory(),
    pools,
    affinitySigner: affinitySignerWith(env.ROUNDEL_AFFINITY_SECRET),
    earlyKeys: new EarlyKeys(),
    uncacheable: new UncacheableKeys(now),
    rateLimits: new RateLimits(now, random),
    passwords: new Passwords(now),
    flights: new Flights(),
    bypassFetches: new BypassFetches(),
    invalidations: new PendingInvalidations(),
    platformCache: new PlatformCache({
      open: () => caches.open('roundel'),
      now,
      prefix: prefixOf(env),
      reserve: (bytes) => loans.reserve(bytes),
    }),
    renewals: new CopyRenewals(),
    renewalPace: new RenewalPace(),
    budget,
    loans,
    popularBodies: new PopularBodies(now),
    wholeFetches: new WholeFetches(),
    memory(bytesMax) {
      if (memory.bytesMax !== bytesMax) {
        memory = new MemoryTier(bytesMax);
        budget.attach(memory);
      }
      budget.sweep();
      return memory;
    },
    proofs,
    explainTokens: new ExplainTokens({ now, fetchKey }),
    endedSessions: new EndedSessions({ now, directory }),
    shards: new ShardClient({
      namespace: env.SHARD_REPLICA,
      now,
      newRequestId,
      waitUntil,
      random,
      shed: (shard) => telemetry.shardTrouble('load-shed', shard, { waitUntil }),
      nextTurn: () => sleep(0),
      heardOf: (...news) => snapshots.heardOf(...news),
      maps: {
        newest: () => snapshots.peek()?.shardMap ?? null,
        former: () => snapshots.formerMap(),
        refresh: () => snapshots.refresh({ waitUntil }),
      },
      costs: {
        operation: () => telemetry.shardOperation(),
        worked: (work) => telemetry.shardWork(work),
      },
      header: () => {
        const snapshot = snapshots.peek();
        const boundMs = snapshot?.config.staleness.boundMs ?? 0;
        const since = snapshot?.boundSince ?? 0;
        return {
          mapEpoch: snapshot?.shardMap.epoch ?? 0,
          configVersion: snapshot?.version ?? 0,
          healthEpoch: snapshot?.healthEpoch ?? 0,
          // During an upgrade the Directory may run code that has no such field.
          cacheBytesMax: snapshot?.config.cache?.shardBytesMax,
          ...(since > 0 ? { staleness: { boundMs, since } } : {}),
        };
      },
    }),
    telemetry,
    accessLog: createAccessLog({
      random,
      isWhole: isAllLogged,
      // The platform's log keeps them one by one.
      write: isAllLogged ? (...line) => lines.add(...line) : (line) => console.log(line),
    }),
    directory,
    healthMonitor: (pool, vantage) => healthMonitor<HealthMonitorRpc>(env.HEALTH_MONITOR, pool, vantage),
    purgeCoordinator: () => single<PurgeCoordinatorRpc>(env.PURGE_COORDINATOR, 'purge-coordinator'),
    backupDriver: () => single<BackupDriverRpc>(env.PURGE_COORDINATOR, 'backup-driver'),
    telemetryObject,
  };
}
