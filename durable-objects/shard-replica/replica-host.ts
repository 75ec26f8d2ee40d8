// The lifecycle of one shard replica in its Durable Object: it opens the storage, registers it with the Directory (the
// singleton that stores the shard map), boots the replication core, and restarts the object after a failure. Nothing is
// served before these steps, in this order.

import { VerdictTable } from '../../core/cache/coalescing/verdict-table.ts';
import { RollbackDetector } from '../../core/control-plane/purging/rollback-detector.ts';
import type { NewEvent } from '../../core/events/event.ts';
import { PROTOCOL_VERSION } from '../../core/replication/state/messages.ts';
import type { Identity } from '../../core/replication/state/store.ts';
import { within } from '../../runtime/waiting.ts';
import type { DiskEnv } from '../directory/host-disk.ts';
import type { EdgeHeader, ReplicaAddress } from '../interfaces/shard-replica.ts';
import { directoryOf, type EnvWith, recordEvents } from '../shared/other-objects.ts';
import { isStateCopy } from '../shared/state-copy.ts';
import { SqliteCrawlJournal } from '../storage/crawl-journal.ts';
import { readFact, writeFact } from '../storage/fact-table.ts';
import { MigratingStorage } from '../storage/row-migration.ts';
import { createTables } from '../storage/schema.ts';
import { SqliteStore } from '../storage/sqlite-store.ts';
import { verifyChunkHash } from './bodies/chunk-hash.ts';
import { FillWaiters } from './cache/fill-waiters.ts';
import { ShardAdmission } from './cache/shard-admission.ts';
import { EvictionReport } from './kv/eviction-report.ts';
import { Watchers } from './kv/watchers.ts';
import { DiskAllowance } from './replication/disk-allowance.ts';
import { localViewsOf, publishView } from './replication/local-views.ts';
import { MemoryShare } from './replication/memory-share.ts';
import { PeerCalls } from './replication/peer-calls.ts';
import { Registration, RegistrationRecord } from './replication/registration.ts';
import type { Readiness, Ready, WithEnvelope } from './replication/relay.ts';
import { type ReplicaDeps, RunningReplica } from './replication/run-effects.ts';
import { NewestVersions } from './reporting/newest-versions.ts';
import { CapacityReporter, recordReplicaEvent } from './reporting/reports.ts';
import { countedSql, WorkCount } from './reporting/work-count.ts';

export type ReplicaEnv = EnvWith<'DIRECTORY' | 'SHARD_REPLICA' | 'TELEMETRY'> &
  DiskEnv & { readonly ROUNDEL_CLUSTER_STATUS?: unknown };

export interface ReplicaHostParts {
  readonly ctx: DurableObjectState;
  readonly env: ReplicaEnv;
  /** Empties the object's storage and restarts the object. */
  wipeAndRestart(to: ReplicaAddress): Promise<void>;
  /** True between `wipeAndRestart` and the restart, when every write fails. */
  isWiped(): boolean;
}

/** How long a call waits for the Directory to register the storage. */
const REGISTRATION_WAIT_MS = 1_000;
/** How long a restart waits for the event that names its cause, because the abort would cancel the call. */
const REPORT_WAIT_MS = 2_000;

export class ReplicaHost {
  readonly store: SqliteStore;
  readonly storage: MigratingStorage;
  readonly onlyCopy: RollbackDetector;
  readonly watchers: Watchers;
  readonly admission: ShardAdmission;
  readonly verdicts: VerdictTable;
  readonly fillWaiters = new FillWaiters();
  readonly work = new WorkCount();
  readonly #parts: ReplicaHostParts;
  readonly #registrationRecord: RegistrationRecord;
  readonly #registration: Registration;
  readonly #memory: MemoryShare;
  #lastReport = Promise.resolve();
  readonly newestVersions: NewestVersions;
  readonly #capacityReporter: CapacityReporter;
  readonly #evictions: EvictionReport;
  #isOnlyReplica = false;
  #running: (Ready & { readonly peers: PeerCalls }) | null = null;

  constructor(parts: ReplicaHostParts) {
    const { ctx, env } = parts;
    this.#parts = parts;
    const sql = countedSql(ctx.storage.sql, this.work);
    createTables(sql);
    this.store = new SqliteStore(sql);
    this.storage = new MigratingStorage(ctx.storage, sql);
    this.onlyCopy = new RollbackDetector(this.store);
    this.#registrationRecord = new RegistrationRecord(ctx.storage.sql);
    this.#registration = new Registration(this.#registrationRecord, this.store, {
      now: () => Date.now(),
      directory: () => directoryOf(env),
      isNamed: (name) => env.SHARD_REPLICA.idFromName(name).equals(ctx.id),
      transaction: (body) => ctx.storage.transactionSync(body),
    });
    this.#memory = new MemoryShare(this.store);
    this.watchers = new Watchers(ctx, this.store);
    this.newestVersions = new NewestVersions(() => directoryOf(env).newest());
    this.#capacityReporter = new CapacityReporter(async (groupId) => directoryOf(env).reportCrowded(groupId));
    this.#evictions = new EvictionReport((event) => ctx.waitUntil(recordEvents(env, [event])));
    this.verdicts = new VerdictTable({
      read: () => readFact(sql, 'verdicts'),
      write: (text) => writeFact(sql, 'verdicts', text),
    });
    this.admission = new ShardAdmission(this.store, new SqliteCrawlJournal(sql), {
      shard: () => this.store.head()?.identity.shard ?? 0,
      record: (event) => ctx.waitUntil(recordReplicaEvent(env, this.store.head()?.identity.groupId, event)),
      // A lost report only makes the responses seem less popular.
      reportReads: (primary, hashes) =>
        void this.#running?.peers.call(primary, (stub) => stub.reportReads(hashes)).catch(() => {}),
    });
  }

  /**
   * Boots or registers the replica if necessary, and passes on what the edge's header reports. If a shard's only
   * replica lacks the newest purge, its storage was rolled back, and this wipes it.
   */
  async ready(to: ReplicaAddress, header: EdgeHeader): Promise<Readiness> {
    if (header.protocol !== PROTOCOL_VERSION) return { type: 'unknown-protocol' };
    this.newestVersions.observe(header, Date.now(), this.#isOnlyReplica);
    const calls = this.#running?.peers.depthErrors.take(Date.now()) ?? 0;
    if (calls > 0) this.#report('calls-too-deep', to.name, { shard: to.shard, member: to.member, calls });
    const ready = this.bootIfRegistered() ?? (await this.register(to));
    if (ready.type === 'ready' && this.onlyCopy.isMissingPurge(to.newestPurge)) {
      const detail = { shard: to.shard, member: to.member };
      const event = { at: Date.now(), type: 'member-rolled-back', subject: to.name, detail } as const;
      await this.#recordAndRestart(event, () => this.#parts.wipeAndRestart(to));
      return { type: 'not-ready', reason: 'majority-lost' };
    }
    if (ready.type === 'ready' && header.cacheBytesMax !== undefined) {
      ready.replica.updateLimits(header.cacheBytesMax, header.evictionPolicies, header.configVersion);
    }
    if (ready.type === 'ready' && typeof header.suspects === 'number') {
      ready.replica.suspect(header.suspects);
    }
    if (ready.type === 'ready' && header.staleness !== undefined) ready.replica.updateBound(header.staleness);
    return ready;
  }

  /**
   * Returns the running replica, and boots it on first use. Returns null until the Directory has registered this
   * storage.
   */
  bootIfRegistered(): Ready | null {
    if (this.#running !== null) return this.#running;
    const replicas = this.#registrationRecord.members();
    const head = replicas === null ? null : this.store.head();
    if (replicas === null || head === null) return null;
    this.#isOnlyReplica = replicas.length === 1;
    const peers = new PeerCalls(this.#parts.env.SHARD_REPLICA, head.identity.shard, replicas, this.work);
    this.storage.resume();
    const { ROUNDEL_DISK: disk, ROUNDEL_CLUSTER_STATUS: cluster } = this.#parts.env;
    const isSelfHosted = typeof disk?.fetch === 'function';
    const isSingleServer = isSelfHosted && cluster === undefined;
    const replica = new RunningReplica(
      this.store,
      {
        disk: isSelfHosted ? new DiskAllowance(disk, `${this.#parts.ctx.id}`) : undefined,
        now: () => Date.now(),
        nonce: crypto.randomUUID(),
        isWatched: this.watchers.isWatched,
        onStep: (state) => {
          if (isSingleServer) publishView(state);
          this.watchers.check(state);
          this.fillWaiters.settle(state);
          this.#capacityReporter.check(state);
          this.#evictions.collect(state);
          this.admission.check(state);
        },
        storage: this.storage,
        deliver: async (message) => verifyChunkHash(await peers.deliver(message)),
        report: this.#report,
        onStorageLost: () => this.#onStorageLost(),
        fail: (error) => this.#onFailure(head.identity, String(error)),
      },
      { mayBeReplaced: !isSingleServer, localViewsOf },
    );
    this.#running = { type: 'ready', replica, peers };
    this.#memory.attach(replica);
    return this.#running;
  }

  async register(to: ReplicaAddress): Promise<Readiness> {
    if (isStateCopy(this.#parts.env)) return { type: 'not-ready', reason: 'disk-full' };
    const outcome = await within(this.#registration.attempt(to), REGISTRATION_WAIT_MS);
    const isFirst = this.#running === null;
    const running = outcome?.type === 'born' ? this.bootIfRegistered() : null;
    if (isFirst && outcome?.type === 'born' && outcome.incarnation > 1) {
      const { shard, member, name } = to;
      this.#report('member-lost', name, { shard, member, incarnation: outcome.incarnation });
    }
    return running ?? { type: 'not-ready', reason: outcome?.type === 'moved' ? 'moved' : 'unborn' };
  }

  readonly #report: ReplicaDeps['report'] = (type, subject, detail) => {
    const event = { at: Date.now(), type, subject, detail: { ...detail } };
    const groupId = this.#running?.replica.state.identity.groupId;
    this.#lastReport = recordReplicaEvent(this.#parts.env, groupId, event);
    this.#parts.ctx.waitUntil(this.#lastReport);
  };

  /** No request reaches the object between the two steps. */
  #recordAndRestart(event: NewEvent, restart: () => void | Promise<void>): Promise<void> {
    return this.#parts.ctx.blockConcurrencyWhile(async () => {
      await within(recordEvents(this.#parts.env, [event]), REPORT_WAIT_MS);
      await restart();
    });
  }

  /**
   * Resets the nonce and restarts, so that the replica registers as a new incarnation. The stored data stays: a replica
   * that waits for readmission may start with it. An abort loses what is not durable yet, so it waits for the sync, and
   * the replica sends nothing more meanwhile.
   */
  #onStorageLost(): void {
    this.#parts.ctx.storage.transactionSync(() => this.#registrationRecord.resetNonce());
    const abort = (): void =>
      this.#parts.ctx.abort("This replica's storage was replaced: it must be readmitted");
    void Promise.allSettled([this.#parts.ctx.storage.sync(), within(this.#lastReport, REPORT_WAIT_MS)]).then(
      abort,
    );
  }

  /** Records the failure and restarts the object. */
  #onFailure({ shard, memberId: member, groupId: group }: Identity, cause: string): void {
    if (this.#parts.isWiped()) return;
    console.error(`Replica ${member} of shard ${shard} failed and is restarting: ${cause}`);
    const subject = `shard-${shard}/member-${member}`;
    const event = {
      at: Date.now(),
      type: 'member-failed',
      subject,
      detail: { shard, member, group, cause },
    } as const;
    void this.#recordAndRestart(event, () => this.#parts.ctx.abort(`A replica must restart: ${cause}`));
  }

  /** Adds what every reply carries: the newest known versions, the work done, and the group and view. */
  reply<A extends object>(result: A): WithEnvelope<A> {
    const state = this.#running?.replica.state;
    return {
      ...result,
      header: this.newestVersions.current(Date.now()),
      work: this.work.take(),
      groupId: state?.identity.groupId ?? '',
      view: state?.view ?? 0,
    };
  }
}
