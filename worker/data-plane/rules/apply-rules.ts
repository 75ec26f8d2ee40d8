// Applies a route's rules (IP allow and deny lists, CORS preflight, rate limit, authentication, fixed response) before the
// request reaches the cache or a pool, in the order of core/config/routing/rule-order.ts. Guards are other routes whose
// access rules apply as well, such as one that protects an equivalent URL.

import { wildcardsOf } from '../../../core/config/routing/route-matcher.ts';
import type { Requester } from '../../../core/config/routing/route-table.ts';
import { type Guard, inRuleOrder, rulesOf, type SiteRule } from '../../../core/config/routing/rule-order.ts';
import type { Route } from '../../../core/config/schema/schema.ts';
import type { Fields } from '../../../core/http/fields.ts';
import { formatHttpDate } from '../../../core/http/http-date.ts';
import type { Target } from '../../../core/http/url/target.ts';
import { addressRefusal } from '../../../core/site-rules/addresses.ts';
import { defaultStatus, fixedResponse } from '../../../core/site-rules/fixed-response.ts';
import type { PlaceholderValues } from '../../../core/site-rules/placeholders.ts';
import type { RuleLine } from '../decisions/explanation.ts';
import type { EdgeError } from '../request/edge-error.ts';
import { reportIgnoredAddress } from '../request/report-address.ts';
import { type RequestContext, visitorOn } from '../request/request-context.ts';
import { checkBasicAuth } from './check-basic-auth.ts';
import { checkForwardAuth } from './check-forward-auth.ts';
import { checkRateLimit, isCountedAlready } from './check-rate-limit.ts';
import { corsReason, handlePreflight } from './cors-preflight.ts';
import { routeContentType } from './route-headers.ts';

/** Returns null if the request passes. `received` holds its headers as the client sent them. */
export async function applyRules(
  ctx: RequestContext,
  guards: readonly Guard[],
  received: Fields,
): Promise<Response | EdgeError | null> {
  reportIgnoredAddress(ctx);
  const { cors } = ctx.state;
  for (const route of inRuleOrder(ctx.route, guards)) {
    const isGuard = route !== ctx.route;
    // Each route has its own trusted proxies.
    const { clientIp } = isGuard ? visitorOn(route, ctx.target, ctx.requester) : ctx;
    for (const rule of rulesOf(route, isGuard, cors?.isPreflight === true)) {
      if (rule === 'rate-limit' && isCountedAlready(ctx, route, clientIp)) continue;
      const result = await RULES[rule](ctx, route, clientIp, received);
      const line = {
        rule,
        passes: result === null,
        reason: rule === 'cors' ? corsReason(cors) : reasonOf(result),
      };
      ctx.state.record?.recordRule(isGuard ? lineOfGuard(line, route) : line);
      if (result !== null) return result;
    }
  }
  return null;
}

export function lineOfGuard(line: RuleLine, { id, isSkipped }: Guard): RuleLine {
  const which = isSkipped ? 'whose redirect is skipped' : 'which protects an equivalent URL';
  return { ...line, reason: `${line.reason} (by route "${id}", ${which})` };
}

function reasonOf(result: Response | EdgeError | null): string {
  if (result === null) return 'passed';
  return result instanceof Response ? `the edge answers ${result.status}` : result.detail;
}

/** A password that the edge checks is for the edge: neither the cache nor the origin sees it. */
export function withoutPassword(requester: Requester, route: Route, guards: readonly Route[]): Requester {
  if (!route.basicAuth && !guards.some(({ basicAuth }) => basicAuth)) return requester;
  return {
    received: requester.received.filter(([name]) => name !== 'authorization'),
    peer: requester.peer,
    env: requester.env,
  };
}

type Apply = (
  ctx: RequestContext,
  route: Route,
  clientIp: string,
  received: Fields,
) => Response | EdgeError | null | Promise<EdgeError | null>;

const RULES: Record<SiteRule, Apply> = {
  addresses: (_ctx, route, clientIp) =>
    addressRefusal(clientIp, route) && {
      code: 'address-refused',
      detail: `Access denied for IP address ${clientIp || '(unknown)'}`,
    },

  cors: handlePreflight,

  'rate-limit': checkRateLimit,

  'basic-auth': checkBasicAuth,

  'forward-auth': checkForwardAuth,

  respond(ctx, route) {
    const { target, requestedTarget, request, edge, state, requestId } = ctx;
    const { respond } = route;
    if (respond === undefined) return null;
    if (state.ruled) state.ruled.isFixed = true;
    const { status = defaultStatus(respond.headers) } = respond;
    const filling = fillingOf(route, [target, requestedTarget], requestId, status);
    const { fields, body } = fixedResponse(respond, filling, routeContentType(ctx.route));
    const headers = new Headers(fields.map(([name, value]): [string, string] => [name, value]));
    if (!headers.has('date')) headers.set('date', formatHttpDate(edge.now()));
    const isBodiless = request.method === 'HEAD' || [204, 205, 304].includes(status);
    return new Response(isBodiless ? null : body, { status, headers });
  },
};

/**
 * The values for the placeholders of a fixed response or error page. `targets` holds the URL that the visitor
 * requested, then the one that this request names, which a proxy may have changed.
 */
export function fillingOf(
  route: Route,
  targets: readonly [Target, Target],
  requestId: string,
  status: number,
): PlaceholderValues {
  return { target: targets[0], requestId, status, ...wildcardsOf(route, targets) };
}
