// Confirm rounds: heartbeats, and the leadership check for linearizable reads. The primary queries a majority on
// whether it is still the primary. If they confirm, that was true when the round began, since a later view would have
// needed one of these replicas first. Reads wait for such a round; without reads it is the heartbeat. A round's id is
// never reused, in this instance (number) or another (nonce), and the request and its replies are sent only after a
// durable write (R0). Source: Ongaro & Ousterhout 2014 §8 (ReadIndex in Ongaro's thesis, §6.4).

import { newestMark } from '../apply/state-hash.ts';
import { echoClocks, isWithinBound, markFreshAsOf, ownClock, receiveEcho } from '../reads/freshness.ts';
import { serveConfirmedReads } from '../reads/reads.ts';
import { armBatch } from '../state/command-queue.ts';
import type { Clock, MessageBody } from '../state/messages.ts';
import { logEndOf } from '../state/op-log.ts';
import type { ConfirmRound, Peer, PrimaryState } from '../state/primary-state.ts';
import { quorumOf } from '../state/quorum.ts';
import { hasLostQuorum, isNormal, isRoundDue } from '../state/replica-predicates.ts';
import type { ReplicaState } from '../state/replica-state.ts';
import { type Step, sendVote, setTimer } from '../state/step.ts';

type Confirm = Extract<MessageBody, { type: 'confirm' }>;

type ConfirmOk = Extract<MessageBody, { type: 'confirmOk' }>;

/** Several rounds stay open, since a reply may take longer than the pause between heartbeats. */
const OPEN_MAX = 8;

export function roundId(state: ReplicaState, n: number): string {
  return `${state.nonce}.${n}`;
}

/** Starts a round if the group must be woken, or if a read waits for a round and none is under way. */
export function startWantedRound(step: Step, primary: PrimaryState): void {
  const isDue = !primary.batchArmed && isRoundDue(step.state, primary);
  if (!step.wantsRound && isDue && isConfirmedLocally(step, primary))
    serveConfirmedReads(step, primary, Infinity);
  else if (step.wantsRound || isDue) startRound(step, primary);
}

/**
 * Where all replicas share one thread, their views show at once what a round would. A round is still better if the read
 * should see the pending writes, or if the replicas have not replied lately.
 */
function isConfirmedLocally({ state, nowMs }: Step, primary: PrimaryState): boolean {
  const { groupId, memberCount } = state.identity;
  const inView = state.limits.localViewsOf(groupId).filter((view) => view === state.view);
  if (primary.peers.length === 0 || inView.length < quorumOf(memberCount)) return false;
  return primary.pendingCount === 0 && isWithinBound(state, nowMs) && !hasLostQuorum(state, primary, nowMs);
}

/** Starts a heartbeat, unless reads have caused a round lately. */
export function sendHeartbeatIfDue(step: Step, primary: PrimaryState): void {
  const { heartbeatMs } = step.state.limits;
  if (step.nowMs - primary.lastRoundAt >= heartbeatMs) startRound(step, primary);
}

function startRound(step: Step, primary: PrimaryState): void {
  const { state, nowMs } = step;
  primary.lastRound += 1;
  primary.lastRoundAt = nowMs;
  const round: ConfirmRound = {
    n: primary.lastRound,
    startedAt: nowMs,
    isNormal: isNormal(state),
    confirmedBy: new Set(),
    clocks: knownClocks(primary),
  };
  primary.rounds.push(round);
  if (primary.rounds.length > OPEN_MAX) primary.rounds.shift();
  const id = roundId(state, round.n);
  const hasQuorum = !hasLostQuorum(state, primary, nowMs);
  // The primary's own vote also counts only after a durable write of this step.
  step.votes = true;
  for (const { replica, echo } of primary.peers) {
    sendVote(step, replica, { type: 'confirm', id, isHeard: hasQuorum, echo });
  }
  settleRound(step, primary, round);
}

function knownClocks({ peers }: PrimaryState): ReadonlyMap<number, Clock> {
  return new Map(peers.flatMap(({ replica, clock }) => (clock === null ? [] : [[replica, clock] as const])));
}

export function handleConfirm(step: Step, from: number, { id, echo }: Confirm): void {
  const { state, nowMs } = step;
  receiveEcho(state, echo);
  const clock = ownClock(state, nowMs);
  sendVote(step, from, { type: 'confirmOk', id, clock, mark: newestMark(state), end: logEndOf(state) });
}

export function handleConfirmOk(
  step: Step,
  primary: PrimaryState,
  peer: Peer,
  { id, clock, mark = null }: ConfirmOk,
): void {
  if (peer.clock !== null && peer.clock.nonce !== clock.nonce) peer.commit = 0;
  peer.clock = clock;
  peer.mark = mark;
  const from = peer.replica;
  const round = primary.rounds.find(({ n }) => roundId(step.state, n) === id);
  if (round === undefined) return;
  round.confirmedBy.add(from);
  settleRound(step, primary, round);
  armBatch(step, primary);
}

function settleRound(step: Step, primary: PrimaryState, round: ConfirmRound): void {
  const { state } = step;
  if (round.confirmedBy.size + 1 < quorumOf(state.identity.memberCount)) return;
  primary.rounds = primary.rounds.filter(({ n }) => n > round.n);
  primary.quorumSeenAt = Math.max(primary.quorumSeenAt, round.startedAt);
  if (!round.isNormal) return;
  markFreshAsOf(state, round.startedAt);
  echoClocks(state, primary, round, step.nowMs);
  serveConfirmedReads(step, primary, round.n);
}

/** While the group is active, there is a round at least every `heartbeatMs`. */
export function armHeartbeat(step: Step, primary: PrimaryState): void {
  const { state } = step;
  if (state.isQuiesced || primary.heartbeatArmed || primary.peers.length === 0) return;
  primary.heartbeatArmed = true;
  setTimer(step, 'heartbeat', state.limits.heartbeatMs);
}
