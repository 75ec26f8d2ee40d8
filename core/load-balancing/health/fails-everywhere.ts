// Decides whether an ejection needs a retest first. A standby gets no requests, so nothing shows that it would serve a
// folder that the primary fails.
import {
  failsManyClients,
  failsUsualRequests,
  isServedByPeer,
  isSiteWide,
  spanOf,
  usualTrafficOf,
} from './blame.ts';
import { farWorseSpan, hasSoundPeerNow } from './compare-peers.ts';
import type { OutlierEvidence, OutlierParameters } from './evidence.ts';
import type { Surroundings } from './site-parts.ts';

export interface NeededRetest {
  /**
   * Where the page must lie. With this, a redirect or a 4xx fails the retest too, because many clients have already
   * failed in the site's main folder. Without this, any page will do.
   */
  readonly within?: Surroundings;
}

const OF_ANY_PAGE: NeededRetest = {};

/** Null unless every backend might fail these requests, and still serve the rest of the site. O(log). */
export function neededRetest(evidence: OutlierEvidence, parameters: OutlierParameters): NeededRetest | null {
  const { trigger, attempts, counts, nowMs } = evidence;
  if (trigger.isDown || attempts.length === 0) return null;
  const errors = spanOf(evidence, Math.max(1, counts.errors));
  const doPeersDoBetter =
    trigger.type === 'low-success-rate' ||
    farWorseSpan(evidence, 0) !== null ||
    isServedByPeer(evidence, errors);
  if (doPeersDoBetter) return null;

  // A wrong ejection costs little beside a sound peer, but a fallback pool may be a maintenance page.
  const hasPeer = hasSoundPeerNow(evidence, parameters);
  const canRetest = !trigger.hasNoRetestPage;
  if (isSiteWide(evidence, errors)) return !hasPeer && canRetest ? OF_ANY_PAGE : null;
  if (!hasPeer) return OF_ANY_PAGE;
  // A wrong ejection would also cost sticky clients their sessions, so a retest decides wherever it can.
  const hasSessions = errors.some(({ keys }) => keys && keys.pin !== null);
  if (canRetest && hasSessions) return OF_ANY_PAGE;
  if (failsUsualRequests(evidence, errors)) return null;

  const usual = usualTrafficOf(evidence, errors, nowMs - parameters.intervalMs);
  if (usual.lies === 'elsewhere' || !failsManyClients(evidence, errors)) return OF_ANY_PAGE;
  // Only earlier successes speak for the rest of the folder, which clients may not reach while their first request
  // fails. A page outside it, such as a static "/" beside /api, does not show that they still hold.
  return usual.lies === 'around-failures' && canRetest ? { within: usual.surroundings } : null;
}
