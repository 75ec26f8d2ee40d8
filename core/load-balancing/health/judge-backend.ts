// Decides whether a backend is ejected, as one pure function of the evidence. Envoy's thresholds eject a small part of a
// pool. Beyond that, whatever fails while an alternative serves is ejected. In an overloaded pool nothing serves well,
// so it keeps its backends.
import { failsEveryEndpoint, isBeyondUrls, isBrokenUrl, isOneClient, isOnePin, type Span } from './blame.ts';
import { farWorseSpan, hasSoundPeers } from './compare-peers.ts';
import type { Evidence, OutlierParameters } from './evidence.ts';

export type OutlierCause =
  | 'consecutive-gateway-errors'
  | 'consecutive-local-errors'
  | 'failure-ratio'
  | 'success-rate'
  | 'unreachable'
  | 'unresponsive';

export interface Verdict {
  readonly cause: OutlierCause;
  /**
   * `spare`: a URL or a sender is to blame. `keep`: too many backends are ejected. `keep-last`: nothing that is in use
   * does better, so the ejected ones deserve a retest.
   */
  readonly action: 'eject' | 'spare' | 'keep' | 'keep-last';
}

/** Envoy's default for `maxEjectedRatio`. */
const EJECTED_RATIO = 0.1;
/** Errors of any kind in a row. Chance does not explain that many at the failure ratio of a sound peer. */
const ERRORS_MIN = 8;

/** Null if no rule applies. O(log). */
export function judgeBackend(given: Evidence, parameters: OutlierParameters): Verdict | null {
  if (given.occasion.type === 'test-timeout')
    return { cause: 'unresponsive', action: actionWithin(given, parameters.maxEjectedRatio ?? 1) };
  const evidence = { ...given, attempts: relevantAttempts(given) };
  const byThreshold = judgeByThresholds(evidence, parameters);
  if (byThreshold?.action === 'eject') return byThreshold;
  return judgeByAlternatives(evidence, parameters) ?? byThreshold;
}

/** False if the parameters eject no backend for not responding, so that there is no need to test one. */
export function ejectsForSilence({
  deviation,
  consecutiveGatewayErrors,
  maxEjectedRatio,
}: OutlierParameters): boolean {
  return deviation > 0 && consecutiveGatewayErrors > 0 && maxEjectedRatio !== 0;
}

/** Silence is judged by who responds promptly, and errors by who responds well. */
export function relevantAttempts({ backend, occasion, attempts }: Evidence): Span {
  if (occasion.type !== 'silence') return attempts.filter(({ result }) => result !== 'stalled');
  return attempts.filter((one) =>
    one.backend === backend ? one.result === 'stalled' && one.at > occasion.since : one.result !== 'late',
  );
}

function judgeByThresholds(evidence: Evidence, parameters: OutlierParameters): Verdict | null {
  const cause = thresholdReached(evidence, parameters);
  if (cause === null) return null;
  const { tally, probes, hasFallback } = evidence;
  const isRatio = cause === 'failure-ratio' || cause === 'success-rate';
  const span = spanOf(evidence, isRatio ? tally.requests : tally.errors);
  // Without probes, an outage looks like a broken URL, and must still reach the fallback pool.
  const mayBeUrl =
    probes === 'none'
      ? cause === 'success-rate' || (isRatio && !hasFallback) || isBrokenUrl(evidence)
      : probes === 'pass';
  const isUrl = mayBeUrl && evidence.attempts.length > 0 && !isBeyondUrls(evidence, span);
  if (isUrl || isOneSender(evidence, span, parameters)) return { cause, action: 'spare' };
  return { cause, action: actionWithin(evidence, parameters.maxEjectedRatio ?? EJECTED_RATIO) };
}

function thresholdReached({ occasion, tally }: Evidence, parameters: OutlierParameters): OutlierCause | null {
  if (occasion.type === 'silence') return null;
  if (occasion.type === 'low-success-rate') return 'success-rate';
  const { consecutiveGatewayErrors, consecutiveLocalErrors, failureRatio, minRequests } = parameters;
  const reaches = (count: number, limit: number) => limit > 0 && count >= limit;
  if (reaches(tally.localErrors, consecutiveLocalErrors)) return 'consecutive-local-errors';
  if (reaches(tally.gatewayErrors, consecutiveGatewayErrors)) return 'consecutive-gateway-errors';
  const isMany = tally.requests >= minRequests;
  return isMany && reaches(tally.failures, failureRatio * tally.requests) ? 'failure-ratio' : null;
}

function judgeByAlternatives(evidence: Evidence, parameters: OutlierParameters): Verdict | null {
  if (!isCompared(evidence, parameters)) return null;
  const { occasion, tally, hasFallback, nowMs } = evidence;
  const { consecutiveGatewayErrors, consecutiveLocalErrors, intervalMs, maxEjectedRatio = 1 } = parameters;
  // A comparison must not undercut a higher limit for errors in a row.
  const failuresMin = Math.max(consecutiveGatewayErrors, consecutiveLocalErrors);
  const action = actionWithin(evidence, maxEjectedRatio);
  const worse = farWorseSpan(evidence, failuresMin);
  if (worse !== null && !isOnePin(evidence, worse))
    return { cause: occasion.type === 'silence' ? 'unresponsive' : 'success-rate', action };

  // That comparison needs peers that are busy, and mostly well. A run of errors needs just one alternative.
  if (occasion.type === 'silence' || tally.errors < Math.max(ERRORS_MIN, failuresMin)) return null;
  const span = spanOf(evidence, tally.errors);
  if (isOneSender(evidence, span, parameters)) return null;
  if (!isBeyondUrls(evidence, span) && !failsEveryEndpoint(evidence, span)) return null;
  const sinceMs = Math.min(spanOf(evidence, ERRORS_MIN)[0]?.at ?? nowMs, nowMs - intervalMs);
  if (hasSoundPeers(evidence, sinceMs)) return { cause: 'success-rate', action };
  // A fallback may be a maintenance page, which is worse than a site that can still be read.
  const reads = span.filter(({ keys }) => keys?.isSafe);
  const fallsBack = hasFallback && isBeyondUrls(evidence, reads) && parameters.failureRatio > 0;
  return { cause: 'failure-ratio', action: fallsBack ? action : 'keep-last' };
}

/** Errors whose own rule is turned off start no comparison. */
function isCompared({ occasion }: Evidence, parameters: OutlierParameters): boolean {
  if (parameters.deviation === 0 || occasion.type === 'low-success-rate') return false;
  if (occasion.type === 'server-error') return true;
  return (
    parameters[occasion.type === 'local-error' ? 'consecutiveLocalErrors' : 'consecutiveGatewayErrors'] > 0
  );
}

function isOneSender(evidence: Evidence, span: Span, { intervalMs }: OutlierParameters): boolean {
  return isOnePin(evidence, span) || isOneClient(evidence, span, evidence.nowMs - intervalMs);
}

function actionWithin({ peers, poolSize, ejected, hasFallback }: Evidence, ratio: number): Verdict['action'] {
  if (ratio === 0) return 'keep';
  // Keeping a failing backend would keep requests from the fallback pool.
  if (hasFallback) return 'eject';
  if (peers.size === 0) return 'keep-last';
  return ejected < Math.max(1, Math.floor(ratio * poolSize)) ? 'eject' : 'keep';
}

/** The end of the log with the backend's last `count` attempts. */
function spanOf({ backend, attempts }: Evidence, count: number): Span {
  let left = count;
  const start = attempts.findLastIndex((one) => one.backend === backend && --left === 0);
  return attempts.slice(Math.max(0, start));
}
