// The lab of stored keys: whether the product stays as fast when it holds a hundred times as much, and what an aggregate over
// all of it costs. Two products on plain workerd, one with few keys and one with many, take turns. Requests go to all
// keys in turn, and the isolate's memory keeps no copies, so the shards answer.

import { childRunning } from '../harness/cpu-time.ts';
import { type EdgeProcess, startEdgeProcess } from '../harness/edge-process.ts';
import { startIpcProcess } from '../harness/ipc-process.ts';
import { type Round, type Summary, summarize } from '../harness/summarize.ts';
import { inTurn, takeGoodTurn } from '../harness/taking-turns.ts';
import type { ClosedOrder, ClosedResult } from '../load/closed-round.ts';
import { describeEnvironment, type Environment } from '../report/environment.ts';
import { type NumberRow, row } from '../report/number-row.ts';
import { median } from '../support/statistics.ts';
import { type AggregateRound, aggregateCpuMs, aggregateRound, delayOf } from './aggregates.ts';
import { fillCache, fillPairs } from './fill.ts';

export interface StoredOptions {
  readonly quick: boolean;
  /** Only recorded: this lab draws no random numbers. */
  readonly seed: number;
  /** Receives one line at a time. */
  readonly progress: (line: string) => void;
}

export interface StoredReport {
  readonly lab: 'stored';
  readonly environment: Environment;
  readonly keys: { readonly few: number; readonly many: number };
  readonly load: { readonly connections: number; readonly rounds: number; readonly roundMs: number };
  /** Ratios are relative to few keys. */
  readonly kinds: readonly (readonly Summary[])[];
  readonly numbers: readonly NumberRow[];
}

const CONNECTIONS = 32;
const PLAN = {
  quick: { few: 100, many: 10_000, rounds: 3, roundMs: 1_000 },
  whole: { few: 1_000, many: 100_000, rounds: 8, roundMs: 1_500 },
};
/** The origin's answer stays fresh for longer than the lab runs. */
const CACHE_CONTROL = 'max-age=86400';
const RATIO_MIN = 0.9;
const AGGREGATE_MS_MAX = 2_000;
const DELAY_MS_MAX = 20;

interface Kind {
  readonly name: string;
  ask(edge: EdgeProcess): Omit<ClosedOrder, 'connections' | 'ms' | 'addresses'>;
}

const pairs = ({ url, token }: EdgeProcess) => ({
  url: `${url}/_roundel/v1/kv/lab/key-`,
  headers: { authorization: `Bearer ${token}` },
});

const KINDS: readonly Kind[] = [
  { name: 'cached responses', ask: ({ url }) => ({ url: `${url}/cached/` }) },
  { name: 'key-value reads', ask: (edge) => pairs(edge) },
  // Last, since they replace the whole numbers that aggregates sum.
  { name: 'key-value writes', ask: (edge) => ({ ...pairs(edge), method: 'PUT', bodyBytes: 100 }) },
];

/** Most of its ten minutes go into filling the stores. A quick run takes one. */
export async function runStored({ quick, seed, progress }: StoredOptions): Promise<StoredReport> {
  const { few, many, rounds, roundMs } = quick ? PLAN.quick : PLAN.whole;
  const load = startIpcProcess('tools/bench/load/load-process.ts');
  const origin = startIpcProcess('tools/bench/harness/plain-origin.ts', [CACHE_CONTROL]);
  const stops = [load.stop, origin.stop];
  try {
    const { port } = await origin.ask<{ port: number }>();
    const start = async (keys: number) => {
      progress(`stored: filling a product with ${keys} pairs and as many responses`);
      const edge = await startEdgeProcess({
        config: {
          pools: { plain: { backends: [{ id: 'a', url: `http://127.0.0.1:${port}` }] } },
          routes: [{ id: 'plain', pool: 'plain', cache: { enabled: true } }],
          l1: { bytesMax: 0 },
        },
      });
      stops.push(edge.stop);
      await fillPairs(edge, keys);
      await fillCache(`${edge.url}/cached/`, keys);
      return { name: `${keys} keys`, keys, edge, pid: childRunning(edge.pid, 'workerd') };
    };
    const contenders = [await start(few), await start(many)];
    const large = contenders[1]?.edge as EdgeProcess;
    progress(`stored: aggregates over ${many} pairs`);
    const aggregates: AggregateRound[] = [];
    for (let n = 0; n < rounds; n++) aggregates.push(await aggregateRound(large, many, roundMs));
    const cpuMs = await aggregateCpuMs(large, contenders[1]?.pid ?? null, many);
    const kinds: Summary[][] = [];
    for (const { name, ask } of KINDS) {
      progress(`stored: ${name}`);
      const measured = new Map<string, Round[]>(contenders.map((one) => [one.name, []]));
      for (let n = 0; n < rounds; n++) {
        for (const contender of inTurn(contenders, n)) {
          const { edge, keys } = contender;
          const order = { ...ask(edge), addresses: keys, connections: CONNECTIONS, ms: roundMs };
          const turn = await takeGoodTurn(contender, () => load.ask<ClosedResult>(order));
          measured.get(contender.name)?.push(turn);
        }
      }
      const base = measured.get(contenders[0]?.name ?? '') ?? [];
      kinds.push([...measured].map(([of, results]) => summarize(`${name}, ${of}`, results, base)));
    }
    return {
      lab: 'stored',
      environment: describeEnvironment({ seed, quick }, ['workerd']),
      keys: { few, many },
      load: { connections: CONNECTIONS, rounds, roundMs },
      kinds,
      numbers: [
        ...KINDS.map(({ name }, i) =>
          row(
            `${name}: requests/s with ${many} keys against ${few}`,
            kinds[i]?.[1]?.perSecondRatio ?? Number.NaN,
            '×',
            '≥',
            RATIO_MIN,
          ),
        ),
        row(
          `aggregate over ${many} pairs`,
          median(aggregates.flatMap(({ aggregateMs }) => aggregateMs)),
          'ms',
          '≤',
          AGGREGATE_MS_MAX,
        ),
        ...(cpuMs === null ? [] : [row(`processor time of an aggregate over ${many} pairs`, cpuMs, 'ms')]),
        row('delay of writes meanwhile (p99 less p99)', delayOf(aggregates), 'ms', '≤', DELAY_MS_MAX),
      ],
    };
  } finally {
    for (const stop of stops.reverse()) await stop();
  }
}
