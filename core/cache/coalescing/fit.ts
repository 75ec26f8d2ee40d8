// Decides whether the response of a running fetch can serve a waiting request, by the rules for stored responses.
import { requestedRanges } from '../../http/caching/ranges.ts';
import { fieldValue } from '../../http/fields.ts';
import type { KeyedRequest } from '../bypass.ts';
import type { ReusePolicy } from '../policy.ts';
import { decideReuse } from '../serving/reuse.ts';
import type { StoredResponse } from '../stored-response.ts';
import { isPartialRequest } from '../storing/range-fill.ts';
import { entityTagOf } from '../validators.ts';
import type { SharedResponse } from './local-fetch.ts';
import type { SharedBody } from './shared-body.ts';

/** `later`: it is worth waiting until more has arrived, or the response is stored. `never`: the next one will not fit either. */
export type Fit = 'now' | 'later' | 'other-variant' | 'too-old' | 'never';

/** Requests that need a newer response start at most one fetch in this time. */
const REFETCH_MS = 1_000;
const TOO_OLD = new Set(['stale', 'request-no-cache', 'request-max-age']);
/** A range is served if it begins at most this far beyond the last byte received. */
const NEAR_BYTES = 1_048_576;
const LENGTH_WAIT_MS = 1_000;
const USED_AS_IT_ARRIVES = /^\s*text\/(?:html|event-stream)\b/i;

export function fitOf(
  { stored, body }: SharedResponse,
  request: KeyedRequest,
  policy: ReusePolicy,
  nowMs: number,
): Fit {
  const { decision } = decideReuse(request, [stored], nowMs, policy);
  const isWhole = body instanceof Uint8Array;
  if (decision.type !== 'hit') {
    if (['vary-miss', 'uri-miss'].includes(decision.reason)) return 'other-variant';
    if (!TOO_OLD.has(decision.reason) || stored.freshUntilAt <= stored.receivedAt) return 'never';
    return !isWhole && body.end === 'open' && nowMs - stored.receivedAt >= REFETCH_MS ? 'too-old' : 'later';
  }
  if (isWhole) return 'now';
  const isReady = isPartialRequest(request)
    ? isRangeNear(request, body)
    : !waitsForLength(stored, body, nowMs);
  return isReady ? 'now' : 'later';
}

function isRangeNear({ fields }: KeyedRequest, body: SharedBody): boolean {
  if (body.lengthBytes === null) return false;
  const requested = requestedRanges(fieldValue(fields, 'range') ?? '', body.lengthBytes);
  const [range, second] = requested.type === 'ranges' ? requested.ranges : [];
  return range !== undefined && second === undefined && range.first <= body.receivedBytes + NEAR_BYTES;
}

/**
 * True while a request should not yet stream the shared body. A body of unknown length may outgrow the cache, and
 * without a strong ETag a second fetch may differ, so its readers would be tied to the slowest. Most such bodies soon
 * end or outgrow the cache.
 */
export function waitsForLength(
  { fields, receivedAt, freshUntilAt }: StoredResponse,
  body: SharedBody,
  nowMs: number,
): boolean {
  if (body.lengthBytes !== null || body.end !== 'open') return false;
  // If memory is short, a body that would fit the cache may pass through, and only its readers get it.
  if (body.pressure !== 'none') return false;
  // The response must still be fresh after the wait.
  const waitMs = Math.min(LENGTH_WAIT_MS, (freshUntilAt - receivedAt) / 2);
  if (nowMs - receivedAt >= waitMs || entityTagOf(fields)?.weak === false) return false;
  return !USED_AS_IT_ARRIVES.test(fieldValue(fields, 'content-type') ?? '');
}
