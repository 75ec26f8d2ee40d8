// Writes a request that has its response to the access log.
import type { Fields } from '../../core/http/fields.ts';
import type { Target } from '../../core/http/url/target.ts';
import { splitUrl } from '../isolate/control-prefix.ts';
import type { Edge } from '../isolate/edge.ts';
import { directClientIp } from './request/client-address.ts';
import { requestIdOf, type Tally, type Visit } from './request/visit.ts';

type Site = Pick<Target, 'scheme' | 'host'>;

export interface EndedRequest {
  readonly request: Request;
  readonly url: string;
  readonly edge: Edge;
  readonly context: ExecutionContext;
  readonly startedAt: number;
  readonly received: Fields;
  readonly tally: Pick<Tally, 'id' | 'record' | 'route' | 'pool' | 'backend' | 'attempts' | 'cache'> & {
    readonly visit: (Pick<Visit, 'clientIp' | 'method'> & { readonly target: Site }) | null;
  };
}

/** Costs almost nothing if nothing is logged. */
export function logRequest(ended: EndedRequest, response: Response, endedAt: number): void {
  const { request, url, edge, context, startedAt, received, tally } = ended;
  const settings = edge.snapshots.peek()?.config.accessLog;
  if (!edge.accessLog.wants(settings, tally.route, response.status, endedAt)) return;
  const length = response.headers.get('content-length');
  const bytes = response.body === null ? 0 : length === null ? null : Number(length);
  edge.accessLog.add(
    {
      endedAt,
      durationMs: endedAt - startedAt,
      requestId: requestIdOf(edge, tally),
      clientIp: tally.visit?.clientIp ?? directClientIp(request, received),
      method: tally.visit?.method ?? request.method,
      url: tally.visit === null ? url : urlAt(tally.visit.target, url),
      status: response.status,
      bytes,
      route: tally.route,
      pool: tally.pool,
      backend: tally.backend,
      attempts: tally.attempts,
      cache: tally.cache,
      fields: received,
    },
    settings,
    context,
  );
}

/** With the scheme and host that routing used, which a trusted proxy may have forwarded. The rest stays as it was sent. */
function urlAt({ scheme, host }: Site, url: string): string {
  return `${scheme}://${host}${url.slice(url.indexOf('://') + '://'.length + splitUrl(url).host.length)}`;
}
