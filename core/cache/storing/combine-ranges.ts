// Combines a stored body and a range that the origin sent (RFC 9111 §3.4, RFC 9110 §15.3.7) into one response, as if
// the origin had sent it at once.
import { strongMatch } from '../../http/caching/etag.ts';
import { type ContentRange, contentRange, rangeBytes } from '../../http/caching/ranges.ts';
import { varyNames } from '../../http/caching/vary.ts';
import { type Fields, fieldLines, fieldValue } from '../../http/fields.ts';
import { adjoins, PART_FIELDS, partOf, storedRange, withAcceptRanges } from '../partial-responses.ts';
import type { StoredResponse } from '../stored-response.ts';
import { entityTagOf } from '../validators.ts';
import { updatedFields } from './revalidation.ts';
import type { ReceivedResponse } from './storable.ts';

export interface CombinedRanges {
  /** 200 if it is now complete, otherwise 206. */
  readonly response: ReceivedResponse;
  /** Number of bytes of the stored body that come before the new ones, and the stored byte that follows them. */
  readonly bytesBefore: number;
  readonly suffixStart: number;
}

/**
 * Null if the two may not be joined: they need the same strong tag, length and coding, and no gap between them.
 * `bodyBytes`: length of the stored body, which may be complete. O(fields).
 */
export function combineRanges(
  stored: StoredResponse,
  bodyBytes: number,
  { status, fields }: ReceivedResponse,
  receivedAt: number,
): CombinedRanges | null {
  const received = status === 206 ? partOf(fields) : null;
  if (received === null || !isSameRepresentation(stored, fields)) return null;
  const held = storedRange(stored, bodyBytes);
  if (held.completeBytes !== received.completeBytes || !adjoins(held, received)) return null;
  const union: ContentRange = {
    first: Math.min(held.first, received.first),
    last: Math.max(held.last, received.last),
    completeBytes: held.completeBytes,
  };
  return {
    response: responseOf(union, updatedFields(stored.fields, { fields, receivedAt })),
    bytesBefore: Math.max(0, received.first - held.first),
    suffixStart: Math.min(bodyBytes, received.last + 1 - held.first),
  };
}

/**
 * Returns the full response, made of a stored prefix and exactly the remainder that was requested
 * (`fieldsForRemainder`). Null if they do not match.
 */
export function combineRemainder(
  stored: StoredResponse,
  bodyBytes: number,
  rest: ReceivedResponse,
  receivedAt: number,
): ReceivedResponse | null {
  const joined = combineRanges(stored, bodyBytes, rest, receivedAt);
  const isComplete = joined?.response.status === 200 && joined.bytesBefore === bodyBytes;
  return isComplete ? joined.response : null;
}

/** "if they all share the same strong validator". A header that the part does not repeat is unchanged. */
function isSameRepresentation(stored: StoredResponse, fields: Fields): boolean {
  const [ours, theirs] = [entityTagOf(stored.fields), entityTagOf(fields)];
  if (ours === null || theirs === null || !strongMatch(ours, theirs)) return false;
  const coding = fieldValue(fields, 'content-encoding');
  // Some origins use one tag for two codings of a text.
  if (coding !== undefined && coding !== fieldValue(stored.fields, 'content-encoding')) return false;
  return (
    fieldLines(fields, 'vary').length === 0 || String(varyNames(fields)) === String(varyNames(stored.fields))
  );
}

function responseOf(union: ContentRange, fields: Fields): ReceivedResponse {
  const length = ['content-length', String(rangeBytes(union))] as const;
  const kept = fields.filter(([name]) => !PART_FIELDS.includes(name));
  if (rangeBytes(union) === union.completeBytes)
    return { status: 200, fields: [...withAcceptRanges(kept), length] };
  const range = ['content-range', contentRange(union, union.completeBytes)] as const;
  return { status: 206, fields: [...kept, range, length] };
}
