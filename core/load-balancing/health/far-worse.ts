// Decides whether a backend fails far more often than its peers. It compares counts and not rates per second, so it
// works at any traffic. Outlier detection and the status both use it.

export interface Attempts {
  readonly attempts: number;
  readonly failed: number;
}

const FAILURES_MIN = 5;
export const ERROR_RATIO_MIN = 0.1;
const ODDS_RATIO_MIN = 4;

/**
 * Uses the G-test. Callers repeat it at every failure, so the more the peers fail (`peerFailures`, in all that is
 * known of them), the more evidence it takes to rule out chance. O(1).
 */
export function isFarWorse(own: Attempts, peers: Attempts, peerFailures: number): boolean {
  if (own.failed < FAILURES_MIN || own.failed < ERROR_RATIO_MIN * own.attempts) return false;
  const served = ({ attempts, failed }: Attempts) => attempts - failed;
  if (own.failed * served(peers) <= ODDS_RATIO_MIN * peers.failed * served(own)) return false;
  const both = { attempts: own.attempts + peers.attempts, failed: own.failed + peers.failed };
  const g = 2 * (logLikelihood(own) + logLikelihood(peers) - logLikelihood(both));
  return g >= 16 + 5 * Math.log1p(peerFailures);
}

function logLikelihood({ attempts, failed }: Attempts): number {
  const term = (count: number) => (count > 0 ? count * Math.log(count / attempts) : 0);
  return term(failed) + term(attempts - failed);
}
