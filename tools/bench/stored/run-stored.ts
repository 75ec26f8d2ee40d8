// The lab of stored keys: whether the product stays as fast when it holds a hundred times as much, and what an
// aggregate over all of it and the disk cost. Requests go to all keys in turn, and the shards serve every one.

import { compare } from '../harness/compare.ts';
import type { EdgeProcess } from '../harness/edge-process.ts';
import { fillEntries } from '../harness/kv-load.ts';
import type { LabOptions, LabReport } from '../harness/lab.ts';
import { hits, NO_MEMORY_TIER, reads, sampleSite, writes } from '../harness/sample-site.ts';
import { comparisonText, type Load, loadOf, type Summary, summariesOf } from '../harness/summarize.ts';
import { onTestbed } from '../harness/testbed.ts';
import type { RequestSpec } from '../load/request-spec.ts';
import { row } from '../report/number-row.ts';
import { median } from '../support/statistics.ts';
import { type AggregateRound, aggregateCpuMs, aggregateRound, delayOf } from './aggregates.ts';
import { fillCache } from './fill.ts';
import { readPerHit, spacePerValue } from './footprint.ts';

export interface StoredReport extends LabReport<'stored'> {
  readonly keys: { readonly few: number; readonly many: number };
  readonly load: Load;
  /** Ratios are relative to few keys. */
  readonly kinds: readonly (readonly Summary[])[];
}

/** Filling the stores is the warm-up. */
const PLAN = {
  quick: { few: 100, many: 10_000, rounds: 3, roundMs: 1_000, warmUpMs: 0 },
  whole: { few: 1_000, many: 100_000, rounds: 8, roundMs: 1_500, warmUpMs: 0 },
};
const RATIO_MIN = 0.9;
const AGGREGATE_MS_MAX = 2_000;
const DELAY_MS_MAX = 20;

const SCENARIOS: Readonly<Record<string, (edge: EdgeProcess, keys: number) => RequestSpec>> = {
  'cached responses': hits,
  'key-value reads': (edge, addresses) => ({ ...reads(edge), addresses }),
  // Last, since they replace the integers that aggregates sum.
  'key-value writes': (edge, addresses) => ({ ...writes(edge), addresses, bodyBytes: 100 }),
};

export function runStored(options: LabOptions): Promise<StoredReport> {
  const { few, many, ...plan } = options.quick ? PLAN.quick : PLAN.whole;
  return onTestbed('stored', options, async (bed) => {
    bed.progress('bytes read and space taken');
    const numbers = [...(await readPerHit(bed)), ...(await spacePerValue(bed, many))];
    const config = { ...sampleSite((await bed.plainOrigin('cacheable')).url), ...NO_MEMORY_TIER };
    const start = async (keys: number) => {
      bed.progress(`filling a product with ${keys} entries and as many responses`);
      const edge = await bed.edge({ config });
      await fillEntries(edge.api, keys, (n) => String(n % 1_000));
      await fillCache(edge, keys);
      return { keys, edge };
    };
    const stores = [await start(few), await start(many)] as const;
    bed.progress(`aggregates over ${many} entries`);
    const aggregates: AggregateRound[] = [];
    for (let n = 0; n < plan.rounds; n++)
      aggregates.push(await aggregateRound(stores[1].edge, many, plan.roundMs));
    const cpuMs = await aggregateCpuMs(stores[1].edge, many);
    const kinds = [];
    for (const [name, requestsOf] of Object.entries(SCENARIOS)) {
      bed.progress(name);
      const contenders = stores.map(({ edge, keys }) => ({
        name: `${name}, ${keys} keys`,
        pid: edge.workerdPid,
        requestSpec: requestsOf(edge, keys),
      }));
      const summaries = summariesOf((await compare(bed, plan, [{ name, contenders }])).closed[0]);
      const ratio = summaries[1]?.perSecondRatio ?? Number.NaN;
      kinds.push(summaries);
      numbers.push(row(`${name}: requests/s with ${many} keys against ${few}`, ratio, '×', '≥', RATIO_MIN));
    }
    const ms = median(aggregates.flatMap(({ aggregateMs }) => aggregateMs));
    numbers.push(
      row(`aggregate over ${many} entries`, ms, 'ms', '≤', AGGREGATE_MS_MAX),
      ...(cpuMs === null ? [] : [row(`processor time of an aggregate over ${many} entries`, cpuMs, 'ms')]),
      row('delay of writes meanwhile (p99 less p99)', delayOf(aggregates), 'ms', '≤', DELAY_MS_MAX),
    );
    return { keys: { few, many }, load: loadOf(plan), kinds, numbers };
  });
}

export const storedTable = (report: StoredReport): string =>
  comparisonText(report, `${report.keys.few} keys`, [
    { name: 'stored keys', summaries: report.kinds.flat() },
  ]);
