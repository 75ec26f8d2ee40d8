// The Directory wakes the backup driver (the object that writes scheduled backups) after each change of the
// configuration and once an hour, so that backups go on even if the driver has lost its storage and its alarm. Without
// `backup` in the configuration, nothing is called and no alarm is set.

import { homeOf, singleObject } from '../../core/config/named-objects.ts';
import type { Config } from '../../core/config/schema/schema.ts';
import { within } from '../../runtime/waiting.ts';
import type { BackupDriverRpc } from '../interfaces/backup-driver.ts';
import { bound, type EnvWith } from '../shared/other-objects.ts';

export type ReminderEnv = EnvWith<'PURGE_COORDINATOR'>;

const EVERY_MS = 3_600_000;
const RETRY_MS = 10_000;
const TIMEOUT_MS = 5_000;

/** Returns the time of the next reminder, if one is needed. Never rejects. */
export async function remindOfBackups(env: ReminderEnv, { backup, shards }: Config): Promise<number | null> {
  if (backup === undefined) return null;
  try {
    const home = homeOf(env.ROUNDEL_HOME, shards.regions);
    const driver = singleObject<BackupDriverRpc>(bound(env, 'PURGE_COORDINATOR'), 'backup-driver', home);
    if ((await within(driver.remindOfBackups(), TIMEOUT_MS)) !== null) return Date.now() + EVERY_MS;
  } catch (error) {
    console.warn(`Cannot remind the backup driver: ${String(error)}`);
  }
  return Date.now() + RETRY_MS;
}
