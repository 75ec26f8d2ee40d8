// Warns about cache settings that other settings make ineffective.

import { copiedNamesOf } from '../../site-rules/forward-auth.ts';
import { isPerRequest, templateOf } from '../../site-rules/header-templates.ts';
import { isListed } from '../../support/matching/glob.ts';
import type { Route } from '../schema/schema.ts';
import type { Path, ReportIssue } from '../values/refuse.ts';
import { NAMES_A_USER } from './forward-auth-warnings.ts';
import { warnAboutParameterName } from './name-warnings.ts';

/** `path` leads to the route. O(size of it). */
export function warnAboutCache(
  route: Route,
  affinityCookies: ReadonlySet<string>,
  path: Path,
  warn: ReportIssue,
): void {
  const { enabled, key, statusTtlSeconds } = route.cache;
  if (!enabled) return;
  const keyPath = [...path, 'cache', 'key'];
  warnAboutKeyedHeaders(route, keyPath, warn);
  for (const [index, name] of key.cookies.entries()) {
    if (!affinityCookies.has(name)) continue;
    warn(
      [...keyPath, 'cookies', index],
      'has no effect: affinity cookies are removed before the cache lookup',
    );
  }
  for (const [index, name] of (route.cache.ignoreVary ?? []).entries()) {
    if (!/^(?:cookie|authorization)$/i.test(name)) continue;
    warn(
      [...path, 'cache', 'ignoreVary', index],
      "shares one user's page with all, if the origin marks personal pages only by `Vary`",
    );
  }
  if (typeof key.query === 'object') {
    for (const [list, names] of Object.entries(key.query)) {
      for (const [index, name] of names.entries())
        warnAboutParameterName(name, [...keyPath, 'query', list, index], warn);
    }
  }
  if (key.query === 'none' && key.sortQuery)
    warn([...keyPath, 'sortQuery'], 'has no effect: `query` is "none"');
  if (Object.hasOwn(statusTtlSeconds, '304')) {
    warn(
      [...path, 'cache', 'statusTtlSeconds', '304'],
      'has no effect: a revalidated response keeps its own status',
    );
  }
  if (Object.hasOwn(statusTtlSeconds, '206'))
    warn(
      [...path, 'cache', 'statusTtlSeconds', '206'],
      'has no effect: ranges are served from the full response',
    );
  const { maxTtlSeconds = Infinity, defaultTtlSeconds } = route.cache;
  const warnAboutTtl = (ttlSeconds: number, ...field: Path): void => {
    if (ttlSeconds > maxTtlSeconds)
      warn([...path, 'cache', ...field], `is capped at \`maxTtlSeconds\`, ${maxTtlSeconds} s`);
  };
  warnAboutTtl(defaultTtlSeconds, 'defaultTtlSeconds');
  for (const [status, ttlSeconds] of Object.entries(statusTtlSeconds))
    warnAboutTtl(ttlSeconds, 'statusTtlSeconds', status);
  for (const name of Object.keys(route.response.setHeaders)) {
    // Other caching headers may be meant for browsers or a CDN in front.
    if (!/^roundel-(?:cdn-cache-control|cache-tag)$/i.test(name)) continue;
    warn(
      [...path, 'response', 'setHeaders', name],
      "does not affect the cache, which reads the origin's headers",
    );
  }
}

/** The key is built from the headers that the origin gets. */
function warnAboutKeyedHeaders(
  { cache: { key }, request, basicAuth, forwardAuth }: Route,
  path: Path,
  warn: ReportIssue,
): void {
  const removed = request.removeHeaders.map((name) => name.toLowerCase());
  const set = new Map(Object.entries(request.setHeaders).map(([name, value]) => [name.toLowerCase(), value]));
  const copied = copiedNamesOf(forwardAuth);
  const check = (header: string, ...field: Path): void => {
    const name = header.toLowerCase();
    if (copied.includes(name)) {
      if (NAMES_A_USER.test(name)) {
        warn(
          [...path, ...field],
          `stores a copy for each user, but a URL has at most 64 variants: ${header} comes from \`forwardAuth\``,
        );
      }
      return;
    }
    const value = set.get(name);
    if (templateOf(value).includes('{id}')) {
      warn([...path, ...field], `prevents all hits: ${header} contains the request id`);
    }
    if (isPerRequest(value)) return;
    const cause =
      (set.has(name) && '`request.setHeaders` replaces') ||
      (isListed(removed, name) && '`request.removeHeaders` removes') ||
      (basicAuth && name === 'authorization' && '`basicAuth` removes');
    if (cause)
      warn([...path, ...field], `does not distinguish clients: ${cause} ${header} before the cache lookup`);
  };
  for (const [index, name] of key.headers.entries()) check(name, 'headers', index);
  if (key.cookies.length > 0) check('Cookie', 'cookies');
  if (key.device) check('User-Agent', 'device');
}
