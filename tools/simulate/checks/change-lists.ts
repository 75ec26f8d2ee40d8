// Checks invariant I8 at its source: a list of changes that a replica sends has no gap. A gap makes an edge use a
// purged copy only if it has missed the same change and holds that copy, which few runs would show.
import type { Effect } from '../../../core/replication/state/effects.ts';
import type { SimulatedReplica } from '../engine/replica.ts';
import { must } from '../engine/violation.ts';

export class ChangeLists {
  /** The logged times of changes that any replica has applied, ascending. */
  private readonly times: number[] = [];
  /** One mark of each. A later change of that mark may take its place in a list. */
  private readonly marks = new Map<number, number | undefined>();

  /** Call it once the step is durable: a crash can take back what a group of one has applied. */
  applied(changedT: number, mark: number | undefined): void {
    if (changedT <= (this.times.at(-1) ?? 0)) return;
    this.times.push(changedT);
    this.marks.set(changedT, mark);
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
      const isRepeated = (t: number) =>
        changes.list.some(([at, mark]) => at > t && mark === this.marks.get(t));
      const missing = after.find((t) => t <= changedT && !listed.has(t) && !isRepeated(t));
      must(missing === undefined, 'I8', () => `replica ${id} lists changes without the one at ${missing}`);
    }
  }
}
