// Applies a route's `minTtlSeconds` and `maxTtlSeconds`. Both count from the response's arrival, so that the age it
// had at an upstream cache cannot use them up. They change how long a response is fresh, not who may get it.
import {
  type CacheControl,
  limitedTo,
  namesDirective,
  parseCacheControl,
} from '../http/caching/cache-control.ts';
import type { Fields } from '../http/fields.ts';
import type { Lifetime } from './freshness.ts';
import type { CachePolicy } from './policy.ts';
import type { RequestIdentity } from './request-identity.ts';
import { HEURISTICALLY_CACHEABLE } from './statuses.ts';
import type { StoredResponse } from './stored-response.ts';

export interface TtlBoundsInput {
  readonly status: number;
  readonly fields: Fields;
  /** The directives that apply, which may be those of a targeted header. */
  readonly cacheControl: CacheControl;
  readonly lifetime: Lifetime;
  /** The identity of the request that fetched or revalidated the response. */
  readonly identity: RequestIdentity;
  readonly bornAt: number;
  readonly receivedAt: number;
}

/** Returns the time until which the response is fresh once the bounds are applied, in epoch ms. */
export function boundedFreshUntil(input: TtlBoundsInput, policy: CachePolicy): number {
  const { lifetime, bornAt, receivedAt } = input;
  const { minTtlSeconds = 0, maxTtlSeconds = Infinity } = policy;
  const earliestAt = minTtlSeconds > 0 && mayBeRaised(input) ? receivedAt + minTtlSeconds * 1000 : -Infinity;
  return Math.min(Math.max(bornAt + lifetime.ms, earliestAt), receivedAt + maxTtlSeconds * 1000);
}

function mayBeRaised(input: TtlBoundsInput): boolean {
  const { status, fields, cacheControl, lifetime, identity, bornAt, receivedAt } = input;
  if (lifetime.from !== 'response' && lifetime.from !== 'heuristic') return false;
  // Errors and temporary redirects should not outlast their cause.
  if (status >= 400 || !HEURISTICALLY_CACHEABLE.has(status)) return false;
  // Revalidation is how an origin checks each client's credentials or session.
  if (identity.credentials !== 'none' || limitedTo(cacheControl, 'no-cache') === 'all') return false;
  // A targeted header lets the edge keep a private response for the time that it states, and no longer.
  if ([cacheControl, parseCacheControl(fields)].some(restrictsSharing)) return false;
  // `public` proves nothing: some frameworks send "public, max-age=0" with personal pages.
  return identity.cookies !== 'unkeyed' || bornAt + lifetime.ms > receivedAt;
}

/** Also true for `private` with header names, which may be stored, but shows that the origin personalizes it. */
function restrictsSharing(control: CacheControl): boolean {
  return namesDirective(control, 'private') || namesDirective(control, 'no-store');
}

/** For a response that was stored before the maximum was set or lowered. Other responses are returned as they are. */
export function withinMaxTtl(
  stored: StoredResponse,
  { maxTtlSeconds }: Pick<CachePolicy, 'maxTtlSeconds'>,
): StoredResponse {
  if (maxTtlSeconds === undefined) return stored;
  const latestAt = stored.receivedAt + maxTtlSeconds * 1000;
  return stored.freshUntilAt > latestAt ? { ...stored, freshUntilAt: latestAt } : stored;
}
