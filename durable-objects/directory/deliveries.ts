// The Directory's alarm, which retries its outgoing calls with backoff. It sends changed pool definitions to the health
// monitors and the Directory's state to its witnesses (the two objects that back it up) until they have arrived, and
// keeps waking the backup driver and the resize driver while they have work.
import { type ReminderEnv, remindOfBackups } from './backup-reminder.ts';
import type { CurrentConfig } from './current-config.ts';
import { remindOfShards } from './driver-reminder.ts';
import type { MonitorOutbox } from './monitor-outbox.ts';
import type { ShardRegistry } from './shard-registry.ts';
import type { WitnessLink } from './witness-link.ts';

export interface DeliveriesParts {
  readonly ctx: DurableObjectState;
  readonly env: ReminderEnv;
  readonly config: CurrentConfig;
  readonly shards: ShardRegistry;
  readonly outbox: MonitorOutbox;
  readonly witnesses: WitnessLink;
}

const RETRY_MS_MIN = 1_000;
const RETRY_MS_MAX = 60_000;

export class Deliveries {
  readonly #parts: DeliveriesParts;
  #retryMs = RETRY_MS_MIN;

  constructor(parts: DeliveriesParts) {
    this.#parts = parts;
  }

  /** Sets the alarm first, which repeats the delivery if it fails or a restart interrupts it. */
  start(): void {
    this.retryLater();
    this.#parts.ctx.waitUntil(this.#deliver());
  }

  retryLater(): void {
    const { ctx } = this.#parts;
    ctx.waitUntil(ctx.storage.setAlarm(Date.now() + this.#retryMs));
  }

  async alarm(): Promise<void> {
    const { witnesses } = this.#parts;
    // An empty Directory has nothing to deliver, and its next caller tries again.
    const isReady = await witnesses.ready().then(
      () => true,
      () => false,
    );
    if (!isReady) return;
    await witnesses.catchUp();
    await this.#deliver();
    if (!this.#isAllDelivered()) this.#retryMs = Math.min(2 * this.#retryMs, RETRY_MS_MAX);
  }

  #isAllDelivered(): boolean {
    return this.#parts.outbox.isEmpty() && this.#parts.witnesses.isSettled();
  }

  async #deliver(): Promise<void> {
    const { ctx, env, config, shards, outbox } = this.#parts;
    await outbox.deliver(() => config.get());
    const backupsAt = await remindOfBackups(env, config.orEmpty());
    const shardsAt = await remindOfShards(env, () => shards.jobRecord());
    const remindAt = Math.min(backupsAt ?? Number.POSITIVE_INFINITY, shardsAt ?? Number.POSITIVE_INFINITY);
    if (this.#isAllDelivered()) {
      this.#retryMs = RETRY_MS_MIN;
      await (Number.isFinite(remindAt) ? ctx.storage.setAlarm(remindAt) : ctx.storage.deleteAlarm());
    } else {
      await ctx.storage.setAlarm(Math.min(remindAt, Date.now() + this.#retryMs));
    }
  }
}
