// Storage faults that the platform could cause: a replica's disk is lost, or rolled back to an earlier point. If this
// is announced, or the disk is empty, the Directory raises the replica's incarnation before its object starts. Only the
// other replicas can notice an unannounced rollback. So that is injected only when all of them can reply before the
// replica has a vote to give.
import { createReplica } from '../../../core/replication/replica.ts';
import { isNewer } from '../../../core/replication/state/viewstamp.ts';
import { isAdmitted } from './admitted.ts';
import { MemoryStore } from './memory-store.ts';
import type { ClusterView, SimulatedReplica } from './replica.ts';

/** Whether another replica may lose its storage. Only a minority at a time, until they vote again. */
export function mayLose(cluster: ClusterView, replica: SimulatedReplica): boolean {
  const lost = cluster.replicas.filter(
    (other) => other === replica || other.isRolledBack || !isAdmitted(other.disk.durable),
  );
  return 2 * lost.length < cluster.replicas.length;
}

/** The replica loses everything. */
export function loseStorage(cluster: ClusterView, replica: SimulatedReplica): void {
  cluster.happened('storage-loss', replica);
  const { identity } = replica.disk.durable;
  replaceDisk(cluster, replica, new MemoryStore({ ...identity, incarnation: identity.incarnation + 1 }));
}

export interface Checkpoint {
  readonly store: MemoryStore;
  readonly at: number;
}

export function checkpointOf(cluster: ClusterView, { disk }: SimulatedReplica): Checkpoint {
  return { store: disk.durable.clone(), at: cluster.scheduler.now };
}

/** Rolls the replica's disk back to the checkpoint. Does nothing if its storage has been replaced since. */
export function rollBack(cluster: ClusterView, replica: SimulatedReplica, checkpoint: Checkpoint): void {
  const { identity } = replica.disk.durable;
  if (checkpoint.store.identity.incarnation !== identity.incarnation || replica.isRolledBack) return;
  cluster.happened('rollback', replica);
  if (cluster.chance.hits(0.7) && isRollbackDetectable(cluster, replica, checkpoint)) {
    replaceDisk(cluster, replica, checkpoint.store.clone(), 0);
    replica.isRolledBack = true;
    for (const { id, instance } of cluster.replicas) {
      if (id !== replica.id && instance !== null) replica.awaitedPeers.set(id, instance);
    }
    cluster.awake(replica);
    return;
  }
  replaceDisk(cluster, replica, incarnationAfter(checkpoint.store));
}

/** The object fences its storage. The Directory raises its incarnation, and a new object starts with what is there. */
export function fenceStorage(cluster: ClusterView, replica: SimulatedReplica): void {
  replaceDisk(cluster, replica, incarnationAfter(replica.disk.durable));
}

/** From here on the replica itself must remember the rollback, even if the object that learned of it crashes. */
export function markRollbackKnown(replica: SimulatedReplica): void {
  replica.knowsRollback = true;
  replica.awaitedPeers.clear();
}

function incarnationAfter(store: MemoryStore): MemoryStore {
  return store.clone({ ...store.identity, incarnation: store.identity.incarnation + 1 });
}

/** The replica is down for a moment, since the Directory is called first. */
function replaceDisk(
  cluster: ClusterView,
  replica: SimulatedReplica,
  store: MemoryStore,
  downMs = cluster.chance.next() * 200,
): void {
  replica.lostDisks.push(replica.disk.durable);
  replica.isRolledBack = false;
  replica.knowsRollback = false;
  replica.awaitedPeers.clear();
  replica.alarm.set(null);
  cluster.crash(replica, downMs);
  replica.disk.replace(store);
  cluster.observer.replaced(replica);
}

/**
 * Whether every other replica can reply at once, one of them remembers more, and the replica has nothing to vote for
 * yet.
 */
function isRollbackDetectable(
  cluster: ClusterView,
  replica: SimulatedReplica,
  { store, at }: Checkpoint,
): boolean {
  const { id } = replica;
  const others = cluster.replicas.filter((other) => other !== replica);
  const all = others.every(
    ({ instance, zombie, disk }) =>
      instance !== null && zombie === null && instance.createdAt < at && disk.isSettled,
  );
  if (!all || replica.downUntil > cluster.scheduler.now) return false;
  const { primary, log, view, identity } = createReplica(store, cluster.limits);
  if (!isAdmitted(store) || primary !== null || log.last.view < view) return false;
  return others.some(({ instance }) => {
    const seen = instance?.state.loss.seen.get(id);
    return seen?.incarnation === identity.incarnation && isNewer(seen, { view, op: log.last.op });
  });
}
