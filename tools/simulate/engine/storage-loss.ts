// Storage faults that the platform could cause: a replica's disk is lost, or rolled back to an earlier point. If this
// is announced, or the disk is empty, the Directory raises the replica's incarnation before its object starts. Only the
// other replicas can notice an unannounced rollback. So that is injected only when all of them can reply before the
// replica has a vote to give.
import { createReplica } from '../../../core/replication/replica.ts';
import { isNewer } from '../../../core/replication/state/viewstamp.ts';
import { isAdmitted } from './admitted.ts';
import type { ClusterView, Member } from './member.ts';
import { MemoryStore } from './memory-store.ts';

/** Whether another member may lose its storage. Only a minority at a time, until they vote again. */
export function mayLose(cluster: ClusterView, member: Member): boolean {
  const lost = cluster.members.filter(
    (other) => other === member || other.isSetBack || !isAdmitted(other.disk.durable),
  );
  return 2 * lost.length < cluster.members.length;
}

/** The member loses everything. */
export function loseStorage(cluster: ClusterView, member: Member): void {
  cluster.happened('storage-loss', member);
  const { identity } = member.disk.durable;
  replaceDisk(cluster, member, new MemoryStore({ ...identity, incarnation: identity.incarnation + 1 }));
}

export interface Checkpoint {
  readonly store: MemoryStore;
  readonly at: number;
}

export function checkpointOf(cluster: ClusterView, { disk }: Member): Checkpoint {
  return { store: disk.durable.clone(), at: cluster.scheduler.now };
}

/** The member has only what it had at the checkpoint. Does nothing if its storage has been replaced since. */
export function setBack(cluster: ClusterView, member: Member, checkpoint: Checkpoint): void {
  const { identity } = member.disk.durable;
  if (checkpoint.store.identity.incarnation !== identity.incarnation || member.isSetBack) return;
  cluster.happened('rollback', member);
  if (cluster.chance.hits(0.7) && isFoundOut(cluster, member, checkpoint)) {
    replaceDisk(cluster, member, checkpoint.store.clone(), 0);
    member.isSetBack = true;
    for (const { id, instance } of cluster.members) {
      if (id !== member.id && instance !== null) member.awaitedPeers.set(id, instance);
    }
    cluster.awake(member);
    return;
  }
  replaceDisk(cluster, member, incarnationAfter(checkpoint.store));
}

/**
 * The object gives its storage up. The Directory raises its incarnation, and a new object begins with what is there.
 */
export function fenceStorage(cluster: ClusterView, member: Member): void {
  replaceDisk(cluster, member, incarnationAfter(member.disk.durable));
}

/** From here on the replica itself must remember the rollback, even if the object that learned of it crashes. */
export function markRollbackKnown(member: Member): void {
  member.knowsRollback = true;
  member.awaitedPeers.clear();
}

function incarnationAfter(store: MemoryStore): MemoryStore {
  return store.clone({ ...store.identity, incarnation: store.identity.incarnation + 1 });
}

/** The replica is down for a moment, since the Directory is called first. */
function replaceDisk(
  cluster: ClusterView,
  member: Member,
  store: MemoryStore,
  downMs = cluster.chance.next() * 200,
): void {
  member.former.push(member.disk.durable);
  member.isSetBack = false;
  member.knowsRollback = false;
  member.awaitedPeers.clear();
  member.alarm.set(null);
  cluster.crash(member, downMs);
  member.disk.replace(store);
  cluster.observer.replaced(member);
}

/**
 * Whether every other replica can reply at once, one of them remembers more, and the replica has nothing to vote for
 * yet.
 */
function isFoundOut(cluster: ClusterView, member: Member, { store, at }: Checkpoint): boolean {
  const { id } = member;
  const others = cluster.members.filter((other) => other !== member);
  const all = others.every(
    ({ instance, zombie, disk }) =>
      instance !== null && zombie === null && instance.createdAt < at && disk.isSettled,
  );
  if (!all || member.downUntil > cluster.scheduler.now) return false;
  const { primary, log, view, identity } = createReplica(store, cluster.limits);
  if (!isAdmitted(store) || primary !== null || log.last.view < view) return false;
  return others.some(({ instance }) => {
    const seen = instance?.state.loss.seen.get(id);
    return seen?.incarnation === identity.incarnation && isNewer(seen, { view, op: log.last.op });
  });
}
