// One instance of a replica: the object in memory, with its timers, callers and clock. After a reset the replica has a
// new one. The old one may continue for a while without knowing that it was replaced.

import type { ReplicaState } from '../../../core/replication/replica.ts';
import type { ClientReply } from '../../../core/replication/state/client-requests.ts';
import type { Message, TimerName } from '../../../core/replication/state/messages.ts';
import { ChangeScanner, notifyDelayMs } from '../../../core/replication/watches/changes.ts';
import type { MemoryStore } from './memory-store.ts';
import type { Scheduled, Scheduler } from './scheduler.ts';

/** A call that this object executes for another replica, and the ways to end it. */
export interface PeerCall {
  readonly from: number;
  /** null: the call was executed, and there is no reply. */
  reply(message: Message | null): void;
  fail(): void;
}

/** A watcher's connection to this object. */
export interface Connection {
  /** Replies to the watcher's pending request, if there are changes. */
  sendChanges(instance: Instance, sendChanges: ChangeScanner): void;
  /** The object loses its memory and keeps the connection. */
  sleep(): void;
  break(): void;
}

export class Instance {
  readonly replicaId: number;
  /** Counts from 1. */
  readonly generation: number;
  /** True time. */
  readonly createdAt: number;
  readonly state: ReplicaState;
  readonly store: MemoryStore;
  /** Another object has replaced it. Its writes fail, and what waits for a write never leaves. */
  isSuperseded = false;
  isGone = false;
  /** Callers by id. Ids are unique in this instance. */
  nextCall = 1;
  readonly timers = new Map<TimerName, Scheduled>();
  readonly callers = new Map<number, (reply: ClientReply | null) => void>();
  /** Calls whose replies are held back. */
  readonly openCalls = new Set<PeerCall>();
  readonly watchers = new Set<Connection>();
  /** A timer is set to notify the watchers. It keeps the object from hibernating. */
  isNotifyPending = false;
  private readonly offsetMs: number;
  private readonly rate: number;

  constructor(options: {
    replicaId: number;
    generation: number;
    createdAt: number;
    state: ReplicaState;
    store: MemoryStore;
    offsetMs: number;
    rate: number;
  }) {
    this.replicaId = options.replicaId;
    this.generation = options.generation;
    this.createdAt = options.createdAt;
    this.state = options.state;
    this.store = options.store;
    this.offsetMs = options.offsetMs;
    this.rate = options.rate;
  }

  /** As the runtime does after each step. */
  scheduleWatchNotification(scheduler: Scheduler): void {
    if (this.watchers.size === 0 || this.isNotifyPending) return;
    this.isNotifyPending = true;
    scheduler.after(this.trueMs(notifyDelayMs(this.state)), () => {
      this.isNotifyPending = false;
      if (this.isGone) return;
      const scan = new ChangeScanner(this.state, this.store);
      for (const watcher of this.watchers) watcher.sendChanges(this, scan);
    });
  }

  /** Its clock, in whole ms. */
  clock(now: number): number {
    return Math.floor((now - START_AT) * this.rate + START_AT + this.offsetMs);
  }

  /** True time until its clock shows `atMs`. */
  untilClock(atMs: number, now: number): number {
    return Math.max(0, (atMs - this.offsetMs - START_AT) / this.rate + START_AT - now);
  }

  /** True time that passes while its clock moves by `ms`. */
  trueMs(ms: number): number {
    return ms / this.rate;
  }
}

/** When every run begins, epoch ms. */
export const START_AT = 1_800_000_000_000;
