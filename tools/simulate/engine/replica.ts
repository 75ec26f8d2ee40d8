// A simulated replica, whichever object instance runs it; the result of a client's call; and the interfaces to observer
// and cluster.

import type { ClientReply } from '../../../core/replication/state/client-requests.ts';
import type { Effect } from '../../../core/replication/state/effects.ts';
import type { ReplicaLimits } from '../../../core/replication/state/limits.ts';
import type { ReplicaEvent } from '../../../core/replication/state/messages.ts';
import type { Chance } from './chance.ts';
import type { Disk } from './disk.ts';
import type { FaultName, Faults } from './faults.ts';
import type { Connection, Instance, PeerCall } from './instance.ts';
import type { MemoryStore } from './memory-store.ts';
import type { Network } from './network.ts';
import type { Scheduler } from './scheduler.ts';
import type { Trace } from './trace.ts';

export class SimulatedReplica {
  readonly id: number;
  readonly disk: Disk;
  readonly alarm: { readonly atMs: number | null; set(atMs: number | null): void };
  /** null: not in memory. The next event creates it. */
  instance: Instance | null = null;
  /** The object before, while it still runs, and a bit for each caller that still reaches it. */
  zombie: Instance | null = null;
  zombieCallers = 0;
  /** Nothing reaches the replica before this time. */
  downUntil = 0;
  /** Watchers that stay connected while no object is in memory. */
  readonly asleep = new Set<Connection>();
  /** Calls fail at once before this time, without being carried out. */
  overloadedUntil = 0;
  generation = 0;
  /** When each instance started, each with its own clock; true time. */
  readonly bootedAt: number[] = [];
  /** Disks lost since the replica last voted. What they held counts as held until it votes again. */
  lostDisks: MemoryStore[] = [];
  /** Its disk was rolled back without notice, and its incarnation has not changed yet. */
  isRolledBack = false;
  /** One of its objects knows that, and has durably written it. */
  knowsRollback = false;
  /** By replica: the peer instances whose replies must arrive before anything else reaches this replica. */
  readonly awaitedPeers = new Map<number, Instance>();

  constructor(id: number, disk: Disk, alarmOf: (replica: SimulatedReplica) => SimulatedReplica['alarm']) {
    this.id = id;
    this.disk = disk;
    this.alarm = alarmOf(this);
  }
}

/** The result of a client's call to a replica. */
export type CallResult =
  /** `view` is the replica's own, which comes with every reply. */
  | { readonly type: 'replied'; readonly reply: ClientReply; readonly view: number }
  | { readonly type: 'threw'; readonly overloaded: boolean };

/** Watches the run, and throws if something is wrong. */
export interface Observer {
  /** After a step, once its writes are on the disk, durable or not. */
  step(replica: SimulatedReplica, instance: Instance, event: ReplicaEvent, effects: readonly Effect[]): void;
  /** The replica has another disk. */
  replaced(replica: SimulatedReplica): void;
  /** Something has left an object and can no longer be held back. */
  escaped(replica: SimulatedReplica, instance: Instance, effect: Effect): void;
}

/** The part of the cluster that its parts use. */
export interface ClusterView {
  readonly replicas: readonly SimulatedReplica[];
  readonly aheadMs: number;
  readonly scheduler: Scheduler;
  readonly network: Network;
  readonly chance: Chance;
  readonly faults: Faults;
  readonly limits: Partial<ReplicaLimits>;
  readonly observer: Observer;
  readonly trace: Trace;
  messagesSent: number;
  readonly sentByType: Map<string, number>;
  replica(id: number): SimulatedReplica;
  nameOf(id: number): string;
  print(text: string): void;
  happened(fault: FaultName, replica: SimulatedReplica): void;
  awake(replica: SimulatedReplica): Instance | null;
  reached(replica: SimulatedReplica, from: number): Instance | null;
  crash(replica: SimulatedReplica, downMs: number): void;
  run(instance: Instance, event: ReplicaEvent, call: PeerCall | null): void;
  later(from: number, to: number, run: () => void): void;
}
