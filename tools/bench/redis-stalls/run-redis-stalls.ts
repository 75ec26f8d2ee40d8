// The redis-stalls lab: how long the most expensive Redis requests delay a cached page in the same process. The delay is
// measured in CPU time of workerd, so that other programs on the machine hardly change it.
import { Agent, get } from 'node:http';
import { setTimeout as sleep } from 'node:timers/promises';
import type { Command } from 'commander';
import type { EdgeProcess } from '../harness/edge-process.ts';
import type { LabOptions, LabReport } from '../harness/lab.ts';
import { cpuMicros } from '../harness/process-usage.ts';
import { sampleSite } from '../harness/sample-site.ts';
import { onTestbed } from '../harness/testbed.ts';
import { type NumberRow, row } from '../report/number-row.ts';
import { environmentText, numbersTable } from '../report/numbers-table.ts';
import { InputError } from '../support/input-error.ts';
import { median } from '../support/statistics.ts';
import { prepare } from './requests.ts';
import { titleOf, WORKLOADS, type Workload } from './workloads.ts';

export type RedisStallsReport = LabReport<'redis-stalls'>;

export interface RedisStallsFlags {
  readonly only?: string;
}

const GOAL_MS = 250;
/** Without a gap, the pages would take most of the CPU time. It adds at most this much to a delay. */
const PAGE_GAP_MS = 10;
const IDLE = { sampleMs: 1_000, cpuMsMax: 20, samplesMax: 30 };
const ROUNDS = { quick: 1, whole: 3 };

export function addRedisStallsOptions(command: Command): void {
  command.option('--only <text>', 'run the workloads whose name contains this text');
}

export async function runRedisStalls(options: LabOptions & RedisStallsFlags): Promise<RedisStallsReport> {
  const workloads = WORKLOADS.filter((workload) => titleOf(workload).includes(options.only ?? ''));
  if (workloads.length === 0) throw new InputError(`No workload has "${options.only}" in its name`);
  return onTestbed('redis-stalls', options, async (bed) => {
    const config = sampleSite((await bed.plainOrigin('cacheable')).url);
    const edge = await bed.edge({ config, redis: true });
    const agent = new Agent({ keepAlive: true, maxSockets: 1 });
    bed.keep({ stop: () => agent.destroy() });
    const getPage = () => sleep(PAGE_GAP_MS).then(() => getOk(`${edge.url}/cached/page`, agent));
    const numbers: NumberRow[] = [];
    for (const workload of workloads) {
      const rounds: Round[] = [];
      while (rounds.length < (options.quick ? ROUNDS.quick : ROUNDS.whole)) {
        rounds.push(await runRound(edge, workload, getPage));
      }
      const figure = titleOf(workload) + (rounds.some(({ isRefused }) => isRefused) ? ' (refused)' : '');
      const delayMs = median(rounds.map((round) => round.delayMs));
      bed.progress(`${figure}: ${delayMs.toFixed(0)} ms`);
      numbers.push(row(figure, delayMs, 'ms', '≤', GOAL_MS));
    }
    return { numbers };
  });
}

interface Round {
  readonly delayMs: number;
  readonly isRefused: boolean;
}

async function runRound(edge: EdgeProcess, workload: Workload, getPage: () => Promise<void>): Promise<Round> {
  const setup = prepare(edge, 'RESP', [['FLUSHDB'], ...(workload.setup?.() ?? [])]);
  await untilIdle(edge);
  const setupError = setup.errorIn(await setup.send());
  if (setupError !== null) throw new Error(`Cannot set up "${titleOf(workload)}": ${setupError}`);
  const request = prepare(edge, workload.via, workload.commands());
  await getPage();
  await untilIdle(edge);
  const { result, delayMs } = await longestDelay(request.send, getPage, () => cpuMsOf(edge));
  const error = request.errorIn(result);
  if (error !== null && !(workload.mayBeRefused && error.includes('limit'))) {
    throw new Error(`"${titleOf(workload)}" failed: ${error}`);
  }
  return { delayMs, isRefused: error !== null };
}

/** Requests pages one after another until `work` has ended. The delay is the most CPU time between two of them. */
export async function longestDelay<T>(
  work: () => Promise<T>,
  getPage: () => Promise<void>,
  cpuMs: () => number,
): Promise<{ readonly result: T; readonly delayMs: number }> {
  let [lastMs, delayMs, hasEnded] = [cpuMs(), 0, false];
  const working = work().finally(() => {
    hasEnded = true;
  });
  const pollPages = async () => {
    while (!hasEnded) {
      await getPage();
      const nowMs = cpuMs();
      [lastMs, delayMs] = [nowMs, Math.max(delayMs, nowMs - lastMs)];
    }
  };
  const [result] = await Promise.all([working, pollPages()]);
  return { result, delayMs };
}

/** Shards finish earlier writes and remove flushed keys in the background, which is no work of the next request. */
async function untilIdle(edge: EdgeProcess): Promise<void> {
  for (let i = 0; i < IDLE.samplesMax; i++) {
    const beforeMs = cpuMsOf(edge);
    await sleep(IDLE.sampleMs);
    if (cpuMsOf(edge) - beforeMs < IDLE.cpuMsMax) return;
  }
}

function cpuMsOf({ workerdPid }: EdgeProcess): number {
  const micros = workerdPid === null ? null : cpuMicros(workerdPid);
  if (micros === null) throw new Error('Cannot read the CPU time of workerd: this lab needs Linux');
  return micros / 1_000;
}

function getOk(url: string, agent: Agent): Promise<void> {
  return new Promise((resolve, reject) => {
    get(url, { agent }, (response) => {
      if (response.statusCode !== 200) reject(new Error(`The page has the status ${response.statusCode}`));
      response.on('end', resolve).on('error', reject).resume();
    }).on('error', reject);
  });
}

export function redisStallsTable({ environment, numbers }: RedisStallsReport): string {
  return [
    'Redis stalls: the longest delay of a cached page, in CPU time; one process, one shard of three replicas.',
    environmentText(environment),
    '',
    numbersTable(numbers),
  ].join('\n');
}
