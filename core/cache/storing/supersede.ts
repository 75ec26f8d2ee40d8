// Decides whether a new response from the origin (other than a confirming 304) replaces the cached response, requires
// its removal, or does not affect it. The cached response must not outlive its successor: stale-while-revalidate and
// stale-if-error would keep a deleted or protected page public.
import { limitedTo, namesDirective } from '../../http/caching/cache-control.ts';
import { responseControl } from '../../http/caching/targeted-control.ts';
import { isSameSelection, matchesSelecting } from '../../http/caching/vary.ts';
import { isRangeRequest, type KeyedRequest } from '../bypass.ts';
import { withFallback } from '../fallback.ts';
import { isLegacy } from '../legacy-responses.ts';
import type { CachePolicy } from '../policy.ts';
import { identityOf } from '../request-identity.ts';
import { haveSameSource } from '../route-scope.ts';
import type { StoredResponse } from '../stored-response.ts';
import { type Exchange, type Storable, variantOf } from './storable.ts';
import { isUnusual } from './unusual-request.ts';

export type Superseding =
  /** The response does not affect the stored one. */
  | 'unaffected'
  /** Storing the response overwrites the stored one. */
  | 'replaced'
  /** The stored response must be removed, and so must the other variants of its URL, which show the same resource. */
  | 'withdrawn';

/** These are about the preferences, the timing, the conditions, the size or the rate of one request. */
const STATUSES_OF_THE_REQUEST = new Set([304, 406, 408, 412, 413, 416, 421, 425, 429, 431]);

/** `storable`: the result of `decideStorable` for `exchange`. O(fields). */
export function decideSuperseding(
  stored: StoredResponse,
  exchange: Exchange,
  storable: Storable,
  policy: CachePolicy,
): Superseding {
  if (!haveSameSource(stored, exchange) || !isAboutResource(stored, exchange)) return 'unaffected';
  if (fullResponseStatus(exchange.response) !== fullResponseStatus(stored)) return 'withdrawn';
  if (storable.type === 'storable') return overwrites(storable.stored, stored) ? 'replaced' : 'withdrawn';
  // Without a full body, only the headers can show whether the resource may still be shared.
  const lacksBody = ['head', 'range', 'content-range'].includes(storable.reason);
  // A reload that cannot be stored because of the client's own headers is no reason to drop a fresh page.
  const isOwnReload =
    stored.freshUntilAt > exchange.receivedAt &&
    ['cookie', 'credentials', 'request-no-store'].includes(storable.reason);
  return (lacksBody || isOwnReload) && !forbidsSharing(exchange, policy) ? 'unaffected' : 'withdrawn';
}

/**
 * For a request that no stored variant or part can serve: a stored response that must be removed if the origin has
 * withdrawn the page. Another coding or a part is the same page. Other variants may exist where the requested one does
 * not, so they count only once they are stale, and would need a revalidation anyway.
 */
export function siblingOf(
  request: KeyedRequest,
  stored: readonly StoredResponse[],
  nowMs: number,
): StoredResponse | undefined {
  const keyParts = withFallback(request.keyParts, request.fallback ?? null);
  const isSamePage = ({ vary }: StoredResponse) =>
    matchesSelecting(
      vary.filter(([name]) => name !== 'accept-encoding'),
      request.fields,
    );
  return stored.find(
    (other) =>
      other.status < 300 &&
      isSameSelection(other.keyParts, keyParts) &&
      (other.freshUntilAt <= nowMs || isSamePage(other)),
  );
}

/** True if the response to such a miss shows that the page of `sibling` is gone or protected. */
export function withdrawsSibling(sibling: StoredResponse, exchange: Exchange, policy: CachePolicy): boolean {
  if (!haveSameSource(sibling, exchange) || !isAboutResource(sibling, exchange)) return false;
  return exchange.response.status >= 300 || (sibling.part === null && forbidsSharing(exchange, policy));
}

/** True if nothing of `stored` can be served any more once `next` is stored. A part hides an older complete response. */
export function overwrites(next: StoredResponse, stored: StoredResponse): boolean {
  return !isLegacy(stored) && variantOf({ ...next, part: null }) === variantOf({ ...stored, part: null });
}

function isAboutResource(
  { keyParts, vary, credentialsHash }: StoredResponse,
  { request, response: { status } }: Exchange,
): boolean {
  if (status >= 500 || STATUSES_OF_THE_REQUEST.has(status)) return false;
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

function fullResponseStatus({ status }: { readonly status: number }): number {
  return status === 206 ? 200 : status;
}

export function forbidsSharing({ response }: Exchange, { targetedFields }: CachePolicy): boolean {
  const { control } = responseControl(response.fields, targetedFields);
  return namesDirective(control, 'no-store') || limitedTo(control, 'private') === 'all';
}
