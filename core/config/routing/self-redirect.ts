// Recognizes a fixed redirect that would send a GET or HEAD to its own URL, and so would loop. Its route is skipped.

import { type Requester, targetOfVisitor } from '../../http/forwarding/visitor.ts';
import { refersTo } from '../../http/url/resolve-reference.ts';
import type { Target } from '../../http/url/target.ts';
import { defaultStatus, locationOf, REDIRECTS } from '../../site-rules/fixed-response.ts';
import { fillLocation } from '../../site-rules/placeholders.ts';
import type { Route } from '../schema/schema.ts';
import type { ChooseSite } from './forwarded-host.ts';
import { wildcardsOf } from './route-matcher.ts';

/** `requested` is the target of the received request. */
export type IsSelfRedirect = (requested: Target, method: string, requester: Requester) => boolean;

/** After one of these, the client's next request differs from this one. */
const CHANGES_CLIENT = /^(?:set-cookie|clear-site-data)$/i;

/**
 * The Location template of a route whose fixed response is a redirect that changes nothing in the client, such as its
 * cookies; otherwise null.
 */
export function plainRedirectOf({ respond, response }: Route): string | null {
  if (respond === undefined || !REDIRECTS.includes(respond.status ?? defaultStatus(respond.headers)))
    return null;
  if (Object.keys({ ...respond.headers, ...response.setHeaders }).some((name) => CHANGES_CLIENT.test(name)))
    return null;
  // A Location in `response.setHeaders` would replace the template.
  if (Object.keys(response.setHeaders).some((name) => name.toLowerCase() === 'location')) return null;
  return locationOf(respond.headers) ?? null;
}

/** Null if the route is never skipped. */
export function compileSelfRedirect(route: Route, chooseSite: ChooseSite): IsSelfRedirect | null {
  const template = plainRedirectOf(route);
  // With the request's id in it, every redirect leads to a new URL.
  if (template === null || template.includes('{id}')) return null;
  const { trustedProxies } = route.request;
  const status = route.respond?.status ?? 302;
  return (requested, method, requester) => {
    if (method !== 'GET' && method !== 'HEAD') return false;
    const target =
      trustedProxies.length === 0
        ? requested
        : chooseSite(
            requested,
            targetOfVisitor(requested, requester.received, requester.peer, trustedProxies),
          );
    const filling = { target, requestId: '', status, ...wildcardsOf(route, [target, requested]) };
    return refersTo(fillLocation(template, filling), target);
  };
}
