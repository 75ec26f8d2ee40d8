// State transfer: serves a snapshot to a lagging replica. A replica that is up to date stops applying at an op c and
// reads its disk out, part after part. So all parts show the state at c, and its log continues from c + 1. It still
// votes, and only its state grows old meanwhile. A primary is the source only if no backup can be, and it never lets a
// commit wait: then it gives the snapshot up, and the receiver starts again.
import type { MessageBody } from '../state/messages.ts';
import type { ReplicaState } from '../state/replica-state.ts';
import { type Step, send } from '../state/step.ts';

type SnapshotRequest = Extract<MessageBody, { type: 'snapshotAsk' }>;

/** A part has at least one item, and with several items at most this many bytes. */
const PART_BYTES = 1024 * 1024;
/** A receiver that is silent for this long has given up. */
const SILENCE_MAX_MS = 5_000;

/** `id` null starts a snapshot. `after` is the position up to which the receiver has it. */
export function handleSnapshotRequest(
  step: Step,
  from: number,
  { id, after, atLeast }: SnapshotRequest,
): void {
  const { state, store, nowMs } = step;
  dropSilentSnapshot(step);
  if (state.snapshot !== null && state.snapshot.to !== from) {
    send(step, from, { type: 'snapshotNone', id });
    return;
  }
  // A receiver that starts again gets the same snapshot: the applied state stands still while it is read out.
  const isSame =
    state.snapshot !== null && (id === null ? state.snapshot.at.op >= atLeast : state.snapshot.id === id);
  if (!isSame) {
    if (id !== null || !tryBeginSnapshot(step, from, atLeast)) {
      // The snapshot has ended, perhaps by a restart, or the applied state is not on the disk yet. The receiver
      // retries.
      send(step, from, { type: 'snapshotNone', id });
      return;
    }
  }
  const { snapshot } = state;
  if (snapshot === null) return;
  snapshot.requestedAt = nowMs;
  const { writes, to } = store.snapshotPart(after, PART_BYTES);
  const end = to === null ? { head: { ...state.head }, at: snapshot.at, floor: state.floor } : null;
  send(step, from, { type: 'snapshotPart', id: snapshot.id, at: snapshot.at, after, to, writes, end });
}

/**
 * Pins a snapshot at the applied op, if that has reached `atLeast`. Returns true only if it can be read out in this
 * step; otherwise the overlay may have to be flushed first, since a step cannot read what it is about to write.
 */
function tryBeginSnapshot(step: Step, to: number, atLeast: number): boolean {
  const { state, nowMs } = step;
  const hasMore = state.heldCommit > state.head.commit && state.primary === null;
  if (state.isInstalling || hasMore || state.head.applied < atLeast) return false;
  state.snapshots += 1;
  const at = { view: state.appliedView, op: state.head.applied };
  state.snapshot = { id: `${state.nonce}.${state.snapshots}`, to, at, requestedAt: nowMs };
  if (state.overlay.ops === 0) return true;
  // The state stands still from here on. It is read out when the receiver retries.
  step.flush = true;
  return false;
}

/** Nothing is applied while a snapshot is read out or installed. */
export function mayApply(state: ReplicaState): boolean {
  return state.snapshot === null && !state.isInstalling;
}

export function dropSilentSnapshot({ state, nowMs }: Step): void {
  const { snapshot } = state;
  if (snapshot !== null && nowMs - snapshot.requestedAt >= SILENCE_MAX_MS) state.snapshot = null;
}

/** The receiver has the whole snapshot. */
export function handleSnapshotDone({ state }: Step, from: number): void {
  if (state.snapshot?.to === from) state.snapshot = null;
}

export function snapshotDueAt({ snapshot }: ReplicaState): number {
  return snapshot === null ? Infinity : snapshot.requestedAt + SILENCE_MAX_MS;
}
