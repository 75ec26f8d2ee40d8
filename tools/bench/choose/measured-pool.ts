// Reads from a running deployment what it has measured of a pool in the last five minutes, and which backends its
// discovery has found. It only reads from the admin API.

import type { Health } from '../../../core/control-plane/api/status.ts';
import type { BackendTraffic, Stats } from '../../../core/control-plane/api/telemetry.ts';
import type { DiscoveredBackend } from '../../../core/control-plane/discovery/discovered-backends.ts';
import { counted } from '../../../core/support/text/plain-text.ts';
import { connect, findConnection, toFailure } from '../../../local/admin/support/connection.ts';
import { StartError } from '../../../local/support/start-error.ts';
import { InputError } from '../support/input-error.ts';
import { sum } from '../support/statistics.ts';
import { LATENCY_MS_MIN, type ObservedTimes, OWN_REQUESTS_MIN, ofP50AndP99 } from './service-time.ts';

export interface MeasuredPool extends ObservedTimes {
  readonly rate: number;
  readonly discovered: readonly DiscoveredBackend[];
}

export async function measurePool(
  flags: { url: string; token?: string },
  pool: string,
): Promise<MeasuredPool> {
  try {
    if (flags.url === '') throw new InputError('--url must not be empty');
    const connection = await findConnection(flags, process.env);
    const [stats, health] = await connect(connection, () => {})
      .then((api) => Promise.all([api.stats(), api.health()]))
      .catch((error: unknown) => Promise.reject(toFailure(error, connection)));
    return measuredPool(stats, health, pool);
  } catch (error) {
    throw error instanceof StartError ? new InputError(error.message) : error;
  }
}

export function measuredPool(
  { tens, seconds, durations }: Pick<Stats, 'tens' | 'seconds' | 'durations'>,
  health: Pick<Health, 'pools'>,
  pool: string,
): MeasuredPool {
  const intervals = tens.flatMap(({ backends }) => Object.entries(backends[pool] ?? {}));
  // Failures are often much faster or slower than the work that they stand for.
  const timed = intervals.filter(([, one]) => one.p50Ms !== null && one.failed <= one.attempts / 10);
  if (timed.length === 0) {
    throw new InputError(
      `Cannot use --url: no backend of pool ${pool} has answered requests there in the last five minutes; give --rate and --service-ms instead`,
    );
  }
  const attemptsOf = (some: readonly (readonly [string, BackendTraffic])[]) =>
    sum(some.map(([, { attempts }]) => attempts));
  const meanOf = (some: typeof timed, figure: 'p50Ms' | 'p99Ms') =>
    Math.max(
      LATENCY_MS_MIN,
      sum(some.map(([, one]) => one.attempts * (one[figure] ?? 0))) / attemptsOf(some),
    );
  const p50Ms = meanOf(timed, 'p50Ms');
  // Ten seconds of one backend often hold too few requests for a p99. The pool's own includes its cache hits, so both
  // figures tend to be too low, and the higher one counts.
  const service = ofP50AndP99(p50Ms, Math.max(meanOf(timed, 'p99Ms'), durations.pools[pool]?.p99Ms ?? 0));
  const services = [...new Set(timed.map(([id]) => id))].flatMap((id) => {
    const own = timed.filter(([other]) => other === id);
    const meanMs = (service.meanMs * meanOf(own, 'p50Ms')) / p50Ms;
    return attemptsOf(own) < OWN_REQUESTS_MIN ? [] : [[id, { ...service, meanMs }] as const];
  });
  const busy = seconds.filter(({ pools }) => (pools[pool] ?? 0) > 0).map(({ second }) => second);
  const spanSeconds = busy.length === 0 ? 10 * tens.length : Math.max(...busy) - Math.min(...busy) + 1;
  return {
    rate: attemptsOf(intervals) / spanSeconds,
    basis: `the deployment's latencies, for ${counted(attemptsOf(intervals), 'request')}`,
    service,
    services: new Map(services),
    discovered: Object.entries(health.pools[pool]?.backends ?? {}).flatMap(([id, { discovered }]) =>
      discovered ? [{ id, ...discovered }] : [],
    ),
  };
}
