// The calls of the object that drives scheduled backups: a second PurgeCoordinator, named "backup-driver". A class of its
// own would need a migration in every user's wrangler.toml.
import type { BackupStatus } from '../../core/api/status.ts';

export interface BackupDriverRpc {
  /** Makes the driver read the configuration and do what is due. */
  remindOfBackups(): Promise<void>;
  /** The arguments are from the configuration that the caller knows. */
  backupStatus(everyHours: number, version: number): Promise<BackupStatus>;
}
