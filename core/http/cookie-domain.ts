// Decides which hosts may set and receive a cookie with a Domain attribute.
import { parseIp } from './ip.ts';

/**
 * Domain matching of RFC 6265 §5.1.3. `domain`: the attribute's value. `hostname`: in lower case, without a port. Of the
 * public suffixes, which browsers refuse, only top-level domains are recognized.
 */
export function coversHost(domain: string, hostname: string): boolean {
  const name = domain.replace(/^\./, '').toLowerCase();
  if (hostname.startsWith('[') || parseIp(hostname) !== null) return false;
  return hostname === name || (name.includes('.') && hostname.endsWith(`.${name}`));
}
