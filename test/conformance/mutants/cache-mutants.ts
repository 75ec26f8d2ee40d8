// Deliberate bugs in the decisions of the cache. Some real cache has had each of them, and the conformance cases must
// detect them.
import type { Mutant } from '../../../tools/simulate/mutants/mutant.ts';

const C = 'core/cache/';

interface CacheMutant extends Mutant {
  /** The id of a case that detects it. */
  readonly caughtBy: string;
}

const mutant = (
  name: string,
  caughtBy: string,
  file: string,
  find: string,
  replace: string,
): CacheMutant => ({
  name,
  caughtBy,
  file,
  find,
  replace,
});

export const CACHE_MUTANTS: readonly CacheMutant[] = [
  mutant(
    'Vary is ignored',
    'variants-own-tag',
    `${C}serving/select-stored.ts`,
    'if (matchesSelecting(vary, fields)) return true;',
    'return true;',
  ),
  mutant(
    'a missing field matches an empty one',
    'vary-empty-is-present',
    'core/http/caching/vary.ts',
    'if (lines.length === 0) return null;\n  const text',
    'const text',
  ),
  mutant(
    'private is ignored',
    'private',
    `${C}storing/storable.ts`,
    "if (privateTo === 'all') return notStored('private');",
    '',
  ),
  mutant(
    'a malformed private is ignored',
    'private-empty',
    'core/http/caching/cache-control.ts',
    "if (cacheControl.malformedWords.has(name)) return 'all';",
    '',
  ),
  mutant(
    'no-store is ignored beside max-age',
    'no-store-beside-max-age',
    `${C}storing/storable.ts`,
    "if (!mustUnderstand && namesDirective(cacheControl, 'no-store')) return 'no-store';",
    "if (!mustUnderstand && namesDirective(cacheControl, 'no-store') && directiveSeconds(cacheControl, 'max-age') === null)\n    return 'no-store';",
  ),
  mutant(
    'the Age field of the origin is ignored',
    'age-stale',
    'core/http/caching/age.ts',
    'return Math.max(apparentAgeMs, ageSeconds * 1000 + responseDelayMs);',
    'return Math.max(apparentAgeMs, responseDelayMs);',
  ),
  mutant(
    'the time since Date is ignored',
    'age-by-date',
    'core/http/caching/age.ts',
    'return Math.max(apparentAgeMs, ageSeconds * 1000 + responseDelayMs);',
    'return ageSeconds * 1000 + responseDelayMs;',
  ),
  mutant(
    'max-age wins over s-maxage',
    'fresh-s-maxage-over-max-age',
    `${C}freshness.ts`,
    'if (sharedSeconds !== null) return sharedSeconds * 1000;',
    "if (sharedSeconds !== null && directiveSeconds(cacheControl, 'max-age') === null) return sharedSeconds * 1000;",
  ),
  mutant(
    'a response is fresh for a millisecond too long',
    'stale-max-age-exactly',
    `${C}serving/reuse.ts`,
    'if (nowMs < selected.freshUntilAt || clientAcceptsStale(',
    'if (nowMs <= selected.freshUntilAt || clientAcceptsStale(',
  ),
  mutant(
    'a stale response with must-revalidate is served while the origin fails',
    'cannot-revalidate-shows-nothing',
    `${C}serving/origin-failure.ts`,
    'const isForbidden = stored.neverStale || ',
    'const isForbidden = ',
  ),
  mutant(
    'a stale response is served for ever while the origin fails',
    'stale-if-error-of-client',
    `${C}serving/origin-failure.ts`,
    "return nowMs < withinMaxTtl(stored, policy).freshUntilAt + boundMs ? 'serve-stale' : 'forward';",
    "return boundMs > 0 ? 'serve-stale' : 'forward';",
  ),
  mutant(
    'must-revalidate does not overrule stale-while-revalidate',
    'stale-while-revalidate-must-revalidate',
    `${C}stale-windows.ts`,
    'if (stored.neverStale) return 0;',
    '',
  ),
  mutant(
    "a route's stale window applies to a response without a TTL",
    'no-ttl-silent-next',
    `${C}stale-windows.ts`,
    '(hasTtl(stored) ? routeSeconds : 0)',
    'routeSeconds',
  ),
  mutant(
    'a no-cache response is served without validation',
    'no-cache-with-validator',
    `${C}storing/storable.ts`,
    "if (isNoCache) return 'no-cache';",
    '',
  ),
  mutant(
    'Set-Cookie is kept without explicit freshness',
    'set-cookie-validator-only',
    `${C}storing/storable.ts`,
    "if (setCookie === 'bypass' || from !== 'response' || ms <= 0) return 'set-cookie';",
    "return setCookie === 'bypass' ? 'set-cookie' : null;",
  ),
  mutant(
    'the cookies of a 304 are lost',
    'set-cookie-confirmed',
    `${C}own-cookies.ts`,
    'confirmation?.filter(isCookie) ?? []',
    '[]',
  ),
  mutant(
    'Authorization is ignored when a response is stored',
    'authorization-despite-shared-credentials',
    `${C}storing/storable.ts`,
    "if (identity.authorization === 'client' && !servesAuthorized) return notStored('authorization');",
    '',
  ),
  mutant(
    'Authorization is ignored when a response is reused',
    'authorization-after-anonymous',
    `${C}serving/reuse.ts`,
    "if (fieldLines(request.fields, 'authorization').length > 0 && !selected.servesAuthorized) {",
    'if (fieldLines(request.fields, "authorization").length > 99) {',
  ),
  mutant(
    'a 304 with another strong tag renews the stored response',
    'validate-other-tag',
    `${C}storing/revalidation.ts`,
    'return isSameButForCoding(theirs, ours);',
    'return true;',
  ),
  mutant(
    'a 304 changes Content-Length',
    'update-not-length',
    `${C}storing/revalidation.ts`,
    '!BODY_FIELDS.has(name) && ',
    '',
  ),
  mutant(
    'an old Age survives a 304',
    'validate-not-mixed',
    `${C}storing/revalidation.ts`,
    'fields }, context, policy);',
    'fields }, { ...stored, identity, isConfirmed: true }, policy);',
  ),
  mutant(
    'an error response invalidates stored responses',
    'keep-400',
    `${C}purging/invalidation.ts`,
    'if (status < 200 || status > 399) return [];',
    '',
  ),
  mutant(
    'a Location on another origin is invalidated',
    'keep-other-origin-http-evil-example',
    `${C}purging/invalidation.ts`,
    "if (named?.type !== 'target' || named.scheme !== target.scheme || named.host !== target.host) continue;",
    "if (named?.type !== 'target') continue;",
  ),
  mutant(
    'If-Range compares weakly',
    'if-range-weak',
    `${C}serving/respond-from-stored.ts`,
    'return own !== null && strongMatch(tag, own);',
    'return own !== null && weakMatch(tag, own);',
  ),
  mutant(
    'If-Modified-Since wins over If-None-Match',
    'inm-over-ims',
    `${C}serving/respond-from-stored.ts`,
    'if (ifNoneMatch !== undefined) {',
    "if (ifNoneMatch !== undefined && fieldLines(request.fields, 'if-modified-since').length === 0) {",
  ),
  mutant(
    'a GET with a body is served from the cache',
    'fat-get',
    `${C}bypass.ts`,
    "if (!/^0+$/.test(value)) return 'request-body';",
    '',
  ),
  mutant(
    'the query is not part of the key',
    'query-is-part-of-the-key',
    `${C}cache-key.ts`,
    "if (query === '' || (options.query === 'all' && !options.sortQuery)) return canonicalUrl;",
    "if (options.query === 'all') return canonicalUrl.slice(0, canonicalUrl.length - query.length);",
  ),
  mutant(
    'a part is stored as the whole',
    'part-not-whole',
    `${C}partial-responses.ts`,
    'return part === null || rangeBytes(part) < part.completeBytes;',
    'return part === null;',
  ),
  mutant(
    'a contradictory Content-Range is accepted',
    'part-beyond',
    'core/http/caching/ranges.ts',
    'return first <= last && last < completeBytes ? { first, last, completeBytes } : null;',
    'return { first, last, completeBytes };',
  ),
  mutant(
    'an error response to a range request is stored',
    'range-nonsense',
    `${C}partial-responses.ts`,
    "if (status !== 200 || requested.type === 'ignored') return 'range';",
    "if (status !== 200 || requested.type === 'ignored') return null;",
  ),
  mutant(
    'a 206 to a request without Range is stored',
    'part-not-requested',
    `${C}storing/storable.ts`,
    'status === 206 || status === 304',
    'status === 304',
  ),
];
