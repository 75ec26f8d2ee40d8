// Dispatches the requests that clients (edges and other Durable Objects) send to a replica. Any replica may serve
// reads, if their consistency level allows. Only the primary accepts commands, which it deduplicates, checks and
// queues; other replicas redirect the caller to it.

import { boundMaxMsOf } from './apply/apply-bound.ts';
import { isForClients, isRejectedAsMoved } from './apply/apply-handover.ts';
import { leavesStamp } from './apply/apply-purge.ts';
import { handleHandoverRequest } from './handover/requests.ts';
import { lacksRoom } from './primary/key-space.ts';
import { knownWrite } from './primary/known-writes.ts';
import { evictForDisk } from './primary/maintenance.ts';
import { recordActivity, wake } from './primary/quiescence.ts';
import { receiveBound } from './primary/staleness-bound.ts';
import { isPaused, pauseWrites } from './primary/write-throttle.ts';
import {
  admitFill,
  confirmLease,
  grantLease,
  issueToken,
  recordFailedFetch,
  recordResponse,
  releaseLease,
  renewLease,
} from './reads/leases.ts';
import { cededRefusal } from './reads/moved.ts';
import { handlePage } from './reads/pages.ts';
import { awaitRound, handleRead, notPrimary } from './reads/reads.ts';
import { survivingState } from './reads/survivor.ts';
import { handleWalk } from './reads/walk.ts';
import { chunksOf, holdsChunk, storeChunk } from './state/body-chunks.ts';
import type { BoundUpdate, ClientRequest, Lease, NotReady } from './state/client-requests.ts';
import { enqueue } from './state/command-queue.ts';
import { type Command, type CommandOf, storesTaggedEntry } from './state/commands.ts';
import { commandDigest } from './state/digest.ts';
import { addsKeyData, checkDisk, spareDiskBytes } from './state/disk-limit.ts';
import { readTime } from './state/group-time.ts';
import { isAdmitted } from './state/incarnations.ts';
import { appliedPosition } from './state/log-position.ts';
import type { PrimaryState } from './state/primary-state.ts';
import { primaryOf } from './state/quorum.ts';
import { hasLostQuorum, isMajorityLost, isNormal } from './state/replica-predicates.ts';
import type { ReplicaState } from './state/replica-state.ts';
import { itemBytes } from './state/sizes.ts';
import { reply, type Step, send } from './state/step.ts';
import { invalidatedKeyOf, isPurgeNeedless } from './state/url-uses.ts';
import { withKeys } from './transactions/intents.ts';
import { suspect } from './view-change/failure-detector.ts';

export interface Client {
  readonly id: number;
  readonly request: ClientRequest;
}

/** State shared by the requests that arrive together. */
interface Call {
  /**
   * Once set, later commands are refused too: a small one would overtake a large one of its key, which is sent again.
   */
  isQueueFull: boolean;
  /** The same for a command that is sent again after keys have been evicted for it. */
  awaitsEviction: boolean;
}

/** Commands are queued, and those that arrive together share an entry if they fit. O(commands) and their reads. */
export function handleClients(step: Step, clients: readonly Client[]): void {
  const { primary } = step.state;
  const reason = notReadyReason(step.state);
  const call: Call = { isQueueFull: false, awaitsEviction: false };
  wake(step);
  if (primary !== null) checkDisk(step, primary, clients);
  for (const { id, request } of clients) {
    if (request.type === 'suspect') handleSuspect(step, id, request.view);
    else if (request.type === 'bound') handleBound(step, id, request);
    else if (reason !== null) reply(step, id, { type: 'not-ready', reason });
    else if (request.type === 'read')
      handleRead(request.level === 'any' ? survivingState(step) : step, id, request);
    else if (request.type === 'page') handlePage(survivingState(step), id, request);
    else if (request.type === 'walk') handleWalk(survivingState(step), id, request);
    else if (primary === null) reply(step, id, notPrimary(step));
    else if (request.type === 'command') handleCommand(step, primary, id, request, call);
    else handleClient(step, primary, id, request);
  }
  if (primary !== null) recordActivity(step, primary);
}

/** Why this replica can serve no request at all; null if it can. */
function notReadyReason(state: ReplicaState): NotReady | null {
  if (isAdmitted(state)) return null;
  return isMajorityLost(state) ? 'majority-lost' : 'lost';
}

function handleSuspect(step: Step, id: number, suspectedView: number): void {
  const { state } = step;
  const { identity, view } = state;
  if (suspectedView === view) suspect(step);
  reply(step, id, { type: 'suspected', view, primary: primaryOf(view, identity.memberCount) });
}

function handleBound(step: Step, id: number, update: BoundUpdate): void {
  receiveBound(step, update, true);
  reply(step, id, { type: 'heard' });
}

function handleClient(
  step: Step,
  primary: PrimaryState,
  id: number,
  request: Exclude<ClientRequest, { type: 'suspect' | 'bound' | 'read' | 'page' | 'walk' | 'command' }>,
): void {
  const { state, nowMs } = step;
  switch (request.type) {
    case 'lease':
    case 'token': {
      if (!isNormal(state)) {
        reply(step, id, { type: 'not-ready', reason: 'recovering' });
        break;
      }
      const ceded = cededRefusal(step, request.key);
      if (ceded !== null) {
        reply(step, id, ceded);
        break;
      }
      const lease: Lease =
        request.type === 'token'
          ? (confirmLease(step, primary, request.key, request.terms ?? {}) ?? {
              type: 'granted',
              token: issueToken(step, primary, request.key),
            })
          : grantLease(step, primary, request.key, request.asker, request.terms);
      const bookmark = appliedPosition(state);
      const disk = state.limits.isDiskShort && { spareDiskBytes: spareDiskBytes(step) };
      reply(step, id, { type: 'lease', lease, bookmark, t: readTime(state, nowMs), ...disk });
      break;
    }
    case 'renew': {
      const renewed = renewLease(state, primary, request.key, request.token, nowMs, request.isResponding);
      reply(step, id, { type: 'renewed', renewed });
      break;
    }
    case 'release': {
      const { key, token, failedPool } = request;
      if (request.hasResponded) recordResponse(primary, key, token, nowMs);
      const released = releaseLease(primary, key, token);
      if (released && failedPool !== undefined) recordFailedFetch(state, primary, key, failedPool, nowMs);
      reply(step, id, { type: 'released', released });
      break;
    }
    case 'stage':
      handleStage(step, primary, id, request);
      break;
    case 'pause':
      pauseWrites(step, primary, request.ms);
      reply(step, id, { type: 'heard' });
      break;
    case 'freeze':
    case 'conclude':
      // These requests are for a frozen replica (handover/frozen), which this one is not.
      reply(step, id, { type: 'not-ready', reason: 'recovering' });
      break;
    case 'feed':
    case 'chunk':
    case 'intakes':
      reply(step, id, handleHandoverRequest(step, primary, request));
      break;
    default:
      request satisfies never;
  }
}

/**
 * Queues the command, unless its result is known. If the same command with the same request id is on its way, both
 * wait for one result. Another command under that id is logged too, and applying it reports the mismatch.
 */
function handleCommand(
  step: Step,
  primary: PrimaryState,
  id: number,
  { reqId: givenId, place: position, command: given }: Extract<ClientRequest, { type: 'command' }>,
  call: Call,
): void {
  const { state } = step;
  const { limits } = state;
  if ((position !== undefined || given.type === 'finish') && !isNormal(state)) {
    // Not everything is applied yet, but a write may have to be distinguished from earlier ones, and a finish needs its
    // intent.
    reply(step, id, { type: 'not-ready', reason: 'recovering' });
    return;
  }
  const command = given.type === 'finish' ? withKeys(step, given) : given;
  const digest = commandDigest(command);
  const { reqId, done, pending } = knownWrite(step, primary, givenId, digest, position);
  const item = { reqId, digest, command };
  const bytes = itemBytes(item);
  // A handover page is limited where it is built, and must be able to hold the largest entry.
  if (bytes > limits.itemBytesMax && command.type !== 'take') {
    // No retry will fit either, so requests that wait for this fill would wait until its lease expires.
    if (command.type === 'fill') releaseLease(primary, command.key, command.token);
    reply(step, id, { type: 'too-large', bytes, bytesMax: limits.itemBytesMax });
    return;
  }
  if (leavesStamp(command) && stampsKept(step) >= limits.invalidationsMax) {
    refuseAsFull(step, primary, id);
    return;
  }
  if (done !== undefined) {
    reply(step, id, {
      type: 'result',
      result: done.digest === digest ? done.result : { type: 'request-mismatch' },
      bookmark: appliedPosition(state),
      limitMs: boundMaxMsOf(state),
      isRepeat: true,
    });
    return;
  }
  if (isMajorityLost(state)) {
    reply(step, id, { type: 'not-ready', reason: 'majority-lost' });
    return;
  }
  if (pending?.item.digest === digest) {
    pending.clients.push(id);
    return;
  }
  const key = invalidatedKeyOf(item);
  if (key !== null && isPurgeNeedless(step, primary, key)) {
    awaitRound(step, primary, {
      id,
      key,
      isPurge: true,
      lease: 'none',
      requester: null,
      seenT: undefined,
      span: undefined,
    });
    return;
  }
  // Spares the log what would be refused when it is applied.
  const beginsWrite = isForClients(command) || command.type === 'prepare';
  const isRefused = isRejectedAsMoved(step, command) || (beginsWrite && isPaused(step, primary));
  if (isRefused && isNormal(state) && !hasLostQuorum(state, primary, step.nowMs)) {
    reply(step, id, { type: 'not-ready', reason: 'moved' });
    return;
  }
  if (storesTaggedEntry(command) && step.store.usedBytes() >= limits.storageBytesMax) {
    reply(step, id, { type: 'not-ready', reason: 'storage-full' });
    return;
  }
  const shortage = shortageOf(step, primary, command, call);
  if (shortage !== null) {
    // A primary that still recovers may not know yet that it has executed this request.
    const isFinal = isNormal(state) && !call.awaitsEviction;
    reply(step, id, { type: 'not-ready', reason: isFinal ? shortage : 'recovering' });
    return;
  }
  if (!chunksOf(command).every((hash) => holdsChunk(step, hash))) {
    reply(step, id, { type: 'not-ready', reason: 'chunks-missing' });
    return;
  }
  call.isQueueFull ||=
    primary.pendingCount >= limits.queueMax || primary.queueBytes + bytes > limits.queueBytesMax;
  if (call.isQueueFull) {
    refuseAsFull(step, primary, id);
    return;
  }
  if (command.type === 'fill' && !admitFill(step, primary, command)) item.command = asRefused(command);
  if (command.type === 'fill' && primary.lackingDiskBytes > 0)
    item.command = { ...asRefused(command), value: NO_VALUE };
  enqueue(primary, { item, bytes, clients: [id] });
}

/** Where the command lacks space; null if it fits. Starts the evictions that would make room on the disk. */
function shortageOf(step: Step, primary: PrimaryState, command: Command, call: Call): NotReady | null {
  if (call.awaitsEviction || (primary.lackingDiskBytes > 0 && addsKeyData(step, command))) {
    call.awaitsEviction ||= evictForDisk(step, primary);
    return 'disk-full';
  }
  return lacksRoom(step, primary, command) ? 'shard-full' : null;
}

const NO_VALUE = { meta: '', body: { type: 'inline', bytes: new Uint8Array(0) } } as const;

/** Replicas of every release refuse a token of another group. The fill still ends its lease. */
function asRefused(fill: CommandOf<'fill'>): CommandOf<'fill'> {
  return { ...fill, token: { ...fill.token, groupId: '' } };
}

/**
 * The queue is full, so the caller should come back later. But if no majority replies to this primary, its queue never
 * empties, and another primary may be at work: then the caller should try the other replicas.
 */
function refuseAsFull(step: Step, primary: PrimaryState, id: number): void {
  const isHopeless = hasLostQuorum(step.state, primary, step.nowMs);
  reply(step, id, isHopeless ? { type: 'not-ready', reason: 'recovering' } : { type: 'overloaded' });
}

/** Stamps of purges that are still kept. Those in memory all count as new ones. */
function stampsKept({ state, store }: Step): number {
  const stored = Object.values(store.invalidationCounts()).reduce((sum, count) => sum + count, 0);
  return stored + state.overlay.invalidations.size;
}

/** The chunk must be durable here first. The backups get it now, and request it again if it does not arrive. */
function handleStage(
  step: Step,
  primary: PrimaryState,
  id: number,
  { hash, bytes }: Extract<ClientRequest, { type: 'stage' }>,
): void {
  const { chunkBytesMax } = step.state.limits;
  if (bytes.byteLength > chunkBytesMax) {
    reply(step, id, { type: 'too-large', bytes: bytes.byteLength, bytesMax: chunkBytesMax });
    return;
  }
  if (primary.lackingDiskBytes > 0) {
    reply(step, id, { type: 'not-ready', reason: evictForDisk(step, primary) ? 'recovering' : 'disk-full' });
    return;
  }
  storeChunk(step, hash, bytes);
  for (const peer of primary.peers) {
    if (peer.mode === 'stream') send(step, peer.replica, { type: 'chunk', hash, bytes });
  }
  reply(step, id, { type: 'staged' });
}
