// Hibernation: idle objects lose their memory, as on the platform. Only a call or their alarm wakes them.
import type { Cluster } from './cluster.ts';
import type { SimulatedReplica } from './replica.ts';
import type { Scheduled } from './scheduler.ts';

const IDLE_MS = 10_000;

/** Makes every replica of the group hibernate ten seconds after its last step. */
export function hibernate(cluster: Cluster): void {
  const { observer, scheduler } = cluster;
  const due = new Map<SimulatedReplica, Scheduled>();
  const restartIdleTimer = (replica: SimulatedReplica): void => {
    const counting = due.get(replica);
    if (counting !== undefined) counting.run = null;
    const sleep = (): void => {
      if (replica.instance?.timers.size === 0 && replica.disk.isSettled) cluster.evict(replica);
    };
    due.set(replica, scheduler.after(IDLE_MS, sleep));
  };
  cluster.observer = {
    ...observer,
    step(replica, ...rest) {
      observer.step(replica, ...rest);
      restartIdleTimer(replica);
    },
  };
  cluster.replicas.forEach(restartIdleTimer);
}
