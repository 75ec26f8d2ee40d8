// Changes the staleness bound in the configuration while clients work. Each edge learns of a change sooner or later,
// and sends the bound that it knows with every call. So a group receives old updates long after newer ones.
import type { BoundUpdate } from '../../../core/replication/state/client-requests.ts';
import type { Chance } from '../engine/chance.ts';
import type { Scheduler } from '../engine/scheduler.ts';

const MIN_MS = 300;
const MAX_MS = 3_000;
const PROPAGATION_MS_MAX = 20_000;

export class ConfiguredBound {
  newest: BoundUpdate;
  private readonly known: BoundUpdate[];
  private readonly everyMs: number | null;
  private readonly chance: Chance;
  private readonly scheduler: Scheduler;
  private isOver = false;

  /** `boundMs`: the bound of new groups. Half of the runs never change it. */
  constructor(chance: Chance, scheduler: Scheduler, boundMs: number, edges: number) {
    this.chance = chance;
    this.scheduler = scheduler;
    this.newest = { boundMs, since: 0 };
    this.known = Array.from({ length: edges }, () => this.newest);
    this.everyMs = chance.hits(0.5) ? chance.between(2_000, 20_000) : null;
  }

  start(): void {
    if (this.everyMs === null) return;
    this.scheduler.after(this.chance.next() * 2 * this.everyMs, () => {
      if (this.isOver) return;
      this.change();
      this.start();
    });
  }

  /** null: the edge knows of no change. */
  knownAt(edge: number): BoundUpdate | null {
    const known = this.known[edge];
    return known === undefined || known.since === 0 ? null : known;
  }

  /** Gives every edge the newest bound, and stops changing it. */
  settle(): void {
    this.isOver = true;
    this.known.fill(this.newest);
  }

  private change(): void {
    const boundMs = Math.round(this.chance.between(MIN_MS, MAX_MS));
    const update = { boundMs, since: this.newest.since + 1 };
    this.newest = update;
    for (const edge of this.known.keys()) {
      this.scheduler.after(this.chance.heavyTailed(50, PROPAGATION_MS_MAX), () => {
        if ((this.known[edge]?.since ?? 0) < update.since) this.known[edge] = update;
      });
    }
  }
}
