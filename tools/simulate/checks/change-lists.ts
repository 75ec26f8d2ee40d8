// Checks invariant I8 at its source: a list of changes that a replica sends has no gap. A gap makes an edge use a
// purged copy only if it has missed the same change and holds that copy, which few runs would show.
import type { Effect } from '../../../core/replication/state/effects.ts';
import type { SimulatedReplica } from '../engine/replica.ts';
import { must } from '../engine/violation.ts';

export class ChangeLists {
  /** The logged times of changes that any replica has applied, ascending. */
  private readonly times: number[] = [];

  /** Call it once the step is durable: a crash can take back what a group of one has applied. */
  applied(changedT: number): void {
    if (changedT > (this.times.at(-1) ?? 0)) this.times.push(changedT);
  }

  /** O(changes in the lists). */
  step({ id }: SimulatedReplica, effects: readonly Effect[]): void {
    const { times } = this;
    for (const effect of effects) {
      if (effect.type !== 'reply' || effect.reply.type !== 'rows') continue;
      const { changes, changedT } = effect.reply;
      if (changes === undefined) continue;
      const listed = new Set(changes.list.map(([t]) => t));
      const after = times.slice(times.findLastIndex((t) => t <= changes.afterT) + 1);
      const missing = after.find((t) => t <= changedT && !listed.has(t));
      must(missing === undefined, 'I8', () => `replica ${id} lists changes without the one at ${missing}`);
    }
  }
}
