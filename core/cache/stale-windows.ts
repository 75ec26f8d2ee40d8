// For how long after its TTL a response may be served (RFC 5861). The origin's directives always count, but a route's
// settings extend only a TTL that exists: without one, the response may have been made for a single client. Every tier
// asks when it uses a response, so the rule also covers what earlier releases have stored.
import { type CachePolicy, STALE_IF_ERROR_SECONDS } from './policy.ts';
import type { StoredResponse } from './stored-response.ts';

type Timed = Pick<
  StoredResponse,
  'bornAt' | 'freshUntilAt' | 'neverStale' | 'staleWhileRevalidateSeconds' | 'staleIfErrorSeconds'
>;

/** HTTP dates are rounded to seconds, so a shorter lifetime may be nothing but that rounding. */
export const TTL_MS_MIN = 1_000;

/** Also true if the TTL had run out on arrival, or a soft purge has ended it. */
export const hasTtl = ({ bornAt, freshUntilAt }: Timed): boolean => freshUntilAt - bornAt >= TTL_MS_MIN;

export function staleWhileRevalidateMs(
  stored: Timed,
  policy: Pick<CachePolicy, 'staleWhileRevalidateSeconds'>,
): number {
  return windowMs(stored, stored.staleWhileRevalidateSeconds, policy.staleWhileRevalidateSeconds);
}

export function staleIfErrorMs(stored: Timed, policy: Pick<CachePolicy, 'staleIfErrorSeconds'>): number {
  return windowMs(stored, stored.staleIfErrorSeconds, policy.staleIfErrorSeconds ?? STALE_IF_ERROR_SECONDS);
}

/** The longer of the two windows. */
export function staleUseMs(
  stored: Timed,
  policy: Pick<CachePolicy, 'staleWhileRevalidateSeconds' | 'staleIfErrorSeconds'>,
): number {
  return Math.max(staleWhileRevalidateMs(stored, policy), staleIfErrorMs(stored, policy));
}

function windowMs(stored: Timed, originSeconds: number | null, routeSeconds: number): number {
  if (stored.neverStale) return 0;
  return 1_000 * (originSeconds ?? (hasTtl(stored) ? routeSeconds : 0));
}
