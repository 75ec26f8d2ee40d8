// What a request reveals to the origin about its client, and whether that can make the response personal.
import type { SelectingFields } from '../http/caching/vary.ts';
import type { Fields } from '../http/fields.ts';
import type { CachePolicy } from './policy.ts';
import { type RequestCookies, requestCookies, withoutUnkeyedCookies } from './request-cookies.ts';
import {
  type CredentialKeying,
  type Credentials,
  credentialsOf,
  keyingOf,
  unkeyedHeaders,
} from './request-credentials.ts';

export interface IdentifiedRequest {
  /** As the origin gets them. */
  readonly fields: Fields;
  /** Default: those that the names in `fields` show. */
  readonly credentials?: Credentials | undefined;
}

export interface RequestIdentity {
  /** Whose Authorization header the origin got. The route's is the same for every client. */
  readonly authorization: 'none' | 'client' | 'route';
  readonly cookies: RequestCookies;
  readonly credentials: CredentialKeying;
}

/** `selecting`: the key parts and the headers in Vary. O(length). */
export function identityOf(
  { fields, credentials = credentialsOf(fields) }: IdentifiedRequest,
  selecting: SelectingFields,
): RequestIdentity {
  const ofRoute = fields.some(([name]) => name === 'authorization') ? 'route' : 'none';
  return {
    authorization: credentials.headers.includes('authorization') ? 'client' : ofRoute,
    cookies: requestCookies(fields, selecting),
    credentials: keyingOf(credentials, selecting),
  };
}

/** Names what the origin saw of this client but other clients of the same response need not have; null if nothing. */
export function unsharedIdentity(
  { cookies, credentials }: RequestIdentity,
  { shareWithCookies, shareWithCredentials }: CachePolicy,
): 'cookie' | 'credentials' | null {
  if (cookies === 'unkeyed' && !shareWithCookies) return 'cookie';
  return credentials === 'unkeyed' && !shareWithCredentials ? 'credentials' : null;
}

/** The request's headers without the cookies and credentials that `unsharedIdentity` objects to. */
export function anonymousFields(
  { fields, credentials = credentialsOf(fields) }: IdentifiedRequest,
  selecting: SelectingFields,
  { shareWithCookies, shareWithCredentials }: CachePolicy,
): Fields {
  const dropped = new Set(shareWithCredentials ? [] : unkeyedHeaders(credentials, selecting));
  const kept = fields.filter(([name]) => !dropped.has(name));
  const keepsCookies = shareWithCookies || requestCookies(fields, selecting) !== 'unkeyed';
  return keepsCookies ? kept : withoutUnkeyedCookies(kept, selecting);
}
