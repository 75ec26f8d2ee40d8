// Decides whether a request for a part should bring the complete response into the cache, so that later requests for
// other parts find it there. Video players ask only for parts; if only parts were stored, each would replace the one
// before.

import { type Part, rangeBytes, requestedRanges } from '../../http/caching/ranges.ts';
import { type Fields, fieldValue } from '../../http/fields.ts';
import { asksForRange, type CacheableRequest } from '../bypass.ts';
import { PART_FIELDS, partOf } from '../parts.ts';
import type { CachePolicy } from '../policy.ts';
import { decideStorable, type Exchange } from './storable.ts';

/** Browsers start a video like this: they ask for everything, as a 206. */
const ALL = /^bytes=0+-$/i;

/** True if less than everything from the first byte on is asked for. O(fields). */
export function asksForPart(request: CacheableRequest): boolean {
  return asksForRange(request) && !ALL.test(fieldValue(request.fields, 'range') ?? '');
}

/** The same request for the complete response. O(fields); copies nothing if it asks for that already. */
export function withoutRange(fields: Fields): Fields {
  const isOfRange = ([name]: Fields[number]): boolean => name === 'range' || name === 'if-range';
  return fields.some(isOfRange) ? fields.filter((line) => !isOfRange(line)) : fields;
}

export type WholeWish =
  /** `bytesMax`: the most bytes it may take. */
  | { readonly type: 'bring'; readonly bytesMax: number }
  | { readonly type: 'leave'; readonly reason: 'whole-too-large' | null };

const LEAVE: WholeWish = { type: 'leave', reason: null };

/** `exchange` is the range request and its response. O(fields). */
export function wishForWhole(exchange: Exchange, policy: CachePolicy, objectBytesMax: number): WholeWish {
  const { request, response } = exchange;
  if (response.status !== 206 || !asksForPart(request)) return LEAVE;
  const part = partOf(response.fields);
  // A response with several ranges does not state the complete length, but the full response will.
  if (part === null) {
    return isOfSeveral(response.fields) ? { type: 'bring', bytesMax: objectBytesMax } : LEAVE;
  }
  if (rangeBytes(part) === part.completeBytes || !isWhatWasAsked(part, request)) return LEAVE;
  const { completeBytes } = part;
  if (completeBytes > objectBytesMax) return { type: 'leave', reason: 'whole-too-large' };
  const fields = response.fields.filter(([name]) => !PART_FIELDS.includes(name));
  const whole = {
    ...exchange,
    request: { ...request, fields: withoutRange(request.fields) },
    response: { status: 200, fields: [...fields, ['content-length', String(completeBytes)] as const] },
  };
  const isOfUse = decideStorable(whole, policy).type === 'storable';
  return isOfUse ? { type: 'bring', bytesMax: completeBytes } : LEAVE;
}

function isOfSeveral(fields: Fields): boolean {
  return /^multipart\/byteranges\b/i.test(fieldValue(fields, 'content-type') ?? '');
}

/** The part may end earlier than asked. An origin that starts elsewhere might do so again. */
function isWhatWasAsked({ first, completeBytes }: Part, { fields }: CacheableRequest): boolean {
  const asked = requestedRanges(fieldValue(fields, 'range') ?? '', completeBytes);
  return asked.type === 'ranges' && asked.ranges[0]?.first === first;
}
