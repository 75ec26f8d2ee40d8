// `roundel backups`: lists and releases held backups. When a shard is reset, the last backup may be the only copy of
// its data, so it is held (exempt from pruning) until it is restored or released.
import { basename } from 'node:path';
import type { HeldBackup } from '../../core/api/backup.ts';
import { plain } from '../../core/text/plain-text.ts';
import { type ApiClient, ApiError } from '../../worker/api/client.ts';
import { withRetriesAndTimeout } from '../backup/with-retries.ts';
import { type Output, show } from './inspect.ts';

export async function showHeld(api: ApiClient, output: Output): Promise<void> {
  show(output, await api.heldBackups(), ({ held }) => heldText(held) || 'No backup awaits a restore\n');
}

export async function release(api: ApiClient, output: Output, path: string): Promise<void> {
  const file = basename(path);
  const done = `Released ${plain(file)}; retention can delete it after the next backup\n`;
  show(output, await api.releaseBackup(file), ({ held }) => done + heldText(held));
}

/**
 * Runs `restore` and then ends the holds that it has made needless. It must restore the whole file: after one
 * namespace, the held backup is still the only copy of the others. `startedAt` is from the file's header.
 */
export async function restoreAndReleaseHolds<Result>(
  api: ApiClient,
  startedAt: number,
  restore: () => Promise<Result>,
): Promise<Result> {
  const before = await withRetriesAndTimeout(() => api.heldBackups(), noop).catch((error: unknown) => {
    // Earlier releases hold no backups.
    if (error instanceof ApiError && error.status === 404) return null;
    throw error;
  });
  const result = await restore();
  if (before === null || before.held.length === 0) return result;
  try {
    const { held } = await withRetriesAndTimeout(() => api.reportRestored(before.revision, startedAt), noop);
    process.stderr.write(heldText(held));
  } catch (error) {
    if (!(error instanceof ApiError)) throw error;
    process.stderr.write(`The data is restored, but its backup is still held: ${plain(error.message)}\n`);
  }
  return result;
}

const noop = (): void => {};

const heldText = (held: readonly HeldBackup[]): string =>
  held
    .map(
      ({ file, shard, resetAt }) =>
        `${plain(file)} is held: shard ${shard} was reset at ${new Date(resetAt).toISOString()}\n`,
    )
    .join('');
