// Checks invariant I12 in view changes: a promise must not count if its replica was lost since, has not been
// readmitted, or has an incarnation that a readmission in the log has replaced. The check reads the log itself, not the
// core's interpretation of it.
import type { LogEntry } from '../../../core/replication/state/log-entry.ts';
import type { Message, ReplicaEvent } from '../../../core/replication/state/messages.ts';
import type { Election } from '../../../core/replication/state/replica-state.ts';
import type { Instance } from '../engine/instance.ts';
import type { SimulatedReplica } from '../engine/replica.ts';
import { must } from '../engine/violation.ts';

export class Elections {
  private readonly replicas: readonly SimulatedReplica[];
  private readonly committed: readonly { readonly entry: LogEntry }[];
  private readonly ongoing = new WeakMap<
    Instance,
    { readonly view: number; readonly joins: Election['joins'] }
  >();
  /** How much of its log a primary had verified at each replica before the step. */
  private readonly verified = new WeakMap<Instance, ReadonlyMap<number, number>>();

  constructor(replicas: readonly SimulatedReplica[], committed: readonly { readonly entry: LogEntry }[]) {
    this.replicas = replicas;
    this.committed = committed;
  }

  step(replica: SimulatedReplica, instance: Instance, event: ReplicaEvent): void {
    const { state } = instance;
    if (event.type === 'message') this.checkLateMessage(replica, instance, event.message);
    const peers = state.primary?.peers.map((peer) => [peer.replica, peer.verified] as const);
    if (peers) this.verified.set(instance, new Map(peers));
    else this.verified.delete(instance);
    if (state.election !== null) {
      this.ongoing.set(instance, { view: state.view, joins: state.election.joins });
      return;
    }
    const election = this.ongoing.get(instance);
    if (election === undefined) return;
    this.ongoing.delete(instance);
    if (state.primary === null || state.view !== election.view) return;
    const counted = [...election.joins].filter(
      ([from, { incarnation }]) => incarnation === this.newestIncarnation(instance, from),
    );
    must(
      2 * (counted.length + 1) > this.replicas.length,
      'I12',
      () => `replica ${replica.id} began view ${state.view} with ${counted.length + 1} promises that count`,
    );
  }

  /** A late message from a lost incarnation must not count at a replica that knows of the readmission. */
  private checkLateMessage(
    replica: SimulatedReplica,
    instance: Instance,
    { from, incarnation, body }: Message,
  ): void {
    const sender = this.replicas[from];
    if (sender === undefined || incarnation >= sender.disk.durable.identity.incarnation) return;
    const isTaken =
      (body.type === 'joinView' && isJoined(instance, from, incarnation)) ||
      (body.type === 'prepareOk' &&
        body.op > (this.verified.get(instance)?.get(from) ?? 0) &&
        isCounted(instance, sender, body.op));
    must(
      !isTaken || incarnation >= this.newestIncarnation(instance, from),
      'I12',
      () =>
        `replica ${replica.id} counts what incarnation ${incarnation} of replica ${from} sent (${body.type})`,
    );
  }

  /** The newest incarnation according to the object's log, committed or not. */
  private newestIncarnation({ state, store }: Instance, of: number): number {
    let newest = 1;
    const scanEntry = ({ items }: LogEntry): void => {
      for (const { command } of items) {
        if (command.type === 'readmit' && command.member === of)
          newest = Math.max(newest, command.incarnation);
      }
    };
    for (let op = 1; op <= state.log.last.op; op++) {
      const entry = op <= state.head.commit ? this.committed[op - 1]?.entry : store.entryAt(op);
      if (entry !== undefined) scanEntry(entry);
    }
    return newest;
  }
}

function isJoined({ state }: Instance, from: number, incarnation: number): boolean {
  return state.election?.joins.get(from)?.incarnation === incarnation;
}

/** This holds even if the sender's present storage does not have it. */
function isCounted({ state }: Instance, { id, disk }: SimulatedReplica, op: number): boolean {
  const peer = state.primary?.peers.find((one) => one.replica === id);
  return peer?.isVoter === true && peer.verified >= op && disk.durable.lastOp < op;
}
