// Selects the stored response of a URL that matches a request (RFC 9111 §4.1).

import {
  haveSameNames,
  isSameSelection,
  matchesSelecting,
  type SelectingFields,
} from '../../http/caching/vary.ts';
import type { Fields } from '../../http/fields.ts';
import { haveSameSource } from '../route-scope.ts';
import type { StoredResponse } from '../stored-response.ts';
import { ACCEPT_ENCODING, isBetterCoded, servesCoding } from '../variants.ts';

/**
 * Index of the most recent response whose selecting headers match, or null. A response without Vary matches every
 * request. But if others of the URL do vary, it counts only if it is newer than all of them, because an origin that
 * once forgets Vary must not have that response shown to everyone. `keyParts` of request and response must be equal.
 * O(variants × fields).
 */
export function selectStored(
  stored: readonly StoredResponse[],
  { fields, keyParts }: { readonly fields: Fields; readonly keyParts: SelectingFields },
): number | null {
  const isKeyedAlike = (candidate: StoredResponse) => isSameSelection(candidate.keyParts, keyParts);
  let newestVarying: StoredResponse | null = null;
  for (const candidate of stored) {
    if (candidate.vary.length === 0 || !isKeyedAlike(candidate)) continue;
    if (newestVarying === null || isNewer(candidate, newestVarying)) newestVarying = candidate;
  }
  let selected: number | null = null;
  let best: StoredResponse | null = null;
  for (let i = 0; i < stored.length; i++) {
    const candidate = stored[i] as StoredResponse;
    const isOutdated =
      candidate.vary.length === 0 && newestVarying !== null && !isNewer(candidate, newestVarying);
    if (isOutdated || !isKeyedAlike(candidate) || !matchesRequest(candidate, fields)) continue;
    if (best !== null && !isPreferred(candidate, best)) continue;
    selected = i;
    best = candidate;
  }
  return selected;
}

/**
 * RFC 9111 §4.1: a cache may normalize selecting headers "in a way that is known to have identical semantics". So
 * Accept-Encoding matches if the client accepts the response's coding.
 */
function matchesRequest(stored: StoredResponse, fields: Fields): boolean {
  const { vary } = stored;
  if (matchesSelecting(vary, fields)) return true;
  const unmatched = vary.filter(
    ([name, value]) => name !== ACCEPT_ENCODING || !servesCoding(stored, value, fields),
  );
  return unmatched.length < vary.length && matchesSelecting(unmatched, fields);
}

/** If all variants of a route and pool depend on the same fields, only a coding lets two match one request. */
export function varyOnSameFields(one: StoredResponse, other: StoredResponse): boolean {
  if (!haveSameSource(one, other)) return true;
  return haveSameNames(one.vary, other.vary) && haveSameNames(one.keyParts, other.keyParts);
}

/** For two responses that vary on the same fields. Tries each header with the values that either is known to match. */
export function mayMatchSameRequest(a: StoredResponse, b: StoredResponse): boolean {
  const overlapsIn = ([name, ofA]: SelectingFields[number]): boolean => {
    const ofB = new Map(b.vary).get(name) ?? null;
    const both = [
      { ...a, vary: [[name, ofA] as const] },
      { ...b, vary: [[name, ofB] as const] },
    ];
    const matchesBoth = (value: string | null) =>
      both.every((stored) => matchesRequest(stored, value === null ? [] : [[name, value]]));
    return ofA === ofB || [ofA, ofB, '*'].some(matchesBoth);
  };
  return isSameSelection(a.keyParts, b.keyParts) && a.vary.every(overlapsIn);
}

/**
 * One client with an older coding must not displace the better one for all others. That one gives way once a response
 * has arrived after its expiry, since the origin may have stopped using it.
 */
export function isPreferred(a: StoredResponse, b: StoredResponse): boolean {
  const [newer, older] = isNewer(a, b) ? [a, b] : [b, a];
  const keepsPlace = older.freshUntilAt > newer.receivedAt && isBetterCoded(older, newer);
  return (keepsPlace ? older : newer) === a;
}

/**
 * RFC 9111 §4: "the most recent one (as determined by the Date header field)". If the dates are equal, the one
 * received later.
 */
function isNewer(a: StoredResponse, b: StoredResponse): boolean {
  return a.dateAt === b.dateAt ? a.receivedAt > b.receivedAt : a.dateAt > b.dateAt;
}
