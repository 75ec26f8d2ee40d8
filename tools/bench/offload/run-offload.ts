// The offload lab: how many requests and bytes reach the origin behind Roundel, nginx and Varnish, for the same visitors,
// and how long these wait for slow pages.

import type { LabOptions, LabReport } from '../harness/lab.ts';
import { onTestbed } from '../harness/testbed.ts';
import { bytesText, type NumberRow, row } from '../report/number-row.ts';
import { environmentText, numbersTable, tableOf } from '../report/numbers-table.ts';
import { sum } from '../support/statistics.ts';
import { type Cache, CONTENDERS, type ContenderName, ROUTE_TTL_SECONDS } from './contenders.ts';
import { play, playArrivals, type Tally } from './play.ts';
import { Site, SLOW, STYLES, WITH_TTL } from './site.ts';
import { arrivalsOf, KINDS, periodsOf, stampede } from './visitors.ts';
import { type SlowRun, waitFigures, waitNumbers, waitsTable } from './waits.ts';

export interface Run extends Tally {
  readonly contender: ContenderName;
  /** The name of a site's style, or of a stampede. */
  readonly workload: string;
}

export interface OffloadReport extends LabReport<'offload'> {
  readonly runs: readonly Run[];
  readonly slowRuns: readonly SlowRun[];
  readonly skipped: readonly string[];
}

const STAMPEDES = [
  { name: '150 concurrent misses of a new page', period: stampede(false), goal: 5 },
  { name: '150 concurrent misses once the coding is known', period: stampede(true), goal: 1 },
];

const fetchesOf = ({ fetches }: Tally) => sum(Object.values(fetches));
const noBots = (tally: Tally) => fetchesOf(tally) - (tally.fetches.bot ?? 0);

export function runOffload(options: LabOptions): Promise<OffloadReport> {
  const { quick, seed } = options;
  const workloads = [
    ...STYLES.map((style, i) => {
      const periods = quick ? periodsOf(`/${i}`, seed, 1, 150) : periodsOf(`/${i}`, seed, 2, 750);
      return { name: style.name, style, periods };
    }),
    ...STAMPEDES.map(({ name, period }) => ({ name, style: WITH_TTL, periods: [period] })),
  ];
  return onTestbed('offload', options, async (bed) => {
    const skipped = new Set<string>();
    const started: { contender: ContenderName; site: Site; cache: Cache }[] = [];
    for (const contender of Object.keys(CONTENDERS) as ContenderName[]) {
      const site = bed.keep(new Site());
      const cache = await CONTENDERS[contender](await site.listen());
      if ('reason' in cache) skipped.add(`${cache.name}: ${cache.reason}`);
      else started.push({ contender, site, cache: bed.keep(cache) });
    }
    const runs: Run[] = [];
    for (const { name, style, periods } of workloads) {
      bed.progress(name);
      // Nothing is timed, so all caches run at once.
      const playing = started.map(async ({ contender, site, cache }) => {
        return { contender, workload: name, ...(await play(cache, site, style, periods)) };
      });
      runs.push(...(await Promise.all(playing)));
    }
    bed.progress(SLOW.name);
    const arrivals = arrivalsOf(seed, quick ? 10_000 : 45_000);
    // The load is light, and caches that run at once meet the same stalls of the machine.
    const slowRuns = await Promise.all(
      started.map(async ({ contender, site, cache }) => {
        const { waits, ...tally } = await playArrivals(cache.url, site, arrivals);
        return { contender, ...tally, ...waitFigures(waits) };
      }),
    );
    const numbers = [...offloadNumbers(runs), ...waitNumbers(slowRuns)];
    return { runs, slowRuns, numbers, skipped: [...skipped] };
  });
}

/** A comparison with a contender that was skipped is left out. */
export function offloadNumbers(runs: readonly Run[]): NumberRow[] {
  const find = (contender: ContenderName, workload: string) =>
    runs.find((run) => run.contender === contender && run.workload === workload);
  const ratios = (figure: string, pair: ContenderName[], count: (tally: Tally) => number, goal: number) =>
    STYLES.flatMap(({ name }) => {
      const [ours, theirs] = pair.map((contender) => find(contender, name));
      return ours && theirs ? [row(`${figure}: ${name}`, count(ours) / count(theirs), '×', '≤', goal)] : [];
    });
  const own = runs.filter(({ contender }) => contender.startsWith('Roundel'));
  return [
    ...ratios('defaults against nginx', ['Roundel, cache.enabled', 'nginx, default'], fetchesOf, 1),
    ...ratios('recipe against Varnish, no bots', ['Roundel, first recipe', 'Varnish, tuned'], noBots, 1.05),
    ...STAMPEDES.flatMap(({ name, goal }) => {
      const run = find('Roundel, cache.enabled', name);
      return run ? [row(name, fetchesOf(run), 'count', '≤', goal)] : [];
    }),
    row('personal pages for the wrong client', sum(own.map((run) => run.verdicts.leaked)), 'count', '≤', 0),
    row('other wrong responses', sum(own.map((run) => run.verdicts.wrong)), 'count', '≤', 0),
  ];
}

export function offloadTable({ environment, runs, slowRuns, numbers, skipped }: OffloadReport): string {
  const tables = [...new Set(runs.map(({ workload }) => workload))].map((workload) => {
    const own = runs.filter((run) => run.workload === workload);
    const kinds = KINDS.filter((kind) => own.some(({ fetches }) => kind in fetches));
    const requests = sum(Object.values(own[0]?.verdicts ?? {}));
    const rows = own.map((run) => {
      const { leaked, anonymous, wrong } = run.verdicts;
      const byKind = kinds.map((kind) => run.fetches[kind] ?? 0);
      return [run.contender, fetchesOf(run), bytesText(run.bytes), ...byKind, leaked, anonymous, wrong];
    });
    const head = ['', 'fetches', 'bytes', ...kinds, 'leaked', 'anonymous', 'wrong'];
    const cells = rows.map((values) => values.map(String));
    return `${workload}, ${requests} requests\n${tableOf(head, cells)}\n`;
  });
  const isSlow = runs.some(({ longestPeriodMs }) => longestPeriodMs > 1_000 * ROUTE_TTL_SECONDS);
  return [
    'Offload: what reaches the origin, in all and by the kind of visitor that caused it.',
    "leaked: another user's page. anonymous: the public page for a signed-in user. wrong: any other fault.",
    environmentText(environment, false),
    ...skipped.map((line) => `Skipped ${line}`),
    ...(isSlow ? ['The machine was so slow that pages without a TTL of their own may have expired.'] : []),
    '',
    ...tables,
    waitsTable(slowRuns),
    numbersTable(numbers),
  ].join('\n');
}
