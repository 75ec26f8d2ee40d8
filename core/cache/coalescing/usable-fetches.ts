// Decides which fetches of its own isolate a waiting request may use. A response is shared only if it passes both tests:
//
// 1. It fits the request, by the rules for stored responses (`candidatesOf`, fit.ts). This keeps one visitor's page from
//    another.
// 2. It reflects every purge that the request must see (`isRecentEnough`). Either the fetch began after the request
//    arrived, or the shard has since confirmed that the page was not purged (`recordConfirmation`).

import { fetchIdOf, type Lease } from '../../sharding/leases/lease.ts';
import type { LocalFetch, Position } from './local-fetch.ts';
import type { Waiter } from './waiter.ts';

/** At any weaker level, a replica that has not heard of a purge could confirm a fetch. */
export const CONFIRM_LEVEL = 'linearizable';

export interface Candidates {
  /** The running fetches that may come to serve the request, oldest first. */
  readonly running: readonly LocalFetch[];
  /** The fetches whose response can serve the request at once. */
  readonly ready: readonly LocalFetch[];
}

/** The local fetches that fit the request, purges aside. Records in the waiter why a response does not fit. */
export function candidatesOf(waiter: Waiter, nowMs: number): Candidates {
  const ready: LocalFetch[] = [];
  const running = waiter.url.fetches(nowMs).filter((fetch) => {
    if (fetch.response === null) return isExpectedToFit(waiter, fetch);
    const fit = waiter.fit(fetch.response, nowMs);
    if (fit === 'now') ready.push(fetch);
    else if (fetch === waiter.awaitedFetch) waiter.outcome = 'mismatch';
    if (fit === 'never' && fetch === waiter.awaitedFetch) waiter.mayWait = false;
    if (fit === 'too-old' && waiter.skips !== 'all') waiter.skips = fetch.leaseId ?? waiter.skips;
    return (fit === 'now' || fit === 'later') && !fetch.hasEnded;
  });
  return { running, ready };
}

/** A guess from the two requests alone. It decides only whether to wait: the response is still tested when it arrives. */
export function isExpectedToFit(
  { url, request, isUnleased }: Waiter,
  { request: other }: LocalFetch,
): boolean {
  if (isUnleased && other.form === 'full')
    return url.flightIdOf(other) === url.flightIdOf({ ...request, form: 'full' });
  return url.flightIdOf(other) === url.flightIdOf(request);
}

/** True if the fetch reflects every purge that the request must see. */
export function isRecentEnough(
  { ticket, isUnleased, acceptsAfter }: Waiter,
  { servesUpTo, beganAt }: LocalFetch,
): boolean {
  return ticket <= servesUpTo || (isUnleased && beganAt > acceptsAfter);
}

/**
 * Records the shard's reply about the fetch that the lookup was to confirm. Returns true if that fetch still holds its
 * lease, even if the confirmation has to wait for the response's tags.
 */
export function recordConfirmation(waiter: Waiter, lease: Lease | null, position: Position | null): boolean {
  const { fetchToConfirm: fetch, lastTicketAtLookup } = waiter;
  if (fetch === undefined || lease === null) return false;
  // A fetch that has lost its lease can never be confirmed.
  if (lease.type !== 'taken' || fetchIdOf(lease.token) !== fetch.leaseId) fetch.leaseId = null;
  else if (lease.mayBePurged) fetch.mayBePurged = true;
  else Object.assign(fetch, { servesUpTo: Math.max(fetch.servesUpTo, lastTicketAtLookup), position });
  return fetch.leaseId !== null;
}
