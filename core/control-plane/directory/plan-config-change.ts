// Decides what the Directory (the singleton object that stores the configuration) does with an edit: reject it, preview
// it, or store it. This module needs the configuration's schema, so it must not be imported at an isolate's start.

import { type ConfigDiff, diffConfigs } from '../../config/diff.ts';
import { applyEdit, type ConfigEdit } from '../../config/edit.ts';
import { type ConfigPreview, previewConfig } from '../../config/preview.ts';
import { unsignedAffinities } from '../../config/schema/affinity-schema.ts';
import type { Config, ConfigDocument } from '../../config/schema/schema.ts';
import { sizeErrors } from '../../config/validate/document-size.ts';
import { parseConfig } from '../../config/validate/parse-config.ts';
import { checkSecrets } from '../../config/validate/secret-rules.ts';
import type { FieldError } from '../../config/values/field-error.ts';
import { jsonEquals } from '../../config/values/json.ts';
import { newHostDifferences } from '../../config/warnings/host-warnings.ts';
import { hiddenRuleErrors } from '../../config/warnings/route-order-warnings.ts';
import { warningsAbout } from '../../config/warnings/warnings.ts';
import type { NewEvent } from '../../events/event.ts';
import { newPreviewBudget, previewPool } from '../../load-balancing/selection/preview-shares.ts';
import type { ConfigVersion, VersionSummary } from '../api/config.ts';
import type { ResizePreview } from '../api/shard-job.ts';
import { type DiscoveredByPool, withDiscoveredBackends } from '../discovery/discovered-backends.ts';
import type { StatedShards } from '../resharding/job/requested-layout.ts';
import {
  type AcceptedResize,
  type CurrentShards,
  planResize,
  planShippedLayout,
  type ResizePlan,
} from './plan-resize.ts';
import { poolEvents } from './pool-events.ts';

/** The most warnings of one version that become events. */
export const WARNING_EVENTS_MAX = 20;

export interface ConfigChange {
  readonly edit: ConfigEdit;
  /** Versions that the caller accepts as the current one; null = any. */
  readonly ifMatch: readonly number[] | null;
  readonly dryRun: boolean;
  /** The document comes from a backup. */
  readonly isRestored?: boolean;
}

/** `file` is the start command's file, `deployment` the shipped configuration, and `cancel` a cancelled resize. */
export type ChangeSource = 'api' | 'file' | 'deployment' | 'cancel';

/** What the plan depends on. The methods only read; they are methods because most changes need few of them. */
export interface ConfigChangeContext {
  readonly current: ConfigVersion;
  /** The current version with its defaults. */
  currentConfig(): Config;
  /** What service discovery has found, for the preview and for advice. Default: nothing. */
  readonly discovered?: DiscoveredByPool;
  findVersion(version: number): ConfigDocument | null;
  /** `shards` in the file that was adopted last. */
  shardsInFile(): StatedShards;
  readonly shards: CurrentShards;
  /** The variables and secrets of the Worker. */
  readonly env: { readonly ROUNDEL_AFFINITY_SECRET?: string };
}

/** A change that the Directory stores. */
export interface AcceptedChange {
  readonly type: 'accepted';
  readonly document: ConfigDocument;
  readonly before: Config;
  readonly after: Config;
  /** An unchanged document gets no new version, but its edit can still start a resize. */
  readonly isUnchanged: boolean;
  /** A new `shards.countMax` resumes automatic growth. */
  readonly hasNewCountMax: boolean;
  readonly resize: AcceptedResize;
  readonly warnings: readonly FieldError[];
  /** The warnings that the current version does not have. Only these become events. */
  readonly newWarnings: readonly FieldError[];
}

export type ConfigChangePlan =
  | AcceptedChange
  /** The caller must measure the shards and plan again. */
  | { readonly type: 'needs-sizes' }
  | {
      readonly type: 'dry-run';
      readonly warnings?: readonly FieldError[];
      readonly diff: ConfigDiff;
      readonly preview: ConfigPreview & { readonly shards?: ResizePreview };
    }
  | Invalid
  | { readonly type: 'version-conflict'; readonly current: number }
  | { readonly type: 'not-found'; readonly what: string; readonly advice?: string };

interface Invalid {
  readonly type: 'invalid';
  readonly errors: readonly FieldError[];
  readonly isJobRunning?: true;
}

interface Valid {
  readonly type: 'valid';
  readonly document: ConfigDocument;
  readonly before: Config;
  readonly after: Config;
  readonly secretWarnings: readonly FieldError[];
}

export function planConfigChange(
  { edit, ifMatch, dryRun, isRestored }: ConfigChange,
  source: ChangeSource,
  context: ConfigChangeContext,
): ConfigChangePlan {
  const { current, env } = context;
  const edited = applyEdit(current.config, edit, (version) => context.findVersion(version));
  if (edited.type === 'not-found') return { ...edited, ...adviceOnDiscovered(edit, context.discovered) };
  if (ifMatch !== null && !ifMatch.includes(current.version)) {
    return { type: 'version-conflict', current: current.version };
  }
  if (edited.type === 'invalid') return edited;
  const validated = validate(edited.document, context);
  if (validated.type === 'invalid') return validated;
  const { document, before, after, secretWarnings } = validated;
  // Stored routes still load, and must not keep an operator from draining a backend. The status reports their faults.
  const isStored = isRestored || edit.type === 'rollback' || jsonEquals(before.routes, after.routes);
  const hidden = isStored ? [] : hiddenRuleErrors(after.routes);
  if (hidden.length > 0) return { type: 'invalid', errors: hidden };

  const resize = planShards(edit, source, document.shards, context);
  if (resize.type === 'needs-sizes') return resize;
  if ('error' in resize) {
    const isJobRunning = resize.type === 'job-running';
    return { type: 'invalid', errors: [resize.error], ...(isJobRunning && { isJobRunning }) };
  }

  const warnings = [
    ...secretWarnings,
    ...warningsAbout({ config: after, document }, env),
    ...newHostDifferences(before, after, document),
    ...resize.warnings,
  ];
  if (dryRun) {
    const budget = newPreviewBudget();
    const { discovered = {} } = context;
    return {
      type: 'dry-run',
      ...(warnings.length > 0 && { warnings }),
      diff: diffConfigs(current.config, document),
      preview: {
        ...previewConfig(
          withDiscoveredBackends(before, discovered),
          withDiscoveredBackends(after, discovered),
          (from, to) => previewPool(from, to, budget),
        ),
        ...(resize.type !== 'none' && { shards: resize.preview }),
      },
    };
  }
  const isUnchanged = jsonEquals(current.config, document);
  const newWarnings =
    isUnchanged || warnings.length === 0
      ? []
      : without(warnings, warningsAbout({ config: before, document: current.config }, env));
  const hasNewCountMax = document.shards?.countMax !== current.config.shards?.countMax;
  return {
    type: 'accepted',
    document,
    before,
    after,
    isUnchanged,
    hasNewCountMax,
    resize,
    warnings,
    newWarnings,
  };
}

/** A discovered backend is not copied into the document unasked, because there it would outlast its record or key. */
function adviceOnDiscovered(edit: ConfigEdit, discovered: DiscoveredByPool = {}): { advice: string } | null {
  if (!('backend' in edit) || !Object.hasOwn(discovered, edit.pool)) return null;
  const backend = discovered[edit.pool]?.find(({ id }) => id === edit.backend);
  if (backend === undefined) return null;
  const isDrain = edit.type === 'setBackendState' && edit.state === 'draining';
  const override = JSON.stringify({ url: backend.url, state: isDrain ? 'draining' : 'disabled' });
  return {
    advice:
      `It is discovered, and leaves with its record or key. To ${isDrain ? 'drain' : 'disable'} it, override it: ` +
      `\`roundel api PUT pools/${edit.pool}/backends/${backend.id} '${override}'\`. Remove the override to undo that`,
  };
}

function validate(edited: unknown, context: ConfigChangeContext): Valid | Invalid {
  const { env } = context;
  const parsed = parseConfig(edited);
  if (!parsed.ok) return { type: 'invalid', errors: parsed.errors };
  const unsigned = env.ROUNDEL_AFFINITY_SECRET ? [] : unsignedAffinities(parsed.config);
  if (unsigned.length > 0) return { type: 'invalid', errors: unsigned };
  const before = context.currentConfig();
  const secrets = checkSecrets(parsed, before, env);
  if (secrets.errors.length > 0) return { type: 'invalid', errors: secrets.errors };
  const tooLong = sizeErrors(parsed.document);
  if (tooLong.length > 0) return { type: 'invalid', errors: tooLong };
  const { document, config: after } = parsed;
  return { type: 'valid', document, before, after, secretWarnings: secrets.warnings };
}

function planShards(
  edit: ConfigEdit,
  source: ChangeSource,
  stated: StatedShards,
  context: ConfigChangeContext,
): ResizePlan {
  // This edit only makes the document match the shards again.
  if (source === 'cancel') return { type: 'none', warnings: [] };
  if (source === 'deployment') return planShippedLayout(edit, stated, context.shards);
  const isFile = source === 'file';
  const before = isFile ? context.shardsInFile() : context.current.config.shards;
  return planResize({ edit, before, stated, isFile }, context.shards);
}

function without(warnings: readonly FieldError[], known: readonly FieldError[]): readonly FieldError[] {
  const texts = new Set(known.map(({ path, message }) => `${path} ${message}`));
  return warnings.filter(({ path, message }) => !texts.has(`${path} ${message}`));
}

/** The events that announce a new version. */
export function eventsOfChange(
  { version, createdAt: at, createdBy: by }: VersionSummary,
  edit: ConfigEdit,
  { before, after, newWarnings }: Pick<AcceptedChange, 'before' | 'after' | 'newWarnings'>,
): NewEvent[] {
  return [
    { at, type: 'config-changed', subject: `v${version}`, detail: { version, by, edit: edit.type } },
    ...poolEvents(before, after, version, at),
    ...newWarnings.slice(0, WARNING_EVENTS_MAX).map(({ path, message }) => ({
      at,
      type: 'config-doubtful' as const,
      subject: path,
      detail: { version, message },
    })),
  ];
}
