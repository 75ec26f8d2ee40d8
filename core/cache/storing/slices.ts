// Decides how a response above `maxObjectBytes` is cached: as a head in its shard, which has the headers and names a
// generation, and as immutable slices of that generation in a store that may lose any of them. A purge removes only the
// head. The next one has another generation, so the old slices are unreachable even if the origin reuses the ETag.

import { strongMatch } from '../../http/caching/etag.ts';
import { type ByteRange, requestedRanges } from '../../http/caching/ranges.ts';
import { type Fields, fieldValue } from '../../http/fields.ts';
import { fallbackOf } from '../fallback.ts';
import { PART_FIELDS, partOf, withAcceptRanges } from '../partial-responses.ts';
import type { CachePolicy } from '../policy.ts';
import type { ReceivedResponse, SlicedBody, StoredResponse } from '../stored-response.ts';
import { entityTagOf } from '../validators.ts';
import { ACCEPT_ENCODING, fieldsToSelect } from '../variants.ts';
import { withoutRange } from './range-fill.ts';
import { isIdentityRefusal } from './revalidation.ts';
import { decideStorable, type Exchange, type Storable } from './storable.ts';
import { forbidsSharing, isAboutResource } from './supersede.ts';

/** Part of the stored format: a slice's name does not state its offset. */
export const SLICE_BYTES = 4_194_304;

export type SlicedResponse = StoredResponse & { readonly sliced: SlicedBody };

export const isSliced = (stored: StoredResponse): stored is SlicedResponse => stored.sliced !== undefined;

export interface Slice extends ByteRange {
  readonly name: string;
}

/** The slice that contains the byte at `offset`. */
export function sliceAt({ generation, bytes }: SlicedBody, offset: number): Slice {
  const index = Math.floor(offset / SLICE_BYTES);
  const first = index * SLICE_BYTES;
  return { name: `${generation}/${index}`, first, last: Math.min(first + SLICE_BYTES, bytes) - 1 };
}

/** The last byte of the missing slices that follow each other from `slice` on, at most `last`. O(slices). */
export function endOfRun(body: SlicedBody, slice: Slice, last: number, stored: ReadonlySet<string>): number {
  let end = slice.last;
  while (end < last && !stored.has(sliceAt(body, end + 1).name)) end += SLICE_BYTES;
  return Math.min(end, last);
}

/** The shortest range that completes `own` to the whole slice; null if nothing is missing. */
export function gapIn(slice: ByteRange, own: ByteRange): ByteRange | null {
  const first = own.first > slice.first ? slice.first : own.last + 1;
  const last = own.last < slice.last ? slice.last : own.first - 1;
  return first <= last ? { first, last } : null;
}

/** The bytes that a response has of a file with this length; null if its headers do not show that. O(fields). */
export function rangeOfFile({ status, fields }: ReceivedResponse, bytes: number): ByteRange | null {
  // In another unit, such as the items of an API's page, Content-Range says nothing about the bytes of a 200.
  if (status === 206 || /^bytes\b/i.test(fieldValue(fields, 'content-range') ?? '')) {
    const part = partOf(fields);
    return part?.completeBytes === bytes ? part : null;
  }
  return Number(fieldValue(fields, 'content-length')) === bytes ? { first: 0, last: bytes - 1 } : null;
}

/** The length of the whole representation, also if the response has only a part of it. Null if it is unknown. */
export function wholeBytesOf({ status, fields }: ReceivedResponse, bodyBytes: number | null): number | null {
  return (status === 206 ? partOf(fields)?.completeBytes : undefined) ?? bodyBytes;
}

export function hasSeveralRanges(fields: Fields, wholeBytes: number): boolean {
  const requested = requestedRanges(fieldValue(fields, 'range') ?? '', wholeBytes);
  return requested.type === 'ranges' && requested.ranges.length > 1;
}

/** Returns why a response above `maxObjectBytes` cannot be sliced, or null if it can, provided that it is storable. */
export function slicingRefusal(
  { request, response: { status, fields }, keyParts }: Exchange,
  wholeBytes: number,
  maxSlicedBytes: number,
): 'too-large' | 'range' | 'not-sliceable' | null {
  if (wholeBytes > maxSlicedBytes) return 'too-large';
  if (hasSeveralRanges(request.fields, wholeBytes)) return 'range';
  const hasRanges =
    status === 206
      ? fieldValue(request.fields, 'range') !== undefined && partOf(fields) !== null
      : status === 200 && /(?:^|,)\s*bytes\s*(?:,|$)/i.test(fieldValue(fields, 'accept-ranges') ?? '');
  // RFC 9111 §3.4: ranges may be combined only if they have the same strong validator.
  const isVersioned = entityTagOf(fields)?.weak === false;
  return hasRanges && isVersioned && fallbackOf({ keyParts }) === null ? null : 'not-sliceable';
}

/** In a 206 these describe the part. */
const FIELDS_OF_PART = [...PART_FIELDS, 'content-digest', 'content-md5'];

/** The exchange as it would have been without a range, so that the rules for whole responses decide. */
export function asWhole(exchange: Exchange, wholeBytes: number): Exchange {
  const { request, response } = exchange;
  const fields = withAcceptRanges(response.fields.filter(([name]) => !FIELDS_OF_PART.includes(name)));
  return {
    ...exchange,
    request: { ...request, fields: withoutRange(request.fields) },
    response: { status: 200, fields: [...fields, ['content-length', String(wholeBytes)]] },
  };
}

/** The request headers for a range of the head's version. `fields` has no range and no conditions. */
export function fieldsForRange(fields: Fields, head: SlicedResponse, { first, last }: ByteRange): Fields {
  return [
    ...fieldsToSelect(head, fields),
    ['range', `bytes=${first}-${last}`],
    ['if-range', fieldValue(head.fields, 'etag') ?? ''],
  ];
}

export type RangeClass =
  /** The bytes belong to the head, and every client may get them. */
  | 'shared'
  /** They belong to the head, but the rules on storing keep them from other clients. */
  | 'own'
  /** The origin has another version, or sends other bytes. The head must go. */
  | 'changed'
  /** The origin has withdrawn the file, or refuses only this client. The head is stale, and must go. */
  | 'withdrawn'
  /** The response says nothing about the file that other clients get. */
  | 'failed';

/**
 * Classifies the origin's response to `fieldsForRange`. Any response of the head's version that contains the first byte
 * of `range` will do. The caller must check the length of the body. O(fields).
 */
export function classifyRange(
  head: SlicedResponse,
  range: ByteRange,
  exchange: Exchange,
  policy: CachePolicy,
): RangeClass {
  const { status, fields } = exchange.response;
  if (status === 416 && fallbackOf(exchange) === null) return 'changed';
  if (!isAboutResource(head, exchange)) return 'failed';
  // One viewer, such as a bot or one whose link has expired, must not take a fresh file from all others.
  const refused = head.freshUntilAt > exchange.receivedAt ? 'failed' : 'withdrawn';
  // A private response must not go out under the headers of a public one.
  if ((status !== 200 && status !== 206) || forbidsSharing(exchange, policy)) return refused;
  const part = rangeOfFile(exchange.response, head.sliced.bytes);
  const [theirs, ours] = [entityTagOf(fields), entityTagOf(head.fields)];
  const isSame =
    theirs !== null &&
    ours !== null &&
    strongMatch(theirs, ours) &&
    fieldValue(fields, 'content-encoding') === fieldValue(head.fields, 'content-encoding') &&
    part !== null &&
    part.first <= range.first &&
    range.first <= part.last;
  if (!isSame) {
    // A page that an origin shows in place of the file, such as a challenge for bots, has no ETag of a file.
    return status === 200 && theirs === null ? refused : 'changed';
  }
  const whole = asWhole(exchange, head.sliced.bytes);
  const decision = decideStorable(whole, policy);
  // A personal response may have the same ETag. The head's headers show what was to be expected.
  const expected = { ...whole, response: head, requestedAt: head.requestedAt, receivedAt: head.receivedAt };
  if (isPersonal(decision) && !isPersonal(decideStorable(expected, policy))) return refused;
  if (decision.type === 'not-stored') return 'own';
  // The coding is the head's, whichever Accept-Encoding that was fetched with.
  const known = [ACCEPT_ENCODING, ...head.vary.map(([name]) => name)];
  return decision.stored.vary.every(([name]) => known.includes(name)) ? 'shared' : 'changed';
}

/** The response may not be served to other clients without asking the origin, because of who requested it. */
function isPersonal(decision: Storable): boolean {
  return (
    decision.type === 'not-stored' &&
    (decision.reason === 'authorization' || isIdentityRefusal(decision.reason))
  );
}
