// Checks that while one object leads a view, logged time passes like true time, wherever its clock or the log stood
// when it began. TTLs rely on that.
import type { Effect } from '../../../core/replication/state/effects.ts';
import type { Instance } from '../engine/instance.ts';
import { must } from '../engine/violation.ts';

/** An entry's true time, and the time that it was logged with. */
interface Logged {
  readonly view: number;
  readonly at: number;
  readonly t: number;
  /** No two entries have the same time: many at once push it on by a ms each, and later ones make up for that. */
  readonly pushedMs: number;
}

/** Clocks may go as much faster or slower than true time. */
const DRIFT_MAX = 0.0101;
const SLACK_MS = 50;

export class LoggedTime {
  private readonly last = new WeakMap<Instance, Logged>();

  step(instance: Instance, effects: readonly Effect[], now: number): void {
    const { state, replicaId } = instance;
    const persist = effects[0];
    if (state.primary === null || persist?.type !== 'persist') return;
    for (const write of persist.writes) {
      if (write.type !== 'append') continue;
      for (const { op, view, t } of write.entries) {
        if (view !== state.view) continue;
        const before = this.last.get(instance);
        if (before?.view !== view) {
          this.last.set(instance, { view, at: now, t, pushedMs: 0 });
          continue;
        }
        const [passed, counted] = [now - before.at, t - before.t];
        this.last.set(instance, { view, at: now, t, pushedMs: Math.max(0, before.pushedMs + 1 - passed) });
        const tolerance = DRIFT_MAX * passed + SLACK_MS + before.pushedMs;
        must(
          Math.abs(counted - passed) <= tolerance,
          'time',
          () =>
            `replica ${replicaId} counts ${counted} ms up to op ${op}, and ${passed.toFixed(0)} have passed`,
        );
      }
    }
  }
}
