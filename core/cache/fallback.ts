// Keeps cached responses of fallback pools (which serve a route while its own pool is down) from outliving the outage.
// Each is stored as a variant with a cache key part that names its pool, so only a request that would be sent to that
// pool finds it, and it never replaces a response of the route's own pool. Headers that would make clients keep it are
// changed too.

import type { SelectingFields } from '../http/caching/vary.ts';
import { type Fields, fieldValue } from '../http/fields.ts';
import type { StoredResponse } from './stored-response.ts';

const PART = 'fallback:';

/** `fallback`: the name of a fallback pool; null = the route's own pool. */
export function withFallback(keyParts: SelectingFields, fallback: string | null): SelectingFields {
  return fallback === null ? keyParts : [...keyParts, [PART, fallback]];
}

/** The fallback pool that sent the response; null = the route's own pool did. */
export function fallbackOf({ keyParts }: Pick<StoredResponse, 'keyParts'>): string | null {
  const last = keyParts.at(-1);
  return last?.[0] === PART ? last[1] : null;
}

/**
 * Returns a fallback pool's response headers as sent to the client, which must not cache the response beyond the
 * outage.
 */
export function fallbackFieldsToClient(fields: Fields): Fields {
  return withoutValidators(withoutGuessedTtl(fields));
}

/**
 * After the outage, the route's own pool would respond with 304 to any later date, and to a tag that happens to be its
 * own. Only pages lose their tag: clients of APIs and object stores need it for If-Match and as a checksum.
 */
function withoutValidators(fields: Fields): Fields {
  const isPage = /^\s*(?:$|text\/html\b|application\/xhtml\b)/i.test(
    fieldValue(fields, 'content-type') ?? '',
  );
  return fields.filter(([name]) => name !== 'last-modified' && !(isPage && name === 'etag'));
}

/**
 * Without caching headers, browsers guess a TTL from Last-Modified and keep
 * permanent redirects for good, and no purge reaches them.
 */
function withoutGuessedTtl(fields: Fields): Fields {
  const has = (...names: string[]) => fields.some(([name]) => names.includes(name));
  const isGuessed = has('last-modified', 'location') && !has('cache-control', 'expires');
  return isGuessed ? [...fields, ['cache-control', 'no-store']] : fields;
}
