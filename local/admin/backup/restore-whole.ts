// `roundel restore` without `--namespace`: restores all keys of an export file, into an empty deployment or, with
// `--replace`, into new shards that then replace the old ones. The configuration comes last, so that neither its routes
// nor its scheduled backups meet half of the data.

import type { ConfigDiff } from '../../../core/config/diff.ts';
import { FILE_RESTORED_FIELD } from '../../../core/config/file-headers.ts';
import type { ConfigVersion } from '../../../core/control-plane/api/config.ts';
import { diskBytesOf, diskShortage } from '../../../core/control-plane/resharding/job/disk-space.ts';
import { jobProgress } from '../../../core/monitoring/status/job-sentences.ts';
import { type ApiClient, ApiError } from '../../../worker/api/client.ts';
import { exportedWrites } from '../../backup/read-export.ts';
import { sendWrites } from '../../backup/send-writes.ts';
import { withRetriesAndTimeout } from '../../backup/with-retries.ts';
import { StartError } from '../../support/start-error.ts';
import { faultLines, redactedDiff } from '../config/config.ts';
import { keyCountText, Progress, thousands, withFailureMessage } from '../support/progress.ts';
import { checkCapacity, type Plan, refusal } from './restore-plan.ts';

const RESTORED = { [FILE_RESTORED_FIELD]: '1' };

/** Throws unless all of the file can be restored. Returns how `config` would change the configuration. */
export async function checkWhole(
  plan: Plan,
  current: ConfigVersion,
  config: object | null,
): Promise<ConfigDiff> {
  const { api, target, file } = plan;
  checkCapacity(plan, target, []);
  if (plan.replace) await checkDisk(plan);
  if (config === null) return [];
  const next = withShardsOf(current.config as object, config);
  const { valid, errors } = await api.putConfig(next, { dryRun: true, headers: RESTORED });
  if (!valid) {
    throw new StartError(
      `Cannot use the configuration in ${file}, nothing was written (--no-config restores only the data):${faultLines(errors)}`,
    );
  }
  return redactedDiff(current, { config: next as ConfigVersion['config'] });
}

/** The new shards are filled while the old ones still take their space. */
async function checkDisk({ api, file, survey }: Plan): Promise<void> {
  const { job, layout, disk } = await api.shardJob();
  const bytes = survey.slotBytes.reduce((sum, ofSlot) => sum + ofSlot, 0);
  const shortage = diskShortage(diskBytesOf({ entries: survey.live, bytes }, layout), disk);
  if (shortage === null) return;
  const earlier = job?.canCancel ? ', or discard the unfinished job with "roundel shards cancel"' : '';
  throw refusal(file, `it ${shortage}${earlier}`);
}

/** True if the deployment has keys. False also if that is unknown, as while a shard is lost. */
export async function hasKeys({ api, target }: Plan): Promise<boolean> {
  if (target.usedBytes.includes(null)) return false;
  try {
    return (await api.namespaces({ limit: 1 })).namespaces.length > 0;
  } catch (error) {
    if (error instanceof ApiError) return false;
    throw error;
  }
}

export const restoreWhole = (plan: Plan, config: object | null, fence: number) =>
  (plan.replace ? replace : write)(plan, config, fence);

/** The deployment keeps its own shards. */
function withShardsOf(current: object, config: object): object {
  const { shards: _, ...others } = config as { readonly shards?: unknown };
  return 'shards' in current ? { ...config, shards: current.shards } : others;
}

/** The shards are read again: an older section would undo a resize that was made during the restore. */
const putConfig = async (api: ApiClient, config: object) =>
  api.putConfig(withShardsOf((await api.config()).config as object, config), { headers: RESTORED });

async function write(plan: Plan, config: object | null, fence: number) {
  const { api } = plan;
  const id = plan.verified.sha256;
  const progress = new Progress();
  const { retrying } = progress;
  const source = plan.verified.header.deployment;
  const { resumed } = await withRetriesAndTimeout(
    (options) => api.beginRestore(id, fence, { ...options, source }),
    retrying,
  );
  return withFailureMessage('The restore is incomplete; run it again to complete it', progress, async () => {
    const counts = await upload(plan, id, progress);
    const changed = config && (await withRetriesAndTimeout(() => putConfig(api, config), retrying));
    await withRetriesAndTimeout(() => api.finishRestore(id), retrying);
    return { resumed, ...counts, configVersion: changed?.version ?? null };
  });
}

async function replace(plan: Plan, config: object | null, fence: number) {
  const { api, verified } = plan;
  const progress = new Progress();
  const { retrying } = progress;
  const { id = '' } = await withRetriesAndTimeout(
    () => api.beginReplacing(verified.sha256, fence, plan.verified.header.deployment),
    retrying,
  );
  const untouched = 'Nothing was replaced; run the restore again, or drop it with "roundel shards cancel"';
  const counts = await withFailureMessage(untouched, progress, () => upload(plan, id, progress));
  await withFailureMessage(
    'The restore has not ended; "roundel shards" shows whether it still runs',
    progress,
    async () => {
      while (!(await withRetriesAndTimeout(() => api.finishReplacing(id), retrying))) {
        const { job } = await withRetriesAndTimeout((options) => api.shardJob(options), retrying);
        if (job !== null) progress.show(`Restoring: ${jobProgress(job)}`);
      }
    },
  );
  const changed = await withFailureMessage(
    'The data is restored, but not the configuration',
    progress,
    async () => config && withRetriesAndTimeout(() => putConfig(api, config), retrying),
  );
  return { resumed: false, ...counts, configVersion: changed?.version ?? null };
}

/** `writes` includes deletions. */
async function upload({ api, path, verified, survey }: Plan, id: string, progress: Progress) {
  const counts = { writes: 0, written: 0, expired: 0 };
  async function* counted() {
    for await (const writes of exportedWrites(path, verified, Date.now, () => counts.expired++)) {
      counts.written += writes.filter((write) => !('gone' in write)).length;
      yield writes;
    }
  }
  await sendWrites(counted(), async (body, count) => {
    await withRetriesAndTimeout((options) => api.restoreEntries(id, body, options), progress.retrying);
    counts.writes += count;
    progress.show(
      `Restoring: ${thousands(Math.min(counts.writes, survey.live))} of ${keyCountText(survey.live)}`,
    );
  });
  return counts;
}
