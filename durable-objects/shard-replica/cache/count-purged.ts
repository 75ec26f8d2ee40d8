// Counts at a shard's primary how many entries a purge is about to cover, for the purge's report or preview. It yields
// to other work in between, and gives up if counting takes too long.
import { countCovered } from '../../../core/replication/reads/count-covered.ts';
import type { PurgeSelector } from '../../../core/replication/state/commands.ts';
import type { ReplicaState } from '../../../core/replication/state/replica-state.ts';
import type { ReplicaStore } from '../../../core/replication/state/store.ts';
import { sleep } from '../../../runtime/waiting.ts';
import type { SubmitRequest } from '../../interfaces/shard-replica.ts';

/** Well below the time after which a caller suspects the primary. */
const COUNT_MS_MAX = 300;
/** A purge waits for its count, and any count but that of a URL reads the whole shard. */
const SCANNED_ENTRIES_MAX = 2_000;

/** Returns null if the count is unknown. */
export async function countPurged(
  state: ReplicaState,
  store: ReplicaStore,
  requests: SubmitRequest['requests'],
): Promise<number | null> {
  const purges = requests.flatMap(({ command }) => (command.type === 'purge' ? [command.selector] : []));
  const isCheap = state.head.entries <= SCANNED_ENTRIES_MAX || purges.every(({ type }) => type === 'url');
  return isCheap ? countSelected(state, store, purges) : null;
}

/** Returns null if the count is unknown. Backup replicas do not count, since they relay the purge. */
export async function countSelected(
  state: ReplicaState,
  store: ReplicaStore,
  selectors: readonly PurgeSelector[],
): Promise<number | null> {
  if (state.primary === null) return null;
  const startedAt = Date.now();
  const counting = countCovered(state, store, selectors, startedAt);
  for (;;) {
    const { done, value } = counting.next();
    if (done) return value;
    await sleep(0);
    if (Date.now() - startedAt > COUNT_MS_MAX) return null;
  }
}
