// The headers of hits, shared by all requests of one second: making them is the largest cost of a hit in memory. For
// one stored response on one route they differ only in Age and the remaining lifetime, both in whole seconds, and in
// whether the request waited for another's fetch.
import { ageSecondsOf, type StoredResponse } from '../../../core/cache/stored-response.ts';
import type { Route } from '../../../core/config/schema/schema.ts';
import type { CacheStatus } from '../../../core/http/caching/cache-status.ts';

interface CachedHeaders {
  readonly route: Route;
  readonly ageSeconds: number;
  readonly ttlSeconds: number;
  readonly collapsed: boolean;
  readonly headers: Headers;
}

/** An entry lives as long as its stored response does in the memory tier. */
const lastHeaders = new WeakMap<StoredResponse, CachedHeaders>();

/**
 * Gives the last headers if they still hold, else those that `make` returns. They are shared, so never change them.
 */
export function hitHeaders(
  stored: StoredResponse,
  route: Route,
  nowMs: number,
  { ttlSeconds, collapsed = false }: Pick<Extract<CacheStatus, { type: 'hit' }>, 'ttlSeconds' | 'collapsed'>,
  make: () => Headers,
): Headers {
  const ageSeconds = ageSecondsOf(stored, nowMs);
  const last = lastHeaders.get(stored);
  const isSame = last?.route === route && last.ageSeconds === ageSeconds && last.ttlSeconds === ttlSeconds;
  if (isSame && last.collapsed === collapsed) return last.headers;
  const headers = make();
  lastHeaders.set(stored, { route, ageSeconds, ttlSeconds, collapsed, headers });
  return headers;
}
