// Decides whether a stored response can serve a request, must be validated first, or does not match (RFC 9111 §4).
// Shards use it for the variants they hold, edges for those in memory.

import {
  type CacheControl,
  directiveSeconds,
  hasDirective,
  NO_CACHE_CONTROL,
  namesDirective,
  parseCacheControl,
} from '../../http/caching/cache-control.ts';
import { fieldLines } from '../../http/fields.ts';
import { sessionCookieOf } from '../../http/session-cookies.ts';
import { bypassReason, type CacheableRequest, type KeyedRequest } from '../bypass.ts';
import type { CacheDecision } from '../decision.ts';
import { withFallback } from '../fallback.ts';
import type { ReusePolicy } from '../policy.ts';
import { haveSameSource } from '../route-scope.ts';
import { isOnlyForAnonymous, isStaticAsset, isWronglyShared } from '../sharing-rule.ts';
import { hasTtl, staleWhileRevalidateMs } from '../stale-windows.ts';
import { ageSecondsOf, isRedirect, type StoredResponse } from '../stored-response.ts';
import { hasSeveralRanges } from '../storing/slices.ts';
import { withinMaxTtl } from '../ttl-bounds.ts';
import { hasValidator } from '../validators.ts';
import { selectStored } from './select-stored.ts';

export interface Reuse {
  readonly decision: CacheDecision;
  /**
   * Index of the stored response that the decision refers to. With a miss, the stale one to use if the origin fails.
   */
  readonly index: number | null;
}

/** `stored`: all variants under the request's key, in any order. O(variants × fields). */
export function decideReuse(
  request: KeyedRequest,
  stored: readonly StoredResponse[],
  nowMs: number,
  policy: ReusePolicy,
): Reuse {
  const requestControl = requestControlOf(request, policy.requestDirectives);
  let reuse = reuseOf(request, requestControl, stored, nowMs, policy);
  const { fallback = null } = request;
  if (fallback !== null) {
    const fallbackRequest = { ...request, keyParts: withFallback(request.keyParts, fallback) };
    reuse = duringOutage(reuse, reuseOf(fallbackRequest, requestControl, stored, nowMs, policy));
  }
  if (reuse.decision.type !== 'hit' && isOnlyIfCached(request, policy)) {
    return { decision: { type: 'not-cached', reason: reuse.decision.reason }, index: null };
  }
  return reuse;
}

/**
 * The response of the route's own pool is served while it is fresh. After that the fallback pool's is preferred, since
 * only that one can be revalidated during the outage. Without one, the stale response is still useful if the fallback
 * pool fails too.
 */
function duringOutage(own: Reuse, ofFallback: Reuse): Reuse {
  if (own.decision.type === 'hit') {
    return own.decision.refresh && ofFallback.decision.type === 'hit' ? ofFallback : own;
  }
  return ofFallback.index === null && own.index !== null ? own : ofFallback;
}

function reuseOf(
  request: KeyedRequest,
  requestControl: CacheControl,
  stored: readonly StoredResponse[],
  nowMs: number,
  policy: ReusePolicy,
): Reuse {
  // "the request method associated with the stored response allows it to be used for the presented request"
  const bypass = bypassReason(request);
  if (bypass !== null) return miss(bypass === 'method' ? 'method' : 'bypass', bypass);

  // "the presented target URI … and that of the stored response match": the caller looked up the URI's key.
  if (stored.length === 0) return miss('uri-miss', 'uri-miss');

  // "request header fields nominated by the stored response (if any) match those presented"
  const index = selectStored(stored, request);
  const selected = index === null ? undefined : stored[index];
  if (index === null || selected === undefined) {
    const reason = stored.some((other) => haveSameSource(other, request)) ? 'vary-miss' : 'uri-miss';
    return miss(reason, reason);
  }

  if (isWronglyShared(selected, policy)) return miss('uri-miss', 'uri-miss');
  if (request.isAlias && isRedirect(selected)) return miss('uri-miss', 'uri-miss');

  // RFC 9111 §3.5 applies this to storing. Applied to use as well, a response made for anonymous clients (such as a
  // 401) does not reach a client with credentials, unless the origin allows it.
  if (fieldLines(request.fields, 'authorization').length > 0 && !selected.servesAuthorized) {
    return miss('request', 'authorization');
  }
  if (sessionCookieOf(request.fields, policy.sessionCookies) && !isStaticAsset(selected, policy))
    return miss('request', 'session');
  if (isOnlyForAnonymous(selected, request.fields, policy)) return miss('request', 'cookie');
  if (selected.sliced !== undefined) {
    if (selected.sliced.bytes > (policy.maxSlicedBytes ?? 0)) return miss('uri-miss', 'uri-miss');
    if (request.method === 'GET' && hasSeveralRanges(request.fields, selected.sliced.bytes))
      return miss('bypass', 'range');
  }
  return decideFreshness(withinMaxTtl(selected, policy), index, request, requestControl, nowMs, policy);
}

function decideFreshness(
  selected: StoredResponse,
  index: number,
  request: KeyedRequest,
  requestControl: CacheControl,
  nowMs: number,
  policy: ReusePolicy,
): Reuse {
  const ageSeconds = ageSecondsOf(selected, nowMs);
  const ttlSeconds = Math.floor((selected.freshUntilAt - nowMs) / 1000);
  // A response without a TTL may be shared only within its stale window. A 304 would give it to every later client.
  const validate = (forward: 'stale' | 'request', reason: string): Reuse =>
    hasTtl(selected) && hasValidator(selected.fields, nowMs)
      ? { decision: { type: 'revalidate', forward, reason, ttlSeconds }, index }
      : { decision: { type: 'miss', forward, reason }, index };

  // A validation that was sent after the request arrived is as good as its own.
  const isValidated = selected.requestedAt > (request.validatedAfter ?? Infinity);

  // RFC 9111 §5.2.1.4: "the client prefers stored response not be used … without successful validation"; §5.4: Pragma
  // means the same if there is no Cache-Control.
  if (!isValidated && policy.requestDirectives && requiresValidation(request, requestControl))
    return validate('request', 'request-no-cache');

  // RFC 9111 §5.2.1.1: "the client prefers a response whose age is less than or equal to the specified number"
  const maxAgeSeconds = directiveSeconds(requestControl, 'max-age');
  if (!isValidated && maxAgeSeconds !== null && nowMs - selected.bornAt > maxAgeSeconds * 1000) {
    return validate('request', 'request-max-age');
  }
  // RFC 9111 §5.2.1.3: "a response whose freshness lifetime is no less than its current age plus the specified time"
  const minFreshSeconds = directiveSeconds(requestControl, 'min-fresh');
  if (minFreshSeconds !== null && selected.freshUntilAt - nowMs < minFreshSeconds * 1000) {
    return validate('request', 'request-min-fresh');
  }
  // "the stored response is one of the following: fresh …, allowed to be served stale …, successfully validated"
  if (nowMs < selected.freshUntilAt || clientAcceptsStale(selected, requestControl, nowMs)) {
    return { decision: { type: 'hit', ageSeconds, ttlSeconds, refresh: false }, index };
  }
  // RFC 5861 §3: "caches MAY serve the response … after it becomes stale, up to the indicated number of seconds"; RFC
  // 9111 §4.2.4: unless the response forbids it.
  const staleMs = nowMs - selected.freshUntilAt;
  if (staleMs < staleWhileRevalidateMs(selected, policy)) {
    return { decision: { type: 'hit', ageSeconds, ttlSeconds, refresh: true }, index };
  }
  return validate('stale', 'stale');
}

/** The directives of the request, if the route obeys them. */
export function requestControlOf({ fields }: CacheableRequest, requestDirectives = false): CacheControl {
  return requestDirectives ? parseCacheControl(fields) : NO_CACHE_CONTROL;
}

/** RFC 9111 §5.2.1.7: "the client only wishes to obtain a stored response"; otherwise the response is 504. */
export function isOnlyIfCached(
  request: CacheableRequest,
  { requestDirectives = true }: Pick<ReusePolicy, 'requestDirectives'>,
): boolean {
  return namesDirective(requestControlOf(request, requestDirectives), 'only-if-cached');
}

export function requiresValidation(request: CacheableRequest, requestControl: CacheControl): boolean {
  if (namesDirective(requestControl, 'no-cache')) return true;
  if (fieldLines(request.fields, 'cache-control').length > 0) return false;
  return fieldLines(request.fields, 'pragma').some((line) => /(?:^|,)\s*no-cache\s*(?:,|$)/i.test(line));
}

/**
 * RFC 9111 §5.2.1.2: "the client will accept a response that has exceeded its freshness lifetime", by the stated
 * number of seconds or by any. §4.2.4: never if must-revalidate or a similar directive forbids it. Nor without a
 * TTL, or any client could ask for the response that was made for the one before.
 */
function clientAcceptsStale(selected: StoredResponse, requestControl: CacheControl, nowMs: number): boolean {
  if (selected.neverStale || !hasTtl(selected) || !hasDirective(requestControl, 'max-stale')) return false;
  const anyStaleness = requestControl.directives.get('max-stale')?.every((argument) => argument === null);
  const seconds = directiveSeconds(requestControl, 'max-stale') ?? 0;
  return anyStaleness || nowMs - selected.freshUntilAt <= seconds * 1000;
}

function miss(forward: 'method' | 'bypass' | 'uri-miss' | 'vary-miss' | 'request', reason: string): Reuse {
  return { decision: { type: 'miss', forward, reason }, index: null };
}
