// Compares a backend with its peers by the pool's log. Envoy compares backends only at high traffic; these comparisons
// need few requests. All functions take O(log).
import { type AttemptKeys, isSuccess, type LoggedAttempt } from './attempt-log.ts';
import type { OutlierEvidence } from './evidence.ts';
import { ERROR_RATIO_MIN, isFarWorse } from './far-worse.ts';
import { countsInTrial, failingIn, isSteered } from './trial.ts';

/** True if the backend has lately been far worse than its peers: in its trial, in their ordinary traffic, or in both together. */
export function isWorseThanPeers(
  { backend, attempts, peers }: OutlierEvidence,
  failuresMin: number,
): boolean {
  const entries = attempts.filter((one) => one.backend === backend || peers.has(one.backend));
  const tried = entries.filter((one) => countsInTrial(backend, one));
  if (endsFarWorse(backend, tried, failuresMin, () => [], failingIn(entries))) return true;
  // Hashing and sticky sessions send a broken URL or a refused client to one backend only. In a trial, chance decides.
  const causesOf = ({ path, client, pin }: AttemptKeys) => [path, client, pin ?? client];
  const ordinary = entries.filter((one) => !isSteered(one));
  if (endsFarWorse(backend, ordinary, failuresMin, causesOf)) return true;
  // A trial takes requests from the ordinary traffic, so the two together decide sooner than either.
  const together = entries.filter((one) => !isSteered(one) || countsInTrial(backend, one));
  return together.length > ordinary.length && endsFarWorse(backend, together, failuresMin, causesOf);
}

/** Looks at each end of `entries`. Failures that share a cause count once. */
function endsFarWorse(
  backend: string,
  entries: readonly LoggedAttempt[],
  failuresMin: number,
  causesOf: (keys: AttemptKeys) => number[],
  leftOut?: ReadonlySet<string>,
): boolean {
  const peerFailures = entries.filter((one) => !isSuccess(one) && one.backend !== backend).length;
  const own = { attempts: 0, failed: 0 };
  const others = { ...own };
  const [served, counted] = [new Set<number>(), new Set<number>()];
  return entries.toReversed().some((one) => {
    const causes = one.keys === null ? [] : causesOf(one.keys);
    const isOwn = one.backend === backend;
    const isRepeated = causes.some((cause) => counted.has(cause) && !served.has(cause));
    if (isOwn ? isRepeated && !isSuccess(one) : leftOut?.has(one.backend)) return false;
    const tally = isOwn ? own : others;
    tally.attempts++;
    if (!isSuccess(one)) tally.failed++;
    // Only a failure of the backend or a success of a peer speaks against the backend.
    if (isOwn === isSuccess(one)) return false;
    for (const cause of causes) (isOwn ? counted : served).add(cause);
    // What the peers have served before the backend's first failure shows nothing: the page may have broken since.
    return isOwn && own.failed >= failuresMin && isFarWorse(own, others, peerFailures);
  });
}

/** True if some peers have not failed their latest attempt since `sinceMs`, and rarely fail. An idle standby is one. */
export function hasSoundPeers({ attempts, peers }: OutlierEvidence, sinceMs: number): boolean {
  const recent = attempts.filter(({ backend, at }) => at >= sinceMs && peers.has(backend));
  const failing = failingIn(recent);
  const sound = new Set([...peers].filter((peer) => !failing.has(peer)));
  const theirs = recent.filter(({ backend }) => sound.has(backend));
  return sound.size > 0 && theirs.filter((one) => !isSuccess(one)).length <= ERROR_RATIO_MIN * theirs.length;
}

/** True if the peers have failed less than half of the backend's trial since `sinceMs`. Null if they have not been asked. */
export function havePeersMostlyResponded(
  { backend, attempts, peers }: OutlierEvidence,
  sinceMs: number,
): boolean | null {
  const steered = attempts.filter(
    (one) => one.trialOf === backend && peers.has(one.backend) && one.at >= sinceMs,
  );
  return steered.length === 0 ? null : steered.filter(isSuccess).length > steered.length / 2;
}
