// Tells the Directory when a primary's pairs call for more shards. It looks after steps that happen anyway, so an idle
// group costs nothing.
import { isCrowded } from '../../core/replication/primary/crowding.ts';
import type { ReplicaState } from '../../core/replication/state/replica-state.ts';

const EVERY_MS = 60_000;

export class CrowdingReport {
  readonly #tell: (groupId: string) => Promise<unknown>;
  #toldAt = Number.NEGATIVE_INFINITY;

  constructor(tell: (groupId: string) => Promise<unknown>) {
    this.#tell = tell;
  }

  /** O(1). A Directory that fails, or is of an earlier release, hears it again in a minute. */
  look(state: ReplicaState): void {
    if (!isCrowded(state) || Date.now() - this.#toldAt < EVERY_MS) return;
    this.#toldAt = Date.now();
    this.#tell(state.identity.groupId).catch(() => {});
  }
}
