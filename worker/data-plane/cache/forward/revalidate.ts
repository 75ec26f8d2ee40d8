// Revalidates a stale response with a conditional request to the origin (RFC 9111 §4.3.3). If the origin fails, the
// stale response may be served anyway (stale-if-error; RFC 9111 §4.2.4, RFC 5861 §4).

import { fallbackOf } from '../../../../core/cache/fallback.ts';
import { decideOnOriginFailure, type OriginFailure } from '../../../../core/cache/serving/origin-failure.ts';
import {
  fieldsToRevalidate,
  freshen,
  isIdentityRefusal,
} from '../../../../core/cache/storing/revalidation.ts';
import { concernsOnlyClient } from '../../../../core/cache/storing/supersede.ts';
import { discard } from '../../../../runtime/discard.ts';
import type { RuntimePool } from '../../../isolate/runtime-pool.ts';
import { fetchOrigin, type OriginOutcome } from '../../attempts/fetch-origin.ts';
import type { OriginResult } from '../../attempts/make-attempt.ts';
import { recordRevalidation } from '../../diagnostics/diagnose-request.ts';
import { cancelBody } from '../../origin/first-bytes.ts';
import { platformCacheHit } from '../../origin/platform-cache-hit.ts';
import { type EdgeError, isOperatorOnly } from '../../request/edge-error.ts';
import { type RequestContext, withoutConditions } from '../../request/request-context.ts';
import type { CacheForward, StaleEntry } from '../cache-result.ts';
import { fetchUnderLease, fieldsToFill, markUnconditional, releaseLease } from '../coalescing/lease.ts';
import { knownVerdict } from '../coalescing/outcome.ts';
import { type FromStale, ON_ERROR, openStale } from './from-stale.ts';

export async function revalidate(
  ctx: RequestContext,
  cached: CacheForward,
  stale: StaleEntry,
  pool: RuntimePool,
): Promise<OriginOutcome | FromStale> {
  if (cached.skipsOrigin) {
    const body = await openStale(ctx, stale, ON_ERROR);
    if (body !== null) return { type: 'from-stale', cached, stored: stale.stored, ...body, origin: null };
  }
  // Only the pool that sent a response can revalidate it. A retry may take the request to another pool.
  const isFrom = (other: RuntimePool) => fallbackOf(stale.stored) === ctx.fallbackNameOf(other);
  ctx.preferredBackend = stale.stored.sliced?.backend;
  // A client that gets a private page at this URL has validators of its own.
  const isPrivate =
    cached.reason === 'stale' &&
    withoutConditions(ctx.fields).length < ctx.fields.length &&
    knownVerdict(ctx)?.outcome === 'uncacheable';
  const isConditional = stale.canRevalidate && isFrom(pool) && !isPrivate;
  const fields = isConditional ? ctx.fields : fieldsToFill(ctx, cached);
  const sentFields = isConditional ? fieldsToRevalidate(fields, stale.stored) : fields;
  const mayWait = actionOn(ctx, stale, { type: 'unreachable' }) !== 'serve-stale';
  const outcome = markUnconditional(ctx, await fetchOrigin(ctx, pool, sentFields, mayWait), fields);
  const isNotModified = isConditional && outcome.type === 'responded' && outcome.response.status === 304;
  if (!isNotModified) return serveStaleOnError(ctx, cached, stale, pool, outcome);
  outcome.done();
  recordRevalidation(ctx, stale.stored.fields, false);
  const revalidated = isFrom(outcome.pool) ? await applyNotModified(ctx, cached, stale, outcome) : null;
  if (revalidated !== null) return revalidated;
  discard(stale.body);
  return fetchUnderLease(ctx, cached, outcome.pool, withoutConditions(ctx.fields));
}

/** null if the 304 is about another response, or the stored body is incomplete. */
async function applyNotModified(
  ctx: RequestContext,
  cached: CacheForward,
  stale: StaleEntry,
  origin: OriginResult,
): Promise<FromStale | null> {
  const { requestedAt, receivedAt, response } = origin;
  const isFromPlatformCache = platformCacheHit(origin.backend, response) !== null;
  const update = { fields: response.fields, isFromPlatformCache, request: ctx, requestedAt, receivedAt };
  const freshened = freshen(stale.stored, update, ctx.route.cache);
  if (freshened.type !== 'freshened') return null;
  const { stored, keepMs, notStoredReason } = freshened;
  const body = await openStale(ctx, stale, { keepMs, reason: notStoredReason ?? cached.reason });
  const exchange = { ...update, keyParts: stored.keyParts, response: stored };
  const isWithdrawn =
    notStoredReason !== null &&
    !(isIdentityRefusal(notStoredReason) && concernsOnlyClient(notStoredReason, exchange, ctx.route.cache));
  return body && { type: 'from-stale', cached, stored, ...body, origin, isWithdrawn };
}

/** Handles a revalidation in which the origin has failed, or sent another response. */
async function serveStaleOnError(
  ctx: RequestContext,
  cached: CacheForward,
  stale: StaleEntry,
  pool: RuntimePool,
  outcome: OriginOutcome,
): Promise<OriginOutcome | FromStale> {
  const failure: OriginFailure =
    outcome.type === 'failed' ? { type: 'unreachable' } : { type: 'status', status: outcome.response.status };
  const decision = actionOn(ctx, stale, failure);
  const body = decision === 'serve-stale' ? await openStale(ctx, stale, ON_ERROR) : null;
  const isFailed = outcome.type === 'failed' || outcome.response.status >= 500;
  if (body !== null || ctx.state.isBackground) recordRevalidation(ctx, stale.stored.fields, isFailed);
  if (body !== null) {
    releaseLease(ctx, cached, pool.name);
    if (outcome.type === 'responded') {
      outcome.done();
      cancelBody(outcome.response, outcome.first);
    }
    const { stored } = stale;
    const origin = outcome.type === 'responded' ? outcome : null;
    // The lease is left out, so that no second release can arrive first and hide the failure from those who wait.
    return { type: 'from-stale', cached: { ...cached, lease: null }, stored, ...body, origin };
  }
  discard(stale.body);
  if (outcome.type === 'responded') return outcome;
  releaseLease(ctx, cached, pool.name);
  return decision === 'cannot-revalidate' && isOperatorOnly(outcome.error.code)
    ? cannotRevalidate(outcome.error)
    : outcome;
}

function actionOn(
  { request, fields, edge, route }: RequestContext,
  { stored }: StaleEntry,
  failure: OriginFailure,
) {
  return decideOnOriginFailure(stored, { method: request.method, fields }, failure, edge.now(), route.cache);
}

function cannotRevalidate(cause: EdgeError): OriginOutcome {
  const detail = `Cannot serve the cached response, which must be revalidated first: ${cause.detail}`;
  return { type: 'failed', error: { code: 'cannot-revalidate', detail } };
}
