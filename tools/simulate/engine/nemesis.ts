// The fault injector (Jepsen's "nemesis"). It causes faults over time, as the run's mixture specifies: partitions,
// resets, replaced objects, evictions, overload. Each kind recurs at random until the run heals. Episodes last up to
// seconds.
import type { Cluster } from './cluster.ts';
import type { Faults } from './faults.ts';
import type { Instance } from './instance.ts';
import { EDGES_FROM } from './network.ts';
import type { SimulatedReplica } from './replica.ts';
import { checkpointOf, loseStorage, mayLose, rollBack } from './storage-loss.ts';

/** An object may reply from memory for this long after its successor has started. */
const ZOMBIE_MAX_MS = 30_000;
/** The number of such episodes is limited, so that the group makes progress. */
const APART_MAX_MS = 8_000;

type Link = readonly [from: number, to: number];

/** The links between a node and these replicas, by default in both directions. */
function linksOf(
  node: number,
  replicas: readonly SimulatedReplica[],
  isOutbound = true,
  isInbound = true,
): Link[] {
  return replicas.flatMap(({ id }): Link[] => [
    ...(isOutbound ? [[node, id] as const] : []),
    ...(isInbound ? [[id, node] as const] : []),
  ]);
}

export class Nemesis {
  private readonly cluster: Cluster;
  private readonly edges: number;
  private readonly promised = new Map<SimulatedReplica, number>();
  private readonly pulled = new Map<SimulatedReplica, number>();
  /** Log sources that a puller is kept from until their log has an entry of a later view than this. */
  private readonly hunts = new Map<
    SimulatedReplica,
    { readonly view: number; readonly reconnect: () => void }
  >();
  private newestView = 0;
  private isOver = false;
  /** Makes an edge forget what it has learnt. */
  onStaleEdge: (edge: number) => void = () => {};

  constructor(cluster: Cluster, edges: number) {
    this.cluster = cluster;
    this.edges = edges;
  }

  start(): void {
    const { faults, chance } = this.cluster;
    this.repeat(faults.partition, () => this.partition());
    this.repeat(faults.oneWayPartition, () => this.oneWay());
    this.repeat(faults.edgePartition, () => this.edgeCut());
    this.repeat(faults.zombieTwin, () =>
      this.cluster.replace(this.pickReplica(), chance.heavyTailed(500, ZOMBIE_MAX_MS)),
    );
    this.repeat(faults.eviction, () => {
      const replica = this.pickReplica();
      if (replica.instance === null) return;
      this.cluster.happened('eviction', replica);
      this.cluster.evict(replica);
    });
    this.repeat(faults.resetAll, () => {
      for (const replica of this.cluster.replicas) {
        this.cluster.happened('reset-all', replica);
        this.cluster.crash(replica, chance.next() * 300);
      }
    });
    this.repeat(faults.storageLoss, () => {
      const replica = this.pickReplica();
      if (mayLose(this.cluster, replica)) loseStorage(this.cluster, replica);
    });
    this.repeat(faults.rollback, () => {
      const replica = this.pickReplica();
      const checkpoint = checkpointOf(this.cluster, replica);
      this.cluster.scheduler.after(chance.heavyTailed(300, 10_000), () => {
        if (!this.isOver && mayLose(this.cluster, replica)) rollBack(this.cluster, replica, checkpoint);
      });
    });
    this.repeat(faults.overload, () => {
      const replica = this.pickReplica();
      this.cluster.happened('overload', replica);
      replica.overloadedUntil = this.cluster.scheduler.now + chance.heavyTailed(100, 5_000);
    });
    this.repeat(faults.staleEdge, () => {
      this.cluster.happened('stale-edge', this.pickReplica());
      this.onStaleEdge(chance.below(this.edges));
    });
  }

  /**
   * Called after each step. It disturbs the primary of a new view, since faults at that moment are what view changes
   * must survive.
   */
  afterStep(replica: SimulatedReplica, instance: Instance): void {
    const { state, isSuperseded } = instance;
    if (!isSuperseded && !this.isOver) {
      this.attackPromise(replica, instance);
      this.attackPull(replica, instance);
    }
    if (state.view <= this.newestView || isSuperseded || this.isOver) return;
    if (state.primary === null && state.election === null) return;
    this.newestView = state.view;
    const { chance, faults, scheduler } = this.cluster;
    if (!chance.hits(faults.primaryHunt)) return;
    scheduler.after(chance.heavyTailed(2, 2_000, 0.5), () => {
      if (!this.isOver) this.strike(replica);
    });
  }

  /** Destroys a replica's storage while its promise of a view may still be in flight. */
  private attackPromise(replica: SimulatedReplica, { state }: Instance): void {
    const { chance, faults, scheduler, replicas } = this.cluster;
    if (state.joining === null || faults.promiseLoss === 0 || this.promised.get(replica) === state.view)
      return;
    this.promised.set(replica, state.view);
    if (!chance.hits(faults.promiseLoss)) return;
    // The promised primary stays in its view and learns of the change late. The others continue without it.
    const leader = replicas[state.view % replicas.length] as SimulatedReplica;
    if (leader !== replica && replicas.length > 2 && chance.hits(0.6)) this.isolate(leader, replica);
    scheduler.after(chance.heavyTailed(5, 1_000, 0.5), () => {
      if (!this.isOver && mayLose(this.cluster, replica)) loseStorage(this.cluster, replica);
    });
  }

  /**
   * A batch of the log counts only while its source still promises the view. So the puller is cut off until the source
   * has moved on; then only its pull requests and their replies get through.
   */
  private attackPull(replica: SimulatedReplica, { state }: Instance): void {
    const waiting = this.hunts.get(replica);
    if (waiting !== undefined && state.log.last.view > waiting.view) {
      this.hunts.delete(replica);
      waiting.reconnect();
    }
    const { chance, faults, network, scheduler, replicas } = this.cluster;
    const source = replicas[state.election?.pull?.from ?? -1];
    if (source === undefined || faults.pullHunt === 0 || this.pulled.get(replica) === state.view) return;
    this.pulled.set(replica, state.view);
    if (this.hunts.has(source) || !chance.hits(faults.pullHunt)) return;
    this.cluster.happened('partition', replica);
    const others = replicas.filter((other) => other !== source && other !== replica);
    for (const [from, to] of linksOf(replica.id, [source, ...others])) network.cut(from, to);
    const reconnect = (): void => {
      if (this.isOver) return;
      this.mend(linksOf(replica.id, [source]));
      network.passPullsOnly(replica.id, source.id, true);
      scheduler.after(chance.heavyTailed(400, 3_000, 0.5), () => {
        network.passPullsOnly(replica.id, source.id, false);
        this.mend(linksOf(replica.id, others));
      });
    };
    this.hunts.set(source, { view: state.view, reconnect });
    scheduler.after(APART_MAX_MS, () => {
      if (this.hunts.get(source)?.reconnect !== reconnect) return;
      this.hunts.delete(source);
      reconnect();
    });
  }

  private strike(replica: SimulatedReplica): void {
    const { chance, replicas } = this.cluster;
    const drawn = chance.next();
    if (drawn < 0.2) {
      this.cluster.happened('crash-after-durable', replica);
      this.cluster.crash(replica, chance.between(0, 8_000));
      return;
    }
    // Some links to or from the replica may stay open.
    const others = replicas.filter((other) => other !== replica && chance.hits(0.75));
    const [here, there] = [drawn < 0.7, drawn > 0.45];
    this.cluster.happened(here && there ? 'partition' : 'one-way-partition', replica);
    this.cut(linksOf(replica.id, others, here, there));
  }

  /** From now on nothing new goes wrong. Clocks keep their skew and drift, since those faults do not end. */
  heal(calmFaults: Faults): void {
    this.isOver = true;
    const { cluster } = this;
    cluster.network.mendAll();
    for (const replica of cluster.replicas) {
      replica.overloadedUntil = 0;
      replica.downUntil = 0;
      cluster.endZombie(replica);
    }
    const { clockSkewMs, clockDrift } = cluster.faults;
    cluster.setFaults({ ...calmFaults, clockSkewMs, clockDrift });
  }

  private repeat(everyMs: number | null, strike: () => void): void {
    if (everyMs === null) return;
    this.cluster.scheduler.after(this.cluster.chance.next() * 2 * everyMs, () => {
      if (this.isOver) return;
      strike();
      this.repeat(everyMs, strike);
    });
  }

  /** Cuts these links for a while. */
  private cut(links: readonly Link[]): void {
    const { network, scheduler, chance } = this.cluster;
    for (const [from, to] of links) network.cut(from, to);
    scheduler.after(chance.heavyTailed(400, 15_000, 0.6), () => this.mend(links));
  }

  private mend(links: readonly Link[]): void {
    if (!this.isOver) for (const [from, to] of links) this.cluster.network.mend(from, to);
  }

  /** Isolates a replica. One of the others reconnects first, but never the one that has lost its storage. */
  private isolate(replica: SimulatedReplica, lost: SimulatedReplica): void {
    const { network, chance, scheduler, replicas } = this.cluster;
    this.cluster.happened('partition', replica);
    const others = replicas.filter((other) => other !== replica);
    const mend = (list: readonly SimulatedReplica[]): void => this.mend(linksOf(replica.id, list));
    const first = chance.pick(others.filter((other) => other !== lost));
    for (const [from, to] of linksOf(replica.id, others)) network.cut(from, to);
    scheduler.after(chance.heavyTailed(800, 8_000, 0.7), () => {
      mend([first]);
      scheduler.after(chance.between(300, 3_000), () => mend(others.filter((other) => other !== first)));
    });
  }

  /** Separates some replicas, and the edges on their side, from the others. */
  private partition(): void {
    const { chance, replicas } = this.cluster;
    const side = replicas.map(() => chance.hits(0.5));
    if (side.every((isHere) => isHere === side[0])) return;
    const links: [number, number][] = [];
    for (const a of replicas) {
      this.cluster.happened('partition', a);
      for (const b of replicas) if (side[a.id] !== side[b.id]) links.push([a.id, b.id]);
      if (side[a.id] === side[0]) continue;
      for (let edge = 0; edge < this.edges; edge++) {
        if (chance.hits(0.5)) continue;
        links.push([EDGES_FROM + edge, a.id], [a.id, EDGES_FROM + edge]);
      }
    }
    this.cut(links);
  }

  /** A one-way partition: one replica stops receiving from the others, or they stop receiving from it. */
  private oneWay(): void {
    const { chance, replicas } = this.cluster;
    const replica = this.pickReplica();
    const cutsInbound = chance.hits(0.5);
    const others = replicas.filter((other) => other !== replica && chance.hits(0.8));
    if (others.length === 0) return;
    this.cluster.happened('one-way-partition', replica);
    this.cut(linksOf(replica.id, others, !cutsInbound, cutsInbound));
  }

  private edgeCut(): void {
    const { chance, replicas } = this.cluster;
    const edge = EDGES_FROM + chance.below(this.edges);
    const cutOff = replicas.filter(() => chance.hits(0.6));
    for (const replica of cutOff) this.cluster.happened('edge-partition', replica);
    const direction = chance.below(3);
    this.cut(linksOf(edge, cutOff, direction !== 1, direction !== 2));
  }

  /** The replica that leads the newest view, or is about to. */
  get primary(): SimulatedReplica {
    const { replicas } = this.cluster;
    return replicas[this.newestView % replicas.length] as SimulatedReplica;
  }

  /** Picks the primary more often than the others. */
  private pickReplica(): SimulatedReplica {
    const { chance, replicas } = this.cluster;
    return chance.hits(0.4) ? this.primary : chance.pick(replicas);
  }
}
