// Sends some of a site's requests through a route that rewrites them to their path. The oracle sees such a request with
// that path, and with the rewriting route as one more guard, so every property must hold through a rewrite too.
import { diceOf } from './dice.ts';
import { readPath } from './path-readers.ts';
import type { Plan } from './plan.ts';
import { ACCESS_RULES } from './route-features.ts';
import { withoutDotSegments } from './route-meaning.ts';
import type { ClientRequest, Route, Site, Via } from './types.ts';

export const PREFIXES = { always: '/always', afterStatus: '/after-status' };
/** Origins send it below `afterStatus` and nowhere else, so the response for the new path always wins. */
export const TRIGGER_STATUS = 418;

export function withRewrites(site: Site, plan: Plan): Site {
  const { seed, host, proxy, neighbor } = plan;
  // With dice of its own, a site stays the same in all other respects.
  const dice = diceOf(seed + 1_000_000_007);
  if (neighbor || !dice.chance(0.5)) return site;
  const viaOf = (prefix: string): Via => {
    const id = `r${seed}-${prefix.slice(1)}`;
    const route: Route = {
      id,
      match: { hosts: [`${host}*`], paths: [`${prefix}/*`] },
      request: { trustedProxies: proxy ? [proxy] : [] },
      response: { setHeaders: { 'x-route': id } },
      cache: { key: {} },
    };
    for (const [probability, add] of ACCESS_RULES) if (dice.chance(probability / 2)) add(route, dice);
    const { respond: _, ...ruled } = route;
    const paths = ['/{path.1}'];
    if (prefix === PREFIXES.always) return { prefix, route: { ...ruled, rewrite: { paths } } };
    return { prefix, route: { ...ruled, pool: 'socket', rewrite: { paths, onStatus: [TRIGGER_STATUS] } } };
  };
  const [always, afterStatus] = [viaOf(PREFIXES.always), viaOf(PREFIXES.afterStatus)];

  const detour = (request: ClientRequest): ClientRequest => {
    const { method, path, query, isWebSocket, claimedHost } = request;
    const resolved = withoutDotSegments(path);
    // Slashes that meet at a placeholder are merged, and a path may climb out of the prefix.
    const isKept = !resolved.startsWith('//') && withoutDotSegments(`/a${path}`) === `/a${resolved}`;
    if (!isKept || claimedHost || method === 'OPTIONS' || !dice.chance(0.3)) return request;
    const isRead = (method === 'GET' || method === 'HEAD') && !isWebSocket && query === '';
    const isMissing = !readPath(site.server, afterStatus.prefix + resolved);
    // `explain` cannot foresee a status.
    if (isRead && isMissing && dice.chance(0.5)) return { ...request, via: afterStatus, isExplained: false };
    return { ...request, via: always };
  };
  const periods = site.periods.map((period) => ({
    ...period,
    steps: period.steps.map((step) =>
      step.isBurst ? step : { ...step, requests: step.requests.map(detour) },
    ),
  }));
  return { ...site, periods, rewriting: [always.route, afterStatus.route] };
}
