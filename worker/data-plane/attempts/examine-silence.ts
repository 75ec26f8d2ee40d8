// Finds out whether a backend that keeps requests waiting is frozen: by comparison with its peers, and by its health check
// or, without one, by a test request.
import { ejectsForSilence } from '../../../core/load-balancing/health/judge-backend.ts';
import { isOnCloudflare } from '../../../runtime/on-cloudflare.ts';
import { isInUse, isSilent } from '../../isolate/backend-condition.ts';
import type { RuntimeBackend, RuntimePool } from '../../isolate/runtime-pool.ts';
import type { RequestContext } from '../request/request-context.ts';
import { recordSilence } from './record-evidence.ts';
import { reportSymptom } from './suspect.ts';
import { sendTestRequest, testRequestFor } from './test-request.ts';

/** As long as a health check may take by default. */
const SILENCE_MS = 2_000;
/** Losing a session is worse than waiting out a pause, such as one for garbage collection. */
const STICKY_SILENCE_MS = 5_000;
const SLOW_PAGES_SILENCE_MS = 10_000;
/** Nobody has asked for test requests, so they come late and seldom. */
const TEST_AFTER_MS = 4_000;
const TEST_EVERY_MS = 8_000;
/** Many requests may be waiting for the backend. */
const JUDGE_EVERY_MS = 200;

/**
 * How long an attempt is silent before others hear of it. To an isolate with few requests, every slow page looks like
 * silence, and each would cost calls and a probe.
 */
export function reportedSilenceMs({ edge }: RequestContext, { name, config }: RuntimePool): number {
  if (edge.reports.hasSlowPages(name)) return SLOW_PAGES_SILENCE_MS;
  return config.affinity.type === 'none' ? SILENCE_MS : STICKY_SILENCE_MS;
}

/** `silentMs`: for how long the request has waited while the backend responded to no other. */
export function examineSilence(
  ctx: RequestContext,
  pool: RuntimePool,
  backend: RuntimeBackend,
  silentMs: number,
): void {
  const { affinity, health, outlier } = pool.config;
  const { events, lastResponseAt: since } = backend.state;
  const nowMs = ctx.edge.now();
  if (affinity.type !== 'none' && silentMs < STICKY_SILENCE_MS) return;
  if (silentMs >= SILENCE_MS && events.recordOccurrence('silence', nowMs, JUDGE_EVERY_MS) > 0)
    recordSilence(ctx, pool, backend, { type: 'silence', since });
  const mayReport = silentMs >= reportedSilenceMs(ctx, pool) && ctx.edge.reports.mayCall(nowMs);
  if (!mayReport && isOnCloudflare(ctx.request)) return;
  // If all backends are silent, they may just be busy, and one timeout must not decide.
  const peer = pool.backends.find(
    (other) => isInUse(ctx.snapshot, pool, other, nowMs) && !isSilent(other, nowMs),
  );
  if (peer === undefined) return;
  if (health) {
    reportSymptom(ctx, pool, backend.id, 'timeout');
    return;
  }
  const isDue =
    silentMs >= TEST_AFTER_MS && ejectsForSilence(outlier) && isInUse(ctx.snapshot, pool, backend, nowMs);
  if (isDue && events.recordOccurrence('test', nowMs, TEST_EVERY_MS) > 0)
    ctx.executionCtx.waitUntil(testBeside(ctx, pool, backend, peer));
}

async function testBeside(
  ctx: RequestContext,
  pool: RuntimePool,
  backend: RuntimeBackend,
  peer: RuntimeBackend,
): Promise<void> {
  const { lastResponseAt } = backend.state;
  const test = (tested: RuntimeBackend) => {
    const request = testRequestFor(ctx, pool, tested, '/');
    return request && sendTestRequest(ctx, tested, request, SILENCE_MS);
  };
  if ((await test(backend)) !== 'timeout' || typeof (await test(peer)) !== 'number') return;
  if (backend.state.lastResponseAt !== lastResponseAt) return;
  recordSilence(ctx, pool, backend, { type: 'test-timeout' });
  pool.state.reachability.retestNow(backend.id, ctx.edge.now());
}
