// Starts what the live lab's small workloads need, and lists the contenders of each. The first is the workload's base.
import type { ConfigDocument } from '../../../core/config/schema/schema.ts';
import type { Contender, Scenario } from '../harness/compare.ts';
import type { EdgeProcess } from '../harness/edge-process.ts';
import { type Neighbour, type Skipped, startNeighbour } from '../harness/neighbours/neighbour.ts';
import { haproxy, nginx, varnish } from '../harness/neighbours/recipes.ts';
import { startPlainWorkers } from '../harness/plain-workers.ts';
import {
  hits,
  KEYS,
  NO_MEMORY_TIER,
  POPULAR_KEYS,
  reads,
  rowReads,
  rowWrites,
  writes,
} from '../harness/sample-site.ts';
import type { Testbed } from '../harness/testbed.ts';
import type { RequestSpec } from '../load/request-spec.ts';
import type { LiveInputs } from './live-options.ts';
import { SMALL, type SmallName, WARM_UPS, type WorkloadName } from './workloads.ts';

/** The number of origins behind each proxy. */
const ORIGINS = 4;

export async function startScenarios(bed: Testbed, { workloads, strategies }: LiveInputs) {
  const isNeeded = (...by: readonly WorkloadName[]) => workloads.some(({ name }) => by.includes(name));
  const first = await bed.plainOrigin('uncacheable');
  const others = await Promise.all(Array.from({ length: ORIGINS - 1 }, () => bed.plainOrigin('uncacheable')));
  const urls = [first, ...others].map(({ url }) => url);
  const cached = await bed.plainOrigin('cacheable');
  const { pid, urlOf } = bed.keep(await startPlainWorkers(first.url));
  const config = documentOf(strategies, urls, cached.url);
  const memory = isNeeded('proxy', 'cache') ? await bed.edge({ config }) : null;
  const shards = isNeeded('shard', 'kv-read', 'kv-write')
    ? await bed.edge({ config: { ...config, ...NO_MEMORY_TIER } })
    : null;
  const neighbours: Neighbour[] = [];
  const skipped: Skipped[] = [];
  for (const recipe of isNeeded('constant', 'proxy', 'cache') ? [nginx, haproxy, varnish] : []) {
    const started = await startNeighbour(recipe, { proxied: urls, cached: cached.url });
    if ('reason' in started) skipped.push(started);
    else neighbours.push(bed.keep(started));
  }

  const at = (url: string, addresses?: number): RequestSpec => ({
    url: `${url}/`,
    ...(addresses && { addresses }),
  });
  const beside = (role: string, addresses?: number) =>
    neighbours.flatMap(({ name, pid, urls }) => {
      const url = urls.get(role);
      return url === undefined ? [] : [{ name, pid, requestSpec: at(url, addresses) }];
    });
  const roundel = (
    name: string,
    edge: EdgeProcess | null,
    requestsOf: (edge: EdgeProcess) => RequestSpec,
    setup?: typeof requestsOf,
  ) =>
    edge === null
      ? []
      : [
          {
            name: `Roundel, ${name}`,
            pid: edge.workerdPid,
            requestSpec: requestsOf(edge),
            warmUps: WARM_UPS,
            ...(setup && { setup: setup(edge) }),
          },
        ];
  const object = urlOf('object');
  const contenders: Record<
    SmallName,
    readonly [base: Pick<Contender, 'requestSpec' | 'setup'>, ...Contender[]]
  > = {
    constant: [
      { requestSpec: at(urlOf('constant')) },
      { name: 'the origin itself', pid: first.pid, requestSpec: at(first.url) },
      ...beside('constant'),
    ],
    proxy: [
      { requestSpec: at(urlOf('pass-through'), KEYS) },
      ...strategies.flatMap((type) => roundel(type, memory, ({ url }) => at(`${url}/${type}`, KEYS))),
      ...beside('proxy', KEYS),
    ],
    cache: [
      { requestSpec: at(urlOf('keeping'), POPULAR_KEYS) },
      ...roundel('memory', memory, (edge) => hits(edge, POPULAR_KEYS)),
      ...beside('cache', POPULAR_KEYS),
    ],
    shard: [
      { requestSpec: { url: `${object}/call` } },
      ...roundel('shard', shards, (edge) => hits(edge, KEYS)),
    ],
    'kv-read': [
      { requestSpec: rowReads(object), setup: rowWrites(object) },
      ...roundel('linearizable', shards, reads, writes),
      ...roundel('bounded', shards, (edge) => reads(edge, '?consistency=bounded')),
    ],
    'kv-write': [{ requestSpec: rowWrites(object) }, ...roundel('quorum of 3', shards, writes)],
  };
  const scenarios = SMALL.filter(({ name }) => isNeeded(name)).map(
    ({ name, base }): Scenario<WorkloadName> => {
      const [plain, ...rest] = contenders[name];
      return { name, contenders: [{ name: base, pid, ...plain }, ...rest] };
    },
  );
  return { scenarios, neighbours, skipped };
}

function documentOf(
  strategies: LiveInputs['strategies'],
  urls: readonly string[],
  cachedUrl: string,
): ConfigDocument {
  const backends = urls.map((url, i) => ({ id: `origin-${i}`, url }));
  const pools = strategies.map((type) => [type, { backends, strategy: { type, key: ['path'] } }] as const);
  return {
    shards: { count: 1 },
    pools: { cached: { backends: [{ id: 'cached', url: cachedUrl }] }, ...Object.fromEntries(pools) },
    routes: [
      { id: 'cached', match: { paths: ['/cached/*'] }, pool: 'cached', cache: { enabled: true } },
      ...strategies.map((type) => ({ id: type, match: { paths: [`/${type}/*`] }, pool: type })),
    ],
  };
}
