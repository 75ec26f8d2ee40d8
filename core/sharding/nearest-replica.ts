// Latency-based replica selection for reads that any replica may serve: the primary, unless another one is clearly
// faster. Latencies begin as estimates from the distances, if those are known, and follow this isolate's own calls. Now
// and then another replica is tried, to measure its latency.

/** One read in this many goes to the next replica in turn, whatever its latency. */
const TRY_ANOTHER_EVERY = 64;
/** Another replica must be faster by both: this ratio, and more than clocks and chance explain. */
const FASTER_RATIO = 0.7;
const FASTER_MS = 5;
/** Between regions this much is enough: far from all replicas, none is faster by the ratio. */
const NEARER_MS = 25;
/** The estimate of a round trip: this much within a region, and 1 ms more for so many km. */
const NEAR_MS = 20;
const KM_PER_MS = 70;
/** Weight of the newest time in the mean. */
const WEIGHT = 0.2;
/** More groups than any map has. */
const GROUPS_MAX = 4_096;

interface GroupLatencies {
  reads: number;
  /** Null until `locate` is called. */
  isLocated: boolean | null;
  /** The mean latency of each replica, in ms. */
  readonly meanMs: Map<number, number>;
}

export class NearestReplica {
  readonly #groups = new Map<string, GroupLatencies>();

  /** Estimates the replicas' latencies, once for each group. A distance that is not finite voids all estimates. */
  locate(groupId: string, distancesKm: () => readonly number[]): void {
    const group = this.#latenciesOf(groupId);
    if (group.isLocated !== null) return;
    const distances = distancesKm();
    group.isLocated = distances.every(Number.isFinite);
    if (!group.isLocated) return;
    for (const [replica, km] of distances.entries()) group.meanMs.set(replica, NEAR_MS + km / KM_PER_MS);
  }

  choose(groupId: string, primary: number, replicaCount: number): number {
    const group = this.#latenciesOf(groupId);
    group.reads += 1;
    if (group.reads % TRY_ANOTHER_EVERY === 0) return (group.reads / TRY_ANOTHER_EVERY) % replicaCount;
    const primaryMs = group.meanMs.get(primary);
    if (primaryMs === undefined) return primary;
    let best = primary;
    let bestMs = Math.max(primaryMs * FASTER_RATIO, group.isLocated ? primaryMs - NEARER_MS : 0);
    for (const [replica, meanMs] of group.meanMs) {
      if (replica >= replicaCount || meanMs >= bestMs || meanMs + FASTER_MS >= primaryMs) continue;
      best = replica;
      bestMs = meanMs;
    }
    return best;
  }

  /** `tookMs` includes the time for which a backup passed the read on to the primary. */
  recordReply(groupId: string, replica: number, tookMs: number): void {
    const { meanMs } = this.#latenciesOf(groupId);
    const mean = meanMs.get(replica);
    meanMs.set(replica, mean === undefined ? tookMs : mean + WEIGHT * (tookMs - mean));
  }

  /** A backup did not reply, so the primary's latency is added to its own. */
  recordFailure(groupId: string, replica: number, primary: number, tookMs: number): void {
    this.recordReply(groupId, replica, tookMs + (this.#latenciesOf(groupId).meanMs.get(primary) ?? 0));
  }

  #latenciesOf(groupId: string): GroupLatencies {
    let known = this.#groups.get(groupId);
    if (known === undefined) {
      if (this.#groups.size >= GROUPS_MAX) this.#groups.clear();
      known = { reads: 0, isLocated: null, meanMs: new Map() };
      this.#groups.set(groupId, known);
    }
    return known;
  }
}
