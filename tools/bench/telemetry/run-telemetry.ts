// The telemetry lab: what counting and logging cost each proxied request, beside the same Worker without them. The contenders take
// turns, round after round, so that other programs on the machine affect all of them.
import { adoptConfig } from '../../../local/start/adopt-config.ts';
import { serveEdge } from '../../../local/workerd/serve-edge.ts';
import { openStateFolder } from '../../../local/workerd/state-folder.ts';
import { startIpcProcess } from '../harness/ipc-process.ts';
import { type Round, type Summary, summarize } from '../harness/summarize.ts';
import { inTurn, takeGoodTurn } from '../harness/taking-turns.ts';
import { removeFolder, temporaryFolder } from '../harness/temporary-folder.ts';
import type { ClosedResult } from '../load/closed-round.ts';
import type { OverheadOptions, OverheadReport } from '../overhead/run-overhead.ts';
import { describeEnvironment } from '../report/environment.ts';
import { type NumberRow, row } from '../report/number-row.ts';

const CONNECTIONS = 32;
const WARM_UP_MS = 2_000;
const PLAN = { quick: { rounds: 10, roundMs: 1_000 }, whole: { rounds: 30, roundMs: 2_000 } };

/** An edge without requests hands over at once; one that is in use does so every ten seconds, and that is to be measured. */
const KEEP_BUSY_EVERY_MS = 500;

const BASE = 'nothing counted';
const ALL = 'counters, events, access log';
/** Requests per second with all telemetry, divided by those without any. */
const GOAL_RATIO = 0.97;
/** The same for the processor time of a request in workerd, which other programs on the machine affect less. */
const GOAL_CPU_RATIO = 1.03;

/** A quick run takes about a minute. */
export async function runTelemetry({ quick, seed, progress }: OverheadOptions): Promise<OverheadReport> {
  const { rounds, roundMs } = quick ? PLAN.quick : PLAN.whole;
  progress('telemetry: starting an origin and three edges');
  const origin = startIpcProcess('tools/bench/harness/plain-origin.ts');
  const load = startIpcProcess('tools/bench/load/load-process.ts');
  const stops = [load.stop, origin.stop];
  try {
    const { port } = await origin.ask<{ port: number }>();
    const contenders: Contender[] = [];
    for (const { name, entry, variables } of [
      { name: BASE, entry: 'tools/bench/telemetry/silent-worker.ts', variables: {} },
      { name: 'counters and events', entry: 'worker/index.ts', variables: {} },
      { name: ALL, entry: 'worker/index.ts', variables: { ROUNDEL_ACCESS_LOG: 'all' } },
    ]) {
      const edge = await startContender(`http://127.0.0.1:${port}`, entry, variables);
      stops.push(edge.stop);
      contenders.push({ name, ...edge });
    }
    const ask = (url: string, ms: number) => load.ask<ClosedResult>({ url, connections: CONNECTIONS, ms });
    progress('telemetry: warming up');
    for (const { url } of contenders) await ask(url, WARM_UP_MS);
    const busy = setInterval(() => {
      for (const { url } of contenders)
        fetch(url).then(
          (response) => response.arrayBuffer(),
          () => {},
        );
    }, KEEP_BUSY_EVERY_MS);
    stops.push(async () => clearInterval(busy));
    const results = new Map(contenders.map(({ name }): [string, Round[]] => [name, []]));
    for (let number = 0; number < rounds; number++) {
      progress(`telemetry: round ${number + 1} of ${rounds}`);
      for (const contender of inTurn(contenders, number)) {
        results.get(contender.name)?.push(await takeGoodTurn(contender, () => ask(contender.url, roundMs)));
      }
    }
    const summaries = [...results].map(([name, turns]) => summarize(name, turns, results.get(BASE) ?? []));
    return {
      lab: 'telemetry',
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

function numbersOf(summaries: readonly Summary[]): NumberRow[] {
  const all = summaries.find(({ name }) => name === ALL);
  if (all === undefined) return [];
  const { perSecondRatio, cpuRatio } = all;
  const numbers = [
    row('requests/s with all telemetry against none', perSecondRatio, 'ratio', '≥', GOAL_RATIO),
  ];
  if (cpuRatio !== null) {
    numbers.push(row('CPU time a request, in the same way', cpuRatio, 'ratio', '≤', GOAL_CPU_RATIO));
  }
  return numbers;
}

interface Contender {
  readonly name: string;
  readonly url: string;
  readonly pid: number;
}

async function startContender(originUrl: string, entry: string, variables: Readonly<Record<string, string>>) {
  const folder = temporaryFolder('telemetry');
  const state = await openStateFolder(folder);
  const config = {
    pools: { plain: { backends: ['a', 'b', 'c', 'd'].map((id) => ({ id, url: originUrl })) } },
    routes: [{ id: 'plain', pool: 'plain' }],
  };
  const { urls, workerd } = await serveEdge({
    state,
    host: '127.0.0.1',
    ports: [0],
    variables: { ...variables, ROUNDEL_ADMIN_TOKEN: 'bench' },
    entry,
    prepare: (control) => adoptConfig(control, JSON.stringify(config), 'the configuration of the lab'),
  });
  return {
    url: `${urls[0]}/plain/1`,
    pid: workerd.pid,
    async stop() {
      await workerd.stop();
      state.release();
      removeFolder(folder);
    },
  };
}
