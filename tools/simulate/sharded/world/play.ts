// One run of a sharded world. Clients work and the operator changes the shards, under faults. Then everything heals,
// and what the clients observed is checked.

import { seededRandom } from '../../../../core/random.ts';
import { Chance } from '../../engine/chance.ts';
import { START_AT } from '../../engine/instance.ts';
import { Scheduler } from '../../engine/scheduler.ts';
import { Trace } from '../../engine/trace.ts';
import { must } from '../../engine/violation.ts';
import type { Run, RunOptions } from '../../run/run.ts';
import { activityOf, EMPTY_RUN } from '../../run/run.ts';
import { checkFences } from '../checks/fences.ts';
import { isWrite } from '../checks/history.ts';
import { checkSerializable } from '../checks/serializable.ts';
import type { Play } from '../host.ts';
import { Calls } from '../platform/calls.ts';
import { withGlobalsOf } from '../platform/globals.ts';
import { Platform } from '../platform/platform.ts';
import { Client, type Scene } from './client.ts';
import { Deployment } from './deployment.ts';
import { drawLimits, FaultInjector } from './fault-injector.ts';
import { leftover, within } from './healed.ts';
import { Operator } from './operator.ts';
import { SOCKET_GLOBALS } from './sockets.ts';
import { Watcher } from './watcher.ts';
import { SHORT_TTL_MS_MAX, Workload } from './workload.ts';

const CLIENTS = 4;
/** The calls of the resize driver at which most can go wrong. */
const TURNING_POINTS: ReadonlySet<string> = new Set([
  'holdPairPurges',
  'begin-attempt',
  'seal',
  'publish',
  'open',
]);
/** An operation costs several times as much here as in the other profiles. */
const OPERATIONS_SHARE = 1 / 4;
/** Alarms may be a minute late, and their pauses grow to a minute. */
const RECOVERY_MS = 180_000;
/** A watch finds a replaced group at its next keep-alive at the latest. */
const WATCH_MS = 30_000;

Object.assign(globalThis, SOCKET_GLOBALS);

export const play: Play = async (seed, options, host) => {
  const chance = new Chance(seededRandom(seed));
  const platform = new Platform(new Scheduler(START_AT), chance, host, new Trace(options.print ?? null));
  const run = new ShardedRun(platform, options);
  try {
    await withGlobalsOf(platform, () => platform.run(() => run.play()));
  } finally {
    run.close();
  }
  return run.check();
};

class ShardedRun {
  readonly #platform: Platform;
  readonly #isGrowing: boolean;
  readonly #calls: Calls;
  readonly #faultInjector: FaultInjector;
  readonly #deployment: Deployment;
  readonly #workload: Workload;
  readonly #scene: Scene;
  readonly #clients: readonly Client[];
  /** Each ends a client's pause. */
  readonly #pausing = new Set<() => void>();
  readonly #operationsMax: number;
  #operations = 0;
  #isChanging: boolean;
  /** Writes would hide what a handover has lost, so in some runs they end with it. */
  #isReadOnly = false;
  #calmAt = Infinity;

  constructor(platform: Platform, { profile, operations }: RunOptions) {
    const { chance } = platform;
    this.#platform = platform;
    this.#isGrowing = profile === 'growth';
    this.#isChanging = this.#isGrowing;
    this.#operationsMax = Math.ceil(operations * OPERATIONS_SHARE);
    this.#calls = new Calls(platform);
    this.#faultInjector = new FaultInjector(platform, this.#calls);
    const { drawFaults, drawAheadMs, sealed } = this.#faultInjector;
    this.#deployment = new Deployment({
      platform,
      calls: this.#calls,
      limits: drawLimits(chance),
      drawFaults,
      drawAheadMs,
      sealed,
    });
    this.#workload = new Workload(this.#isGrowing ? 'growth' : 'transactions', chance);
    const { edges, restoredAt } = this.#deployment;
    this.#scene = { platform, edges, restoredAt, keys: this.#workload.keys, history: [] };
    this.#clients = Array.from({ length: CLIENTS }, (_, index) => new Client(`c${index}`, this.#scene));
  }

  async play(): Promise<void> {
    const platform = this.#platform;
    const { chance } = platform;
    const operator = new Operator(this.#scene, this.#deployment);
    await operator.configure(this.#isGrowing ? chance.pick([1, 2, 2, 3]) : chance.pick([2, 3, 4]));
    this.#faultInjector.start(this.#deployment);
    const watcher = chance.hits(0.2) ? new Watcher(this.#scene) : null;
    watcher?.watch().catch((error) => platform.fail(error));
    let isDone = false;
    const work = Promise.all([
      ...this.#clients.map((client) => this.#work(client)),
      this.#isGrowing && this.#change(operator),
      chance.hits(this.#isGrowing ? 0.15 : 0.3) && this.#export(operator),
    ]).then(
      () => {
        isDone = true;
      },
      (error) => platform.fail(error),
    );
    await Promise.race([work, platform.sleep(chance.between(6_000, 22_000))]);
    this.#faultInjector.heal(this.#deployment);
    await within(platform, RECOVERY_MS, 'I21', () =>
      isDone ? null : (leftover(this.#deployment) ?? 'clients get no responses'),
    );
    // Calls that were late have arrived by then.
    await platform.sleep(Math.max(0, this.#calls.lastArrivesAt - platform.now) + 100);
    await within(platform, RECOVERY_MS, 'I21', () => leftover(this.#deployment));
    await this.#verifyAllKeys(watcher);
  }

  async #work(client: Client): Promise<void> {
    const platform = this.#platform;
    const usualMs = platform.chance.pick(this.#isGrowing ? [60, 200, 800] : [5, 60, 300]);
    const share = (): number => this.#operations / this.#operationsMax;
    // A long job needs clients to its end, so they go on at a lower rate.
    while (
      !(this.#isReadOnly && !this.#isChanging) &&
      share() < (this.#isChanging ? 2.5 : this.#isGrowing ? 0.7 : 1)
    ) {
      const pauseMs = this.#isChanging && share() > 0.7 ? 3_000 : usualMs;
      this.#operations += 1;
      await (this.#isReadOnly ? client.read(this.#scene.keys) : this.#workload.operate(client));
      await new Promise<void>((resolve) => {
        const end = (): void => {
          if (this.#pausing.delete(end)) platform.after(platform.outside, 0, resolve);
        };
        this.#pausing.add(end);
        platform.scheduler.after(platform.chance.next() * 2 * pauseMs, end);
      });
    }
  }

  async #export(operator: Operator): Promise<void> {
    for (let left = 3; left > 0; left--) {
      await this.#platform.sleep(this.#platform.chance.between(100, 1_000));
      await operator.export();
    }
  }

  async #change(operator: Operator): Promise<void> {
    const platform = this.#platform;
    const { chance } = platform;
    // Clients are busiest while the driver is.
    let left = chance.pick([1, 1, 1, 2]);
    const endsWrites = chance.hits(0.6);
    const wakes = chance.pick([0.05, 0.2]);
    this.#calls.onCall = ({ name }, [kind = '']) => {
      if (!name.startsWith('shard-driver')) return;
      this.#isReadOnly ||= endsWrites && left === 1 && kind === 'open';
      this.#faultInjector.aim(this.#deployment, kind);
      for (const end of [...this.#pausing]) if (chance.hits(TURNING_POINTS.has(kind) ? 0.6 : wakes)) end();
    };
    operator.cancelStrayRestores().catch((error) => platform.fail(error));
    for (; left > 0; left--) {
      await platform.sleep(chance.between(100, 1_000));
      await operator.change();
    }
    await platform.sleep(500);
    this.#isChanging = false;
  }

  /** Every key is served again, and shows what the history explains. */
  async #verifyAllKeys(watcher: Watcher | null): Promise<void> {
    const platform = this.#platform;
    const { keys, history } = this.#scene;
    this.#calmAt = platform.now;
    const hasTtls = history.some(({ steps }) =>
      steps.some((one) => 'ttlMs' in one && typeof one.ttlMs === 'number'),
    );
    if (hasTtls) await platform.sleep(SHORT_TTL_MS_MAX + 200);
    for (const client of this.#clients.filter(({ repeatable }) => repeatable.length > 0)) {
      await client.repeat(platform.chance.pick(client.repeatable));
    }
    const client = new Client('last', this.#scene);
    const servedBy = platform.now + 30_000;
    const retry = async (attempt: () => Promise<unknown>): Promise<void> => {
      while (!(await attempt())) {
        must(platform.now < servedBy, 'liveness', () => 'keys are not served after the faults');
        await platform.sleep(200);
      }
    };
    await retry(() => client.read(keys));
    const [key = ''] = keys;
    await retry(() => client.write([{ type: 'put', key, value: client.newId(), ttlMs: null, tags: [] }]));
    if (watcher === null) return;
    await retry(() => client.list());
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

  check(): Run {
    const platform = this.#platform;
    const { history } = this.#scene;
    const groups = [...this.#deployment.groups.values()];
    checkSerializable({ operations: history, calmAt: this.#calmAt });
    checkFences(history);
    for (const { cluster, checker, isBeyondRepair } of groups) {
      if (!isBeyondRepair) platform.host.checkEqual(cluster);
      for (const { items } of checker.entries)
        for (const { command } of items) platform.count(`${command.type} logged`);
    }
    for (const { until, steps } of history) platform.trace.mixText(`${until} ${steps.length}`);
    const writes = history.filter(({ steps }) => steps.some(isWrite));
    const openWrites = writes.filter(({ until }) => until === null).length;
    return {
      ...EMPTY_RUN,
      ...activityOf(groups.map(({ cluster }) => cluster)),
      operations: this.#operations,
      acknowledgedWrites: writes.length - openWrites,
      openWrites,
      reads: history.filter(({ steps }) => steps[0]?.type === 'get').length,
      committedOps: groups.reduce((sum, { checker }) => sum + checker.committed.length, 0),
      simulatedMs: platform.now,
      met: platform.met,
      traceHash: platform.trace.hash,
    };
  }
}
