// The shards lab: the cost of replicated key-value data and of the cache's two tiers, compared to a single plain
// object that does the least for the same result. It runs on plain workerd, with one shard of three replicas for each
// kind.
// The contenders take turns, round after round, so that other programs on the machine affect all of them. Ratios are
// computed within a round.

import { childRunning } from '../harness/cpu-time.ts';
import { startEdgeProcess } from '../harness/edge-process.ts';
import { startIpcProcess } from '../harness/ipc-process.ts';
import { startPlainObjects } from '../harness/plain-objects.ts';
import { type Round, type Summary, summarize } from '../harness/summarize.ts';
import { askOnce, inTurn, takeGoodTurn } from '../harness/taking-turns.ts';
import type { ClosedOrder, ClosedResult } from '../load/closed-round.ts';
import { describeEnvironment, type Environment } from '../report/environment.ts';
import { type NumberRow, row } from '../report/number-row.ts';
import { type ContenderName, contendersOf } from './contenders.ts';
import { lockRatio } from './lock-pairs.ts';
import { type Measured, numbersOf } from './shards-numbers.ts';

export interface ShardsOptions {
  readonly quick: boolean;
  /** Only recorded: this lab draws no random numbers. */
  readonly seed: number;
  /** Receives one line at a time. */
  readonly progress: (line: string) => void;
}

export interface ShardsReport {
  readonly lab: 'shards';
  readonly environment: Environment;
  readonly load: {
    readonly connections: readonly number[];
    readonly rounds: number;
    readonly roundMs: number;
  };
  /** Ratios are relative to the constant response. */
  readonly contenders: readonly { readonly connections: number; readonly summaries: readonly Summary[] }[];
  readonly numbers: readonly NumberRow[];
}

const CONNECTIONS = [32, 128] as const;
const BASE: ContenderName = 'constant response';
const PLAN = {
  quick: { rounds: 3, roundMs: 1_000, warmUpMs: 1_000 },
  whole: { rounds: 10, roundMs: 1_500, warmUpMs: 2_000 },
};
/** The origin's answer stays fresh for longer than the lab runs. */
const CACHE_CONTROL = 'max-age=86400';

/** A quick run takes about 100 s instead of five minutes. */
export async function runShards({ quick, seed, progress }: ShardsOptions): Promise<ShardsReport> {
  const { rounds, roundMs, warmUpMs } = quick ? PLAN.quick : PLAN.whole;
  progress('shards: starting an origin, plain objects and the product twice');
  const load = startIpcProcess('tools/bench/load/load-process.ts');
  const origin = startIpcProcess('tools/bench/harness/plain-origin.ts', [CACHE_CONTROL]);
  const stops = [load.stop, origin.stop];
  try {
    const { port } = await origin.ask<{ port: number }>();
    const plain = await startPlainObjects();
    stops.push(plain.stop);
    const startProduct = async (memoryBytes: number | null) => {
      const config = {
        shards: { count: 1 },
        pools: { plain: { backends: [{ id: 'a', url: `http://127.0.0.1:${port}` }] } },
        routes: [{ id: 'plain', pool: 'plain', cache: { enabled: true } }],
        ...(memoryBytes === null ? {} : { l1: { bytesMax: memoryBytes } }),
      };
      const edge = await startEdgeProcess({ config });
      stops.push(edge.stop);
      return { url: edge.url, token: edge.token, pid: childRunning(edge.pid, 'workerd') };
    };
    const shards = await startProduct(0);
    const contenders = contendersOf(plain, shards, await startProduct(null));
    const ask = (order: ClosedOrder) => load.ask<ClosedResult>(order);
    // Writing contenders come before those that read their keys.
    for (const { name, ask: what } of contenders) await askOnce(name, what);
    for (const { name, ask: what } of contenders) {
      progress(`shards: warming up: ${name}`);
      await ask({ ...what, connections: CONNECTIONS[0], ms: warmUpMs });
    }
    const measured = CONNECTIONS.map((connections) => ({
      connections,
      rounds: new Map(contenders.map(({ name }): [ContenderName, Round[]] => [name, []])),
    }));
    for (let number = 0; number < rounds; number++) {
      progress(`shards: round ${number + 1} of ${rounds}`);
      for (const { connections, rounds: results } of measured) {
        for (const contender of inTurn(contenders, number)) {
          const order = { ...contender.ask, connections, ms: roundMs };
          results.get(contender.name)?.push(await takeGoodTurn(contender, () => ask(order)));
        }
      }
    }
    progress('shards: locks beside plain writes');
    const lock = await lockRatio(shards, 2 * rounds);
    return {
      lab: 'shards',
      environment: describeEnvironment({ seed, quick }, ['workerd']),
      load: { connections: CONNECTIONS, rounds, roundMs },
      contenders: measured.map(summariesOf),
      numbers: [
        ...numbersOf(measured),
        row('time of a lock taken and released against two writes', lock, '×', '≤', 2.2),
      ],
    };
  } finally {
    for (const stop of stops.reverse()) await stop();
  }
}

function summariesOf({ connections, rounds }: Measured): ShardsReport['contenders'][number] {
  const base = rounds.get(BASE) ?? [];
  return { connections, summaries: [...rounds].map(([name, results]) => summarize(name, results, base)) };
}
