// A cache lookup inside a shard replica: it reads the stored variants of a URL and lets core/cache decide between hit,
// revalidation and miss. If the origin must be fetched, it takes a lease, which makes other requests wait for that
// fetch (or only a token, which permits storing the response). All of it is synchronous, so that nothing can change
// between the read and the lease.

import type { AdmissionDecision } from '../../../core/cache/admission/admission.ts';
import { isRangeRequest } from '../../../core/cache/bypass.ts';
import type { VerdictTable } from '../../../core/cache/coalescing/verdict-table.ts';
import type { CacheDecision } from '../../../core/cache/decision.ts';
import { isLegacy, upgradeLegacy } from '../../../core/cache/legacy-responses.ts';
import { respondFromStored } from '../../../core/cache/serving/respond-from-stored.ts';
import { decideReuse } from '../../../core/cache/serving/reuse.ts';
import { varyOnSameFields } from '../../../core/cache/serving/select-stored.ts';
import {
  adjustForClockSkew,
  decodeStored,
  encodeStored,
  freshMsWhenSent,
  isStoredPart,
  type StoredResponse,
  staleSince,
} from '../../../core/cache/stored-response.ts';
import { siblingOf } from '../../../core/cache/storing/supersede.ts';
import { rangeBytes } from '../../../core/http/caching/ranges.ts';
import { marksOfCopy } from '../../../core/replication/state/change-marks.ts';
import type { ClientReply, ClientRequest, LiveRow } from '../../../core/replication/state/client-requests.ts';
import type { Body } from '../../../core/replication/state/commands.ts';
import { copyEndsAt } from '../../../core/replication/state/copies.ts';
import { toLocalTime } from '../../../core/replication/state/group-time.ts';
import { bodyBytes } from '../../../core/replication/state/sizes.ts';
import { free } from '../../../core/support/bytes/free.ts';
import type {
  LookupOutcome,
  LookupQuery,
  LookupResult,
  ReplicaRefusal,
  RetentionTerms,
  TooLargeToShare,
} from '../../interfaces/shard-replica.ts';
import { DeferredBody } from '../../storage/row-codec.ts';
import { openBody } from '../bodies/read-body.ts';
import { refusalOf } from '../replication/refusal.ts';
import type { RequestOutcome, RunningReplica } from '../replication/run-effects.ts';
import { type ChosenFlight, chooseFlight } from './choose-flight.ts';
import type { ShardAdmission } from './shard-admission.ts';

interface Candidate {
  readonly row: LiveRow;
  /** The stored response, with its times converted to this replica's clock. */
  readonly stored: StoredResponse;
  /** True if `stored` is unchanged from the row's meta. */
  readonly isAsStored: boolean;
}

/** What a lookup needs from the replica's store and admission policy. */
export interface LookupStore {
  chunk(hash: string): Uint8Array | undefined;
  /** Records that the row served a lookup. Used rows are evicted later when space runs out. */
  recordUse(row: Pick<LiveRow, 'key' | 'variant' | 'bytes'>): void;
  readonly admission: Pick<ShardAdmission, 'admit' | 'recordRead'>;
  readonly verdicts: VerdictTable;
}

/** The most bytes of bodies in a shared reply: for each, and for all together. */
const SHARED_BODY_BYTES_MAX = 64 * 1024;
const SHARED_BODIES_BYTES_MAX = 4 * 1024 * 1024;

export function lookUp(
  replica: RunningReplica,
  store: LookupStore,
  query: LookupQuery,
  nowMs: number,
): Promise<LookupResult | ReplicaRefusal> {
  return new Promise((resolve, reject) => {
    // A lookup on its own has no body limit, so its outcome is never 'too-much'.
    const respond = resolve as (outcome: LookupOutcome) => void;
    replica.requestThen(readOf(query), (outcome) =>
      settle(() => completeLookup(replica, store, query, nowMs, outcome, null, respond), reject),
    );
  });
}

/** Lookups of several requests: each is handled independently, and all are returned together. No body is a stream. */
export function lookUpEach(
  replica: RunningReplica,
  store: LookupStore,
  queries: readonly LookupQuery[],
  nowMs: number,
): Promise<LookupOutcome[]> {
  const budget: BodyBudget = { bytesLeft: SHARED_BODIES_BYTES_MAX };
  return new Promise((resolve, reject) => {
    const outcomes = new Array<LookupOutcome>(queries.length);
    let open = queries.length;
    if (open === 0) resolve([]);
    replica.requestEach(
      queries.map((query, i) => ({
        request: readOf(query),
        callback: (outcome) => {
          const respond = (outcome: LookupOutcome): void => {
            outcomes[i] = outcome;
            open -= 1;
            if (open === 0) resolve(outcomes);
          };
          settle(() => completeLookup(replica, store, query, nowMs, outcome, budget, respond), reject);
        },
      })),
    );
  });
}

/** The space left for bodies in a reply that several lookups share. */
interface BodyBudget {
  bytesLeft: number;
}

function readOf({ key, level = 'bounded', bookmark = null, seenT }: LookupQuery): ClientRequest {
  return { type: 'read', key, lease: 'none', level, bookmark, seenT };
}

function settle(run: () => void, reject: (error: unknown) => void): void {
  try {
    run();
  } catch (error) {
    reject(error);
  }
}

/**
 * Call it synchronously with the read's reply. If `budget` is null, a body may have any length, and is streamed if it
 * is large.
 */
function completeLookup(
  replica: RunningReplica,
  store: LookupStore,
  query: LookupQuery,
  nowMs: number,
  outcome: RequestOutcome,
  budget: BodyBudget | null,
  respond: (outcome: LookupOutcome) => void,
): void {
  if (outcome.type !== 'replied' || outcome.reply.type !== 'rows') {
    respond(refusalOf(outcome));
    return;
  }
  const result = decide(replica, outcome.reply, store, query, nowMs, budget);
  if (result.type !== 'decision') {
    respond(result);
    return;
  }
  const admission = isUriMiss(result.decision) ? store.admission.admit(replica.state, query, nowMs) : 'store';
  const admitted = admission === 'store' ? result : { ...result, ...FIELDS_OF_ADMISSION[admission] };
  const leaseType = query.wantLease ? leaseTypeFor(result.decision, query) : null;
  if (leaseType === null) respond(admitted);
  else withLease(replica, admitted.isFirst ? 'token' : leaseType, query, admitted, respond);
}

const FIELDS_OF_ADMISSION: Readonly<Record<Exclude<AdmissionDecision, 'store'>, Partial<LookupResult>>> = {
  watch: { isWatched: true },
  'first-request': { isFirst: true },
  crawl: { isFirst: true, isCrawl: true },
};

/** Cancels the body of a reply that will not be read, so that its stream does not stay open. */
export function cancelBody(reply: { readonly type: string; readonly body?: unknown }): void {
  if (reply.body instanceof ReadableStream) reply.body.cancel().catch(() => {});
}

/**
 * Frees the bodies on the next tick, by when the runtime has copied them. Call it just before the RPC returns these
 * outcomes. Bodies that are left to the garbage collector cause full collections.
 */
export function freeOnceSent(outcomes: readonly LookupOutcome[]): void {
  const bodies = outcomes.flatMap((one) =>
    one.type === 'decision' && one.isBodyUnshared && one.body instanceof Uint8Array ? [one.body] : [],
  );
  if (bodies.length > 0) setTimeout(() => bodies.forEach(free), 0);
}

/** `chosenFlight` is for `withLease`, and is not sent to the edge. */
type Decided = LookupResult & { readonly chosenFlight?: ChosenFlight };

function decide(
  replica: RunningReplica,
  reply: Extract<ClientReply, { type: 'rows' }>,
  store: LookupStore,
  request: LookupQuery,
  nowMs: number,
  budget: BodyBudget | null,
): Decided | TooLargeToShare {
  const { method, fields, keyParts, isAlias, fallback, policy, wantLease, validatedAfter } = request;
  const { rows, bookmark, ageMs, boundMs } = reply;
  const candidates = rows.flatMap((row) => candidateOf(replica, row, request));
  const keyed = { method, fields, keyParts, isAlias, fallback, validatedAfter };
  const stored = candidates.map((candidate) => candidate.stored);
  const { decision, index } = decideReuse(keyed, stored, nowMs, policy);
  const chosen = index === null ? undefined : candidates[index];
  const isFresh = ({ freshUntilAt }: StoredResponse): boolean => freshUntilAt > nowMs;
  const hasFreshVariant = !(chosen && isFresh(chosen.stored)) && stored.some(isFresh);
  const isLeased = wantLease && replica.state.primary !== null && leaseTypeFor(decision, request) === 'lease';
  const flight = isLeased && {
    chosenFlight: chooseFlight(store.verdicts, request, decision, chosen?.stored, stored, nowMs),
  };
  if (chosen === undefined) {
    const hasSiblings = decision.type !== 'hit' && decision.reason === 'vary-miss';
    const sibling = hasSiblings ? siblingOf(keyed, stored, nowMs) : undefined;
    return {
      type: 'decision',
      decision,
      meta: null,
      ...flight,
      ...(sibling && { siblingMeta: encodeStored(sibling), hasFreshVariant }),
      body: null,
      bodyBytes: 0,
      span: null,
      isOnlyChoice: false,
      lease: null,
      bookmark,
      ageMs,
      boundMs,
      copy: retentionTermsOf(replica, reply, request, null),
    };
  }
  const { value } = chosen.row;
  const { body } = value;
  const meta = chosen.isAsStored ? value.meta : encodeStored(chosen.stored);
  const isDeferred = body instanceof DeferredBody;
  const bytes = isDeferred ? body.length : bodyBytes(body);
  // Revalidation needs the whole response.
  const isFinal = decision.type === 'hit' && !(wantLease && isRefreshed(decision, request));
  const needed = isFinal ? respondFromStored(chosen.stored, { method, fields }, bytes, nowMs).body : null;
  const span = needed?.type === 'range' && rangeBytes(needed.range) < bytes ? needed.range : null;
  const sendsChunkHashes = isFinal && body.type === 'chunks' && bytes > (request.chunksAbove ?? bytes);
  const isNeeded = method !== 'HEAD' && needed?.type !== 'none' && !sendsChunkHashes;
  if (isNeeded && budget !== null && !tryReserve(budget, body, span === null ? bytes : rangeBytes(span))) {
    return { type: 'too-much' };
  }
  // `explain` does not use the response.
  if (wantLease || request.isEarly) {
    store.recordUse(chosen.row);
    store.admission.recordRead(replica.state, request.key);
  }
  return {
    type: 'decision',
    decision,
    meta,
    ...flight,
    ...(hasFreshVariant && { hasFreshVariant }),
    body: isNeeded ? openBody(body, (hash) => store.chunk(hash), span) : null,
    ...(isNeeded && isDeferred && { isBodyUnshared: true }),
    ...(sendsChunkHashes && { chunks: body }),
    bodyBytes: bytes,
    span,
    isOnlyChoice: candidates.every(({ stored }) => varyOnSameFields(stored, chosen.stored)),
    lease: null,
    bookmark,
    ageMs,
    boundMs,
    copy: retentionTermsOf(replica, reply, request, chosen.row),
  };
}

/** Computes for how long the edge may keep the result in its memory. `row` is the one that the reply contains. */
function retentionTermsOf(
  { state }: RunningReplica,
  { appliedT, changedT, boundMs, changes, latestT }: Extract<ClientReply, { type: 'rows' }>,
  { seenT }: LookupQuery,
  row: LiveRow | null,
): RetentionTerms {
  const terms = { appliedT, changedT, boundMs, ...(changes && { changes }) };
  if (row === null || row.staleFrom !== null || latestT === null) return { ...terms, freshMs: null };
  // The lookup has just decoded the response, which is too expensive to do twice.
  const known = decoded.get(row.value);
  const endsT = copyEndsAt(row, known ? { freshMsOf: () => freshMsWhenSent(known) } : state.limits);
  return {
    ...terms,
    freshMs: endsT - latestT,
    ...(seenT !== undefined && { marks: marksOfCopy(row) }),
  };
}

function tryReserve(budget: BodyBudget, { type }: Body, bytes: number): boolean {
  if (type !== 'inline' || bytes > SHARED_BODY_BYTES_MAX || bytes > budget.bytesLeft) return false;
  budget.bytesLeft -= bytes;
  return true;
}

/** Decoded once for each value, for as long as the store remembers the value. */
const decoded = new WeakMap<LiveRow['value'], StoredResponse>();

/**
 * If this code cannot read a row, because older or newer code wrote it, the row counts as absent and will be filled
 * again.
 */
function candidateOf(
  { state }: RunningReplica,
  row: LiveRow,
  { keyParts, policy }: LookupQuery,
): Candidate[] {
  try {
    let stored = decoded.get(row.value);
    if (stored === undefined) {
      stored = decodeStored(row.value.meta);
      decoded.set(row.value, stored);
    }
    const { staleFrom, writtenAt } = row;
    const timed = adjustForClockSkew(stored, toLocalTime(state, writtenAt));
    const usable = policy.legacy && isLegacy(timed) ? upgradeLegacy(timed, keyParts, policy.legacy) : timed;
    if (usable === null) return [];
    const shown = staleFrom === null ? usable : staleSince(usable, toLocalTime(state, staleFrom));
    return [{ row, stored: shown, isAsStored: shown === stored }];
  } catch (error) {
    if (!isStoredPart(row.value.meta)) console.warn(`Cannot use a row of "${row.key}": ${String(error)}`);
    return [];
  }
}

/**
 * What the caller needs to store what it will fetch; null if it will not store it. The response to a request for
 * one range is of little use to others, so no request waits for it, unless it may store the head of a sliced file.
 */
function leaseTypeFor(decision: CacheDecision, request: LookupQuery): 'lease' | 'token' | null {
  const mayStoreHead = request.policy.maxSlicedBytes !== undefined;
  const leaseType = isRangeRequest(request) && !mayStoreHead ? 'token' : 'lease';
  switch (decision.type) {
    case 'hit':
      return isRefreshed(decision, request) ? leaseType : null;
    case 'not-cached':
      return null;
    case 'miss':
    case 'revalidate':
      return decision.forward !== 'bypass' && decision.forward !== 'method' ? leaseType : null;
  }
}

/** Nothing is stored for the URL. */
function isUriMiss(decision: CacheDecision): boolean {
  return decision.type === 'miss' && decision.forward === 'uri-miss';
}

/** A range request leaves it to others to revalidate a stale response. */
function isRefreshed(decision: CacheDecision, request: LookupQuery): boolean {
  return decision.type === 'hit' && decision.refresh && !isRangeRequest(request);
}

function withLease(
  replica: RunningReplica,
  type: 'lease' | 'token',
  { key, asker, confirms }: LookupQuery,
  { chosenFlight, ...decided }: Decided,
  resolve: (lookup: LookupOutcome) => void,
): void {
  const result = chosenFlight
    ? {
        ...decided,
        flight: chosenFlight.terms.flight,
        verdict: chosenFlight.verdict,
        purgedAt: chosenFlight.purgedAt,
      }
    : decided;
  replica.requestThen(
    type === 'lease' ? { type, key, asker, terms: chosenFlight?.terms } : { type, key, terms: { confirms } },
    (outcome) => {
      // A backup replica can serve what it holds, but only the primary grants leases, so the caller must go there.
      if (outcome.type === 'replied' && outcome.reply.type === 'not-primary') {
        cancelBody(result);
        resolve(outcome.reply);
        return;
      }
      if (outcome.type !== 'replied' || outcome.reply.type !== 'lease') {
        resolve({ ...result, isLeaseUnknown: true });
        return;
      }
      const { type, token, ...details } = outcome.reply.lease;
      const lease = type === 'granted' ? { lease: token } : { takenBy: token };
      const { spareDiskBytes } = outcome.reply;
      resolve({ ...result, ...lease, ...details, ...(spareDiskBytes !== undefined && { spareDiskBytes }) });
    },
  );
}
