// The simulated network between replicas, and between edges and replicas: which links are cut, in which direction, and
// how long a message takes. If only the return link is cut, the call is still executed.
import type { MessageBody } from '../../../core/replication/state/messages.ts';
import type { Chance } from './chance.ts';
import type { FaultName, Faults } from './faults.ts';

/** A sender or receiver: replicas from 0 on, edges from `EDGES_FROM` on. */
export type NodeId = number;

export const EDGES_FROM = 8;
const NODES = 16;

export class Network {
  faults: Faults;
  private readonly chance: Chance;
  /** For each directed link, how many faults currently cut it. */
  private readonly cuts = new Uint8Array(NODES * NODES);
  /** Links that only let through what is needed to take over a log. */
  private readonly pullsOnly = new Set<number>();
  private readonly busyUntil = new Float64Array(NODES * NODES);
  private readonly happened: (fault: FaultName, replica: number) => void;

  constructor(chance: Chance, faults: Faults, happened: (fault: FaultName, replica: number) => void) {
    this.chance = chance;
    this.faults = faults;
    this.happened = happened;
  }

  isCut(from: NodeId, to: NodeId): boolean {
    return this.cuts[from * NODES + to] !== 0;
  }

  cut(from: NodeId, to: NodeId): void {
    (this.cuts[from * NODES + to] as number) += 1;
  }

  mend(from: NodeId, to: NodeId): void {
    const at = from * NODES + to;
    if (this.cuts[at] !== 0) (this.cuts[at] as number) -= 1;
  }

  /** Applies to both directions between two nodes. */
  passPullsOnly(one: NodeId, other: NodeId, isOn: boolean): void {
    for (const link of [one * NODES + other, other * NODES + one]) {
      if (isOn) this.pullsOnly.add(link);
      else this.pullsOnly.delete(link);
    }
  }

  /** Opens all links. No message waits behind a slow one. */
  mendAll(): void {
    this.cuts.fill(0);
    this.pullsOnly.clear();
    this.busyUntil.fill(0);
  }

  /** How long this message takes, ms. Without reordering, no message overtakes another on its link. */
  delayMs(from: NodeId, to: NodeId, now: number): number {
    const { faults, chance } = this;
    let delay = 1 + chance.next() * 20;
    if (chance.hits(faults.slow)) {
      delay = chance.heavyTailed(30, 20_000, 0.7);
      this.happened('delay', replicaOf(from, to));
    }
    const link = from * NODES + to;
    const earliest = this.busyUntil[link] as number;
    if (now + delay < earliest) {
      if (!faults.reorder) return earliest - now;
      this.happened('reorder', replicaOf(from, to));
    } else {
      this.busyUntil[link] = now + delay;
    }
    return delay;
  }

  /** Whether this message gets lost. */
  loses(from: NodeId, to: NodeId, type?: MessageBody['type']): boolean {
    if (this.isCut(from, to)) return true;
    if (this.pullsOnly.size > 0 && this.pullsOnly.has(from * NODES + to) && !isOfPull(type)) return true;
    const { drop, dropMore } = this.faults;
    const probability = type !== undefined && type === dropMore?.type ? dropMore.probability : drop;
    if (!this.chance.hits(probability)) return false;
    this.happened('drop', replicaOf(from, to));
    return true;
  }
}

function isOfPull(type: MessageBody['type'] | undefined): boolean {
  return type === 'pull' || type === 'pulled';
}

/** The replica that a link belongs to: its end, or its beginning if the end is an edge. */
export function replicaOf(from: NodeId, to: NodeId): number {
  return to < EDGES_FROM ? to : from;
}
