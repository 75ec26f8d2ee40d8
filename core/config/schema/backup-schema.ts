// The schema of the configuration's `backup` section: how often scheduled backups run, and how many are kept.

import * as z from 'zod';
import { decimal, integer } from '../values/ranges.ts';

export const backupSchema = z
  .strictObject({
    everyHours: decimal(0.001, 8_760)
      .default(24)
      .meta({ description: 'Hours from the start of one backup to the start of the next.' }),
    keep: integer(1, 1_000)
      .default(7)
      .meta({ description: 'Number of backups to keep. Older ones are deleted once a new one is complete.' }),
  })
  .meta({
    description:
      'Exports all key-value data and the configuration on a schedule: to the R2 binding ' +
      '`ROUNDEL_BACKUPS`, or locally to `--backups FOLDER`.',
  });
