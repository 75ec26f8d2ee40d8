// Reads and changes the configuration in the Directory, the singleton that stores its versions.
// core/control-plane/directory/plan-config-change.ts decides on each change; this class stores the result, starts a shard resize if
// the change needs one, and waits until a witness (an object with a backup of the Directory's state) has it.

import { meaningDigest } from '../../core/config/content-digest.ts';
import type { FileComparison } from '../../core/config/file-headers.ts';
import { homeProblem } from '../../core/config/named-objects.ts';
import type { Config, ConfigDocument } from '../../core/config/schema/schema.ts';
import { SHIPPED_CONFIG } from '../../core/config/shipped-config.ts';
import type { FieldError } from '../../core/config/values/field-error.ts';
import type { ConfigVersion, VersionSummary } from '../../core/control-plane/api/config.ts';
import type { ConfigFileStatus } from '../../core/control-plane/api/status.ts';
import { errorsAfterLoss } from '../../core/control-plane/directory/lost-config.ts';
import type { AcceptedChange, ChangeSource } from '../../core/control-plane/directory/plan-config-change.ts';
import { type StatedShards, statedAs } from '../../core/control-plane/resharding/job/requested-layout.ts';
import type { ChangeReply, ChangeRequest, FileOptions } from '../interfaces/directory.ts';
import type { DirectoryState } from './directory-state.ts';
import { longestGraceMs } from './propagation-bound.ts';
import type { Measurements, ShardJobs } from './shard-jobs.ts';

type Source =
  | { readonly type: Exclude<ChangeSource, 'file'>; readonly isOwnFile?: boolean }
  | { readonly type: 'file'; readonly digest: string; readonly name: string | undefined };

const HOW_TO_DEPLOY =
  'Copy it from `roundel config get` into the file, or remove it with `roundel config put roundel.json`';

export class Configuration {
  readonly #state: DirectoryState;
  readonly #jobs: ShardJobs;

  constructor(state: DirectoryState, jobs: ShardJobs) {
    this.#state = state;
    this.#jobs = jobs;
  }

  async change(request: ChangeRequest): Promise<ChangeReply> {
    const { witnesses, givenFile } = this.#state;
    const { edit, dryRun, fileName } = request;
    await witnesses.ready();
    const isOwnFile =
      edit.type === 'replace' && !dryRun && (await givenFile.isOwnContent(edit.document, fileName));
    return this.#changeAndConfirm(request, { type: 'api', isOwnFile });
  }

  async adoptFile(document: unknown, digest: string, { name, isForced }: FileOptions): Promise<ChangeReply> {
    const { witnesses, meta, config, versions, givenFile } = this.#state;
    await witnesses.ready();
    const comparison = isForced ? 'changed' : givenFile.compare(document, digest, versions);
    if (comparison === 'changed') {
      const warnings = isForced ? [] : this.#rulesLostTo(document);
      if (warnings.length > 0)
        return { type: 'unchanged', ...this.#currentAfter(config.orEmpty()), warnings };
      return this.#changeAndConfirm(replacement(document, 'file'), { type: 'file', digest, name });
    }
    if (name !== givenFile.name() || !givenFile.isReliable()) {
      await this.#state.commitWithWitness(() => {
        givenFile.record(document, name);
        // Otherwise the next edit of the file would seem to ask for a resize.
        if (comparison === 'unknown') meta.write('fileShards', (document as ConfigDocument).shards ?? {});
      });
    }
    return { type: 'unchanged', ...this.#currentAfter(config.orEmpty()) };
  }

  async compareFile(document: unknown, digest: string): Promise<FileComparison> {
    const { witnesses, versions, givenFile } = this.#state;
    await witnesses.ready();
    const comparison = givenFile.compare(document, digest, versions);
    return comparison === 'changed' && this.#rulesLostTo(document).length > 0 ? 'blocked' : comparison;
  }

  /** The access rules from the API that the file would remove or change. An invalid file is refused for its errors. */
  #rulesLostTo(file: unknown): FieldError[] {
    const { rules, config, versions, givenFile } = this.#state;
    const routesOf = (document: unknown) => {
      const parsed = rules.parseConfig(document);
      return parsed.ok ? parsed.config.routes : null;
    };
    const next = routesOf(file);
    if (next === null) return [];
    return rules
      .rulesLostTo(next, config.orEmpty().routes, () => routesOf(givenFile.content(versions)) ?? [])
      .map(({ routeId, field }) => ({
        path: 'routes',
        message: `would lose an access rule that was set through the API: the \`${field}\` of route "${routeId}"`,
      }));
  }

  /** Makes the document that ships with the Worker the current version, or returns why not. */
  applyShipped(shipped: unknown): readonly FieldError[] {
    const { rules, givenFile } = this.#state;
    const document = this.#documentIn(shipped);
    const redacted = rules.redactionErrors(document);
    if (redacted.length > 0) return redacted;
    if (!(givenFile.isAhead() && givenFile.matches(document))) {
      const [lost, ...more] = this.#rulesLostTo(document);
      if (lost) return [{ ...lost, message: `${lost.message}. ${HOW_TO_DEPLOY}` }, ...more];
      const result = this.#change(replacement(document, 'deployment'), { type: 'deployment' }, null);
      if (result.type === 'invalid') return result.errors;
    }
    givenFile.record(document);
    return [];
  }

  async fileStatus(): Promise<ConfigFileStatus | null> {
    const { witnesses, versions, givenFile } = this.#state;
    await witnesses.ready();
    const name = givenFile.name();
    if (name === undefined) return null;
    const { config } = versions.current();
    const shipped = SHIPPED_CONFIG.document();
    if (shipped === undefined) return { name, isShipped: false, differs: givenFile.differsFrom(config) };
    return {
      name,
      isShipped: true,
      differs: meaningDigest(config) !== meaningDigest(this.#documentIn(shipped)),
    };
  }

  #documentIn(file: unknown): unknown {
    return this.#state.rules.asSavedVersion(file)?.config ?? file;
  }

  /** After a cancelled resize the document must state the real shards, so that sending the old one starts it again. */
  revertShards(): void {
    const { config } = this.#state.versions.current();
    if (config.shards === undefined) return;
    const document = { ...config, shards: statedAs(config.shards, this.#state.shards.settings()) };
    this.#change(replacement(document, 'cancel'), { type: 'cancel' }, null);
  }

  /**
   * Records an event once for each invalid value of ROUNDEL_HOME. Everything still works, but the objects may be
   * created far from their users.
   */
  reportInvalidHome(): void {
    const { env, meta } = this.#state;
    const value = env.ROUNDEL_HOME ?? '';
    const problem = homeProblem(value);
    if (problem === null || meta.read('uselessHome') === value) return;
    meta.write('uselessHome', value);
    const detail = { value: value.slice(0, 100), problem };
    this.#state.recordEvents([{ at: Date.now(), type: 'setting-ignored', subject: 'ROUNDEL_HOME', detail }]);
  }

  async #changeAndConfirm(request: ChangeRequest, source: Source): Promise<ChangeReply> {
    const { witnesses } = this.#state;
    await witnesses.ready();
    let result = this.#change(request, source, null);
    while (result.type === 'needs-sizes') result = this.#change(request, source, await this.#jobs.measure());
    if (result.type === 'changed' || result.type === 'unchanged') await witnesses.confirm();
    return result;
  }

  /**
   * A change happens completely or not at all: there is no `await` between reading the current version and writing
   * the next.
   */
  #change(
    request: ChangeRequest,
    source: Source,
    measured: Measurements | null,
  ): ChangeReply | { readonly type: 'needs-sizes' } {
    const { ctx, env, rules, versions, config, shards, deliveries, cluster } = this.#state;
    const errors = cluster?.configLostSince() === undefined ? [] : errorsAfterLoss(request.edit);
    if (errors.length > 0) return { type: 'invalid', errors };
    const plan = rules.planConfigChange(request, source.type, {
      current: versions.current(),
      currentConfig: () => config.orEmpty(),
      discovered: this.#state.discovered.all(),
      findVersion: (version) => versions.find(version)?.config ?? null,
      shardsInFile: () => this.#shardsInFile(),
      shards: {
        layout: shards.settings(),
        job: shards.jobRecord().job,
        hasReplicas: () => shards.hasRegistrations(),
        ...(measured ?? { sizes: null }),
      },
      env,
    });
    if (plan.type !== 'accepted') return plan;
    const { edit, by } = request;
    const enabled =
      edit.type === 'setBackendState' && edit.state === 'active' && `${edit.pool}/${edit.backend}`;
    const at = Date.now();
    this.#state.transaction(() => {
      this.#store(plan, request, source);
      if (enabled) this.#state.healthStatuses.recordEnabled(enabled, plan.after, at);
    });
    if (enabled)
      this.#state.recordEvents([{ at, type: 'backend-enabled', subject: enabled, detail: { by } }]);

    if (source.type === 'api' && source.isOwnFile) this.#state.adopter.dropRefused();

    const { warnings } = plan;
    const job = plan.resize.type === 'job' ? this.#jobs.status() : null;
    const accepted = {
      ...this.#currentAfter(plan.before),
      ...(warnings.length > 0 && { warnings }),
      ...(job && { job }),
    };
    if (plan.isUnchanged) return { type: 'unchanged', ...accepted };
    deliveries.start();
    // A shard that is near capacity may be idle, and so send no report. If this fails, its next report does the same.
    if (plan.hasNewCountMax) ctx.waitUntil(this.#jobs.growIfNearCapacity().catch(() => {}));
    this.#state.recordEvents(rules.eventsOfChange(accepted.version, edit, plan));
    return { type: 'changed', ...accepted };
  }

  async isGraceInUse(): Promise<boolean> {
    const { witnesses, config, propagation } = this.#state;
    await witnesses.ready();
    return longestGraceMs(config.orEmpty()) > 0 || propagation.hasFormerGrace(Date.now());
  }

  /** A call that changes nothing gets the full bound too, since it may repeat a change that was made just now. */
  #currentAfter(before: Config): {
    readonly version: VersionSummary;
    readonly appliesInMs: number;
    readonly hasFormerGrace?: true;
  } {
    const { versions, propagation } = this.#state;
    return {
      version: summaryOf(versions.current()),
      appliesInMs: propagation.appliesInMs(before.staleness.configMs, Date.now()),
      ...(propagation.hasFormerGrace(Date.now()) && { hasFormerGrace: true }),
    };
  }

  /** Call within a transaction. */
  #store(plan: AcceptedChange, { by, edit }: ChangeRequest, source: Source): void {
    const { meta, versions, config, bounds, propagation, shards, outbox, givenFile } = this.#state;
    const { document, before, after, resize } = plan;
    if (source.type === 'file') givenFile.record(document, source.name);
    // Any other content is a change through the API, which a restart must keep.
    const isOwnFile = source.type === 'api' && source.isOwnFile;
    if (isOwnFile) givenFile.recordPut(document, Date.now());
    if (isOwnFile || source.type === 'file') meta.write('fileShards', document.shards ?? {});
    if (resize.type === 'recreate') shards.recreateWith(resize.layout);
    if (resize.type === 'job') this.#jobs.beginResize(by, resize.layout, resize.preview.bytes);
    if (plan.hasNewCountMax) this.#jobs.resumeGrowth();
    this.#state.cluster?.recordConfigApplied();
    if (plan.isUnchanged) return;
    const { version } = versions.append(document, by, Date.now());
    if (edit.type === 'rollback') versions.markRollback(version, edit.version);
    bounds.update(after.staleness.boundMs, version, Date.now());
    propagation.update(before.staleness.configMs, after.staleness.configMs, Date.now());
    propagation.retireGrace(longestGraceMs(before), Date.now());
    this.#state.keepStateOf(after, Date.now());
    outbox.add(before, after, version);
    config.save(version, after);
  }

  /**
   * Returns the `shards` of the last adopted configuration file. Earlier releases did not store them separately, and
   * made no version for a file that equalled the current one.
   */
  #shardsInFile(): StatedShards {
    const { meta, versions } = this.#state;
    const kept = meta.read('fileShards') as StatedShards;
    if (kept !== undefined) return kept;
    const version = versions.list().find(({ createdBy }) => createdBy === 'file')?.version;
    const file = version === undefined ? null : versions.find(version);
    return { ...versions.current().config.shards, ...file?.config.shards };
  }
}

function replacement(document: unknown, by: string): ChangeRequest {
  return { edit: { type: 'replace', document }, by, ifMatch: null, dryRun: false };
}

function summaryOf({ version, createdAt, createdBy }: ConfigVersion): VersionSummary {
  return { version, createdAt, createdBy };
}
