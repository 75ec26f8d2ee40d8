// Extends an origin's Vary by the other spellings of its names that the request had. Otherwise the response to
// "X_Tenant: a" would be stored for all who send no X-Tenant.
import { type Fields, fieldLines } from '../../../core/http/fields.ts';
import { unvariedSpellings } from '../../../core/http/forwarding/header-names.ts';
import { editHeaders, fieldsOf } from '../request/headers.ts';
import type { RequestContext } from '../request/request-context.ts';
import type { OriginResponse } from './origin-message.ts';

export function withVarySpellings(ctx: RequestContext, response: OriginResponse): OriginResponse {
  const { fields, platform, webSocket } = response;
  if (!ctx.route.cache.enabled || webSocket !== null) return response;
  const spellings = unvariedSpellings(fields, ctx.fields);
  if (spellings.length === 0) return response;
  const vary = [...fieldLines(fields, 'vary'), ...spellings].join(', ');
  const extended: Fields = [...fields.filter(([name]) => name !== 'vary'), ['vary', vary]];
  if (platform === null) return { ...response, fields: extended };
  const edited = new Response(null, platform);
  editHeaders(edited.headers, fields, extended);
  return { ...response, fields: fieldsOf(edited.headers), platform: edited };
}
