// One turn of replacing key-value groups. The new groups get their entries from the old ones while these keep serving
// (resize), from a file (restore), or from the survivor of a lost majority (shard reset).
import { callDirectory, now, type Pause } from '../job/calls.ts';
import { type Job, type JobView, type KeyValuePart, REST_OF_FILE } from '../job/job.ts';
import { type HandoverSteps, holdPurges, releasePurges } from './calls.ts';
import { Copy } from './copy.ts';
import { chooseSurvivor } from './survivor.ts';
import {
  attemptToSwitch,
  backoffAfterFailure,
  finishEarlier,
  GO_ON,
  RETRY_MS,
  sealLimitMs,
  underSeal,
  waitFor,
} from './switch-over.ts';

/** After this many failed attempts, the sources slow their writers down before the next one. */
const FREE_ATTEMPTS = 3;
const PACE_MS_PER_ATTEMPT = 50;
/** The limits of one turn of copying. The next turn checks whether the job was canceled. */
const TURN_MS = 2_000;
const TURN_CALLS = 300;

const FOR_A_PURGE: Pause = { pauseMs: RETRY_MS, waitsFor: 'a purge to end' };
/** The Directory calls when the file is complete. */
const FOR_THE_FILE: Pause = { pauseMs: 60_000, waitsFor: REST_OF_FILE };

export function* handOver(view: JobView, job: Job, part: KeyValuePart): HandoverSteps<Pause> {
  const earlier = yield* finishEarlier(view, job, part);
  if (earlier !== null) return earlier;
  switch (job.kind) {
    case 'resize':
      return yield* resize(view, job, part);
    case 'restore':
      return yield* restore(view, job, part);
    case 'rebirth':
      return yield* resetShard(view, job, part);
  }
}

function* resize(view: JobView, job: Job, part: KeyValuePart): HandoverSteps<Pause> {
  const rest = backoffAfterFailure(view, part);
  const paceMs =
    rest === null ? Math.max(0, part.failedAttempts + 1 - FREE_ATTEMPTS) * PACE_MS_PER_ATTEMPT : 0;
  const copy = new Copy(view, part);
  const unfinished = (yield* copyOn(copy, paceMs)) ?? rest;
  if (unfinished !== null) return unfinished;
  if (!(yield* holdPurges())) return FOR_A_PURGE;
  // The first pass may have taken seconds, and sources that ended early have gone on since.
  const isNear = (yield* catchUp(copy, paceMs)).type === 'reached';
  const startedAt = yield* now();
  const isCurrent = isNear && (yield* catchUp(copy, paceMs)).type === 'reached';
  const limitMs = sealLimitMs(part, (yield* now()) - startedAt);
  const isReady = (attempt: number) =>
    underSeal(part, attempt, limitMs, function* (until) {
      return (yield* copy.reach({ until, callsMax: Infinity, paceMs: 0, final: attempt })).type === 'reached';
    });
  const pause = isCurrent ? yield* attemptToSwitch(job, part, isReady) : GO_ON;
  yield* releasePurges();
  return pause;
}

/** The old groups are not read. Their seals make sure that no write is confirmed there once the new ones serve. */
function* restore(view: JobView, job: Job, part: KeyValuePart): HandoverSteps<Pause> {
  const rest = part.isLoaded ? backoffAfterFailure(view, part) : FOR_THE_FILE;
  if (rest !== null) return rest;
  if (!(yield* holdPurges())) return FOR_A_PURGE;
  const limitMs = sealLimitMs(part);
  const pause = yield* attemptToSwitch(job, part, (attempt) => underSeal(part, attempt, limitMs));
  yield* releasePurges();
  return pause;
}

/** A frozen replica does not change, so a copy that is current stays so. */
function* resetShard(view: JobView, job: Job, part: KeyValuePart): HandoverSteps<Pause> {
  const survivor = yield* chooseSurvivor(view.map, part);
  if (survivor.type === 'failed') return waitFor(survivor);
  const copy = new Copy(view, part, survivor.member);
  const isReady = function* () {
    return (yield* catchUp(copy, 0)).type === 'reached';
  };
  return (yield* copyOn(copy, 0)) ?? (yield* attemptToSwitch(job, part, isReady));
}

/** null: the targets are current. */
function* copyOn(copy: Copy, paceMs: number): HandoverSteps<Pause | null> {
  const copied = (yield* copy.resume()) ?? (yield* catchUp(copy, paceMs));
  if (copied.type === 'failed') return waitFor(copied);
  yield* callDirectory({ type: 'read' }, { ...copy.progress, waitsFor: null });
  return copied.type === 'unfinished' ? GO_ON : null;
}

function* catchUp(copy: Copy, paceMs: number) {
  return yield* copy.reach({ until: (yield* now()) + TURN_MS, callsMax: TURN_CALLS, paceMs, final: 0 });
}
