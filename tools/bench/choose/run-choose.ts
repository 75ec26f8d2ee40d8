// `bench choose`: compares the strategies on the user's own pool, and recommends one.
import { availableParallelism } from 'node:os';
import { resolve } from 'node:path';
import { pathToFileURL } from 'node:url';
import type { Config, Pool } from '../../../core/config/schema/schema.ts';
import { STRATEGY_TYPES } from '../../../core/config/schema/strategy-schema.ts';
import { isInRotation } from '../../../core/in-rotation.ts';
import { plain } from '../../../core/text/plain-text.ts';
import { programFile } from '../../../local/support/repository.ts';
import { inThreads } from '../harness/in-threads.ts';
import type { LabOptions } from '../harness/lab.ts';
import { readLogText } from '../replay/log-text.ts';
import { readConfig } from '../replay/replay-options.ts';
import { describeEnvironment, type Environment } from '../report/environment.ts';
import { InputError } from '../support/input-error.ts';
import { buildModel, type DescribedModel, poolNameIn } from './build-model.ts';
import { type Candidate, candidatesFor, hashes } from './candidates.ts';
import { cellOf } from './cell.ts';
import type { ChooseFlags } from './choose-options.ts';
import type { LiveOptions, LiveResult } from './live-run.ts';
import { readTraffic } from './logged-traffic.ts';
import { measurePool } from './measured-pool.ts';
import { capacityOf, inServiceOf, type Model, SCENARIOS, type Scenario } from './model.ts';
import { type Recommendation, type Row, recommend } from './recommend.ts';
import { quantileMs } from './service-time.ts';
import type { CellResult, CellTask } from './simulate-pool.ts';
import type { RunLength } from './trace.ts';

export interface ChooseReport {
  readonly lab: 'choose';
  readonly environment: Environment;
  readonly config: string;
  readonly pool: string;
  /** Those in rotation. */
  readonly backends: readonly {
    readonly id: string;
    readonly weight: number;
    readonly priority: number;
    readonly concurrency: number;
    readonly serviceMs: number;
    readonly serviceP99Ms: number;
  }[];
  /** In requests per second. */
  readonly rate: number;
  readonly capacity: Record<Scenario, number>;
  readonly isolates: number;
  readonly key: readonly string[];
  readonly sources: DescribedModel['sources'];
  /** The id of the backend that leaves. Unless a strategy hashes, it is also the slow and the dead one. */
  readonly troubled: string;
  readonly slowdown: number;
  readonly replications: number;
  /** In each replication. */
  readonly requests: number;
  readonly rows: readonly Row[];
  readonly recommendation: Recommendation;
  readonly notes: readonly string[];
  readonly live: LiveResult | null;
}

const THREAD = pathToFileURL(programFile('tools/bench/choose/choose-thread.ts'));
const REPLICATIONS = 8;
const REPLICATIONS_MIN = 4;
const REQUESTS = 10_000;
/** In mean service times: how long queues get to fill, and how long a replication should last. */
const WARM_UP_SERVICES = 8;
const SERVICES = 16;
/** The requests of one cell, which keep the command under a minute. Some strategies look at every backend. */
const requestsMax = (backends: number): number => 250_000 / (1 + backends / 200);

/** @param folder from which relative file names are resolved */
export async function runChoose(
  options: LabOptions,
  flags: ChooseFlags,
  folder: string,
): Promise<ChooseReport> {
  if (flags.config === undefined) throw new InputError('Cannot choose a strategy without --config FILE');
  const config = readConfig(resolve(folder, flags.config), flags.config);
  const name = poolNameIn(config, flags.pool);
  const { accessLog, url, host, scheme } = flags;
  if (url !== undefined) options.progress('choose: reading the statistics of the deployment');
  const measured = url === undefined ? null : await measurePool({ ...flags, url }, name);
  const readFrom = (file: string) => {
    options.progress(`choose: reading ${file}`);
    const log = { name: file, text: readLogText(resolve(folder, file), file), host, scheme };
    const key = flags.key ?? (config.pools[name] as Pool).strategy.key;
    return readTraffic(log, config, name, key, options.progress);
  };
  const described = buildModel(
    config,
    name,
    flags,
    accessLog === undefined ? null : readFrom(accessLog),
    measured,
  );
  return { ...(await compareOn(described, config, name, flags, options)), config: flags.config };
}

export async function compareOn(
  { model, sources, notes }: DescribedModel,
  config: Config,
  name: string,
  flags: ChooseFlags,
  options: LabOptions & Pick<LiveOptions, 'rateMax'>,
): Promise<ChooseReport> {
  const { seed, quick, progress } = options;
  const { pool, servers, rate, isolates, slowdown } = model;
  const current = (config.pools[name] as Pool).strategy;
  const keysSplit = config.routes.some(({ split }) => split?.[0]?.pool === name);
  const candidates = selected(candidatesFor(current, pool.strategy.key, keysSplit), flags.strategy);
  // Only then is the code for workerd loaded.
  const live = flags.live || flags.liveSeconds ? await import('./live-run.ts') : null;
  live?.checkLive(model);
  const { length, replications } = planOf(model, quick, flags.requests);
  const seeds = Array.from({ length: replications }, (_, i) => 7_919 * seed + i);
  const rows = await simulateRows(model, candidates, length, seeds, progress);
  // An overload has no latency to compare, and its queues would take long to drain.
  const served = rows.flatMap((row) =>
    SCENARIOS.filter((scenario) => row[scenario].p99Ms !== null).map((scenario) => ({
      ...row,
      scenario,
      troubled: row[scenario].troubled,
    })),
  );
  const isShort = length.requests < (SERVICES / 4) * inServiceOf(model) && served.length > 0;
  return {
    lab: 'choose',
    environment: describeEnvironment({ seed, quick }, live ? ['workerd'] : []),
    config: '',
    pool: name,
    backends: pool.backends.flatMap((backend, index) => {
      const { id, weight, priority } = backend;
      const server = servers[index];
      if (!server || !isInRotation(backend)) return [];
      const { concurrency, meanMs: serviceMs } = server;
      return [{ id, weight, priority, concurrency, serviceMs, serviceP99Ms: quantileMs(server, 0.99) }];
    }),
    rate,
    capacity: byScenario((scenario) => capacityOf(model, scenario)),
    isolates,
    key: pool.strategy.key,
    sources,
    troubled: pool.backends[model.troubled]?.id ?? '',
    slowdown,
    replications,
    requests: length.requests,
    rows,
    recommendation: recommend(model, rows, hashes(current) || flags.key !== undefined),
    notes: [
      ...notes,
      ...(isShort
        ? ['The runs are short for so large a pool, so latencies may be too low. Raise --requests.']
        : []),
      ...(live && served.length === 0 ? ['Nothing was run live, since every strategy is overloaded.'] : []),
    ],
    live:
      live && served.length > 0
        ? await live.runLive(model, served, { ...options, seconds: flags.liveSeconds ?? null })
        : null,
  };
}

const byScenario = <T>(of: (scenario: Scenario) => T): Record<Scenario, T> => ({
  steady: of('steady'),
  slow: of('slow'),
  dead: of('dead'),
});

function selected(all: readonly Candidate[], types: readonly string[] | undefined): readonly Candidate[] {
  const unknown = types?.find((type) => !STRATEGY_TYPES.some((known) => known === type));
  if (unknown !== undefined)
    throw new InputError(`There is no strategy '${plain(unknown)}', only: ${STRATEGY_TYPES.join(', ')}`);
  return all.filter(({ isCurrent, strategy }) => isCurrent || (types?.includes(strategy.type) ?? true));
}

/** Depends on the model alone, so that a seed gives the same figures on every machine. */
function planOf(model: Model, quick: boolean, given: number | undefined) {
  const inService = Math.min(
    inServiceOf(model),
    model.servers.reduce((all, one) => all + one.concurrency, 0),
  );
  const budget = requestsMax(model.servers.length) / (quick ? 2 : 1);
  const wanted = Math.max(REQUESTS / (quick ? 2 : 1), SERVICES * inService, 20 * model.isolates);
  const warmUpRatio = Math.max(0.1, (WARM_UP_SERVICES * inService) / wanted);
  const affordable = budget / (1 + warmUpRatio);
  const replications = Math.min(REPLICATIONS, Math.max(REPLICATIONS_MIN, Math.floor(affordable / wanted)));
  const requests = given ?? Math.round(Math.min(wanted, affordable / replications) / 100) * 100;
  const length: RunLength = { warmUp: Math.ceil(requests * warmUpRatio), requests };
  return { length, replications: quick ? REPLICATIONS_MIN : replications };
}

async function simulateRows(
  model: Model,
  candidates: readonly Candidate[],
  length: RunLength,
  seeds: readonly number[],
  progress: LabOptions['progress'],
): Promise<Row[]> {
  const tasks = candidates.flatMap(({ name, strategy }, i) =>
    SCENARIOS.map((scenario) => ({
      model,
      strategy,
      scenario,
      length,
      seeds,
      label: `${name} (${i + 1} of ${candidates.length})`,
    })),
  );
  const results = await inThreads<CellTask & { label: string }, CellResult>(
    THREAD,
    tasks,
    Math.min(8, availableParallelism()),
    ({ scenario, label }) => {
      if (scenario === 'steady') progress(`choose: simulating ${label}`);
    },
  );
  return candidates.map((candidate, i) => {
    const resultOf = (scenario: Scenario) =>
      results[i * SCENARIOS.length + SCENARIOS.indexOf(scenario)] as CellResult;
    const cells = byScenario((scenario) => {
      const { runs, troubled } = resultOf(scenario);
      return cellOf({ ...model, troubled }, scenario, runs);
    });
    return { ...candidate, ...cells, keysMovedRatio: resultOf('steady').keysMovedRatio };
  });
}
