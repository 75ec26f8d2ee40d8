// Shares a response that no shard will store: that to a HEAD, or any while the shard is unreachable. Only the shard knows
// of purges, but a fetch reflects those that were confirmed before it began. So without a shard, the response also stays
// in the isolate's memory for the staleness bound (the longest time that a purge may go unnoticed), or for the
// route's grace (copies/outage-copies.ts).

import { lengthOf } from '../../../../core/cache/coalescing/segments.ts';
import { WINDOW_BYTES } from '../../../../core/cache/coalescing/shared-body.ts';
import { withFallback } from '../../../../core/cache/fallback.ts';
import { HEAD_PART } from '../../../../core/cache/head-part.ts';
import { keptForOutageUntil } from '../../../../core/cache/memory/copy-lifetime.ts';
import { withoutRange } from '../../../../core/cache/storing/range-fill.ts';
import { decideStorable } from '../../../../core/cache/storing/storable.ts';
import { allowsCopies } from '../../../../core/replication/client/read-level.ts';
import { BOUND_MS } from '../../../../core/replication/state/limits.ts';
import { concat } from '../../../../core/support/bytes/concat.ts';
import type { OriginResult } from '../../attempts/make-attempt.ts';
import type { RequestContext } from '../../request/request-context.ts';
import type { BodyEnd } from '../../streaming/body-source.ts';
import type { Miss } from '../cache-result.ts';
import { endFetch, shareResponse } from '../coalescing/outcome.ts';
import { supersedeCopies } from '../copies/outage-copies.ts';
import { exchangeOf } from '../exchange.ts';
import { bufferOptionsFor, recordResponse } from './fill.ts';

export const BYPASS = { type: 'bypass', forward: 'bypass', reason: 'shard-unavailable' } as const;

/** Strict purges wait for the bound that the shard knows, and it may not have learned of one above the default. */
export function reuseMsOf({ snapshot }: RequestContext): number {
  return Math.min(snapshot.config.staleness.boundMs, BOUND_MS);
}

export function isUnleased(miss: Miss): boolean {
  return miss.type === 'bypass' ? miss.reason === BYPASS.reason : miss.lease === null && Boolean(miss.fetch);
}

/** Returns null if the response can serve no other request. Its body stays in memory until `finish` resolves. */
export function shareUnleased(ctx: RequestContext, miss: Miss, origin: OriginResult, wholeFollows: boolean) {
  const { fetch } = miss;
  if (!isUnleased(miss)) return null;
  const isBypass = miss.type === 'bypass';
  const { edge, snapshot, route, method, fields } = ctx;
  const { response, receivedAt } = origin;
  const { key } = ctx.keyedUrl;
  const isHead = method === 'HEAD';
  const ownParts = [...ctx.keyPartsBy(fields), ...(isHead ? [HEAD_PART] : [])];
  const keyParts = withFallback(ownParts, ctx.fallbackNameOf(origin.pool));
  const exchange = { ...exchangeOf(ctx, origin, isHead ? withoutRange(fields) : fields, 'GET'), keyParts };
  const outage = isBypass ? miss.outage : undefined;
  const decision = outage ? supersedeCopies(ctx, outage, exchange) : decideStorable(exchange, route.cache);
  const stored = decision.type === 'storable' ? decision.stored : null;
  const isFresh = stored !== null && stored.freshUntilAt > receivedAt;
  const fits = isHead || (response.bodyBytes ?? 0) <= route.cache.maxObjectBytes;
  const isReusable = isFresh && fits;
  const refusal = decision.type === 'not-stored' ? decision.reason : 'not-reusable';
  // A range serves no other request, but those for other ranges go on to wait for the full response.
  recordResponse(ctx, exchange, isReusable || wholeFollows ? null : refusal, null);
  if (!isReusable || fetch === undefined) return null;
  return {
    keep: bufferOptionsFor(ctx, origin, {
      share: (body) => shareResponse(ctx, fetch, { stored, body, tags: [] }),
      onProgress() {},
      onCopyDropped() {},
    }),
    finish(end: BodyEnd): Promise<void> {
      const body = isBypass && allowsCopies(route.cache.consistency) && end.type === 'complete' && end.bytes;
      if (body && (lengthOf(body) <= WINDOW_BYTES || edge.budget.hasCapacity(lengthOf(body)))) {
        const times = { requestedAt: fetch.beganAt, usableUntil: fetch.beganAt + reuseMsOf(ctx) };
        const forOutage = outage && {
          fetchedAfter: outage.newestChange,
          keptUntil: keptForOutageUntil(stored, route.cache),
        };
        edge
          .memory(snapshot.config.l1.bytesMax)
          .store(key, { stored, body: concat(body), ...times, ...forOutage }, edge.now());
      }
      return endFetch(ctx, fetch);
    },
  };
}
