// `roundel shards resize`, `wait` and `cancel`. A resize only patches `shards` in the configuration; the server then
// moves the data in a background job, which `wait` follows and `cancel` aborts.
import { setTimeout as pause } from 'node:timers/promises';
import type { ShardJobStatus } from '../../core/control-plane/api/shard-job.ts';
import { JOB_TITLES, jobProgress, resizeSentence } from '../../core/monitoring/status/job-sentences.ts';
import { plain } from '../../core/support/text/plain-text.ts';
import { withRetriesAndTimeout } from '../backup/with-retries.ts';
import { StartError } from '../support/start-error.ts';
import { changedText, faultLines } from './config/config.ts';
import { Failure } from './support/failure.ts';
import { type Cli, show } from './support/output.ts';
import { Progress } from './support/progress.ts';

export interface ResizeFlags {
  readonly count?: number;
  readonly countMax?: number;
  readonly replicas?: number;
  readonly regions?: string;
  readonly cacheCount?: number;
  readonly cacheReplicas?: number;
  readonly cacheRegion?: string;
  readonly warmSeconds?: number;
  readonly dryRun?: boolean;
}

const POLL_MS = 500;

export async function resize({ api, output }: Cli, flags: ResizeFlags): Promise<void> {
  const { count, countMax, cacheCount, cacheReplicas, cacheRegion, warmSeconds } = flags;
  const named = flags.regions?.split(',').map((region) => region.trim());
  if (named?.length === 1 && flags.replicas === undefined) {
    throw new StartError(
      'Cannot resize: --regions names one region for each replica, so this would leave a single copy of the data. ' +
        'Name three regions, which may be the same, or confirm it with --replicas 1',
    );
  }
  const cache = { count: cacheCount, replicas: cacheReplicas, region: cacheRegion, warmSeconds };
  const shards = {
    count,
    countMax,
    replicas: flags.replicas ?? named?.length,
    // The document's own list would not fit another number of replicas.
    regions: named ?? (flags.replicas === undefined ? undefined : null),
    cache: isEmpty(cache) ? undefined : cache,
  };
  if (isEmpty(shards)) throw new StartError('Cannot resize: say what is to change, such as --count 4');
  if (!flags.dryRun) {
    show(output, await api.patchConfig({ shards }), (changed) => changedText(changed, output));
    return;
  }
  const trial = await api.patchConfig({ shards }, { dryRun: true });
  if (!trial.valid) throw new Failure('invalid', `Cannot resize:${faultLines(trial.errors)}`, trial.errors);
  show(
    output,
    trial,
    ({ preview }) => `${preview.shards ? resizeSentence(preview.shards) : 'The shards stay as they are.'}\n`,
  );
}

const isEmpty = (fields: object): boolean => Object.values(fields).every((value) => value === undefined);

/** Resolves when no job runs, with false if the job was cancelled meanwhile. */
export async function waitForJob({ api, output }: Cli): Promise<boolean> {
  let first: ShardJobStatus | undefined;
  let last: ShardJobStatus | undefined;
  const progress = new Progress();
  for (;;) {
    const { job } = await withRetriesAndTimeout((options) => api.shardJob(options), progress.retrying);
    if (job === null) break;
    first ??= job;
    last = job;
    progress.show(`${JOB_TITLES[job.kind]}: ${jobProgress(job)}`);
    await pause(POLL_MS);
  }
  progress.clear();
  const { job, layout, layoutText } = await api.shardJob();
  // A cancellation can begin and end between two polls.
  const isCancelled = last?.phase === 'cancelling' || (last?.kind === 'resize' && last.toText !== layoutText);
  const outcome = isCancelled ? 'The job was cancelled' : 'No job is running';
  show(output, { job, layout }, () => `${outcome}. The deployment has ${plain(layoutText)}\n`);
  // After `shards cancel`, that is the result which the caller waits for.
  return !isCancelled || first?.phase === 'cancelling';
}

export async function cancelJob({ api, output }: Cli): Promise<void> {
  show(output, await api.cancelShardJob(), ({ job }) =>
    job === null ? 'Cancelled: the shards stay as they are\n' : `Cancelled, and still ${jobProgress(job)}\n`,
  );
}
