// The possible results of a cache lookup. Cache-Status, the counters and `explain` use the same words.
import type { ForwardReason } from '../http/caching/cache-status.ts';

export type { ForwardReason } from '../http/caching/cache-status.ts';

export type CacheDecision =
  /** Serve the stored response. `ttlSeconds` is negative if it is stale and may be used anyway. */
  | {
      readonly type: 'hit';
      readonly ageSeconds: number;
      readonly ttlSeconds: number;
      /** RFC 5861 §3: the response is stale, and the caller should have it revalidated in the background. */
      readonly refresh: boolean;
    }
  /** The stored response may be used only after revalidation. */
  | {
      readonly type: 'revalidate';
      readonly forward: ForwardReason;
      readonly reason: string;
      readonly ttlSeconds: number;
    }
  /** Nothing usable is stored. */
  | { readonly type: 'miss'; readonly forward: ForwardReason; readonly reason: string }
  /** The client accepts only a stored response (only-if-cached), and there is none: 504. */
  | { readonly type: 'not-cached'; readonly reason: string };
