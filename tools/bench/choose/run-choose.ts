// `bench choose`: compares the strategies on the user's own pool, and recommends one.
import { existsSync } from 'node:fs';
import { availableParallelism } from 'node:os';
import { resolve } from 'node:path';
import { pathToFileURL } from 'node:url';
import type { Config, Pool, PoolDocument } from '../../../core/config/schema/schema.ts';
import { isInRotation } from '../../../core/http/origins/in-rotation.ts';
import { STRATEGY_TYPES } from '../../../core/strategy-traits.ts';
import { plain } from '../../../core/support/text/plain-text.ts';
import { PROJECT_FILE } from '../../../local/start/config/config-bytes.ts';
import { checkedConfig } from '../../../local/start/config/config-file.ts';
import { programFile } from '../../../local/support/repository.ts';
import { inThreads } from '../harness/in-threads.ts';
import type { LabOptions } from '../harness/lab.ts';
import { readLogText } from '../replay/log-text.ts';
import { readConfig } from '../replay/replay-options.ts';
import { describeEnvironment, type Environment } from '../report/environment.ts';
import { InputError } from '../support/input-error.ts';
import { buildModel, type DescribedModel, poolNameIn } from './build-model.ts';
import { type Candidate, candidatesFor, hashes } from './candidates.ts';
import type { ChooseFlags } from './choose-options.ts';
import type { RowTask } from './choose-thread.ts';
import type { LiveOptions, LiveResult } from './live-run.ts';
import { type LogReading, readTraffic } from './logged-traffic.ts';
import { type MeasuredPool, measurePool } from './measured-pool.ts';
import {
  byScenario,
  capacityOf,
  hasOneBackend,
  inServiceOf,
  type Model,
  SCENARIOS,
  type Scenario,
} from './model.ts';
import { type Recommendation, type Row, recommend } from './recommend.ts';
import { quantileMs } from './service-time.ts';
import type { RunLength } from './trace.ts';

export interface ChooseReport {
  readonly lab: 'choose';
  readonly environment: Environment;
  /** Empty for the example pool. */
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
  /** The comparison on the example pool, if the user's has one backend. */
  readonly example?: ChooseReport;
  /** Why `--live` failed, in the form in which `--json` reports every error. */
  readonly error?: { readonly code: 'failed'; readonly message: string };
}

const THREAD = pathToFileURL(programFile('tools/bench/choose/choose-thread.ts'));
const EXAMPLE = { backends: ['a', 'b', 'c'].map((id) => ({ id, url: `http://${id}.invalid` })) };
const REPLICATIONS = 8;
const REPLICATIONS_MIN = 4;
const REQUESTS = 4_000;
/** From this share of the capacity on, queues take longer to reach their usual length. */
const BUSY = { load: 0.75, requests: 10_000 };
/** An example should be quick, and its differences are far above the noise. */
const EXAMPLE_REQUESTS = 2_500;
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
  const { config: file = PROJECT_FILE, accessLog, url, host, scheme } = flags;
  const { progress } = options;
  const isAsked = (flags.config ?? flags.pool ?? url) !== undefined;
  const config =
    isAsked || existsSync(resolve(folder, file)) ? readConfig(resolve(folder, file), file) : null;
  if (config === null || !(isAsked || Object.keys(config.pools).length > 0)) {
    if (accessLog !== undefined)
      throw new InputError(
        "--access-log needs your pool: name a configuration with --config. `roundel config get` prints a running server's",
      );
    const why = `This folder has no ${file} with a pool, so this is an example. Name your own file with --config.`;
    return compareOnExample(why, flags, options);
  }
  const name = poolNameIn(config, flags.pool);
  if (url !== undefined) progress('choose: reading the statistics of the deployment');
  const measured = url === undefined ? null : await measurePool({ ...flags, url }, name);
  if (accessLog !== undefined) progress(`choose: reading ${accessLog}`);
  const key = flags.key ?? (config.pools[name] as Pool).strategy.key;
  const readFrom = (log: string) =>
    readTraffic(
      { name: log, text: readLogText(resolve(folder, log), log), host, scheme },
      config,
      name,
      key,
      progress,
    );
  const log = accessLog === undefined ? null : readFrom(accessLog);
  const { model } = buildModel(config, name, flags, log, measured);
  // An overload and a live run say something about a single backend too.
  if (!hasOneBackend(model) || model.rate >= capacityOf(model, 'steady') || flags.live || flags.liveSeconds)
    return { ...(await compareOn(config, name, flags, options, log, measured)), config: file };
  const why = `Pool ${plain(name)} has one backend, so its strategy makes no difference. This compares an example pool of three.`;
  progress(`choose: ${why}`);
  const [own, example] = await Promise.all([
    compareOn(
      config,
      name,
      { requests: EXAMPLE_REQUESTS, ...flags },
      { ...options, quick: true, progress() {} },
      log,
      measured,
    ),
    compareOnExample(why, forAnyPool(flags), options),
  ]);
  return { ...own, environment: example.environment, config: file, example };
}

export async function compareOnExample(
  why: string,
  flags: ChooseFlags,
  options: LabOptions,
): Promise<ChooseReport> {
  const isSized = flags.rate ?? flags.concurrency;
  const report = await compareOn(
    configOf('example', EXAMPLE),
    'example',
    { ...(!isSized && { requests: EXAMPLE_REQUESTS }), ...flags },
    options,
  );
  return { ...report, notes: [why, ...report.notes] };
}

/** Without what concerns particular backends. */
function forAnyPool({
  backends: _,
  serviceMs,
  serviceP99Ms,
  concurrency,
  ...flags
}: ChooseFlags): ChooseFlags {
  const general = Object.entries({ serviceMs, serviceP99Ms, concurrency }).flatMap(([flag, values]) =>
    values?.has('') ? [[flag, new Map([['', values.get('')]])]] : [],
  );
  return { ...flags, ...Object.fromEntries(general) };
}

/** A configuration that sends every request to this pool. */
export function configOf(name: string, pool: PoolDocument): Config {
  const document = { pools: { [name]: pool }, routes: [{ id: 'all', pool: name }] };
  return checkedConfig(Buffer.from(JSON.stringify(document)), name).config;
}

async function compareOn(
  config: Config,
  name: string,
  flags: ChooseFlags,
  options: LabOptions & Pick<LiveOptions, 'rateMax'>,
  log: LogReading | null = null,
  measured: MeasuredPool | null = null,
): Promise<ChooseReport> {
  const { model, sources, notes } = buildModel(config, name, flags, log, measured);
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
  // With one backend, all strategies do the same.
  const distinct = hasOneBackend(model) ? candidates.slice(0, 1) : candidates;
  const tasks: RowTask[] = distinct.map((candidate) => ({ candidate, model, length, seeds }));
  const simulated = await inThreads<RowTask, Row>(
    THREAD,
    tasks,
    Math.min(8, availableParallelism()),
    (task) =>
      progress(`choose: simulating ${task.candidate.name} (${tasks.indexOf(task) + 1} of ${tasks.length})`),
  );
  const rows = candidates.map(
    (candidate, i) =>
      simulated[i] ?? {
        ...(simulated[0] as Row),
        ...candidate,
        keysMovedRatio: hashes(candidate.strategy) ? 1 : null,
      },
  );
  // An overload has no latency to compare, and its queues would take long to drain.
  const served = rows
    .flatMap((row) => SCENARIOS.map((scenario) => ({ ...row, ...row[scenario], scenario })))
    .filter(({ p99Ms }) => p99Ms !== null);
  const remarks = [
    served.length > 0 &&
      length.requests < (SERVICES / 4) * inServiceOf(model) &&
      'The runs are short for so large a pool, so latencies may be too low. Raise --requests.',
    served.length === 0 && live !== null && 'Nothing was run live, since every strategy is overloaded.',
  ];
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
    notes: [...notes, ...remarks.filter((note) => note !== false)],
    live: null,
    ...(served.length > 0 &&
      (await live?.runLive(model, served, { ...options, seconds: flags.liveSeconds ?? null }).then(
        (result) => ({ live: result }),
        ({ message }: Error) => ({
          error: { code: 'failed', message: `Cannot finish --live: ${message}` } as const,
        }),
      ))),
  };
}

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
  const least = model.rate < BUSY.load * capacityOf(model, 'steady') ? REQUESTS : BUSY.requests;
  const wanted = Math.max(least / (quick ? 2 : 1), SERVICES * inService, 20 * model.isolates);
  const warmUpRatio = Math.max(0.1, (WARM_UP_SERVICES * inService) / wanted);
  const affordable = budget / (1 + warmUpRatio);
  const replications = Math.min(REPLICATIONS, Math.max(REPLICATIONS_MIN, Math.floor(affordable / wanted)));
  const requests = given ?? Math.round(Math.min(wanted, affordable / replications) / 100) * 100;
  const length: RunLength = { warmUp: Math.ceil(requests * warmUpRatio), requests };
  return { length, replications: quick ? REPLICATIONS_MIN : replications };
}
