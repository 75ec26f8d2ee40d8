// What must hold in a sharded world once its faults are over.
import { createReplica, step } from '../../../../core/replication/replica.ts';
import { readRecords } from '../../../../core/replication/state/records.ts';
import type { Cluster } from '../../engine/cluster.ts';
import type { SimulatedReplica } from '../../engine/replica.ts';
import { type Invariant, Violation } from '../../engine/violation.ts';
import type { Platform } from '../platform/platform.ts';
import type { Deployment } from './deployment.ts';

/** Resolves once `problem` returns null. Throws a Violation after `limitMs`. */
export async function within(
  platform: Platform,
  limitMs: number,
  invariant: Invariant,
  problem: () => string | null,
): Promise<void> {
  const endAt = platform.now + limitMs;
  for (
    let found = problem(), pauseMs = 50;
    found !== null;
    found = problem(), pauseMs = Math.min(2 * pauseMs, 2_000)
  ) {
    if (platform.now > endAt)
      throw new Violation(invariant, `${limitMs / 1_000} s after the last fault, ${found}`);
    await platform.sleep(pauseMs);
  }
}

/** Describes what is left over in violation of I21, without waking any replica. */
export function leftover({ job, serving }: Deployment): string | null {
  if (job !== null) return `a ${job.kind} has not ended (${job.pairs?.phase})`;
  for (const { cluster } of serving) {
    for (const replica of cluster.replicas) {
      const applied = appliedAt(cluster, replica);
      const name = cluster.nameOf(replica.id);
      if (readRecords(applied, 'intent').size > 0) return `${name} has an intent`;
      if (readRecords<{ readonly attempt: number }>(applied, 'seal').get('')?.attempt)
        return `${name} is sealed`;
    }
  }
  return null;
}

/** A replica that is not in memory may have applied more than it has written, so a copy of it boots. */
function appliedAt(
  cluster: Cluster,
  { instance, disk }: SimulatedReplica,
): Parameters<typeof readRecords>[0] {
  if (instance !== null) return instance;
  const store = disk.durable.clone();
  const state = createReplica(store, cluster.limits);
  for (const effect of step(
    state,
    store,
    { type: 'boot', nonce: 'copy' },
    Math.floor(cluster.scheduler.now) + cluster.aheadMs,
  )) {
    if (effect.type === 'persist') store.write(effect.writes);
  }
  return { state, store };
}
