// Asks the health monitor to probe a backend that has failed here. The request does not wait for it. If the monitor
// confirms the failure, all edges soon get its verdict, and this one fetches it at once.
import { vantagesOf } from '../../../core/config/schema/health-checks.ts';
import type { SuspicionAnswer } from '../../../core/load-balancing/health/suspicion-pacer.ts';
import { within } from '../../../runtime/waiting.ts';
import type { RuntimePool } from '../../isolate/runtime-pool.ts';
import type { RequestContext } from '../request/request-context.ts';

/** Longer than a probe should take. */
const ANSWER_WAIT_MS = 10_000;

/** `sign`: the failure in words; `isOutlier`: there was more than a single failure. */
export function suspect(
  { edge, context }: RequestContext,
  { name, config, state: { suspicions, reachability } }: RuntimePool,
  backend: string,
  sign: string,
  isOutlier: boolean,
): void {
  if (!config.health || !suspicions.mayAsk(backend, isOutlier, edge.now())) return;
  const vantages = vantagesOf(config.health);
  const ask = async (): Promise<void> => {
    const answer = await firstAnswer(vantages, (vantage) =>
      edge.healthMonitor(name, vantage).suspect(name, backend, sign),
    );
    suspicions.heard(backend, answer);
    // "pending" tells nothing. The doubt ends by a look, or by itself.
    if (answer === 'confirmed') reachability.confirmed(backend, edge.now());
    else if (answer !== 'pending') reachability.reached(backend, edge.now());
    const snapshot = edge.snapshots.peek();
    if (answer === 'confirmed' && snapshot)
      edge.snapshots.heardOf(snapshot.version, snapshot.healthEpoch + 1);
  };
  context.waitUntil(ask());
}

/**
 * The first monitor that answers has the pool's others asked. All edges begin with the same one, so a single round of
 * probes answers them all.
 */
async function firstAnswer(
  vantages: readonly string[],
  ask: (vantage: string) => Promise<SuspicionAnswer>,
): Promise<SuspicionAnswer> {
  for (const vantage of vantages) {
    try {
      return (await within(ask(vantage), ANSWER_WAIT_MS)) ?? 'pending';
    } catch (error) {
      console.warn(`Cannot report a failed request to vantage point "${vantage}": ${String(error)}`);
    }
  }
  return 'pending';
}
