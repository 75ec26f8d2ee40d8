// Decides whether a backend is ejected, as one pure function of the evidence. An error may be the page's, so it ejects a
// backend only if a peer does better (trial.ts), or if the backend is down.
import type { EjectionRule } from '../backend/ejection-rules.ts';
import { isSuccess } from './attempt-log.ts';
import { hasSoundPeers, havePeersMostlyResponded, isWorseThanPeers } from './compare-peers.ts';
import type { OutlierEvidence, OutlierParameters } from './evidence.ts';
import { isSteered } from './trial.ts';

export type EjectionAction =
  | 'eject'
  /** No comparison decides, so the backend is ejected only if it fails a retest too. */
  | 'test'
  /** Too many backends are ejected. */
  | 'keep'
  /** No backend in use does better, so the ejected ones deserve a retest. */
  | 'keep-last';

export interface EjectionDecision {
  readonly rule: EjectionRule;
  readonly action: EjectionAction;
}

/** Envoy's default for `maxEjectedRatio`. */
const EJECTED_RATIO = 0.1;
const ERRORS_IN_A_ROW = 8;
/** A trial shows nothing if no request may move, or if the peer knows no session and only redirects to its login. */
const ERRORS_WITHOUT_VERDICT = 32;
/** Errors of this many clients are no one client's, and those at this many paths are no one page's. */
const MANY = 5;

/** Null if no rule applies. O(log). */
export function judgeBackend(
  evidence: OutlierEvidence,
  parameters: OutlierParameters,
): EjectionDecision | null {
  const { trigger, counts } = evidence;
  const { consecutiveGatewayErrors, consecutiveLocalErrors, maxEjectedRatio } = parameters;
  const eject = (
    rule: EjectionRule,
    ratio = parameters.deviation === 0 ? EJECTED_RATIO : 1,
  ): EjectionDecision => ({
    rule,
    action: ejectWithinLimit(evidence, maxEjectedRatio ?? ratio),
  });
  const threshold = thresholdReached(evidence, parameters);
  const byThreshold = threshold !== null && trigger.isDown ? eject(threshold, EJECTED_RATIO) : null;
  if (byThreshold?.action === 'eject') return byThreshold;

  const isComparing = isComparisonOn(evidence, parameters);
  // A comparison must not undercut a higher threshold for errors in a row.
  const failuresMin = Math.max(consecutiveGatewayErrors, consecutiveLocalErrors);
  if (isComparing && isWorseThanPeers(evidence, failuresMin)) return eject(threshold ?? 'worse-than-peers');
  if (threshold === null && !(isComparing && counts.errors >= Math.max(ERRORS_IN_A_ROW, failuresMin)))
    return null;

  // Only probes decide then, and a decision has them sent at once.
  if (maxEjectedRatio === 0) return eject(threshold ?? 'consecutive-errors');

  return judgeWithoutVerdict(evidence, parameters, threshold, eject) ?? byThreshold;
}

/** For a run of errors that no comparison has decided. */
function judgeWithoutVerdict(
  evidence: OutlierEvidence,
  parameters: OutlierParameters,
  threshold: EjectionRule | null,
  eject: (rule: EjectionRule) => EjectionDecision,
): EjectionDecision | null {
  const { backend, trigger, counts, attempts, hasFallback, nowMs } = evidence;
  const run = attempts
    .filter((one) => one.backend === backend && !isSteered(one))
    .slice(-(threshold === 'failure-ratio' ? Math.max(counts.requests, counts.errors) : counts.errors))
    .filter((one) => !isSuccess(one));
  const hasMany = (key: 'client' | 'path') => new Set(run.map(({ keys }) => keys?.[key])).size >= MANY;
  const ejectAfterRetest = (rule: EjectionRule): EjectionDecision | null => {
    if (trigger.hasNoRetestPage) return hasMany('client') ? eject(rule) : null;
    return trigger.isDown ? eject(rule) : { rule, action: 'test' };
  };
  const sinceMs = Math.min(run[0]?.at ?? nowMs, nowMs - parameters.intervalMs);
  const hasPeers = hasSoundPeers(evidence, sinceMs);
  // After a long run, a peer's redirect or 4xx is better than nothing, even if some pages fail there too.
  const isOverdue =
    counts.errors >= ERRORS_WITHOUT_VERDICT && (havePeersMostlyResponded(evidence, sinceMs) ?? hasPeers);
  if (hasPeers || isOverdue) {
    const ofLongRun =
      (trigger.isDown || isOverdue) && isComparisonOn(evidence, parameters) ? 'consecutive-errors' : null;
    // Without trials, no verdict is to come, so the thresholds need not wait for one.
    const rule = parameters.deviation === 0 ? threshold : ofLongRun;
    if (rule === null) return null;
    return hasMany('client') && hasMany('path') ? eject(rule) : ejectAfterRetest(rule);
  }
  const rule = threshold ?? 'consecutive-errors-no-peer';
  if (hasFallback && (threshold !== null || parameters.failureRatio > 0)) return ejectAfterRetest(rule);
  return trigger.isDown || hasMany('client') ? { rule, action: 'keep-last' } : null;
}

/** Envoy's rules. */
function thresholdReached({ counts }: OutlierEvidence, parameters: OutlierParameters): EjectionRule | null {
  if (reaches(counts.localErrors, parameters.consecutiveLocalErrors)) return 'consecutive-local-errors';
  if (reaches(counts.gatewayErrors, parameters.consecutiveGatewayErrors)) return 'consecutive-gateway-errors';
  const isRatioReached = reaches(counts.failures, parameters.failureRatio * counts.requests);
  return counts.requests >= parameters.minRequests && isRatioReached ? 'failure-ratio' : null;
}

/** A threshold of 0 turns its rule off. */
const reaches = (count: number, threshold: number): boolean => threshold > 0 && count >= threshold;

/** Errors whose own rule is turned off start no comparison. */
function isComparisonOn({ trigger }: OutlierEvidence, parameters: OutlierParameters): boolean {
  if (parameters.deviation === 0) return false;
  if (trigger.type === 'local-error') return parameters.consecutiveLocalErrors > 0;
  return trigger.type === 'server-error' || parameters.consecutiveGatewayErrors > 0;
}

function ejectWithinLimit(
  { peers, poolSize, ejected, hasFallback }: OutlierEvidence,
  maxEjectedRatio: number,
): EjectionAction {
  if (maxEjectedRatio === 0) return 'keep';
  // Keeping a failing backend would keep requests from the fallback pool.
  if (hasFallback) return 'eject';
  if (peers.size === 0) return 'keep-last';
  return ejected < Math.max(1, Math.floor(maxEjectedRatio * poolSize)) ? 'eject' : 'keep';
}
