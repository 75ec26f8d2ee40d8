// A job as the API shows it.
import type { ShardJobStatus } from '../../api/shard-job.ts';
import type { Progress } from './calls.ts';
import { CACHE_STEPS, canCancel, type Job, partInTurn } from './job.ts';
import { layoutText } from './layout-text.ts';

export function describeJob(job: Job, progress: Progress): ShardJobStatus {
  const { id, kind, by, startedAt, layout, pairs, cache } = job;
  const { copiedBytes = 0, waitsFor = null } = progress;
  const totalBytes = Math.round(Math.max(copiedBytes, progress.totalBytes ?? 0));
  const isCopied = pairs?.phase === 'published' || pairs?.phase === 'done';
  return {
    id,
    kind,
    by,
    startedAt,
    to: layout,
    toText: layoutText(layout),
    phase: phaseOf(job),
    copiedBytes: isCopied ? totalBytes : Math.round(copiedBytes),
    totalBytes,
    cacheRatio: cache === null ? null : cache.step / CACHE_STEPS,
    waitsFor,
    canCancel: !job.isCancelled && canCancel(job),
  };
}

function phaseOf(job: Job): ShardJobStatus['phase'] {
  if (job.isCancelled) return 'cancelling';
  if (!job.isCleared) return 'preparing';
  if ((partInTurn(job) ?? (job.cache ? 'cache' : 'pairs')) === 'cache') return 'moving-cache';
  return job.pairs?.phase === 'copying' ? 'copying' : 'switching';
}
