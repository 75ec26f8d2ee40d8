// The live lab measures the product on plain workerd with real origins and real load. It compares it to the simplest
// Worker that does the same, and to other proxies and caches if this machine has them.
// A closed loop measures the requests per second, and an open loop how long users wait. The contenders take turns,
// round after round, so that other programs on the machine affect all of them. Ratios matter more than absolute
// figures.

import type { Skipped } from '../harness/neighbours/neighbour.ts';
import { BODY_BYTES } from '../harness/plain-answer.ts';
import { askOnce, inTurn, takeTurn } from '../harness/taking-turns.ts';
import type { ClosedOrder, ClosedResult } from '../load/closed-round.ts';
import type { OpenOrder, OpenResult } from '../load/open-round.ts';
import { describeEnvironment, type Environment } from '../report/environment.ts';
import type { NumberRow } from '../report/number-row.ts';
import { type Contender, contendersOf } from './contenders.ts';
import { type ClosedTurn, latencyOf, type OpenTurn, throughputOf } from './live-figures.ts';
import { type LatencyRow, numbersOf, type ThroughputRow } from './live-numbers.ts';
import type { LiveInputs } from './live-options.ts';
import { type LiveStand, startLiveStand } from './live-stand.ts';
import type { WorkloadName } from './workloads.ts';

export interface LiveOptions extends LiveInputs {
  readonly quick: boolean;
  /** The seed of the moments at which requests are due. */
  readonly seed: number;
  /** Receives one line at a time. */
  readonly progress: (line: string) => void;
}

export interface LiveReport {
  readonly lab: 'live';
  readonly environment: Environment;
  readonly rounds: number;
  readonly roundMs: number;
  readonly workloads: readonly {
    readonly name: WorkloadName;
    readonly summary: string;
    readonly base: string;
  }[];
  readonly throughput: readonly ThroughputRow[];
  readonly latency: readonly LatencyRow[];
  readonly skipped: readonly Skipped[];
  /**
   * The cost of the load itself: the lowest processor time per request, as the requests per second that one core
   * could send.
   */
  readonly load: {
    readonly cpuMicros: number;
    readonly ceilingPerSecond: number;
    readonly mostPerSecond: number;
  } | null;
  readonly numbers: readonly NumberRow[];
}

/** Each contender warms up before its first turn. */
const WARM_UP_MS = 300;
const WARM_UP_MS_WHOLE = 1_000;
/** The minimum number of requests in a turn of the open loop, so that each turn has its own p99. */
const OPEN_REQUESTS_MIN = 150;
/** The connections of the open loop. If all are in use, a request waits, and the wait counts. */
const OPEN_CONNECTIONS_MAX = 256;

export async function runLive(options: LiveOptions): Promise<LiveReport> {
  const { quick, seed, workloads, strategies, connections, rates, rounds, roundMs, progress } = options;
  progress('live: starting origins, plain Workers, the product and its neighbours');
  const names = workloads.map(({ name }) => name);
  const stand = await startLiveStand(names, strategies);
  try {
    for (const { name, reason } of stand.skipped) progress(`live: without ${name}: ${reason}`);
    const contenders = contendersOf(stand.places, names, strategies);
    for (const contender of contenders) {
      progress(`live: warming up: ${contender.workload}, ${contender.name}`);
      await prepare(contender);
      await closedTurn(stand, contender, connections[0] ?? 8, quick ? WARM_UP_MS : WARM_UP_MS_WHOLE);
    }
    const closed = new Turns<ClosedTurn>();
    const open = new Turns<OpenTurn>();
    for (let round = 0; round < rounds; round++) {
      progress(`live: round ${round + 1} of ${rounds}`);
      for (const count of connections) {
        for (const contender of inTurn(contenders, round)) {
          closed.add(contender, count, await closedTurn(stand, contender, count, roundMs));
        }
      }
      for (const [i, rate] of rates.entries()) {
        for (const contender of inTurn(contenders, round)) {
          // All contenders of a round get the same moments.
          const chance = seed + round * rates.length + i;
          open.add(contender, rate, await openTurn(stand, contender, rate, chance, roundMs));
        }
      }
    }
    const baseOf = (contender: Contender): string =>
      workloads.find(({ name }) => name === contender.workload)?.base ?? '';
    const namesOf = ({ workload, name }: Contender) => ({ workload, contender: name });
    const throughput = connections.flatMap((count) =>
      contenders.map((one) => ({
        ...namesOf(one),
        connections: count,
        ...throughputOf(closed.of(one, count), closed.of({ ...one, name: baseOf(one) }, count)),
      })),
    );
    const latency = rates.flatMap((rate) =>
      contenders.map((one) => ({
        ...namesOf(one),
        rate,
        ...latencyOf(open.of(one, rate), open.of({ ...one, name: baseOf(one) }, rate)),
      })),
    );
    const environment = describeEnvironment({ seed, quick }, ['workerd']);
    const others = stand.places.neighbours.map(({ name, version }) => [name, version] as const);
    return {
      lab: 'live',
      environment: { ...environment, versions: { ...environment.versions, ...Object.fromEntries(others) } },
      rounds,
      roundMs,
      workloads,
      throughput,
      latency,
      skipped: stand.skipped,
      load: loadOf(closed.all()),
      numbers: numbersOf(throughput, latency),
    };
  } finally {
    await stand.stop();
  }
}

/** The turns of each contender, by number of connections or by rate, in the order of the rounds. */
class Turns<T> {
  readonly #turns = new Map<string, T[]>();

  #at({ workload, name }: Pick<Contender, 'workload' | 'name'>, setting: number): T[] {
    const key = `${workload}\n${name}\n${setting}`;
    const found = this.#turns.get(key) ?? [];
    this.#turns.set(key, found);
    return found;
  }

  add(contender: Contender, setting: number, turn: T): void {
    this.#at(contender, setting).push(turn);
  }

  of(contender: Pick<Contender, 'workload' | 'name'>, setting: number): readonly T[] {
    return this.#at(contender, setting);
  }

  all(): readonly T[] {
    return [...this.#turns.values()].flat();
  }
}

/** Writes first what the turns will read. */
async function prepare({ workload, name, asked }: Contender): Promise<void> {
  if (workload === 'kv-read') {
    const url = asked.url.replace('/read/', '/write/').replace(/\?.*/, '');
    await askOnce(name, { ...asked, url, method: 'PUT', bodyBytes: BODY_BYTES });
  }
  await askOnce(name, asked);
}

async function closedTurn(
  { load, originCounts }: LiveStand,
  { asked, pid }: Contender,
  connections: number,
  ms: number,
): Promise<ClosedTurn> {
  const order: ClosedOrder = { ...asked, connections, ms };
  const before = await originCounts();
  const turn = await takeTurn(pid, () => load.ask<ClosedResult>(order));
  const after = await originCounts();
  return { ...turn, atOrigins: after.map((count, i) => count - (before[i] ?? 0)) };
}

function openTurn(
  { load }: LiveStand,
  { asked }: Contender,
  perSecond: number,
  seed: number,
  ms: number,
): Promise<OpenTurn> {
  const order: OpenOrder = {
    ...asked,
    perSecond,
    seed,
    connectionsMax: OPEN_CONNECTIONS_MAX,
    ms: Math.max(ms, (1_000 * OPEN_REQUESTS_MIN) / perSecond),
  };
  return load.ask<OpenResult>(order);
}

function loadOf(turns: readonly ClosedTurn[]): LiveReport['load'] {
  const known = turns.filter(({ requests }) => requests > 0);
  if (known.length === 0) return null;
  const least = Math.min(...known.map(({ loadCpuMicros }) => loadCpuMicros));
  return {
    cpuMicros: least,
    ceilingPerSecond: 1e6 / least,
    mostPerSecond: Math.max(...known.map(({ perSecond }) => perSecond)),
  };
}
