// The group's staleness bound: how old the result of a bounded read may be. It is part of the applied state, so each
// reply carries the bound that held at the op it shows, and an edge keeps it with the copy.
//
// The bound follows the configuration. Callers report which bound they know, and since which version. A backup passes
// this on, and the primary logs the newest. `since` decides, so a caller with an older configuration changes nothing
// back.
//
// After the bound is lowered, older replies keep the larger one until it has run out. `boundMaxMs` is the largest bound
// that any reply may still carry, and strict purges wait for it. Only time ends it. One instance of one object measures
// that time, from when it knew the lower bound to be committed; then the primary logs that the bound is settled.

import { boundMsOf } from '../apply/apply-bound.ts';
import type { BoundUpdate } from '../state/client-requests.ts';
import { propose } from '../state/command-queue.ts';
import type { PrimaryState } from '../state/primary-state.ts';
import { primaryOf } from '../state/quorum.ts';
import { isNormal } from '../state/replica-predicates.ts';
import type { ReplicaState } from '../state/replica-state.ts';
import { type Step, send } from '../state/step.ts';
import { strictAfterMs } from '../state/strict-purge.ts';

/**
 * Handles a report of the configured bound. `isFirstHand` means that it comes from a caller, not from another replica;
 * only such a report is forwarded. O(1).
 */
export function receiveBound(step: Step, { boundMs, since }: BoundUpdate, isFirstHand: boolean): void {
  const { state, nowMs } = step;
  const { primary, limits } = state;
  const isBound = Number.isSafeInteger(boundMs) && boundMs > 0 && Number.isSafeInteger(since);
  if (!isBound || since <= state.head.boundSince) return;
  if (primary !== null) {
    if (since <= primary.boundProposed) return;
    primary.boundProposed = since;
    propose(primary, { type: 'bound', boundMs, since });
    return;
  }
  const wasSentRecently = nowMs >= state.boundSentAt && nowMs - state.boundSentAt < limits.heartbeatMs;
  if (!isFirstHand || state.joining !== null || wasSentRecently) return;
  state.boundSentAt = nowMs;
  send(step, primaryOf(state.view, state.identity.memberCount), { type: 'boundNews', boundMs, since });
}

/**
 * Called at the end of every step, before the queue is logged. Counts the time, and proposes to settle the bound when
 * it is up.
 */
export function settleBound({ state, nowMs }: Step): void {
  const { head, primary } = state;
  if (head.boundMaxMs <= boundMsOf(state)) return;
  state.boundKnownAt ??= nowMs;
  if (primary === null || state.isQuiesced || !isNormal(state) || boundSettlesAt(state, primary) > nowMs)
    return;
  primary.boundSettled = head.boundSince;
  propose(primary, { type: 'boundSettled', since: head.boundSince });
}

/** When a lowered bound may be logged as settled; Infinity if there is none, or that is already proposed. */
export function boundSettlesAt(state: ReplicaState, primary: PrimaryState): number {
  const { head, boundKnownAt } = state;
  if (boundKnownAt === null || head.boundMaxMs <= boundMsOf(state)) return Number.POSITIVE_INFINITY;
  if (primary.boundSettled === head.boundSince) return Number.POSITIVE_INFINITY;
  return boundKnownAt + strictAfterMs(head.boundMaxMs);
}
