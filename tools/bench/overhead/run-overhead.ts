// The overhead lab: the cost of proxying through the product compared to a Worker that only passes requests on, on
// the same plain workerd and with the same origin. The contenders take turns, round after round, so that other
// programs on the machine affect all of them. Ratios are computed within a round.

import { startBareWorkers } from '../harness/bare-workers.ts';
import { childRunning } from '../harness/cpu-time.ts';
import { type EdgeProcess, startEdgeProcess } from '../harness/edge-process.ts';
import { startIpcProcess } from '../harness/ipc-process.ts';
import { type Round, type Summary, summarize } from '../harness/summarize.ts';
import { inTurn, takeGoodTurn } from '../harness/taking-turns.ts';
import type { ClosedResult } from '../load/closed-round.ts';
import { describeEnvironment, type Environment } from '../report/environment.ts';
import { type NumberRow, row } from '../report/number-row.ts';

export interface OverheadOptions {
  readonly quick: boolean;
  /** Only recorded: this lab draws no random numbers. */
  readonly seed: number;
  /** Receives one line at a time. */
  readonly progress: (line: string) => void;
}

export interface OverheadReport {
  /** The telemetry lab has the same kind of report. */
  readonly lab: 'overhead' | 'telemetry';
  readonly environment: Environment;
  readonly load: { readonly connections: number; readonly rounds: number; readonly roundMs: number };
  /** The name of the bare pass-through Worker among the contenders. */
  readonly base: string;
  readonly contenders: readonly Summary[];
  readonly numbers: readonly NumberRow[];
}

interface Contender {
  readonly name: string;
  readonly url: string;
  /** The process id of its workerd; null if the system does not tell. */
  readonly pid: number | null;
}

const CONNECTIONS = 32;
const WARM_UP_MS = 2_000;
const PLAN = { quick: { rounds: 6, roundMs: 1_000 }, whole: { rounds: 20, roundMs: 2_000 } };

const BASE = 'bare pass-through Worker';
const PRODUCT = 'roundel, defaults';
/** The product's requests per second divided by those of the bare Worker. */
const GOAL_RATIO = 0.85;

/** A quick run takes about 40 s instead of three minutes. */
export async function runOverhead({ quick, seed, progress }: OverheadOptions): Promise<OverheadReport> {
  const { rounds, roundMs } = quick ? PLAN.quick : PLAN.whole;
  progress('overhead: starting an origin, the bare Workers and the product');
  const origin = startIpcProcess('tools/bench/harness/plain-origin.ts');
  const load = startIpcProcess('tools/bench/load/load-process.ts');
  const stops = [load.stop, origin.stop];
  try {
    const { port } = await origin.ask<{ port: number }>();
    const originUrl = `http://127.0.0.1:${port}`;
    const bare = await startBareWorkers(originUrl);
    stops.push(bare.stop);
    const edge = await startEdgeProcess();
    stops.push(edge.stop);
    await configure(edge, originUrl);
    const product = childRunning(edge.pid, 'workerd');
    const contenders: Contender[] = [
      { name: 'constant response', url: bare.constantUrl, pid: bare.pid },
      { name: BASE, url: bare.passThroughUrl, pid: bare.pid },
      { name: PRODUCT, url: `${edge.url}/plain/1`, pid: product },
      { name: 'roundel, exposeBackend', url: `${edge.url}/exposed/1`, pid: product },
    ];
    const ask = (url: string, ms: number) => load.ask<ClosedResult>({ url, connections: CONNECTIONS, ms });
    progress('overhead: warming up');
    for (const { url } of contenders) await ask(url, WARM_UP_MS);
    const results = new Map(contenders.map(({ name }): [string, Round[]] => [name, []]));
    for (let number = 0; number < rounds; number++) {
      progress(`overhead: round ${number + 1} of ${rounds}`);
      for (const contender of inTurn(contenders, number)) {
        const turn = await takeGoodTurn(contender, () => ask(contender.url, roundMs));
        results.get(contender.name)?.push(turn);
      }
    }
    const base = results.get(BASE) ?? [];
    const summaries = [...results].map(([name, turns]) => summarize(name, turns, base));
    return {
      lab: 'overhead',
      environment: describeEnvironment({ seed, quick }, ['workerd']),
      load: { connections: CONNECTIONS, rounds, roundMs },
      base: BASE,
      contenders: summaries,
      numbers: numbersOf(summaries),
    };
  } finally {
    for (const stop of stops.reverse()) await stop();
  }
}

/**
 * Configures a pool of four backends that are all the same origin. So the cost of choosing is included, and
 * connecting costs the same for all contenders.
 */
function configure(edge: EdgeProcess, originUrl: string): Promise<void> {
  const backends = ['a', 'b', 'c', 'd'].map((id) => ({ id, url: originUrl }));
  return edge.configure({
    pools: { plain: { backends } },
    routes: [
      {
        id: 'exposed',
        match: { paths: ['/exposed/*'] },
        pool: 'plain',
        response: { exposeBackend: true },
      },
      { id: 'plain', pool: 'plain' },
    ],
  });
}

function numbersOf(summaries: readonly Summary[]): NumberRow[] {
  const product = summaries.find(({ name }) => name === PRODUCT);
  const base = summaries.find(({ name }) => name === BASE);
  if (!product || !base) return [];
  const numbers = [
    row('requests/s against the bare Worker', product.perSecondRatio, 'ratio', '≥', GOAL_RATIO),
  ];
  if (product.cpuMicros !== null && base.cpuMicros !== null) {
    numbers.push(row('CPU time a request over the bare Worker', product.cpuMicros - base.cpuMicros, 'µs'));
  }
  return numbers;
}
