// Lists the cache keys under which responses of a URL may be stored, so that a purge of the URL reaches them all: the
// URL's own key, and those that the routes' key rules derive from it.
import { cacheKeyOf } from '../../../../core/cache/cache-key.ts';
import { routeTableOf } from '../../../../core/config/routing/route-table.ts';
import type { Config } from '../../../../core/config/schema/schema.ts';
import { filterQuery } from '../../../../core/http/forwarding/request-filters.ts';
import type { Target } from '../../../../core/http/url/target.ts';
import { usualSpelling } from '../../../../core/http/url/url-spelling.ts';
import { httpEntryKey } from '../../../../core/sharding/entry-key.ts';

/** Without duplicates. Keys of routes in earlier configurations are left out, since no request looks them up. */
export function keysOfUrl(config: Config, target: Target): readonly string[] {
  const keys = new Set([httpEntryKey(usualSpelling(target.canonicalUrl))]);
  for (const { cache, request } of routeTableOf(config).candidates(target, 'GET')) {
    if (cache.enabled) keys.add(cacheKeyOf(filterQuery(target, request), cache.key));
  }
  return [...keys];
}
