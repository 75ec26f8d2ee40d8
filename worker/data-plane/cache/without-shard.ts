// Serves requests whose shard is unreachable: they share fetches (core/cache/bypass-fetches.ts), and the responses stay
// in the isolate's memory for the staleness bound. The usual rules decide what may be shared, and with whom.

import type { BypassFetch, Waiter } from '../../../core/cache/bypass-fetches.ts';
import { concat, lengthOf } from '../../../core/cache/segments.ts';
import { JOIN_MS, WINDOW_BYTES } from '../../../core/cache/shared-body.ts';
import { decideStorable } from '../../../core/cache/storable.ts';
import { WAIT_LIMITS } from '../../../core/cache/wait-for-flight.ts';
import { allowsCopies } from '../../../core/replication/client/read-level.ts';
import { BOUND_MS } from '../../../core/replication/state/limits.ts';
import { sleep } from '../../runtime/waiting.ts';
import type { Answered } from '../attempts/make-attempt.ts';
import type { BodyEnd, Keeping } from '../bodies/body-source.ts';
import type { Visit } from '../request/visit.ts';
import type { CacheAnswer, KeyedLookup } from './cache-answer.ts';
import { keepBody } from './fill.ts';
import { hitOfShared } from './join-flight.ts';
import { holdsLease } from './lease.ts';
import { recall } from './memory-copies.ts';

const BYPASS = { type: 'bypass', forward: 'bypass', reason: 'shard-unavailable' } as const;

/** Responses to requests with these often cannot be shared, which must not stop plain requests from sharing. */
const SPECIAL = new Set(['authorization', 'cookie', 'cache-control', 'range']);

export async function withoutShard(visit: Visit, keyed: KeyedLookup): Promise<CacheAnswer> {
  const { edge, route } = visit;
  const waiter = waiterOf(visit, keyed);
  const givesUpAt = edge.now() + WAIT_LIMITS.waitMs;
  let running: BypassFetch | null = null;
  for (let pauseMs = WAIT_LIMITS.pauseMinMs; ; pauseMs = Math.min(2 * pauseMs, WAIT_LIMITS.pauseMaxMs)) {
    const nowMs = edge.now();
    const shared = running?.answerFor(waiter, nowMs);
    const hit = shared ? hitOfShared(visit, shared, keyed) : null;
    if (hit?.type === 'hit') return hit;
    const copy = allowsCopies(route.cache.consistency) ? recall(visit, keyed, nowMs) : null;
    if (copy !== null) return copy;
    if (hit?.type === 'alone' || !holdsLease(visit) || nowMs >= givesUpAt) return BYPASS;
    running = edge.bypassFetches.join(waiter, nowMs);
    if (running === null) return BYPASS;
    if (running.leader === waiter) return { ...BYPASS, leads: running };
    // One request still leads, so that sharing resumes with the first good response after an error.
    if (edge.uncacheable.has(waiter.id)) return BYPASS;
    await sleep(pauseMs);
  }
}

function waiterOf(visit: Visit, { key, keyParts, isAlias }: KeyedLookup): Waiter {
  const { edge, snapshot, route, fields } = visit;
  const special = fields.map(([name]) => name).filter((name) => SPECIAL.has(name));
  const { forgottenAt } = edge.memory(snapshot.config.l1.bytesMax);
  return {
    id: JSON.stringify([key, keyParts, isAlias, special]),
    fields,
    number: edge.bypassFetches.arrive(),
    acceptsAfter: allowsCopies(route.cache.consistency)
      ? Math.max(edge.now() - reuseMsOf(visit), forgottenAt)
      : Infinity,
  };
}

/** Strict purges wait for the bound that the shard knows, and it may not have heard of one above the default. */
function reuseMsOf({ snapshot }: Visit): number {
  return Math.min(snapshot.config.staleness.boundMs, BOUND_MS);
}

export interface SharedBypass {
  readonly keep: Keeping;
  /** The body stays in memory until the promise resolves. */
  finish(end: BodyEnd): Promise<void> | undefined;
}

/** Null if the leader's response can answer no other request. */
export function shareBypass(visit: Visit, running: BypassFetch, origin: Answered): SharedBypass | null {
  const { edge, snapshot, route, method, fields } = visit;
  const { response, requestedAt, receivedAt } = origin;
  const { key, isAlias } = visit.keyedUrl;
  const keyParts = visit.keyPartsBy(fields);
  const verdict = decideStorable(
    { request: { method, fields, isAlias }, response, keyParts, requestedAt, receivedAt },
    route.cache,
  );
  const stored = verdict.type === 'storable' ? verdict.stored : null;
  const bytesMax = route.cache.maxObjectBytes;
  const releaseWaiters = () => edge.uncacheable.remember(running.leader.id);
  const isFresh = stored !== null && !stored.alwaysValidate && stored.freshUntilAt > receivedAt;
  const isShared = isFresh && stored.part === null && (response.bodyBytes ?? 0) <= bytesMax;
  if (!isShared) {
    releaseWaiters();
    return null;
  }
  edge.uncacheable.forget(running.leader.id);
  return {
    keep: keepBody(visit, origin, {
      share: (body) => edge.bypassFetches.share(running, { stored, body }, edge.now()),
      onProgress() {},
      onCopyDropped: (isUnshareable) => isUnshareable && releaseWaiters(),
    }),
    finish(end) {
      const came = end.type === 'complete' ? end.bytes : null;
      if (came !== null && lengthOf(came) > WINDOW_BYTES && !edge.budget.hasRoom(lengthOf(came))) {
        // There is no room for a copy, so waiters that have yet to poll read the original.
        running.goesOn(edge.now());
        return sleep(JOIN_MS).then(() => edge.bypassFetches.end(running, null));
      }
      const body = came && concat(came);
      edge.bypassFetches.end(running, body);
      if (body === null || !allowsCopies(route.cache.consistency)) return undefined;
      const askedAt = running.beganAt;
      const copy = { stored, body, askedAt, usableUntil: askedAt + reuseMsOf(visit) };
      edge.memory(snapshot.config.l1.bytesMax).keep(key, copy, edge.now());
      return undefined;
    },
  };
}
