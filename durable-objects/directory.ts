// The Directory is the singleton Durable Object that stores what all edges (Worker isolates) must agree on:
// configuration versions, backend health statuses, the shard map and its replicas. Edges poll it and cache the result.
// Each change is one synchronous transaction, so if two administrators change the same version, exactly one succeeds.
// This class only dispatches to the parts in directory/.

import type { FileComparison } from '../core/config/file-headers.ts';
import type { Discovery } from '../core/config/schema/discovery-schema.ts';
import type { ConfigVersion, VersionSummary } from '../core/control-plane/api/config.ts';
import type { ConfigFileStatus } from '../core/control-plane/api/status.ts';
import type { RetentionRequest } from '../core/control-plane/backup/retention.ts';
import type { Findings } from '../core/control-plane/discovery/lookup-state.ts';
import type { LoggedPurge } from '../core/control-plane/purging/rollback-detector.ts';
import type { JobProgress } from '../core/control-plane/resharding/job/calls.ts';
import type { JobRequest, JobView } from '../core/control-plane/resharding/job/job.ts';
import { BackendHealth } from './directory/backend-health.ts';
import { Configuration } from './directory/configuration.ts';
import { type DirectoryEnv, DirectoryState } from './directory/directory-state.ts';
import { EdgeSnapshots } from './directory/edge-snapshots.ts';
import { ShardJobs } from './directory/shard-jobs.ts';
import { ShardMembership } from './directory/shard-membership.ts';
import type {
  ChangeReply,
  ChangeRequest,
  DirectoryRpc,
  FileOptions,
  HealthStatus,
  LatestVersions,
  RegistrationReply,
  RetentionView,
  ShardJob,
  ShardMap,
  ShardResetReply,
  SnapshotReply,
  SnapshotRequest,
} from './interfaces/directory.ts';
import { ResumableObject } from './shared/resumable-object.ts';
import { refuseOnStateCopy } from './shared/state-copy.ts';

export class Directory extends ResumableObject<DirectoryEnv> implements DirectoryRpc {
  readonly #state: DirectoryState;
  readonly #configuration: Configuration;
  readonly #jobs: ShardJobs;
  readonly #membership: ShardMembership;
  readonly #health: BackendHealth;
  readonly #snapshots: EdgeSnapshots;

  constructor(ctx: DurableObjectState, unconfined: DirectoryEnv) {
    super(ctx, unconfined, 'Directory');
    const state = new DirectoryState({
      ctx,
      env: this.env,
      unconfined,
      applyShipped: (document) => this.#configuration.applyShipped(document),
    });
    this.#state = state;
    this.#jobs = new ShardJobs(state);
    this.#configuration = new Configuration(state, this.#jobs);
    this.#membership = new ShardMembership(state);
    this.#health = new BackendHealth(state);
    this.#snapshots = new EdgeSnapshots(state, this.#health);
    ctx.blockConcurrencyWhile(async () => {
      state.rules = await import('./directory/config-rules.ts');
      this.#configuration.reportInvalidHome();
    });
    if (!state.outbox.isEmpty()) ctx.waitUntil(ctx.storage.setAlarm(Date.now()));
  }

  snapshot(edge: SnapshotRequest): Promise<SnapshotReply> {
    return this.#snapshots.snapshot(edge);
  }

  newest(): Promise<LatestVersions> {
    return this.#snapshots.newest();
  }

  change(request: ChangeRequest): Promise<ChangeReply> {
    if (!request.dryRun) refuseOnStateCopy(this.env);
    return this.#configuration.change(request);
  }

  adoptFile(document: unknown, digest: string, options: FileOptions = {}): Promise<ChangeReply> {
    // A changed file is given again to the real state.
    if (options.isForced) refuseOnStateCopy(this.env);
    return this.#configuration.adoptFile(document, digest, options);
  }

  compareFile(document: unknown, digest: string): Promise<FileComparison> {
    return this.#configuration.compareFile(document, digest);
  }

  fileStatus(): Promise<ConfigFileStatus | null> {
    return this.#configuration.fileStatus();
  }

  async current(): Promise<ConfigVersion> {
    await this.#state.witnesses.ready();
    return this.#state.versions.current();
  }

  async version(version: number): Promise<ConfigVersion | null> {
    await this.#state.witnesses.ready();
    return this.#state.versions.find(version);
  }

  async versions(): Promise<VersionSummary[]> {
    await this.#state.witnesses.ready();
    return this.#state.versions.list();
  }

  shardMap(): Promise<ShardMap> {
    return this.#membership.shardMap();
  }

  registerBirth(shard: number, replica: number, nonce: string, name?: string): Promise<RegistrationReply> {
    return this.#membership.registerReplica(shard, replica, nonce, name);
  }

  keepPurges(newest: Readonly<Record<string, LoggedPurge>>): Promise<readonly string[]> {
    return this.#membership.keepPurges(newest);
  }

  declareLost(shard: number, replica: number, by: string): Promise<boolean> {
    refuseOnStateCopy(this.env);
    return this.#membership.declareLost(shard, replica, by);
  }

  rebirth(shard: number, groupId: string, by: string, leastGeneration = 0): Promise<ShardResetReply> {
    refuseOnStateCopy(this.env);
    return this.#membership.resetShard(shard, groupId, by, leastGeneration);
  }

  retention(request: RetentionRequest): Promise<RetentionView> {
    if (request.type !== 'read') refuseOnStateCopy(this.env);
    return this.#membership.retention(request);
  }

  isGraceInUse(): Promise<boolean> {
    return this.#configuration.isGraceInUse();
  }

  async recordFlush(namespaces: readonly string[]): Promise<void> {
    await this.retention({ type: 'flush', namespaces, at: Date.now() });
  }

  job(request: JobRequest, progress?: JobProgress): Promise<JobView> {
    refuseOnStateCopy(this.env);
    return this.#jobs.job(request, progress);
  }

  shardJob(withDisk = false): Promise<ShardJob> {
    return this.#jobs.describe(withDisk);
  }

  cancelJob(): Promise<'cancelled' | 'no-job' | 'too-late'> {
    refuseOnStateCopy(this.env);
    return this.#jobs.cancel(() => this.#configuration.revertShards());
  }

  reportCrowded(groupId: string): Promise<void> {
    return this.#jobs.reportNearCapacity(groupId);
  }

  reportVerdicts(pool: string, vantage: string, statuses: Record<string, HealthStatus>): Promise<void> {
    return this.#health.report(pool, vantage, statuses);
  }

  reportMembers(pool: string, vantage: string, discovery: Discovery, findings: Findings): Promise<void> {
    return this.#health.reportMembers(pool, vantage, discovery, findings);
  }

  proofsOf(pool: string): Promise<(readonly [string, number])[]> {
    return this.#health.proofsOf(pool);
  }

  async hasRecord(): Promise<boolean> {
    return !this.#state.record.isEmpty();
  }

  async endSession(id: string, until: number): Promise<void> {
    refuseOnStateCopy(this.env);
    await this.#state.commitWithWitness(() => this.#state.endedSessions.add(id, until, Date.now()));
  }

  async isSessionEnded(id: string): Promise<boolean> {
    await this.#state.witnesses.ready();
    return this.#state.endedSessions.has(id);
  }

  override alarm(): Promise<void> {
    return this.#state.deliveries.alarm();
  }
}
