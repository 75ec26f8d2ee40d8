// Combines the health check results from several vantages (the regions that probe a backend). The majority of those
// with a status decides, so that one broken network path does not take the backend away from all regions. Also defines
// when a silent vantage loses its vote.
import type { HealthState } from './health.ts';
import type { SuspicionReply } from './suspicion-throttle.ts';

/** The health status that one vantage reports. */
export interface VantageVote {
  readonly vantage: string;
  readonly state: HealthState;
  readonly reason: string;
}

export interface CombinedHealthStatus {
  readonly state: 'healthy' | 'unhealthy';
  readonly reason: string;
}

/**
 * Returns the combined health status. Votes of `unknown` do not count, and a tie keeps the previous state. Null if
 * there is no vote, or a tie without a previous state. `vantageCount` is the number of the pool's vantages. O(votes).
 */
export function majorityHealthStatus(
  votes: readonly VantageVote[],
  vantageCount: number,
  before: HealthState,
): CombinedHealthStatus | null {
  const down = votes.filter(({ state }) => state === 'unhealthy');
  const up = votes.filter(({ state }) => state === 'healthy');
  const [first] = [...down, ...up];
  if (first === undefined) return null;
  const state = stateOf(up.length, down.length, before);
  if (state === null) return null;
  if (vantageCount === 1) return { state, reason: first.reason };
  if (down.length === 0) return { state, reason: `up from ${shareOf(up.length, vantageCount)}` };
  const only = state === 'healthy' ? ' only' : '';
  return { state, reason: `down from ${named(down, vantageCount, only)}: ${first.reason}` };
}

function stateOf(up: number, down: number, before: HealthState): CombinedHealthStatus['state'] | null {
  if (up !== down) return up > down ? 'healthy' : 'unhealthy';
  return before === 'unknown' ? null : before;
}

function named(down: readonly VantageVote[], vantageCount: number, only: string): string {
  if (down.length === vantageCount) return shareOf(vantageCount, vantageCount);
  return `${down.map(({ vantage }) => vantage).join(', ')}${only} (${shareOf(down.length, vantageCount)})`;
}

function shareOf(count: number, vantageCount: number): string {
  return count === vantageCount
    ? `all ${vantageCount} vantage points`
    : `${count} of ${vantageCount} vantage points`;
}

/** The vantages that find the backend down, in alphabetical order, for events. O(n log n). */
export function downFrom(votes: readonly VantageVote[]): string[] {
  return votes.flatMap(({ vantage, state }) => (state === 'unhealthy' ? [vantage] : [])).sort();
}

/**
 * Decides whether an isolate's report of a failing backend is confirmed, given the replies so far of `vantageCount`
 * vantages. Returns null until no further reply can change the result. A tie means refuted, since the backend then
 * keeps its health status. The result is `pending` if vantages without a result could have changed it. O(replies).
 */
export function majorityReply(
  replies: readonly SuspicionReply[],
  vantageCount: number,
): SuspicionReply | null {
  const count = (reply: SuspicionReply): number => replies.filter((given) => given === reply).length;
  const [confirmed, refuted, pending] = [count('confirmed'), count('refuted'), count('pending')];
  if (2 * confirmed > vantageCount) return 'confirmed';
  if (2 * refuted >= vantageCount) return 'refuted';
  if (replies.length < vantageCount) return null;
  if (pending > 0 && Math.abs(confirmed - refuted) <= pending) return 'pending';
  if (confirmed + refuted === 0) return 'not-probed';
  return confirmed > refuted ? 'confirmed' : 'refuted';
}

const HEARTBEAT_MS_MIN = 30_000;

/**
 * How often, in ms, a vantage without changes reports that it is still probing: no more often than it probes, and at
 * most twice a minute.
 */
export function heartbeatIntervalMs(intervalMs: number): number {
  return Math.max(intervalMs, HEARTBEAT_MS_MIN);
}

/**
 * After this many ms without a report, a vantage has no vote, so that a health status never depends on probes that have
 * stopped.
 */
export function vantageTimeoutMs(intervalMs: number): number {
  return 3 * heartbeatIntervalMs(intervalMs);
}
