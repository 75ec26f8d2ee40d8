// The recipes of the load balancing guide do what it says, and give up what it says. Each has the defaults as a control.
// @module-tag slow
import { afterAll, describe, expect, it } from 'vitest';
import type { ConfigDocument } from '../../../core/config/schema/schema.ts';
import { configIn, readDoc } from '../../clients/applications/manual.ts';
import { times } from '../harm/generate/traits.ts';
import type { History } from '../harm/model/history.ts';
import type { Fault, Site, Visit } from '../harm/model/site.ts';
import { Build } from './build.ts';
import { type Cell, siteOf } from './cells.ts';
import { costsOf } from './costs.ts';

type Pool = NonNullable<ConfigDocument['pools']>[string];

const build = new Build();
afterAll(() => build.close());

function recipeUnder(heading: string): Partial<Pool> {
  const [, section] = readDoc('load-balancing.md').split(`\n### ${heading}\n`);
  if (section === undefined) throw new Error(`The guide has no section "${heading}"`);
  return JSON.parse(`{${configIn(section)}}`);
}

const cell = (incident: Cell['incident'], options: string[], layout: Cell['layout'] = 'one'): Site =>
  siteOf({ name: '', incident, options, layout });

/** The site's servers stand in for the recipe's backends, in their order. */
function following(recipe: Partial<Pool>, site: Site): Site {
  const backends = site.servers.map(({ id }, index) => ({
    ...recipe.backends?.[index],
    id,
    url: `http://${id}`,
  }));
  return { ...site, config: { ...site.config, pools: { web: { ...recipe, backends } } } };
}

/** When the visitors' requests were sent to this server. */
const sentTo = (server: string, { fetches }: History): number[] =>
  fetches.filter((one) => one.purpose === 'visit' && one.server === server).map(({ sentMs }) => sentMs);

const countOf = (type: string, { events }: History): number =>
  events.filter((one) => one.type === type).length;

const BEGINS_AT_MS = 6_000;
const ENDS_AT_MS = 21_000;
const lastBeforeRecovery = (times: readonly number[]): number =>
  Math.max(...times.filter((ms) => ms < ENDS_AT_MS));

describe('probes only, as in HAProxy', () => {
  const recipe = recipeUnder('Probes only, as in HAProxy');

  it.each(['one', 'brief'] as const)(
    'leaves a backend its share while its probes pass @%s',
    async (layout) => {
      const site = cell('pages-500', ['probes'], layout);
      const history = await build.play(following(recipe, site));
      expect(countOf('backend-ejected', history) + countOf('backend-unhealthy', history)).toBe(0);
      // Half of the incident's 150 requests.
      expect(costsOf(site, history).failed).toBeGreaterThan(60);
      expect(countOf('backend-ejected', await build.play(site))).toBeGreaterThan(0);
    },
  );

  it.each(['freeze', 'all-503', 'kill'] as const)(
    'takes a backend out by its probes alone, and back: %s',
    async (incident) => {
      const history = await build.play(following(recipe, cell(incident, ['probes'])));
      const [unhealthy, ...others] = history.events.filter(({ type }) =>
        /^backend-(unhealthy|ejected)$/.test(type),
      );
      expect([unhealthy?.type, others]).toEqual(['backend-unhealthy', []]);
      expect(unhealthy?.atMs).toBeLessThanOrEqual(BEGINS_AT_MS + 8_000);
      const sent = sentTo('a.test', history);
      // The isolate hears of it with its next poll.
      expect(lastBeforeRecovery(sent)).toBeLessThan((unhealthy?.atMs ?? 0) + 1_500);
      expect(Math.max(...sent)).toBeGreaterThan(ENDS_AT_MS);
    },
  );

  it('retries a refused connection on another backend', async () => {
    const site = following(recipe, cell('kill', ['probes']));
    expect(costsOf(site, await build.play(site))).toMatchObject({ failed: 0, repeated: 0 });
  });

  it('sends nothing to a pool whose probes all fail', async () => {
    const plain = cell('all-503', ['probes']);
    const faults = plain.servers.map(({ id }) => ({
      server: id,
      effect: 503,
      fromMs: BEGINS_AT_MS,
      untilMs: ENDS_AT_MS,
    }));
    const lastSentAt = async (site: Site) =>
      lastBeforeRecovery(sentTo('a.test', await build.play({ ...site, faults })));
    expect(await lastSentAt(following(recipe, plain))).toBeLessThan(BEGINS_AT_MS + 8_000);
    expect(await lastSentAt(plain)).toBeGreaterThan(ENDS_AT_MS - 1_000);
  });
});

describe('fast failover to a standby', () => {
  const recipe = recipeUnder('Fast failover to a standby');
  const paused = (fromMs: number, untilMs: number): Site => ({
    ...cell('kill-last', ['standby', 'probes']),
    faults: [],
    pauses: [{ server: 'a.test', fromMs, untilMs }],
  });

  it.each([0, 300, 600, 900])(
    'leaves a frozen primary within 3 s, and returns to it: %i ms into an interval',
    async (phaseMs) => {
      const frozenAtMs = BEGINS_AT_MS + phaseMs;
      const site = paused(frozenAtMs, ENDS_AT_MS);
      const history = await build.play(following(recipe, site));
      const sent = sentTo('a.test', history);
      expect(Math.min(...sentTo('standby.test', history))).toBeGreaterThan(frozenAtMs);
      expect(lastBeforeRecovery(sent)).toBeLessThanOrEqual(frozenAtMs + 3_000);
      expect(Math.max(...sent)).toBeGreaterThan(ENDS_AT_MS);
      expect(lastBeforeRecovery(sentTo('a.test', await build.play(site)))).toBeGreaterThan(
        frozenAtMs + 6_000,
      );
    },
  );

  it('also leaves a healthy primary that pauses for 2 s', async () => {
    const site = paused(BEGINS_AT_MS, BEGINS_AT_MS + 2_000);
    expect(sentTo('standby.test', await build.play(following(recipe, site)))).not.toEqual([]);
    expect(sentTo('standby.test', await build.play(site))).toEqual([]);
  });
});

describe('an API with one URL or one caller', () => {
  const recipe = recipeUnder('An API with one URL or one caller');
  const site = cell('last-500', ['standby', 'probes']);
  const faults = (site.faults ?? []).map((fault) => ({ ...fault, untilMs: ENDS_AT_MS, prefix: '/api' }));
  const calls = (everyMs: number, untilMs: number, change: (index: number) => Partial<Visit> = () => ({})) =>
    times(untilMs / everyMs, (i): Visit => {
      const call = { method: 'POST', target: '/api/graphql', client: 1, isolate: 0 } as const;
      return { ...call, atMs: everyMs * i, cookies: [], resource: { workMs: 20 }, ...change(i) };
    });

  it.each([
    ['one caller', () => ({})],
    ['many callers', (client: number) => ({ client })],
  ])('fails over and back, and repeats no POST: %s', async (_, change) => {
    const api = { ...site, faults, visits: calls(100, 35_000, change) };
    const history = await build.play(following(recipe, api));
    // Half of the window's requests open the circuit, and one request tests it every 10 s.
    expect(costsOf(api, history)).toMatchObject({
      failed: expect.toSatisfy((count) => count <= 52),
      repeated: 0,
    });
    expect(history.answers.at(-1)?.server).toBe('a.test');
    expect(costsOf(api, await build.play(api)).failed).toBe(150);
  });

  it('fails over for a caller that comes every two seconds', async () => {
    const api = { ...site, faults, visits: calls(2_000, 20_000) };
    expect(sentTo('standby.test', await build.play(following(recipe, api)))).not.toEqual([]);
  });

  it('also leaves a healthy primary, and then the standby, if most requests are for one broken page', async () => {
    const visits = calls(100, 15_000, (i) => (i % 3 === 0 ? { target: '/orders' } : {}));
    const everywhere = site.servers.map(({ id }) => ({ ...faults[0], server: id }) as Fault);
    const ordersOf = async (played: Site) => {
      const { answers } = await build.play({ ...played, visits, faults: everywhere });
      return new Set(answers.flatMap((one, i) => (i % 3 === 0 ? `${one?.status} ${one?.server}` : [])));
    };
    expect(await ordersOf(following(recipe, site))).toEqual(
      new Set(['200 a.test', '200 standby.test', '503 null']),
    );
    expect(await ordersOf(site)).toEqual(new Set(['200 a.test']));
  });
});
