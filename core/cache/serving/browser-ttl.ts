// Adjusts the browsers' TTL, which a longer TTL at the edge must not use up. Browsers count a response's age against
// `max-age`, so they would get only stale responses for most of the edge's TTL. RFC 9213 §2.3 names the remedy: to
// update Age and Date.
import { directiveSeconds, parseCacheControl } from '../../http/caching/cache-control.ts';
import { DIRECTIVE, type EditableHeaders, isControl } from '../../http/caching/keep-private.ts';
import { formatHttpDate } from '../../http/http-date.ts';
import { ageSecondsOf, type StoredResponse } from '../stored-response.ts';

/** Age and Date count whole seconds, so a browser cannot rely on the last second of a TTL. */
const RESOLUTION_SECONDS = 1;

/** `headers` are the client's, after the route's header rules. A stale response keeps its age. O(fields). */
export function restartBrowserTtl(headers: EditableHeaders, stored: StoredResponse, nowMs: number): void {
  const ageSeconds = ageSecondsOf(stored, nowMs);
  if (ageSeconds === 0 || nowMs >= stored.freshUntilAt) return;
  const control = parseCacheControl([['cache-control', headers.get('cache-control') ?? '']]);
  const browserSeconds = directiveSeconds(control, 'max-age') ?? 0;
  if (browserSeconds <= RESOLUTION_SECONDS || ageSeconds < browserSeconds - RESOLUTION_SECONDS) return;
  // Within a TTL that Cache-Control states, other shared caches depend on the true age (RFC 9111 §4.2.3).
  const statedSeconds = Math.max(browserSeconds, directiveSeconds(control, 's-maxage') ?? 0);
  if (stored.freshUntilAt - stored.bornAt <= statedSeconds * 1000) return;
  if (headers.get('age') !== null) headers.set('age', '0');
  if (headers.get('date') !== null) headers.set('date', formatHttpDate(nowMs));
}

const OF_LIFETIME = /^(?:max-age|s-maxage|cache-maxage|stale-while-revalidate)\b/i;

/**
 * For a response that may have been purged: browsers and caches in front must revalidate it before they use it again.
 * One that is `immutable` has no newer version to miss (RFC 8246).
 */
export function endBrowserTtl(headers: EditableHeaders): void {
  const directivesOf = (name: string) => (headers.get(name)?.match(DIRECTIVE) ?? []).map((one) => one.trim());
  if (directivesOf('cache-control').some((one) => one.toLowerCase() === 'immutable')) return;
  for (const name of new Set(['cache-control', ...[...headers.keys()].filter(isControl)]))
    headers.set(
      name,
      [...directivesOf(name).filter((one) => !OF_LIFETIME.test(one)), 'max-age=0'].join(', '),
    );
}
