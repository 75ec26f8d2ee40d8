// Detects a storage that was rolled back without notice, and fences it (stops it from voting). Such a storage looks
// like any other, but its replica would vote as if it had promised and verified less than it has. So every replica
// remembers, in memory, how far each other one had come. A replica that boots greets the others, and they reply with
// how far it was before. This is an alarm and not a guarantee: that knowledge is only in memory, and the replica does
// not wait for the replies. An announced restore goes through the Directory.
//
// A primary that was rolled back would also log different entries at positions that its backups hold, and serve reads
// from an old state. Their disks reveal that, whatever they remember: logged time distinguishes two entries at one
// position, and a backup never holds more of a view than its primary.

import type { Message, MessageBody } from '../state/messages.ts';
import { timeAt, viewstampAt } from '../state/op-log.ts';
import type { ReplicaState } from '../state/replica-state.ts';
import { type Step, send } from '../state/step.ts';
import { isNewer, type Viewstamp } from '../state/viewstamp.ts';

/** Call it for each message. O(1). */
export function recordSeen(
  { loss: { seen } }: ReplicaState,
  { from, incarnation, view, body }: Message,
): void {
  const op = vouchedFor(body);
  if (op === null) return;
  const known = seen.get(from);
  if (known !== undefined && known.incarnation > incarnation) return;
  if (known?.incarnation === incarnation && !isNewer({ view, op }, known)) return;
  seen.set(from, { incarnation, view, op });
}

/** The op up to which the sender surely holds this view's log; null if the message does not show that. */
function vouchedFor(body: MessageBody): number | null {
  switch (body.type) {
    case 'prepareOk':
      return body.op;
    case 'prepare':
      return body.prev.op + body.entries.length;
    case 'confirm':
    case 'confirmOk':
      return 0;
    case 'joinView':
      // The end of this log may still be contradicted by the new primary.
      return 0;
    default:
      return null;
  }
}

/** Asks the other replicas how far this one had come. Call it at boot. */
export function sendHello(step: Step): void {
  const { memberId: replicaId, memberCount: replicaCount } = step.state.identity;
  for (let replica = 0; replica < replicaCount; replica++) {
    if (replica !== replicaId) send(step, replica, { type: 'hello' });
  }
}

/** Any replica replies in any state, without waking. */
export function handleHello(step: Step, from: number): void {
  send(step, from, { type: 'helloOk', seen: step.state.loss.seen.get(from) ?? null });
}

/** The reply may be old, so it is compared with what is on this disk now. */
export function handleHelloOk(step: Step, { seen }: Extract<MessageBody, { type: 'helloOk' }>): void {
  const { identity, view, log } = step.state;
  if (seen?.incarnation !== identity.incarnation) return;
  if (!isNewer(seen, { view, op: log.last.op })) return;
  fenceSelf(step, seen);
}

/** The first position of the prepare at which this log has another entry of the same view. O(entries that it has). */
export function forkOf(
  { state, store }: Step,
  { prev, prevT, entries }: Extract<MessageBody, { type: 'prepare' }>,
): Viewstamp | undefined {
  return [{ ...prev, t: prevT }, ...entries].find(
    ({ view, op, t }) =>
      t !== undefined &&
      (timeAt(state, store, op) ?? t) !== t &&
      viewstampAt(state, store, op)?.view === view,
  );
}

/**
 * Called by the primary before it counts a reply. Returns true if the reply shows an entry that the primary wrote and
 * does not have.
 */
export function detectRollback(step: Step, reply: MessageBody): boolean {
  const { state, store } = step;
  const { view, log } = state;
  const end = 'end' in reply && reply.type !== 'snapshotPart' ? reply.end : undefined;
  const commit = reply.type === 'prepareOk' || reply.type === 'learnt' ? reply.commit : 0;
  const op = Math.max(log.last.op, commit, end?.op ?? 0);
  const isForked =
    end === undefined
      ? reply.type === 'refuse' && reply.reason === 'rolled-back'
      : (timeAt(state, store, end.op) ?? end.t) !== end.t;
  const isRolledBack = isForked || op > log.last.op;
  if (isRolledBack) fenceSelf(step, { view, op });
  return isRolledBack;
}

function fenceSelf({ state, outputs }: Step, seen: Viewstamp): void {
  const { identity, view, log } = state;
  const { groupId, shard, memberId: replicaId } = identity;
  const detail = { shard, member: replicaId, view, op: log.last.op, seenView: seen.view, seenOp: seen.op };
  outputs.push({ type: 'event', name: 'member-rolled-back', subject: groupId, detail });
  state.loss.isFenced = true;
}
