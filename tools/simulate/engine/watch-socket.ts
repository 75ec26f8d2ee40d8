// A watcher's simulated WebSocket to a replica. It delivers in order, and breaks when something does not get through. A
// quiesced object may hibernate and keep its connections. Any other end of an object breaks them, and the watcher
// notices a little later.
import {
  ChangeScanner,
  type Changes,
  type OpenWatchQuery,
  type WatchQuery,
} from '../../../core/replication/watches/changes.ts';
import type { Instance } from './instance.ts';
import type { NodeId } from './network.ts';
import type { ClusterView, SimulatedReplica } from './replica.ts';

const NOTICED_WITHIN_MS = 2_000;

export interface SocketEvents {
  onChanges(changes: Changes): void;
  onBreak(): void;
}

export class WatchSocket {
  private readonly cluster: ClusterView;
  private readonly replica: SimulatedReplica;
  private readonly nodeId: NodeId;
  private readonly events: SocketEvents;
  /** The watch query that is pending at the replica. */
  private open: OpenWatchQuery | null = null;
  private isBroken = false;
  private arrivesAt = 0;

  constructor(cluster: ClusterView, replica: SimulatedReplica, nodeId: NodeId, events: SocketEvents) {
    this.cluster = cluster;
    this.replica = replica;
    this.nodeId = nodeId;
    this.events = events;
  }

  /** Calls `onBreak` if the replica cannot be reached. */
  connect(opened: () => void): void {
    this.travel(this.nodeId, this.replica.id, () => {
      const instance = this.cluster.reached(this.replica, this.nodeId);
      if (instance === null) {
        this.break();
        return;
      }
      instance.watchers.add(this);
      this.print('is connected to');
      this.cluster.run(instance, { type: 'watched' }, null);
      this.travel(this.replica.id, this.nodeId, opened);
    });
  }

  request(query: WatchQuery): void {
    this.travel(this.nodeId, this.replica.id, () => {
      // An object that sleeps is woken.
      const holder = this.holder() ?? this.cluster.awake(this.replica);
      if (holder === null || !holder.watchers.has(this)) {
        this.break();
        return;
      }
      this.open = { query, scannedUpTo: query.since };
      this.sendChanges(holder, new ChangeScanner(holder.state, holder.store));
    });
  }

  /** After each step of the object that has this connection. */
  sendChanges(instance: Instance, sendChanges: ChangeScanner): void {
    if (this.open === null || this.isBroken) return;
    const changes = sendChanges.resolve(this.open);
    if (this.open.scan !== undefined) instance.scheduleWatchNotification(this.cluster.scheduler);
    if (changes === null) return;
    this.open = null;
    this.print(`is notified up to op ${changes.at.op} by`);
    const deliver = (): void =>
      this.travel(this.replica.id, this.nodeId, () => this.events.onChanges(changes));
    // A replaced object cannot write, and what it has read may leave.
    if (instance.isSuperseded) deliver();
    else this.replica.disk.behindGate(deliver);
  }

  /** What an object keeps in memory about its pending queries is lost when it hibernates. */
  sleep(): void {
    if (this.open !== null) this.open = { query: this.open.query, scannedUpTo: this.open.query.since };
  }

  break(): void {
    if (this.isBroken) return;
    this.isBroken = true;
    this.print('loses its connection to');
    this.holder()?.watchers.delete(this);
    this.replica.asleep.delete(this);
    const { scheduler, chance } = this.cluster;
    scheduler.after(chance.next() * NOTICED_WITHIN_MS, () => this.events.onBreak());
  }

  private print(what: string): void {
    const { trace } = this.cluster;
    if (trace.print !== null)
      this.cluster.print(`   a watcher ${what} ${this.cluster.nameOf(this.replica.id)}`);
  }

  private holder(): Instance | null {
    const { instance, zombie } = this.replica;
    return [instance, zombie].find((one) => one?.watchers.has(this)) ?? null;
  }

  private travel(from: NodeId, to: NodeId, arrive: () => void): void {
    if (this.isBroken) return;
    const { network, scheduler } = this.cluster;
    if (network.loses(from, to)) {
      this.break();
      return;
    }
    this.arrivesAt = Math.max(this.arrivesAt, scheduler.now + network.delayMs(from, to, scheduler.now));
    scheduler.after(this.arrivesAt - scheduler.now, () => {
      if (!this.isBroken) arrive();
    });
  }
}
