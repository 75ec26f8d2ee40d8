// Summarizes the rounds of the live lab, without any input or output.

import type { Turn } from '../harness/compare.ts';
import { summarize } from '../harness/summarize.ts';
import type { OpenResult } from '../load/open-round.ts';
import { type NumberRow, row } from '../report/number-row.ts';
import { median, quantile, sum } from '../support/statistics.ts';
import { BESIDE_MISSES, STALLS, WORKLOADS, type WorkloadName } from './workloads.ts';

export type ClosedTurn = Omit<Turn, 'bodyBytes' | 'elapsedMs'>;

export interface Throughput {
  /** Medians over the turns. The ratio to the base is computed within each round. */
  readonly perSecond: number;
  readonly ratio: number;
  readonly requests: number;
  readonly failures: number;
  /** The mean of all turns: a median would leave out full garbage collections and batches of writes. */
  readonly cpuMicros: number | null;
  /** The share of one core that the load used. Near 1, the load itself was the limit. */
  readonly loadCores: number;
  /** How many requests origins received per request to the contender. */
  readonly originRatio: number;
  /**
   * The requests to the busiest origin divided by the average of all that received any; null if only one or none did.
   */
  readonly busiestOrigin: number | null;
}

export interface Latency {
  readonly requests: number;
  readonly failures: number;
  /** In milliseconds, from when a request was due. Null if too many requests failed, or if there were too few. */
  readonly p50: number | null;
  readonly p99: number | null;
  readonly p999: number | null;
  /**
   * The median of the turns' own p99. A stall of some ten milliseconds in a single turn would decide the p99 of all
   * turns together, whatever caused it. Null if half of the turns have none.
   */
  readonly p99Turn: number | null;
  /** The ratios to the base's p50 and p99Turn; null if either is unknown. */
  readonly p50Ratio: number | null;
  readonly p99Ratio: number | null;
  /** The time in milliseconds within which 99 % of the requests were sent. This delay is not the contender's. */
  readonly lateP99: number;
}

/** `turns` and `base` are in the order of the rounds. */
export function throughputOf(turns: readonly ClosedTurn[], base: readonly ClosedTurn[]): Throughput {
  const requests = sum(turns.map((turn) => turn.requests));
  const { perSecond, perSecondRatio } = summarize('', turns, base);
  const isCpuKnown = turns.every((turn) => turn.cpuMicros !== null);
  const atOrigins = (turns[0]?.atOrigins ?? []).map((_, i) =>
    sum(turns.map((turn) => turn.atOrigins[i] ?? 0)),
  );
  // An origin that only received the few requests that fill a cache or check its health does not count.
  const usedOrigins = atOrigins.filter((count) => count > 0.01 * requests);
  return {
    perSecond,
    ratio: perSecondRatio,
    requests,
    failures: sum(turns.map(({ failures }) => failures)),
    cpuMicros: isCpuKnown ? sum(turns.map((turn) => (turn.cpuMicros ?? 0) * turn.requests)) / requests : null,
    loadCores: median(turns.map(({ perSecond, loadCpuMicros }) => (perSecond * loadCpuMicros) / 1e6)),
    originRatio: sum(atOrigins) / requests,
    busiestOrigin:
      usedOrigins.length < 2 ? null : (Math.max(...usedOrigins) * usedOrigins.length) / sum(usedOrigins),
  };
}

/**
 * The q-quantile of the times of all requests. The `failures` without a successful response count as longer than any
 * other. Null if the quantile falls among them, or if less than one request lies beyond it.
 */
export function waitedQuantile(tookMs: readonly number[], failures: number, q: number): number | null {
  const all = tookMs.length + failures;
  const rank = Math.ceil(q * all);
  if (all * (1 - q) < 1 - 1e-9 || rank > tookMs.length) return null;
  return [...tookMs].sort((a, b) => a - b)[rank - 1] ?? null;
}

const over = (own: number | null, base: number | null): number | null =>
  own === null || base === null ? null : own / base;

export function latencyOf(turns: readonly OpenResult[], base: readonly OpenResult[]): Latency {
  const quantilesOf = (of: readonly OpenResult[]) => {
    const tookMs = of.flatMap((turn) => turn.tookMs);
    const failures = sum(of.map((turn) => turn.failures));
    const at = (q: number) => waitedQuantile(tookMs, failures, q);
    // An unknown time counts as longer than any other.
    const turns99 = of.map(
      (turn) => waitedQuantile(turn.tookMs, turn.failures, 0.99) ?? Number.POSITIVE_INFINITY,
    );
    const middle = median(turns99);
    return {
      requests: tookMs.length + failures,
      failures,
      p50: at(0.5),
      p99: at(0.99),
      p999: at(0.999),
      p99Turn: Number.isFinite(middle) ? middle : null,
    };
  };
  const own = quantilesOf(turns);
  const ofBase = quantilesOf(base);
  return {
    ...own,
    p50Ratio: over(own.p50, ofBase.p50),
    p99Ratio: over(own.p99Turn, ofBase.p99Turn),
    lateP99: quantile(
      turns.flatMap(({ lateMs }) => lateMs),
      0.99,
    ),
  };
}

interface Named {
  readonly workload: WorkloadName;
  readonly contender: string;
}
export interface ThroughputRow extends Named, Throughput {
  readonly connections: number;
}
export interface LatencyRow extends Named, Latency {
  /** How many requests per second were due. */
  readonly rate: number;
}

/** The requests per second of a proxied GET compared to the bare pass-through Worker. */
const PROXY_GOAL = 0.45;
/** The p99 of memory hits beside stored misses, against none. */
const STALLS_GOAL = 5;
const PRODUCT = 'Roundel';

/** For every row of the product, the ratios to its base: requests per second, then the median time. */
export function numbersOf(throughput: readonly ThroughputRow[], latency: readonly LatencyRow[]): NumberRow[] {
  const ours = ({ contender }: { contender: string }) => contender.startsWith(PRODUCT);
  const ratios = throughput.filter(ours).map(({ workload, contender, connections, ratio }) => {
    const figure = `${workload}: requests/s of ${contender}, ${connections} connections`;
    return workload === 'proxy' ? row(figure, ratio, '×', '≥', PROXY_GOAL) : row(figure, ratio, '×');
  });
  const waits = latency
    .filter((one) => ours(one) && one.workload !== STALLS.name)
    .flatMap(({ workload, contender, rate, p50Ratio }) =>
      p50Ratio === null ? [] : [row(`${workload}: median wait with ${contender}, ${rate}/s`, p50Ratio, '×')],
    );
  const stalls = latency
    .filter((one) => ours(one) && one.contender.endsWith(BESIDE_MISSES))
    .flatMap(({ workload, contender, p99Ratio }) =>
      p99Ratio === null
        ? []
        : [row(`${workload}: p99 of hits with ${contender}`, p99Ratio, '×', '≤', STALLS_GOAL)],
    );
  const failures = [...throughput, ...latency].filter(ours).map((one) => one.failures);
  return [
    ...ratios,
    ...throughput.filter(ours).flatMap((own) => cpuOf(own, throughput)),
    ...waits,
    ...stalls,
    row(
      'failed requests of Roundel',
      failures.reduce((sum, count) => sum + count, 0),
      'count',
      '≤',
      0,
    ),
  ];
}

function cpuOf(own: ThroughputRow, all: readonly ThroughputRow[]): NumberRow[] {
  const { workload, contender, connections } = own;
  const goals = WORKLOADS.find(({ name }) => name === workload)?.cpuGoals;
  const base = all.find((one) => one.workload === workload && one.connections === connections);
  const ratio = over(base?.cpuMicros ?? null, own.cpuMicros);
  if (goals === undefined || ratio === null) return [];
  const figure = `${workload}: the base’s CPU over that of ${contender}, ${connections} connections`;
  return [row(figure, ratio, '×', '≥', goals[contender])];
}
