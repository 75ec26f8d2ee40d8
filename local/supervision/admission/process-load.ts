// Measures one workerd process for the rules that decide whether it is full: its descriptors and its backlog.
import { Backlog } from '../../../core/support/overload/backlog.ts';
import { DescriptorBudget, type Sample } from '../../../core/support/overload/descriptor-budget.ts';
import { queueLengthOf } from '../../workerd/accept-queues.ts';
import { descriptorCount } from '../../workerd/process-table.ts';
import type { SharedSocket } from '../../workerd/shared-port.ts';

export type Shortage = 'descriptors' | 'backlog';

export class ProcessLoad {
  readonly #pid: number;
  readonly #ping: () => Promise<unknown>;
  readonly #budget: DescriptorBudget;
  readonly #backlog = new Backlog();
  #last: Sample = { nowMs: 0, descriptors: 0 };

  constructor(pid: number, ping: () => Promise<unknown>, descriptorLimit: number) {
    this.#pid = pid;
    this.#ping = ping;
    this.#budget = new DescriptorBudget(descriptorLimit);
  }

  /** At the last check. */
  get descriptors(): number {
    return this.#last.descriptors;
  }

  get needsCensus(): boolean {
    return this.#budget.needsCensus || this.#backlog.needsCensus(this.#last.nowMs);
  }

  get checkInMs(): number {
    return Math.min(this.#budget.checkInMs, this.#backlog.checkInMs(this.#last.nowMs));
  }

  /** Returns why the process is full, or null. `sockets`: those that it listens on. */
  check(sockets: readonly SharedSocket[]): Shortage | null {
    const [descriptors, nowMs] = [descriptorCount(this.#pid), performance.now()];
    this.#last = { nowMs, descriptors };
    this.#budget.record(this.#last, () => sockets.reduce((sum, one) => sum + queueLengthOf(one), 0));
    const { state } = this.#budget;
    if (state === 'full') this.#backlog.recordOverload(nowMs);
    // A ping is a connection too, and might find no descriptor.
    if (state !== 'room') return 'descriptors';
    if (this.#backlog.beginPing(this.#last))
      void this.#ping().then(() => this.#backlog.endPing(performance.now()));
    return this.#backlog.check(nowMs) === 'too-long' ? 'backlog' : null;
  }

  /** Returns the function that takes the result. The descriptors that are opened meanwhile count as new. */
  beginCensus(): (accepted: number, queued: number) => void {
    const sample = this.#last;
    return (accepted, queued) => {
      this.#budget.recordCensus({ ...sample, accepted });
      this.#backlog.recordCensus(sample, accepted + queued);
    };
  }
}
