// `roundel restore`: verifies the file and its configuration, then writes the pairs, and the configuration last, so that
// neither its routes nor its scheduled backups meet half of the data.

import { resolve } from 'node:path';
import { jobProgress } from '../../core/status/job-sentences.ts';
import { plain } from '../../core/text/plain-text.ts';
import { type ApiClient, ApiError } from '../../worker/api/client.ts';
import { exportedWrites, type VerifiedExport, verifyExport } from '../backup/read-export.ts';
import { sendWrites } from '../backup/send-writes.ts';
import { patiently } from '../backup/with-retries.ts';
import { keepHeapSmall } from '../support/keep-heap-small.ts';
import { UnreadableFile } from '../support/named-file.ts';
import { callersFolder } from '../support/repository.ts';
import { StartError } from '../support/start-error.ts';
import { faultLines } from './config.ts';
import { endingHolds } from './held-backups.ts';
import { type Output, show } from './look.ts';
import { Progress, pairsText, thousands } from './progress.ts';

export async function restoreFrom(
  api: ApiClient,
  output: Output,
  file: string,
  options: { readonly config: boolean; readonly dryRun: boolean; readonly replace?: boolean },
): Promise<void> {
  keepHeapSmall();
  const path = resolve(callersFolder(), file);
  // A wrong address or token should not wait for the verification of a large file.
  const current = await api.config();
  const verified = await verifyExport(path).catch((error: unknown) => {
    if (!(error instanceof UnreadableFile)) throw error;
    throw new StartError(`Cannot restore ${file}, nothing was written: ${error.message}`);
  });
  const config = options.config ? verified.header.config : null;
  if (config) await checkConfig(api, withShardsOf(current.config as object, config), file);
  const exportedAt = new Date(verified.end.endedAt).toISOString();
  const { pairs } = verified;
  if (options.dryRun) {
    const text = `${plain(file)} is intact: ${pairsText(pairs)}, exported at ${exportedAt}\n`;
    show(output, { file, exportedAt, pairs }, () => text);
    return;
  }
  const done = {
    file,
    exportedAt,
    ...(await endingHolds(api, verified.header.startedAt, () =>
      (options.replace ? replace : write)(api, path, verified, config),
    )),
  };
  show(output, done, ({ configVersion }) => {
    const configured = configVersion === null ? '' : `; configuration ${configVersion} is in use`;
    return `Restored ${pairsText(pairs)} from the export of ${exportedAt}${configured}\n`;
  });
}

/** The deployment keeps its own shards. */
const withShardsOf = (current: object, config: object): object => ({
  ...config,
  shards: 'shards' in current ? current.shards : undefined,
});

/** The shards are read again: an older section would undo a resize that was made during the restore. */
const putConfig = async (api: ApiClient, config: object) =>
  api.putConfig(withShardsOf((await api.config()).config as object, config));

async function checkConfig(api: ApiClient, config: object, file: string): Promise<void> {
  const { valid, errors } = await api.putConfig(config, { dryRun: true });
  if (valid) return;
  throw new StartError(
    `Cannot use the configuration in ${file}, nothing was written (--no-config restores only the data):${faultLines(errors)}`,
  );
}

async function write(api: ApiClient, path: string, verified: VerifiedExport, config: object | null) {
  const { sha256: id, end } = verified;
  const progress = new Progress();
  const { retrying } = progress;
  const { resumed } = await patiently((options) => api.beginRestore(id, end.fence, options), retrying);
  return explaining('The restore is incomplete; run it again to complete it', progress, async () => {
    const writes = await upload(api, id, path, verified, progress);
    const changed = config && (await patiently(() => putConfig(api, config), retrying));
    await patiently(() => api.finishRestore(id), retrying);
    return { resumed, writes, configVersion: changed?.version ?? null };
  });
}

async function replace(api: ApiClient, path: string, verified: VerifiedExport, config: object | null) {
  const progress = new Progress();
  const { retrying } = progress;
  const { id = '' } = await patiently(
    () => api.beginReplacing(verified.sha256, verified.end.fence),
    retrying,
  );
  const untouched = 'Nothing was replaced; run the restore again, or drop it with "roundel shards cancel"';
  const writes = await explaining(untouched, progress, () => upload(api, id, path, verified, progress));
  await explaining(
    'The restore has not ended; "roundel shards" shows whether it still runs',
    progress,
    async () => {
      while (!(await patiently(() => api.finishReplacing(id), retrying))) {
        const { job } = await patiently((options) => api.shardJob(options), retrying);
        if (job !== null) progress.show(`Restoring: ${jobProgress(job)}`);
      }
    },
  );
  const changed = await explaining(
    'The data is restored, but not the configuration',
    progress,
    async () => config && patiently(() => putConfig(api, config), retrying),
  );
  return { resumed: false, writes, configVersion: changed?.version ?? null };
}

async function upload(
  api: ApiClient,
  id: string,
  path: string,
  verified: VerifiedExport,
  progress: Progress,
) {
  const { pairs } = verified;
  let writes = 0;
  await sendWrites(exportedWrites(path, verified), async (body, count) => {
    await patiently((options) => api.restorePairs(id, body, options), progress.retrying);
    writes += count;
    progress.show(`Restoring: ${thousands(Math.min(writes, pairs))} of ${pairsText(pairs)}`);
  });
  return writes;
}

/** `state`: what a failure of this step leaves. */
async function explaining<Result>(
  state: string,
  progress: Progress,
  step: () => Promise<Result>,
): Promise<Result> {
  try {
    return await step();
  } catch (error) {
    if (!(error instanceof ApiError || error instanceof UnreadableFile)) throw error;
    throw new StartError(`${state}: ${plain(error.message)}`);
  } finally {
    progress.clear();
  }
}
