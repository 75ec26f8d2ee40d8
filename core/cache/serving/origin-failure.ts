// Implements stale-if-error. Decides what to serve if a stored response needed validation and the origin failed (RFC
// 9111 §4.2.4, RFC 5861 §4): the stale response, the origin's own error, or an error of the edge that reveals nothing
// of what is stored.

import { directiveSeconds, namesDirective } from '../../http/caching/cache-control.ts';
import type { CacheableRequest } from '../bypass.ts';
import type { CachePolicy } from '../policy.ts';
import { staleIfErrorMs } from '../stale-windows.ts';
import type { StoredResponse } from '../stored-response.ts';
import { withinMaxTtl } from '../ttl-bounds.ts';
import { requestControlOf, requiresValidation } from './reuse.ts';

export type OriginFailure =
  /** No response, or none in valid HTTP. */
  { readonly type: 'unreachable' } | { readonly type: 'status'; readonly status: number };

export type OriginFailureAction =
  /** Use the stored response although it is stale. */
  | 'serve-stale'
  /** The stored response may not be used, and there is no other: 504 `cannot-revalidate`. */
  | 'cannot-revalidate'
  /** Pass on the origin's response, or the edge's own error if there is none. */
  | 'forward';

/**
 * RFC 5861 §4: "An error is any situation that would result in a 500, 502, 503, or 504 HTTP response status code". A 429
 * withholds the page just as temporarily, and origins often apply their limit to the cache as a whole.
 */
const FAILING_STATUSES = new Set([429, 500, 502, 503, 504]);

export const isOriginFailure = (failure: OriginFailure): boolean =>
  failure.type === 'unreachable' || FAILING_STATUSES.has(failure.status);

/** `staleIfErrorSeconds` applies if the response has no `stale-if-error`; 0 = never use it stale. O(fields). */
export function decideOnOriginFailure(
  stored: StoredResponse,
  request: CacheableRequest,
  failure: OriginFailure,
  nowMs: number,
  policy: Pick<CachePolicy, 'staleIfErrorSeconds' | 'requestDirectives' | 'maxTtlSeconds'>,
): OriginFailureAction {
  const { requestDirectives } = policy;
  if (!isOriginFailure(failure)) return 'forward';

  // RFC 9111 §5.2.2.2: "if a cache is disconnected, the cache MUST generate an error response rather than reuse the
  // stale response", which is 504. If the origin did respond, its response is passed on (RFC 9111 §4.3.3: a cache "can
  // either forward this response to the requesting client or act as if the server failed to respond"). The client's
  // no-cache forbids a stale response too (RFC 9111 §5.2.1.4).
  const requestControl = requestControlOf(request, requestDirectives);
  const isForbidden = stored.neverStale || (requestDirectives && requiresValidation(request, requestControl));
  if (isForbidden) return failure.type === 'unreachable' ? 'cannot-revalidate' : 'forward';

  // An expired error is no better than the current one, and would keep that from being stored.
  if (stored.status >= 400) return 'forward';

  // RFC 5861 §4: "when an error is encountered, a cached stale response MAY be used to satisfy the request", within
  // the limit that the response states; the request may state one too.
  const boundMs = Math.min(
    staleIfErrorMs(stored, policy),
    namesDirective(requestControl, 'stale-if-error')
      ? 1_000 * (directiveSeconds(requestControl, 'stale-if-error') ?? 0)
      : Number.POSITIVE_INFINITY,
  );
  return nowMs < withinMaxTtl(stored, policy).freshUntilAt + boundMs ? 'serve-stale' : 'forward';
}
