// The overhead lab: the cost of proxying through the product, compared to a Worker that only passes requests on.
import { compare } from '../harness/compare.ts';
import type { LabOptions } from '../harness/lab.ts';
import { startPlainWorkers } from '../harness/plain-workers.ts';
import { proxied, sampleSite } from '../harness/sample-site.ts';
import { loadOf, ratioPlot, type SingleComparison, summariesOf } from '../harness/summarize.ts';
import { onTestbed } from '../harness/testbed.ts';
import { row } from '../report/number-row.ts';
import type { Plot } from '../report/plot.ts';

const PLAN = {
  quick: { rounds: 6, roundMs: 1_000, warmUpMs: 2_000 },
  whole: { rounds: 20, roundMs: 2_000, warmUpMs: 2_000 },
};
const BASE = 'bare pass-through Worker';
const PRODUCT = 'roundel, defaults';
/** The product's requests per second divided by those of the bare Worker. */
const GOAL_RATIO = 0.45;

export function runOverhead(options: LabOptions): Promise<SingleComparison<'overhead'>> {
  const plan = options.quick ? PLAN.quick : PLAN.whole;
  return onTestbed('overhead', options, async (bed) => {
    const origin = await bed.plainOrigin('uncacheable');
    const bare = bed.keep(await startPlainWorkers(origin.url));
    const { pools } = sampleSite(origin.url, ['a', 'b', 'c', 'd']);
    const routes = [
      { id: 'exposed', match: { paths: ['/exposed/*'] }, pool: 'plain', response: { exposeBackend: true } },
      { id: 'plain', pool: 'plain' },
    ];
    const edge = await bed.edge({ config: { pools, routes } });
    const contenders = [
      { name: 'constant response', pid: bare.pid, requestSpec: { url: bare.urlOf('constant') } },
      { name: BASE, pid: bare.pid, requestSpec: { url: bare.urlOf('pass-through') } },
      { name: PRODUCT, pid: edge.workerdPid, requestSpec: proxied(edge) },
      { name: 'roundel, exposeBackend', pid: edge.workerdPid, requestSpec: { url: `${edge.url}/exposed/1` } },
    ];
    const { closed } = await compare(bed, plan, [{ name: 'proxied', contenders }]);
    const summaries = summariesOf(closed[0], BASE);
    const [, base, product] = summaries;
    const numbers = [
      row(
        'requests/s against the bare Worker',
        product?.perSecondRatio ?? Number.NaN,
        'ratio',
        '≥',
        GOAL_RATIO,
      ),
    ];
    if (product?.cpuMicros && base?.cpuMicros) {
      numbers.push(row('CPU time a request over the bare Worker', product.cpuMicros - base.cpuMicros, 'µs'));
    }
    return { load: loadOf(plan), base: BASE, contenders: summaries, numbers };
  });
}

export function overheadPlots({ contenders, base }: SingleComparison<'overhead'>): Plot[] {
  const plot = (title: string, what: string, ratio: 'perSecondRatio' | 'cpuRatio') =>
    ratioPlot(
      { title, lead: `Times the ${what} of the ${base} in the same rounds`, base },
      contenders.map((one) => ({ label: one.name, values: [one[ratio]] })),
    );
  return [
    plot('Requests/s', 'requests/s', 'perSecondRatio'),
    ...(contenders.some(({ cpuRatio }) => cpuRatio !== null)
      ? [plot('CPU time of a request', 'CPU time', 'cpuRatio')]
      : []),
  ];
}
