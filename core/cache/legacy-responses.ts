// Decides which responses stored by releases up to 0.2.0 are safe to use. These name neither their pool nor, in most cases,
// their route, and they do not record whether their request was personal.
import { responseControl } from '../http/caching/targeted-control.ts';
import { isSameSelection, type SelectingFields } from '../http/caching/vary.ts';
import { fallbackOf, withFallback } from './fallback.ts';
import { explicitLifetimeMs } from './freshness.ts';
import type { LegacyRules } from './policy.ts';
import type { StoredResponse } from './stored-response.ts';

export function isLegacy(stored: StoredResponse): boolean {
  return stored.mayBePersonal === undefined;
}

/**
 * Returns the legacy response with this request's cache key parts, or null if it is another request's or may be unsafe.
 * It is never served stale, because those releases kept personal responses that were never fresh, and pages that the
 * origin had withdrawn.
 */
export function upgradeLegacy(
  stored: StoredResponse,
  keyParts: SelectingFields,
  rules: LegacyRules,
): StoredResponse | null {
  const fallback = fallbackOf(stored);
  const wanted = fallbackOf({ keyParts }) === null ? withFallback(keyParts, fallback) : keyParts;
  const legacyParts = wanted.filter(([name]) => !rules.omittedParts.includes(name));
  if (!isSameSelection(stored.keyParts, legacyParts) || stored.requestedAt < rules.routedSince) return null;
  const ttlMs = explicitLifetimeMs({
    ...stored,
    control: responseControl(stored.fields, rules.targetedFields),
  });
  // Without a TTL from the origin, the response may have been made for an API key or a signed URL.
  if (ttlMs === null && !rules.shareWithCredentials) return null;
  // `minTtlSeconds` may have raised the TTL of a personal response.
  const freshUntilAt = Math.min(stored.freshUntilAt, stored.bornAt + (ttlMs ?? Infinity));
  return { ...stored, freshUntilAt, keyParts: wanted, neverStale: true };
}
