// Responses of a restore.
import * as z from 'zod';
import type { Infer } from './common.ts';

export const restoreBegunSchema = z
  .object({
    resumed: z.boolean().meta({ description: 'A restore of this file was under way already.' }),
    id: z
      .string()
      .optional()
      .meta({ description: 'With `replacesData`: takes the place of the checksum in further calls.' }),
  })
  .meta({ id: 'RestoreBegun' });

export type RestoreBegun = Infer<typeof restoreBegunSchema>;
