// Recognizes the credentials of a request other than cookies: Authorization, API keys, tokens and URL signatures. An origin
// that checks them often sends no caching headers, so they make a response personal just as cookies do.

import type { SelectingFields } from '../http/caching/vary.ts';
import type { Fields } from '../http/fields.ts';
import { isForwardingHeader } from '../http/forwarding/forward-fields.ts';
import { decodedOnce } from '../http/named-values.ts';
import { compileGlob, isListed } from '../support/matching/glob.ts';
import type { KeyOptions } from './cache-key.ts';
import type { RequestCookies } from './request-cookies.ts';
import { IDENTITY_PART } from './route-scope.ts';

/** `keyed`: only requests with the same credentials get the response. */
export type CredentialKeying = RequestCookies;

export interface Credentials {
  /** The names of the headers that carry one. */
  readonly headers: readonly string[];
  readonly query: CredentialKeying;
}

export interface CredentialRoute {
  readonly rateLimit?: { readonly key: readonly string[] } | undefined;
  readonly cache: { readonly key: Pick<KeyOptions, 'query'> };
}

const PLAIN_ROUTE: CredentialRoute = { cache: { key: { query: 'all' } } };

/** A word of the name ends like this: X-API-Key, apikey, Private-Token, Cf-Access-Jwt-Assertion, X-Remote-User. */
const HEADER =
  /(?:key|token|secret|auth|authorization|authentication|bearer|jwt|password|signature|hmac|credentials?|session|sessionid|cert|oidc|principal|user|username|userid)(?:$|[-_.])/;
/** Browsers and video players send these without being signed in. */
const HARMLESS_HEADER = /^(?:sec|cmcd|x-playback)-|user[-_]agent|idempotency/;

/** Stricter than `HEADER`, because parameters such as `sort_key`, `user` and `page_token` select public content. */
const PARAMETER =
  /^(?:key|auth|token_auth|authorization|expires|verify|hdnts|hdnea|sid)$|(?:^|[-_])sign?$|(?:api|access|auth|app|secret|subscription)[-_]?key|(?:signature|hmac|token|secret|jwt|password|credential|sess(?:ion)?[-_]?id)_{0,2}$/;
const HARMLESS_PARAMETER = /page|next|continuation|cursor/;

/** A rate limit may count by these, but they do not authenticate a client. */
const DESCRIPTIVE_HEADER = /^(?:host|user-agent|origin|referer|cookie|accept.*|cf-.*)$/;

/**
 * `fields` and `query` as the origin gets them. `constants`: the headers that the route sets to one value for all clients,
 * which therefore identify none. `copied`: the headers from an auth service, whatever their names. O(length).
 */
export function credentialsOf(
  fields: Fields,
  query = '',
  route = PLAIN_ROUTE,
  constants: readonly string[] = [],
  copied: readonly string[] = [],
): Credentials {
  const isRateHeader = rateKeyNames(route, 'header:');
  const isCredential = (name: string): boolean =>
    copied.includes(name) ||
    (HEADER.test(name) && !HARMLESS_HEADER.test(name)) ||
    (isRateHeader(name) && !DESCRIPTIVE_HEADER.test(name) && !isForwardingHeader(name));
  const names = new Set(fields.map(([name]) => name));
  return {
    headers: [...names].filter((name) => isCredential(name) && !constants.includes(name)),
    query: keyingOfQuery(query, route),
  };
}

/**
 * A signed URL expires, so being part of the cache key does not make it safe. A parameter counts as keyed only if the route
 * names it, as it must for a cookie.
 */
function keyingOfQuery(query: string, route: CredentialRoute): CredentialKeying {
  if (query === '') return 'none';
  const isRateParameter = rateKeyNames(route, 'query:');
  const found = query
    .slice(1)
    .split(/[&;]/)
    .map((piece) => decodedOnce(piece.split('=', 1)[0] ?? ''))
    .filter((name) => {
      const lower = name.toLowerCase();
      return (PARAMETER.test(lower) && !HARMLESS_PARAMETER.test(lower)) || isRateParameter(lower);
    });
  if (found.length === 0) return 'none';
  const keyed = route.cache.key.query;
  const included = typeof keyed === 'object' && 'include' in keyed ? keyed.include : [];
  return found.every((name) => isListed(included, name)) ? 'keyed' : 'unkeyed';
}

/**
 * Returns a matcher for the lower-case header or parameter names by which the route's rate limit identifies clients.
 */
function rateKeyNames({ rateLimit }: CredentialRoute, kind: 'header:' | 'query:'): (name: string) => boolean {
  const globs = (rateLimit?.key ?? [])
    .map((part) => part.toLowerCase())
    .filter((part) => part.startsWith(kind))
    .map((part) => compileGlob(part.slice(kind.length)));
  return (name) => globs.some((matches) => matches(name));
}

/** No header has this name. Responses whose mark lacks it may have been stored because of must-revalidate. */
const ONLY_PUBLIC = 'only public';

/**
 * Marks a request whose headers from an auth service (`copied`, in lower case) are not all in the key. It shares only
 * public responses. As a key part, the mark reaches every tier, coalesced fetch and revalidation, and keeps
 * the request away from responses that were stored under laxer rules. It has no values, so users share what may be shared.
 */
export function withIdentityPart(keyParts: SelectingFields, copied: readonly string[]): SelectingFields {
  const unkeyed = unkeyedHeaders({ headers: copied }, keyParts);
  return unkeyed.length === 0
    ? keyParts
    : [...keyParts, [IDENTITY_PART, [...unkeyed.toSorted(), ONLY_PUBLIC].join()]];
}

export function unkeyedIdentityHeaders(keyParts: SelectingFields): readonly string[] {
  return (
    keyParts
      .find(([name]) => name === IDENTITY_PART)?.[1]
      ?.split(',')
      .filter((name) => name !== ONLY_PUBLIC) ?? []
  );
}

/** `selecting`: the key parts and the headers in Vary. */
export function keyingOf(credentials: Credentials, selecting: SelectingFields): CredentialKeying {
  if (credentials.headers.length === 0 || credentials.query === 'unkeyed') return credentials.query;
  return unkeyedHeaders(credentials, selecting).length === 0 ? 'keyed' : 'unkeyed';
}

export function unkeyedHeaders(
  { headers }: Pick<Credentials, 'headers'>,
  selecting: SelectingFields,
): readonly string[] {
  const keyed = selecting.map(([name]) => name);
  return headers.filter((name) => !isListed(keyed, name));
}
