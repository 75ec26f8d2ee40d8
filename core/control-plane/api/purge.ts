// Schemas and types of the admin API's responses to a cache purge and to its dry run.
import * as z from 'zod';
import type { Infer } from './common.ts';

const warnings = z
  .array(z.string())
  .optional()
  .describe(
    'What the purge does not cover, such as the paths from which a rewrite serves a prefix. Absent if there is nothing.',
  );

export const purgedSchema = z
  .object({
    purgeId: z.string(),
    guarantee: z
      .enum(['committed', 'strict'])
      .describe(
        'The guarantee that holds: `committed` also after a strict purge, if a route has `graceSeconds`.',
      ),
    shards: z.object({ acked: z.int(), total: z.int() }),
    matched: z
      .int()
      .nullable()
      .describe(
        'Number of cached responses and keys purged. null if unknown: a shard ' +
          'has over 2,000 entries and the purge is not by URL, or its request was retried.',
      ),
    tookMs: z.number(),
    warnings,
  })
  .meta({ id: 'Purged' });

export const previewSchema = z
  .object({
    matched: z
      .int()
      .nullable()
      .describe(
        'Number of cached responses and keys that would be purged. null if unknown: ' +
          'a shard has too many to count at once, or is not responding.',
      ),
    warnings,
  })
  .meta({ id: 'PurgePreview' });

export type Purged = Infer<typeof purgedSchema>;
export type PurgePreview = Infer<typeof previewSchema>;
