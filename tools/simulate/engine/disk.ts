// The disk of one replica. The next step sees a step's writes at once, but they become durable only a little later, in
// order. Until then nothing that depends on them may leave the object (the runtime's output gate). If the object ends,
// it loses what is not durable, and what was held back.
import type { Write } from '../../../core/replication/state/store.ts';
import type { MemoryStore } from './memory-store.ts';
import type { Scheduler } from './scheduler.ts';

interface Batch {
  readonly writes: readonly Write[];
  /** What waits at the gate until these writes are durable. */
  readonly held: (() => void)[];
}

export class Disk {
  /** The content that steps see. */
  visible: MemoryStore;
  /** The content after a crash. It is the same object as `visible` while every write is durable at once. */
  durable: MemoryStore;
  /** How long a write takes to become durable, ms; 0 = no time. */
  latencyMs: () => number = () => 0;
  private readonly scheduler: Scheduler;
  private batches: Batch[] = [];
  /** Grows with each object that ends. Running writes of earlier ones are lost. */
  private generation = 0;
  private lastDurableAt = 0;

  constructor(store: MemoryStore, scheduler: Scheduler) {
    this.visible = store;
    this.durable = store;
    this.scheduler = scheduler;
  }

  write(writes: readonly Write[]): void {
    const latency = this.latencyMs();
    if (latency === 0 && this.batches.length === 0) {
      this.durable.write(writes);
      if (this.visible !== this.durable) this.visible.write(writes);
      return;
    }
    // From the first slow write on there are two copies. The object continues with the one it knows.
    if (this.visible === this.durable) this.durable = this.visible.clone();
    this.visible.write(writes);
    const batch: Batch = { writes, held: [] };
    this.batches.push(batch);
    this.lastDurableAt = Math.max(this.lastDurableAt, this.scheduler.now + latency);
    const { generation } = this;
    this.scheduler.after(this.lastDurableAt - this.scheduler.now, () => {
      if (generation !== this.generation) return;
      this.batches.shift();
      this.durable.write(batch.writes);
      for (const release of batch.held) release();
    });
  }

  /** Whether everything written is durable. */
  get isSettled(): boolean {
    return this.batches.length === 0;
  }

  /** Runs `release` once everything written so far is durable: now, if it is. */
  behindGate(release: () => void): void {
    const last = this.batches.at(-1);
    if (last === undefined) release();
    else last.held.push(release);
  }

  /** The object has ended: what is not durable is lost. */
  drop(): void {
    this.generation += 1;
    this.batches = [];
    this.visible = this.durable;
  }

  /** The same, with another content: the disk was lost or set back. */
  replace(store: MemoryStore): void {
    this.drop();
    this.durable = store;
    this.visible = store;
  }
}
