// Objects that nothing keeps busy lose their memory, as on the platform. Only a call or their alarm brings them back.
import type { Cluster } from './cluster.ts';
import type { Member } from './member.ts';
import type { Scheduled } from './scheduler.ts';

const IDLE_MS = 10_000;

/** From now on, every member of the group does so ten seconds after its last step. */
export function hibernate(cluster: Cluster): void {
  const { observer, scheduler } = cluster;
  const due = new Map<Member, Scheduled>();
  const countAgain = (member: Member): void => {
    const counting = due.get(member);
    if (counting !== undefined) counting.run = null;
    const sleep = (): void => {
      if (member.instance?.timers.size === 0 && member.disk.isSettled) cluster.evict(member);
    };
    due.set(member, scheduler.after(IDLE_MS, sleep));
  };
  cluster.observer = {
    ...observer,
    step(member, ...rest) {
      observer.step(member, ...rest);
      countAgain(member);
    },
  };
  cluster.members.forEach(countAgain);
}
