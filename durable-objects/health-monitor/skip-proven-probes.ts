// Skips active health probes of backends that have just served a client successfully (a passive health check, or
// "proof"). Such a success only delays the next probe: it does not count toward a health status, and never replaces a
// probe that could change one.
import {
  type Cadence,
  isStatusChangePending,
  probeDelayMs,
} from '../../core/load-balancing/health/health.ts';
import type { Random } from '../../core/random.ts';
import { type MonitorState, type ProbedBackend, SKIPPED_MAX } from './probed-backends.ts';

/**
 * Delays each due probe until one interval after the backend's last success, whose age in ms is in `successAges`.
 * O(due).
 */
export function skipProvenProbes(
  state: MonitorState,
  due: readonly string[],
  successAges: ReadonlyMap<string, number>,
  cadence: Cadence,
  nowMs: number,
  random: Random,
): MonitorState {
  const spared = due.flatMap((id): [string, ProbedBackend][] => {
    const known = Object.hasOwn(state.backends, id) ? state.backends[id] : undefined;
    const ageMs = successAges.get(id);
    if (known === undefined || ageMs === undefined || !maySkip(known, nowMs)) return [];
    const succeededAt = nowMs - ageMs;
    const nextProbeAt = succeededAt + probeDelayMs(known.health, cadence, random);
    if (nextProbeAt <= nowMs) return [];
    return [[id, { ...known, nextProbeAt, lastProofAt: succeededAt, spared: (known.spared ?? 0) + 1 }]];
  });
  if (spared.length === 0) return state;
  return { epoch: state.epoch, backends: { ...state.backends, ...Object.fromEntries(spared) } };
}

function maySkip(
  { health, nextProbeAt, suspectedUntil, spared = SKIPPED_MAX }: ProbedBackend,
  nowMs: number,
) {
  if (nextProbeAt === null || spared >= SKIPPED_MAX) return false;
  if (suspectedUntil !== undefined && nowMs < suspectedUntil) return false;
  return health.state === 'healthy' && !isStatusChangePending(health);
}
