// Serves a generated test page through the data plane, so that `roundel verify` can test the real caches and shards.
// Its route and origin exist only for that request, so it works with any configuration, and no other request can take
// the route.
import { configSchema } from '../../../core/config/schema/schema.ts';
import type { Consistency } from '../../../core/replication/client/read-level.ts';
import { PAGE_HEADERS, testPage, VERIFY_TTL_SECONDS, verifyTag } from '../../../core/test-page.ts';
import { handleRequest } from '../../data-plane/handle-request.ts';
import type { Edge, EdgeSnapshot, SnapshotSource } from '../../isolate/edge.ts';
import { PoolRegistry } from '../../isolate/pool-registry.ts';
import type { Service } from '../../isolate/runtime-pool.ts';
import { SILENT_TELEMETRY } from '../../telemetry/silent-telemetry.ts';

/** No site has this host (RFC 6761 §6.4), so no cache key of a site is that of a test page. */
const ORIGIN = 'https://verify.roundel.invalid';
const NAME = 'roundel-verify';

const configAt = (consistency: Consistency) =>
  configSchema.parse({
    pools: { [NAME]: { backends: [{ id: 'page', url: ORIGIN, binding: 'PAGE' }] } },
    routes: [
      {
        id: NAME,
        pool: NAME,
        cache: { enabled: true, consistency, staleIfErrorSeconds: 0, storeOnSecondRequest: false },
      },
    ],
  });

/**
 * Only these are passed on: the caller's token must stay out, and a response to a request with credentials would not be
 * shared.
 */
const PASSED_HEADERS = ['accept-encoding', 'range', 'if-range'];

export const urlOfPage = (run: string, page: string): string => `${ORIGIN}/${run}/${page}`;

interface PageRequest {
  readonly request: Request;
  readonly edge: Edge;
  readonly context: ExecutionContext;
  readonly requestId: string;
}

export async function serveTestPage(
  { request, edge, context, requestId }: PageRequest,
  snapshot: EdgeSnapshot,
  { run, page }: { readonly run: string; readonly page: string },
  consistency: Consistency,
): Promise<Response> {
  const headers = [...request.headers].filter(([name]) => PASSED_HEADERS.includes(name));
  const inner = new Request(new Request(urlOfPage(run, page), request), { headers });
  const origin = pageOrigin(requestId, [verifyTag(run), verifyTag(run, page)]);
  return handleRequest(inner, edgeForPage(edge, snapshot, origin, consistency), context);
}

function edgeForPage(edge: Edge, real: EdgeSnapshot, origin: Service, consistency: Consistency): Edge {
  const { pools, routes } = configAt(consistency);
  const snapshot = { ...real, config: { ...real.config, pools, routes }, routedSince: undefined };
  const snapshots: Pick<SnapshotSource, 'forRouting' | 'peek' | 'resetAgeLimits' | 'observeVersions'> = {
    forRouting: () => snapshot,
    peek: () => snapshot,
    resetAgeLimits: () => edge.snapshots.resetAgeLimits(),
    observeVersions: (...args) => edge.snapshots.observeVersions(...args),
  };
  return {
    ...edge,
    snapshots: snapshots as SnapshotSource,
    // A separate registry, because the isolate's own would drop the state of every pool that this snapshot lacks.
    pools: new PoolRegistry({ random: edge.random, now: edge.now, region: null, env: { PAGE: origin } }),
    // Metrics, top URLs and alerts are about the site's traffic, and must not gain a route and a pool.
    telemetry: SILENT_TELEMETRY,
  };
}

/** Compresses as most origins do. It ignores `Range`, so every 206 is cut by the cache. */
function pageOrigin(fetchId: string, tags: readonly string[]): Service {
  return {
    async fetch(_url, init) {
      const isCompressed = /\bgzip\b/.test(new Headers(init.headers).get('accept-encoding') ?? '');
      const text = new Blob([testPage()]).stream();
      const body = await new Response(
        isCompressed ? text.pipeThrough(new CompressionStream('gzip')) : text,
      ).arrayBuffer();
      const headers = {
        'cache-control': `max-age=${VERIFY_TTL_SECONDS}`,
        'content-length': String(body.byteLength),
        'content-type': 'text/css',
        'roundel-cache-tag': tags.join(','),
        vary: 'Accept-Encoding',
        [PAGE_HEADERS.fetch]: fetchId,
        ...(isCompressed && { 'content-encoding': 'gzip' }),
      };
      return new Response(body, { headers, encodeBody: 'manual' });
    },
  };
}
