// Serves reads at four consistency levels. A linearizable read waits at the primary for a confirm round (a leadership
// check with a majority) that begins after the read arrived. Any replica serves a bounded read if its state is fresh
// enough (freshness.ts), and a session read if that state also holds what the session has seen. A replica that cannot
// serve it redirects the caller to the primary, which then confirms with a majority. The number of waiting reads and
// their time are limited. All levels but `any` also wait, at the primary, while a prepared transaction (an intent)
// locks their key.

import { boundMaxMsOf, boundMsOf } from '../apply/apply-bound.ts';
import { markChunksInUse } from '../state/body-chunks.ts';
import type { ClientReply, ClientRequest, LeaseMode, LiveRow, ReadSpan } from '../state/client-requests.ts';
import { expediteQueuedFill } from '../state/command-queue.ts';
import { changesAfter } from '../state/copies.ts';
import { readTime } from '../state/group-time.ts';
import { appliedPosition } from '../state/log-position.ts';
import { readRows } from '../state/overlay.ts';
import type { PrimaryState, WaitingRead } from '../state/primary-state.ts';
import { primaryOf } from '../state/quorum.ts';
import { isMajorityLost, isNormal, isPrimarySuspected, nextRound } from '../state/replica-predicates.ts';
import { visibilityOf } from '../state/row-visibility.ts';
import { reply, type Step } from '../state/step.ts';
import { describeUse } from '../state/url-uses.ts';
import { LOCKED } from '../transactions/held.ts';
import { readMeetsIntent } from '../transactions/intents.ts';
import { ageMsOf, isWithinBound, latestTime } from './freshness.ts';
import { grantLease } from './leases.ts';
import { cededRefusal, movedRefusal } from './moved.ts';
import { awaitSession, takeReadySessions } from './session-wait.ts';
import { mayLackEntry } from './survivor.ts';

type Read = Extract<ClientRequest, { type: 'read' }>;

const NO_SPAN: ReadSpan = { type: 'keys', keys: [] };

/** `mayWait`: a backup may hold the read until it has applied what the session has seen. */
export function handleRead(step: Step, id: number, request: Read, mayWait = true): void {
  const { state } = step;
  const { key, lease, asker: requester = null, terms, seenT } = request;
  const { primary } = state;
  if (state.isInstalling) {
    reply(step, id, { type: 'not-ready', reason: 'installing' });
    return;
  }
  const span = request.level === 'any' ? NO_SPAN : request.span;
  const mustWait =
    (primary !== null && isNormal(state) && expediteQueuedFill(state, primary, key)) ||
    readMeetsIntent(step, key, span);
  const rows = !mustWait && mayServeAtOnce(step, request) ? liveRows(step, key) : null;
  const mayLease = primary !== null && isNormal(state);
  const isUnsure = rows?.length === 0 && mayLackEntry(step, key);
  if (rows !== null && !isUnsure && (mayLease || !wantsLease(lease, rows))) {
    replyWithRows(step, { id, key, lease, requester, terms, seenT }, rows);
  } else if (isUnsure && primary === null) {
    reply(step, id, { type: 'not-ready', reason: 'behind' });
  } else if (primary === null || isMajorityLost(state)) {
    if (!mayWait || primary !== null || !awaitSession(step, id, request)) reply(step, id, notPrimary(step));
  } else {
    awaitRound(step, primary, { id, key, lease, requester, terms, seenT, span });
  }
}

export function awaitRound(
  step: Step,
  primary: PrimaryState,
  read: Omit<WaitingRead, 'since' | 'round' | 'arrivedOp'>,
): void {
  const { state, nowMs } = step;
  if (primary.waitingReads.length >= state.limits.queueMax) {
    reply(step, read.id, { type: 'not-ready', reason: 'recovering' });
    return;
  }
  const round = nextRound(primary);
  primary.waitingReads.push({ ...read, since: nowMs, round, arrivedOp: state.log.last.op });
}

/** Called at the end of every step. */
export function serveSessionReads(step: Step): void {
  for (const { id, request } of takeReadySessions(step)) handleRead(step, id, request, false);
}

/** Whether the applied state satisfies the read's consistency level. */
function mayServeAtOnce(step: Step, { level = 'linearizable', bookmark = null }: Read): boolean {
  const { state, nowMs } = step;
  switch (level) {
    case 'linearizable':
      return false;
    case 'session':
      return bookmark !== null && state.head.applied >= bookmark.op && isWithinBound(state, nowMs);
    case 'bounded':
      return isWithinBound(state, nowMs);
    case 'any':
      return true;
  }
}

/**
 * After these reads arrived, a majority confirmed that this replica is the primary. So its applied state is current for
 * them.
 */
export function serveConfirmedReads(step: Step, primary: PrimaryState, round: number): void {
  const { waitingReads } = primary;
  const later = waitingReads.findIndex((read) => read.round > round);
  const confirmed = waitingReads.splice(0, later < 0 ? waitingReads.length : later);
  for (const read of confirmed) {
    if (read.isPurge) reply(step, read.id, needlessPurge(step, primary, read.key));
    else if (!readMeetsIntent(step, read.key, read.span, read.arrivedOp))
      replyWithRows(step, read, liveRows(step, read.key));
    else if (primary.heldReads.length < step.state.limits.queueMax) primary.heldReads.push(read);
    else reply(step, read.id, LOCKED);
  }
}

function needlessPurge(step: Step, primary: PrimaryState, key: string): ClientReply {
  const limitMs = boundMaxMsOf(step.state);
  return (
    movedRefusal(step) ??
    cededRefusal(step, key) ?? {
      type: 'result',
      result: { type: 'purged' },
      bookmark: appliedPosition(step.state),
      limitMs,
      isRepeat: true,
      use: describeUse(step, primary, key, limitMs),
    }
  );
}

/**
 * Serves the confirmed reads whose intents have ended. A later state of this replica is as good as that of the round.
 */
export function serveHeldReads(step: Step, { heldReads }: PrimaryState): void {
  if (heldReads.length === 0) return;
  for (const read of heldReads.splice(0)) {
    if (readMeetsIntent(step, read.key, read.span, read.arrivedOp)) heldReads.push(read);
    else replyWithRows(step, read, liveRows(step, read.key));
  }
}

/**
 * Refuses reads that have waited too long; their callers have given up. The oldest come first, so O(those refused).
 */
export function dropOldReads(step: Step, primary: PrimaryState): void {
  const { waitingReads } = primary;
  const { readWaitMs } = step.state.limits;
  const young = waitingReads.findIndex((read) => read.since + readWaitMs > step.nowMs);
  for (const { id } of waitingReads.splice(0, young < 0 ? waitingReads.length : young)) {
    reply(step, id, { type: 'not-ready', reason: 'recovering' });
  }
}

function liveRows(step: Step, key: string): LiveRow[] {
  const { state, store } = step;
  const t = readTime(state, step.nowMs);
  return readRows(state.overlay, store, key).flatMap((row): LiveRow[] => {
    const visibility = visibilityOf(state.overlay, store, row, t);
    return visibility.type === 'live' ? [{ ...row, staleFrom: visibility.staleFrom }] : [];
  });
}

function wantsLease(leaseMode: LeaseMode, rows: readonly LiveRow[]): boolean {
  return leaseMode === 'always' || (leaseMode === 'when-absent' && rows.length === 0);
}

function replyWithRows(
  step: Step,
  {
    id,
    key,
    lease: leaseMode,
    requester,
    terms: leaseTerms,
    seenT,
  }: Pick<WaitingRead, 'id' | 'key' | 'lease' | 'requester' | 'terms' | 'seenT'>,
  rows: readonly LiveRow[],
): void {
  const { state, nowMs } = step;
  const { primary } = state;
  const moved = movedRefusal(step) ?? cededRefusal(step, key);
  if (moved !== null) {
    reply(step, id, moved);
    return;
  }
  if (primary !== null && rows.length > 0) primary.batching.unread = 0;
  for (const { value } of rows) if (value.body.type === 'chunks') markChunksInUse(step, value.body.hashes);
  const wanted = primary !== null && wantsLease(leaseMode, rows);
  const lease = wanted ? grantLease(step, primary, key, requester, leaseTerms) : null;
  const bookmark = appliedPosition(state);
  const ageMs = ageMsOf(state, nowMs);
  const t = readTime(state, nowMs);
  const { appliedT, changedT } = state.head;
  const changes = seenT === undefined ? undefined : changesAfter(state, seenT);
  const boundMs = boundMsOf(state);
  const latestT = latestTime(state, nowMs);
  reply(step, id, {
    type: 'rows',
    rows,
    lease,
    bookmark,
    t,
    ageMs,
    latestT,
    appliedT,
    changedT,
    boundMs,
    ...(changes && { changes }),
  });
}

/**
 * Redirects the caller to the primary. If that is suspected or its view has not started, the caller is instead made to
 * retry at this replica, which will soon know more.
 */
export function notPrimary({ state, nowMs }: Step): ClientReply {
  const { identity, view, joining } = state;
  if (isMajorityLost(state)) return { type: 'not-ready', reason: 'majority-lost' };
  if (joining !== null || isPrimarySuspected(state, nowMs))
    return { type: 'not-ready', reason: 'recovering' };
  return { type: 'not-primary', view, primary: primaryOf(view, identity.memberCount) };
}
