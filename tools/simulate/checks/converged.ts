// Checks convergence: after the faults, all replicas must be equal, have applied and persisted everything, and send
// nothing more.
import { isDeepStrictEqual } from 'node:util';
import type { BoundUpdate } from '../../../core/replication/state/client-requests.ts';
import type { Cluster } from '../engine/cluster.ts';
import { must } from '../engine/violation.ts';

export function checkConverged(cluster: Cluster, bound: BoundUpdate): void {
  const isAlone = cluster.replicas.length === 1;
  const states = cluster.replicas.map((replica) => {
    const { id, disk, instance } = replica;
    const { durable } = disk;
    // A group of one never quiesces. What it has applied stays buffered in memory, and each new instance derives it
    // again from the log.
    const applied = isAlone ? cluster.awake(replica)?.state.head : null;
    const head = { ...durable.head(), ...applied };
    must(disk.isSettled, 'idle', () => `idle replica ${id} still writes`);
    if (instance !== null) {
      const { timers, state } = instance;
      must(timers.size === 0, 'idle', () => `idle replica ${id} holds timers: ${[...timers.keys()]}`);
      must(
        isAlone || state.overlay.changes === 0,
        'idle',
        () => `idle replica ${id} has not persisted what it applied`,
      );
    }
    must(
      head.applied === head.lastLogged.op,
      'liveness',
      () => `idle replica ${id} has applied ${head.applied} of ${head.lastLogged.op}`,
    );
    must(
      head.boundSince === bound.since && (bound.since === 0 || head.boundMs === bound.boundMs),
      'liveness',
      () => `replica ${id} goes by the bound of version ${head.boundSince}, the newest is ${bound.since}`,
    );
    return durable.replicatedState();
  });
  for (const [id, state] of states.entries()) {
    must(
      isDeepStrictEqual(state, states[0]),
      'I4',
      () => `the states of replicas 0 and ${id} differ after the run`,
    );
  }
}

/** I4 at any time: replicas whose disks show the same op show the same state. */
export function checkEqual({ replicas }: Cluster): void {
  for (const a of replicas) {
    const b = replicas.find(
      ({ id, disk }) => id > a.id && disk.durable.head().applied === a.disk.durable.head().applied,
    );
    if (b === undefined || a.disk.durable.head().isInstalling || b.disk.durable.head().isInstalling) continue;
    must(
      isDeepStrictEqual(a.disk.durable.replicatedState(), b.disk.durable.replicatedState()),
      'I4',
      () => `the states of replicas ${a.id} and ${b.id} differ after the run`,
    );
  }
}
