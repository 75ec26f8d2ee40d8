// Shares a response that no shard will store: that to a HEAD, or any while the shard is unreachable. Only the shard knows
// of purges, but a fetch reflects those that were confirmed before it began. So without a shard, the response also stays
// in the isolate's memory for the staleness bound (the longest time that a purge may go unnoticed).

import type { LocalFetch } from '../../../../core/cache/coalescing/local-fetch.ts';
import { lengthOf } from '../../../../core/cache/coalescing/segments.ts';
import { WINDOW_BYTES } from '../../../../core/cache/coalescing/shared-body.ts';
import { RANGES_APART } from '../../../../core/cache/coalescing/wait.ts';
import { withFallback } from '../../../../core/cache/fallback.ts';
import { canServe } from '../../../../core/cache/serving/respond.ts';
import { withoutRange } from '../../../../core/cache/storing/range-fill.ts';
import { decideStorable } from '../../../../core/cache/storing/storable.ts';
import { concat } from '../../../../core/concat.ts';
import { allowsCopies } from '../../../../core/replication/client/read-level.ts';
import { BOUND_MS } from '../../../../core/replication/state/limits.ts';
import type { OriginResult } from '../../attempts/make-attempt.ts';
import type { BodyEnd, BufferOptions } from '../../bodies/body-source.ts';
import type { RequestContext } from '../../request/request-context.ts';
import { endFetch, shareResponse } from '../coalescing/outcome.ts';
import { exchangeOf } from '../exchange.ts';
import { bufferOptionsFor, recordResponse } from './fill.ts';

export const BYPASS = { type: 'bypass', forward: 'bypass', reason: 'shard-unavailable' } as const;
/** A response to HEAD has no body, so it is kept under a key part that no GET has. */
export const HEAD_PART = ['request method', 'HEAD'] as const;
const RANGES_APART_MS = 10_000;

/** Strict purges wait for the bound that the shard knows, and it may not have learned of one above the default. */
export function reuseMsOf({ snapshot }: RequestContext): number {
  return Math.min(snapshot.config.staleness.boundMs, BOUND_MS);
}

export interface UnleasedSharing {
  readonly keep: BufferOptions;
  /** The body stays in memory until the promise resolves. */
  finish(end: BodyEnd): Promise<void>;
}

/** Returns null if the response can serve no other request. */
export function shareUnleased(
  ctx: RequestContext,
  fetch: LocalFetch | undefined,
  origin: OriginResult,
  { isBypass, hasBackgroundFill }: { readonly isBypass: boolean; readonly hasBackgroundFill: boolean },
): UnleasedSharing | null {
  const { edge, snapshot, route, method, fields } = ctx;
  const { response, receivedAt } = origin;
  const { key } = ctx.keyedUrl;
  const isHead = method === 'HEAD';
  const keyParts = withFallback(
    [...ctx.keyPartsBy(fields), ...(isHead ? [HEAD_PART] : [])],
    ctx.fallbackNameOf(origin.pool),
  );
  const exchange = { ...exchangeOf(ctx, origin, isHead ? withoutRange(fields) : fields, 'GET'), keyParts };
  const decision = decideStorable(exchange, route.cache);
  const stored = decision.type === 'storable' ? decision.stored : null;
  const isFresh = stored !== null && !stored.alwaysValidate && stored.freshUntilAt > receivedAt;
  const fits = isHead || (response.bodyBytes ?? 0) <= route.cache.maxObjectBytes;
  const isReusable =
    isFresh &&
    fits &&
    (stored.part === null || (response.bodyBytes !== null && canServe(stored, ctx, receivedAt)));
  const refusal = decision.type === 'not-stored' ? decision.reason : 'not-reusable';
  recordResponse(ctx, exchange, isReusable ? null : refusal, null);
  if (!isReusable || fetch === undefined) return null;
  if (stored.part !== null && !hasBackgroundFill)
    edge.urls.open(key, edge.now()).hold(RANGES_APART, RANGES_APART_MS, edge.now());
  return {
    keep: bufferOptionsFor(ctx, origin, {
      share: (body) => shareResponse(ctx, fetch, { stored, body, tags: [] }),
      onProgress() {},
      onCopyDropped() {},
    }),
    finish(end) {
      const received =
        isBypass && allowsCopies(route.cache.consistency) && end.type === 'complete' ? end.bytes : null;
      if (
        received !== null &&
        (lengthOf(received) <= WINDOW_BYTES || edge.budget.hasCapacity(lengthOf(received)))
      ) {
        const { beganAt } = fetch;
        const copy = {
          stored,
          body: concat(received),
          requestedAt: beganAt,
          usableUntil: beganAt + reuseMsOf(ctx),
        };
        edge.memory(snapshot.config.l1.bytesMax).store(key, copy, edge.now());
      }
      return endFetch(ctx, fetch);
    },
  };
}
