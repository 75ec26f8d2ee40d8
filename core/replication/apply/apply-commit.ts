// Two-phase commit at the home shard, which records the decision of a cross-shard transaction. `commit` is the commit
// point: it atomically applies the home's own writes and records the attempt's outcome. `settle` resolves an in-doubt
// attempt, aborting it if it has no outcome yet, and `forget` deletes the record.

import { slotOfKey } from '../../sharding/slot-map.ts';
import type { CommandOf, CommandResult, Commit, PreparedPart } from '../state/commands.ts';
import { hasMoved } from '../state/gate.ts';
import { DEDUPE_TTL_MS } from '../state/limits.ts';
import type { ApplyPoint } from '../state/log-entry.ts';
import { readDedupe, setDedupe } from '../state/overlay.ts';
import { readRecord, setRecord } from '../state/records.ts';
import type { Step } from '../state/step.ts';
import { meetsIntent } from '../transactions/intents.ts';
import { type AttemptOutcome, OUTCOME, outcomeDueT } from '../transactions/outcomes.ts';
import { expectOverdue } from '../transactions/overdue.ts';
import { applyAtomic, checkAtomic } from './apply-atomic.ts';
import { isInDedupeWindow } from './compaction.ts';

/**
 * Only the request's result is stored under its request id. An attempt that was late or met an intent does not
 * determine that result.
 */
export function applyCommit(step: Step, point: ApplyPoint, command: Commit): CommandResult {
  const { attempt, home, reqId, digest } = command;
  const { overlay } = step.state;
  const decided = readRecord(step, OUTCOME, attempt);
  const isOpen = decided === undefined && point.t <= home.deadline;
  const first = readDedupe(overlay, step.store, reqId);
  const decision = { type: 'decided', isCommitted: decided?.parts != null, t: point.t } as const;
  if (first !== undefined && isInDedupeWindow(first, point.stamp.op, point.t)) {
    if (isOpen) recordDecision(step, point, command, null);
    const result: CommandResult = first.digest === digest ? first.result : { type: 'request-mismatch' };
    return { ...decision, result, isRepeat: !decision.isCommitted };
  }
  if (hasMoved(step)) return { type: 'moved' };
  if (!isOpen || meetsIntent(step, command)) {
    if (isOpen) recordDecision(step, point, command, null);
    return { ...decision, result: null, isRepeat: false };
  }
  const result = resultOf(step, point, command);
  const isCommitted = result.type === 'all-done';
  recordDecision(step, point, command, isCommitted ? command.parts : null);
  setDedupe(overlay, { reqId, digest, result, op: point.stamp.op, t: point.t, slot: slotOfKey(home.key) });
  return { ...decision, isCommitted, result, isRepeat: false };
}

/** The result that a single atomic command of all the transaction's writes would have. */
function resultOf(step: Step, point: ApplyPoint, { writes, places, votes }: Commit): CommandResult {
  const homeResult =
    votes.type === 'all-done'
      ? applyAtomic(step, point, { type: 'atomic', writes })
      : checkAtomic(step, point, writes).failure;
  if (homeResult?.type === 'none-done') {
    const at = places[homeResult.at] ?? homeResult.at;
    return votes.type === 'none-done' && votes.at < at ? votes : { ...homeResult, at };
  }
  if (homeResult?.type !== 'all-done' || votes.type !== 'all-done') return votes;
  const homeIndexes = new Set(places);
  const [homeResults, participantResults] = [homeResult.results.values(), votes.results.values()];
  const results = Array.from({ length: homeResult.results.length + votes.results.length }, (_, index) => {
    return (homeIndexes.has(index) ? homeResults : participantResults).next().value as CommandResult;
  });
  return { type: 'all-done', results };
}

export function applySettle(step: Step, point: ApplyPoint, command: CommandOf<'settle'>): CommandResult {
  const decided = readRecord(step, OUTCOME, command.attempt);
  if (decided === undefined && point.t <= command.home.deadline) recordDecision(step, point, command, null);
  return { type: 'settled', parts: decided?.parts ?? null };
}

/**
 * Deletes the outcome records of attempts that no participant still has to commit. A record stays while a repeated
 * `commit` could still take effect.
 */
export function applyForget(step: Step, point: ApplyPoint, { attempts }: CommandOf<'forget'>): CommandResult {
  for (const attempt of attempts) {
    const outcome = readRecord(step, OUTCOME, attempt);
    if (outcome === undefined) continue;
    const isCommitted = outcome.parts !== null;
    // The request id refuses a repeated commit too.
    const isRemembered = isCommitted && outcome.deadline <= outcome.t + DEDUPE_TTL_MS;
    if (isRemembered || point.t > outcome.deadline) setRecord(step, OUTCOME, attempt, null);
    else if (isCommitted) setRecord(step, OUTCOME, attempt, { ...outcome, parts: [] });
  }
  return { type: 'done' };
}

function recordDecision(
  step: Step,
  { t }: ApplyPoint,
  { attempt, home }: Pick<Commit, 'attempt' | 'home'>,
  parts: readonly PreparedPart[] | null,
): void {
  const outcome: AttemptOutcome = { parts, deadline: home.deadline, mapEpoch: home.mapEpoch, t };
  setRecord(step, OUTCOME, attempt, outcome);
  expectOverdue(step, outcomeDueT(outcome));
}
