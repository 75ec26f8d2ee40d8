// Warns about a redirect that leads back to its own route with a new URL each time. The router skips only redirects to
// the same URL, so such a route loops.
import { resolveReference } from '../../http/url/resolve-reference.ts';
import { parseTarget } from '../../http/url/target.ts';
import { fillLocation } from '../../site-rules/placeholders.ts';
import { wildcardsOf } from '../routing/route-matcher.ts';
import { compileRoutes, type RouteTable } from '../routing/route-table.ts';
import { plainRedirectOf } from '../routing/self-redirect.ts';
import type { Route } from '../schema/schema.ts';
import type { ReportIssue } from '../values/refuse.ts';

const HOPS = 4;
const REQUESTER = { received: [], peer: { clientIp: '' } };

/** O(routes), and that again for each route whose Location matches its own patterns. */
export function warnAboutRedirectLoops(routes: readonly Route[], warn: ReportIssue): void {
  let all: RouteTable | undefined;
  for (const [index, route] of routes.entries()) {
    const template = plainRedirectOf(route);
    // A fixed Location is the same URL on the second request.
    if (!template?.includes('{') || !loops(compileRoutes([route]), route, template)) continue;
    all ??= compileRoutes(routes);
    if (!loops(all, route, template)) continue;
    warn(
      ['routes', index, 'respond', 'headers'],
      'redirects in a loop: this route also matches its Location. Put a route for that URL before it',
    );
  }
}

/** Follows the redirects of a client without cookies, from a URL that the route's first patterns match. */
function loops(table: RouteTable, route: Route, template: string): boolean {
  const { schemes, hosts, paths } = route.match;
  const host = (hosts[0] ?? 'example.com').replace(/:\*$/, '');
  const path = (paths[0] ?? '/*').replace(/^\*/, '/*');
  let url = `${schemes?.[0] ?? 'https'}://${host}${path}`.replaceAll('*', 'a');
  for (let hop = 0; hop < HOPS; hop++) {
    const target = parseTarget(url);
    if (target.type !== 'target') return false;
    // An earlier route may take the first URL, and leave others like it to this one.
    if (hop > 0 && table.route(target, 'GET', REQUESTER)?.route !== route) return false;
    const filling = { target, requestId: String(hop), status: 302, ...wildcardsOf(route, [target, target]) };
    url = resolveReference(target, fillLocation(template, filling)) ?? '';
  }
  return true;
}
