// Builds the Set-Cookie attributes (RFC 6265 §4.1.2) of the session affinity cookie, which keeps a client on one
// backend.
import { coversHost } from '../../http/cookie-domain.ts';
import { hostnameOf, type Target } from '../../http/url/target.ts';

export interface CookieSettings {
  readonly ttlSeconds: number;
  readonly sameSite?: string | undefined;
  readonly domain?: string | undefined;
}

/** Browsers drop a cookie for a foreign domain, and one with `SameSite=None` that is not `Secure`. */
export function affinityAttributes(
  { ttlSeconds, sameSite = 'Lax', domain }: CookieSettings,
  { scheme, host }: Pick<Target, 'scheme' | 'host'>,
): string {
  const site = sameSite.charAt(0).toUpperCase() + sameSite.slice(1).toLowerCase();
  const scope = domain !== undefined && coversHost(domain, hostnameOf(host)) ? `; Domain=${domain}` : '';
  const secure = scheme === 'https' || site === 'None' ? '; Secure' : '';
  return `Path=/${scope}; Max-Age=${ttlSeconds}; HttpOnly; SameSite=${site}${secure}`;
}
