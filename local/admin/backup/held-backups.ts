// `roundel backups`: lists, holds and releases backups. After a loss, the last backup may be the only copy of the data, so
// it is held (exempt from pruning) until it is restored or released.
import { basename } from 'node:path';
import type { HeldBackups } from '../../../core/control-plane/api/backup.ts';
import { plain } from '../../../core/support/text/plain-text.ts';
import { type ApiClient, ApiError } from '../../../worker/api/client.ts';
import { withRetriesAndTimeout } from '../../backup/with-retries.ts';
import { type Cli, show } from '../support/output.ts';
import { keyCountText } from '../support/progress.ts';

export async function showHeld({ api, output }: Cli): Promise<void> {
  show(output, await api.heldBackups(), (all) => heldText(all) || 'No backup awaits a restore\n');
}

export async function hold({ api, output }: Cli, path: string): Promise<void> {
  show(output, await api.holdBackup(basename(path)), heldText);
}

export async function release({ api, output }: Cli, path: string): Promise<void> {
  const file = basename(path);
  const done = `Released ${plain(file)}; retention can delete it after the next backup\n`;
  show(output, await api.releaseBackup(file), (all) => done + heldText(all));
}

export const heldBackupsOf = (api: ApiClient): Promise<HeldBackups> =>
  withRetriesAndTimeout(() => api.heldBackups(), noop);

/**
 * Runs `restore` and then ends the holds that it has made needless. `startedAt` is from the file's header. `differing`
 * is null if the edge is too old to compare the skipped keys.
 */
export async function restoreAndReleaseHolds<Result extends { readonly differing: number | null }>(
  api: ApiClient,
  { startedAt, ...part }: { readonly startedAt: number } & Parameters<ApiClient['reportRestored']>[2],
  restore: () => Promise<Result>,
): Promise<Result> {
  const before = await heldBackupsOf(api);
  const result = await restore();
  if (heldText({ ...before, manual: [] }) === '') return result;
  const { differing } = result;
  if (differing === null) {
    process.stderr.write(heldText(before));
    return result;
  }
  try {
    const report = () =>
      api.reportRestored(before.revision, startedAt, { ...part, ...(differing > 0 && { differing }) });
    process.stderr.write(heldText(await withRetriesAndTimeout(report, noop)));
  } catch (error) {
    if (!(error instanceof ApiError)) throw error;
    process.stderr.write(`The data is restored, but its backup is still held: ${plain(error.message)}\n`);
  }
  return result;
}

const noop = (): void => {};

const skippedText = (differing = 0): string =>
  differing === 0 ? '' : `, and its restore skipped ${keyCountText(differing)} with other values`;

const heldText = ({ held, losses = [], manual = [] }: HeldBackups): string =>
  [
    ...held.map(
      ({ file, shard, resetAt, differing }) =>
        `${file} is held: shard ${shard} was reset at ${new Date(resetAt).toISOString()}${skippedText(differing)}`,
    ),
    ...losses.map(({ file, namespace, keys, lost, isFlushed, differing }) => {
      const cause = isFlushed
        ? `${namespace} was flushed`
        : `the next backup lacks about ${lost} of ${keys} permanent keys of ${namespace}`;
      return `${file} is held: ${cause}${skippedText(differing)}`;
    }),
    ...manual.map((file) => `${file} is held by hand`),
  ]
    .map((line) => `${plain(line)}\n`)
    .join('');
