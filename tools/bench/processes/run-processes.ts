// The processes lab: what several workerd processes on one port give, and what they cost, compared to one process of the
// product. They take turns, round after round, so that other programs on the machine affect all of them. Ratios are
// computed within a round.

import { type EdgeProcess, startEdgeProcess } from '../harness/edge-process.ts';
import { startIpcProcess } from '../harness/ipc-process.ts';
import { type Round, type Summary, summarize } from '../harness/summarize.ts';
import { askOnce, inTurn, takeGoodTurn } from '../harness/taking-turns.ts';
import type { ClosedOrder, ClosedResult } from '../load/closed-round.ts';
import { describeEnvironment, type Environment } from '../report/environment.ts';
import { type NumberRow, row } from '../report/number-row.ts';

export interface ProcessesOptions {
  readonly quick: boolean;
  /** Only recorded: this lab draws no random numbers. */
  readonly seed: number;
  /** Receives one line at a time. */
  readonly progress: (line: string) => void;
}

export interface ProcessesReport {
  readonly lab: 'processes';
  readonly environment: Environment;
  readonly load: { readonly connections: number; readonly rounds: number; readonly roundMs: number };
  /** Ratios are relative to one process. */
  readonly workloads: readonly { readonly name: string; readonly summaries: readonly Summary[] }[];
  readonly numbers: readonly NumberRow[];
}

const CONNECTIONS = 32;
const WARM_UP_MS = 1_500;
const PLAN = { quick: { rounds: 4, roundMs: 500 }, whole: { rounds: 16, roundMs: 1_000 } };
/** Two serve together. With three, the first does nothing but run the objects. */
const PROCESSES = [1, 2, 3] as const;
const KEYS = 200;

/** A quick run takes about a minute instead of five. */
export async function runProcesses({ quick, seed, progress }: ProcessesOptions): Promise<ProcessesReport> {
  const { rounds, roundMs } = quick ? PLAN.quick : PLAN.whole;
  progress('processes: starting an origin and the product with 1, 2 and 3 processes');
  const load = startIpcProcess('tools/bench/load/load-process.ts');
  const origin = startIpcProcess('tools/bench/harness/plain-origin.ts', ['max-age=86400']);
  const stops = [load.stop, origin.stop];
  try {
    const { port } = await origin.ask<{ port: number }>();
    const config = {
      pools: { plain: { backends: [{ id: 'a', url: `http://127.0.0.1:${port}` }] } },
      routes: [
        { id: 'cached', match: { paths: ['/cached/*'] }, pool: 'plain', cache: { enabled: true } },
        { id: 'plain', pool: 'plain' },
      ],
    };
    const contenders: { readonly name: string; readonly edge: EdgeProcess }[] = [];
    for (const processes of PROCESSES) {
      const edge = await startEdgeProcess({ config, processes });
      stops.push(edge.stop);
      contenders.push({ name: nameOf(processes), edge });
    }
    const ask = (order: ClosedOrder) => load.ask<ClosedResult>(order);
    const workloads: ProcessesReport['workloads'][number][] = [];
    for (const [name, askedOf] of Object.entries(WORKLOADS)) {
      progress(`processes: ${name}`);
      for (const { name: contender, edge } of contenders) {
        await askOnce(contender, askedOf(edge));
        await ask({ ...askedOf(edge), connections: CONNECTIONS, ms: WARM_UP_MS });
      }
      const results = new Map(contenders.map((one): [string, Round[]] => [one.name, []]));
      for (let number = 0; number < rounds; number++) {
        for (const { name: contender, edge } of inTurn(contenders, number)) {
          const order = { ...askedOf(edge), connections: CONNECTIONS, ms: roundMs };
          const turn = await takeGoodTurn({ name: contender, pid: edge.pid }, () => ask(order));
          results.get(contender)?.push(turn);
        }
      }
      const base = results.get(nameOf(1)) ?? [];
      workloads.push({ name, summaries: [...results].map(([one, turns]) => summarize(one, turns, base)) });
    }
    return {
      lab: 'processes',
      environment: describeEnvironment({ seed, quick }, ['workerd']),
      load: { connections: CONNECTIONS, rounds, roundMs },
      workloads,
      numbers: numbersOf(workloads),
    };
  } finally {
    for (const stop of stops.reverse()) await stop();
  }
}

const nameOf = (processes: number): string => (processes === 1 ? 'one process' : `${processes} processes`);

type Asked = Omit<ClosedOrder, 'connections' | 'ms'>;

const pairsOf = ({ url, token }: EdgeProcess): Asked => ({
  url: `${url}/_roundel/v1/kv/lab/key-`,
  headers: { authorization: `Bearer ${token}` },
  addresses: KEYS,
});

/** Writes come before the reads of the same keys. */
const WORKLOADS: Readonly<Record<string, (edge: EdgeProcess) => Asked>> = {
  proxied: ({ url }) => ({ url: `${url}/plain/1` }),
  'hit in memory': ({ url }) => ({ url: `${url}/cached/`, addresses: 8 }),
  'key-value write': (edge) => ({ ...pairsOf(edge), method: 'PUT', bodyBytes: 1_024 }),
  'key-value read': pairsOf,
};

function numbersOf(workloads: ProcessesReport['workloads']): NumberRow[] {
  return workloads.flatMap(({ name, summaries }) =>
    summaries
      .filter((one) => one.name !== nameOf(1))
      .map((one) => row(`${name}, ${one.name}: requests/s against one process`, one.perSecondRatio, 'ratio')),
  );
}
