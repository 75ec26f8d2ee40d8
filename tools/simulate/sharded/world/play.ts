// One run of a sharded world. Clients work and the operator changes the shards, under faults. Then everything heals, and
// what the clients were told is judged.
import { seededRandom } from '../../../../core/random.ts';
import { Chance } from '../../engine/chance.ts';
import { NO_FAULTS } from '../../engine/faults.ts';
import { START_AT } from '../../engine/instance.ts';
import { Scheduler } from '../../engine/scheduler.ts';
import { Trace } from '../../engine/trace.ts';
import { must } from '../../engine/violation.ts';
import type { Run, RunOptions } from '../../run/run.ts';
import { checkFences } from '../checks/fences.ts';
import { isWrite } from '../checks/history.ts';
import { checkSerializable } from '../checks/serializable.ts';
import type { Play } from '../host.ts';
import { Calls } from '../platform/calls.ts';
import { Platform } from '../platform/platform.ts';
import { Client, type Scene } from './client.ts';
import { Deployment } from './deployment.ts';
import { leftover, within } from './healed.ts';
import { Operator } from './operator.ts';
import { socketGlobals } from './sockets.ts';
import { drawLimits, Troubles } from './troubles.ts';
import { Watcher } from './watcher.ts';
import { SHORT_TTL_MS_MAX, Workload } from './workload.ts';

const CLIENTS = 4;
/** An operation costs several times as much here as in the other profiles. */
const OPERATIONS_SHARE = 1 / 4;
/** Alarms may be a minute late, and their pauses grow to a minute. */
const RECOVERY_MS = 180_000;
/** A watch finds a replaced group at its next keep-alive at the latest. */
const WATCH_MS = 30_000;

export const play: Play = async (seed, options, host) => {
  const chance = new Chance(seededRandom(seed));
  const platform = new Platform(new Scheduler(START_AT), chance, host, new Trace(options.print ?? null));
  const run = new ShardedRun(platform, options);
  try {
    await platform.run(() => run.play(), socketGlobals(platform));
  } finally {
    run.close();
  }
  return run.judge();
};

class ShardedRun {
  readonly #platform: Platform;
  readonly #isGrowing: boolean;
  readonly #calls: Calls;
  readonly #troubles: Troubles;
  readonly #deployment: Deployment;
  readonly #workload: Workload;
  readonly #scene: Scene;
  readonly #clients: readonly Client[];
  /** Each ends a client's pause. */
  readonly #pausing = new Set<() => void>();
  readonly #operationsMax: number;
  #operations = 0;
  #calmAt = Infinity;

  constructor(platform: Platform, { profile, operations }: RunOptions) {
    const { chance } = platform;
    this.#platform = platform;
    this.#isGrowing = profile === 'growth';
    this.#operationsMax = Math.ceil(operations * OPERATIONS_SHARE);
    this.#calls = new Calls(platform, NO_FAULTS, 0);
    this.#troubles = new Troubles(platform, this.#calls);
    const { drawFaults, drawAheadMs } = this.#troubles;
    this.#deployment = new Deployment({
      platform,
      calls: this.#calls,
      limits: drawLimits(chance),
      drawFaults,
      drawAheadMs,
    });
    this.#workload = new Workload(this.#isGrowing ? 'growth' : 'transactions', chance);
    this.#scene = { platform, edges: this.#deployment.edges, keys: this.#workload.keys, history: [] };
    this.#clients = Array.from({ length: CLIENTS }, (_, index) => new Client(`c${index}`, this.#scene));
  }

  async play(): Promise<void> {
    const platform = this.#platform;
    const { chance } = platform;
    const operator = new Operator(this.#scene, this.#deployment);
    await operator.configure(this.#isGrowing ? chance.pick([1, 2, 2, 3]) : chance.pick([2, 3, 4]));
    this.#troubles.start(this.#deployment);
    const watcher = chance.hits(0.2) ? new Watcher(this.#scene) : null;
    watcher?.watch().catch((error) => platform.fail(error));
    let isDone = false;
    const work = Promise.all([
      ...this.#clients.map((client) => this.#work(client)),
      this.#isGrowing && this.#change(operator),
    ]).then(
      () => {
        isDone = true;
      },
      (error) => platform.fail(error),
    );
    await Promise.race([work, platform.sleep(chance.between(4_000, 20_000))]);
    this.#troubles.heal(this.#deployment);
    await within(platform, RECOVERY_MS, 'I21', () =>
      isDone ? null : (leftover(this.#deployment) ?? 'clients get no answers'),
    );
    // Calls that were late have arrived by then.
    await platform.sleep(Math.max(0, this.#calls.lastArrivesAt - platform.now) + 100);
    await within(platform, RECOVERY_MS, 'I21', () => leftover(this.#deployment));
    await this.#lookAtAll(watcher);
  }

  async #work(client: Client): Promise<void> {
    const platform = this.#platform;
    const pauseMs = platform.chance.pick(this.#isGrowing ? [100, 400, 1_500] : [5, 60, 300]);
    while (this.#operations < this.#operationsMax) {
      this.#operations += 1;
      await this.#workload.operate(client);
      await new Promise<void>((resolve) => {
        const end = (): void => {
          if (this.#pausing.delete(end)) platform.after(platform.outside, 0, resolve);
        };
        this.#pausing.add(end);
        platform.scheduler.after(platform.chance.next() * 2 * pauseMs, end);
      });
    }
  }

  async #change(operator: Operator): Promise<void> {
    const platform = this.#platform;
    const { chance } = platform;
    // Clients are busiest while the driver is.
    const wakes = chance.pick([0.1, 0.3, 0.6]);
    this.#calls.onCall = ({ name }) => {
      if (name.startsWith('shard-driver') && chance.hits(wakes)) this.#pausing.values().next().value?.();
    };
    for (let left = chance.pick([1, 1, 2]); left > 0; left--) {
      await platform.sleep(chance.between(100, 1_200));
      await operator.act();
    }
  }

  /** Every key is served again, and shows what the history explains. */
  async #lookAtAll(watcher: Watcher | null): Promise<void> {
    const platform = this.#platform;
    const { keys, history } = this.#scene;
    this.#calmAt = platform.now;
    const hasLifetimes = history.some(({ steps }) =>
      steps.some((one) => 'ttlMs' in one && typeof one.ttlMs === 'number'),
    );
    if (hasLifetimes) await platform.sleep(SHORT_TTL_MS_MAX + 200);
    for (const client of this.#clients.filter(({ repeatable }) => repeatable.length > 0)) {
      await client.repeat(platform.chance.pick(client.repeatable));
    }
    const client = new Client('last', this.#scene);
    const servedBy = platform.now + 30_000;
    const insist = async (ask: () => Promise<unknown>): Promise<void> => {
      while (!(await ask())) {
        must(platform.now < servedBy, 'liveness', () => 'keys are not served after the faults');
        await platform.sleep(200);
      }
    };
    await insist(() => client.read(keys));
    const [key = ''] = keys;
    await insist(() => client.write([{ type: 'put', key, value: client.newId(), ttlMs: null, tags: [] }]));
    if (watcher === null) return;
    await insist(() => client.list());
    await within(platform, WATCH_MS, 'I15', () => {
      const wrong = keys.find((one) => watcher.view?.get(one) !== client.etags.get(one));
      return wrong === undefined
        ? null
        : `a watcher takes ${wrong} for ${watcher.view?.get(wrong)}, not ${client.etags.get(wrong)}`;
    });
  }

  close(): void {
    for (const object of this.#deployment.objects.values()) object.close();
    for (const { cluster } of this.#deployment.groups.values())
      if (cluster.stopped !== null) throw cluster.stopped;
  }

  judge(): Run {
    const platform = this.#platform;
    const { history } = this.#scene;
    const groups = [...this.#deployment.groups.values()];
    checkSerializable({ operations: history, calmAt: this.#calmAt });
    checkFences(history);
    for (const { cluster, checker } of groups) {
      platform.host.checkEqual(cluster);
      for (const { items } of checker.entries)
        for (const { command } of items) platform.count(`${command.type} logged`);
    }
    for (const { until, steps } of history) platform.trace.mixText(`${until} ${steps.length}`);
    const writes = history.filter(({ steps }) => steps.some(isWrite));
    const sum = (count: (group: (typeof groups)[number]) => number): number =>
      groups.reduce((total, group) => total + count(group), 0);
    const openWrites = writes.filter(({ until }) => until === null).length;
    return {
      operations: this.#operations,
      acknowledgedWrites: writes.length - openWrites,
      openWrites,
      reads: history.filter(({ steps }) => steps[0]?.type === 'get').length,
      joins: 0,
      lastingReads: 0,
      committedOps: sum(({ checker }) => checker.committed.length),
      lives: sum(({ cluster }) => cluster.members.reduce((lives, { life }) => lives + life, 0)),
      messages: sum(({ cluster }) => cluster.messagesSent),
      steps: sum(({ cluster }) => cluster.stepsTaken),
      simulatedMs: platform.now,
      failoverMs: null,
      cutOffMs: null,
      coverage: [],
      met: platform.met,
      traceHash: platform.trace.hash,
    };
  }
}
