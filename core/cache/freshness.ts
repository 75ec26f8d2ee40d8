// Computes the freshness lifetime (TTL) of a response in a shared cache (RFC 9111 §4.2.1): from its headers, otherwise
// from the route's settings, otherwise by a heuristic (§4.2.2) if the route asks for one.

import { directiveSeconds, hasDirective } from '../http/caching/cache-control.ts';
import type { ResponseControl } from '../http/caching/targeted-control.ts';
import { type Fields, fieldLines } from '../http/fields.ts';
import { parseHttpDate } from '../http/http-date.ts';
import { isHtml } from '../http/is-html.ts';
import type { CachePolicy, ReusePolicy } from './policy.ts';
import { TTL_MS_MIN } from './stale-windows.ts';
import { HEURISTICALLY_CACHEABLE } from './statuses.ts';
import { lastModifiedAt } from './validators.ts';

export interface Lifetime {
  /** At least 0. 0 = stale from the start. */
  readonly ms: number;
  /** Where the lifetime comes from. `nobody`: it is unknown, and `ms` is 0. */
  readonly from: 'response' | 'route' | 'heuristic' | 'nobody';
}

export interface LifetimeInput {
  readonly status: number;
  readonly fields: Fields;
  readonly control: ResponseControl;
  readonly dateAt: number;
  readonly receivedAt: number;
}

/**
 * The longest TTL that an error gets from settings meant for content. It absorbs a burst of requests, and a 404 during
 * a deployment is soon gone.
 */
const ERROR_MS_MAX = 5_000;

export function lifetimeOf(input: LifetimeInput, policy: CachePolicy): Lifetime {
  const explicitMs = explicitLifetimeMs(input);
  if (explicitMs !== null) return { ms: explicitMs, from: 'response' };
  const routeMs = routeLifetimeMs(input.status, policy);
  if (routeMs !== null) return { ms: routeMs, from: 'route' };
  const guessedMs = policy.heuristics ? heuristicLifetimeMs(input) : null;
  return guessedMs === null
    ? { ms: 0, from: 'nobody' }
    : { ms: Math.min(guessedMs, msMaxOf(input.status)), from: 'heuristic' };
}

const msMaxOf = (status: number): number => (status >= 400 ? ERROR_MS_MAX : Infinity);

/** The lifetime that the route gives a response which states none; null if it gives none. */
export function routeLifetimeMs(
  status: number,
  {
    statusTtlSeconds = {},
    defaultTtlSeconds = 0,
  }: Pick<ReusePolicy, 'statusTtlSeconds' | 'defaultTtlSeconds'>,
): number | null {
  const ofStatus = Object.hasOwn(statusTtlSeconds, status) ? statusTtlSeconds[status] : undefined;
  if (ofStatus !== undefined) return ofStatus * 1000;
  const hasDefault = defaultTtlSeconds > 0 && HEURISTICALLY_CACHEABLE.has(status);
  return hasDefault ? Math.min(defaultTtlSeconds * 1000, msMaxOf(status)) : null;
}

const HEURISTIC_RATIO = 0.1;
const HEURISTIC_MS_MAX = 86_400_000;
/** After a deployment, an old page refers to files that are gone. */
const HEURISTIC_HTML_MS_MAX = 60_000;

/**
 * RFC 9111 §4.2.2: "a heuristic expiration value … no more than some fraction of the interval since" Last-Modified,
 * "a typical setting … might be 10%"; here at most a day. Only for responses that may be stored without an explicit
 * lifetime: their status is cacheable by default, "or otherwise marked as explicitly cacheable".
 */
function heuristicLifetimeMs({ status, fields, control, dateAt, receivedAt }: LifetimeInput): number | null {
  if (!HEURISTICALLY_CACHEABLE.has(status) && !hasDirective(control.control, 'public')) return null;
  const modifiedAt = lastModifiedAt(fields, receivedAt);
  if (modifiedAt === null || modifiedAt > dateAt) return null;
  const guessedMs = Math.floor((dateAt - modifiedAt) * HEURISTIC_RATIO);
  // Dynamic pages state the time at which they were rendered.
  if (guessedMs < TTL_MS_MIN) return 0;
  return Math.min(isHtml(fields) ? HEURISTIC_HTML_MS_MAX : HEURISTIC_MS_MAX, guessedMs);
}

/** In ms, at least 0; null if the response states no lifetime. */
export function explicitLifetimeMs({ control, fields, dateAt, receivedAt }: LifetimeInput): number | null {
  const { control: cacheControl, isTargeted } = control;
  // "If the cache is shared and the s-maxage response directive is present, use its value, or"
  const sharedSeconds = directiveSeconds(cacheControl, 's-maxage');
  if (sharedSeconds !== null) return sharedSeconds * 1000;
  // "If the max-age response directive is present, use its value, or"
  const seconds = directiveSeconds(cacheControl, 'max-age');
  if (seconds !== null) return seconds * 1000;
  // "If the Expires response header field is present, use its value minus the value of the Date"
  const expires = isTargeted ? [] : fieldLines(fields, 'expires');
  if (expires.length === 0) return null;
  // RFC 9111 §5.3: an invalid date, especially "0", means the past; §4.2.1: so do two contradicting dates.
  const expiresAt = expires.length === 1 ? parseHttpDate(expires[0] ?? '', receivedAt) : null;
  return expiresAt === null ? 0 : Math.max(0, expiresAt - dateAt);
}

/** RFC 9110 §6.6.1: the Date header, if there is exactly one and it is valid. */
export function dateFieldAt(fields: Fields, receivedAt: number): number | null {
  const lines = fieldLines(fields, 'date');
  return lines.length === 1 ? parseHttpDate(lines[0] ?? '', receivedAt) : null;
}
