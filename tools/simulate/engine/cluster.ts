// A simulated replica group: real replicas, each on its own disk, with a model of the runtime around them. An object is
// created when a call reaches it. One event is one step, a step's writes are one transaction, and its messages wait
// until that is durable. A call may get lost before or after it was executed, or arrive twice, late or out of order. An
// object may crash before or after its writes are durable, losing its memory, timers and open calls.

import { createReplica, step } from '../../../core/replication/replica.ts';
import type { ClientRequest } from '../../../core/replication/state/client-requests.ts';
import type { Effect } from '../../../core/replication/state/effects.ts';
import type { ReplicaLimits } from '../../../core/replication/state/limits.ts';
import type { ReplicaEvent, TimerName } from '../../../core/replication/state/messages.ts';
import { REPLY_TYPES } from '../../../core/replication/state/messages.ts';
import { Alarm } from './alarm.ts';
import { callAsClient, sendToPeer } from './calls.ts';
import type { Chance } from './chance.ts';
import { Disk } from './disk.ts';
import { type FaultName, type Faults, NO_FAULTS } from './faults.ts';
import { Instance, type PeerCall, START_AT } from './instance.ts';
import { MemoryStore } from './memory-store.ts';
import { EDGES_FROM, Network } from './network.ts';
import { type CallResult, type Observer, SimulatedReplica } from './replica.ts';
import { Scheduler } from './scheduler.ts';
import { fenceStorage, markRollbackKnown } from './storage-loss.ts';
import { Trace } from './trace.ts';
import { traceStep } from './trace-step.ts';

export interface ClusterOptions {
  readonly replicas: number;
  readonly chance: Chance;
  /** The number of the group in its world; 0 by default. */
  readonly shard?: number;
  /** For a world whose groups come and go: its id, and its name in the trace. */
  readonly named?: { readonly groupId: string; readonly name: string };
  /** How far the clocks of all its replicas are ahead of true time. */
  readonly aheadMs?: number;
  /** A clock shared with other groups; by default its own. */
  readonly scheduler?: Scheduler;
  readonly faults?: Faults;
  readonly limits?: Partial<ReplicaLimits>;
  readonly observer?: Observer | null;
  readonly trace?: Trace;
  /** Called for every fault of a replica. */
  readonly happened?: (fault: FaultName, replica: SimulatedReplica) => void;
}

/** A write that takes longer counts as a fault. */
const SLOW_DISK_MS = 20;

/** An object that stops this often makes no progress. */
const STOPS_MAX = 50;

const NO_OBSERVER: Observer = { step() {}, replaced() {}, escaped() {} };

export class Cluster {
  readonly shard: number;
  readonly aheadMs: number;
  readonly scheduler: Scheduler;
  readonly replicas: readonly SimulatedReplica[];
  readonly network: Network;
  readonly trace: Trace;
  readonly chance: Chance;
  readonly limits: Partial<ReplicaLimits>;
  observer: Observer;
  messagesSent = 0;
  readonly sentByType = new Map<string, number>();
  stepsTaken = 0;
  /** The first error that stopped an object; null if there is none. */
  stopped: unknown = null;
  private stops = 0;
  private readonly named: ClusterOptions['named'];
  private readonly onFault: (fault: FaultName, replica: SimulatedReplica) => void;

  constructor(options: ClusterOptions) {
    this.shard = options.shard ?? 0;
    this.named = options.named;
    this.aheadMs = options.aheadMs ?? 0;
    this.scheduler = options.scheduler ?? new Scheduler(START_AT);
    this.chance = options.chance;
    this.limits = options.limits ?? {};
    this.observer = options.observer ?? NO_OBSERVER;
    this.trace = options.trace ?? new Trace();
    this.onFault = options.happened ?? (() => {});
    const faults = options.faults ?? NO_FAULTS;
    this.network = new Network(this.chance, faults, (fault, nodeId) =>
      this.happened(fault, this.replica(nodeId)),
    );
    this.replicas = Array.from({ length: options.replicas }, (_, id) =>
      this.createReplica(id, options.replicas),
    );
    this.setFaults(faults);
  }

  get groupId(): string {
    return this.named?.groupId ?? `g${this.shard + 1}`;
  }

  /** The name of a replica in the trace. */
  nameOf(id: number): string {
    if (this.named !== undefined) return `${this.named.name}.m${id}`;
    return this.shard === 0 ? `m${id}` : `s${this.shard}.m${id}`;
  }

  get faults(): Faults {
    return this.network.faults;
  }

  setFaults(faults: Faults): void {
    this.network.faults = faults;
    for (const replica of this.replicas) replica.disk.latencyMs = () => this.diskLatencyMs(replica);
  }

  private diskLatencyMs(replica: SimulatedReplica): number {
    const { diskMs } = this.faults;
    if (diskMs === 0) return 0;
    const latencyMs = this.chance.heavyTailed(diskMs / 4, 100 * diskMs);
    if (latencyMs > SLOW_DISK_MS) this.happened('slow-disk', replica);
    return latencyMs;
  }

  replica(id: number): SimulatedReplica {
    const found = this.replicas[id];
    if (found === undefined) throw new Error(`There is no replica ${id}`);
    return found;
  }

  happened(fault: FaultName, replica: SimulatedReplica): void {
    if (this.trace.print !== null) this.print(`!  ${fault} at ${this.nameOf(replica.id)}`);
    this.onFault(fault, replica);
  }

  /** Adds a line to the trace, with the time since the start. */
  print(text: string): void {
    this.trace.print?.(`${(this.scheduler.now - START_AT).toFixed(1).padStart(10)}  ${text}`);
  }

  /** The replica's object, created if it is not in memory; null if nothing reaches it. */
  awake(replica: SimulatedReplica): Instance | null {
    if (replica.instance !== null) return replica.instance;
    const { faults } = this;
    if (replica.downUntil > this.scheduler.now) return null;
    replica.generation += 1;
    replica.bootedAt.push(this.scheduler.now);
    const jumps = this.chance.hits(faults.clockJump);
    const skewMs = jumps ? 3_600_000 : faults.clockSkewMs;
    const store = replica.disk.visible;
    const instance = new Instance({
      replicaId: replica.id,
      generation: replica.generation,
      createdAt: this.scheduler.now,
      state: createReplica(store, this.limits),
      store,
      offsetMs: this.aheadMs + Math.round(this.chance.between(-1, 1) * skewMs),
      rate: 1 + this.chance.between(-1, 1) * faults.clockDrift,
    });
    replica.instance = instance;
    for (const watcher of replica.asleep) instance.watchers.add(watcher);
    replica.asleep.clear();
    const isWatched = instance.watchers.size > 0;
    this.run(instance, { type: 'boot', nonce: `${replica.id}.${replica.generation}`, isWatched }, null);
    if (jumps) this.happened('clock-jump', replica);
    return instance.isGone ? null : instance;
  }

  /** The replica loses its memory, as every object does that is not used. Watchers stay connected to an idle one. */
  evict(replica: SimulatedReplica): void {
    const { instance, disk } = replica;
    const sleeps = instance?.timers.size === 0 && !instance.isNotifyPending && disk.isSettled;
    const sleepers = sleeps ? [...instance.watchers] : [];
    if (sleeps) instance.watchers.clear();
    this.crash(replica, 0);
    for (const watcher of sleepers) {
      watcher.sleep();
      replica.asleep.add(watcher);
    }
  }

  /** The replica loses its memory, and nothing reaches it for a while. */
  crash(replica: SimulatedReplica, downMs: number): void {
    replica.downUntil = Math.max(replica.downUntil, this.scheduler.now + downMs);
    const { instance } = replica;
    replica.instance = null;
    if (instance !== null) this.end(instance);
    for (const watcher of [...replica.asleep]) watcher.break();
    replica.disk.drop();
    // The object crashed before it learned that its storage was rolled back, and perhaps no other replica can notify
    // it. So the operator announces it.
    if (instance !== null && replica.isRolledBack && !replica.knowsRollback) fenceStorage(this, replica);
    if (this.trace.print !== null)
      this.print(`!  ${this.nameOf(replica.id)} is gone for ${downMs.toFixed(0)} ms`);
  }

  /** A new object takes over at once with what is durable. The old one keeps its memory and some of its callers. */
  replace(replica: SimulatedReplica, forMs: number): void {
    const { instance, zombie } = replica;
    if (instance === null || zombie !== null) return;
    if (!replica.disk.isSettled) {
      // The old object's running writes would fail, and nothing would leave it any more. That is a crash.
      this.crash(replica, 0);
      return;
    }
    this.happened('zombie-twin', replica);
    instance.isSuperseded = true;
    replica.zombie = instance;
    replica.zombieCallers = this.chance.below(1 << 16);
    replica.instance = null;
    // The old object still sees its own view of the disk. The new one sees what is durable.
    replica.disk.replace(replica.disk.durable.clone());
    this.awake(replica);
    this.scheduler.after(forMs, () => {
      if (replica.zombie === instance) this.endZombie(replica);
    });
  }

  endZombie(replica: SimulatedReplica): void {
    const { zombie } = replica;
    replica.zombie = null;
    if (zombie !== null) this.end(zombie);
  }

  private end(instance: Instance): void {
    instance.isGone = true;
    for (const timer of instance.timers.values()) timer.run = null;
    instance.timers.clear();
    for (const call of instance.openCalls) call.fail();
    instance.openCalls.clear();
    for (const respond of [...instance.callers.values()]) respond(null);
    instance.callers.clear();
    for (const watcher of [...instance.watchers]) watcher.break();
  }

  /** Which of the replica's two objects this caller reaches. */
  reached(replica: SimulatedReplica, from: number): Instance | null {
    const { zombie } = replica;
    if (replica.awaitedPeers.size > 0) return null;
    if (zombie !== null && (replica.zombieCallers >> from) & 1) return zombie;
    return this.awake(replica);
  }

  /** Runs one step and its effects, in order. */
  run(instance: Instance, event: ReplicaEvent, call: PeerCall | null): void {
    if (instance.isGone) return;
    const replica = this.replica(instance.replicaId);
    const { disk } = replica;
    const effects = this.step(replica, instance, event);
    if (effects === null) return;
    this.stepsTaken += 1;
    traceStep(this, instance, event, effects);
    if (call !== null) instance.openCalls.add(call);
    const fate = this.drawFate(instance, effects);
    let left = fate === 'crash-after-durable' ? this.chance.below(effects.length) : effects.length;
    for (const effect of effects) {
      if (effect.type === 'persist') {
        if (fate === 'crash-before-durable') break;
        // The write of a replaced object fails, and later effects never leave.
        if (instance.isSuperseded) {
          this.endZombie(replica);
          return;
        }
        disk.write(effect.writes);
      } else if (left > 0) {
        left -= 1;
        if (instance.isSuperseded || disk.isSettled) this.emit(replica, instance, effect, call);
        else disk.behindGate(() => this.emit(replica, instance, effect, call));
      }
    }
    if (fate !== 'crash-before-durable') {
      this.observer.step(replica, instance, event, effects);
      if (replica.isRolledBack && instance.state.loss.isFenced && !instance.isSuperseded) {
        disk.behindGate(() => markRollbackKnown(replica));
      }
    }
    if (fate === null) instance.scheduleWatchNotification(this.scheduler);
    if (fate !== null) {
      this.happened(fate, replica);
      this.crash(replica, this.outageMs());
    } else if (call !== null) {
      // There was nothing to reply, or the reply is held back.
      const close = (): void => {
        if (instance.openCalls.delete(call)) call.reply(null);
      };
      if (disk.isSettled) close();
      else disk.behindGate(close);
    }
  }

  /** null: an assertion of the core stopped the object. It is created again, as in the runtime. */
  private step(replica: SimulatedReplica, instance: Instance, event: ReplicaEvent): Effect[] | null {
    try {
      return step(instance.state, instance.store, event, instance.clock(this.scheduler.now));
    } catch (error) {
      const sentence = error instanceof Error ? error.message : String(error);
      if (this.trace.print !== null) this.print(`!  ${this.nameOf(replica.id)} stops: ${sentence}`);
      if (instance.isSuperseded) {
        // The replaced object found changes of its successor, and stops, as it should.
        this.endZombie(replica);
      } else {
        this.stopped ??= error;
        if (++this.stops > STOPS_MAX) throw error;
        this.crash(replica, 0);
      }
      return null;
    }
  }

  private outageMs(): number {
    const isLong = this.chance.hits(this.faults.longOutage);
    return isLong ? this.chance.between(2_000, 15_000) : this.chance.between(0, 2_000);
  }

  private drawFate(
    instance: Instance,
    effects: readonly Effect[],
  ): 'crash-before-durable' | 'crash-after-durable' | null {
    const { crashBeforeDurable, crashAfterDurable, crashGivingUp } = this.faults;
    if (instance.isSuperseded) return null;
    if (crashGivingUp > 0 && effects.at(-1)?.type === 'lost' && this.chance.hits(crashGivingUp))
      return 'crash-after-durable';
    if (crashBeforeDurable + crashAfterDurable === 0) return null;
    const drawn = this.chance.next();
    if (drawn < crashBeforeDurable) return 'crash-before-durable';
    return drawn < crashBeforeDurable + crashAfterDurable ? 'crash-after-durable' : null;
  }

  private emit(replica: SimulatedReplica, instance: Instance, effect: Effect, call: PeerCall | null): void {
    this.observer.escaped(replica, instance, effect);
    switch (effect.type) {
      case 'send': {
        const { message } = effect;
        if (call !== null && message.to === call.from && REPLY_TYPES.has(message.body.type)) {
          if (instance.openCalls.delete(call)) call.reply(message);
        } else {
          sendToPeer(this, instance, message);
        }
        break;
      }
      case 'reply':
        instance.callers.get(effect.id)?.(effect.reply);
        break;
      case 'setTimer':
        this.setTimer(instance, effect.name, effect.afterMs);
        break;
      case 'setAlarm':
        if (!instance.isSuperseded) replica.alarm.set(effect.atMs);
        break;
      case 'persist':
        break;
      case 'event':
        // No fault of these runs changes a row outside of the log.
        if (effect.name === 'state-differs') throw new Error(`I4: ${effect.name} at replica ${replica.id}`);
        break;
      case 'lost':
        // A replaced object cannot write either that it gives its storage up.
        if (instance.isSuperseded) this.endZombie(replica);
        else fenceStorage(this, replica);
        break;
      default:
        effect satisfies never;
    }
  }

  /** A client's call through an edge (calls). */
  call(
    edge: number,
    id: number,
    requests: readonly ClientRequest[],
    onReply: (outcome: CallResult, index: number) => void,
    wantsRelay = false,
  ): void {
    callAsClient(this, EDGES_FROM + edge, this.replica(id), requests, onReply, wantsRelay);
  }

  /** Runs after the time that a message takes. */
  later(from: number, to: number, run: () => void): void {
    this.scheduler.after(this.network.delayMs(from, to, this.scheduler.now), run);
  }

  private setTimer(instance: Instance, name: TimerName, afterMs: number | null): void {
    const armed = instance.timers.get(name);
    if (armed !== undefined) armed.run = null;
    instance.timers.delete(name);
    if (afterMs === null || instance.isGone) return;
    const timer = this.scheduler.after(instance.trueMs(afterMs), () => {
      instance.timers.delete(name);
      this.run(instance, { type: 'timer', name }, null);
    });
    instance.timers.set(name, timer);
  }

  private createReplica(id: number, replicaCount: number): SimulatedReplica {
    const { groupId, shard } = this;
    const identity = { groupId, shard, memberId: id, memberCount: replicaCount, incarnation: 1, epoch: 1 };
    const disk = new Disk(new MemoryStore(identity), this.scheduler);
    return new SimulatedReplica(id, disk, (replica) => new Alarm(this, replica));
  }
}
