// The profile `only-copy`: cached responses in a group of one replica, whose storage is sometimes lost or rolled back,
// while visitors read and publishers purge. What a confirmed purge removed must not be shown once the edge can know of
// the purge.

import { seededRandom } from '../../../core/random.ts';
import type { FillToken, Value } from '../../../core/replication/state/commands.ts';
import { URLS } from '../clients/keys.ts';
import { Chance } from '../engine/chance.ts';
import type { FaultName } from '../engine/faults.ts';
import { START_AT } from '../engine/instance.ts';
import type { MemoryStore } from '../engine/memory-store.ts';
import { Scheduler } from '../engine/scheduler.ts';
import { Trace } from '../engine/trace.ts';
import { must } from '../engine/violation.ts';
import { Coverage } from '../run/coverage.ts';
import type { Run, RunOptions } from '../run/run.ts';
import { activityOf, EMPTY_RUN } from '../run/run.ts';
import { OnlyDirectory, type OnlyGroup, PROPAGATION_MS_MAX } from './directory.ts';
import { OnlyReplica } from './only-replica.ts';
import { OnlyPurges } from './purges.ts';

const EDGES = 3;
const CLIENTS = 4;
const BYTES = new Uint8Array(10);
/** How long everything may take once nothing goes wrong any more. */
const SERVES_WITHIN_MS = 20_000;
const NOTHING = { keys: [], tags: [], prefixes: [], all: false, namespaces: [], soft: false };

interface Promised {
  readonly version: number;
  readonly at: number;
}

class OnlyCopyRun {
  readonly chance: Chance;
  readonly scheduler = new Scheduler(START_AT);
  readonly coverage = new Coverage();
  readonly replicas: OnlyReplica[] = [];
  readonly trace: Trace;
  operations = 0;
  reads = 0;
  fills = 0;
  fillsBegun = 0;
  purges = 0;
  purgesBegun = 0;
  running = 0;
  private readonly directory: OnlyDirectory;
  private readonly coordinator: OnlyPurges;
  private readonly versions = new Map<string, number>();
  private readonly promises = new Map<string, Promised[]>();
  private copy: { readonly replica: OnlyReplica; readonly store: MemoryStore } | null = null;
  private isHealed = false;

  constructor(seed: number, print: RunOptions['print']) {
    const chance = new Chance(seededRandom(seed));
    const { scheduler } = this;
    this.chance = chance;
    this.trace = new Trace(print ?? null);
    const lost = (replica: OnlyReplica): void => {
      scheduler.after(chance.between(2, 200), () => this.directory.replace(replica));
    };
    this.directory = new OnlyDirectory({ chance, scheduler, edges: EDGES }, (generation) => {
      const replica = new OnlyReplica(generation, { chance, scheduler, trace: this.trace, lost });
      this.replicas.push(replica);
      return replica;
    });
    this.coordinator = new OnlyPurges(this.directory, chance, scheduler);
  }

  work(edge: number, left: number, thinkMs: number): void {
    if (left === 0) {
      this.running -= 1;
      return;
    }
    this.operations += 1;
    const next = (): void => {
      this.scheduler.after(this.chance.next() * thinkMs, () => this.work(edge, left - 1, thinkMs));
    };
    if (this.chance.hits(0.2)) this.publish(next);
    else this.requestUrl(edge, this.chance.pick(URLS), next);
  }

  /** Injects faults at the replica repeatedly, until the run heals. */
  injectFaults(everyMs: number): void {
    this.scheduler.after(this.chance.next() * 2 * everyMs, () => {
      if (this.isHealed) return;
      const [group] = this.directory.map().groups;
      if (group !== undefined) this.injectFault(group.replicas[0]);
      this.injectFaults(everyMs);
    });
  }

  heal(): void {
    this.isHealed = true;
  }

  requestUrl(edge: number, key: string, done: (isServed: boolean) => void): void {
    const sentAt = this.scheduler.now;
    const group = this.directory.knownAt(edge);
    const requester = `${edge}-${this.operations}-${sentAt}`;
    const request = { type: 'read', key, lease: 'when-absent', level: 'bounded', asker: requester } as const;
    group.replicas[0].call(request, group.newestPurge, (reply) => {
      if (reply?.type === 'rows') {
        this.reads += 1;
        for (const { value } of reply.rows) this.checkVersion(key, Number(value.meta), sentAt);
        if (reply.lease?.type === 'granted') this.fetch(group, key, reply.lease.token);
      }
      done(reply?.type === 'rows');
    });
  }

  private fetch(group: OnlyGroup, key: string, token: FillToken): void {
    const value: Value = { meta: `${this.versionOf(key)}`, body: { type: 'inline', bytes: BYTES } };
    const fill = { type: 'fill', key, variant: '', value, token, ttlMs: 20_000, tags: [] } as const;
    this.fillsBegun += 1;
    const reqId = `fill-${this.fillsBegun}`;
    this.scheduler.after(this.chance.heavyTailed(5, 3_000), () =>
      group.replicas[0].call({ type: 'command', reqId, command: fill }, group.newestPurge, (reply) => {
        if (reply?.type === 'result') this.fills += 1;
      }),
    );
  }

  private publish(done: () => void): void {
    const keys = this.chance.hits(0.2) ? URLS : [this.chance.pick(URLS)];
    for (const key of keys) this.versions.set(key, this.versionOf(key) + 1);
    const changed = keys.map((key) => [key, this.versionOf(key)] as const);
    this.purgesBegun += 1;
    const selection = keys === URLS ? { ...NOTHING, all: true } : { ...NOTHING, keys };
    this.coordinator.purge(`p${this.purgesBegun}`, selection, () => {
      this.purges += 1;
      for (const [key, version] of changed) {
        const known = this.promises.get(key) ?? [];
        this.promises.set(key, [...known, { version, at: this.scheduler.now }]);
      }
      done();
    });
  }

  private checkVersion(key: string, version: number, sentAt: number): void {
    const propagated = (this.promises.get(key) ?? []).filter(({ at }) => at + PROPAGATION_MS_MAX < sentAt);
    const least = Math.max(0, ...propagated.map((promised) => promised.version));
    this.trace.mix(version);
    must(version >= least, 'I9', () => `${key} is shown as of version ${version}, purged up to ${least}`);
  }

  private injectFault(replica: OnlyReplica): void {
    const drawn = this.chance.next();
    if (drawn < 0.35) {
      this.happened('eviction', replica);
      replica.evict();
    } else if (drawn < 0.6) {
      this.copy = { replica, store: replica.copyStorage() };
    } else if (drawn < 0.95) {
      if (this.copy?.replica !== replica) return;
      this.happened('rollback', replica);
      replica.rollBack(this.copy.store);
    } else {
      this.happened('storage-loss', replica);
      replica.lose();
    }
  }

  private happened(fault: FaultName, { cluster }: OnlyReplica): void {
    const isInMemory = cluster.replica(0).instance !== null;
    this.coverage.count(fault, isInMemory ? 'quiet' : 'away');
    this.trace.print?.(`${(this.scheduler.now - START_AT).toFixed(1).padStart(10)}  !  ${fault}`);
  }

  private versionOf(key: string): number {
    return this.versions.get(key) ?? 0;
  }
}

export function runOnlyCopy(seed: number, { operations, print }: RunOptions): Run {
  const run = new OnlyCopyRun(seed, print);
  const { chance, scheduler, replicas, trace } = run;
  const thinkMs = chance.pick([20, 200, 1_000]);
  run.injectFaults(chance.pick([300, 1_500, 6_000]));
  for (let client = 0; client < CLIENTS; client++) {
    const share = Math.floor(operations / CLIENTS) + (client < operations % CLIENTS ? 1 : 0);
    run.running += 1;
    run.work(client % EDGES, share, thinkMs);
  }
  const endAt = scheduler.now + operations * SERVES_WITHIN_MS;
  scheduler.run(() => run.running === 0, endAt, 1_000_000);
  must(run.running === 0, 'liveness', () => 'clients have not come to an end in time');
  run.heal();
  let unserved = EDGES;
  const untilServed = (edge: number): void =>
    run.requestUrl(edge, URLS[0] as string, (isServed) => {
      if (isServed) unserved -= 1;
      else scheduler.after(100, () => untilServed(edge));
    });
  for (let edge = 0; edge < EDGES; edge++) untilServed(edge);
  scheduler.run(() => unserved === 0, scheduler.now + SERVES_WITHIN_MS);
  must(unserved === 0, 'liveness', () => `${unserved} edges are not served once all has healed`);

  const clusters = replicas.map(({ cluster }) => cluster);
  return {
    ...EMPTY_RUN,
    ...activityOf(clusters),
    operations: run.operations,
    acknowledgedWrites: run.fills + run.purges,
    openWrites: run.fillsBegun - run.fills + run.purgesBegun - run.purges,
    reads: run.reads,
    committedOps: clusters.reduce((sum, one) => sum + one.replica(0).disk.durable.lastOp, 0),
    simulatedMs: scheduler.now - START_AT,
    coverage: run.coverage.counts,
    traceHash: trace.hash,
  };
}
