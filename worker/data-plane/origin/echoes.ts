// Sets aside the response headers in which an origin repeats a per-request value of `request.setHeaders`, such as the
// request id. Only the client of that request gets them; the cache never sees them.
import { isControl, keepPrivate } from '../../../core/http/caching/keep-private.ts';
import type { Fields } from '../../../core/http/fields.ts';
import { echoesIn } from '../../../core/site-rules/echoes.ts';
import { editHeaders, fieldsOf } from '../request/headers.ts';
import type { RequestContext } from '../request/request-context.ts';
import type { OriginResponse } from './origin-message.ts';

export function withEchoesAside(ctx: RequestContext, response: OriginResponse): OriginResponse {
  const { route, changes } = ctx;
  const { fields, platform, webSocket } = response;
  if (changes === route.request || !route.cache.enabled || webSocket !== null) return response;
  const found = echoesIn(fields, route, ctx);
  if (found === null) return response;
  const echoes = found.aside;
  const others = fields.filter((line) => !echoes.includes(line));
  const kept = found.isPrivate ? asPrivate(others) : others;
  if (platform === null) return { ...response, fields: kept, echoes };
  const edited = new Response(null, platform);
  editHeaders(edited.headers, fields, kept);
  return { ...response, fields: fieldsOf(edited.headers), platform: edited, echoes };
}

function asPrivate(fields: Fields): Fields {
  const controls = new Headers();
  for (const [name, value] of fields) if (isControl(name)) controls.append(name, value);
  keepPrivate(controls);
  return [...fields.filter(([name]) => !isControl(name)), ...fieldsOf(controls)];
}
