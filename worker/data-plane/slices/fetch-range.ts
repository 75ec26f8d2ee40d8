// Fetches a range of a sliced response from the origin, and makes sure that it belongs to the head's version.

import { fieldsToRefresh } from '../../../core/cache/storing/revalidation.ts';
import {
  classifyRange,
  fieldsForRange,
  rangeOfFile,
  type SlicedResponse,
} from '../../../core/cache/storing/slices.ts';
import type { ByteRange } from '../../../core/http/caching/ranges.ts';
import { evictInAllProcesses } from '../../processes/peer-purge.ts';
import { fetchOrigin } from '../attempts/fetch-origin.ts';
import type { OriginResult } from '../attempts/make-attempt.ts';
import { selectPool } from '../attempts/select-pool.ts';
import { exchangeOf } from '../cache/exchange.ts';
import { removeStale } from '../cache/fill/superseded.ts';
import { purgeKeys } from '../cache/shard/purge-keys.ts';
import { readStored } from '../cache/shard/read-stored.ts';
import { lookUp } from '../cache/shard/send-lookup.ts';
import { urlNameIn } from '../diagnostics/diagnose-request.ts';
import { cancelBody } from '../origin/first-bytes.ts';
import type { EdgeError } from '../request/edge-error.ts';
import type { RequestContext } from '../request/request-context.ts';
import type { Truncation } from '../streaming/download.ts';
import { OriginRun } from './origin-run.ts';

export interface RangeFailure {
  readonly type: 'failed';
  readonly cause: Truncation;
  /** For a client that has no headers yet. Without it, the origin is asked for the client's own response. */
  readonly error?: EdgeError;
}

/** `onUnshared` is called as soon as it is known that no other viewer gets bytes from this request. */
export async function fetchRange(
  client: RequestContext,
  head: SlicedResponse,
  range: ByteRange,
  onUnshared = () => {},
): Promise<OriginRun | RangeFailure> {
  const policy = client.route.cache;
  const ctx = client.forCache((fields) =>
    fieldsToRefresh({ fields, credentials: client.credentials }, head, policy),
  );
  ctx.preferredBackend = head.sliced.backend;
  const fields = fieldsForRange(ctx.fields, head, range);
  const origin = await fetchOrigin(ctx, await selectPool(ctx), fields);
  client.state.attempts = ctx.state.attempts;
  client.state.pool = ctx.state.pool;
  client.state.backend = ctx.state.backend;
  const rangeClass =
    origin.type === 'failed' ? 'failed' : classifyRange(head, range, exchangeOf(ctx, origin, fields), policy);
  const isShared = rangeClass === 'shared';
  if (!isShared) onUnshared();
  if (origin.type === 'failed') return { type: 'failed', cause: 'origin-aborted', error: origin.error };
  const { response, first } = origin;
  const run = isShared || rangeClass === 'own' ? runOf(ctx, head, origin, isShared) : null;
  if (run !== null) return run;
  cancelBody(response, first);
  origin.done();
  if (rangeClass === 'changed') await invalidateHead(ctx, head);
  if (rangeClass === 'withdrawn')
    await removeStale(ctx, { key: ctx.keyedUrl.key, lease: null, hasFreshVariant: false }, head);
  const isChanged = rangeClass === 'changed' || rangeClass === 'withdrawn';
  return { type: 'failed', cause: isChanged ? 'origin-changed' : 'origin-aborted' };
}

/** The body of a response that belongs to the head. Null if it has none. */
export function runOf(
  ctx: RequestContext,
  head: SlicedResponse,
  origin: OriginResult,
  isShared = true,
): OriginRun | null {
  const range = rangeOfFile(origin.response, head.sliced.bytes);
  return range && origin.response.body && new OriginRun(ctx, origin, range, isShared);
}

export async function invalidateHead(ctx: RequestContext, head: SlicedResponse): Promise<void> {
  const { edge, executionCtx } = ctx;
  const { key } = ctx.keyedUrl;
  const { generation } = head.sliced;
  if (edge.urls.openFile(key, edge.now()).recordChange(generation, head.requestedAt, edge.now())) {
    const detail = { url: urlNameIn(ctx) };
    edge.telemetry.event(
      { at: edge.now(), type: 'slicing-paused', subject: ctx.route.id, detail },
      executionCtx,
    );
  }
  const lookup = await lookUp(ctx, {
    level: 'linearizable',
    method: 'HEAD',
    keyParts: head.keyParts,
    fallback: null,
  });
  // A slow download notices the change late, and must not purge the version that has replaced its own.
  if (lookup.type === 'decision' && readStored(lookup.meta ?? '')?.sliced?.generation !== generation)
    await evictInAllProcesses(edge, { keys: [key], seen: [[lookup.groupId, lookup.bookmark]] });
  else await purgeKeys(ctx, new Set([key]));
}
