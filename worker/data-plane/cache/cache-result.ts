// The result of a cache lookup, which tells the request handler how to go on: a hit, a miss with what is stored and
// what to request from an origin, or a bypass. A lease (`FillToken`) is the shard's permission for one request to store
// the response.

import type { LocalFetch } from '../../../core/cache/coalescing/local-fetch.ts';
import type { Verdict } from '../../../core/cache/coalescing/verdicts.ts';
import { fallbackOf } from '../../../core/cache/fallback.ts';
import type { ChunkedBody } from '../../../core/cache/memory/chunked-body.ts';
import type { GroupChange } from '../../../core/cache/memory/memory-tier.ts';
import type { ReusePolicy } from '../../../core/cache/policy.ts';
import type { StoredResponse } from '../../../core/cache/stored-response.ts';
import type { ForwardReason } from '../../../core/http/caching/cache-status.ts';
import type { ByteRange } from '../../../core/http/caching/ranges.ts';
import type { SelectingFields } from '../../../core/http/caching/vary.ts';
import type { FillToken } from '../../../core/replication/state/commands.ts';
import { discard } from '../../../runtime/discard.ts';
import type { CacheDecision } from '../explain/explanation.ts';
import type { StoredBody } from '../streaming/body-source.ts';
import type { SharedBodyReader } from '../streaming/send-shared.ts';

export interface CacheHit {
  readonly type: 'hit';
  readonly stored: StoredResponse;
  readonly body: StoredBody | SharedBodyReader;
  /** No other request references the body's bytes. */
  readonly isBodyUnshared?: boolean | undefined;
  /** Stands in for the body until tiered-lookup.ts has opened it. */
  readonly chunks?: ChunkedBody | undefined;
  /** Length of the whole body, 0 while unknown. `span`: the range that `body` holds; null = all. */
  readonly bodyBytes: number;
  readonly span: ByteRange | null;
  readonly ttlSeconds: number;
  /** Set if the response is stale and this request must refresh it (RFC 5861 §3). */
  readonly refresh: {
    readonly key: string;
    readonly lease: FillToken;
    readonly hasFreshVariant: boolean;
    /** What the shard knows about sharing this response. */
    readonly verdict?: Verdict | undefined;
  } | null;
  /** Set for a copy that is stale or whose proof has lapsed, and must be checked in the background (check-copy.ts). */
  readonly check?: { readonly isInGrace: boolean };
  /** A copy that is served in its route's grace because the shard is unreachable. */
  readonly isInOutage?: true;
  /** This request waited for another request's fetch. */
  readonly collapsed?: boolean;
}

/** The shard has failed a request's lookup, on a route with a grace (copies/outage-copies.ts). */
export interface Outage {
  readonly keyed: KeyedLookup;
  /** What the isolate knew at that moment. */
  readonly newestChange: GroupChange;
}

interface Fetching {
  /** Set if requests of this isolate may wait for the response. */
  readonly fetch?: LocalFetch | undefined;
  /** Set if the request overtakes a fetch. Returns a hit if that one responds first after all. */
  readonly waitOn?: (() => Promise<CacheResult>) | undefined;
}

export interface CacheForward extends Fetching {
  readonly type: 'forward';
  readonly key: string;
  readonly forward: ForwardReason;
  readonly reason: string;
  /** Null if another request stores this key, or this one's response may not be stored. */
  readonly lease: FillToken | null;
  /** Stands in for `lease` during a crawl. Releasing it tells the shard that the response is uncacheable anyway. */
  readonly crawlToken?: FillToken | null;
  /** The shard wants to see the next request for this URL, so this isolate keeps no copy. */
  readonly isWatched?: boolean;
  /** What the shard may still grow by, if its disk is nearly full. */
  readonly spareDiskBytes?: number;
  /** A stored response that may not be used as it is. */
  readonly stale: StaleEntry | null;
  /** The stored response that this fetch revalidates, if `stale` does not hold it. */
  readonly revalidates?: StoredResponse;
  /** Another variant of the page, which is removed if this fetch shows that the page is withdrawn. */
  readonly sibling?: StoredResponse | null;
  /** Another variant of the URL is fresh, and stays whatever this fetch shows. */
  readonly hasFreshVariant: boolean;
  /** Another request's fetch of this response has failed or is overdue, so `stale` is served without a fetch. */
  readonly skipsOrigin?: boolean;
}

export interface StaleEntry {
  readonly stored: StoredResponse;
  readonly body: StoredBody;
  readonly bodyBytes: number;
  /** The response has a validator, so it can be revalidated. */
  readonly canRevalidate: boolean;
}

/** The cache cannot serve the request, so it goes to an origin. */
export type Miss = Exclude<CacheResult, { type: 'hit' | 'not-cached' | 'shed' | 'off' }>;

export type CacheOff = Extract<CacheResult, { type: 'off' }>;

export type CacheResult =
  /** The route does not cache. */
  | (Fetching & { readonly type: 'off' })
  /** The cache is bypassed, or is unavailable. */
  | (Fetching & {
      readonly type: 'bypass';
      readonly forward: ForwardReason;
      readonly reason: string | null;
      readonly outage?: Outage | undefined;
    })
  /** The client wants only a stored response (RFC 9111 §5.2.1.7). */
  | { readonly type: 'not-cached'; readonly detail: string }
  /** The shard is overloaded. Bypassing it would only overload the origin too. */
  | { readonly type: 'shed' }
  | CacheHit
  | CacheForward;

export interface KeyedLookup {
  readonly key: string;
  readonly keyParts: SelectingFields;
  readonly isAlias: boolean;
  readonly policy: ReusePolicy;
  /**
   * A hit whose body is longer than this many bytes may come with `chunks` instead of the body. If absent, none does.
   */
  readonly chunksAbove?: number | undefined;
}

export function cacheDecisionOf(method: string, result: CacheResult): CacheDecision {
  switch (result.type) {
    case 'off':
      return { decision: 'off', reason: 'caching is off for this route' };
    case 'hit': {
      const { ttlSeconds } = result;
      const age = ttlSeconds >= 0 ? `fresh for ${ttlSeconds} s` : `stale for ${-ttlSeconds} s`;
      const { sliced } = result.stored;
      const reason = sliced ? `${age}, ${sliced.bytes} bytes in slices, each fetched when first read` : age;
      const fallback = fallbackOf(result.stored);
      return {
        decision: 'hit',
        reason: fallback === null ? reason : `${reason}, from fallback pool "${fallback}"`,
      };
    }
    case 'forward':
      return { decision: result.forward, reason: result.reason };
    case 'bypass':
      return {
        decision: result.forward,
        reason: result.reason ?? `${method} is not served from the cache`,
      };
    case 'not-cached':
      return { decision: 'not-cached', reason: result.detail };
    case 'shed':
      return { decision: 'shed', reason: 'the shard is overloaded' };
    default:
      result satisfies never;
      throw new Error(`Cannot explain the cache result: ${JSON.stringify(result)}`);
  }
}

/** Cancels a stored body that will not be used. */
export function discardStale({ stale }: CacheForward): void {
  discard(stale?.body ?? null);
}
