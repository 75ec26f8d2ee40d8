// Turns a generated broken site into one whose owner must be told: its incident lasts, and a second fault overlaps it.
// Its control has the same visitors, with stray errors and a rolling restart instead.
import { seededRandom } from '../../../core/random.ts';
import { Chance } from '../../../tools/simulate/engine/chance.ts';
import { generateBrokenSite } from '../harm/generate/generate-broken-site.ts';
import { times } from '../harm/generate/traits.ts';
import { type Site, type Span, type Visit, WEBHOOK_URL } from '../harm/model/site.ts';
import { failing, faultsOf, span, statusAt } from '../problems/sites.ts';

/** A pool, backend or URL that fails. */
export interface Subject extends Span {
  readonly name: string;
  /** It matches the type, subject and text of an alert that names it. */
  readonly pattern: RegExp;
  /** A backend counts only if it had traffic. */
  readonly server?: string;
}

export interface WatchedSite extends Site {
  readonly subjects: readonly Subject[];
}

const FIRST = span(30, 170);
const STAGING = 'staging.test';
/** Visitors come until the ejections are over. */
const UNTIL_S = 360;

/** Even seeds have a cache. The generator's visits are replayed at a steady rate, which drops once every alert is due. */
function steadySite(seed: number, untilS: number): Site {
  const site = generateBrokenSite(seed);
  const enabled = seed % 2 === 0;
  const chance = new Chance(seededRandom(seed));
  const models = site.visits.filter(({ signsIn }) => !signsIn);
  const visits = times(2 * untilS, (i): Visit => {
    const model = models[i % models.length] as Visit;
    const isPublic = enabled && model.method === 'GET';
    return {
      ...model,
      atMs: 500 * i + chance.below(500),
      cookies: isPublic ? [] : model.cookies,
      resource: { workMs: Math.min(model.resource.workMs, 200), ...(isPublic && { ttlSeconds: 5 }) },
    };
  }).filter(({ atMs }, i) => atMs < 160_000 || i % 3 === 0);
  const routes = (site.config.routes ?? []).map((route) => ({
    ...route,
    cache: { ...route.cache, enabled },
  }));
  return {
    ...site,
    summary: `${site.summary}${enabled ? ' cached' : ''}`,
    config: { ...site.config, routes, alerts: [{ url: WEBHOOK_URL }] },
    visits,
    calls: [statusAt(untilS + 40)],
  };
}

const primariesOf = ({ servers }: Site): string[] =>
  servers.flatMap(({ id, role }) => (role === 'primary' ? id : []));

const backend = (server: string, when: Span): Subject => ({
  name: server,
  pattern: RegExp(`web/${server}`),
  server,
  ...when,
});

/** Every seventh visit goes elsewhere. It needs no login, since it has a TTL. */
const diverted = ({ visits }: Site, { target = '', resource }: Partial<Visit>): Visit[] =>
  visits.map((visit, i) =>
    i % 7 === 0
      ? { ...visit, method: 'POST', target, resource: { workMs: 20, ...resource, ttlSeconds: 1 } }
      : visit,
  );

export function withTwoFaults(seed: number): WatchedSite {
  const steady = steadySite(seed, UNTIL_S);
  const chance = new Chance(seededRandom(-seed));
  const faults = (steady.faults ?? []).map((fault) => ({ ...fault, ...FIRST }));
  const pauses = steady.pauses.map((pause) => ({ ...pause, ...FIRST }));
  const victims = [...faults, ...pauses].map(({ server }) => server);
  const spared = primariesOf(steady).filter((id) => !victims.includes(id));
  const routes = steady.config.routes ?? [];
  const pool = {
    name: 'web',
    pattern: RegExp(`\\bweb\\b|ratio (all-)?traffic|failed (${routes.map(({ id }) => id).join('|')}) `),
    ...FIRST,
  };
  // A site that answers 404 everywhere cannot be told from one that is scanned.
  const first =
    spared.length > 0 ? victims.map((id) => backend(id, FIRST)) : faults[0]?.effect === 404 ? [] : [pool];
  const when = span(chance.pick([10, 30, 75, 100]), 190);
  const kind = chance.pick(['pool', ...(spared.length > 0 ? ['url', 'url', 'backend'] : [])]);
  const site = {
    ...steady,
    faults,
    pauses,
    summary: `${steady.summary}, and a ${kind} at ${when.fromMs / 1_000} s`,
  };
  if (kind === 'url') {
    const subjects = [...first, { name: '/pay', pattern: /\/pay\b/, ...when }];
    return { ...site, subjects, visits: diverted(site, failing('/pay', when)) };
  }
  if (kind === 'backend') {
    const id = chance.pick(spared);
    return {
      ...site,
      subjects: [...first, backend(id, when)],
      faults: [...faults, ...faultsOf('killed', when, [id])],
    };
  }
  return {
    ...site,
    subjects: [...first, { name: 'staging', pattern: /staging/, ...when }],
    config: {
      ...site.config,
      pools: { ...site.config.pools, staging: { backends: [{ id: 's', url: `http://${STAGING}` }] } },
      routes: [
        { ...routes.at(-1), id: 'staging', match: { paths: ['/staging'] }, pool: 'staging' },
        ...routes,
      ],
    },
    servers: [...site.servers, { id: STAGING, role: 'primary', workers: 4 }],
    faults: [...faults, ...faultsOf(chance.pick(['killed', 500] as const), when, [STAGING])],
    visits: diverted(site, { target: '/staging' }),
  };
}

export function controlOf(seed: number): WatchedSite {
  const site = steadySite(seed, 100);
  const primaries = primariesOf(site);
  const restarts = primaries.flatMap((id, i) => faultsOf('stopped', span(20 + 15 * i, 22 + 15 * i), [id]));
  // A crawler is the last visitor.
  const strays = site.visits
    .slice(-3)
    .map((visit, i) => ({ ...visit, ...failing(`/old-${'abc'[i]}`, span(0, 999)), atMs: 110_000 + 300 * i }));
  return {
    ...site,
    subjects: [],
    pauses: [],
    faults: primaries.length > 1 ? restarts : [],
    visits: [...site.visits, ...strays],
  };
}
