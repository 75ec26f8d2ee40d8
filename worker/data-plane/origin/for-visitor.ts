// Replaces the backend's address by the site's public one, as the visitor requested it, in response headers such as
// Location (like nginx's `proxy_redirect`; core/http/forwarding/rewrite-backend-addresses.ts). This happens before the
// response is stored: the cache key has the visitor's scheme and host, so the stored response is right for all who get
// it.
import { withVisitorsAddress } from '../../../core/http/forwarding/rewrite-backend-addresses.ts';
import type { RuntimeBackend, RuntimePool } from '../../isolate/runtime-pool.ts';
import { editHeaders, fieldsOf } from '../request/headers.ts';
import type { RequestContext } from '../request/request-context.ts';
import type { OriginResponse } from './origin-message.ts';
import { hostFor, originTarget, pathChange } from './origin-target.ts';

export function forVisitor(
  { route, forwarded: target, method, isAuthRequest }: RequestContext,
  pool: RuntimePool,
  backend: RuntimeBackend,
  response: OriginResponse,
): OriginResponse {
  const { fields, platform, webSocket } = response;
  if (!pool.config.translateRedirects || webSocket !== null || isAuthRequest) return response;
  const { origin, basePath } = backend;
  const translated = withVisitorsAddress(fields, () => ({
    origin,
    host: hostFor(pool, backend, target.host),
    method,
    target: originTarget(target.pathAndQuery, route.request, basePath),
    ...pathChange(target.pathAndQuery, route.request, basePath),
    visitor: target,
  }));
  if (translated === fields) return response;
  if (platform === null) return { ...response, fields: translated };
  const edited = new Response(null, platform);
  editHeaders(edited.headers, fields, translated);
  return { ...response, fields: fieldsOf(edited.headers), platform: edited };
}
