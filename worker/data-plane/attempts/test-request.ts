// The requests by which the edge itself tests a backend. They must have no effect, so they are GETs with neither a client's
// credentials nor its query.

import { openMsOf } from '../../../core/origins/transport.ts';
import { discard } from '../../../runtime/discard.ts';
import type { TestRequest } from '../../isolate/backend-state.ts';
import type { RuntimeBackend, RuntimePool } from '../../isolate/runtime-pool.ts';
import { hostFor, originTarget } from '../origin/origin-target.ts';
import { withSecrets } from '../origin/secret-headers.ts';
import { sendToOrigin } from '../origin/send-to-origin.ts';
import type { RequestContext } from '../request/request-context.ts';

/** Retests take turns among this many failed URLs, since one of them may be broken for good. */
const SAMPLES_MAX = 3;
/** Without these, a backend might redirect or refuse a retest before its application sees it. */
const KEPT_HEADERS = new Set(['accept', 'cdn-loop', 'via', 'x-forwarded-host', 'x-forwarded-proto']);
/** An auth service expects to be asked about a request. */
const ABOUT_HOME_PAGE = [
  ['x-forwarded-method', 'GET'],
  ['x-forwarded-uri', '/'],
] as const;

/** A request for `path` by the route of `ctx`. Null if a secret is missing. */
export function testRequestFor(
  ctx: RequestContext,
  pool: RuntimePool,
  backend: RuntimeBackend,
  path: string,
): TestRequest | null {
  const { forwarded, route } = ctx;
  const configured = Object.keys(route.request.setHeaders).map((name) => name.toLowerCase());
  const kept = ctx.fields.filter(([name]) => KEPT_HEADERS.has(name) || configured.includes(name));
  const fields = withSecrets(ctx, ctx.isAuthRequest ? [...kept, ...ABOUT_HOME_PAGE] : kept);
  if ('code' in fields) return null;
  return {
    host: hostFor(pool, backend, forwarded.host),
    target: originTarget(path, route.request, backend.basePath),
    fields,
  };
}

/**
 * Keeps what a retest needs of a request that has failed. The health check would not do, because it has often passed all
 * along. Other methods than GET and HEAD are represented by "/", until there is something better.
 */
export function keepSample(ctx: RequestContext, pool: RuntimePool, backend: RuntimeBackend): void {
  const { failedSamples } = backend.state;
  const isRead = ctx.method === 'GET' || ctx.method === 'HEAD';
  if (!isRead && failedSamples.length > 0) return;
  const [path = '/'] = isRead ? ctx.forwarded.pathAndQuery.split('?', 1) : [];
  const sample = testRequestFor(ctx, pool, backend, path);
  if (sample === null) return;
  const others = failedSamples.filter((other) => other.hasFailed && other.target !== sample.target);
  backend.state.failedSamples = [{ ...sample, hasFailed: isRead }, ...others].slice(0, SAMPLES_MAX);
}

/** Returns the status. Never rejects. */
export async function sendTestRequest(
  { request: { url, cf }, edge }: RequestContext,
  backend: RuntimeBackend,
  { host, target, fields }: TestRequest,
  limitMs: number,
): Promise<number | 'timeout' | 'failed'> {
  const controller = new AbortController();
  const timer = setTimeout(() => controller.abort(), limitMs);
  try {
    const { status, body } = await sendToOrigin({
      request: new Request(url, cf && { cf }),
      backend,
      host,
      target,
      fields: [...fields, ['user-agent', 'roundel-retest/1']],
      body: null,
      sentAt: edge.now(),
      signal: controller.signal,
      isOnce: false,
      openMs: openMsOf(limitMs),
    });
    discard(body);
    return status;
  } catch {
    return controller.signal.aborted ? 'timeout' : 'failed';
  } finally {
    clearTimeout(timer);
  }
}
