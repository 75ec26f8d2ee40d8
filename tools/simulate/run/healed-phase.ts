// Checks liveness and failover after all faults have healed. Within ten simulated seconds every edge completes a write
// and a read; then the replicas converge, and after a while none sends anything more.

import type { Command, Value } from '../../../core/replication/state/commands.ts';
import { kvEntryKey } from '../../../core/sharding/entry-key.ts';
import { KV_KEYS, NAMESPACE, URLS } from '../clients/keys.ts';
import type { Session } from '../clients/session.ts';
import type { Workload } from '../clients/workload.ts';
import { isAdmitted } from '../engine/admitted.ts';
import type { Cluster } from '../engine/cluster.ts';
import { hibernate } from '../engine/hibernation.ts';
import { EDGES_FROM } from '../engine/network.ts';
import type { SimulatedReplica } from '../engine/replica.ts';
import { must } from '../engine/violation.ts';
import type { World } from '../engine/world.ts';
import type { ProfileName } from './profiles.ts';

/** Writes and linearizable reads must complete within this time. */
const SERVES_WITHIN_MS = 10_000;
/** A single crash of the primary may cost at most this. */
const FAILS_OVER_WITHIN_MS = 6_000;
const EXPIRES_WHILE_QUIESCED_MS = 60_000;
const SPARE_KEYS = Array.from({ length: 32 }, (_, n) => kvEntryKey(NAMESPACE, `spare-${n}`));
/** Writes that each client sends at once. */
const BURST = 4;
/** All work has ended by then. It is long because softly purged rows may be used for a day. */
const SILENT_WITHIN_MS = 3 * 86_400_000;

/** How long the write took during which the primary crashed, simulated ms; null if the group has no other replica. */
export type FailoverMs = number | null;

export interface Healed {
  readonly failoverMs: FailoverMs;
  /** How long an edge that cannot reach the primary waited for a write and a read; null if there was none. */
  readonly cutOffMs: number | null;
}

export function checkLiveness(world: World, workload: Workload, profile: ProfileName): Healed {
  const { chance, clusters, scheduler } = world;
  if (clusters.some(isAnyLost)) readmitAll(workload, profile);
  // In some groups one replica permanently cannot send, or cannot receive. That may cost only that replica.
  const isolated = clusters.filter(({ replicas }) => replicas.length > 1 && chance.hits(0.4));
  for (const cluster of isolated) isolateOne(cluster, workload, profile);
  // In others one edge cannot reach the primary. Replicas that reach it relay the edge's requests.
  const cutOff = clusters.filter(
    (cluster) => cluster.replicas.length > 1 && !isolated.includes(cluster) && chance.hits(0.3),
  );
  for (const cluster of cutOff) cutEdge(cluster, 0);
  const beganAt = scheduler.now;
  let servedAt = beganAt;
  serve(workload, profile, 'healing', (edge) => {
    if (edge === 0) servedAt = scheduler.now;
  });
  for (const { network } of [...isolated, ...cutOff]) network.mendAll();
  const intact = clusters.find((cluster) => cluster.replicas.length > 1 && !isolated.includes(cluster));
  const failoverMs = intact === undefined ? null : failOver(intact, workload, profile);
  serve(workload, profile, 'the last fault');
  for (const cluster of clusters) evictOne(cluster);
  for (const cluster of clusters) if (chance.hits(0.8)) hibernate(cluster);
  const isSilent = scheduler.run(() => false, scheduler.now + SILENT_WITHIN_MS);
  must(isSilent, 'idle', () => 'the groups are not silent days after the last request');
  must(workload.coordinator.isDone, 'liveness', () => 'a purge was never carried out in all its groups');
  return { failoverMs, cutOffMs: cutOff.length > 0 ? servedAt - beganAt : null };
}

/**
 * Evicts a replica before everything is persisted or sent to the backups. It must reapply what it had only in memory
 * before the group quiesces.
 */
function evictOne(cluster: Cluster): void {
  const { chance, replicas, scheduler } = cluster;
  const replica = chance.pick(replicas);
  scheduler.after(chance.between(0, 2_000), () => {
    cluster.happened('eviction', replica);
    cluster.evict(replica);
  });
}

/** Waits until every replica that lost its storage votes again. Only then may another one fail. */
function readmitAll(workload: Workload, profile: ProfileName): void {
  const { scheduler, clusters } = workload.world;
  serve(workload, profile, 'healing, with a replica lost');
  scheduler.run(() => !clusters.some(isAnyLost), scheduler.now + SERVES_WITHIN_MS);
  must(!clusters.some(isAnyLost), 'liveness', () => 'a lost replica was not readmitted within ten seconds');
}

function isAnyLost({ replicas }: Cluster): boolean {
  return replicas.some(({ disk, isRolledBack }) => isRolledBack || !isAdmitted(disk.durable));
}

/** Every edge writes and reads in every group within ten seconds, and a purge through the coordinator completes. */
function serve(
  workload: Workload,
  profile: ProfileName,
  after: string,
  onEdgeServed: (edge: number) => void = () => {},
): void {
  const { scheduler, clusters } = workload.world;
  let open = 0;
  const served = (): void => {
    open -= 1;
  };
  for (const session of workload.sessions.slice(0, workload.edges.length)) {
    for (const cluster of clusters) {
      open += 1;
      const keys = keysOf(cluster, workload, profile);
      untilServed(workload, session, keys[session.id % keys.length] as string, profile, () => {
        served();
        onEdgeServed(session.id);
      });
    }
  }
  if (profile === 'invalidation') {
    open += 1;
    untilPurged(workload, served);
  }
  scheduler.run(() => open === 0, scheduler.now + SERVES_WITHIN_MS);
  must(open === 0, 'liveness', () => `${open} were not served within ten seconds of ${after}`);
}

function keysOf({ shard }: Cluster, { world }: Workload, profile: ProfileName): readonly string[] {
  const isOwn = (key: string): boolean => world.shardOf(key) === shard;
  const keys = (profile === 'invalidation' ? URLS : KV_KEYS).filter(isOwn);
  // After a move of the cache a group may have no URL.
  return keys.length > 0 ? keys : SPARE_KEYS.filter(isOwn);
}

/** One replica stops receiving from the others, or they stop receiving from it. Clients still reach it. */
function isolateOne(cluster: Cluster, workload: Workload, profile: ProfileName): void {
  const { chance, replicas, network, limits } = cluster;
  const hasShortQueue = limits.queueBytesMax !== undefined;
  const isPrimary = chance.hits(hasShortQueue ? 0.9 : 0.6);
  const replica = isPrimary ? newestPrimary(cluster) : chance.pick(replicas);
  const cutsInbound = chance.hits(hasShortQueue ? 0.8 : 0.5);
  for (const { id } of replicas) {
    if (id === replica.id) continue;
    if (cutsInbound) network.cut(id, replica.id);
    else network.cut(replica.id, id);
  }
  if (cluster.trace.print !== null)
    cluster.print(`!  ${cluster.nameOf(replica.id)} is ${cutsInbound ? 'deaf' : 'mute'} from now on`);
  if (hasShortQueue && isPrimary) fillQueue(cluster, workload, profile);
}

/** All clients write at once, more than the primary may queue. */
function fillQueue(cluster: Cluster, workload: Workload, profile: ProfileName): void {
  const key = keysOf(cluster, workload, profile)[0] as string;
  for (const session of workload.sessions) {
    for (let i = 0; i < BURST; i++)
      session.write(healingWrite(session, key, profile, `burst ${i}`), () => {});
  }
}

/** The edge no longer reaches the newest primary, and gets nothing from it. */
function cutEdge(cluster: Cluster, edge: number): void {
  const { id } = newestPrimary(cluster);
  cluster.network.cut(EDGES_FROM + edge, id);
  cluster.network.cut(id, EDGES_FROM + edge);
  if (cluster.trace.print !== null)
    cluster.print(`!  e${edge} does not reach ${cluster.nameOf(id)} from now on`);
}

/**
 * Crashes the primary for a long time, in the middle of the work, and measures the failover: how long no request is
 * served.
 */
function failOver(cluster: Cluster, workload: Workload, profile: ProfileName): FailoverMs {
  const { scheduler, chance } = cluster;
  // Clients continue for a moment, since a quiesced group would have to wake first.
  scheduler.run(() => false, scheduler.now + chance.between(100, 1_000));
  const session = workload.sessions[0] as Session;
  const key = keysOf(cluster, workload, profile)[0] as string;
  const beganAt = scheduler.now;
  const primary = newestPrimary(cluster);
  cluster.crash(primary, 20_000);
  let isOver = false;
  untilServed(workload, session, key, profile, () => {
    isOver = true;
  });
  scheduler.run(() => isOver, beganAt + FAILS_OVER_WITHIN_MS);
  must(
    isOver,
    'liveness',
    () => `nothing was written within six seconds of the crash of replica ${primary.id}`,
  );
  const tookMs = scheduler.now - beganAt;
  scheduler.run(() => false, beganAt + 20_000);
  return tookMs;
}

/** The primary of the newest view on any disk. */
function newestPrimary({ replicas }: Cluster): SimulatedReplica {
  const view = Math.max(...replicas.map(({ disk }) => disk.durable.view));
  return replicas[view % replicas.length] as SimulatedReplica;
}

function untilPurged(workload: Workload, done: () => void): void {
  const session = workload.sessions[0] as Session;
  const all = { keys: [], tags: [], prefixes: [], all: true, namespaces: [], soft: false };
  session.purge(all, false, ({ repliedAt }) => {
    if (repliedAt === null) workload.later(100, () => untilPurged(workload, done));
    else done();
  });
}

function healingWrite({ id }: Session, key: string, profile: ProfileName, which: string): Command {
  if (profile === 'invalidation') return { type: 'purge', selector: { type: 'url', key } };
  const value: Value = { meta: `healed ${id} ${which}`, body: { type: 'inline', bytes: new Uint8Array(1) } };
  // Some entries expire while the group is quiesced.
  return {
    type: 'put',
    key,
    value,
    condition: null,
    ttlMs: id === 0 ? EXPIRES_WHILE_QUIESCED_MS : null,
    tags: [],
  };
}

/** One write and then one read, each repeated until it succeeds. */
function untilServed(
  workload: Workload,
  session: Session,
  key: string,
  profile: ProfileName,
  served: () => void,
): void {
  const read = (): void =>
    session.read(key, { level: 'linearizable', lease: 'none', copies: false }, (reply) => {
      if (reply === null) workload.later(100, read);
      else served();
    });
  let tries = 0;
  const write = (): void => {
    tries += 1;
    session.write(healingWrite(session, key, profile, `${tries}`), ({ result }) => {
      if (result === null) workload.later(100, write);
      else read();
    });
  };
  write();
}
