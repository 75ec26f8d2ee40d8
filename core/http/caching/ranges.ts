// Parses the Range and Content-Range headers (RFC 9110 §14).
import { trimBlanks } from '../field-syntax.ts';
import { type Fields, fieldValue } from '../fields.ts';

/** Both ends are included: 0 ≤ first ≤ last < length. */
export interface ByteRange {
  readonly first: number;
  readonly last: number;
}

export type RequestedRanges =
  /** The header cannot be parsed, or should not be obeyed: send everything. */
  | { readonly type: 'ignored' }
  /** RFC 9110 §15.5.17: no range overlaps the representation. */
  | { readonly type: 'unsatisfiable' }
  /** In the order of the request, without unsatisfiable ones; at least one. */
  | { readonly type: 'ranges'; readonly ranges: readonly ByteRange[] };

/**
 * RFC 9110 §14.2: "more than two overlapping ranges, or a set of many small ranges that are not listed in ascending
 * order" may be ignored, "since these are indications of either a broken client or a deliberate denial-of-service attack".
 */
const UNORDERED_RANGES_MAX = 16;

const IGNORED: RequestedRanges = { type: 'ignored' };
const INT_RANGE = /^(\d+)-(\d*)$/;
const SUFFIX_RANGE = /^-(\d+)$/;

/** `lengthBytes` of the representation. Never throws. O(n). */
export function requestedRanges(value: string, lengthBytes: number): RequestedRanges {
  // RFC 9110 §14.2: "An origin server MUST ignore a Range header field that contains a range unit it does not
  // understand." §14.1: units have no case.
  const specs = /^bytes=(.*)$/is.exec(value)?.[1]?.split(',').map(trimBlanks);
  if (specs === undefined) return IGNORED;
  const given = specs.filter((spec) => spec !== '');
  if (given.length === 0) return IGNORED;
  const ranges: ByteRange[] = [];
  for (const spec of given) {
    const range = parseRange(spec, lengthBytes);
    if (range === 'ignored') return IGNORED;
    if (range !== 'unsatisfiable') ranges.push(range);
  }
  if (ranges.length === 0) return { type: 'unsatisfiable' };
  const isOrdered = areAscending(ranges);
  if (!isOrdered && given.length > UNORDERED_RANGES_MAX) return IGNORED;
  return isOrdered || areAscending([...ranges].sort((a, b) => a.first - b.first))
    ? { type: 'ranges', ranges }
    : IGNORED;
}

/** RFC 9110 §14.1.2. `ignored`: the range is invalid, or no Content-Range could express it. */
function parseRange(spec: string, lengthBytes: number): ByteRange | 'ignored' | 'unsatisfiable' {
  const suffix = SUFFIX_RANGE.exec(spec);
  if (suffix !== null) {
    const wanted = Number(suffix[1]);
    if (wanted === 0) return 'unsatisfiable';
    // "When a selected representation has zero length, the only satisfiable form of range-spec in a GET request is a
    // suffix-range with a non-zero suffix-length."
    if (lengthBytes === 0) return 'ignored';
    // "If the selected representation is shorter than the specified suffix-length, the entire representation is used."
    return { first: Math.max(0, lengthBytes - wanted), last: lengthBytes - 1 };
  }
  const [, from, to] = INT_RANGE.exec(spec) ?? [];
  if (from === undefined || to === undefined) return 'ignored';
  const first = Number(from);
  // §14.1.1: "An int-range is invalid if the last-pos value is present and less than the first-pos."
  if (to !== '' && Number(to) < first) return 'ignored';
  if (first >= lengthBytes) return 'unsatisfiable';
  return { first, last: to === '' ? lengthBytes - 1 : Math.min(Number(to), lengthBytes - 1) };
}

/** True if each range begins after the end of the one before. */
export function areAscending(ranges: readonly ByteRange[]): boolean {
  return ranges.every(({ first }, i) => first > (ranges[i - 1]?.last ?? -1));
}

export function rangeBytes({ first, last }: ByteRange): number {
  return last - first + 1;
}

/** RFC 9110 §14.4: a range of a representation whose complete length is known. */
export interface ContentRange extends ByteRange {
  readonly completeBytes: number;
}

const CONTENT_RANGE = /^bytes (\d{1,15})-(\d{1,15})\/(\d{1,15})$/i;

/**
 * Null if the value is malformed, contradicts itself ("A Content-Range field value is invalid if it contains a
 * range-resp that has a last-pos value less than its first-pos value, or a complete-length value less than or equal
 * to its last-pos value"), or does not state the complete length.
 */
export function parseContentRange(text: string): ContentRange | null {
  const [, from, to, length] = CONTENT_RANGE.exec(text) ?? [];
  if (from === undefined) return null;
  const [first, last, completeBytes] = [Number(from), Number(to), Number(length)];
  return first <= last && last < completeBytes ? { first, last, completeBytes } : null;
}

/**
 * True if the headers state that the body is only a part, whatever the status. Other units than bytes do not count:
 * APIs number the items of a page with them. O(fields).
 */
export function declaresFragment(fields: Fields): boolean {
  if (isMultipart(fields)) return true;
  return /^bytes\b/i.test(fieldValue(fields, 'content-range') ?? '') && !declaresAllBytes(fields);
}

export function isMultipart(fields: Fields): boolean {
  return /^multipart\/byteranges\b/i.test(fieldValue(fields, 'content-type') ?? '');
}

export function declaresAllBytes(fields: Fields): boolean {
  const range = parseContentRange(fieldValue(fields, 'content-range') ?? '');
  if (range === null || rangeBytes(range) !== range.completeBytes) return false;
  return Number(fieldValue(fields, 'content-length') ?? range.completeBytes) === range.completeBytes;
}

/** RFC 9110 §14.4. */
export function contentRange(range: ByteRange | null, lengthBytes: number): string {
  return range === null ? `bytes */${lengthBytes}` : `bytes ${range.first}-${range.last}/${lengthBytes}`;
}
