// A shard as a queue: its replicas share one thread, which serves calls in order.
import type { FailedTry } from '../../../core/sharding/group-call.ts';
import type { Scheduler } from '../engine/scheduler.ts';

/** null = served. */
type Reply = (failure: FailedTry | null) => void;

export type Condition = 'serving' | 'paused' | 'dead' | 'refusing';

export class QueueingShard {
  condition: Condition = 'serving';
  readonly queue: Reply[] = [];
  private readonly scheduler: Scheduler;
  private readonly serviceMs: number;
  private isBusy = false;

  constructor(scheduler: Scheduler, serviceMs: number) {
    this.scheduler = scheduler;
    this.serviceMs = serviceMs;
  }

  call(reply: Reply): void {
    const { condition } = this;
    if (condition === 'dead' || condition === 'refusing') {
      this.scheduler.after(1, () =>
        reply({ type: 'threw', overloaded: condition === 'refusing', message: condition }),
      );
      return;
    }
    this.queue.push(reply);
    this.serve();
  }

  become(condition: Condition): void {
    this.condition = condition;
    this.serve();
  }

  private serve(): void {
    if (this.isBusy || this.condition !== 'serving' || this.queue.length === 0) return;
    this.isBusy = true;
    this.scheduler.after(this.serviceMs, () => {
      this.isBusy = false;
      this.queue.shift()?.(null);
      this.serve();
    });
  }
}
