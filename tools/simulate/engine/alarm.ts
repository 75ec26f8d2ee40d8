// The one alarm of an object. It is durable and fires at least once, sometimes late, sometimes twice, and again after
// a failure. It wakes an object that is not in memory.
import type { ClusterView, SimulatedReplica } from './replica.ts';
import type { Scheduled } from './scheduler.ts';

const RETRY_MS = 2_000;

export class Alarm {
  /** By the object's clock, epoch ms; null if none is set. */
  atMs: number | null = null;
  private readonly cluster: ClusterView;
  private readonly replica: SimulatedReplica;
  private scheduled: Scheduled | null = null;

  constructor(cluster: ClusterView, replica: SimulatedReplica) {
    this.cluster = cluster;
    this.replica = replica;
  }

  set(atMs: number | null): void {
    this.atMs = atMs;
    if (this.scheduled !== null) this.scheduled.run = null;
    this.scheduled = null;
    if (atMs === null) return;
    const { cluster, replica } = this;
    const { scheduler, chance, faults } = cluster;
    // The platform's clock decides when it is due, not the object's: the object may have been replaced by then.
    let delay =
      replica.instance?.untilClock(atMs, scheduler.now) ??
      Math.max(0, atMs - cluster.aheadMs - scheduler.now);
    const isLate = chance.hits(faults.alarmLate);
    if (isLate) delay += chance.heavyTailed(500, 60_000);
    this.scheduled = scheduler.after(delay, () => {
      if (isLate) cluster.happened('alarm-late', replica);
      this.fire(0);
    });
  }

  private fire(attempt: number): void {
    const { cluster, replica } = this;
    const { chance, faults, scheduler } = cluster;
    const again = (): void => {
      this.scheduled = scheduler.after(RETRY_MS * 2 ** Math.min(attempt, 5), () => this.fire(attempt + 1));
    };
    if (chance.hits(faults.alarmLost)) {
      cluster.happened('alarm-lost', replica);
      again();
      return;
    }
    const isTwice = chance.hits(faults.alarmTwice);
    if (isTwice) cluster.happened('alarm-twice', replica);
    const instance = cluster.awake(replica);
    if (instance === null) {
      again();
      return;
    }
    // The alarm counts as fired before the object runs, since that may set the next one.
    this.atMs = null;
    this.scheduled = null;
    if (isTwice) again();
    cluster.run(instance, { type: 'alarm' }, null);
  }
}
