// Prevents an endless redirect loop. It arises if a route removes a query parameter (`request.removeQuery`) and the
// origin redirects to the same URL with that parameter added back.
import { fieldValue } from '../../../core/http/fields.ts';
import { filterQuery } from '../../../core/http/forwarding/request-filters.ts';
import { resolveReference } from '../../../core/http/url/resolve-reference.ts';
import { parseTarget } from '../../../core/http/url/target.ts';
import { REDIRECTS } from '../../../core/site-rules/fixed-response.ts';
import { cancelBody } from '../origin/first-bytes.ts';
import type { EdgeError } from '../request/edge-error.ts';
import type { RequestContext } from '../request/request-context.ts';
import type { OriginResult } from './make-attempt.ts';

/** Turns a redirect that would send this same request to the origin again into an error. */
export function failIfRedirectLoop(
  ctx: RequestContext,
  result: OriginResult,
): OriginResult | { readonly type: 'failed'; readonly error: EdgeError } {
  if (ctx.forwarded === ctx.target || !isLoop(ctx, result)) return result;
  result.done();
  cancelBody(result.response, result.first);
  const detail = 'The origin redirects to this URL with a parameter that `request.removeQuery` removes';
  return { type: 'failed', error: { code: 'loop', detail } };
}

function isLoop({ method, target, forwarded, route }: RequestContext, { response }: OriginResult): boolean {
  const { status, fields } = response;
  if ((method !== 'GET' && method !== 'HEAD') || !REDIRECTS.includes(status)) return false;
  const location = fieldValue(fields, 'location');
  // With a new cookie, the next request differs.
  if (location === undefined || fieldValue(fields, 'set-cookie') !== undefined) return false;
  const named = parseTarget(resolveReference(target, location) ?? '');
  if (named.type !== 'target') return false;
  const next = filterQuery(named, route.request);
  return next !== named && next.canonicalUrl === forwarded.canonicalUrl;
}
