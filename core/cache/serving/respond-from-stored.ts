// Builds the client's response from a stored one: the full body, ranges, no body, or 304 if the client already has it
// (RFC 9111 §4, §4.3.2; RFC 9110 §13.2.2 for the order of conditions).
import {
  listsMalformedTag,
  parseEntityTag,
  parseEntityTagList,
  strongMatch,
  weakMatch,
} from '../../http/caching/etag.ts';
import {
  areAscending,
  type ByteRange,
  contentRange,
  type RequestedRanges,
  requestedRanges,
} from '../../http/caching/ranges.ts';
import { type Fields, fieldLines, fieldValue } from '../../http/fields.ts';
import { parseHttpDate } from '../../http/http-date.ts';
import type { CacheableRequest } from '../bypass.ts';
import { ageSecondsOf, type StoredResponse } from '../stored-response.ts';
import { entityTagOf, lastModifiedAt } from '../validators.ts';

export type ServedBody =
  /** For HEAD, 304 and 416. */
  | { readonly type: 'none' }
  | { readonly type: 'whole' }
  | { readonly type: 'range'; readonly range: ByteRange }
  /** RFC 9110 §14.6. `contentType` is sent with each part; null if the response has none. */
  | {
      readonly type: 'ranges';
      readonly ranges: readonly RangeOfBody[];
      readonly contentType: string | null;
    };

export interface RangeOfBody {
  readonly range: ByteRange;
  readonly contentRange: string;
}

export interface ServedResponse {
  readonly status: number;
  /** Without Content-Length if the body is not complete, and without Content-Type if there are several ranges. */
  readonly fields: Fields;
  readonly body: ServedBody;
}

/**
 * A 304 has all headers but these. A client updates its copy with them, and a browser checks CORS against the 304
 * itself.
 */
const OF_BODY = [
  'content-length',
  'content-type',
  'content-encoding',
  'content-language',
  'content-range',
  'content-md5',
  'content-digest',
  'repr-digest',
  'digest',
];

/**
 * Ranges that are not in ascending order are assembled in memory. If the full response is larger than this, all of it is
 * sent, as RFC 9110 §14.2 permits.
 */
const MULTIPART_BYTES_MAX = 4_194_304;

/** `bodyBytes` is the length of the stored body. O(fields). */
export function respondFromStored(
  stored: StoredResponse,
  request: CacheableRequest,
  bodyBytes: number,
  nowMs: number,
): ServedResponse {
  // RFC 9111 §4: "When a stored response is used to satisfy a request without validation, a cache MUST generate an Age
  // header field"; with validation it does no harm.
  const age = ['age', String(ageSecondsOf(stored, nowMs))] as const;
  const fields = [...stored.fields, age];
  // A stored cookie was set for the client that fetched the response.
  if (isNotModified(stored, request, nowMs))
    return { status: 304, fields: without(fields, 'set-cookie', ...OF_BODY), body: { type: 'none' } };
  // RFC 9110 §14.2: "A server MUST ignore a Range header field received with a request method that is unrecognized or
  // for which range handling is not defined. For this specification, GET is the only method".
  if (request.method === 'HEAD') return { status: stored.status, fields, body: { type: 'none' } };
  const ranged = rangeResponse(stored, request, fields, stored.sliced?.bytes ?? bodyBytes, nowMs);
  return ranged ?? { status: stored.status, fields, body: { type: 'whole' } };
}

/**
 * True if the request always gets the full response with its stored status and headers plus Age, so that it can be
 * prebuilt. O(fields).
 */
export function isPlainFullRequest({ method, fields }: CacheableRequest): boolean {
  return method === 'GET' && !fields.some(([name]) => RANGE_AND_CONDITION_FIELDS.has(name));
}

const RANGE_AND_CONDITION_FIELDS = new Set(['range', 'if-none-match', 'if-modified-since']);

/** RFC 9110 §13.2.2 step 5. Returns null if the full body should be sent. */
function rangeResponse(
  stored: StoredResponse,
  request: CacheableRequest,
  fields: Fields,
  completeBytes: number,
  nowMs: number,
): ServedResponse | null {
  const requested = rangesToServe(stored, request, completeBytes, nowMs);
  if (requested === null) return null;
  if (requested.type === 'unsatisfiable') {
    const kept = fields.filter(([name]) => name === 'age' || name === 'date');
    const none = ['content-range', contentRange(null, completeBytes)] as const;
    return { status: 416, fields: [...kept, none], body: { type: 'none' } };
  }
  const ranges = requested.ranges.map((range) => ({
    range,
    contentRange: contentRange(range, completeBytes),
  }));
  const [one] = ranges;
  if (ranges.length === 1 && one !== undefined) {
    const kept = without(fields, 'content-length', 'content-range');
    const which = ['content-range', one.contentRange] as const;
    return { status: 206, fields: [...kept, which], body: { type: 'range', range: one.range } };
  }
  const kept = without(fields, 'content-length', 'content-range', 'content-type');
  const contentType = fieldLines(fields, 'content-type')[0] ?? null;
  return { status: 206, fields: kept, body: { type: 'ranges', ranges, contentType } };
}

/**
 * Null if the full response is requested, or must be sent. RFC 9110 §13.2.2: "the result … would be a 200 (OK)
 * response": other responses have no ranges.
 */
function rangesToServe(
  stored: StoredResponse,
  request: CacheableRequest,
  completeBytes: number,
  nowMs: number,
): Exclude<RequestedRanges, { type: 'ignored' }> | null {
  const value = fieldValue(request.fields, 'range');
  if (value === undefined || stored.status !== 200 || !ifRangeHolds(stored, request, nowMs)) return null;
  const requested = requestedRanges(value, completeBytes);
  if (requested.type === 'ignored') return null;
  const isUnordered = requested.type === 'ranges' && !areAscending(requested.ranges);
  return isUnordered && completeBytes > MULTIPART_BYTES_MAX ? null : requested;
}

function without(fields: Fields, ...names: readonly string[]): Fields {
  return fields.filter(([name]) => !names.includes(name));
}

/**
 * RFC 9110 §13.1.5: "if the validator given … matches the current validator". A tag must match by the strong
 * comparison; a date must equal our Last-Modified, which must be strong (§8.8.2.2: at least a second before Date).
 */
function ifRangeHolds(stored: StoredResponse, { fields }: CacheableRequest, nowMs: number): boolean {
  const lines = fieldLines(fields, 'if-range');
  const [line] = lines;
  if (line === undefined) return true;
  if (lines.length > 1) return false;
  const tag = parseEntityTag(line);
  if (tag !== null) {
    const own = entityTagOf(stored.fields);
    return own !== null && strongMatch(tag, own);
  }
  const sinceAt = parseHttpDate(line, nowMs);
  const modifiedAt = lastModifiedAt(stored.fields, nowMs);
  return sinceAt !== null && sinceAt === modifiedAt && stored.dateAt - modifiedAt >= 1_000;
}

/**
 * The headers of the 304 that stands in for an origin's response, which was fetched without the client's conditions.
 * Null if the client needs the response. It was made for this client, so cookies and the like stay.
 */
export function notModifiedFields(
  { status, fields }: Pick<StoredResponse, 'status' | 'fields'>,
  request: CacheableRequest,
  nowMs: number,
): Fields | null {
  // The response may be uncacheable, so only its own validators count.
  if (status !== 200 || !isNotModified({ status, fields, dateAt: Infinity }, request, nowMs)) return null;
  return without(fields, ...OF_BODY);
}

/** RFC 9110 §13.2.2 steps 3 and 4 for GET and HEAD; §13.2.1: only if the response would otherwise be 2xx. */
function isNotModified(
  stored: Pick<StoredResponse, 'status' | 'fields' | 'dateAt'>,
  request: CacheableRequest,
  nowMs: number,
): boolean {
  if (stored.status < 200 || stored.status > 299) return false;

  // RFC 9110 §13.1.2: "false if one of the listed tags matches the entity tag of the selected representation", weakly.
  const ifNoneMatch = fieldValue(request.fields, 'if-none-match');
  if (ifNoneMatch !== undefined) {
    const tags = parseEntityTagList(ifNoneMatch);
    if (tags === '*') return true;
    const own = entityTagOf(stored.fields);
    if (own === null) return listsMalformedTag(ifNoneMatch, fieldValue(stored.fields, 'etag') ?? '');
    return (tags ?? []).some((tag) => weakMatch(tag, own));
  }

  // RFC 9110 §13.1.3: ignored if it is not a valid date, or if there is an If-None-Match.
  const ifModifiedSince = fieldLines(request.fields, 'if-modified-since');
  if (ifModifiedSince.length !== 1) return false;
  const sinceAt = parseHttpDate(ifModifiedSince[0] ?? '', nowMs);
  if (sinceAt === null) return false;
  // RFC 9111 §4.3.2: if there is no Last-Modified, Date or else the time of receipt is used.
  return (lastModifiedAt(stored.fields, nowMs) ?? stored.dateAt) <= sinceAt;
}
