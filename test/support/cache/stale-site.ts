// A product with two edges and two origins for tests of what the cache may serve. No test waits for a TTL: a response is stale
// because of its Age.
import { afterAll, beforeAll } from 'vitest';
import type { ConfigDocument } from '../../../core/config/schema/schema.ts';
import type { ScriptInput } from '../../../origin-mock/script.ts';
import type { RunningOrigin } from '../../../origin-mock/start-origin.ts';
import { type EdgeRequest, requestEdge } from '../clients/request-edge.ts';
import { TRACED_ENTRY } from '../product/bundles.ts';
import { NEVER_OVERDUE, type Product, startProduct } from '../product/product.ts';
import { waitUntil } from '../wait-until.ts';

export type Routes = NonNullable<ConfigDocument['routes']>;

export const FRESH = 'Cache-Control: max-age=600';
export const STALE = 'Cache-Control: max-age=600\nAge: 601';
export const BOUND_MS = 1_000;

/** A script for the mock origin. */
export function response(status: number, body: string, ...headers: string[]): string {
  return `${[status, ...headers].join('\n')}\n\n${body}`;
}

/** The pools are "blue" and "green". A route with the id ID is reached by the host ID.test unless it has a `match`. */
export function staleSite(routes: Routes) {
  let product: Product;
  let paths = 0;
  const scripts = { blue: new Map<string, ScriptInput[]>(), green: new Map<string, ScriptInput[]>() };

  const configOf = (origins: readonly RunningOrigin[], siteRoutes: Routes): ConfigDocument => {
    const poolOf = (index: number) => ({
      backends: [{ id: 'a', url: origins[index]?.url ?? '' }],
      retry: { attemptsMax: 1 },
      outlier: { maxEjectedRatio: 0 },
    });
    return {
      pools: { blue: poolOf(0), green: poolOf(1) },
      routeDefaults: { pool: 'blue', cache: { enabled: true, maxObjectBytes: 400_000 } },
      routes: siteRoutes.map((route) => ({ match: { hosts: [`${route.id}.test`] }, ...route })),
      staleness: { boundMs: BOUND_MS },
      shards: { count: 1, replicas: 3 },
    };
  };

  const origin = (pool: 'blue' | 'green' = 'blue') =>
    product.origins[pool === 'blue' ? 0 : 1] as RunningOrigin;

  /** One URL that no other test uses. Requests go to the first edge unless `edge` is 1. */
  function page(route: string, query = '') {
    const path = `/page/${++paths}`;
    const get = async ({ edge = 0, ...request }: EdgeRequest & { edge?: number } = {}) => {
      const url = product.urls[edge] ?? '';
      const { status, headers, body } = await requestEdge(url, `${route}.test`, {
        path: path + query,
        ...request,
      });
      return { status, body: body.toString(), cache: String(headers['cache-status']) };
    };
    /** The cache's decision for a request, without a fetch. */
    const decision = async (headers: Record<string, string> = {}) => {
      const url = `http://${route}.test${path}${query}`;
      const explained = await product.admin('/v1/explain', { method: 'POST', json: { url, headers } });
      return ((await explained.json()) as { cache: { decision: string } }).cache.decision;
    };
    return {
      path,
      get,
      decision,
      /** Replaces the origin's script for this page. `otherwise` serves the requests that it does not match. */
      serve(script: string | ScriptInput, pool: 'blue' | 'green' = 'blue', otherwise?: string) {
        const all = otherwise === undefined ? [script] : [script, otherwise];
        scripts[pool].set(
          path,
          all.map((one) => ({ on: path, ...(typeof one === 'string' ? { answer: one } : one) })),
        );
        origin(pool).scripts.clear();
        origin(pool).script(...[...scripts[pool].values()].flat());
      },
      /** The page's requests at the origin that have all these header lines. */
      fetches: (lines: readonly string[] = []) =>
        origin()
          .ledger.entries({ on: path })
          .filter(({ fields }) =>
            lines.every((line) =>
              fields.some(([name, value]) => `${name}: ${value}`.toLowerCase() === line.toLowerCase()),
            ),
          ),
      /** Waits for the work that has followed the page's responses, such as storing or removing. */
      settled: () => product.settled(path),
      /** Requests the page until the shard has it. */
      store: (headers: Record<string, string> = {}) =>
        waitUntil(async () => {
          if (!(await decision(headers)).endsWith('-miss')) return true;
          await get({ headers });
          await product.settled(path);
          return false;
        }),
    };
  }

  beforeAll(async () => {
    product = await startProduct({
      entry: TRACED_ENTRY,
      env: NEVER_OVERDUE,
      mocks: 2,
      edges: 2,
      config: (origins) => configOf(origins, routes),
    });
    // On a busy machine, the shard's first replies may come too late, and the cache would be bypassed.
    const first = page(routes[0]?.id ?? '');
    first.serve(response(200, 'first', FRESH));
    for (const edge of [0, 1])
      await waitUntil(async () => (await first.get({ edge })).cache.includes('; hit'));
  });
  afterAll(() => product?.stop());

  return {
    get product() {
      return product;
    },
    origin,
    page,
    configure: (changed: Routes) => product.configure(configOf(product.origins, changed)),
  };
}
