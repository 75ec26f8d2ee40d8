// Parses Vary (RFC 9110 §12.5.5), and normalizes and compares the request headers that it names ("selecting" headers),
// by which the cache distinguishes the variants of a URL (RFC 9111 §4.1).
import { isToken, listMembers, splitOutsideQuotes } from '../field-syntax.ts';
import { type Fields, fieldLines, linesByName } from '../fields.ts';

/** Names and normalized values of the request's headers. Null = the request does not have the header. */
export type SelectingFields = readonly (readonly [name: string, value: string | null])[];

/** Header names in lower case, sorted and without repetitions. '*' if a member is "*" or is not a header name. */
export function varyNames(fields: Fields): '*' | readonly string[] {
  const names = new Set<string>();
  for (const line of fieldLines(fields, 'vary')) {
    for (const member of listMembers(line)) {
      // A name that cannot be parsed cannot be compared either.
      if (member === '*' || !isToken(member)) return '*';
      names.add(member.toLowerCase());
    }
  }
  return [...names].sort();
}

export function selectingFields(names: readonly string[], requestFields: Fields): SelectingFields {
  const linesOf = lineFinder(requestFields, names.length);
  return names.map((name) => [name, selectingValue(name, linesOf(name))]);
}

/** Up to this many searches are cheaper than an index. A client's spellings of a name can add thousands to Vary. */
const SEARCHES_MAX = 8;

function lineFinder(fields: Fields, searches: number): (name: string) => readonly string[] {
  if (searches <= SEARCHES_MAX) return (name) => fieldLines(fields, name);
  const lines = linesByName(fields);
  return (name) => lines.get(name) ?? [];
}

/**
 * RFC 9111 §4.1: joins the lines and removes white space around commas, except inside quotes. "normalizing … in a way
 * that is known to have identical semantics": order and case count in every header but Accept-Encoding. Origins choose
 * the first of several languages, for example.
 */
export function selectingValue(name: string, lines: readonly string[]): string | null {
  if (lines.length === 0) return null;
  const text = lines.join(',');
  if (name === 'accept-encoding') {
    if (lastCodings.text !== text) lastCodings = { text, normalized: normalizedCodings(text) };
    return lastCodings.normalized;
  }
  // Releases up to 0.9.0 stored languages sorted, and without spaces. The space keeps such a list from matching a
  // client that sends the languages in that order.
  return splitOutsideQuotes(text, ',').join(name === 'accept-language' ? ', ' : ',');
}

/** Nearly all browsers send the same list, and every hit compares it. */
let lastCodings = { text: '', normalized: '' };

/** RFC 9110 §12.5.3: order, case and inner spaces have no meaning. */
function normalizedCodings(text: string): string {
  return splitOutsideQuotes(text, ',')
    .map((member) => member.toLowerCase().replace(/[ \t]+/g, ''))
    .filter((member) => member !== '')
    .sort()
    .join(',');
}

/**
 * RFC 9111 §4.1: true if every selecting header of the stored response has the same value in this request. O(fields).
 */
export function matchesSelecting(stored: SelectingFields, requestFields: Fields): boolean {
  const linesOf = lineFinder(requestFields, stored.length);
  return stored.every(([name, value]) => selectingValue(name, linesOf(name)) === value);
}

/** Both must be sorted by name. */
export function isSameSelection(a: SelectingFields, b: SelectingFields): boolean {
  return a.length === b.length && a.every(([name, value], i) => b[i]?.[0] === name && b[i]?.[1] === value);
}

export function haveSameNames(one: SelectingFields, other: SelectingFields): boolean {
  return one.length === other.length && one.every(([name], i) => other[i]?.[0] === name);
}

/** True if a value has bytes that are not UTF-8. They arrive as U+FFFD, so different values would look alike. */
export function isUndecodable(selecting: SelectingFields): boolean {
  return selecting.some(([, value]) => value?.includes('\ufffd'));
}
