// The forward-auth lab: the CPU time of a cache hit that an auth service must admit, compared to a hit on an open route.
import { compare } from '../harness/compare.ts';
import type { LabOptions } from '../harness/lab.ts';
import { POPULAR_KEYS } from '../harness/sample-site.ts';
import { loadOf, type SingleComparison, summariesOf } from '../harness/summarize.ts';
import { onTestbed } from '../harness/testbed.ts';
import { row } from '../report/number-row.ts';

const PLAN = {
  quick: { rounds: 6, roundMs: 1_000, warmUpMs: 3_000 },
  whole: { rounds: 12, roundMs: 1_500, warmUpMs: 5_000 },
};
const BASE = 'open hit';
const GOAL_CPU_RATIO = 3.1;
const ORIGIN = 'tools/bench/harness/plain-origin.ts';

export function runForwardAuth(options: LabOptions): Promise<SingleComparison<'forward-auth'>> {
  const plan = options.quick ? PLAN.quick : PLAN.whole;
  return onTestbed('forward-auth', options, async (bed) => {
    const app = await bed.origin(ORIGIN, ['public, max-age=86400']);
    const auth = await bed.origin(ORIGIN, ['no-store', '0', 'Remote-User: ann']);
    const pools = {
      app: { backends: [{ id: 'a', url: app.url }] },
      auth: { backends: [{ id: 'a', url: auth.url }] },
    };
    const route = (id: string, pool = 'app') => ({
      id,
      match: { paths: [`/${id}/*`] },
      pool,
      cache: { enabled: pool === 'app' },
    });
    const forwardAuth = { pool: 'auth', path: '/verify', copyHeaders: ['Remote-User'] };
    const routes = [route('open'), { ...route('protected'), forwardAuth }, route('proxied', 'auth')];
    const edge = await bed.edge({ config: { pools, routes } });
    const contender = (name: string, id: string) => ({
      name,
      pid: edge.workerdPid,
      requestSpec: { url: `${edge.url}/${id}/`, addresses: POPULAR_KEYS },
    });
    const contenders = [
      contender(BASE, 'open'),
      contender('protected hit', 'protected'),
      contender('proxied to the auth service', 'proxied'),
    ];
    const { closed } = await compare(bed, plan, [{ name: 'hits', contenders }]);
    const summaries = summariesOf(closed[0], BASE);
    const cpuRatio = summaries[1]?.cpuRatio ?? null;
    const numbers =
      cpuRatio === null
        ? []
        : [row('CPU time of a protected hit against an open hit', cpuRatio, 'ratio', '≤', GOAL_CPU_RATIO)];
    return { load: loadOf(plan), base: BASE, contenders: summaries, numbers };
  });
}
