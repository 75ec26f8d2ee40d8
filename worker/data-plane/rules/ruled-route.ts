// The response side of a route's rules (apply-rules.ts is the request side): adds the RateLimit headers, and replaces
// error responses with the route's custom error pages.

import type { Fields } from '../../../core/http/fields.ts';
import { errorPageFor } from '../../../core/site-rules/error-pages.ts';
import { fixedResponse } from '../../../core/site-rules/fixed-response.ts';
import { isRateHeader, mergedRateFields } from '../../../core/site-rules/rate-fields.ts';
import { hasNoContent } from '../origin/origin-message.ts';
import type { RequestContext, ResponseFinalizer } from '../request/request-context.ts';
import { fillingOf } from './apply-rules.ts';

/** The headers that are kept from the response that a page replaces, because clients and operators act on them. */
const PRESERVED_HEADERS = [
  'age',
  'allow',
  'cache-status',
  'content-range',
  'date',
  'retry-after',
  'roundel-backend',
  'roundel-bookmark',
  'set-cookie',
  'vary',
  'via',
  'www-authenticate',
];

export class RuledRoute implements ResponseFinalizer {
  readonly #ctx: RequestContext;
  rateFields: Fields;
  countedBy: readonly string[];
  isFixed = false;

  constructor(ctx: RequestContext) {
    this.#ctx = ctx;
    const earlier = ctx.state.rewritten?.earlier;
    this.rateFields = earlier?.rateFields ?? [];
    this.countedBy = earlier?.countedBy ?? [];
  }

  finish(response: Response, isOwnError: boolean): Response {
    const finished = this.isFixed ? response : this.#withErrorPage(response, isOwnError);
    const merged = mergedRateFields(this.rateFields, (name) => finished.headers.get(name));
    for (const [name, value] of merged) finished.headers.set(name, value);
    // The route's headers come last, also where a hit had them already.
    if (merged.length > 0) this.#ctx.state.isPrepared = false;
    return finished;
  }

  #withErrorPage(response: Response, isOwnError: boolean): Response {
    const { route, target, requestedTarget, request, state } = this.#ctx;
    const page = route.errorPages && errorPageFor(route.errorPages, response.status, !isOwnError);
    if (!page) return response;
    const status = page.status ?? response.status;
    // Placeholders show the original error's status, whatever status clients get.
    const filling = fillingOf(route, [target, requestedTarget], this.#ctx.requestId, response.status);
    // A client that is sent to sign in must return to the URL that it requested, not to the rewritten one.
    const { fields, body } = fixedResponse(page, {
      ...filling,
      target: state.rewritten?.plan.first.target ?? target,
    });
    const headers = new Headers();
    for (const name of PRESERVED_HEADERS) {
      for (const value of name === 'set-cookie'
        ? response.headers.getSetCookie()
        : [response.headers.get(name)]) {
        if (value !== null) headers.append(name, value);
      }
    }
    for (const [name, value] of response.headers) if (isRateHeader(name)) headers.set(name, value);
    headers.set('cache-control', response.headers.get('cache-control') ?? 'no-store');
    for (const [name, value] of fields) headers.set(name, value);
    response.body?.cancel().catch(() => {});
    return new Response(request.method === 'HEAD' || hasNoContent(status) ? null : body, { status, headers });
  }
}
