// Guards against cache poisoning: if the request has another spelling of a header that the origin's Vary names, adds
// that spelling to Vary. Some origins read "X_Tenant" as "X-Tenant", so the response to "X_Tenant: a" would otherwise
// be stored for all who send no X-Tenant.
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
