// Turns changes of the configuration, and reports of crowded shards, into the layouts that jobs lead to.
import type { ResizePreview } from '../../core/api/shard-job.ts';
import type { ConfigEdit } from '../../core/config/edit.ts';
import type { FieldError } from '../../core/config/schema/field-error.ts';
import { jsonEquals } from '../../core/config/schema/json.ts';
import type { ShardsOfState } from '../../core/config/validate/shards-of-state.ts';
import { layoutAsked, type Stated, unusedShards } from '../../core/resharding/job/asked-layout.ts';
import { costOf, grownLayout, type Sizes, tooFewShards } from '../../core/resharding/job/fullness.ts';
import { layoutText } from '../../core/resharding/job/layout-text.ts';
import { statusOfMembers } from '../shared/primary-client.ts';
import type { MetaStore } from './meta-store.ts';
import type { ShardRegistry } from './shard-registry.ts';
import type { VersionStore } from './version-store.ts';

export type ResizePlan =
  | { readonly type: 'none'; readonly warnings: readonly FieldError[] }
  | {
      /** `recreate`: no member was ever born, so there is nothing to carry over. */
      readonly type: 'recreate' | 'job';
      readonly layout: ShardsOfState;
      readonly preview: ResizePreview;
      readonly warnings: readonly FieldError[];
    }
  | { readonly type: 'needs-sizes' }
  | { readonly type: 'too-full' | 'job-running'; readonly error: FieldError };

export interface ResizerParts {
  readonly meta: MetaStore;
  readonly versions: VersionStore;
  readonly shards: ShardRegistry;
  readonly replicas: DurableObjectNamespace;
}

/** Otherwise the next report would undo an operator's cancel. */
const PAUSE_AFTER_CANCEL_MS = 24 * 3_600_000;

export class Resizer {
  readonly #parts: ResizerParts;

  constructor(parts: ResizerParts) {
    this.#parts = parts;
  }

  /** `stated`: in the document after the edit. `sizes`: null until they are needed. */
  plan(edit: ConfigEdit, stated: Stated, isFile: boolean, sizes: Sizes | null): ResizePlan {
    const { shards, versions } = this.#parts;
    const { job } = shards.book();
    const from = job === null || job.isCancelled ? shards.settings() : job.layout;
    const before = isFile ? this.#statedInFile() : versions.current().config.shards;
    const layout = layoutAsked(edit, before, stated, from);
    if (jsonEquals(layout, from)) return { type: 'none', warnings: unusedShards(stated, from) };
    if (job !== null) {
      const message = `cannot change while job ${job.id} is resharding to ${layoutText(job.layout)}`;
      // A start that failed for this would keep the job from ever ending.
      if (isFile)
        return { type: 'none', warnings: [{ path: 'shards', message }, ...unusedShards(stated, from)] };
      return {
        type: 'job-running',
        error: { path: 'shards', message: `${message}: wait for it, or cancel it` },
      };
    }
    const isUsed = shards.hasBirths();
    if (isUsed && sizes === null) return { type: 'needs-sizes' };
    const error = tooFewShards(from, layout, sizes ?? []);
    if (error !== null) return { type: 'too-full', error };
    const preview = { to: layout, toText: layoutText(layout), ...costOf(from, layout, sizes ?? []) };
    return { type: isUsed ? 'job' : 'recreate', layout, preview, warnings: unusedShards(stated, layout) };
  }

  /** A shipped configuration chooses the first layout only: no deployment, and no rollback of one, starts a job. */
  planShipped(edit: ConfigEdit, stated: Stated): ResizePlan {
    const { shards } = this.#parts;
    const { job } = shards.book();
    const from = job === null || job.isCancelled ? shards.settings() : job.layout;
    const layout = job !== null || shards.hasBirths() ? from : layoutAsked(edit, undefined, stated, from);
    const warnings = unusedShards(stated, layout);
    if (jsonEquals(layout, from)) return { type: 'none', warnings };
    const preview = { to: layout, toText: layoutText(layout), ...costOf(from, layout, []) };
    return { type: 'recreate', layout, preview, warnings };
  }

  /** Call within the transaction that adopts a file. */
  keepFile(stated: Stated): void {
    this.#parts.meta.write('fileShards', stated ?? {});
  }

  /** Earlier releases kept only the versions, and made none for a file that equalled the current one. */
  #statedInFile(): Stated {
    const { meta, versions } = this.#parts;
    const kept = meta.read('fileShards') as Stated;
    if (kept !== undefined) return kept;
    const version = versions.list().find(({ createdBy }) => createdBy === 'file')?.version;
    const file = version === undefined ? null : versions.find(version);
    return { ...versions.current().config.shards, ...file?.config.shards };
  }

  /** Asks every member. */
  sizes(): Promise<Sizes> {
    const { shards, replicas } = this.#parts;
    return Promise.all(
      shards.map().groups.map(async (group) => {
        const members = (await statusOfMembers(replicas, group)).filter((status) => status !== null);
        const [newest] = members.toSorted((a, b) => b.applied - a.applied);
        if (newest === undefined) return null;
        const { entries, bytes, pairBytes = group.holds === 'responses' ? 0 : bytes } = newest;
        const isCrowded = members.some((status) => status.isCrowded);
        return { ...(group.holds && { holds: group.holds }), entries, pairBytes, isCrowded };
      }),
    );
  }

  mayGrow(nowMs: number): boolean {
    const { meta, shards } = this.#parts;
    const isPaused = nowMs < ((meta.read('growthPausedUntil') as number | undefined) ?? 0);
    return shards.book().job === null && shards.settings().count < this.#countMax() && !isPaused;
  }

  grown(sizes: Sizes): ShardsOfState | null {
    return grownLayout(this.#parts.shards.settings(), this.#countMax(), sizes);
  }

  pauseGrowth(nowMs: number): void {
    this.#parts.meta.write('growthPausedUntil', nowMs + PAUSE_AFTER_CANCEL_MS);
  }

  resumeGrowth(): void {
    this.#parts.meta.write('growthPausedUntil', 0);
  }

  #countMax(): number {
    return this.#parts.versions.current().config.shards?.countMax ?? 0;
  }
}
