// Tracks each backup's replication progress and decides what the primary sends to it. To a backup that replies, it
// streams entries, up to the window. After silence, a refusal or a gap it probes: one prepare at a time, with backoff,
// until the backup accepts one (like etcd's progress states). A backup that needs more than the log holds waits for a
// snapshot.

import { CHUNKS_AT_ONCE } from '../state/body-chunks.ts';
import { groupTime } from '../state/group-time.ts';
import type { Message, MessageBody } from '../state/messages.ts';
import { readLog, timeAt, viewstampAt } from '../state/op-log.ts';
import type { Peer, PrimaryState } from '../state/primary-state.ts';
import { hasLostQuorum } from '../state/replica-predicates.ts';
import type { ReplicaState } from '../state/replica-state.ts';
import { type Step, send } from '../state/step.ts';

const INSTALL_EVERY_MS = 1_000;

/** Sends what the backup may get now. Sends nothing if it has everything or still owes a reply. */
export function pumpPeer(step: Step, primary: PrimaryState, peer: Peer): void {
  const { state, nowMs } = step;
  if (peer.mode === 'behind') {
    sendInstall(step, primary, peer);
    return;
  }
  if (peer.chunksWanted.size > 0) return;
  if (peer.mode === 'probe') {
    const due = peer.outstanding.length === 0 && nowMs >= peer.retryAt;
    if (due && !isCaughtUp(state, primary, peer)) sendPrepare(step, primary, peer);
    return;
  }
  while (peer.next <= state.log.last.op && peer.outstanding.length < state.limits.windowMax) {
    if (!sendPrepare(step, primary, peer)) return;
  }
  if (peer.outstanding.length === 0 && !isCaughtUp(state, primary, peer)) sendPrepare(step, primary, peer);
}

export function pumpAll(step: Step, primary: PrimaryState): void {
  for (const peer of primary.peers) pumpPeer(step, primary, peer);
}

/** The backup holds the whole log, and has applied all that was announced as committed. */
export function isCaughtUp(state: ReplicaState, primary: PrimaryState, peer: Peer): boolean {
  return peer.verified >= state.log.last.op && (peer.commit >= primary.announced || peer.isRead);
}

/**
 * Sends the next entries. If the log no longer reaches back to where this backup is, has it install a snapshot instead
 * and returns false.
 */
function sendPrepare(step: Step, primary: PrimaryState, peer: Peer): boolean {
  const { state, store, nowMs } = step;
  const prev = viewstampAt(state, store, peer.next - 1);
  if (prev === undefined) {
    peer.mode = 'behind';
    peer.outstanding = [];
    sendInstall(step, primary, peer);
    return false;
  }
  const entries =
    peer.next > state.log.last.op ? [] : readLog(state, store, peer.next, state.limits.entryBytesMax);
  const endOp = prev.op + entries.length;
  const hasQuorum = !hasLostQuorum(state, primary, nowMs);
  const { commit } = state.head;
  const times = { prevT: timeAt(state, store, prev.op), t: groupTime(state, nowMs) };
  send(step, peer.replica, { type: 'prepare', prev, entries, commit, isHeard: hasQuorum, ...times });
  peer.outstanding.push({ startOp: peer.next, endOp, sentAt: nowMs });
  peer.next = endOp + 1;
  return true;
}

/**
 * Periodically notifies a backup that it needs a snapshot, and from which replica: another backup, if one is up to
 * date.
 */
function sendInstall(step: Step, primary: PrimaryState, peer: Peer): void {
  const { state, nowMs } = step;
  if (nowMs - peer.installSentAt < INSTALL_EVERY_MS) return;
  peer.installSentAt = nowMs;
  const others = primary.peers.filter(
    (other) => other !== peer && other.replica !== peer.installAvoids && isUpToDate(state, other),
  );
  const source = others[0]?.replica ?? state.identity.memberId;
  send(step, peer.replica, { type: 'installFrom', source, firstOp: state.log.before.op + 1 });
}

function isUpToDate(state: ReplicaState, { mode, failures, verified, isVoter }: Peer): boolean {
  return (
    isVoter && mode === 'stream' && failures === 0 && state.log.last.op - verified <= state.limits.windowMax
  );
}

/**
 * The backup is installing a snapshot. While it keeps reporting that, the log is retained from the snapshot's position.
 */
export function onInstalling(
  peer: Peer,
  { at, silent = null }: Extract<MessageBody, { type: 'installing' }>,
  nowMs: number,
): void {
  peer.mode = 'behind';
  peer.outstanding = [];
  peer.failures = 0;
  peer.installReportedAt = nowMs;
  peer.installAt = at?.op ?? null;
  peer.installAvoids = silent;
}

/** A new incarnation means a new storage: what the older one held no longer counts. */
export function setPeerIncarnation(state: ReplicaState, peer: Peer, incarnation: number): void {
  const isNew = peer.incarnation > 0;
  peer.incarnation = incarnation;
  if (!isNew) return;
  Object.assign(peer, { verified: 0, isVoter: false, commit: 0, next: state.log.last.op + 1, mode: 'probe' });
  Object.assign(peer, { outstanding: [], failures: 0, retryAt: 0, installSentAt: 0, installAt: null });
  Object.assign(peer, { mark: null, clock: null, echo: null, isRead: false, isQuiesced: false });
  peer.chunksWanted.clear();
}

/** The backup durably holds this view's log up to `op`, and has applied up to `commit`. */
export function onPrepareOk(peer: Peer, op: number, commit: number): void {
  peer.verified = Math.max(peer.verified, op);
  peer.commit = Math.max(peer.commit, commit);
  peer.next = Math.max(peer.next, peer.verified + 1);
  peer.outstanding = peer.outstanding.filter((sent) => sent.endOp > op);
  peer.failures = 0;
  peer.retryAt = 0;
  // Also if it is far behind: with one prepare per round trip, it would never catch up with a full window of writes.
  if (peer.outstanding.length === 0) peer.mode = 'stream';
}

/**
 * The prepare did not fit the backup's log, or names chunks that it lacks. Go back to where the backup reports that the
 * logs meet (never before what it has verified, which is durable), and send the chunks first.
 */
export function onPrepareNack(step: Step, peer: Peer, lastOp: number, missing: readonly string[]): void {
  const { state, nowMs } = step;
  const oldestSent = peer.outstanding[0];
  if (peer.mode === 'behind') {
    // The backup has its snapshot, or did not need one. From there on the log is enough.
    Object.assign(peer, { mode: 'probe', next: Math.min(lastOp, state.log.last.op) + 1, installAt: null });
    peer.outstanding = [];
    return;
  }
  if (oldestSent === undefined) return;
  if (lastOp < peer.verified && missing.length === 0) {
    // This is an old message, or the backup's disk was rolled back. The backup can determine which.
    const seen = { incarnation: peer.incarnation, view: state.view, op: peer.verified };
    send(step, peer.replica, { type: 'helloOk', seen });
  }
  const next = Math.max(peer.verified, Math.min(lastOp, state.log.last.op)) + 1;
  peer.outstanding = [];
  peer.mode = 'probe';
  peer.next = next;
  const wanted = missing.slice(0, CHUNKS_AT_ONCE);
  if (wanted.length === 0 && next >= oldestSent.startOp) {
    // The backup requests what it just got. Pause, so that the two do not repeat this without end.
    failPeer(state, peer, nowMs);
    return;
  }
  for (const hash of wanted) sendChunk(step, peer, hash);
}

function sendChunk(step: Step, peer: Peer, hash: string): void {
  const bytes = step.store.chunk(hash);
  if (bytes === undefined) return;
  peer.chunksWanted.add(hash);
  peer.chunksSentAt = step.nowMs;
  send(step, peer.replica, { type: 'chunk', hash, bytes });
}

/** A message could not be delivered, or its reply was lost. A late failure of an older attempt changes nothing. */
export function onSendFailed(step: Step, primary: PrimaryState, message: Message): void {
  const peer = primary.peers.find(({ replica }) => replica === message.to);
  if (peer === undefined || message.view !== step.state.view) return;
  const { body } = message;
  if (body.type === 'chunk') {
    if (peer.chunksWanted.has(body.hash)) failPeer(step.state, peer, step.nowMs);
  } else if (body.type === 'prepare') {
    const endOp = body.prev.op + body.entries.length;
    if (peer.outstanding.some((sent) => sent.endOp === endOp)) failPeer(step.state, peer, step.nowMs);
  }
}

/** Goes back to what the backup has verified, and pauses twice as long with each failure. */
export function failPeer(state: ReplicaState, peer: Peer, nowMs: number): void {
  const { backoffMinMs, backoffMaxMs } = state.limits;
  const first = peer.outstanding[0];
  if (first !== undefined) peer.next = Math.max(peer.verified + 1, first.startOp);
  peer.outstanding = [];
  peer.chunksWanted.clear();
  if (peer.mode === 'stream') peer.mode = 'probe';
  peer.failures += 1;
  peer.retryAt = nowMs + Math.min(backoffMinMs * 2 ** Math.min(peer.failures - 1, 16), backoffMaxMs);
}

/** The backup is reachable: try it again soon, however long the pause has become. */
export function markPeerReachable(state: ReplicaState, peer: Peer, nowMs: number): void {
  peer.retryAt = Math.min(peer.retryAt, nowMs + state.limits.heartbeatMs);
}

/** Gives up on a reply that is overdue. */
export function failOverdue(state: ReplicaState, peer: Peer, nowMs: number): void {
  const due = replyDueAt(state, peer);
  if (due !== null && due <= nowMs) failPeer(state, peer, nowMs);
}

/** When the primary must next act for this backup; null if not before another event. */
export function nextActionAt(state: ReplicaState, primary: PrimaryState, peer: Peer): number | null {
  const due = replyDueAt(state, peer);
  if (due !== null) return due;
  if (peer.mode === 'behind') return Math.max(peer.installSentAt + INSTALL_EVERY_MS, peer.retryAt);
  return isCaughtUp(state, primary, peer) ? null : peer.retryAt;
}

function replyDueAt(state: ReplicaState, peer: Peer): number | null {
  const { replyTimeoutMs } = state.limits;
  const first = peer.outstanding[0];
  if (first !== undefined) return first.sentAt + replyTimeoutMs;
  return peer.chunksWanted.size > 0 ? peer.chunksSentAt + replyTimeoutMs : null;
}
