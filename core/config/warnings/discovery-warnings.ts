// Warns about service discovery by DNS that cannot work on Cloudflare, or is not encrypted there.
import { isInNetworks, PRIVATE_NETWORKS, THIS_MACHINE, withoutPort } from '../../http/ip.ts';
import type { Config } from '../schema/schema.ts';
import type { ReportIssue } from '../values/refuse.ts';

/** A single label, as in Docker Compose, or a domain that public DNS does not have. */
const PRIVATE_NAME = /^[^.]+\.?$|\.(?:internal|local|localhost|localdomain|lan|home\.arpa|svc|consul)\.?$/i;

function isPrivateResolver(resolver: string): boolean {
  const host = withoutPort(resolver.replace(/^https:\/\/([^/]*).*/i, '$1'));
  return (
    isInNetworks(host, [...THIS_MACHINE, ...PRIVATE_NETWORKS]) ||
    (!host.includes(':') && PRIVATE_NAME.test(host))
  );
}

/** `env`: the Worker's bindings. O(pools). */
export function warnAboutDiscovery({ pools }: Config, env: object, warn: ReportIssue): void {
  if ('ROUNDEL_ONE_MACHINE' in env) return;
  for (const [name, { discovery }] of Object.entries(pools)) {
    if (discovery === undefined || discovery.type === 'kv') continue;
    const path = ['pools', name, 'discovery'];
    const advice = 'use public DNS, or let the backends register with the type "kv"';
    if (discovery.resolvers === undefined && PRIVATE_NAME.test(discovery.name))
      warn(
        [...path, 'name'],
        `is a private name, which Cloudflare's public resolver does not know: ${advice}`,
      );
    discovery.resolvers?.forEach((resolver, index) => {
      if (isPrivateResolver(resolver))
        warn(
          [...path, 'resolvers', index],
          `is private, so a Worker on Cloudflare cannot reach it: ${advice}`,
        );
    });
    if (discovery.type === 'dns' || discovery.scheme === 'http') {
      warn(
        [...path, discovery.type === 'dns' ? 'type' : 'scheme'],
        'sends plain HTTP from Cloudflare across the Internet: use the type "srv" with the scheme "https", or "kv" with https URLs',
      );
    }
  }
}
