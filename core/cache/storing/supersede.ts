// Decides what the origin's response to one client means for the cached response. A stale response must not outlive
// its page, or stale-while-revalidate and stale-if-error would keep a deleted or protected page public. But origins
// also refuse single clients, so a fresh response stays whatever one client gets.
import { limitedTo, namesDirective } from '../../http/caching/cache-control.ts';
import { responseControl } from '../../http/caching/targeted-control.ts';
import { haveSameNames, isSameSelection } from '../../http/caching/vary.ts';
import { isRangeRequest, type KeyedRequest } from '../bypass.ts';
import { withFallback } from '../fallback.ts';
import { withoutPart } from '../partial-responses.ts';
import type { CachePolicy } from '../policy.ts';
import { identityOf } from '../request-identity.ts';
import { haveSameSource } from '../route-scope.ts';
import { STATUSES_OF_THE_REQUEST } from '../statuses.ts';
import type { StoredResponse } from '../stored-response.ts';
import { ACCEPT_ENCODING } from '../variants.ts';
import { decideStorable, type Exchange, type NotStoredReason, type Storable } from './storable.ts';
import { isUnusual } from './unusual-request.ts';

export type Superseding =
  /** The stored response stays, unless storing the new one overwrites it. */
  | 'unaffected'
  /** There is a new version for everyone. The stored one must go, even if the new one cannot be stored after all. */
  | 'replaced'
  /** The page is gone, or may no longer be stored. If only this client was refused, that costs a stale response. */
  | 'withdrawn';

/** The cached response that a fetch concerns. */
export interface Cached {
  readonly stored: StoredResponse;
  /** It is another variant, which could not have served the request. */
  readonly isSibling: boolean;
}

const LACKS_BODY = new Set<NotStoredReason>(['head', 'range', 'content-range']);
const REASONS_OF_THE_CLIENT = new Set<NotStoredReason>([
  'cookie',
  'session',
  'credentials',
  'authorization',
  'request-no-store',
]);

/**
 * `decideStorable` for a URL that may have a cached page. Another status must not take that page's place, even with a
 * TTL: servers add their caching headers to the refusal of a hotlink too. O(fields).
 */
export function decideStorableOver(cached: Cached | null, exchange: Exchange, policy: CachePolicy): Storable {
  const variesByCoding = cached?.stored.vary.some(([name]) => name === ACCEPT_ENCODING);
  const storable = decideStorable(exchange, policy, variesByCoding);
  if (storable.type !== 'storable' || cached === null) return storable;
  const [{ stored, isSibling }, next] = [cached, storable.stored];
  if (stored.status !== 200 || next.status === 200) return storable;
  // With other names in Vary, it would be selected for clients of the other variants.
  const isOwnVariant = isSibling && next.vary.length > 0 && haveSameNames(next.vary, stored.vary);
  return isOwnVariant || !haveSameSource(stored, next)
    ? storable
    : { type: 'not-stored', reason: 'cached-page' };
}

/** `storable`: the result of `decideStorableOver` for `exchange`. O(fields). */
export function decideSuperseding(
  cached: Cached,
  exchange: Exchange,
  storable: Storable,
  policy: CachePolicy,
): Superseding {
  const { stored, isSibling } = cached;
  if (stored.freshUntilAt > exchange.receivedAt || !isAboutResource(stored, exchange)) return 'unaffected';
  const hasSameStatus = withoutPart(exchange.response).status === stored.status;
  if (storable.type === 'storable' && !isSibling) return 'replaced';
  if (!hasSameStatus || forbidsSharing(exchange, policy)) return 'withdrawn';
  // Without this variant's full body, only the headers could have shown that the page may no longer be shared.
  if (isSibling || storable.type === 'storable' || LACKS_BODY.has(storable.reason)) return 'unaffected';
  return stored.mayBePersonal === false && concernsOnlyClient(storable.reason, exchange, policy)
    ? 'unaffected'
    : 'withdrawn';
}

/** True if the response, which is not stored for this `reason`, would be stored for an anonymous client. O(fields). */
export function concernsOnlyClient(
  reason: NotStoredReason,
  exchange: Exchange,
  policy: CachePolicy,
): boolean {
  if (!REASONS_OF_THE_CLIENT.has(reason)) return false;
  const request = { method: 'GET', fields: [], hasAssetPath: exchange.request.hasAssetPath };
  return (
    decideStorable({ ...exchange, request, response: withoutPart(exchange.response) }, policy).type ===
    'storable'
  );
}

/**
 * For a request that no stored variant can serve: the stored page that the origin's response may concern. A
 * stale one comes first, since only that can be withdrawn.
 */
export function siblingOf(
  request: KeyedRequest,
  stored: readonly StoredResponse[],
  nowMs: number,
): StoredResponse | undefined {
  const keyParts = withFallback(request.keyParts, request.fallback ?? null);
  const pages = stored.filter((other) => other.status < 300 && isSameSelection(other.keyParts, keyParts));
  return pages.find((page) => page.freshUntilAt <= nowMs) ?? pages[0];
}

/** False if the response is a failure, or is about the request or another pool. */
export function isAboutResource(stored: StoredResponse, exchange: Exchange): boolean {
  const { keyParts, vary, credentialsHash } = stored;
  const { request, response } = exchange;
  const { status } = response;
  if (!haveSameSource(stored, exchange) || status >= 500 || STATUSES_OF_THE_REQUEST.has(status)) return false;
  if (status < 400) return true;
  if (isUnusual(request.fields)) return false;
  if (status === 400 || status === 405) return request.method === 'GET' && !isRangeRequest(request);
  if (status !== 401 && status !== 407) return true;
  // Wrong credentials concern only their sender, unless the response was stored for exactly these.
  const identity = identityOf(request, [...keyParts, ...vary]);
  return (
    identity.credentials !== 'unkeyed' ||
    (credentialsHash !== undefined && identity.credentialsHash === credentialsHash)
  );
}

export function forbidsSharing({ response }: Exchange, { targetedFields }: CachePolicy): boolean {
  const { control } = responseControl(response.fields, targetedFields);
  return namesDirective(control, 'no-store') || limitedTo(control, 'private') === 'all';
}
