// The information that all edges must agree on, and that no request waits for: configuration versions, health
// verdicts, the shard map and the births of its members. It is one object, and each change is one synchronous
// transaction, so if two administrators change the same version, exactly one succeeds. What could not be learnt again
// is confirmed only once a witness has a copy (core/directory).

import type { ConfigVersion, VersionSummary } from '../core/api/config.ts';
import { diffConfigs } from '../core/config/diff.ts';
import { applyEdit } from '../core/config/edit.ts';
import { homeOf, homeProblem } from '../core/config/named-objects.ts';
import { previewConfig } from '../core/config/preview.ts';
import type { FieldError } from '../core/config/schema/field-error.ts';
import { jsonEquals } from '../core/config/schema/json.ts';
import { sizeErrors } from '../core/config/validate/document-size.ts';
import { defaultShards, shardsAsked } from '../core/config/validate/shards-of-state.ts';
import { QuestionRate } from '../core/directory/shared-checks.ts';
import { knowsMore, type RunningNumbers } from '../core/directory/witnesses.ts';
import { CATALOGUE } from '../core/events/catalogue.ts';
import type { NewEvent } from '../core/events/event.ts';
import { previewPool } from '../core/load-balancing/selection/preview-shares.ts';
import type { LoggedPurge } from '../core/purging/only-copy.ts';
import { statedAs } from '../core/resharding/job/asked-layout.ts';
import type { Progress } from '../core/resharding/job/calls.ts';
import { describeJob } from '../core/resharding/job/describe-job.ts';
import { costOf, type Sizes } from '../core/resharding/job/fullness.ts';
import { withoutEndedBound } from '../core/resharding/job/groups.ts';
import type { JobRequest, JobView } from '../core/resharding/job/job.ts';
import { eventsOfJob } from '../core/resharding/job/job-events.ts';
import { layoutText } from '../core/resharding/job/layout-text.ts';
import { hasPoolInTrouble } from '../core/resharding/job/origin-trouble.ts';
import { within } from '../runtime/waiting.ts';
import { type ReminderEnv, remindOfBackups } from './directory/backup-reminder.ts';
import { BoundBook } from './directory/bound-book.ts';
import { ConfigAdopter } from './directory/config-adopter.ts';
import { CurrentConfig } from './directory/current-config.ts';
import { remindOfShards } from './directory/driver-reminder.ts';
import { EndedSessions } from './directory/ended-sessions.ts';
import { JobDesk } from './directory/job-desk.ts';
import { guardJurisdiction } from './directory/jurisdiction-guard.ts';
import { MetaStore, randomId } from './directory/meta-store.ts';
import { MonitorOutbox } from './directory/monitor-outbox.ts';
import { ProofBook } from './directory/proof-book.ts';
import { RecordStore } from './directory/record-store.ts';
import { type ResizePlan, Resizer } from './directory/resizer.ts';
import { ShardRegistry } from './directory/shard-registry.ts';
import { eventOfVerdict } from './directory/verdict-event.ts';
import { VerdictStore } from './directory/verdict-store.ts';
import { VersionStore } from './directory/version-store.ts';
import { type Acquaintance, newAcquaintance, WitnessLink } from './directory/witness-link.ts';
import type {
  BirthAnswer,
  ChangeAnswer,
  ChangeRequest,
  DirectoryRpc,
  HealthVerdict,
  NewestThereIs,
  RebirthAnswer,
  ShardJob,
  ShardMap,
  SnapshotAnswer,
  SnapshotQuestion,
} from './interfaces/directory.ts';
import { healthMonitorOf, recordEvents, retire, witnessOf } from './shared/other-objects.ts';
import { ResumableObject } from './shared/resumable-object.ts';

type ConfigRules = typeof import('./directory/config-rules.ts');

interface DirectoryEnv extends ReminderEnv {
  readonly DIRECTORY: DurableObjectNamespace;
  readonly SHARD_REPLICA: DurableObjectNamespace;
  readonly HEALTH_MONITOR: DurableObjectNamespace;
  readonly TELEMETRY: DurableObjectNamespace;
  /** The edges use the same environment, so what is set here is set there. */
  readonly ROUNDEL_AFFINITY_SECRET?: string;
  readonly ROUNDEL_HOME?: string;
  /** Set by the local start if it has found files of members. */
  readonly ROUNDEL_HAS_MEMBERS?: string;
  /** Set by the local start, whose processes all run the same release. */
  readonly ROUNDEL_ONE_RELEASE?: string;
}

const DOUBTS_TOLD_MAX = 20;

const RETRY_MS_MIN = 1_000;
const RETRY_MS_MAX = 60_000;

/** By object id. So waking up from hibernation costs no call to the witnesses. */
const acquaintances = new Map<string, Acquaintance>();

/** Where a change comes from, if not from the API. */
type Source =
  | { readonly type: 'api' | 'cancel' | 'deployment' }
  | { readonly type: 'file'; readonly digest: string };

const BY_GROWTH = 'growth';

export class Directory extends ResumableObject<DirectoryEnv> implements DirectoryRpc {
  readonly #meta: MetaStore;
  readonly #versions: VersionStore;
  readonly #bounds: BoundBook;
  readonly #shards: ShardRegistry;
  readonly #verdicts: VerdictStore;
  readonly #outbox: MonitorOutbox;
  readonly #endedSessions: EndedSessions;
  readonly #proofs = new ProofBook();
  readonly #questions = new QuestionRate();
  readonly #stored: RecordStore;
  readonly #desk: JobDesk;
  readonly #resizer: Resizer;
  readonly #adopter: ConfigAdopter;
  readonly #witnesses: WitnessLink;
  #deployment: string;
  /** Loaded before the first call. */
  #rules!: ConfigRules;
  readonly #config: CurrentConfig;
  #retryMs = RETRY_MS_MIN;

  constructor(ctx: DurableObjectState, unconfined: DirectoryEnv) {
    super(ctx, unconfined, 'Directory');
    const { env } = this;
    const { sql } = ctx.storage;
    this.#meta = new MetaStore(sql);
    this.#deployment = this.#meta.deployment();
    this.#endedSessions = new EndedSessions(this.#meta);
    this.#versions = new VersionStore(sql, Date.now());
    this.#bounds = new BoundBook(this.#meta);
    this.#shards = new ShardRegistry(
      sql,
      this.#meta,
      () =>
        shardsAsked(
          this.#versions.current().config.shards,
          defaultShards(homeOf(env.ROUNDEL_HOME), ctx.id.jurisdiction),
        ),
      () => this.#bounds.largestInUse(Date.now()),
    );
    this.#resizer = new Resizer({
      meta: this.#meta,
      versions: this.#versions,
      shards: this.#shards,
      replicas: env.SHARD_REPLICA,
    });
    this.#config = new CurrentConfig({
      sql,
      versions: this.#versions,
      rules: () => this.#rules,
      shards: () => this.#shards.settings(),
    });
    this.#verdicts = new VerdictStore(sql, this.#meta);
    this.#outbox = new MonitorOutbox(sql, (pool, vantage) =>
      healthMonitorOf(env.HEALTH_MONITOR, pool, vantage),
    );
    this.#stored = new RecordStore({
      meta: this.#meta,
      versions: this.#versions,
      shards: this.#shards,
      verdicts: this.#verdicts,
      endedSessions: this.#endedSessions,
    });
    this.#desk = new JobDesk(this.#meta, this.#stored.isEmpty(), Date.now());
    this.#adopter = new ConfigAdopter({
      meta: this.#meta,
      apply: (document) => this.#applyShipped(document),
      record: (event) => this.#record([event]),
    });
    // Without an acquaintance the first call waits for `started`, which adopts.
    const known = (this.#adopter.isPending() ? null : acquaintances.get(`${ctx.id}`)) ?? newAcquaintance();
    acquaintances.set(`${ctx.id}`, known);
    this.#witnesses = new WitnessLink({
      record: this.#stored,
      known,
      hasMembers: env.ROUNDEL_HAS_MEMBERS !== undefined,
      now: () => Date.now(),
      randomId,
      ask: (witness, offer) => witnessOf(env, ctx.id, witness).witness(offer),
      within,
      transaction: (body) => this.#transaction(body),
      guardCreation: (testimonies) =>
        guardJurisdiction({
          env: unconfined,
          jurisdiction: ctx.id.jurisdiction,
          home: env.ROUNDEL_HOME,
          testimonies,
        }),
      recover: (text, cause) => this.#recover(text, cause, []),
      started: () => {
        this.#adoptShipped();
        this.#resumeWork();
      },
      unsettled: () => this.#retryLater(),
      warn: (line) => console.warn(line),
    });
    ctx.blockConcurrencyWhile(async () => {
      this.#rules = await import('./directory/config-rules.ts');
      this.#tellOfUselessHome(env.ROUNDEL_HOME ?? '');
    });
    if (!this.#outbox.isEmpty()) ctx.waitUntil(ctx.storage.setAlarm(Date.now()));
  }

  async snapshot(question: SnapshotQuestion): Promise<SnapshotAnswer> {
    const isProvisional = this.#mayServeProvisional(question);
    const ready = this.#witnesses.ready();
    if (isProvisional) this.ctx.waitUntil(ready.catch(() => {}));
    else await ready;
    if (knowsMore(question, this.#stored.numbers())) await this.#overtake(question);
    const { version } = this.#versions.current();
    if (question.proofs) this.#proofs.take(version, question.version, question.proofs, Date.now());
    const healthEpoch = this.#verdicts.epoch();
    const shardMap = this.#map();
    return {
      version,
      healthEpoch,
      boundSince: this.#bounds.current().since,
      config: question.version === version ? null : this.#config.get().config,
      ...(question.version !== version && { routedSince: this.#config.routedSince() }),
      health: question.healthEpoch === healthEpoch ? null : this.#verdicts.all(),
      shardMap: question.mapEpoch === shardMap.epoch ? null : shardMap,
      deployment: this.#deployment,
      ...(this.#questions.count(Date.now()) && { isBusy: true }),
      ...(isProvisional && { isProvisional }),
    };
  }

  /**
   * A visitor should not wait for the witnesses to start too. An old shard map is as safe as at any edge that is cut
   * off, since everything that changes the map or admits a replica still waits. What is known to be old is not served.
   */
  #mayServeProvisional(question: SnapshotQuestion): boolean {
    return (
      question.acceptsProvisional === true &&
      this.#witnesses.isUnchecked() &&
      this.#shards.isKnown() &&
      !this.#adopter.isPending() &&
      !knowsMore(question, this.#stored.numbers())
    );
  }

  async newest(): Promise<NewestThereIs> {
    await this.#witnesses.ready();
    return {
      mapEpoch: this.#map().epoch,
      configVersion: this.#versions.current().version,
      healthEpoch: this.#verdicts.epoch(),
    };
  }

  async hasRecord(): Promise<boolean> {
    return !this.#stored.isEmpty();
  }

  async change(request: ChangeRequest): Promise<ChangeAnswer> {
    return this.#changeAndTell(request, { type: 'api' });
  }

  async adoptFile(document: unknown, digest: string): Promise<ChangeAnswer> {
    await this.#witnesses.ready();
    if (this.#meta.read('fileDigest') === digest) {
      return { type: 'unchanged', version: summaryOf(this.#versions.current()) };
    }
    const edit = { type: 'replace', document } as const;
    return this.#changeAndTell({ edit, by: 'file', ifMatch: null, dryRun: false }, { type: 'file', digest });
  }

  async current(): Promise<ConfigVersion> {
    await this.#witnesses.ready();
    return this.#versions.current();
  }

  async version(version: number): Promise<ConfigVersion | null> {
    await this.#witnesses.ready();
    return this.#versions.find(version);
  }

  async versions(): Promise<VersionSummary[]> {
    await this.#witnesses.ready();
    return this.#versions.list();
  }

  async registerBirth(shard: number, member: number, nonce: string, name?: string): Promise<BirthAnswer> {
    const birth = { shard, member, nonce, name };
    const { reborn, answer } = await this.#witnessed(() => ({
      reborn: this.#shards.replaceLostCache(birth),
      answer: this.#shards.registerBirth(birth, Date.now()),
    }));
    if (reborn !== null) this.#recordRebirth(reborn, 'system');
    return answer;
  }

  async keepPurges(newest: Readonly<Record<string, LoggedPurge>>): Promise<readonly string[]> {
    await this.#witnesses.ready();
    return this.#transaction(() => this.#shards.keepPurges(newest));
  }

  async declareLost(shard: number, member: number, by: string): Promise<boolean> {
    const isKnown = await this.#witnessed(() => this.#shards.declareLost(shard, member));
    if (isKnown) {
      const detail = { shard, member, by };
      this.#record([{ at: Date.now(), type: 'member-declared-lost', subject: `shard-${shard}`, detail }]);
    }
    return isKnown;
  }

  async rebirth(shard: number, groupId: string, by: string, leastGeneration = 0): Promise<RebirthAnswer> {
    const answer = await this.#witnessed(() => this.#shards.rebirth(shard, groupId, leastGeneration));
    // Only a restore asks for a generation.
    this.#recordRebirth(answer, by, leastGeneration > 0);
    return answer;
  }

  #recordRebirth(answer: RebirthAnswer, by: string, isForRestore = false): void {
    if (answer.type !== 'reborn') return;
    const { before, after, epoch } = answer;
    const { shard } = before;
    const detail = {
      shard,
      before: before.groupId,
      after: after.groupId,
      epoch,
      by,
      isForRestore,
      isKept: false,
    };
    this.#record([{ at: Date.now(), type: 'shard-reborn', subject: `shard-${shard}`, detail }]);
  }

  async shardMap(): Promise<ShardMap> {
    await this.#witnesses.ready();
    return withoutEndedBound(this.#map(), Date.now());
  }

  async job(request: JobRequest, progress?: Progress): Promise<JobView> {
    // Also a read waits for a witness: the driver acts on it, and a recovery must not take that back.
    const { state, isAccepted } = await this.#witnessed(() => ({
      isAccepted: this.#decide(request, progress),
      state: this.#shards.state(),
    }));
    const config = this.#config.orEmpty();
    return {
      ...state,
      isAccepted,
      nowMs: Date.now(),
      settledAt: this.env.ROUNDEL_ONE_RELEASE ? 0 : this.#desk.settledAt(),
      warmSeconds: this.#versions.current().config.shards?.cache?.warmSeconds ?? null,
      isOriginInTrouble:
        state.job?.cache?.phase === 'moving' && hasPoolInTrouble(config, this.#verdicts.all(), Date.now()),
    };
  }

  async shardJob(): Promise<ShardJob> {
    await this.#witnesses.ready();
    const layout = this.#shards.settings();
    return { job: this.#jobStatus(), layout, layoutText: layoutText(layout), map: this.#map() };
  }

  async cancelJob(): Promise<'cancelled' | 'no-job' | 'too-late'> {
    return this.#witnessed(() => {
      const { job } = this.#shards.book();
      if (job === null) return 'no-job';
      if (job.isCancelled) return 'cancelled';
      if (!this.#decide({ type: 'cancel', jobId: job.id })) return 'too-late';
      const { config } = this.#versions.current();
      if (job.by === BY_GROWTH) this.#resizer.pauseGrowth(Date.now());
      else if (job.kind === 'resize' && config.shards !== undefined) {
        // So the document tells the truth, and sending it again starts again.
        const document = { ...config, shards: statedAs(config.shards, this.#shards.settings()) };
        const edit = { type: 'replace', document } as const;
        this.#change({ edit, by: 'cancel', ifMatch: null, dryRun: false }, { type: 'cancel' }, null);
      }
      return 'cancelled';
    });
  }

  async reportCrowded(groupId: string): Promise<void> {
    await this.#witnesses.ready();
    if (this.#map().groups.some((group) => group.groupId === groupId)) await this.#growIfCrowded();
  }

  async #growIfCrowded(): Promise<void> {
    if (!this.#resizer.mayGrow(Date.now()) || !this.#shards.hasBirths()) return;
    const from = this.#shards.settings();
    const sizes = await this.#resizer.sizes();
    await this.#witnessed(() => {
      const layout = this.#resizer.grown(sizes);
      if (layout === null || from !== this.#shards.settings() || !this.#resizer.mayGrow(Date.now())) return;
      const totalBytes = costOf(from, layout, sizes).bytes ?? 0;
      this.#decide({ type: 'begin', kind: 'resize', by: BY_GROWTH, layout }, { totalBytes });
    });
  }

  #jobStatus(): ShardJob['job'] {
    const { job } = this.#shards.book();
    return job && describeJob(job, this.#desk.progress(job));
  }

  /** Call within a transaction. */
  #decide(request: JobRequest, progress?: Progress): boolean {
    const before = this.#shards.book().job;
    const isAccepted = this.#shards.decide(request);
    const { job } = this.#shards.book();
    if (progress !== undefined || job !== before) this.#desk.report(job, progress ?? {});
    this.#record(eventsOfJob(before, job, Date.now()));
    if (isAccepted && ['begin', 'loaded', 'cancel'].includes(request.type)) this.#deliverSoon();
    return isAccepted;
  }

  async endSession(id: string, until: number): Promise<void> {
    await this.#witnessed(() => this.#endedSessions.add(id, until, Date.now()));
  }

  async isSessionEnded(id: string): Promise<boolean> {
    await this.#witnesses.ready();
    return this.#endedSessions.has(id);
  }

  async reportVerdicts(
    pool: string,
    vantage: string,
    verdicts: Record<string, HealthVerdict>,
  ): Promise<void> {
    await this.#witnesses.ready();
    const { config } = this.#config.get();
    const definition = Object.hasOwn(config.pools, pool) ? config.pools[pool] : undefined;
    if (definition === undefined) return;
    const changes = this.#transaction(() =>
      this.#verdicts.take(pool, definition, vantage, verdicts, Date.now()),
    );
    this.#record(changes.flatMap((change) => eventOfVerdict(pool, change, Date.now()) ?? []));
  }

  async proofsOf(pool: string): Promise<(readonly [string, number])[]> {
    return this.#proofs.of(this.#versions.current().version, pool, Date.now());
  }

  /** Repeats deliveries and copies that failed or that a restart interrupted. */
  override async alarm(): Promise<void> {
    // An empty Directory has nothing to deliver, and its next caller tries again.
    const isReady = await this.#witnesses.ready().then(
      () => true,
      () => false,
    );
    if (!isReady) return;
    await this.#witnesses.catchUp();
    await this.#deliver();
    if (!this.#isAllTold()) this.#retryMs = Math.min(2 * this.#retryMs, RETRY_MS_MAX);
  }

  /** Makes a change in one transaction, and resolves when a witness has it. */
  async #witnessed<T>(change: () => T): Promise<T> {
    await this.#witnesses.ready();
    const result = this.#transaction(change);
    await this.#witnesses.confirm();
    return result;
  }

  /** A new map need not wait for a witness: no member can be born before one has it. */
  #map(): ShardMap {
    if (this.#shards.isKnown()) return this.#shards.map();
    const map = this.#shards.map();
    this.ctx.waitUntil(this.#witnesses.confirm().catch(() => {}));
    return map;
  }

  /** The edge would ignore this Directory's answers, even if the witnesses know no more than it does. */
  async #overtake(edge: RunningNumbers): Promise<void> {
    await this.#witnesses.look();
    this.#map();
    if (!knowsMore(edge, this.#stored.numbers())) return;
    this.#transaction(() => this.#recover(null, 'rolled-back', [edge]));
    await this.#witnesses.confirm().catch(() => {});
  }

  /** Call within a transaction. */
  #recover(text: string | null, cause: 'lost' | 'rolled-back', others: readonly RunningNumbers[]): void {
    const at = Date.now();
    const before = this.#config.orEmpty();
    const detail = { cause, version: this.#stored.recover(text, others, at) };
    const after = this.#config.orEmpty();
    this.#deployment = this.#meta.deployment();
    for (const group of this.#shards.replaceOnlyCopies())
      this.ctx.waitUntil(retire(this.env.SHARD_REPLICA, group));
    this.#verdicts.keepOnly(after, at);
    this.#outbox.add(before, after, this.#versions.current().version);
    this.#desk.recovered(at);
    // After this transaction: the recovered record may be from before the deployment.
    queueMicrotask(() => this.#adoptShipped());
    this.#resumeWork();
    const event = { at, type: 'directory-recovered', subject: 'directory' } as const;
    // The terminal shows no events from before the start was complete.
    console.warn(CATALOGUE[event.type].message({ ...event, ...detail }));
    this.#record([{ ...event, detail }]);
  }

  /** Witnesses keep no verdicts, so they cannot tell whether these were set back. */
  #resumeWork(): void {
    this.#outbox.addAll(this.#config.orEmpty(), this.#versions.current().version);
    const { job, retired } = this.#shards.book();
    const hasDrivers = this.#config.orEmpty().backup || job !== null || retired.length > 0;
    if (!this.#outbox.isEmpty() || hasDrivers) this.#deliverSoon();
  }

  /** No request waits for a witness here: a Directory that loses the change adopts again. */
  #adoptShipped(): void {
    if (this.#adopter.adopt()) this.ctx.waitUntil(this.#witnesses.confirm().catch(() => {}));
  }

  #applyShipped(shipped: unknown): readonly FieldError[] {
    const document = this.#rules.asSavedVersion(shipped)?.config ?? shipped;
    const redacted = this.#rules.redactionErrors(document);
    if (redacted.length > 0) return redacted;
    const edit = { type: 'replace', document } as const;
    const request = { edit, by: 'deployment', ifMatch: null, dryRun: false };
    const answer = this.#change(request, { type: 'deployment' }, null);
    return answer.type === 'invalid' ? answer.errors : [];
  }

  async #changeAndTell(request: ChangeRequest, source: Source): Promise<ChangeAnswer> {
    await this.#witnesses.ready();
    let answer = this.#change(request, source, null);
    while (answer.type === 'needs-sizes') answer = this.#change(request, source, await this.#resizer.sizes());
    if (answer.type === 'changed' || answer.type === 'unchanged') await this.#witnesses.confirm();
    return answer;
  }

  /**
   * A change happens completely or not at all: there is no `await` between reading the current version and writing
   * the next.
   */
  #change(
    request: ChangeRequest,
    source: Source,
    sizes: Sizes | null,
  ): ChangeAnswer | { readonly type: 'needs-sizes' } {
    const current = this.#versions.current();
    const edited = applyEdit(
      current.config,
      request.edit,
      (version) => this.#versions.find(version)?.config ?? null,
    );
    if (edited.type === 'not-found') return edited;
    if (request.ifMatch !== null && !request.ifMatch.includes(current.version)) {
      return { type: 'version-conflict', current: current.version };
    }
    if (edited.type === 'invalid') return edited;
    const parsed = this.#rules.parseConfig(edited.document);
    if (!parsed.ok) return { type: 'invalid', errors: parsed.errors };
    const unsigned = this.env.ROUNDEL_AFFINITY_SECRET ? [] : this.#rules.unsignedAffinities(parsed.config);
    if (unsigned.length > 0) return { type: 'invalid', errors: unsigned };
    const before = this.#config.orEmpty();
    const secrets = this.#rules.checkSecrets(parsed, before, this.env);
    if (secrets.errors.length > 0) return { type: 'invalid', errors: secrets.errors };
    const tooLong = sizeErrors(parsed.document);
    if (tooLong.length > 0) return { type: 'invalid', errors: tooLong };
    const stated = parsed.document.shards;
    const plan: ResizePlan =
      source.type === 'cancel'
        ? { type: 'none', warnings: [] }
        : source.type === 'deployment'
          ? this.#resizer.planShipped(request.edit, stated)
          : this.#resizer.plan(request.edit, stated, source.type === 'file', sizes);
    if (plan.type === 'needs-sizes') return plan;
    if ('error' in plan) {
      return {
        type: 'invalid',
        errors: [plan.error],
        ...(plan.type === 'job-running' && { isJobRunning: true }),
      };
    }

    const after = parsed.config;
    const doubts = [...secrets.warnings, ...this.#rules.doubtsAbout(parsed, this.env), ...plan.warnings];
    const warnings = doubts.length > 0 ? { warnings: doubts } : {};
    if (request.dryRun) {
      return {
        type: 'dry-run',
        ...warnings,
        diff: diffConfigs(current.config, parsed.document),
        preview: {
          ...previewConfig(before, after, previewPool),
          ...(plan.type !== 'none' && { shards: plan.preview }),
        },
      };
    }
    const unchanged = jsonEquals(current.config, parsed.document);
    const hasNewCountMax = stated?.countMax !== current.config.shards?.countMax;
    this.#transaction(() => {
      if (source.type === 'file') {
        this.#meta.write('fileDigest', source.digest);
        this.#resizer.keepFile(stated);
      }
      if (plan.type === 'recreate') this.#shards.recreateWith(plan.layout);
      if (plan.type === 'job') {
        const totalBytes = plan.preview.bytes ?? 0;
        this.#decide({ type: 'begin', kind: 'resize', by: request.by, layout: plan.layout }, { totalBytes });
      }
      if (hasNewCountMax) this.#resizer.resumeGrowth();
      if (unchanged) return;
      const { version } = this.#versions.append(parsed.document, request.by, Date.now());
      this.#bounds.keep(after.staleness.boundMs, version, Date.now());
      this.#verdicts.keepOnly(after, Date.now());
      this.#outbox.add(before, after, version);
      this.#config.keep(version, after);
    });
    const version = summaryOf(this.#versions.current());
    const job = plan.type === 'job' ? this.#jobStatus() : null;
    const accepted = { version, ...warnings, ...(job && { job }) };
    if (unchanged) return { type: 'unchanged', ...accepted };
    this.#deliverSoon();
    // A shard that is crowded already may be idle. If this fails, its next report does the same.
    if (hasNewCountMax) this.ctx.waitUntil(this.#growIfCrowded().catch(() => {}));
    this.#record([
      {
        at: version.createdAt,
        type: 'config-changed',
        subject: `v${version.version}`,
        detail: { version: version.version, by: version.createdBy, edit: request.edit.type },
      },
      ...newDoubts(
        doubts,
        this.#rules.doubtsAbout({ config: before, document: current.config }, this.env),
      ).map(({ path, message }) => ({
        at: version.createdAt,
        type: 'config-doubtful' as const,
        subject: path,
        detail: { version: version.version, message },
      })),
    ]);
    return { type: 'changed', ...accepted };
  }

  /** Reports each wrong value once. Everything still works, but the objects may be created far from their users. */
  #tellOfUselessHome(value: string): void {
    const problem = homeProblem(value);
    if (problem === null || this.#meta.read('uselessHome') === value) return;
    this.#meta.write('uselessHome', value);
    const detail = { value: value.slice(0, 100), problem };
    this.#record([{ at: Date.now(), type: 'setting-ignored', subject: 'ROUNDEL_HOME', detail }]);
  }

  /** If the transaction fails, the object restarts, because its memory may be ahead of its storage. */
  #transaction<T>(body: () => T): T {
    try {
      return this.ctx.storage.transactionSync(body);
    } catch (error) {
      this.ctx.abort(`Cannot write to the Directory's storage: ${String(error)}`);
      throw error;
    }
  }

  /** Sets the alarm first, which repeats the delivery if it fails or a restart interrupts it. */
  #deliverSoon(): void {
    this.#retryLater();
    this.ctx.waitUntil(this.#deliver());
  }

  #retryLater(): void {
    this.ctx.waitUntil(this.ctx.storage.setAlarm(Date.now() + this.#retryMs));
  }

  #isAllTold(): boolean {
    return this.#outbox.isEmpty() && this.#witnesses.isSettled();
  }

  async #deliver(): Promise<void> {
    await this.#outbox.deliver(() => this.#config.get());
    const backupsAt = await remindOfBackups(this.env, this.#config.orEmpty());
    const shardsAt = await remindOfShards(this.env, () => this.#shards.book());
    const remindAt = Math.min(backupsAt ?? Number.POSITIVE_INFINITY, shardsAt ?? Number.POSITIVE_INFINITY);
    if (this.#isAllTold()) {
      this.#retryMs = RETRY_MS_MIN;
      await (Number.isFinite(remindAt)
        ? this.ctx.storage.setAlarm(remindAt)
        : this.ctx.storage.deleteAlarm());
    } else {
      await this.ctx.storage.setAlarm(Math.min(remindAt, Date.now() + this.#retryMs));
    }
  }

  #record(events: readonly NewEvent[]): void {
    this.ctx.waitUntil(recordEvents(this.env, events, this.#shards.settings().regions));
  }
}

function summaryOf({ version, createdAt, createdBy }: ConfigVersion): VersionSummary {
  return { version, createdAt, createdBy };
}

/** Each warning becomes an event only once, and one version reports only a few. */
function newDoubts(doubts: readonly FieldError[], known: readonly FieldError[]): readonly FieldError[] {
  const texts = new Set(known.map(({ path, message }) => `${path} ${message}`));
  return doubts.filter(({ path, message }) => !texts.has(`${path} ${message}`)).slice(0, DOUBTS_TOLD_MAX);
}
