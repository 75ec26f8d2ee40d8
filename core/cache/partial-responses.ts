// Reads the responses to range requests. A part of a file is never stored, because the next range may come from another
// version. A 206 with every byte counts as the full response, and one of a large file may yield its head (slices.ts).

import {
  type ByteRange,
  type ContentRange,
  declaresAllBytes,
  parseContentRange,
  rangeBytes,
  requestedRanges,
} from '../http/caching/ranges.ts';
import { type Fields, fieldLines, fieldValue } from '../http/fields.ts';
import type { ReceivedResponse } from './stored-response.ts';

/** In a 206 these describe the range, and not the file. */
export const PART_FIELDS: readonly string[] = ['content-range', 'content-length'];

/**
 * Returns the range that a 206 contains, according to its headers. Null if they do not state it, or contradict each
 * other. O(fields).
 */
export function partOf(fields: Fields): ContentRange | null {
  const lines = fieldLines(fields, 'content-range');
  const part = lines.length === 1 ? parseContentRange(lines[0] ?? '') : null;
  if (part === null) return null;
  const length = fieldValue(fields, 'content-length');
  return length === undefined || Number(length) === rangeBytes(part) ? part : null;
}

/**
 * For a 200 that is made from a 206. nginx announces ranges only in a 200, and clients that miss the header do not
 * resume or seek.
 */
export function withAcceptRanges(fields: Fields): Fields {
  return fieldValue(fields, 'accept-ranges') === undefined ? [...fields, ['accept-ranges', 'bytes']] : fields;
}

/** The status and headers that the response would have had without a range (RFC 9110 §15.3.7.3). O(fields). */
export function withoutPart(response: ReceivedResponse): ReceivedResponse {
  if (response.status !== 206) return response;
  return {
    status: 200,
    fields: withAcceptRanges(response.fields.filter(([name]) => name !== 'content-range')),
  };
}

/** True for a 206, unless its headers show that it has every byte. O(fields). */
export function isPart({ status, fields }: ReceivedResponse): boolean {
  if (status !== 206) return false;
  const part = partOf(fields);
  return part === null || rangeBytes(part) < part.completeBytes;
}

/** Returns why the response to a range request says nothing reliable about the whole file, or null if it does. */
export function rangeRefusal(
  requestFields: Fields,
  { status, fields }: ReceivedResponse,
): 'range' | 'content-range' | null {
  if (status === 206) return partOf(fields) === null ? 'content-range' : null;
  // Other statuses may always be about the range and not the resource. So may a 200, if the header cannot be parsed.
  const requested = requestedRanges(fieldValue(requestFields, 'range') ?? '', UNKNOWN_LENGTH);
  if (status !== 200 || requested.type === 'ignored') return 'range';
  if (fieldValue(fields, 'content-range') !== undefined)
    return declaresAllBytes(fields) ? null : 'content-range';
  // RFC 9110 §13.1.5: the client's copy is of another version, so it gets all of this one.
  const version = fieldValue(requestFields, 'if-range');
  const versions = [fieldValue(fields, 'etag'), fieldValue(fields, 'last-modified')];
  if (version !== undefined && !versions.includes(version)) return null;
  // RFC 9110 §14.2: an origin may ignore the header and send everything. But some send the range with status 200, so
  // the length must rule that out.
  const length = Number(fieldValue(fields, 'content-length') ?? Number.NaN);
  const rulesOut = (range: ByteRange): boolean =>
    rangeBytes(range) === UNKNOWN_LENGTH || length > rangeBytes(range);
  return requested.type !== 'ranges' || requested.ranges.every(rulesOut) ? null : 'range';
}

const UNKNOWN_LENGTH = Number.MAX_SAFE_INTEGER;

/** The length that the body must have according to the range in its headers. Null without a range. */
export function declaredRangeBytes({ status, fields }: ReceivedResponse): number | null {
  const part = status === 206 ? partOf(fields) : null;
  return part && rangeBytes(part);
}
