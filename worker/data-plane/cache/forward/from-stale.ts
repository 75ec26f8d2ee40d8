// Prepares a stale cached response to be served after all, because the origin revalidated it (304) or failed
// (stale-if-error). Its body is buffered if it is to be stored again.

import type { StoredResponse } from '../../../../core/cache/stored-response.ts';
import type { OriginResult } from '../../attempts/make-attempt.ts';
import type { RequestContext } from '../../request/request-context.ts';
import type { StoredBody } from '../../streaming/body-source.ts';
import { type Buffered, bufferStored } from '../../streaming/buffer-stored.ts';
import { SharedBodyReader } from '../../streaming/send-shared.ts';
import type { CacheForward, StaleEntry } from '../cache-result.ts';

/** The origin revalidated the response, or failed and the response may be served stale. */
export interface FromStale {
  readonly type: 'from-stale';
  readonly cached: CacheForward;
  readonly stored: StoredResponse;
  /** null for HEAD. */
  readonly body: StoredBody | SharedBodyReader;
  /** The copy to store again, if any. */
  readonly buffered: Buffered | null;
  readonly bodyBytes: number;
  /** The response to the conditional request; null if no origin responded. */
  readonly origin: OriginResult | null;
  /** How long the revalidated response is kept; 0 means that it is not stored again. */
  readonly keepMs: number;
  /** The 304 forbids storing the response, so a stale one is removed. Default false. */
  readonly isWithdrawn?: boolean;
  /** For Cache-Status. */
  readonly reason: string;
}

type Revalidation = Pick<FromStale, 'keepMs' | 'reason'>;

export const ON_ERROR: Revalidation = { keepMs: 0, reason: 'stale-if-error' };

/**
 * Buffers the body if it is to be stored again and memory is available; otherwise it streams. Returns null if the body
 * is incomplete, so that the stale response cannot be served.
 */
export async function openStale(
  { request, edge }: RequestContext,
  { body, bodyBytes }: Pick<StaleEntry, 'body' | 'bodyBytes'>,
  revalidation: Revalidation,
): Promise<(Revalidation & Pick<FromStale, 'body' | 'bodyBytes' | 'buffered'>) | null> {
  const streamed = { ...revalidation, body, bodyBytes, buffered: null };
  if (request.method === 'HEAD') return streamed;
  if (revalidation.keepMs === 0)
    return body instanceof ReadableStream || body?.byteLength === bodyBytes ? streamed : null;
  const buffered = await bufferStored(edge, body, bodyBytes);
  if (buffered === null) return null;
  if (buffered === 'no-memory') return { ...streamed, reason: buffered };
  const clientBody =
    buffered.body instanceof Uint8Array ? buffered.body : new SharedBodyReader(buffered.body, edge.now);
  return { ...streamed, body: clientBody, buffered };
}
