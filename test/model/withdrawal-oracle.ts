// Once a revalidation has shown that a page is gone or protected, its stale responses are gone too.
import { type Case, type Faults, senderOf } from './cases.ts';
import { credentialsOf } from './credentials.ts';
import { confirmedIn, freshSeconds } from './freshness.ts';
import { identityNamesOf } from './identity-oracle.ts';
import { isIn, PAGE_STATES, WITHDRAWALS } from './page-states.ts';
import { keyOf, normalHost } from './route-meaning.ts';
import { secondsBetween } from './timeline.ts';
import type { Delivery } from './types.ts';

/** Equal for the variants of one cache entry. A fallback pool has separate entries for each pool that it stands in for. */
function entryOf(one: Case, { pool, target, headers }: Delivery): string {
  const { route, request } = one;
  const [path, query = ''] = target.split('?');
  const scope = [route.id, pool, pool === 'fallback' && route.pool, request.scheme, normalHost(request)];
  return JSON.stringify([...scope, path, identityNamesOf(one), keyOf(route, query, headers)]);
}

/** A conditional request alone is not a revalidation: on a miss, the edge may forward the client's own. */
export function isRevalidation({ isHit, headers }: Case, sent: Delivery): boolean {
  const status = headers['cache-status'] ?? '';
  if (sent.method !== 'GET' || sent.headers['roundel-mirror']) return false;
  return isHit || /fwd=stale/.test(status) || (/fwd=request/.test(status) && 'if-none-match' in sent.headers);
}

/** The revalidation by which this request showed the edge that its page is withdrawn. */
export function withdrawalSeenBy(one: Case): Delivery | undefined {
  return one.deliveries.find((sent) => {
    const { state, reply } = sent;
    if (!state || !isIn(WITHDRAWALS, state) || !isRevalidation(one, sent)) return false;
    if ('padding' in PAGE_STATES[state]) return one.route.cache.maxObjectBytes !== undefined;
    // It may only mean that these credentials are wrong.
    return reply.status !== 401 || credentialsOf(one.route, sent).length === 0;
  });
}

/**
 * The withdrawals of the entry that `sent` fetched or would have revalidated, in earlier periods and thus beyond the
 * staleness bound.
 */
export function withdrawalsBefore(one: Case, sent: Delivery, all: readonly Case[]): Delivery[] {
  return all.flatMap((other) => {
    const seen = other.period.number < one.period.number ? withdrawalSeenBy(other) : undefined;
    return seen && entryOf(other, seen) === entryOf(senderOf(sent, all), sent) ? [seen] : [];
  });
}

/** A fresh response outlasts a withdrawal, and keeps the other variants of its URL from being purged with it. */
function mayHaveFresh(seen: Delivery, all: readonly Case[]): boolean {
  const at = senderOf(seen, all);
  const { deliveries } = at.history;
  return deliveries.slice(0, deliveries.indexOf(seen)).some((earlier) => {
    if (earlier.resource !== seen.resource || earlier.reply.status === 304) return false;
    const seconds = secondsBetween(confirmedIn(earlier, at), seen.period);
    return seconds < freshSeconds(senderOf(earlier, all).route, earlier.reply);
  });
}

export function* withdrawal(one: Case, all: readonly Case[]): Faults {
  const { source } = one;
  if (!source || source.period === one.period.number) return;
  const seen = withdrawalsBefore(one, source, all).find(
    (sent) => sent.period > confirmedIn(source, one) && !mayHaveFresh(sent, all),
  );
  if (seen) yield `served after a ${seen.state}: request ${seen.requestId} saw it`;
}
