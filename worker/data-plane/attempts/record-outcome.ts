// Passive health checking: records each attempt's latency for load-aware strategies, feeds the outlier detector, logs
// ejections as events, and reports failures to the health monitor. For the outlier detector, a failure counts at once,
// a success when the full body has arrived.
import { fieldValue } from '../../../core/http/fields.ts';
import {
  type AttemptOutcome,
  hadConnection,
  outcomeOfStatus,
} from '../../../core/load-balancing/attempts/attempt-outcome.ts';
import type { Fault, Symptom } from '../../../core/load-balancing/attempts/fault.ts';
import type { Requested } from '../../../core/load-balancing/health/attempt-log.ts';
import type { Detection } from '../../../core/load-balancing/health/outlier-detector.ts';
import { strategyKey } from '../../../core/load-balancing/strategies/strategy-key.ts';
import type { ConnectProbeResult } from '../../../core/origins/connect-probe.ts';
import { isFromPlatformCache } from '../../../core/origins/platform-cache.ts';
import { healthStatusOf } from '../../isolate/backend-condition.ts';
import type { RuntimeBackend, RuntimePool } from '../../isolate/runtime-pool.ts';
import type { AttemptFailure } from '../origin/attempt.ts';
import type { OriginResponse } from '../origin/origin-message.ts';
import type { RequestContext } from '../request/request-context.ts';
import { recordPassiveCheck } from './record-passive-check.ts';
import { keepSample, retestAll, retestIfEmpty } from './retest.ts';
import { reportSuspect, reportSymptom } from './suspect.ts';

/** How an attempt's wait for the response headers ended. */
export type HeadEnd = { readonly type: 'responded'; readonly response: OriginHead } | AttemptFailure;

type OriginHead = Pick<OriginResponse, 'status' | 'fields'>;

/** The origin aborted the body, or stopped sending. */
export type BodyFault = 'broken' | 'silent';

/** How an attempt's wait for the response headers has ended, and who is at fault if it failed. Times are epoch ms. */
export interface AttributedHead {
  readonly end: HeadEnd;
  readonly fault: Fault | null;
  readonly sentAt: number;
  readonly endedAt: number;
}

/** Timers may fire this much too early. */
const TIMER_SLACK_MS = 10;
/** After this many responses in a row with the same unusual status, the backend is probed. */
const SAME_STATUS_MIN = 3;
/** Many requests may be waiting for a silent backend, which is judged only this often. */
const JUDGE_SILENCE_MS = 200;

/** `sentAt`: when the backend had all of the request that it has got. */
export function attributeHead(
  ctx: RequestContext,
  pool: RuntimePool,
  end: HeadEnd,
  sentAt: number,
  endedAt: number,
): AttributedHead {
  const symptom = symptomOf(pool, end, endedAt - sentAt);
  return { end, fault: symptom && ctx.faultOf(symptom, endedAt), sentAt, endedAt };
}

/** Returns null for a response that is no failure. */
function symptomOf(pool: RuntimePool, end: HeadEnd, elapsedMs: number): Symptom | null {
  if (end.type === 'responded') return end.response.status < 500 ? null : 'bad-response';
  const { code, status, reach, detail } = end;
  if (reach !== undefined || (status !== undefined && !hadConnection(status))) return 'no-connection';
  if (status !== undefined) return code === 'origin-timeout' ? 'timeout' : 'closed';
  if (code === 'origin-protocol') return 'bad-response';
  if (code === 'origin-unreachable') return /subrequest/i.test(detail) ? 'edge-limit' : 'closed';
  // After a first attempt, a request may have too little time left for any backend.
  const { attemptMs, firstByteMs, totalMs } = pool.config.timeouts;
  return elapsedMs + TIMER_SLACK_MS >= Math.min(attemptMs, firstByteMs, totalMs) ? 'timeout' : 'edge-limit';
}

/**
 * Call when an attempt's wait for the response headers has ended. Counts failures. The outcome `local-error` is a
 * connection or protocol failure of the backend; `edge-error` means that the backend is not to blame.
 */
export function recordHeadOutcome(
  ctx: RequestContext,
  pool: RuntimePool,
  backend: RuntimeBackend,
  { end, fault, sentAt, endedAt: nowMs }: AttributedHead,
): AttemptOutcome {
  const outcome = fault === null || fault === 'backend' ? outcomeOf(end) : 'edge-error';
  if (outcome !== 'edge-error' || fault === null) {
    const isFailure = outcome !== 'success' && outcome !== 'edge-error';
    backend.state.meter.record(nowMs - sentAt, isFailure, nowMs);
  }
  recordPassiveCheck(
    ctx,
    pool,
    backend.id,
    outcome,
    end.type === 'responded' ? end.response.status : null,
    nowMs,
  );
  if (end.type === 'responded' && outcome !== 'gateway-error')
    trackStatus(ctx, pool, backend, end.response.status);
  if (outcome !== 'success') feedOutlierDetector(ctx, pool, backend, outcome, describe(end), nowMs);
  // The backend is marked as suspect before the connect probe, which may clear it.
  if (outcome === 'local-error' && mayBeUnreachable(end)) {
    pool.state.reachability.suspect(backend.id, nowMs, usableIn(ctx, pool));
  }
  // The client may have caused the failure, so it is left to the monitor: no client can influence its probes.
  if (fault === 'unknown') reportSuspect(ctx, pool, backend.id, describe(end), false);
  return outcome;
}

/**
 * A backend that has lost its files answers everything with 404, which is no failure of a request. Its health check can
 * tell that from a client that asks for missing pages.
 */
function trackStatus(
  ctx: RequestContext,
  pool: RuntimePool,
  { id, state }: RuntimeBackend,
  status: number,
): void {
  state.sameStatuses = status === state.lastStatus ? state.sameStatuses + 1 : 1;
  state.lastStatus = status;
  if (status < 400 || state.sameStatuses < SAME_STATUS_MIN) return;
  if (pool.backends.length > 1 || pool.config.fallbackPool !== undefined)
    reportSymptom(ctx, pool, id, status);
}

/** Records that an attempt has had no response for a second. */
export function recordStall(ctx: RequestContext, pool: RuntimePool, { id }: RuntimeBackend): void {
  pool.state.outliers.recordStall(id, ctx.edge.now(), () => requestedOf(ctx, pool));
}

/** Records that the backend has responded to no request for seconds, though this one was waiting. */
export function recordSilence(ctx: RequestContext, pool: RuntimePool, backend: RuntimeBackend): void {
  const { id, state } = backend;
  const nowMs = ctx.edge.now();
  if (state.events.recordOccurrence('silence', nowMs, JUDGE_SILENCE_MS) === 0) return;
  for (const detection of pool.state.outliers.recordSilence(
    id,
    state.lastResponseAt,
    nowMs,
    usableIn(ctx, pool),
  )) {
    keepSample(ctx, pool, backend);
    handleDetection(ctx, pool, detection, nowMs);
  }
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
  wasSlow = false,
): void {
  if (head !== 'success') return;
  const nowMs = ctx.edge.now();
  if (fault === null) {
    feedOutlierDetector(ctx, pool, backend, 'success', '', nowMs, wasSlow);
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
  wasSlow = false,
): void {
  if (outcome !== 'success' && outcome !== 'edge-error') keepSample(ctx, pool, backend);
  const requested = () => requestedOf(ctx, pool);
  const isUsable = usableIn(ctx, pool);
  for (const detection of pool.state.outliers.record(
    backend.id,
    outcome,
    nowMs,
    isUsable,
    requested,
    wasSlow,
  )) {
    handleDetection(ctx, pool, detection, nowMs);
  }
  if (outcome === 'local-error' || outcome === 'gateway-error')
    reportSuspect(ctx, pool, backend.id, symptom, false);
}

function requestedOf(ctx: RequestContext, { name, config, balancer }: RuntimePool): Requested {
  const { method, target, affinity } = ctx;
  // Behind a proxy that is not trusted, all clients have one address.
  const client = `${ctx.clientIp} ${fieldValue(ctx.received, 'user-agent')}`;
  const held = affinity?.pool.name === name ? affinity.held : null;
  const key = balancer.usesKey ? strategyKey(ctx, config.strategy.key) : '';
  // Sessions that began in the same second have the same cookie.
  return { method, target, client, pin: held ? `${held.index} ${held.expiresAt} ${client}` : key };
}

/** Returns a predicate that checks, by a backend's id, whether its health status allows its use. */
function usableIn({ snapshot }: RequestContext, { name, config }: RuntimePool): (id: string) => boolean {
  const initial = config.health?.initial ?? 'healthy';
  return (id) => (healthStatusOf(snapshot, name, id)?.state ?? initial) !== 'unhealthy';
}

function handleDetection(
  ctx: RequestContext,
  pool: RuntimePool,
  { backend, cause, action, ejectedUntil }: Detection,
  at: number,
): void {
  reportSuspect(ctx, pool, backend, cause, action !== 'keep-last');
  if (action === 'keep-last') retestAll(ctx, pool);
  if (ejectedUntil === null) return;
  retestIfEmpty(ctx, pool);
  const subject = `${pool.name}/${backend}`;
  const detail = { pool: pool.name, backend, cause, until: ejectedUntil };
  ctx.edge.telemetry.event({ at, type: 'backend-ejected', subject, detail }, ctx.executionCtx);
}

/** True if the failure may mean that no connection was made. */
function mayBeUnreachable(end: HeadEnd): boolean {
  if (end.type === 'responded' || end.code === 'origin-protocol') return false;
  return end.status === undefined || !hadConnection(end.status);
}

/** A response from Cloudflare's own cache may be old, and the backend dead. */
function isFromCache({ fields }: OriginHead): boolean {
  return isFromPlatformCache(fieldValue(fields, 'cf-cache-status'));
}

function describe(end: HeadEnd): string {
  return end.type === 'responded' ? `status ${end.response.status}` : end.code;
}

function outcomeOf(end: HeadEnd): AttemptOutcome {
  if (end.type === 'responded') {
    return isFromCache(end.response) ? 'edge-error' : outcomeOfStatus(end.response.status, true);
  }
  if (end.status !== undefined) return end.status < 500 ? 'local-error' : outcomeOfStatus(end.status);
  return end.code === 'origin-timeout' ? 'gateway-error' : 'local-error';
}
