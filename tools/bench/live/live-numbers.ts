// The figures of the live lab that answer the design's questions: ratios of contenders that took turns in one run.
import { type NumberRow, row } from '../report/number-row.ts';
import type { Latency, Throughput } from './live-figures.ts';
import type { WorkloadName } from './workloads.ts';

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

/**
 * The requests per second of a proxied GET compared to the bare pass-through Worker (docs/benchmarks.md says why the
 * goal is missed).
 */
const PROXY_GOAL = 0.85;
const PRODUCT = 'Roundel';

/** For every row of the product, the ratios to its base: requests per second, then the median time. */
export function numbersOf(throughput: readonly ThroughputRow[], latency: readonly LatencyRow[]): NumberRow[] {
  const ours = ({ contender }: { contender: string }) => contender.startsWith(PRODUCT);
  const ratios = throughput.filter(ours).map(({ workload, contender, connections, ratio }) => {
    const figure = `${workload}: requests/s of ${contender}, ${connections} connections`;
    return workload === 'proxy' ? row(figure, ratio, '×', '≥', PROXY_GOAL) : row(figure, ratio, '×');
  });
  const waits = latency
    .filter(ours)
    .flatMap(({ workload, contender, rate, p50Ratio }) =>
      p50Ratio === null ? [] : [row(`${workload}: median wait with ${contender}, ${rate}/s`, p50Ratio, '×')],
    );
  const failures = [...throughput, ...latency].filter(ours).map((one) => one.failures);
  return [
    ...ratios,
    ...waits,
    row(
      'failed requests of Roundel',
      failures.reduce((sum, count) => sum + count, 0),
      'count',
      '≤',
      0,
    ),
  ];
}
