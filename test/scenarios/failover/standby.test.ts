// One page and one client move nobody to a standby. Each site has a control in which the primary is really down.
// @module-tag slow
import { afterAll, describe, expect, it } from 'vitest';
import type { ConfigDocument } from '../../../core/config/schema/schema.ts';
import { wordOf } from '../harm/generate/audience.ts';
import { isWithin, type Visit } from '../harm/model/site.ts';
import { A, B, failing, faultsOf, type Story, siteOf, span } from '../problems/sites.ts';
import { Build } from './build.ts';

type Pool = NonNullable<ConfigDocument['pools']>[string];

const build = new Build();
afterAll(() => build.close());

const FAULT = span(10, 25);
const ALWAYS = span(0, 100);
const [PRIMARY, OTHER] = [
  { id: A, url: `http://${A}` },
  { id: B, url: `http://${B}` },
];
const STANDBYS: Record<string, Record<string, Pool>> = {
  priority: { web: { backends: [PRIMARY, { ...OTHER, priority: 1 }] } },
  order: { web: { backends: [PRIMARY, OTHER], strategy: { type: 'first-available' } } },
  fallback: { web: { backends: [PRIMARY], fallbackPool: 'spare' }, spare: { backends: [OTHER] } },
};

interface Incident extends Partial<Omit<Story, 'visit'>> {
  /** The only requests before the fault, and during it. Default: orders, of which no retest can be made. */
  readonly before?: (index: number) => Partial<Visit>;
  readonly during: (index: number) => Partial<Visit>;
  readonly pool?: Partial<Pool>;
  readonly workers?: number;
}

const ORDER = { method: 'POST', target: '/orders' } as const;

/** How the primary is taken out, and how many orders of the next five seconds go to the standby. */
async function play(
  pools: Record<string, Pool>,
  { before = () => ORDER, during, pool, workers = 50, ...more }: Incident,
) {
  const site = siteOf({
    rate: 4,
    untilMs: FAULT.untilMs + 5_000,
    config: { pools: { ...pools, web: { ...pools.web, ...pool } } },
    visit: (i, atMs) => (atMs < FAULT.fromMs ? before(i) : isWithin(atMs, FAULT) ? during(i) : ORDER),
    ...more,
  });
  const { answers, events } = await build.play({
    ...site,
    servers: site.servers.map((one) => ({ ...one, workers })),
  });
  return {
    out: [
      ...new Set(events.map(({ type }) => type).filter((type) => /^backend-(ejected|unhealthy)$/.test(type))),
    ],
    moved: answers.filter((answer, i) => answer?.server === B && site.visits[i]?.method === 'POST').length,
  };
}

const KEPT = { out: [], moved: 0 };
const EJECTED = { out: ['backend-ejected'], moved: expect.toSatisfy((count) => count > 0) };
const DOWN = faultsOf(500, span(10, 100), [A]);

describe.each(Object.entries(STANDBYS))('with a standby by %s', (_, pools) => {
  const health = { path: '/healthz' };

  it('a home page that has never worked proves nothing', async () => {
    expect(await play(pools, { during: () => failing('/', ALWAYS), pool: { health } })).toEqual(KEPT);
  });

  it('nor does it when another page fails, so the probes decide', async () => {
    const incident = { during: () => ({ target: '/feed' }), faults: DOWN, pool: { health } };
    expect(await play(pools, incident)).toEqual(KEPT);
    const faults = DOWN.map((fault) => ({ ...fault, sparesProbes: false }));
    expect(await play(pools, { ...incident, faults })).toEqual({ ...EJECTED, out: ['backend-unhealthy'] });
  });

  it.each(['/', '/feed'])('the only page that has worked is no retest for itself: %s', async (target) => {
    const incident = { before: (i: number) => (i % 2 ? ORDER : { target }), faults: DOWN };
    expect(await play(pools, { ...incident, during: () => ({ target }), untilMs: FAULT.untilMs })).toEqual(
      KEPT,
    );
    expect(await play(pools, { ...incident, during: () => ({ target: '/search' }) })).toEqual(EJECTED);
  });

  it.each([
    [['/api/a', '/api/b', '/working'], KEPT],
    [['/api/a', '/api/b', '/api/c', '/api/d'], EJECTED],
  ])('after a deploy has broken /api and "/", the known pages %j decide', async (known, expected) => {
    const visit = (target = '') => (target === '/' ? failing('/', span(10, 100)) : { target });
    const faults = DOWN.map((fault) => ({ ...fault, prefix: '/api' }));
    const before = (i: number) => visit([...known, '/'][i % (known.length + 1)]);
    const during = (i: number) => visit(i % 2 ? '/' : '/api/a');
    expect(await play(pools, { before, during, faults })).toEqual(expected);
  });

  it('a site whose pages differ only in their query is more than its home page', async () => {
    const before = (i: number) => (i % 2 ? { target: `/?p=${i}` } : failing('/', span(10, 100)));
    expect(await play(pools, { before, during: () => failing('/', span(10, 100)) })).toEqual(KEPT);
  });

  it("without probes, several clients' timeouts eject a frozen primary that has served no page", async () => {
    const frozen = { during: () => ORDER, pool: { timeouts: { attemptMs: 2_000 } }, rate: 1 };
    const faults = [{ server: A, effect: 200, workMs: 100_000, ...span(10, 100) }];
    expect(await play(pools, { ...frozen, faults })).toEqual(EJECTED);
  });

  it('a site that has nothing but "/" fails over when that fails', async () => {
    const home = () => ({ target: '/' });
    expect(await play(pools, { before: home, during: home, faults: DOWN })).toEqual(EJECTED);
  });

  it("one client's timeouts eject nothing, even while its requests occupy all workers", async () => {
    const exportsOf = (clients: number): Incident => ({
      before: () => ({ target: '/' }),
      during: (i) => ({ target: `/export/${wordOf(i)}`, client: i % clients, resource: { workMs: 2_000 } }),
      untilMs: FAULT.untilMs,
      pool: { timeouts: { attemptMs: 1_000 } },
      workers: 2,
    });
    expect((await play(pools, exportsOf(1))).out).toEqual([]);
    expect((await play(pools, exportsOf(2))).out).toEqual(EJECTED.out);
  });
});

describe.each([1, 40])('with %i isolates', (isolates) => {
  const pools = STANDBYS.priority as Record<string, Pool>;

  it.each([1, 4])('the slow reports of %i clients eject nothing, unlike those of all', async (clients) => {
    const reportsOf = (count: number): Incident => ({
      during: (i) => ({
        target: `/report/${wordOf(i)}`,
        client: i % count,
        resource: { workMs: 50, holdMs: 3_000 },
      }),
      pool: { timeouts: { attemptMs: 1_000 } },
      isolates,
    });
    expect(await play(pools, reportsOf(clients))).toEqual(KEPT);
    expect((await play(pools, reportsOf(50))).out).toEqual(EJECTED.out);
  });

  it('the retries that a standby serves for one page do not eject the primary, unlike those that a peer serves', async () => {
    const incident: Incident = {
      during: (i) => (i % 3 === 0 ? { target: `/feed?page=${i}` } : { target: `/${wordOf(i % 7)}` }),
      faults: faultsOf(502, FAULT, [A]).map((fault) => ({ ...fault, prefix: '/feed' })),
      pool: { retry: { on: ['gateway-error'] } },
      rate: 20,
      isolates,
    };
    expect(await play(pools, incident)).toEqual(KEPT);
    expect((await play({ web: { backends: [PRIMARY, OTHER] } }, incident)).out).toEqual(EJECTED.out);
  });
});
