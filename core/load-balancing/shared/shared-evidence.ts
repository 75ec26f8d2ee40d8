// Turns the attempts that isolates have reported into the evidence on one backend (judge-backend.ts).
import { isSuccess } from '../health/attempt-log.ts';
import { countOutcome, type Evidence, NO_COUNTS } from '../health/evidence.ts';
import type { SharedAttempt } from './spread.ts';

/** A backend in rotation. */
export interface Member {
  readonly address: string;
  readonly isHealthy: boolean;
  /** When it was last enabled or turned healthy; epoch ms. Earlier failures do not count. */
  readonly renewedAt: number;
}

/** By backend id. */
export type Members = ReadonlyMap<string, Member>;

const HANG_MS = 10_000;

/**
 * Silence is judged by comparison, for which an idle standby gives nothing. So once a backend has responded to nobody for
 * long, its stalled attempts count as the timeouts that they will be.
 */
function withTimeouts(
  backend: string,
  attempts: readonly SharedAttempt[],
  nowMs: number,
): readonly SharedAttempt[] {
  const own = attempts.filter((one) => one.backend === backend);
  const stalled = own.slice(own.findLastIndex(isSuccess) + 1).filter(({ result }) => result === 'stalled');
  if (nowMs - (stalled[0]?.at ?? nowMs) < HANG_MS) return attempts;
  return attempts.map((one) =>
    stalled.includes(one) ? { ...one, result: 'failed', outcome: 'gateway-error' } : one,
  );
}

export function evidenceOf(
  backend: string,
  reported: readonly SharedAttempt[],
  members: Members,
  ejected: readonly string[],
  nowMs: number,
): Evidence {
  const attempts = withTimeouts(backend, reported, nowMs);
  const tally = { ...NO_COUNTS };
  let [type, since]: [Evidence['occasion']['type'], number] = ['silence', 0];
  for (const { outcome, at } of attempts.filter((one) => one.backend === backend)) {
    if (outcome === 'success' || outcome === 'late') since = Math.max(since, at);
    else type = outcome === 'stalled' ? 'silence' : outcome;
    if (outcome !== 'stalled') countOutcome(tally, outcome === 'late' ? 'success' : outcome);
  }
  const successes = attempts.filter(isSuccess);
  const served = (key: 'client' | 'pin') => successes.flatMap(({ keys }) => keys[key] ?? []);
  // Nothing is reported while a pool works, so the endpoints that are requested stand for those that it has served.
  const endpoint = attempts.flatMap(({ at, keys }) => (at > since ? keys.endpoint : []));
  const isPeer = (id: string) => id !== backend && members.get(id)?.isHealthy && !ejected.includes(id);
  return {
    backend,
    occasion: type === 'silence' ? { type, since } : { type },
    tally,
    attempts,
    served: { endpoint, client: served('client'), pin: served('pin') },
    peers: new Set([...members.keys()].filter(isPeer)),
    poolSize: members.size,
    ejected: ejected.length,
    // The strictest case: the last backend stays, and a few broken URLs prove nothing.
    hasFallback: false,
    probes: 'pass',
    nowMs,
  };
}
