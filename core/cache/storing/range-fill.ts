// Decides whether a range request should trigger a background fill of the full response, so that later requests for
// other ranges hit the cache. Video players request only ranges, and those are never stored.

import { type ContentRange, isMultipart, rangeBytes, requestedRanges } from '../../http/caching/ranges.ts';
import { type Fields, fieldValue } from '../../http/fields.ts';
import { type CacheableRequest, isRangeRequest } from '../bypass.ts';
import { PART_FIELDS, partOf, rangeRefusal } from '../partial-responses.ts';
import type { CachePolicy } from '../policy.ts';
import { decideStorable, type Exchange } from './storable.ts';

/** Browsers start a video like this: they request all bytes, as a 206. */
const ALL = /^bytes=0+-$/i;

/** True for a range request other than `bytes=0-`. O(fields). */
export function isPartialRequest(request: CacheableRequest): boolean {
  return isRangeRequest(request) && !ALL.test(fieldValue(request.fields, 'range') ?? '');
}

/** Removes the range from a request's headers. O(fields); copies nothing if there is none. */
export function withoutRange(fields: Fields): Fields {
  const isOfRange = ([name]: Fields[number]): boolean => name === 'range' || name === 'if-range';
  return fields.some(isOfRange) ? fields.filter((line) => !isOfRange(line)) : fields;
}

export type BackgroundFillDecision =
  /** `bytesMax` is the most bytes that the fill may fetch. */
  | { readonly type: 'fill'; readonly bytesMax: number }
  | { readonly type: 'skip'; readonly reason: 'whole-too-large' | null };

const NO_FILL: BackgroundFillDecision = { type: 'skip', reason: null };

/** `exchange` is the range request and its response. O(fields). */
export function decideBackgroundFill(
  exchange: Exchange,
  policy: CachePolicy,
  objectBytesMax: number,
): BackgroundFillDecision {
  const { request, response } = exchange;
  if (!isPartialRequest(request) || !mayBeFragment(exchange)) return NO_FILL;
  const part = partOf(response.fields);
  if (part !== null && (rangeBytes(part) === part.completeBytes || !startsAsRequested(part, request)))
    return NO_FILL;
  // A response with several ranges does not state the complete length, but the full response will.
  if (part === null && isMultipart(response.fields)) return { type: 'fill', bytesMax: objectBytesMax };
  if (part === null && response.status === 206) return NO_FILL;
  const knownBytes = part?.completeBytes ?? Number(fieldValue(response.fields, 'content-length') ?? 0);
  if (knownBytes > objectBytesMax) return { type: 'skip', reason: 'whole-too-large' };
  const fullExchange = {
    ...exchange,
    request: { ...request, fields: withoutRange(request.fields) },
    response: { status: 200, fields: response.fields.filter(([name]) => !PART_FIELDS.includes(name)) },
  };
  const full = decideStorable(fullExchange, policy);
  // An origin that ignores ranges would send a response that is never fresh twice for each request.
  const isOfUse =
    full.type === 'storable' && (response.status === 206 || full.stored.freshUntilAt > exchange.receivedAt);
  return isOfUse ? { type: 'fill', bytesMax: part?.completeBytes ?? objectBytesMax } : NO_FILL;
}

function mayBeFragment({ request, response }: Exchange): boolean {
  return response.status === 200 ? rangeRefusal(request.fields, response) !== null : response.status === 206;
}

/** The range may end earlier than requested. An origin that starts at another offset might do so again. */
function startsAsRequested({ first, completeBytes }: ContentRange, { fields }: CacheableRequest): boolean {
  const requested = requestedRanges(fieldValue(fields, 'range') ?? '', completeBytes);
  return requested.type === 'ranges' && requested.ranges[0]?.first === first;
}
