// Warns about a fallback page that would also be sent in place of missing scripts, styles and images.
import { compileGlob } from '../../glob.ts';
import type { ReportIssue } from '../schema/refuse.ts';
import type { Route } from '../schema/schema.ts';

/** Hosts are compared in pairs. In a configuration that needs more comparisons, the later routes get no warning. */
const COMPARISONS_MAX = 100_000;

export function warnAboutFallbacks(routes: readonly Route[], warn: ReportIssue): void {
  const hostsWithAssets = new Set<string>();
  let comparisons = 0;
  for (const [index, route] of routes.entries()) {
    const hosts =
      route.match.hosts.length === 0 ? ['*'] : route.match.hosts.map((host) => host.toLowerCase());
    const page = fixedFallbackOf(route);
    if (page === undefined) {
      if (!route.respond && !hasAllPaths(route)) for (const host of hosts) hostsWithAssets.add(host);
      continue;
    }
    // A condition such as `Accept: text/html` tells pages from assets too.
    if (!hasAllPaths(route) || Object.keys(route.match.headers ?? {}).length > 0) continue;
    if (hosts.some((host) => hostsWithAssets.has(host))) continue;
    comparisons += hosts.length * hostsWithAssets.size;
    if (comparisons > COMPARISONS_MAX) return;
    if (hosts.some((host) => overlapsAny(host, hostsWithAssets))) continue;
    warn(
      ['routes', index, 'rewrite', 'paths'],
      `also serves ${page} with status 200 for a missing script or image: put a route for assets, such as "/assets/*", before this one`,
    );
  }
}

/** Buckets answer 403 or 404 for a missing key. */
function fixedFallbackOf({ rewrite }: Route): string | undefined {
  if (!rewrite?.onStatus?.some((status) => status === 403 || status === 404) || rewrite.keepStatus)
    return undefined;
  return rewrite.paths.find((path) => !path.includes('{'));
}

const hasAllPaths = ({ match: { paths } }: Route): boolean =>
  paths.length === 0 || paths.includes('/*') || paths.includes('*');

function overlapsAny(host: string, others: ReadonlySet<string>): boolean {
  const matches = compileGlob(host);
  return [...others].some((other) => matches(other) || (other.includes('*') && compileGlob(other)(host)));
}
