// Turns a log into a trace for the eviction simulation: the GET requests on routes with a cache whose statuses may be
// stored without explicit permission. The log does not contain TTLs, so everything stays fresh.

import { keyedUrlOf, keyPartsOf } from '../../../core/cache/cache-key.ts';
import { HEURISTICALLY_CACHEABLE } from '../../../core/cache/statuses.ts';
import type { Route } from '../../../core/config/schema/schema.ts';
import { fieldValue } from '../../../core/http/fields.ts';
import { filterCookies, filterQuery } from '../../../core/http/forwarding/request-filters.ts';
import type { Trace } from '../harness/eviction/trace.ts';
import { traceOf } from '../harness/eviction/trace.ts';
import type { LoggedRequest } from './access-log.ts';

/** The client already has the response, but the cache is used all the same. */
const NOT_MODIFIED = 304;

export interface CachedRequests {
  /** Whether the request could be cached. */
  add(request: LoggedRequest, route: Route): boolean;
  /** How many objects have no size in the log. */
  unsized(): number;
  /** Null if no request could be cached. Sizes are in bytes, or 1 if the log never names one. */
  trace(name: string): Trace | null;
}

export function cachedRequests(): CachedRequests {
  const indexes = new Map<string, number>();
  const keys: string[] = [];
  const sizeOf: number[] = [];
  const requests: number[] = [];
  const sizes: number[] = [];
  return {
    add({ method, target, status, bytes, fields }, { cache, request }) {
      if (!cache.enabled || method !== 'GET' || bytes > cache.maxObjectBytes) return false;
      if (!HEURISTICALLY_CACHEABLE.has(status) && status !== NOT_MODIFIED && status !== 0) return false;
      if (fieldValue(fields, 'authorization') !== undefined) return false;
      const url = keyedUrlOf(filterQuery(target, request), cache.key);
      const parts = keyPartsOf(cache.key, filterCookies(fields, request), {
        spelling: url.spelling,
      });
      const key = url.key + (parts.length === 0 ? '' : ` ${JSON.stringify(parts)}`);
      let index = indexes.get(key);
      if (index === undefined) {
        index = keys.push(key) - 1;
        indexes.set(key, index);
        sizeOf[index] = 0;
      }
      const hasFullSize = status !== NOT_MODIFIED && bytes > 0;
      if (hasFullSize) sizeOf[index] = bytes;
      requests.push(index);
      sizes.push(hasFullSize ? bytes : 0);
      return true;
    },
    unsized: () => sizeOf.filter((size) => size === 0).length,
    trace(name) {
      if (requests.length === 0) return null;
      const fullSizes = Float64Array.from(sizes, (size, i) => size || sizeOf[requests[i] as number] || 1);
      return traceOf(name, keys, Uint32Array.from(requests), fullSizes);
    },
  };
}
