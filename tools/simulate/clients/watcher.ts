// A client that watches key-value entries through an edge, as worker/kv/store/key-watch.ts does: connected to all
// replicas, it takes the first reply, and requests more from each when it is ready. It records the changes that it
// received.
import type { ChangedEntry, Changes } from '../../../core/replication/watches/changes.ts';
import { WatchProgress } from '../../../core/replication/watches/watch-progress.ts';
import type { Chance } from '../engine/chance.ts';
import type { Cluster } from '../engine/cluster.ts';
import { EDGES_FROM, type NodeId } from '../engine/network.ts';
import type { SimulatedReplica } from '../engine/replica.ts';
import { WatchSocket } from '../engine/watch-socket.ts';
import { NAMESPACE } from './keys.ts';

export interface ObservedChanges {
  /** The watcher has read everything again, and starts from this op. */
  readonly isReset: boolean;
  readonly op: number;
  readonly entries: readonly ChangedEntry[];
  /** The watcher got a bookmark: it knows the state after this op. */
  readonly hasBookmark: boolean;
  /** True time, epoch ms. */
  readonly at: number;
}

const RECONNECT_MS_MIN = 100;
const RECONNECT_MS_MAX = 5_000;

export class Watcher {
  readonly scope: string;
  readonly prefix: string;
  readonly observed: ObservedChanges[] = [];
  private readonly cluster: Cluster;
  private readonly chance: Chance;
  private readonly nodeId: NodeId;
  private progress: WatchProgress;
  /** How long it occasionally takes to process a batch of changes. */
  private readonly slowMs: number;

  constructor(cluster: Cluster, chance: Chance, edge: number, scope: string, prefix: string) {
    this.cluster = cluster;
    this.chance = chance;
    this.nodeId = EDGES_FROM + edge;
    this.scope = scope;
    this.prefix = prefix;
    this.slowMs = chance.pick([0, 50, 300]);
    this.progress = new WatchProgress([cluster.groupId], {});
  }

  start(): void {
    for (const replica of this.cluster.replicas) this.connect(replica, RECONNECT_MS_MIN);
  }

  private connect(replica: SimulatedReplica, pauseMs: number): void {
    let isOpen = false;
    const socket = new WatchSocket(this.cluster, replica, this.nodeId, {
      onChanges: (changes) => {
        this.applyChanges(changes);
        const slowMs = this.chance.hits(0.2) ? this.slowMs : 0;
        this.cluster.scheduler.after(slowMs, () => this.requestChanges(socket));
      },
      onBreak: () => {
        const nextMs = isOpen ? RECONNECT_MS_MIN : Math.min(2 * pauseMs, RECONNECT_MS_MAX);
        this.cluster.scheduler.after(pauseMs, () => this.connect(replica, nextMs));
      },
    });
    socket.connect(() => {
      isOpen = true;
      this.requestChanges(socket);
    });
  }

  private requestChanges(socket: WatchSocket): void {
    const { scope, prefix } = this;
    socket.request({ room: scope, prefix, ...this.progress.nextQuery(this.cluster.groupId) });
  }

  private applyChanges(changes: Changes): void {
    const { groupId, scheduler } = this.cluster;
    const entries = this.progress.take(groupId, changes);
    if (entries === null) return;
    const bookmark = this.progress.bookmark();
    this.observed.push({
      isReset: changes.isReset,
      op: changes.at.op,
      entries,
      hasBookmark: bookmark !== null,
      at: scheduler.now,
    });
    // Now and then the client loses everything but its bookmark.
    if (bookmark !== null && this.chance.hits(0.05)) this.progress = new WatchProgress([groupId], bookmark);
  }
}

/** Some runs have none. Only for runs with one group. */
export function drawWatchers([cluster]: readonly Cluster[], chance: Chance, edges: number): Watcher[] {
  if (cluster === undefined) return [];
  return Array.from(
    { length: chance.below(3) },
    () => new Watcher(cluster, chance, chance.below(edges), NAMESPACE, chance.pick(['', 'a', 'd'])),
  );
}
