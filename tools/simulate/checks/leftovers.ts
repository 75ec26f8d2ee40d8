// Checks invariant I22 (garbage collection): after an idle period in which only alarms woke the replicas, each stores
// only live data and a log of limited size.
import { isKvEntryKey } from '../../../core/sharding/entry-key.ts';
import type { Cluster } from '../engine/cluster.ts';
import { must } from '../engine/violation.ts';
import type { Model } from './model.ts';

/** Request ids are promised for 1,000 ops, and forgotten in batches. */
const REMEMBERED_OPS_MAX = 1_100;

/** Call it when the group has no timer and no alarm left. `model`: the state after the whole log. */
export function checkLeftovers({ replicas }: Cluster, model: Model): void {
  for (const { id, disk } of replicas) {
    const store = disk.durable;
    const assertAbsent = (isPresent: boolean, what: string): void =>
      must(!isPresent, 'I22', () => `replica ${id} keeps ${what} for ever`);
    const { applied, lastLogged } = store.head();
    assertAbsent(store.invalidationSpan() !== null, 'the stamp of a purge');
    assertAbsent(store.hasTombstones(), 'a tombstone');
    assertAbsent(store.unusedChunks().length > 0, 'a chunk that nothing names');
    assertAbsent((store.oldestDedupeOp() ?? Infinity) < applied - REMEMBERED_OPS_MAX, 'an old request id');
    // A group of one may have the end of its log only in memory, and then its stored rows are not the last ones.
    if (applied < lastLogged.op) continue;
    for (const { key, variant, expireAt, writtenAt } of store.rowsAfter(null, Infinity).rows) {
      // Nothing is due any more, so every entry with a TTL has expired. Responses are removed by eviction instead.
      assertAbsent(isKvEntryKey(key) && expireAt !== null, `the expired entry ${key}`);
      assertAbsent(
        !model.live(key, writtenAt).some((row) => row.variant === variant),
        `the purged row ${key}`,
      );
    }
  }
}
