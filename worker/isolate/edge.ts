// The per-isolate services and state that the data plane and the control plane use. compose.ts builds them.

import type { UrlStates } from '../../core/cache/coalescing/url-state.ts';
import type { BodyLoans } from '../../core/cache/memory/body-loans.ts';
import type { Grace } from '../../core/cache/memory/grace.ts';
import type { MemoryTier } from '../../core/cache/memory/memory-tier.ts';
import type { OutageGrace } from '../../core/cache/memory/outage-grace.ts';
import type { RefreshAheadSchedule } from '../../core/cache/memory/refresh-ahead.ts';
import type { AnnouncedPurges } from '../../core/cache/purging/announced-purges.ts';
import type { SliceState } from '../../core/cache/slices/slice-state.ts';
import type { SpeculativeLookupLimiter } from '../../core/cache/speculative-lookup-limiter.ts';
import type { PendingInvalidations } from '../../core/control-plane/purging/pending-invalidations.ts';
import type { ParsedTarget } from '../../core/http/url/target.ts';
import type { SuccessLog } from '../../core/load-balancing/health/success-log.ts';
import type { ReportOutbox } from '../../core/load-balancing/shared/report-outbox.ts';
import type { Random } from '../../core/random.ts';
import type { CopyFreshness } from '../../core/replication/client/copy-freshness.ts';
import type { MemoryBudget } from '../../core/support/limits/memory-budget.ts';
import type { BackupDriverRpc } from '../../durable-objects/interfaces/backup-driver.ts';
import type { DirectoryRpc } from '../../durable-objects/interfaces/directory.ts';
import type { HealthMonitorRpc } from '../../durable-objects/interfaces/health-monitor.ts';
import type { PurgeCoordinatorRpc } from '../../durable-objects/interfaces/purge-coordinator.ts';
import type { TelemetryRpc } from '../../durable-objects/interfaces/telemetry.ts';
import type { Heartbeats } from '../../runtime/heartbeats.ts';
import type { Turnstile } from '../../runtime/turnstile.ts';
import type { Waits } from '../../runtime/waits.ts';
import type { ShardClients } from '../shards/shard-clients.ts';
import type { AccessLog } from '../telemetry/access-log.ts';
import type { TelemetryRecorder } from '../telemetry/telemetry-recorder.ts';
import type { Env } from '../types/env.ts';
import type { AffinitySigner } from './affinity-signer.ts';
import type { ClosedClients } from './closed-clients.ts';
import type { SnapshotSource } from './config-snapshot.ts';
import type { EndedSessions } from './ended-sessions.ts';
import type { ExplainTokens } from './explain-tokens.ts';
import type { Passwords } from './passwords.ts';
import type { PlatformCache } from './platform-cache.ts';
import type { PoolSource } from './pool-registry.ts';
import type { RateLimits } from './rate-limits.ts';
import type { SealedCache } from './sealed-cache.ts';

export type { EdgeSnapshot } from './edge-snapshot.ts';

export interface Edge {
  readonly env: Env;
  /** The same for the edges of all copies of `env`. Keep state by this, since each copy has another `Edge`. */
  readonly identity: object;
  /** Names the Durable Object bindings that `env` lacks; null if it has all. */
  readonly missingBindings: string | null;
  now(): number;
  readonly random: Random;
  /** A random text that identifies the isolate. */
  readonly isolateId: string;
  newRequestId(): string;
  readonly snapshots: SnapshotSource;
  /** A memoized `parseTarget`. */
  readonly targetOf: (url: string) => ParsedTarget;
  readonly pools: PoolSource;
  /** Null if ROUNDEL_AFFINITY_SECRET is not set. */
  readonly affinitySigner: AffinitySigner | null;
  readonly speculativeLookups: SpeculativeLookupLimiter;
  readonly slices: SliceState;
  readonly rateLimits: RateLimits;
  readonly passwords: Passwords;
  readonly closedClients: ClosedClients;
  readonly urls: UrlStates;
  readonly waits: Waits;
  /** Self-hosted: paces the fetches that fill the cache, so that thousands are not in memory at once. */
  readonly misses: Turnstile | null;
  /** Renews permits and leases. */
  readonly renewals: Heartbeats;
  /** Lets attempts say that they still wait for their backend. */
  readonly backlogReports: Heartbeats;
  readonly announcedPurges: AnnouncedPurges;
  readonly invalidations: PendingInvalidations;
  readonly platformCache: PlatformCache;
  readonly sealed: Pick<SealedCache, 'isAvailable' | 'read' | 'write'>;
  /** When the request began that keeps the isolate warm, and a recent key of each replica group (keep-warm.ts). */
  readonly warm: {
    since: number;
    readonly groups: Map<string, { readonly key: string; readonly usedAt: number }>;
    /** The last renewal has confirmed the configuration too. Until `renewingUntil`, the next one is awaited for that. */
    isConfirmedByShard: boolean;
    renewingUntil: number;
  };
  /**
   * Decides how long cached copies of responses stay usable, in this isolate's memory and in the data center's cache.
   */
  readonly copyFreshness: CopyFreshness;
  readonly grace: Grace;
  readonly outageGrace: OutageGrace;
  readonly refreshAhead: RefreshAheadSchedule;
  readonly budget: MemoryBudget;
  readonly loans: BodyLoans;
  /** Returns the in-memory cache. Passing another size replaces it with an empty one. */
  memory(bytesMax: number): MemoryTier;
  readonly proofs: SuccessLog;
  readonly reports: ReportOutbox;
  readonly explainTokens: ExplainTokens;
  readonly endedSessions: EndedSessions;
  readonly shards: ShardClients;
  readonly telemetry: TelemetryRecorder;
  readonly accessLog: AccessLog;
  readonly directory: () => DirectoryRpc;
  readonly healthMonitor: (pool: string, vantage: string) => HealthMonitorRpc;
  readonly purgeCoordinator: () => PurgeCoordinatorRpc;
  readonly backupDriver: () => BackupDriverRpc;
  readonly telemetryObject: () => TelemetryRpc;
}

/** Well below the TTL of a permit, and that of a lease (core/replication/state/limits). */
export const RENEW_EVERY_MS = 1_500;
