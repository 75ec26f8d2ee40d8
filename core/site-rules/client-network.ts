// Maps an IP address to what counts as one client, for rate limits and the limit on wrong passwords.
import { formatIp, parseIp } from '../http/ip.ts';

/** An IPv4 address, or the /64 of an IPv6 address: a client can use any address in it. */
export function clientNetwork(ip: string): string {
  const address = ip.includes(':') ? parseIp(ip) : null;
  if (address === null) return ip;
  const canonical = formatIp(address);
  if (!canonical.includes(':')) return canonical;
  return address
    .slice(0, 4)
    .map((group) => group.toString(16))
    .join(':');
}
