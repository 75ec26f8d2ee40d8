// Decides which cookies a response from the cache carries: those that the origin has just set for this client, and
// never those of other clients, unless the route allows it. Version 0.1.0 stored responses with their cookies, so they
// are removed here too.
import type { Fields } from '../http/fields.ts';
import type { CachePolicy } from './policy.ts';

const isCookie = ([name]: Fields[number]): boolean => name === 'set-cookie';

/**
 * `confirmation` holds the headers of the 304 to this client's request, or null if the origin was not contacted.
 * O(fields).
 */
export function withOwnCookies(
  fields: Fields,
  confirmation: Fields | null,
  { setCookie }: Pick<CachePolicy, 'setCookie'>,
): Fields {
  const own = confirmation?.filter(isCookie) ?? [];
  const isReplaced = own.length > 0 || (setCookie !== 'keep' && fields.some(isCookie));
  return isReplaced ? [...fields.filter((line) => !isCookie(line)), ...own] : fields;
}
