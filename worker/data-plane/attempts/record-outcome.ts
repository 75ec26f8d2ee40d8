// Passive health checking: records each attempt's latency for load-aware strategies, feeds the outlier detector, logs
// ejections as events, and reports failures to the health monitor. For the outlier detector, a failure counts at once,
// a success when the full body has arrived.
import { fieldValue } from '../../../core/http/fields.ts';
import {
  type AttemptOutcome,
  hadConnection,
  outcomeOfStatus,
} from '../../../core/load-balancing/attempts/attempt-outcome.ts';
import type { Detection } from '../../../core/load-balancing/health/outlier-detector.ts';
import type { ConnectProbeResult } from '../../../core/origins/connect-probe.ts';
import { isFromPlatformCache } from '../../../core/origins/platform-cache.ts';
import { healthStatusOf } from '../../isolate/backend-condition.ts';
import type { RuntimeBackend, RuntimePool } from '../../isolate/runtime-pool.ts';
import type { AttemptFailure } from '../origin/attempt.ts';
import type { OriginBody, OriginResponse } from '../origin/origin-message.ts';
import type { RequestContext } from '../request/request-context.ts';
import { recordPassiveCheck } from './record-passive-check.ts';
import { reportSuspect } from './suspect.ts';

/** How an attempt's wait for the response headers ended. */
export type HeadEnd = { readonly type: 'responded'; readonly response: OriginHead } | AttemptFailure;

type OriginHead = Pick<OriginResponse, 'status' | 'fields'>;

/** `at`: epoch ms. */
export interface SentToOrigin {
  readonly at: number;
  readonly body: OriginBody;
}

/** The origin aborted the body, or stopped sending. */
export type BodyFault = 'broken' | 'silent';

/** Records the outcome of headers and body at once, for attempts whose body does not matter. */
export function recordOutcome(
  ctx: RequestContext,
  pool: RuntimePool,
  backend: RuntimeBackend,
  end: HeadEnd,
  sent: SentToOrigin,
): AttemptOutcome {
  const outcome = recordHeadOutcome(ctx, pool, backend, end, sent);
  recordBodyOutcome(ctx, pool, backend, outcome, null);
  return outcome;
}

/**
 * Call when an attempt's wait for the response headers has ended. Counts failures. The outcome `local-error` is a
 * connection or protocol failure of the backend; `edge-error` means that the backend is not to blame.
 */
export function recordHeadOutcome(
  ctx: RequestContext,
  pool: RuntimePool,
  backend: RuntimeBackend,
  end: HeadEnd,
  sent: SentToOrigin,
  nowMs = ctx.edge.now(),
): AttemptOutcome {
  const isPossiblyClientFault = mayBeClientFault(end, sent);
  const outcome = isPossiblyClientFault ? 'edge-error' : outcomeOf(ctx, pool, end, nowMs - sent.at);
  if (outcome !== 'edge-error' || end.type === 'responded') {
    const isFailure = outcome !== 'success' && outcome !== 'edge-error';
    backend.state.meter.record(nowMs - sent.at, isFailure, nowMs);
  }
  recordPassiveCheck(
    ctx,
    pool,
    backend.id,
    outcome,
    end.type === 'responded' ? end.response.status : null,
    nowMs,
  );
  if (outcome !== 'success') feedOutlierDetector(ctx, pool, backend, outcome, symptomOf(end), nowMs);
  // The backend is marked as suspect before the connect probe, which may clear it.
  if (outcome === 'local-error' && mayBeUnreachable(end)) {
    pool.state.reachability.suspect(backend.id, nowMs, usableIn(ctx, pool));
  }
  // The client may have caused the failure, so it is left to the monitor: no client can influence its probes.
  if (isPossiblyClientFault && !ctx.request.signal.aborted)
    reportSuspect(ctx, pool, backend.id, symptomOf(end), false);
  return outcome;
}

/** Records the result of a connect probe of a backend that failed to connect. */
export function recordConnectProbe(
  ctx: RequestContext,
  pool: RuntimePool,
  backend: RuntimeBackend,
  probe: ConnectProbeResult,
): void {
  const nowMs = ctx.edge.now();
  const { reachability, suspicions } = pool.state;
  if (probe === 'open') {
    // The backend may accept connections and still never respond. If a health probe is in progress, its result decides.
    if (!suspicions.isAwaited(backend.id, nowMs)) reachability.recordReachable(backend.id, nowMs);
    return;
  }
  const detection = reachability.recordUnreachable(backend.id, nowMs, usableIn(ctx, pool));
  if (detection !== null) handleDetection(ctx, pool, detection, nowMs);
}

/** Call when the body has ended. `head`: what `recordHeadOutcome` returned. Counts successes, and failures of the body. */
export function recordBodyOutcome(
  ctx: RequestContext,
  pool: RuntimePool,
  backend: RuntimeBackend,
  head: AttemptOutcome,
  fault: BodyFault | null,
): void {
  if (head !== 'success') return;
  const nowMs = ctx.edge.now();
  if (fault === null) {
    feedOutlierDetector(ctx, pool, backend, 'success', '', nowMs);
    return;
  }
  backend.state.meter.recordFailure(nowMs);
  const outcome = fault === 'broken' ? 'local-error' : 'gateway-error';
  recordPassiveCheck(ctx, pool, backend.id, outcome, null, nowMs);
  feedOutlierDetector(ctx, pool, backend, outcome, `body ${fault}`, nowMs);
}

function feedOutlierDetector(
  ctx: RequestContext,
  pool: RuntimePool,
  backend: RuntimeBackend,
  outcome: AttemptOutcome,
  symptom: string,
  nowMs: number,
): void {
  const requested = pool.config.health ? ctx : null;
  for (const detection of pool.state.outliers.record(
    backend.id,
    outcome,
    nowMs,
    usableIn(ctx, pool),
    requested,
  )) {
    handleDetection(ctx, pool, detection, nowMs);
  }
  if (outcome === 'local-error' || outcome === 'gateway-error')
    reportSuspect(ctx, pool, backend.id, symptom, false);
}

/** Returns a predicate that checks, by a backend's id, whether its health status allows its use. */
function usableIn({ snapshot }: RequestContext, { name, config }: RuntimePool): (id: string) => boolean {
  const initial = config.health?.initial ?? 'healthy';
  return (id) => (healthStatusOf(snapshot, name, id)?.state ?? initial) !== 'unhealthy';
}

function handleDetection(
  ctx: RequestContext,
  pool: RuntimePool,
  { backend, cause, ejectedUntil }: Detection,
  at: number,
): void {
  reportSuspect(ctx, pool, backend, cause, true);
  if (ejectedUntil === null) return;
  const subject = `${pool.name}/${backend}`;
  const detail = { pool: pool.name, backend, cause, until: ejectedUntil };
  ctx.edge.telemetry.event({ at, type: 'backend-ejected', subject, detail }, ctx.executionCtx);
}

/** True if the failure may mean that no connection was made. */
function mayBeUnreachable(end: HeadEnd): boolean {
  if (end.type === 'responded' || end.code === 'origin-protocol') return false;
  return end.status === undefined || !hadConnection(end.status);
}

/**
 * True if no response arrived and the body was streamed from the client. A client that stops, disconnects or sends an
 * invalid body causes the same failure at any backend. If it counted, clients could have healthy backends ejected.
 */
function mayBeClientFault(end: HeadEnd, { body }: SentToOrigin): boolean {
  if (!(body instanceof ReadableStream) || end.type === 'responded') return false;
  return end.status === undefined ? end.code !== 'origin-protocol' : hadConnection(end.status);
}

/** A response from Cloudflare's own cache may be old, and the backend dead. */
function isFromCache({ fields }: OriginHead): boolean {
  return isFromPlatformCache(fieldValue(fields, 'cf-cache-status'));
}

function symptomOf(end: HeadEnd): string {
  return end.type === 'responded' ? `status ${end.response.status}` : end.code;
}

/** Timers may fire this much too early. */
const TIMER_SLACK_MS = 10;

function outcomeOf(ctx: RequestContext, pool: RuntimePool, end: HeadEnd, elapsedMs: number): AttemptOutcome {
  if (end.type === 'responded') {
    return isFromCache(end.response) ? 'edge-error' : outcomeOfStatus(end.response.status, true);
  }
  if (end.status !== undefined) return end.status < 500 ? 'local-error' : outcomeOfStatus(end.status);
  switch (end.code) {
    case 'origin-timeout': {
      // After a first attempt, a request may have too little time left for any backend.
      const { attemptMs, firstByteMs, totalMs } = pool.config.timeouts;
      const hadFullTimeout = elapsedMs + TIMER_SLACK_MS >= Math.min(attemptMs, firstByteMs, totalMs);
      return hadFullTimeout ? 'gateway-error' : 'edge-error';
    }
    case 'origin-unreachable':
      // The client may have disconnected during the upload, or the platform's limit of fetches was reached.
      return ctx.request.signal.aborted || /subrequest/i.test(end.detail) ? 'edge-error' : 'local-error';
    case 'origin-protocol':
      return 'local-error';
    default:
      end.code satisfies never;
      throw new Error(`Cannot evaluate an attempt that ended as ${String(end.code)}`);
  }
}
