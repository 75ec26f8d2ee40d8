// Finds the URLs whose cached responses must be purged after a successful unsafe request, such as a POST, PUT or DELETE
// (RFC 9111 §4.4).
import { type Fields, fieldLines } from '../../http/fields.ts';
import { isSafe } from '../../http/methods.ts';
import { resolveReference } from '../../http/url/resolve-reference.ts';
import { parseTarget, type Target } from '../../http/url/target.ts';

export interface UnsafeExchange {
  readonly target: Target;
  readonly method: string;
  readonly status: number;
  /** Headers of the response. */
  readonly fields: Fields;
}

/** Some caches take these methods as commands. This one has an API instead, and at an origin they change nothing. */
const CACHE_COMMANDS = new Set(['PURGE', 'BAN', 'REFRESH']);

/** Location and Content-Location have one line each. An honest response does not have many more. */
const REFERENCES_MAX = 8;

/** The last segment of the paths at which common frameworks sign users in and out. */
const SIGN_IN_PATH = /\/(?:(?:wp-)?(?:log|sign)[-_]?(?:in|out)(?:post)?|session)(?:\.\w+)?\/?$/i;

/** True if the response may invalidate something: a method not known to be safe may have changed anything. */
export function mayInvalidate(method: string): boolean {
  return !isSafe(method) && !CACHE_COMMANDS.has(method);
}

/** Returns the canonical URLs whose stored responses must be invalidated. Empty for safe methods and for errors. */
export function urlsToInvalidate(
  { target, method, status, fields }: UnsafeExchange,
  hasOwnPages = () => true,
): string[] {
  if (!mayInvalidate(method)) return [];
  // "A non-error response is one with a 2xx (Successful) or 3xx (Redirection) status code."
  if (status < 200 || status > 399) return [];
  const urls = new Set([target.canonicalUrl]);
  // A sign-in changes its client, and not the page that it leads to. A cookie alone does not tell it from a comment.
  if (
    status >= 300 &&
    SIGN_IN_PATH.test(target.path) &&
    fieldLines(fields, 'set-cookie').length > 0 &&
    hasOwnPages()
  )
    return [...urls];
  const references = [...fieldLines(fields, 'location'), ...fieldLines(fields, 'content-location')];
  for (const reference of references.slice(0, REFERENCES_MAX)) {
    const resolved = resolveReference(target, reference);
    const named = resolved === null ? null : parseTarget(resolved);
    // "a cache MUST NOT trigger an invalidation … if the origin of the URI to be invalidated differs from that of the
    // target URI": otherwise one site could attack another.
    if (named?.type !== 'target' || named.scheme !== target.scheme || named.host !== target.host) continue;
    urls.add(named.canonicalUrl);
  }
  return [...urls];
}
