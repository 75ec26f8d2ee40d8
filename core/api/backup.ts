// Responses of a restore.
import * as z from 'zod';
import type { Infer } from './common.ts';

export const restoreBegunSchema = z
  .object({
    resumed: z.boolean().meta({ description: 'A restore of this file was already in progress.' }),
    id: z
      .string()
      .optional()
      .meta({ description: 'With `replacesData`: replaces the checksum in later requests.' }),
  })
  .meta({ id: 'RestoreBegun' });

export type RestoreBegun = Infer<typeof restoreBegunSchema>;
