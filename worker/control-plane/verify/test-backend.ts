// Tests one backend for `roundel verify`: sends a few GET requests by the transports that its traffic takes, and
// reports whether it responds and whether a cache answered instead. The requests count for neither its health status
// nor the metrics.

import { SecretResolver } from '../../../core/config/values/resolve-secret.ts';
import type { BackendTest } from '../../../core/control-plane/api/verify.ts';
import { hasDirective, parseCacheControl } from '../../../core/http/caching/cache-control.ts';
import { type Fields, fieldValue } from '../../../core/http/fields.ts';
import { fieldsToOrigin } from '../../../core/http/forwarding/forward-fields.ts';
import { isHtml } from '../../../core/http/is-html.ts';
import { mayBeStaticAsset } from '../../../core/http/origins/platform-cache.ts';
import { newTransportLimits, openMsOf } from '../../../core/http/origins/transport.ts';
import { cacheEvidence, serviceHeadersOf } from '../../../core/site-rules/forward-auth.ts';
import { fillTemplate, type TemplateValues } from '../../../core/site-rules/header-templates.ts';
import { isSecretReference } from '../../../core/support/formats/secret-reference.ts';
import { anyGlob, isPattern } from '../../../core/support/matching/glob.ts';
import { discard } from '../../../runtime/discard.ts';
import { isOnCloudflare } from '../../../runtime/on-cloudflare.ts';
import { within } from '../../../runtime/waiting.ts';
import { failureOf } from '../../data-plane/origin/attempt.ts';
import { hostFor, originTarget } from '../../data-plane/origin/origin-target.ts';
import { ownRequest } from '../../data-plane/origin/own-request.ts';
import { platformCacheHit } from '../../data-plane/origin/platform-cache-hit.ts';
import { sendToOrigin } from '../../data-plane/origin/send-to-origin.ts';
import { directClientIp } from '../../data-plane/request/client-address.ts';
import { fieldsOf } from '../../data-plane/request/headers.ts';
import type { Edge, EdgeSnapshot } from '../../isolate/edge.ts';
import type { RuntimeBackend, RuntimePool, Service } from '../../isolate/runtime-pool.ts';

const RESPONSE_MS_MAX = 10_000;

/** JSON comes first: Cloudflare words its errors by `Accept`, and the first response decides the transport. */
const ACCEPTS = ['application/json', 'text/html'];

const WORST_FIRST = ['answered', 'unknown', 'or-static-asset'] as const;

interface TestTarget {
  readonly request: Request;
  readonly edge: Edge;
  readonly snapshot: EdgeSnapshot;
  readonly pool: RuntimePool;
  readonly backend: RuntimeBackend;
}

type Result = BackendTest['responses'][number] & {
  readonly cache: BackendTest['platformCache'];
  readonly fields: Fields;
};

export async function testBackend(given: TestTarget, run: string): Promise<BackendTest> {
  // Use fresh transport state, like a new isolate, so that the test and real traffic do not affect each other.
  const tested = { ...given, backend: { ...given.backend, transportLimits: newTransportLimits() } };
  const { path, page, host } = destinationOf(tested);
  const results: Result[] = [];
  for (const accept of ACCEPTS) results.push(await get(tested, host, path, accept));
  const hasFailed = () => results.some(({ status }) => status === null);
  // A broken release may still pass its health check.
  if (page !== null && !hasFailed())
    results.push({ ...(await get(tested, host, page, 'text/html')), path: page });
  const responses = results.map(({ cache: _, fields: __, ...response }) => response);
  const viaTest = await testVia(tested, host, page ?? path, results.at(-1) as Result);
  // By default Cloudflare caches by file extension, also a 404 (cache/how-to/configure-cache-status-code).
  const file = `${tested.backend.basePath}/roundel-verify-${run}.css`;
  for (let n = 0; n < 2 && !hasFailed(); n++) results.push(await get(tested, host, file, 'text/css'));
  const seen = results.map(({ cache }) => cache);
  // If this is set, a request hit Cloudflare's cache and was repeated in a way that bypasses it.
  if (Number.isFinite(tested.backend.transportLimits.cacheMetAt)) seen.push('answered');
  const platformCache = WORST_FIRST.find((one) => seen.includes(one)) ?? 'not-seen';
  const auth = tested.snapshot.config.routes.find(
    ({ forwardAuth }) => forwardAuth?.pool === tested.pool.name,
  )?.forwardAuth;
  const authTest = auth && !hasFailed() && { authCache: await authCacheOf(given, host, auth.path) };
  return { responses, path: path.replace(/\?.*/, ''), platformCache, ...viaTest, ...authTest };
}

/** With its default `gzip_proxied off`, nginx compresses nothing for a request with Via. */
async function testVia(
  tested: TestTarget,
  host: string,
  target: string,
  { status, fields }: Result,
  redirectsLeft = 2,
): Promise<Pick<BackendTest, 'compressesOnlyWithoutVia'>> {
  // Many sites redirect their root to a language or a sign-in page. Only this backend is asked for it.
  const { pool, backend } = tested;
  const sentHost = hostFor(pool, backend, host) ?? new URL(backend.origin).host;
  const location = fieldValue(fields, 'location');
  const url = location && URL.parse(location, `http://${sentHost}${target}`);
  if (url && redirectsLeft > 0 && [host, sentHost].includes(url.host)) {
    const next = url.pathname + url.search;
    return testVia(tested, host, next, await get(tested, host, next, 'text/html'), redirectsLeft - 1);
  }
  const isCompressed = (headers: Fields) => fieldValue(headers, 'content-encoding') !== undefined;
  if (status !== 200 || isCompressed(fields) || !isHtml(fields)) return {};
  const withoutVia = await get(tested, host, target, 'text/html', 'via');
  return { compressesOnlyWithoutVia: isCompressed(withoutVia.fields) };
}

/**
 * An anonymous client is denied, and caches rarely store a denial. So any sign of Cloudflare's cache counts, unless the
 * service forbids storing.
 */
async function authCacheOf(given: TestTarget, host: string, path: string): Promise<string | null> {
  const { binding, basePath } = given.backend;
  // The transport of a binding removes this header unless it reports a hit.
  let boundStatus: string | null = null;
  const watched = (service: Service): Service => ({
    async fetch(...args) {
      const response = await service.fetch(...args);
      boundStatus = response.headers.get('cf-cache-status');
      return response;
    },
  });
  const backend = {
    ...given.backend,
    transportLimits: newTransportLimits(),
    binding:
      binding && binding.type !== 'unusable' ? { ...binding, service: watched(binding.service) } : binding,
  };
  const ask = () => get({ ...given, backend }, host, basePath + path, '*/*');
  await ask();
  const { fields } = await ask();
  const hit = cacheEvidence(fields);
  if (hit !== null) return `${hit}: ${fieldValue(fields, hit)}`;
  const status = boundStatus ?? fieldValue(fields, 'cf-cache-status') ?? 'DYNAMIC';
  return status === 'DYNAMIC' || hasDirective(parseCacheControl(fields), 'no-store')
    ? null
    : `cf-cache-status: ${status}`;
}

/**
 * The path of the pool's health check, which is known to be harmless, or else the root of its first route. A path that is a
 * secret is not used, because the result shows the path. `page` is that root, if a route serves it and it is another path.
 */
function destinationOf(tested: TestTarget) {
  const { request, pool, backend } = tested;
  const routes = routesOf(tested);
  const named = routes.flatMap(({ match }) => match.hosts ?? []).find((host) => !isPattern(host));
  const { health } = pool.config;
  const rules = { stripPathPrefix: '', addPathPrefix: routes[0]?.request.addPathPrefix ?? '' };
  const root = originTarget('/', rules, backend.basePath);
  const path =
    typeof health?.path === 'string' && health.port === undefined && ['GET', 'HEAD'].includes(health.method)
      ? backend.basePath + health.path
      : root;
  // An API that gets only "/api/*" may well answer "/" with an error.
  const isServed = routes.some((route) => anyGlob(route.match.paths)(`${route.request.stripPathPrefix}/`));
  return { path, page: isServed && path !== root ? root : null, host: named ?? new URL(request.url).host };
}

const routesOf = ({ snapshot, pool }: TestTarget, name = pool.name) =>
  snapshot.config.routes.filter(
    (route) => route.pool === name || route.split?.some((part) => part.pool === name),
  );

/** What the host's route sets for this pool. Nothing if a secret is missing, which another check reports. */
function configuredHeadersOf(tested: TestTarget, values: TemplateValues): Record<string, string> {
  const { edge, snapshot, pool } = tested;
  // A fallback pool gets the requests of the pools that it stands in for.
  const names = new Set([pool.name]);
  for (const name of names)
    for (const [other, { fallbackPool }] of Object.entries(snapshot.config.pools))
      if (fallbackPool === name) names.add(other);
  const routes = [...names].flatMap((name) => routesOf(tested, name));
  const route = routes.find(({ match }) => match.hosts?.includes(values.target.host)) ?? routes[0];
  const auth = snapshot.config.routes.find(({ forwardAuth }) => forwardAuth?.pool === pool.name)?.forwardAuth;
  const secrets = new SecretResolver(edge.env);
  const headers = Object.entries(route?.request.setHeaders ?? serviceHeadersOf(auth)).map(([name, value]) => [
    name,
    typeof value === 'string' || isSecretReference(value)
      ? secrets.text(value, 'header', [name])
      : fillTemplate(value.template, values),
  ]);
  return secrets.problem === null ? Object.fromEntries(headers) : {};
}

async function get(
  tested: TestTarget,
  host: string,
  target: string,
  accept: string,
  without = '',
): Promise<Result> {
  const { request, edge, snapshot, pool, backend } = tested;
  const clientIp = directClientIp(request, fieldsOf(request.headers));
  const scheme = request.url.startsWith('https:') ? 'https' : 'http';
  const outbound = fieldsToOrigin({
    fields: [
      ['accept', accept],
      ['accept-encoding', 'br, gzip'],
    ],
    clientIp,
    connectionIp: '',
    isOnCloudflare: isOnCloudflare(request),
    deployment: snapshot.deployment ?? null,
    method: 'GET',
    isCached: false,
    scheme,
    host,
    isHostChosen: true,
    trustedProxies: [],
    trustedHeaders: [],
    keyedHeaders: [],
    setHeaders: configuredHeadersOf(tested, {
      target: { scheme, host },
      clientIp,
      requestId: edge.newRequestId(),
    }),
    removeHeaders: [],
  });
  if (outbound.type === 'loop') throw new Error('Cannot detect a loop in a request without CDN-Loop');
  const { attemptMs } = pool.config.timeouts;
  const limitMs = Math.min(attemptMs, RESPONSE_MS_MAX);
  const controller = new AbortController();
  const failed = (error: string): Result => ({ accept, status: null, error, cache: 'unknown', fields: [] });
  try {
    const test = ownRequest('verify', {
      request,
      backend,
      host: hostFor(pool, backend, host),
      target,
      fields: outbound.fields.filter(([name]) => name !== without),
      configured: Object.fromEntries(outbound.fields),
      sentAt: edge.now(),
      signal: controller.signal,
      openMs: openMsOf(limitMs),
    });
    const sent = sendToOrigin(test);
    sent.catch(() => {});
    const response = await within(sent, limitMs);
    if (response === null) return failed(`no response headers within ${limitMs} ms`);
    discard(response.body);
    const hit =
      backend.binding !== null && mayBeStaticAsset(response.fields) ? 'or-static-asset' : 'answered';
    const isCached = platformCacheHit(backend, response) !== null;
    return {
      accept,
      status: response.status,
      error: null,
      cache: isCached ? hit : 'not-seen',
      fields: response.fields,
    };
  } catch (error) {
    return failed(failureOf(error).detail);
  } finally {
    controller.abort();
  }
}
