// Responses about restores and held backups.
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

export const heldBackupSchema = z
  .object({
    file: z.string().meta({ description: 'The last backup from before the reset.' }),
    shard: z.int().meta({ description: 'The number that the shard had then.' }),
    resetAt: z.int().meta({ description: 'Epoch ms.' }),
    isKept: z.boolean().meta({ description: "The reset kept a surviving replica's data." }),
  })
  .meta({ id: 'HeldBackup' });

export const heldBackupsSchema = z
  .object({
    revision: z.int().meta({ description: 'For `POST backups/restored`.' }),
    held: z.array(heldBackupSchema).meta({ description: 'One entry for each shard reset, oldest first.' }),
  })
  .meta({ id: 'HeldBackups' });

export type HeldBackup = Infer<typeof heldBackupSchema>;
export type HeldBackups = Infer<typeof heldBackupsSchema>;
