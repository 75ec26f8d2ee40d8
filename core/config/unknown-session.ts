// Notices a sign-in whose cookie the configuration does not know. Its user would get the pages that are cached for
// anonymous visitors.
import { varyNames } from '../http/caching/vary.ts';
import type { Fields } from '../http/fields.ts';
import { isSessionCookie, sessionsBegunBy } from '../http/session-cookies.ts';
import type { Config, Route } from './schema/schema.ts';

/** `fields` are those of a response on `route`. Returns the cookie's name. */
export function unknownSessionOf({ routes }: Config, route: Route, fields: Fields): string | undefined {
  const names = sessionsBegunBy(fields);
  // An origin that sends `Vary: Cookie` keeps its users apart by itself.
  if (names.length === 0 || varyNames(fields).includes('cookie')) return undefined;
  const ofSite = routes.filter(({ pool }) => pool === route.pool);
  if (!route.cache.enabled && !ofSite.some(({ cache, match }) => cache.enabled && match.paths.length === 0))
    return undefined;
  const known = ofSite.flatMap(({ match, cache }) => [
    ...Object.keys(match.cookies ?? {}),
    ...cache.key.cookies,
    ...(cache.sessionCookies ?? []),
  ]);
  // One known cookie is enough for the user to bypass the cache.
  return names.some((name) => isSessionCookie(name, known)) ? undefined : names[0];
}
