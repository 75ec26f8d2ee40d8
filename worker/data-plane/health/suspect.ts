// Reports a backend that has failed a request to the health monitor, the Durable Object that runs active health checks,
// so that it probes the backend at once. The request does not wait. If the monitor confirms the failure, all edges soon
// get the new health status, and this one fetches it at once.

import { vantagesOf } from '../../../core/config/schema/health-checks.ts';
import {
  isDiscovered,
  monitorVantagesOf,
} from '../../../core/control-plane/discovery/discovered-backends.ts';
import {
  REPLY_TIMEOUT_MS,
  type SuspicionReply,
  type Symptom,
} from '../../../core/load-balancing/health/suspicion-throttle.ts';
import { within } from '../../../runtime/waiting.ts';
import type { RuntimeBackend, RuntimePool } from '../../isolate/runtime-pool.ts';
import type { RequestContext } from '../request/request-context.ts';
import { applyEvent } from './apply-event.ts';

/** `symptom` describes the failure. `isOutlier`: there was more than a single failure. */
export function reportSuspect(
  ctx: RequestContext,
  pool: RuntimePool,
  backend: string,
  symptom: number | string,
  isOutlier: boolean,
): void {
  const { edge, executionCtx } = ctx;
  const { name, config } = pool;
  const { suspicions } = pool.state;
  if (!config.health || !suspicions.tryReport(backend, isOutlier, edge.now())) return;
  const vantages = vantagesOf(config.health);
  const report = async (): Promise<void> => {
    const reply = await firstReply(vantages, (vantage) =>
      edge.healthMonitor(name, vantage).suspect(name, backend, String(symptom)),
    );
    suspicions.recordReply(backend, reply);
    if (reply === 'refuted' || reply === 'not-probed') applyEvent(ctx, pool, backend, { type: 'reachable' });
    const snapshot = edge.snapshots.peek();
    if (reply === 'confirmed' && snapshot)
      edge.snapshots.observeVersions(snapshot.version, snapshot.healthEpoch + 1);
  };
  executionCtx.waitUntil(report());
}

/** Has the backend probed for a status that is no failure unless the probe shows it too. */
export function reportSymptom(ctx: RequestContext, pool: RuntimePool, backend: string, status: number): void {
  const { edge, executionCtx } = ctx;
  const { symptoms } = pool.state;
  if (!pool.config.health || symptoms.isAwaited(backend, edge.now())) return;
  if (!symptoms.tryReport(backend, false, edge.now())) return;
  probeForSymptom(ctx, pool, backend, status, (reply) => {
    symptoms.recordReply(backend, reply);
    if (reply === 'confirmed') edge.snapshots.refresh(executionCtx);
  });
}

export function probeForSymptom(
  { edge, executionCtx }: RequestContext,
  { name, config: { health } }: RuntimePool,
  backend: string,
  symptom: Symptom,
  onReply: (reply: SuspicionReply) => void,
): void {
  const reply = firstReply(health ? vantagesOf(health) : [], (vantage) =>
    edge.healthMonitor(name, vantage).suspect(name, backend, String(symptom), symptom),
  );
  executionCtx.waitUntil(reply.then(onReply));
}

/** Tells service discovery, once a second, that no connection to one of its backends could be opened. */
export function reportUnreachable(
  { edge, executionCtx }: RequestContext,
  { name, config }: RuntimePool,
  { id, config: backend, state }: RuntimeBackend,
  cause: string,
): void {
  if (!isDiscovered(backend) || state.events.recordOccurrence('discovery', edge.now()) === 0) return;
  const [vantage = ''] = monitorVantagesOf(config);
  const report = async (): Promise<void> => {
    await within(edge.healthMonitor(name, vantage).reportUnreachable(id, cause), REPLY_TIMEOUT_MS);
    edge.snapshots.refresh(executionCtx);
  };
  executionCtx.waitUntil(
    report().catch((error) =>
      console.warn(`Cannot report that ${name}/${id} is unreachable: ${String(error)}`),
    ),
  );
}

/**
 * A pool has one monitor per vantage (probe location). The first that replies notifies the others. All edges start with
 * the same one, so a single round of probes serves them all.
 */
async function firstReply(
  vantages: readonly string[],
  report: (vantage: string) => Promise<SuspicionReply>,
): Promise<SuspicionReply> {
  for (const vantage of vantages) {
    try {
      return (await within(report(vantage), REPLY_TIMEOUT_MS)) ?? 'pending';
    } catch (error) {
      console.warn(`Cannot report a failed request to vantage point "${vantage}": ${String(error)}`);
    }
  }
  return 'pending';
}
