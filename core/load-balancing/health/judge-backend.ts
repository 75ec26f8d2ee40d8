// Decides whether a backend is ejected, as one pure function of the evidence. The two lists of rules are the table in
// docs/reference/load-balancing.md, in the same order.
import type { EjectionRule } from '../backend/ejection-rules.ts';
import {
  failsUsualRequests,
  isBeyondUrls,
  isBrokenUrl,
  isOnePin,
  isOneSender,
  type Span,
  spanOf,
} from './blame.ts';
import { ERRORS_IN_A_ROW, farWorseSpan, hasSoundPeerNow } from './compare-peers.ts';
import type { OutlierEvidence, OutlierParameters } from './evidence.ts';
import { type NeededRetest, neededRetest } from './fails-everywhere.ts';

export type EjectionAction =
  | 'eject'
  /** A broken part of the site would look the same, so the backend is ejected only if it fails a retest too. */
  | 'test'
  /** A URL or a sender is to blame. */
  | 'spare'
  /** Too many backends are ejected. */
  | 'keep'
  /** No backend in use does better, so the ejected ones deserve a retest. */
  | 'keep-last';

export interface EjectionDecision extends NeededRetest {
  readonly rule: EjectionRule;
  readonly action: EjectionAction;
}

interface Rule {
  readonly name: EjectionRule;
  applies(evidence: OutlierEvidence, parameters: OutlierParameters): boolean;
  action(evidence: OutlierEvidence, parameters: OutlierParameters): EjectionAction;
}

/** Envoy's default for `maxEjectedRatio`. */
const EJECTED_RATIO = 0.1;

/** Envoy's rules. By default, they eject at most a tenth of the pool. */
const THRESHOLD_RULES: readonly Rule[] = [
  {
    name: 'success-rate',
    // The outlier detector compares the rates at the end of each interval.
    applies: ({ trigger }) => trigger.type === 'low-success-rate',
    action: (evidence, parameters) =>
      ejectUnlessExcused(evidence, parameters, evidence.counts.requests, () => true),
  },
  {
    name: 'consecutive-local-errors',
    applies: ({ counts }, { consecutiveLocalErrors }) => reaches(counts.localErrors, consecutiveLocalErrors),
    action: (evidence, parameters) =>
      ejectUnlessExcused(evidence, parameters, evidence.counts.errors, isBrokenUrl),
  },
  {
    name: 'consecutive-gateway-errors',
    applies: ({ counts }, { consecutiveGatewayErrors }) =>
      reaches(counts.gatewayErrors, consecutiveGatewayErrors),
    action: (evidence, parameters) =>
      ejectUnlessExcused(evidence, parameters, evidence.counts.errors, isBrokenUrl),
  },
  {
    name: 'failure-ratio',
    applies: ({ counts }, { failureRatio, minRequests }) =>
      counts.requests >= minRequests && reaches(counts.failures, failureRatio * counts.requests),
    action: (evidence, parameters) =>
      ejectUnlessExcused(
        evidence,
        parameters,
        evidence.counts.requests,
        () => !evidence.hasFallback || isBrokenUrl(evidence),
      ),
  },
];

/**
 * These eject any backend that fails while an alternative serves. In an overloaded pool nothing serves well, so it keeps
 * its backends.
 */
const COMPARISON_RULES: readonly Rule[] = [
  {
    name: 'worse-than-peers',
    applies: isWorseThanPeers,
    action: (evidence, { maxEjectedRatio = 1 }) => ejectWithinLimit(evidence, maxEjectedRatio),
  },
  {
    // The rule above needs peers that are busy, and mostly well. This one needs just one peer, such as an idle standby.
    name: 'consecutive-errors',
    applies: (evidence, parameters) =>
      failsInARow(evidence, parameters) && hasSoundPeerNow(evidence, parameters),
    action: (evidence, { maxEjectedRatio = 1 }) => ejectWithinLimit(evidence, maxEjectedRatio),
  },
  {
    name: 'consecutive-errors-no-peer',
    applies: failsInARow,
    action: (evidence, { failureRatio, maxEjectedRatio = 1 }) =>
      failureRatio > 0 && isFallbackBetter(evidence)
        ? ejectWithinLimit(evidence, maxEjectedRatio)
        : 'keep-last',
  },
];

/** Null if no rule applies. O(log). */
export function judgeBackend(
  evidence: OutlierEvidence,
  parameters: OutlierParameters,
): EjectionDecision | null {
  const byThreshold = applyFirst(THRESHOLD_RULES, evidence, parameters);
  const mayCompare = byThreshold?.action !== 'eject' && isComparisonOn(evidence, parameters);
  const decision = (mayCompare ? applyFirst(COMPARISON_RULES, evidence, parameters) : null) ?? byThreshold;
  if (decision?.action !== 'eject') return decision;
  const retest = neededRetest(evidence, parameters);
  if (retest === null) return decision;
  return { ...decision, ...retest, action: evidence.trigger.hasNoRetestPage ? 'spare' : 'test' };
}

function applyFirst(
  rules: readonly Rule[],
  evidence: OutlierEvidence,
  parameters: OutlierParameters,
): EjectionDecision | null {
  const rule = rules.find(({ applies }) => applies(evidence, parameters));
  return rule ? { rule: rule.name, action: rule.action(evidence, parameters) } : null;
}

/** A threshold of 0 turns its rule off. */
const reaches = (count: number, threshold: number): boolean => threshold > 0 && count >= threshold;

/** Errors whose own rule is turned off start no comparison. */
function isComparisonOn({ trigger }: OutlierEvidence, parameters: OutlierParameters): boolean {
  if (parameters.deviation === 0 || trigger.type === 'low-success-rate') return false;
  if (trigger.type === 'local-error') return parameters.consecutiveLocalErrors > 0;
  return trigger.type === 'server-error' || parameters.consecutiveGatewayErrors > 0;
}

/** A comparison must not undercut a higher threshold for errors in a row. */
const failuresMinOf = ({ consecutiveGatewayErrors, consecutiveLocalErrors }: OutlierParameters): number =>
  Math.max(consecutiveGatewayErrors, consecutiveLocalErrors);

function isWorseThanPeers(evidence: OutlierEvidence, parameters: OutlierParameters): boolean {
  const worse = farWorseSpan(evidence, failuresMinOf(parameters));
  return worse !== null && !isOnePin(evidence, worse);
}

/** True after errors of any kind in a row, which neither one sender nor a few rare URLs explain. */
function failsInARow(evidence: OutlierEvidence, parameters: OutlierParameters): boolean {
  const { errors } = evidence.counts;
  if (errors < Math.max(ERRORS_IN_A_ROW, failuresMinOf(parameters))) return false;
  const span = spanOf(evidence, errors);
  if (isOneSender(evidence, span, parameters)) return false;
  return failsUsualRequests(evidence, span) || isBeyondUrls(evidence, span);
}

/** A fallback pool may be a maintenance page, which is worse than a site that can still be read. */
function isFallbackBetter(evidence: OutlierEvidence): boolean {
  if (!evidence.hasFallback) return false;
  const span = spanOf(evidence, evidence.counts.errors);
  const reads: Span = span.filter(({ keys }) => keys?.isSafe);
  return failsUsualRequests(evidence, span) || isBeyondUrls(evidence, reads);
}

/**
 * Spares the backend if one sender or a few URLs explain the failures among its last `attempts`. Only passing probes
 * show that the URLs are at fault. Without probes, an outage looks the same and must still reach the fallback pool, so
 * each rule says when it blames the URLs then.
 */
function ejectUnlessExcused(
  evidence: OutlierEvidence,
  parameters: OutlierParameters,
  attempts: number,
  blamesUrlsWithoutProbes: (evidence: OutlierEvidence) => boolean,
): EjectionAction {
  const span = spanOf(evidence, attempts);
  const mayBlameUrls =
    evidence.probes === 'none' ? blamesUrlsWithoutProbes(evidence) : evidence.probes === 'pass';
  const areUrlsAtFault = mayBlameUrls && evidence.attempts.length > 0 && !isBeyondUrls(evidence, span);
  if (areUrlsAtFault || isOneSender(evidence, span, parameters)) return 'spare';
  return ejectWithinLimit(evidence, parameters.maxEjectedRatio ?? EJECTED_RATIO);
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
