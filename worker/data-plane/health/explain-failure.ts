// Finds out what a failed attempt says about its backend's reachability, and records that.
import { hadConnection } from '../../../core/load-balancing/attempts/attempt-outcome.ts';
import { isOnCloudflare } from '../../../runtime/on-cloudflare.ts';
import { isSilentByLag, isUnopenedByLag } from '../../../runtime/process-lag.ts';
import type { RuntimeBackend, RuntimePool } from '../../isolate/runtime-pool.ts';
import type { AttemptFailure } from '../origin/attempt.ts';
import type { RequestContext } from '../request/request-context.ts';
import { diagnoseFailure } from './connect-probe.ts';
import { recordConnectFailure, recordConnectProbe } from './record-evidence.ts';
import { reportUnreachable } from './suspect.ts';

/**
 * Adds what the runtime's error leaves open: whether the backend accepts connections, and a readable cause. Call after
 * the failure is counted. On Cloudflare the status already identifies the cause.
 */
export async function explainFailure(
  ctx: RequestContext,
  pool: RuntimePool,
  backend: RuntimeBackend,
  failure: AttemptFailure,
  limitMs: number,
): Promise<AttemptFailure> {
  if (isSilentByLag(failure.probe, ctx.edge.now())) return failure;
  const explained = await diagnose(ctx, pool, backend, failure, limitMs);
  if (explained.reach !== undefined) reportUnreachable(ctx, pool, backend, explained.detail);
  return explained;
}

async function diagnose(
  ctx: RequestContext,
  pool: RuntimePool,
  backend: RuntimeBackend,
  failure: AttemptFailure,
  limitMs: number,
): Promise<AttemptFailure> {
  const { code, detail, status, reach } = failure;
  const { request } = ctx;
  const failedAt = ctx.edge.now();
  const recordDown = (isRefused: boolean) => recordConnectFailure(ctx, pool, backend, isRefused, failedAt);
  if (reach !== undefined) recordDown(failure.probe === undefined);
  else if (status !== undefined && !hadConnection(status)) recordDown(false);
  if (code !== 'origin-unreachable' || status !== undefined) return failure;
  if (request.signal.aborted || isOnCloudflare(request) || backend.binding !== null) return failure;
  if (failure.probe !== undefined) {
    recordConnectProbe(ctx, pool, backend, failure.probe);
    return failure;
  }
  const { probe, cause } = await diagnoseFailure(backend, detail, limitMs, ctx.edge.now);
  if (isSilentByLag(probe, ctx.edge.now())) return failure;
  if (probe === 'closed' && isUnopenedByLag(cause, ctx.edge.now())) return { ...failure, detail: cause };
  if (probe !== 'open' && reach === undefined) recordDown(probe === 'closed');
  recordConnectProbe(ctx, pool, backend, probe);
  if (probe === 'open') return { ...failure, detail: cause };
  return { ...failure, detail: cause, reach: reach ?? 'unreachable' };
}
