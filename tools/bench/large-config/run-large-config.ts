// The large-config lab: whether a request costs more on the last of thousands of routes, or among thousands of backends.
import type { ConfigDocument } from '../../../core/config/schema/schema.ts';
import { compare } from '../harness/compare.ts';
import type { LabOptions, LabReport } from '../harness/lab.ts';
import { comparisonText, type Load, loadOf, type Summary, summariesOf } from '../harness/summarize.ts';
import { onTestbed } from '../harness/testbed.ts';
import type { RequestSpec } from '../load/request-spec.ts';
import { type NumberRow, row } from '../report/number-row.ts';
import { median } from '../support/statistics.ts';
import { pickTimer } from './pick-cost.ts';

export interface LargeConfigReport extends LabReport<'large-config'> {
  readonly load: Load;
  /** Ratios are relative to the first route. */
  readonly tables: readonly { readonly name: string; readonly summaries: readonly Summary[] }[];
}

const PLAN = {
  quick: { rounds: 10, roundMs: 500, warmUpMs: 1_500 },
  whole: { rounds: 20, roundMs: 1_000, warmUpMs: 2_000 },
};
const ROUTES = 5_000;
const BACKENDS = { few: 4, many: 2_000 };
const GOAL = { route: 1.2, pick: 2 };
const BASE = 'first route';

interface Table {
  readonly name: string;
  readonly defaults?: ConfigDocument['routeDefaults'];
  matchOf(n: number): { hosts?: string[]; paths?: string[] };
  requestTo(edgeUrl: string, n: number): RequestSpec;
}

export const TABLES: readonly Table[] = [
  {
    name: 'hosts',
    matchOf: (n) => ({ hosts: [`t${n}.shop.test`] }),
    requestTo: (url, n) => ({ url, host: `t${n}.shop.test` }),
  },
  {
    name: 'path prefixes on one host',
    matchOf: (n) => ({ hosts: ['shop.test'], paths: [`/tenants/${n}/*`] }),
    requestTo: (url, n) => ({ url: `${url}/tenants/${n}/page`, host: 'shop.test' }),
  },
  {
    name: 'wildcard hosts with deny, behind a proxy',
    defaults: { deny: ['192.0.2.0/24'], request: { trustedProxies: ['127.0.0.1'] } },
    matchOf: (n) => ({ hosts: [`*.t${n}.test`] }),
    requestTo: (url, n) => ({ url, headers: { 'x-forwarded-host': `www.t${n}.test` } }),
  },
];

export function runLargeConfig(options: LabOptions): Promise<LargeConfigReport> {
  const plan = options.quick ? PLAN.quick : PLAN.whole;
  return onTestbed('large-config', options, async (bed) => {
    const picks = [false, true].flatMap((isDegraded) => pickNumbers(isDegraded, plan.rounds, options.seed));
    const origin = await bed.plainOrigin('cacheable');
    const tables = [];
    for (const { name, defaults, matchOf, requestTo } of TABLES) {
      const config: ConfigDocument = {
        pools: { web: { backends: [{ id: 'a', url: origin.url }] } },
        routeDefaults: { pool: 'web', cache: { enabled: true }, ...defaults },
        routes: Array.from({ length: ROUTES }, (_, n) => ({ id: `r${n}`, match: matchOf(n) })),
      };
      const edge = await bed.edge({ config, processes: 1 });
      const contenders = [
        { name: BASE, pid: edge.pid, requestSpec: requestTo(edge.url, 0) },
        { name: 'last route', pid: edge.pid, requestSpec: requestTo(edge.url, ROUTES - 1) },
      ];
      const { closed } = await compare(bed, plan, [{ name, contenders }]);
      tables.push({ name, summaries: summariesOf(closed[0]) });
    }
    const hits = tables.map(({ name, summaries: [, last] }) => {
      // Where the system does not report CPU time, throughput stands in for it.
      const ratio = last?.cpuRatio ?? 1 / (last?.perSecondRatio ?? Number.NaN);
      return row(
        `${name}: a hit on the last of ${ROUTES} routes against the first`,
        ratio,
        '×',
        '≤',
        GOAL.route,
      );
    });
    return { load: loadOf(plan), tables, numbers: [...hits, ...picks] };
  });
}

function pickNumbers(isDegraded: boolean, rounds: number, seed: number): NumberRow[] {
  const timeFew = pickTimer(BACKENDS.few, isDegraded, seed);
  const timeMany = pickTimer(BACKENDS.many, isDegraded, seed);
  // The first half of the turns warms up.
  const turns = Array.from({ length: 2 * rounds }, () => ({ few: timeFew(), many: timeMany() })).slice(
    rounds,
  );
  const name = `${isDegraded ? 'a quarter ejected' : 'all healthy'}: a pick among ${BACKENDS.many} backends with priorities`;
  return [
    row(name, median(turns.map(({ many }) => many)), 'µs'),
    row(
      `${name} against ${BACKENDS.few}`,
      median(turns.map(({ few, many }) => many / few)),
      '×',
      '≤',
      GOAL.pick,
    ),
  ];
}

export const largeConfigTable = (report: LargeConfigReport): string =>
  comparisonText(report, BASE, report.tables);
