// Enforces a route's `forwardAuth` rule: asks the auth service about the request, and records the identity that it
// returns. Everything but a 2xx stops the request.

import type { Route } from '../../../core/config/schema/schema.ts';
import { keepPrivate } from '../../../core/http/caching/keep-private.ts';
import { fieldLines } from '../../../core/http/fields.ts';
import {
  copiedIdentity,
  denialFields,
  undecodableHeader,
  verdictOf,
} from '../../../core/site-rules/forward-auth.ts';
import type { EdgeError } from '../request/edge-error.ts';
import type { Admission, RequestContext } from '../request/request-context.ts';
import { askAuthService, readAuthBody, skipAuthBody } from './ask-auth-service.ts';

/** Returns null if the request passes. */
export async function checkForwardAuth(ctx: RequestContext, route: Route): Promise<EdgeError | null> {
  const { forwardAuth } = route;
  if (forwardAuth === undefined) return null;
  const { pool, path, copyHeaders } = forwardAuth;
  const earlier = ctx.state.admission;
  // A route and its guards often have the same service, which is asked once.
  const question = `${pool} ${path} ${ctx.target.pathAndQuery}`;
  let fields = earlier?.responses.get(question);
  if (fields === undefined) {
    const outcome = await askAuthService(ctx, route, forwardAuth);
    if (outcome.type === 'failed') return unavailable(outcome.error.detail);
    const { status } = outcome.response;
    fields = outcome.response.fields;
    const verdict = verdictOf(status);
    if (verdict === 'deny') {
      const relayed = { fields: denialFields(fields), body: await readAuthBody(outcome) };
      return { code: 'auth-denied', status, detail: `The auth service responded with ${status}`, relayed };
    }
    skipAuthBody(ctx, outcome);
    if (verdict === 'unavailable') return unavailable(`${pool}/${outcome.backend.id}: status ${status}`);
  }
  const copied = copiedIdentity(copyHeaders, fields);
  const undecodable = undecodableHeader(copied);
  if (undecodable !== undefined) return unavailable(`${pool}: the value of ${undecodable} is not UTF-8`);
  const known = earlier?.identity ?? [];
  ctx.admit({
    // The service of the route that serves the request has the last word.
    identity: new Map(route === ctx.route ? [...known, ...copied] : [...copied, ...known]),
    responses: new Map(earlier?.responses).set(question, fields),
  });
  return null;
}

function unavailable(cause: string): EdgeError {
  return { code: 'auth-unavailable', detail: `Cannot authenticate the request: ${cause}` };
}

/** Adds the service's cookies to a response. A shared cache in front must not store it, or it would bypass the rule. */
export function applyAdmission(headers: Headers, { responses }: Admission): void {
  for (const fields of responses.values())
    for (const cookie of fieldLines(fields, 'set-cookie')) headers.append('set-cookie', cookie);
  keepPrivate(headers);
}
