// Checks every step of every object during a run, with knowledge of all disks. What was committed stays, is the same
// everywhere, and is held by a majority. Views and commits never go back. States agree. Votes and prepares leave only
// after what they vouch for is durable. Nothing grows without limit.

import { chunksOf } from '../../../core/replication/state/body-chunks.ts';
import { commandDigest } from '../../../core/replication/state/digest.ts';
import type { Effect } from '../../../core/replication/state/effects.ts';
import type { LogEntry } from '../../../core/replication/state/log-entry.ts';
import { REPLY_TYPES, type ReplicaEvent } from '../../../core/replication/state/messages.ts';
import { isNormal } from '../../../core/replication/state/replica-predicates.ts';
import type { ReplicaState } from '../../../core/replication/state/replica-state.ts';
import { isAdmitted } from '../engine/admitted.ts';
import type { Cluster } from '../engine/cluster.ts';
import type { Instance } from '../engine/instance.ts';
import type { MemoryStore } from '../engine/memory-store.ts';
import type { Observer, SimulatedReplica } from '../engine/replica.ts';
import { must } from '../engine/violation.ts';
import { Bounds } from './bounds.ts';
import { ChangeLists } from './change-lists.ts';
import { Elections } from './elections.ts';
import { Leases } from './leases.ts';
import { LoggedTime } from './logged-time.ts';
import { isVote } from './votes.ts';

interface Committed {
  readonly entry: LogEntry;
  /** The view of the primary that committed it first, and when, in epoch ms of true time. */
  readonly inView: number;
  readonly at: number;
}

/** The state of an object at the end of its last step. */
interface StepState {
  readonly commit: number;
  readonly applied: number;
  readonly stateHash: number;
  readonly changedT: number;
  readonly changedMark: number | undefined;
  readonly view: number;
  /** The view before the step, which may commit by that view's votes and then leave it. */
  readonly viewBefore: number;
  readonly isNormalPrimary: boolean;
}

export class GroupChecker implements Observer {
  /** Index: op - 1. */
  readonly committed: Committed[] = [];
  /** `OP.ITEM` of each purge whose stamp a replica has stored. */
  readonly stamped = new Set<string>();
  private readonly cluster: Cluster;
  private readonly bounds: Bounds;
  private readonly leases: Leases;
  private readonly elections: Elections;
  private readonly changeLists = new ChangeLists();
  private readonly loggedTime = new LoggedTime();
  /** Each replica's incarnation according to the committed log; absent means the first. */
  private readonly incarnations = new Map<number, number>();
  private readonly hashes = new Map<number, { hash: number; replica: number }>();
  private readonly durableCommit: number[];
  private readonly durableView: number[];
  private readonly primaryOfView = new Map<number, number>();
  /** Up to this op the object's log was compared with what is committed. */
  private readonly compared = new WeakMap<Instance, number>();
  /** For each object, after its last step. */
  private readonly views = new WeakMap<Instance, number>();
  private readonly checkedAsPrimary = new WeakMap<Instance, number>();

  constructor(cluster: Cluster) {
    this.cluster = cluster;
    this.bounds = new Bounds(cluster);
    this.leases = new Leases(cluster, this.committed);
    this.elections = new Elections(cluster.replicas, this.committed);
    this.durableCommit = cluster.replicas.map(() => 0);
    this.durableView = cluster.replicas.map(() => 0);
  }

  get entries(): readonly LogEntry[] {
    return this.committed.map(({ entry }) => entry);
  }

  step(replica: SimulatedReplica, instance: Instance, event: ReplicaEvent, effects: readonly Effect[]): void {
    const { state } = instance;
    this.checkEffects(replica, state, effects);
    this.bounds.check(replica, instance);
    this.leases.step(instance, event, effects);
    this.elections.step(replica, instance, event);
    this.changeLists.step(replica, effects);
    this.loggedTime.step(instance, effects, this.cluster.scheduler.now);
    const stepState: StepState = {
      commit: state.head.commit,
      applied: state.head.applied,
      stateHash: state.head.stateHash,
      changedT: state.head.changedT,
      changedMark: state.recentChanges.list.at(-1)?.[1],
      view: state.view,
      viewBefore: this.views.get(instance) ?? state.view,
      isNormalPrimary: isNormal(state),
    };
    this.views.set(instance, state.view);
    // What is not durable yet may be lost, since no message has revealed it.
    if (instance.isSuperseded || replica.disk.isSettled) this.settled(replica, instance, stepState);
    else replica.disk.behindGate(() => this.settled(replica, instance, stepState));
  }

  escaped(replica: SimulatedReplica, instance: Instance, effect: Effect): void {
    if (effect.type !== 'send') return;
    const { message } = effect;
    const { body } = message;
    if (!REPLY_TYPES.has(body.type)) this.bounds.countSent(body.type);
    if (isVote(body)) {
      must(
        !instance.isSuperseded,
        'I12',
        () => `a superseded object of replica ${replica.id} voted (${body.type})`,
      );
      must(
        !replica.isRolledBack,
        'I12',
        () => `replica ${replica.id} voted (${body.type}) on a disk that was set back`,
      );
      const admitted = this.incarnations.get(replica.id) ?? 1;
      must(
        message.incarnation === admitted,
        'I12',
        () =>
          `incarnation ${message.incarnation} of replica ${replica.id} voted (${body.type}); admitted is ${admitted}`,
      );
    }
    const { durable } = replica.disk;
    if (body.type === 'prepareOk') {
      must(
        body.op <= durable.lastOp,
        'R0',
        () => `replica ${replica.id} voted for op ${body.op}, its durable log ends at ${durable.lastOp}`,
      );
    } else if (body.type === 'prepare' && !instance.isSuperseded) {
      const end = body.prev.op + body.entries.length;
      must(
        end <= durable.lastOp,
        'R0b',
        () => `replica ${replica.id} sent op ${end}, its durable log ends at ${durable.lastOp}`,
      );
    }
  }

  /** The new disk does not have what the last one had promised and committed. */
  replaced({ id }: SimulatedReplica): void {
    this.durableCommit[id] = 0;
    this.durableView[id] = 0;
  }

  private settled(replica: SimulatedReplica, instance: Instance, stepState: StepState): void {
    this.checkCommitted(replica, instance, stepState);
    this.checkHash(replica, stepState);
    this.changeLists.applied(stepState.changedT, stepState.changedMark);
    if (stepState.isNormalPrimary && !instance.isSuperseded) this.checkPrimary(replica, instance, stepState);
    if (instance.isSuperseded) return;
    const { commit, view } = replica.disk.durable;
    const { id } = replica;
    must(
      commit >= (this.durableCommit[id] ?? 0),
      'I3',
      () => `the durable commit of replica ${id} went back to ${commit}`,
    );
    must(
      view >= (this.durableView[id] ?? 0),
      'I3',
      () => `the durable view of replica ${id} went back to ${view}`,
    );
    this.durableCommit[id] = commit;
    this.durableView[id] = view;
  }

  /** At most one persist, and first; a vote only after one; no entry without its chunks, and none of a later view. */
  private checkEffects(replica: SimulatedReplica, state: ReplicaState, effects: readonly Effect[]): void {
    for (let index = 0; index < effects.length; index++) {
      const effect = effects[index] as Effect;
      if (effect.type === 'persist') {
        must(
          index === 0 && effect.writes.length > 0,
          'R0',
          () => `replica ${replica.id} persists late, or nothing`,
        );
        for (const write of effect.writes) {
          for (const stamp of write.type === 'invalidation' ? [write.row.hard, write.row.soft] : []) {
            if (stamp !== null) this.stamped.add(`${stamp.op}.${stamp.item}`);
          }
          if (write.type !== 'append') continue;
          this.checkChunks(replica, write.entries);
          for (const { op, view } of write.entries) {
            must(
              view <= state.view,
              'I3',
              () => `replica ${replica.id} logs op ${op} of view ${view}, it has promised view ${state.view}`,
            );
          }
        }
      } else if (effect.type === 'send' && isVote(effect.message.body)) {
        must(
          effects[0]?.type === 'persist',
          'R0',
          () => `replica ${replica.id} votes without a durable write`,
        );
        must(
          effect.message.view <= state.view,
          'I3',
          () => `replica ${replica.id} votes in a view not promised`,
        );
      }
    }
  }

  private checkChunks(replica: SimulatedReplica, entries: readonly LogEntry[]): void {
    for (const { items } of entries) {
      for (const { command } of items) {
        for (const hash of chunksOf(command)) {
          const { disk } = replica;
          const held = disk.visible.hasChunk(hash) || disk.durable.hasChunk(hash);
          must(held, 'I2', () => `replica ${replica.id} logged a body without its chunk ${hash}`);
        }
      }
    }
  }

  /**
   * I1, I2: one command for each op for ever, durably held by a majority from the moment when it counts as committed.
   */
  private checkCommitted(replica: SimulatedReplica, instance: Instance, stepState: StepState): void {
    const { commit, viewBefore } = stepState;
    const log = instance.isSuperseded ? instance.store : replica.disk.durable;
    let from = this.compared.get(instance) ?? 0;
    if (commit <= from) return;
    const view = log.entryAt(commit)?.view === viewBefore ? viewBefore : stepState.view;
    // A young object may have found its log changed, so its last entries are checked again.
    if (from === 0) from = Math.max(0, commit - 64);
    for (let op = from + 1; op <= commit; op++) {
      // A step that commits many entries may also have cut the first of them from the disk.
      const own = log.entryAt(op) ?? log.recentlyTruncated(op);
      const known = this.committed[op - 1];
      if (known !== undefined) {
        must(
          own === undefined || sameEntry(own, known.entry),
          'I1',
          () => `replica ${replica.id} has committed another op ${op}`,
        );
        continue;
      }
      must(
        own !== undefined,
        'I2',
        () => `op ${op} is committed at replica ${replica.id}, but not in its log`,
      );
      const holders = this.cluster.replicas.filter((one) => holds(one, own, log));
      must(
        2 * holders.length > this.cluster.replicas.length,
        'I2',
        () => `op ${op} is committed at replica ${replica.id}, but only ${holders.length} hold it`,
      );
      must(
        this.committed.length === op - 1,
        'I1',
        () => `op ${op} is committed before op ${this.committed.length + 1}`,
      );
      // An entry of an older view may still be replaced, even if a majority holds it, unless one of this view
      // follows.
      must(
        op < commit || own.view === view,
        'I2',
        () => `replica ${replica.id} commits op ${op} of view ${own.view} by count in view ${view}`,
      );
      this.committed.push({ entry: own, inView: view, at: this.cluster.scheduler.now });
      for (const { command } of own.items) {
        if (command.type === 'readmit') this.incarnations.set(command.member, command.incarnation);
      }
    }
    this.compared.set(instance, commit);
  }

  /** I4: all replicas that have applied op k have the same state. */
  private checkHash(replica: SimulatedReplica, { applied, stateHash }: StepState): void {
    const known = this.hashes.get(applied);
    if (known === undefined) this.hashes.set(applied, { hash: stateHash, replica: replica.id });
    else
      must(
        known.hash === stateHash,
        'I4',
        () => `replicas ${known.replica} and ${replica.id} differ at op ${applied}`,
      );
  }

  /** I2, I3: each view has one normal primary, and that has everything committed in its view or before. */
  private checkPrimary(replica: SimulatedReplica, instance: Instance, { view }: StepState): void {
    if (this.checkedAsPrimary.get(instance) === view) return;
    this.checkedAsPrimary.set(instance, view);
    const known = this.primaryOfView.get(view) ?? replica.id;
    must(
      known === replica.id,
      'I3',
      () => `replicas ${known} and ${replica.id} are both primary of view ${view}`,
    );
    this.primaryOfView.set(view, replica.id);
    for (let op = this.committed.length; op > 0; op--) {
      const known = this.committed[op - 1] as Committed;
      const own = instance.store.entryAt(op);
      if (known.inView > view || (own === undefined && op <= instance.state.log.before.op)) continue;
      must(
        sameEntry(own, known.entry),
        'I2',
        () => `op ${op}, committed in view ${known.inView}, is not in the log of the primary of view ${view}`,
      );
    }
  }
}

/**
 * What a lost disk held counts as held until the replica votes again: losing a minority is allowed. What the replica
 * holds before it votes does not count.
 */
function holds(
  { disk, lostDisks, isRolledBack }: SimulatedReplica,
  entry: LogEntry,
  log: MemoryStore,
): boolean {
  const votes = isAdmitted(disk.durable) && !isRolledBack;
  if (votes) lostDisks.length = 0;
  if (votes && disk.durable === log) return true;
  return (votes ? [disk.durable] : lostDisks).some((store) => sameEntry(store.entryAt(entry.op), entry));
}

export function sameEntry(a: LogEntry | undefined, b: LogEntry | undefined): boolean {
  if (a === b) return true;
  if (a === undefined || b === undefined) return false;
  return a.op === b.op && a.view === b.view && a.t === b.t && fingerprint(a) === fingerprint(b);
}

function fingerprint(entry: LogEntry): string {
  return entry.items.map(({ reqId, command }) => `${reqId}:${commandDigest(command)}`).join();
}
