// Replaces key-value groups while they serve: copy, seal, final pages, publish, open. The Directory decides between
// `publish` and `cancel-attempt`, and groups are told only what it has decided. So this may end between any two calls,
// or run beside its successor.
import type { HandoverCommand } from '../../replication/state/commands.ts';
import { all, askDirectory, type Failed, now, type Pause, submit } from '../job/calls.ts';
import type { Job, JobView, PairsPart } from '../job/job.ts';
import type { ShardGroup } from '../job/shard-map.ts';
import { type HandoverSteps, holdPurges, releasePurges } from './calls.ts';
import { CALL_MS, Copy } from './copy.ts';

/** Then an attempt is cancelled. Callers wait as long for a failover. */
export const SEALED_MS_MAX = 3_000;
/** After this many failed attempts, the sources slow their writers down before the next one. */
const FREE_ATTEMPTS = 3;
const PACE_MS_PER_ATTEMPT = 50;
/** From one attempt to the next. It doubles, so that clients are served most of the time. */
const BETWEEN_ATTEMPTS_MS = 5_000;
const BETWEEN_ATTEMPTS_MS_MAX = 60_000;
/** Of one turn of copying. The next one looks whether the job was cancelled. */
const TURN_MS = 2_000;
const TURN_CALLS = 300;
const RETRY_MS = 1_000;
/** While groups are sealed or closed. */
const HURRY_MS = 100;
const RETIRE_MS = 1_000;

const GO_ON: Pause = { pauseMs: 0 };

const waitFor = ({ detail }: Failed, pauseMs = RETRY_MS): Pause => ({ pauseMs, waitsFor: detail });

/** One turn. */
export function* handOver(view: JobView, job: Job, pairs: PairsPart): HandoverSteps<Pause> {
  if (pairs.phase === 'published') return yield* open(view, job, pairs);
  // Its driver is gone, and nobody knows for how long the groups have been sealed.
  if (pairs.phase === 'sealing') return yield* cancel(job, pairs.attempt);
  const stuck = yield* unseal(pairs);
  if (stuck !== null) return waitFor(stuck, HURRY_MS);
  if (job.isCancelled) {
    return (yield* askDirectory({ type: 'end', jobId: job.id })) === null ? { pauseMs: RETRY_MS } : GO_ON;
  }
  return yield* copyOn(view, job, pairs);
}

function* copyOn(view: JobView, job: Job, pairs: PairsPart): HandoverSteps<Pause> {
  const { failedAttempts, attemptAt } = pairs;
  const betweenMs = Math.min(BETWEEN_ATTEMPTS_MS * 2 ** (failedAttempts - 1), BETWEEN_ATTEMPTS_MS_MAX);
  // The Directory's clock may have been set back.
  const isDue = failedAttempts === 0 || Math.abs(view.nowMs - attemptAt) >= betweenMs;
  const paceMs = isDue ? Math.max(0, failedAttempts + 1 - FREE_ATTEMPTS) * PACE_MS_PER_ATTEMPT : 0;
  const copy = new Copy(view.map, pairs);
  const catchUp = function* () {
    return yield* copy.reach({ until: (yield* now()) + TURN_MS, callsMax: TURN_CALLS, paceMs, final: 0 });
  };
  const copied = (yield* copy.resume()) ?? (yield* catchUp());
  if (copied.type === 'failed') return waitFor(copied);
  yield* askDirectory({ type: 'read' }, { ...copy.progress, waitsFor: null });
  if (copied.type === 'unfinished') return GO_ON;
  if (!isDue)
    return {
      pauseMs: RETRY_MS,
      waitsFor: `the next attempt to switch over, after ${failedAttempts} that took too long`,
    };
  if (!(yield* holdPurges())) return { pauseMs: RETRY_MS, waitsFor: 'a purge to end' };
  // The first pass may have taken seconds, and sources that ended early have gone on since.
  const isCurrent = (yield* catchUp()).type === 'reached' && (yield* catchUp()).type === 'reached';
  const pause = isCurrent ? yield* attempt(job, pairs, copy) : GO_ON;
  yield* releasePurges();
  return pause;
}

function* attempt(job: Job, { sources, targets }: PairsPart, copy: Copy): HandoverSteps<Pause> {
  const target = targets[0]?.groupId ?? '';
  const begun = yield* askDirectory({ type: 'begin-attempt', jobId: job.id, target });
  const attempt = begun?.isAccepted ? begun.job?.pairs?.attempt : undefined;
  if (attempt === undefined) return { pauseMs: HURRY_MS };
  const until = (yield* now()) + SEALED_MS_MAX;
  const isSealed = (yield* tellAll(sources, { type: 'seal', attempt }, SEALED_MS_MAX)) === null;
  const finalPages = function* () {
    return (yield* copy.reach({ until, callsMax: Infinity, paceMs: 0, final: attempt })).type === 'reached';
  };
  // A purge that only some sources have applied would be repeated at the targets, and cover what was written since.
  const isWhole = isSealed && (yield* all([finalPages(), holdPurges()])).every(Boolean);
  if (!isWhole) return yield* cancel(job, attempt);
  const decided = yield* askDirectory({ type: 'publish', jobId: job.id, attempt });
  return decided === null ? yield* cancel(job, attempt) : yield* follow(job, decided);
}

function* cancel(job: Job, attempt: number): HandoverSteps<Pause> {
  return yield* follow(job, yield* askDirectory({ type: 'cancel-attempt', jobId: job.id, attempt }));
}

/** Tells the groups what the Directory has decided, whoever asked for it. */
function* follow({ id }: Job, view: JobView | null): HandoverSteps<Pause> {
  if (view === null) return { pauseMs: HURRY_MS, waitsFor: 'the directory, which does not answer' };
  const { job } = view;
  if (job?.id !== id || job.pairs === null) return GO_ON;
  if (job.pairs.phase === 'published') return yield* open(view, job, job.pairs);
  if (job.pairs.phase === 'copying') yield* unseal(job.pairs);
  return GO_ON;
}

/** Only in the phase `copying`, in which every attempt so far is cancelled. */
function* unseal({ sources, attempt }: PairsPart): HandoverSteps<Failed | null> {
  return attempt === 0 ? null : yield* tellAll(sources, { type: 'unseal', attempt }, CALL_MS);
}

function* open({ map }: JobView, job: Job, { sources, targets }: PairsPart): HandoverSteps<Pause> {
  // One that was reborn meanwhile has left the map.
  const inMap = map.groups.filter((group) => targets.some(({ groupId }) => groupId === group.groupId));
  const stuck = yield* tellAll(inMap, { type: 'open' }, CALL_MS);
  if (stuck !== null) return waitFor(stuck, HURRY_MS);
  // This only sends their watchers on sooner, and stops their alarms.
  yield* tellAll(sources, { type: 'retire' }, RETIRE_MS);
  return (yield* askDirectory({ type: 'opened', jobId: job.id })) === null ? { pauseMs: RETRY_MS } : GO_ON;
}

/** null: every group has committed it. */
function* tellAll(
  groups: readonly ShardGroup[],
  command: HandoverCommand,
  withinMs: number,
): HandoverSteps<Failed | null> {
  const ends = yield* all(groups.map((group) => submit(group, [{ reqId: '', command }], withinMs)));
  for (const [i, end] of ends.entries()) {
    if (end.type === 'failed') return { type: 'failed', detail: `shard ${groups[i]?.shard}: ${end.detail}` };
  }
  return null;
}
