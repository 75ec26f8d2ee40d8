// Retests the backends that this isolate skips (core/load-balancing/health/reachability.ts), so that an ejection does not
// outlast its cause. It happens in the background: a client's request would fail or wait if the cause is still there.
import type { Retest } from '../../../core/load-balancing/health/reachability.ts';
import { openMsOf } from '../../../core/origins/transport.ts';
import { discard } from '../../../runtime/discard.ts';
import { isDraining } from '../../../runtime/drain.ts';
import { sleep } from '../../../runtime/waiting.ts';
import { isInUse, isUnhealthy } from '../../isolate/backend-condition.ts';
import type { RuntimeBackend, RuntimePool } from '../../isolate/runtime-pool.ts';
import { hostFor, originTarget } from '../origin/origin-target.ts';
import { withSecrets } from '../origin/secret-headers.ts';
import { sendToOrigin } from '../origin/send-to-origin.ts';
import type { RequestContext } from '../request/request-context.ts';
import { acceptsConnections } from './connect-probe.ts';
import { reportSuspect } from './suspect.ts';

const TICK_MS = 250;
/** Cloudflare ends a request's background work after 30 s. A later request carries on. */
const REPEAT_MS = 24_000;
const REQUEST_MS_MAX = 5_000;
/** Retests take turns among this many failed URLs, since one of them may be broken for good. */
const SAMPLES_MAX = 3;
/** Without these, a backend might redirect or refuse a retest before its application sees it. */
const KEPT_HEADERS = new Set(['accept', 'cdn-loop', 'via', 'x-forwarded-host', 'x-forwarded-proto']);
/** An auth service expects to be asked about a request. */
const ABOUT_HOME_PAGE = [
  ['x-forwarded-method', 'GET'],
  ['x-forwarded-uri', '/'],
] as const;

/** Call while the route's pool may have no backend left. Follows the chain of fallback pools. O(1) if it has one. */
export function retestFallenPools(ctx: RequestContext): void {
  let name = ctx.splitPool ?? ctx.route.pool;
  if (ctx.snapshot.config.pools[name ?? '']?.fallbackPool === undefined) return;
  while (name !== undefined) {
    const pool = ctx.edge.pools.get(ctx.snapshot, name);
    name = pool && retestIfEmpty(ctx, pool) ? pool.config.fallbackPool : undefined;
  }
}

/** Returns true if the pool has no backend left. Its health monitor retests the unhealthy ones by itself. */
export function retestIfEmpty(ctx: RequestContext, pool: RuntimePool): boolean {
  const { edge, snapshot, executionCtx } = ctx;
  const nowMs = edge.now();
  const isLeft = (backend: RuntimeBackend) =>
    isInUse(snapshot, pool, backend, nowMs) && backend.state.downtime.isWorthTrying(nowMs);
  if (pool.backends.some(isLeft)) return false;
  if (pool.state.events.recordOccurrence('empty', nowMs, TICK_MS) === 0) return true;
  retestAll(ctx, pool);
  const { health, discovery } = pool.config;
  if ((health || discovery) && !edge.snapshots.isDirectoryBusy) edge.snapshots.refresh(executionCtx);
  return true;
}

/** Retests every skipped backend at once, and then repeatedly, also while no request comes. */
export function retestAll(ctx: RequestContext, pool: RuntimePool): void {
  const { state } = pool;
  const nowMs = ctx.edge.now();
  for (const { id } of pool.backends) state.reachability.retestNow(id, nowMs);
  retestDue(ctx, pool, nowMs);
  // The loop of another request may have been cancelled with it, so it must have run lately.
  if (nowMs - state.retestLoopAt > 4 * TICK_MS) ctx.executionCtx.waitUntil(keepRetesting(ctx, pool));
}

async function keepRetesting(ctx: RequestContext, { name, state }: RuntimePool): Promise<void> {
  const { edge } = ctx;
  const endsAt = edge.now() + REPEAT_MS;
  while (state.reachability.hasRetests && edge.now() < endsAt && !isDraining()) {
    state.retestLoopAt = edge.now();
    await sleep(TICK_MS);
    const pool = edge.pools.get(edge.snapshots.peek() ?? ctx.snapshot, name);
    if (pool?.state !== state) break;
    retestDue(ctx, pool, edge.now());
  }
  state.retestLoopAt = Number.NEGATIVE_INFINITY;
}

/** O(1) unless a backend is being retested. */
export function retestDue(ctx: RequestContext, pool: RuntimePool, nowMs: number): void {
  const { reachability } = pool.state;
  if (!reachability.hasRetests) return;
  for (const due of reachability.takeDueRetests(nowMs)) ctx.executionCtx.waitUntil(retest(ctx, pool, due));
}

async function retest(ctx: RequestContext, pool: RuntimePool, { backend: id, by }: Retest): Promise<void> {
  const { edge } = ctx;
  const { config, state } = pool;
  const backend = pool.backends.find((candidate) => candidate.id === id);
  if (backend === undefined || backend.config.state === 'disabled') return;
  if (by === 'request') {
    if (isUnhealthy(edge.snapshots.peek() ?? ctx.snapshot, pool, backend)) return;
    if (await servesSample(ctx, pool, backend)) state.reachability.recordRetestPassed(id, edge.now());
  } else if (await acceptsConnections(backend, config.timeouts.attemptMs)) {
    // A server may listen before it is ready, so a health check has the last word.
    if (config.health) reportSuspect(ctx, pool, id, 'unreachable', true);
    else state.reachability.recordReachable(id, edge.now());
  }
}

/**
 * Keeps what a retest needs of a request that has failed. The health check would not do, because it has often passed all
 * along. A retest must have no effect, so it has neither the client's credentials nor the query, and other methods are
 * represented by a GET of "/".
 */
export function keepSample(ctx: RequestContext, pool: RuntimePool, backend: RuntimeBackend): void {
  const { method, forwarded, route } = ctx;
  const { failedSamples } = backend.state;
  const isRead = method === 'GET' || method === 'HEAD';
  if (!isRead && failedSamples.length > 0) return;
  const [path = '/'] = isRead ? forwarded.pathAndQuery.split('?', 1) : [];
  const target = originTarget(path, route.request, backend.basePath);
  const configured = Object.keys(route.request.setHeaders).map((name) => name.toLowerCase());
  const kept = ctx.fields.filter(([name]) => KEPT_HEADERS.has(name) || configured.includes(name));
  const fields = withSecrets(ctx, ctx.isAuthRequest ? [...kept, ...ABOUT_HOME_PAGE] : kept);
  if ('code' in fields) return;
  const others = failedSamples.filter((sample) => sample.isRead && sample.target !== target);
  const sample = { host: hostFor(pool, backend, forwarded.host), target, fields, isRead };
  backend.state.failedSamples = [sample, ...others].slice(0, SAMPLES_MAX);
}

async function servesSample(
  ctx: RequestContext,
  pool: RuntimePool,
  backend: RuntimeBackend,
): Promise<boolean> {
  const { failedSamples } = backend.state;
  const sample = failedSamples.shift();
  if (sample === undefined) return false;
  failedSamples.push(sample);
  const { url, cf } = ctx.request;
  const { attemptMs, firstByteMs } = pool.config.timeouts;
  const limitMs = Math.min(attemptMs, firstByteMs, REQUEST_MS_MAX);
  const controller = new AbortController();
  const timer = setTimeout(() => controller.abort(), limitMs);
  try {
    const { status, body } = await sendToOrigin({
      request: new Request(url, cf && { cf }),
      backend,
      host: sample.host,
      target: sample.target,
      fields: [...sample.fields, ['user-agent', 'roundel-retest/1']],
      body: null,
      sentAt: ctx.edge.now(),
      signal: controller.signal,
      isOnce: false,
      openMs: openMsOf(limitMs),
    });
    discard(body);
    return status < 500;
  } catch {
    return false;
  } finally {
    clearTimeout(timer);
  }
}
