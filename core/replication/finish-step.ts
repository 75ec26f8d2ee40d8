// Ends a step (a replica's handling of one event): turns its writes and messages into effects for the host to perform,
// and sets the alarm. It also decides whether to flush the overlay, the in-memory buffer of applied rows, in the same
// transaction.

import { compactAndSweep } from './apply/compaction.ts';
import { armAlarm, dropAlarm } from './primary/alarm.ts';
import { changesToStore } from './state/copies.ts';
import type { Effect } from './state/effects.ts';
import { isRetired } from './state/gate.ts';
import { persistTimeOffset } from './state/group-time.ts';
import { trimTail } from './state/op-log.ts';
import { takeWrites } from './state/overlay.ts';
import type { ReplicaState } from './state/replica-state.ts';
import type { Step } from './state/step.ts';

/**
 * This storage should never have voted, so the replica sends nothing more. The write keeps it fenced after a restart.
 */
function fencedEffects({ state, outputs }: Step): Effect[] {
  const { incarnation } = state.identity;
  const events = outputs.filter(({ type }) => type === 'event');
  return [{ type: 'persist', writes: [{ type: 'forsaken', incarnation }] }, ...events, { type: 'lost' }];
}

const REFILLS_WAIT_FACTOR = 8;

/**
 * Whether enough has accumulated in the overlay to flush it. Cached responses that expire are stored again and again,
 * so waiting longer saves most of their rows. A group of one does not wait longer: it hibernates without writing, and
 * would apply all these ops again at every wake.
 */
function isOverlayFlushDue({ overlay, limits, identity }: ReplicaState): boolean {
  const isRefilling = identity.memberCount > 1 && 2 * overlay.refills > overlay.ops;
  const factor = isRefilling ? REFILLS_WAIT_FACTOR : 1;
  // Replicas may share a thread. With one limit they would all write, and checkpoint their files, at the same op.
  const dueBytes = limits.overlayDueBytes * (1 + identity.memberId / 4);
  return overlay.ops > factor * limits.overlayOpsMax || overlay.bytes > factor * dueBytes;
}

/**
 * The one `persist` comes first, then the other effects. Applied rows wait until there are many, and are then written
 * along with something else: a row that changes twice is written once, and each costs less among others. They are
 * written alone only on request or if the overlay is full.
 *
 * An instance that was replaced cannot write. So a vote that needs no write still touches a row: the output gate then
 * never lets a replaced instance's vote out.
 */
export function finishStep(step: Step): Effect[] {
  const { state, writes } = step;
  const { overlay, limits } = state;
  if (state.loss.isFenced) return fencedEffects(step);
  // Read this before the overlay is emptied: the store shows its writes only after this step.
  const needsAlarm = !isRetired(step);
  const isFull = overlay.changes > limits.overlayRowsMax || overlay.bytes > limits.overlayBytesMax;
  const isDue = overlay.isOverdue || isOverlayFlushDue(state);
  const writesAnyway = writes.length > 0 || step.votes || step.sweep !== null;
  if (overlay.ops > 0 && (step.flush || isFull || (isDue && writesAnyway))) {
    writes.push(
      ...takeWrites(overlay),
      { type: 'applied', ...state.head, ...changesToStore(state) },
      ...compactAndSweep(step),
    );
  }
  if (step.sweep !== null) writes.push(step.sweep);
  if (state.maintenance !== state.storedMaintenance && (writes.length > 0 || step.flush || step.votes)) {
    state.storedMaintenance = state.maintenance;
    writes.push({ type: 'upkeep', upkeep: state.maintenance });
  }
  if (step.votes && limits.mayBeReplaced && writes.length === 0) writes.push({ type: 'touch' });
  if (writes.length > 0 || step.votes) persistTimeOffset(step);
  trimTail(state);
  if (needsAlarm) armAlarm(step);
  else dropAlarm(step);
  return writes.length === 0 ? step.outputs : [{ type: 'persist', writes }, ...step.outputs];
}
