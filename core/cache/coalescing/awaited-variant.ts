// Identifies the response variant (by route, cache key parts and Vary) that a coalesced request waits for. A request
// for the same variant may wait too, without calling the shard that stores the URL. Others must call it, since a stored
// variant may serve them at once.

import { type SelectingFields, selectingFields } from '../../http/caching/vary.ts';
import type { Fields } from '../../http/fields.ts';

export interface WaitingRequest {
  readonly routeId: string;
  readonly fields: Fields;
  readonly keyParts: SelectingFields;
  readonly isAlias: boolean;
  readonly fallback: string | null;
}

export interface AwaitedVariant {
  /** Header names in the Vary of the stale response; none if nothing is stored. */
  readonly vary: readonly string[];
  readonly id: string;
  /** A notice names the isolate that has claimed the lookup for its data center, or the fetch that one waits for. */
  readonly claimant?: string;
  readonly fetchId?: string;
}

export function variantAwaitedBy(request: WaitingRequest, vary: readonly string[]): AwaitedVariant {
  const { routeId, fields, keyParts, isAlias, fallback } = request;
  return { vary, id: JSON.stringify([routeId, keyParts, isAlias, fallback, selectingFields(vary, fields)]) };
}

export function awaitsSame(request: WaitingRequest, { vary, id }: AwaitedVariant): boolean {
  return variantAwaitedBy(request, vary).id === id;
}

/** Returns null unless the text is an `AwaitedVariant` serialized with `JSON.stringify`. */
export function readAwaitedVariant(text: string): AwaitedVariant | null {
  try {
    const { vary, id, claimant, fetchId } = JSON.parse(text);
    const isValid = typeof id === 'string' && vary.every((name: unknown) => typeof name === 'string');
    return isValid ? { vary, id, claimant, fetchId } : null;
  } catch {
    return null;
  }
}
