// Deliberate bugs in the decisions of the cache. Some real cache has had each of them, and the conformance cases must
// detect them.
import type { Mutant } from '../../../tools/simulate/mutants/mutant.ts';

const C = 'core/cache/';

const mutant = (name: string, file: string, find: string, replace: string): Mutant => ({
  name,
  file,
  find,
  replace,
});

export const CACHE_MUTANTS: readonly Mutant[] = [
  mutant(
    'Vary is ignored',
    `${C}serving/select-stored.ts`,
    'if (matchesSelecting(vary, fields)) return true;',
    'return true;',
  ),
  mutant(
    'a missing field matches an empty one',
    'core/http/caching/vary.ts',
    'if (lines.length === 0) return null;\n  const text',
    'const text',
  ),
  mutant(
    'private is ignored',
    `${C}storing/storable.ts`,
    "if (privateTo === 'all') return notStored('private');",
    '',
  ),
  mutant(
    'a malformed private is ignored',
    'core/http/caching/cache-control.ts',
    "if (cacheControl.malformedWords.has(name)) return 'all';",
    '',
  ),
  mutant(
    'no-store is ignored beside max-age',
    `${C}storing/storable.ts`,
    "if (!mustUnderstand && namesDirective(cacheControl, 'no-store')) return notStored('no-store');",
    "if (!mustUnderstand && namesDirective(cacheControl, 'no-store') && directiveSeconds(cacheControl, 'max-age') === null)\n    return notStored('no-store');",
  ),
  mutant(
    'the Age field of the origin is ignored',
    'core/http/caching/age.ts',
    'return Math.max(apparentAgeMs, ageSeconds * 1000 + responseDelayMs);',
    'return Math.max(apparentAgeMs, responseDelayMs);',
  ),
  mutant(
    'the time since Date is ignored',
    'core/http/caching/age.ts',
    'return Math.max(apparentAgeMs, ageSeconds * 1000 + responseDelayMs);',
    'return ageSeconds * 1000 + responseDelayMs;',
  ),
  mutant(
    'max-age wins over s-maxage',
    `${C}freshness.ts`,
    'if (sharedSeconds !== null) return sharedSeconds * 1000;',
    "if (sharedSeconds !== null && directiveSeconds(cacheControl, 'max-age') === null) return sharedSeconds * 1000;",
  ),
  mutant(
    'a response is fresh for a millisecond too long',
    `${C}serving/reuse.ts`,
    'if (nowMs < selected.freshUntilAt || clientAcceptsStale(',
    'if (nowMs <= selected.freshUntilAt || clientAcceptsStale(',
  ),
  mutant(
    'a stale response with must-revalidate is served while the origin fails',
    `${C}serving/origin-failure.ts`,
    '    stored.alwaysValidate ||\n    stored.neverStale ||\n',
    '    stored.alwaysValidate ||\n',
  ),
  mutant(
    'a stale response is served for ever while the origin fails',
    `${C}serving/origin-failure.ts`,
    "return nowMs < withinMaxTtl(stored, policy).freshUntilAt + boundSeconds * 1000 ? 'serve-stale' : 'forward';",
    "return boundSeconds > 0 ? 'serve-stale' : 'forward';",
  ),
  mutant(
    'must-revalidate does not overrule stale-while-revalidate',
    `${C}serving/reuse.ts`,
    'if (staleMs < windowMs && !selected.neverStale && selected.part === null) {',
    'if (staleMs < windowMs) {',
  ),
  mutant(
    'a no-cache response is served without validation',
    `${C}serving/reuse.ts`,
    "if (selected.alwaysValidate) return validate('stale', selected.mayBePersonal ? 'personal' : 'no-cache');",
    '',
  ),
  mutant(
    'Set-Cookie is kept without explicit freshness',
    `${C}storing/storable.ts`,
    "return setCookie !== 'bypass' && from === 'response' && ms > 0 ? null : 'set-cookie';",
    "return setCookie !== 'bypass' ? null : 'set-cookie';",
  ),
  mutant('the cookies of a 304 are lost', `${C}own-cookies.ts`, 'confirmation?.filter(isCookie) ?? []', '[]'),
  mutant(
    'Authorization is ignored when a response is stored',
    `${C}storing/storable.ts`,
    "if (identity.authorization === 'client' && !servesAuthorized) return notStored('authorization');",
    '',
  ),
  mutant(
    'Authorization is ignored when a response is reused',
    `${C}serving/reuse.ts`,
    "if (fieldLines(request.fields, 'authorization').length > 0 && !selected.servesAuthorized) {",
    'if (fieldLines(request.fields, "authorization").length > 99) {',
  ),
  mutant(
    'a 304 with another strong tag renews the stored response',
    `${C}storing/revalidation.ts`,
    'return isSameButForCoding(theirs, ours);',
    'return true;',
  ),
  mutant('a 304 changes Content-Length', `${C}storing/revalidation.ts`, '!BODY_FIELDS.has(name) && ', ''),
  mutant(
    'an old Age survives a 304',
    `${C}storing/revalidation.ts`,
    'const context = { keyParts, vary, part, sliced, identity, isConfirmed: true, requestedAt, receivedAt };',
    'const context = { ...stored, identity, isConfirmed: true };',
  ),
  mutant(
    'an error response invalidates stored responses',
    `${C}purging/invalidation.ts`,
    'if (status < 200 || status > 399) return [];',
    '',
  ),
  mutant(
    'a Location on another origin is invalidated',
    `${C}purging/invalidation.ts`,
    "if (named?.type !== 'target' || named.scheme !== target.scheme || named.host !== target.host) continue;",
    "if (named?.type !== 'target') continue;",
  ),
  mutant(
    'If-Range compares weakly',
    `${C}serving/respond.ts`,
    'return own !== null && strongMatch(tag, own);',
    'return own !== null && weakMatch(tag, own);',
  ),
  mutant(
    'If-Modified-Since wins over If-None-Match',
    `${C}serving/respond.ts`,
    'if (ifNoneMatch !== undefined) {',
    "if (ifNoneMatch !== undefined && fieldLines(request.fields, 'if-modified-since').length === 0) {",
  ),
  mutant(
    'a GET with a body is served from the cache',
    `${C}bypass.ts`,
    "if (!/^0+$/.test(value)) return 'request-body';",
    '',
  ),
  mutant(
    'the query is not part of the key',
    `${C}cache-key.ts`,
    "if (query === '' || (options.query === 'all' && !options.sortQuery)) return canonicalUrl;",
    "if (options.query === 'all') return canonicalUrl.slice(0, canonicalUrl.length - query.length);",
  ),
  mutant(
    'a part is served as the whole',
    `${C}serving/respond.ts`,
    'if (stored.part === null || isNotModified(stored, request, nowMs)) return true;',
    "if (fieldLines(request.fields, 'range').length === 0 || isNotModified(stored, request, nowMs)) return true;\n  if (stored.part === null) return true;",
  ),
  mutant(
    'parts with weak tags are joined',
    `${C}storing/combine-ranges.ts`,
    '|| !strongMatch(ours, theirs)) return false;',
    '|| ours.opaque !== theirs.opaque) return false;',
  ),
  mutant(
    'parts are joined over a gap',
    `${C}partial-responses.ts`,
    'return one.first <= other.last + 1 && other.first <= one.last + 1;',
    'return one.first <= other.last + 2 && other.first <= one.last + 2;',
  ),
  mutant(
    'parts of different lengths are joined',
    `${C}storing/combine-ranges.ts`,
    'if (held.completeBytes !== received.completeBytes || !adjoins(held, received)) return null;',
    'if (!adjoins(held, received)) return null;',
  ),
  mutant(
    'the rest is requested without If-Range',
    `${C}partial-responses.ts`,
    "if (tag !== null && !tag.weak) rangeFields.push(['if-range', fieldLines(fields, 'etag')[0] ?? '']);\n  else if (",
    'if (tag !== null && !tag.weak) rangeFields.push();\n  else if (',
  ),
  mutant(
    'a contradictory Content-Range is accepted',
    'core/http/caching/ranges.ts',
    'return first <= last && last < completeBytes ? { first, last, completeBytes } : null;',
    'return { first, last, completeBytes };',
  ),
  mutant(
    'an error response to a range request is stored',
    `${C}partial-responses.ts`,
    "if (status !== 200 || requested.type === 'ignored') return 'range';",
    "if (status !== 200 || requested.type === 'ignored') return null;",
  ),
  mutant(
    'a 206 to a request without Range is stored',
    `${C}storing/storable.ts`,
    "if ((status === 206) !== (context.part !== null)) return notStored('status');",
    '',
  ),
  mutant(
    'a response that varies by cookie is offered to a client with another cookie',
    `${C}storing/offer-variants.ts`,
    'if (stored.vary.some(([name]) => personal.includes(name))) return false;',
    '',
  ),
  mutant(
    'a response in a coding that the client does not accept is offered',
    `${C}storing/offer-variants.ts`,
    "return coding === undefined || acceptsCoding(coding, fieldValue(fields, 'accept-encoding') ?? '');",
    'return true;',
  ),
  mutant(
    'a 304 without a tag is forwarded although our own tags were sent',
    `${C}storing/offer-variants.ts`,
    "return theirs !== null && tags !== '*' && (tags ?? []).some((tag) => weakMatch(tag, theirs));",
    "return tags !== '*' && (tags ?? []).some((tag) => theirs === null || weakMatch(tag, theirs));",
  ),
  mutant(
    'a response to a POST serves a GET with any Content-Location',
    `${C}storing/post-response.ts`,
    "return named?.type === 'target' && named.canonicalUrl === target.canonicalUrl;",
    "return named?.type === 'target';",
  ),
  mutant(
    'a response to a POST serves a GET with a heuristic lifetime',
    `${C}storing/post-response.ts`,
    'const explicit = { ...policy, heuristics: false, defaultTtlSeconds: 0, statusTtlSeconds: {} };',
    'const explicit = policy;',
  ),
];
