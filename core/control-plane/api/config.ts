// Schemas and types of the admin API's responses about the configuration: versions, changes and dry runs.
import * as z from 'zod';
import type { ConfigDocument } from '../../config/schema/schema.ts';
import { fieldErrors, type Infer, readableTime } from './common.ts';
import { resizePreviewSchema, shardJobSchema } from './shard-job.ts';

// These only name components of the OpenAPI document, which fills in their fields. Importing the configuration's own
// schemas would build them for every call that returns a version.
const configReference = z.looseObject({}).meta({ id: 'ConfigDocument' });
export const poolReference = z.looseObject({}).meta({ id: 'PoolDocument' });
export const backendReference = z.looseObject({}).meta({ id: 'BackendDocument' });

export const versionSummarySchema = z
  .object({
    version: z.int(),
    createdAt: z.int().describe('Epoch ms.'),
    createdBy: z.string().describe("Role of the caller's token, or another source."),
  })
  .meta({ id: 'ConfigVersionSummary' });

export const configVersionSchema = versionSummarySchema
  .extend({ config: configReference })
  .meta({ id: 'ConfigVersion' });

export const historySchema = z.object({
  versions: z.array(
    versionSummarySchema.extend({
      createdTime: readableTime,
      rollbackTo: z.int().optional().describe('Only for a rollback: the version that it restored.'),
    }),
  ),
});

const warnings = fieldErrors.optional().meta({
  description: 'Problems that do not make the configuration invalid; missing if there are none.',
});

export const changedSchema = versionSummarySchema
  .extend({
    warnings,
    job: shardJobSchema.optional().meta({ description: 'The job that this change has started.' }),
    waitedMs: z
      .int()
      .optional()
      .describe('Only with `wait`: how long the call waited for the change to apply.'),
  })
  .meta({ id: 'ConfigChanged' });

const maxShare = z.number().nullable();

export const dryRunSchema = z
  .object({
    valid: z.boolean(),
    errors: fieldErrors,
    warnings,
    diff: z.array(
      z.object({ path: z.string(), before: z.unknown().optional(), after: z.unknown().optional() }),
    ),
    preview: z.object({
      shards: resizePreviewSchema.optional(),
      pools: z.record(
        z.string(),
        z.object({
          keysMovedRatio: z.number().describe('0–1: share of the keys that would move to another backend.'),
          maxShareBefore: maxShare.describe('Like `maxShareAfter`, for the current configuration.'),
          maxShareAfter: maxShare.describe(
            "Imbalance: the largest ratio of a backend's actual share to its weighted share. 1.04 = " +
              'some backend gets 4 % more than its share. null: no backend accepts requests.',
          ),
          isEstimate: z
            .literal(true)
            .optional()
            .describe(
              "The figures are estimates: the pools' hash rings or tables are too large to build for a dry run.",
            ),
        }),
      ),
    }),
  })
  .meta({ id: 'ConfigPreview' });

export type VersionSummary = Infer<typeof versionSummarySchema>;
export type ConfigVersion = VersionSummary & { readonly config: ConfigDocument };
export type ConfigHistory = Infer<typeof historySchema>;
export type ConfigChanged = Infer<typeof changedSchema>;
export type DryRun = Infer<typeof dryRunSchema>;
