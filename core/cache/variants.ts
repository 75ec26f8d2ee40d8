// Decides by which request headers a response is stored (RFC 9111 §4.1), and which clients its content coding serves.
// Clients spell Accept-Encoding in many ways that lead to the same bytes, so the coding counts and not the spelling.
import { isAcceptable } from '../http/accept-encoding.ts';
import { type SelectingFields, selectingFields, varyNames } from '../http/caching/vary.ts';
import { type Fields, fieldValue } from '../http/fields.ts';
import type { CachePolicy } from './policy.ts';

export const ACCEPT_ENCODING = 'accept-encoding';

interface Coded {
  readonly status: number;
  readonly fields: Fields;
}

/** The names in Vary that the route does not ignore. */
export function varyNamesUnder(fields: Fields, { ignoreVary }: CachePolicy): '*' | readonly string[] {
  const names = varyNames(fields);
  if (names === '*' || ignoreVary === undefined) return names;
  return names.filter((name) => !ignoreVary.some((ignored) => ignored.toLowerCase() === name));
}

/**
 * The request's values by which its response is stored. `variesByCoding`: a cached response of the URL does, which this
 * one must not hide. O(fields).
 */
export function selectingFieldsOf(
  response: Coded,
  request: Fields,
  policy: CachePolicy,
  variesByCoding = false,
): '*' | SelectingFields {
  const names = varyNamesUnder(response.fields, policy);
  if (names === '*') return names;
  const accepted = fieldValue(request, ACCEPT_ENCODING) ?? '';
  const coding = codingOf(response);
  const isNegotiated = coding !== null && isAcceptable(coding, accepted);
  // nginx compresses without Vary by default.
  // A redirect is not compressed, but is a variant beside the page's only if it varies by the same headers.
  const isImplied = variesByCoding
    ? coding !== null || names.length > 0
    : isNegotiated && coding !== 'identity';
  const all = isImplied && !names.includes(ACCEPT_ENCODING) ? [...names, ACCEPT_ENCODING].sort() : names;
  const selecting = selectingFields(all, request);
  if (!isNegotiated) return selecting;
  // One value stands for all that lead to this response, so that they replace each other.
  const value = coding !== 'identity' ? coding : isAcceptable('gzip', accepted) ? 'gzip' : null;
  return selecting.map((field) => (field[0] === ACCEPT_ENCODING ? [ACCEPT_ENCODING, value] : field));
}

/** `fetchedFor` is the stored value of Accept-Encoding. O(fields). */
export function servesCoding(stored: Coded, fetchedFor: string | null, request: Fields): boolean {
  const coding = codingOf(stored);
  const accepted = fieldValue(request, ACCEPT_ENCODING) ?? '';
  if (coding === null || !isAcceptable(coding, accepted)) return false;
  // What was fetched for a client without compression may well be available with it.
  return (
    coding !== 'identity' || !isAcceptable('gzip', accepted) || /(?:^|,)gzip(?:,|$)/.test(fetchedFor ?? '')
  );
}

/**
 * The headers with which a client fetches more of a stored body. A response serves clients with other preferences than
 * those that selected it, and for theirs the origin would send another coding. O(fields).
 */
export function fieldsToSelect({ fields }: Coded, request: Fields): Fields {
  const coding = fieldValue(fields, 'content-encoding') || 'identity';
  return [...request.filter(([name]) => name !== ACCEPT_ENCODING), [ACCEPT_ENCODING, coding]];
}

/** From the worst. Brotli, Zstandard and any other rank above them. */
const OLDER_CODINGS = ['identity', 'deflate', 'gzip'];

/** True if both are successful, and `a` is compressed better. */
export function isBetterCoded(a: Coded, b: Coded): boolean {
  const [ofA, ofB] = [codingOf(a), codingOf(b)];
  if (ofA === null || ofB === null || !OLDER_CODINGS.includes(ofB)) return false;
  return !OLDER_CODINGS.slice(0, OLDER_CODINGS.indexOf(ofB) + 1).includes(ofA);
}

/** Null for an error or a redirect, which may be about the header itself. */
function codingOf({ status, fields }: Coded): string | null {
  return status < 300 ? (fieldValue(fields, 'content-encoding')?.toLowerCase() ?? 'identity') : null;
}
