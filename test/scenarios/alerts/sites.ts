// Turns a generated broken site into one whose owner must be told: its incident lasts, and a second fault overlaps it.
// Its control has the same visitors, with stray errors and a deploy instead. A third site is so well cached that only one
// URL reaches its origin. On a fourth, it is easy to misjudge how bad a fault is, or whose it is.
import { seededRandom } from '../../../core/random.ts';
import { Chance } from '../../../tools/simulate/engine/chance.ts';
import { wordOf } from '../harm/generate/audience.ts';
import { generateBrokenSite } from '../harm/generate/generate-broken-site.ts';
import { times } from '../harm/generate/traits.ts';
import { type ApiCall, type Site, type Span, type Visit, WEBHOOK_URL } from '../harm/model/site.ts';
import { failing, faultsOf, span, statusAt } from '../problems/sites.ts';
import type { Subject, WatchedSite } from './model.ts';

const FIRST = span(30, 170);
/** Visitors come until the ejections are over. */
const UNTIL_S = 360;
/** Isolates report sooner while somebody polls, so the status is read only when the first alerts are overdue. */
const POLL_S = 168;
const STREAM_CLIENTS = 8;

/** Each trait has its own sequence, so that a new trait changes no other. */
const chanceOf = (seed: number, trait: number): Chance => new Chance(seededRandom(1_000_003 * trait + seed));

/** Even seeds have a cache. The generator's visits are replayed at a steady rate, which drops once every alert is due. */
function steadySite(seed: number, untilS: number, gapMs = 500, maySpareUrls = true): WatchedSite {
  const site = generateBrokenSite(seed, maySpareUrls);
  const enabled = seed % 2 === 0;
  const chance = new Chance(seededRandom(seed));
  const models = site.visits.filter(({ signsIn }) => !signsIn);
  const visits = times((1_000 * untilS) / gapMs, (i): Visit => {
    const model = models[i % models.length] as Visit;
    const isPublic = enabled && model.method === 'GET';
    return {
      ...model,
      atMs: gapMs * i + chance.below(gapMs),
      cookies: isPublic ? [] : model.cookies,
      resource: { workMs: Math.min(model.resource.workMs, 200), ...(isPublic && { ttlSeconds: 5 }) },
    };
  }).filter(({ atMs }, i) => atMs < 160_000 || i % 3 === 0);
  const routes = (site.config.routes ?? []).map((route) => ({
    ...route,
    cache: { ...route.cache, enabled },
  }));
  const config = structuredClone({ ...site.config, routes, alerts: [{ url: WEBHOOK_URL }] });
  const web = config.pools?.web;
  const losesProbes = web?.health !== undefined && chanceOf(seed, 1).hits(0.25);
  if (losesProbes) delete web.health;
  return {
    ...site,
    summary: `${site.summary}${enabled ? ' cached' : ''}${losesProbes ? ' unprobed' : ''}`,
    config,
    visits,
    calls: [statusAt(untilS + 40)],
    subjects: [],
  };
}

const primariesOf = ({ servers }: Site): string[] =>
  servers.flatMap(({ id, role }) => (role === 'primary' ? id : []));

const backend = (server: string, when: Span): Subject => ({
  name: server,
  pool: 'web',
  pattern: `web/${server}`,
  server,
  ...when,
});

const url = (path: string, when: Span): Subject => ({
  name: path,
  pool: 'web',
  pattern: `${path}\\b`,
  ...when,
});

function mainPool({ config: { routes = [] } }: Site, when: Span): Subject {
  const pattern = `\\bweb\\b|ratio (all-)?traffic|failed (${routes.map(({ id }) => id).join('|')}) `;
  return { name: 'web', pool: 'web', pattern, ...when };
}

/** Every nth visit goes elsewhere. It needs no login, since it has a TTL. */
const diverted = ({ visits }: Site, { target = '', resource }: Partial<Visit>, every = 7): Visit[] =>
  visits.map((visit, i) =>
    i % every === 0
      ? { ...visit, method: 'POST', target, resource: { workMs: 20, ...resource, ttlSeconds: 1 } }
      : visit,
  );

/** Adds a pool with the server `NAME.test`, and a route of the same name for the paths that begin with `/NAME`. */
function withPool(site: WatchedSite, name: string, settings = {}): WatchedSite {
  const { pools, routes = [] } = site.config;
  const id = `${name}.test`;
  return {
    ...site,
    config: {
      ...site.config,
      pools: { ...pools, [name]: { backends: [{ id, url: `http://${id}` }], ...settings } },
      routes: [
        { ...routes.at(-1), id: name, match: { paths: [`/${name}`, `/${name}/*`] }, pool: name },
        ...routes,
      ],
    },
    servers: [...site.servers, { id, role: 'primary', workers: 4 }],
  };
}

/** On some sites, a second pool is healthy but for a report that times out at each of these times. */
function withStrayFailures(site: WatchedSite, atS: readonly number[]): WatchedSite {
  if (!chanceOf(site.seed, 2).hits(0.4)) return site;
  const report = (second: number, target: string, workMs: number): Visit => ({
    ...(site.visits[0] as Visit),
    atMs: 1_000 * second,
    method: 'POST',
    target,
    resource: { workMs, ttlSeconds: 1 },
  });
  const reports = atS.flatMap((second) => [
    ...times(3, (i) => report(second - 8 + 7 * i, '/reports/day', 20)),
    report(second, '/reports/year', 3_000),
  ]);
  return {
    ...withPool(site, 'reports', { timeouts: { attemptMs: 1_500 } }),
    summary: `${site.summary}, stray timeouts`,
    visits: [...site.visits, ...reports].sort((a, b) => a.atMs - b.atMs),
  };
}

/** Streams would take the places of a backend that has `maxInFlight`. */
function withStreams(site: WatchedSite, share: number, untilS: number): WatchedSite {
  const hasLimit = site.config.pools?.web?.backends?.some(({ maxInFlight }) => maxInFlight);
  if (hasLimit || !chanceOf(site.seed, 3).hits(share)) return site;
  const streams = { clients: STREAM_CLIENTS, untilMs: 1_000 * untilS };
  return { ...site, summary: `${site.summary}, event streams`, streams };
}

export function withTwoFaults(seed: number, maySpareUrls = true): WatchedSite {
  const site = withSecondFault(withFirstFault(steadySite(seed, UNTIL_S, 500, maySpareUrls)));
  const polled = { ...site, calls: [statusAt(POLL_S), ...(site.calls ?? [])] };
  return withStreams(withStrayFailures(polled, [chanceOf(seed, 4).pick([27, 45]), POLL_S - 14]), 0.25, 240);
}

function sparedOf(site: Site): string[] {
  const victims = [...(site.faults ?? []), ...site.pauses].map(({ server }) => server);
  return primariesOf(site).filter((id) => !victims.includes(id));
}

function withFirstFault(site: WatchedSite): WatchedSite {
  const faults = (site.faults ?? []).map((fault) => ({ ...fault, ...FIRST }));
  const pauses = site.pauses.map((pause) => ({ ...pause, ...FIRST }));
  const backends = [...faults, ...pauses].map(({ server }) => backend(server, FIRST));
  // A site that answers 404 everywhere cannot be told from one that is scanned.
  const pool = faults[0]?.effect === 404 ? [] : [mainPool(site, FIRST)];
  return { ...site, faults, pauses, subjects: sparedOf(site).length > 0 ? backends : pool };
}

function withSecondFault(first: WatchedSite): WatchedSite {
  const { seed, subjects, faults = [] } = first;
  const chance = new Chance(seededRandom(-seed));
  const spared = sparedOf(first);
  const when = span(chance.pick([10, 30, 75, 100]), 190);
  const kind = chance.pick(['pool', ...(spared.length > 0 ? ['url', 'url', 'backend'] : [])]);
  const site = { ...first, summary: `${first.summary}, and a ${kind} at ${when.fromMs / 1_000} s` };
  if (kind === 'url')
    return {
      ...site,
      subjects: [...subjects, url('/pay', when)],
      visits: diverted(site, failing('/pay', when)),
    };
  if (kind === 'backend') {
    const id = chance.pick(spared);
    return {
      ...site,
      subjects: [...subjects, backend(id, when)],
      faults: [...faults, ...faultsOf('killed', when, [id])],
    };
  }
  return {
    ...withPool(site, 'staging'),
    subjects: [...subjects, { name: 'staging', pool: 'staging', pattern: 'staging', ...when }],
    faults: [...faults, ...faultsOf(chance.pick(['killed', 500] as const), when, ['staging.test'])],
    visits: diverted(site, { target: '/staging' }),
  };
}

const CONTROL_S = 170;

/** Each server restarts within two seconds, without notice. */
const restarts = (primaries: readonly string[]): Pick<Site, 'faults' | 'calls'> => ({
  faults: primaries.flatMap((id, i) => faultsOf('stopped', span(20 + 15 * i, 22 + 15 * i), [id])),
});

/** The guide's deploy: each of these servers is taken out of its pool, restarted, and enabled again. */
function deploy(servers: readonly string[], verb: 'drain' | 'disable'): Pick<Site, 'faults' | 'calls'> {
  const turns = servers.map((id, i) => ({ id, atS: 5 + 40 * i }));
  const call = (second: number, id: string, action: string): ApiCall => ({
    atMs: 1_000 * second,
    method: 'POST',
    path: `pools/web/backends/${id}/${action}`,
  });
  return {
    faults: turns.flatMap(({ id, atS }) => faultsOf('stopped', span(atS + 12, atS + 26), [id])),
    calls: turns.flatMap(({ id, atS }) => [call(atS, id, verb), call(atS + 38, id, 'enable')]),
  };
}

export function controlOf(seed: number): WatchedSite {
  const site = steadySite(seed, CONTROL_S, 1_000);
  const chance = chanceOf(seed, 5);
  const primaries = primariesOf(site);
  const kind = primaries.length > 1 ? chance.pick(['restarts', 'drain', 'disable'] as const) : null;
  // A deploy that goes wrong restarts the same server again and again.
  const count = chance.pick([1, primaries.length]);
  const servers = times(4, (i) => primaries[i % count] as string);
  const { faults = [], calls = [] } =
    kind === null ? {} : kind === 'restarts' ? restarts(primaries) : deploy(servers, kind);
  // A crawler is the last visitor.
  const strays = site.visits.slice(-3).map((visit, i) => ({
    ...visit,
    ...failing(`/old-${'abc'[i]}`, span(0, 999)),
    atMs: 1_000 * (CONTROL_S + 10) + 300 * i,
  }));
  const control = {
    ...site,
    summary: `${site.summary}, control${kind === null ? '' : ` with ${kind}`}`,
    pauses: [],
    faults,
    calls: [...calls, ...(site.calls ?? [])],
    visits: [...site.visits, ...strays],
  };
  return withStreams(withStrayFailures(control, [60]), 0.6, CONTROL_S - 10);
}

const LONE_URLS = ['broken feed', 'stale page', 'checkout', 'endpoint'] as const;
/** One visit in so many is for the lone URL, which keeps it below the site's limit of 5 %. */
const LONE_EVERY = 28;

/** All visitors get hits, but for one URL. The seeds take the kinds of that URL in turn. */
export function withLoneUrl(seed: number): WatchedSite {
  const steady = steadySite(seed, 110, 200);
  const kind = LONE_URLS[seed % LONE_URLS.length] as (typeof LONE_URLS)[number];
  const when = span(30, 110);
  const site = {
    ...steady,
    summary: `${steady.summary}, all hits but a ${kind}`,
    config: {
      ...steady.config,
      routes: (steady.config.routes ?? []).map((one) => ({ ...one, cache: { ...one.cache, enabled: true } })),
    },
    pauses: [],
    faults: [],
    calls: [statusAt(108)],
    visits: steady.visits.map(
      (visit, i): Visit => ({
        ...visit,
        method: 'GET',
        target: `/${wordOf(i % 5)}`,
        cookies: [],
        resource: { workMs: 20, ttlSeconds: 3_600 },
      }),
    ),
  };
  // The site's visitors stop with the fault, so the end of its alert is not due.
  const lasting = { ...when, untilMs: Number.MAX_SAFE_INTEGER };
  const withLone = (lone: Partial<Visit>): Visit[] =>
    site.visits.map((visit, i) => (i % LONE_EVERY === LONE_EVERY - 1 ? { ...visit, ...lone } : visit));
  if (kind === 'checkout' || kind === 'stale page')
    return {
      ...site,
      subjects: [{ ...mainPool(site, lasting), mustPage: true }],
      faults: faultsOf(
        500,
        lasting,
        site.servers.map(({ id }) => id),
      ),
      visits:
        kind === 'checkout'
          ? diverted(site, { target: '/checkout' }, LONE_EVERY)
          : withLone({ target: '/latest', resource: { workMs: 20, ttlSeconds: 1 } }),
    };
  const fromStart = { ...lasting, fromMs: 0 };
  if (kind === 'endpoint')
    return {
      ...withPool(site, 'graphql'),
      subjects: [{ name: 'graphql', pool: 'graphql', pattern: 'graphql', mustPage: true, ...fromStart }],
      faults: faultsOf(500, fromStart, ['graphql.test']),
      visits: diverted(site, { target: '/graphql' }, LONE_EVERY),
    };
  const resource = { workMs: 20, ttlSeconds: 1, exception: { ...fromStart, status: 500 } };
  return {
    ...site,
    mustNotPage: true,
    subjects: [url('/feed', fromStart)],
    visits: withLone({ target: '/feed', resource }),
  };
}

const TRAPS = [
  'dead front page',
  'feed that breaks',
  'checkout beside private pages',
  'scanner',
  'maintenance route',
  'cached error',
  'form that loads, and whose submissions fail',
] as const;
type Trap = (typeof TRAPS)[number];

const TRAP_FROM_S = 30;
const TRAP_S = 110;
/** The site's visitors stop with the fault, so the end of its alert is not due. */
const TRAPPED = { fromMs: 1_000 * TRAP_FROM_S, untilMs: Number.MAX_SAFE_INTEGER };
const FOR_AN_HOUR = { workMs: 20, ttlSeconds: 3_600 };
const FEED = { 'content-type': 'application/rss+xml' };
const BREAKS = { exception: { ...TRAPPED, status: 500 } };

/** A cached site with working pages, and one of TRAPS, which the seeds take in turn. */
export function withTrap(seed: number, kind = TRAPS[seed % TRAPS.length] as Trap): WatchedSite {
  const { login: _, ...steady } = steadySite(seed, TRAP_S, 200);
  const routes = (steady.config.routes ?? []).map((one) => ({
    ...one,
    cache: { ...one.cache, enabled: true },
  }));
  const site: WatchedSite = {
    ...steady,
    summary: `${steady.summary}, hits and a ${kind}`,
    config: { ...steady.config, routes },
    pauses: [],
    faults: [],
    calls: [statusAt(TRAP_S - 2)],
    visits: steady.visits.map((visit, i) => ({
      ...visit,
      method: 'GET',
      target: `/${wordOf(i % 5)}`,
      cookies: [],
      resource: FOR_AN_HOUR,
    })),
  };
  return TRAP_SETTERS[kind](site, chanceOf(seed, 6));
}

const changed = (site: Site, change: (i: number, visit: Visit) => Partial<Visit> | false): Visit[] =>
  site.visits.map((visit, i) => ({ ...visit, ...change(i, visit) }));

const isLone = (i: number): boolean => i % LONE_EVERY === LONE_EVERY - 1;

const TRAP_SETTERS: Record<Trap, (site: WatchedSite, chance: Chance) => WatchedSite> = {
  // Either the only page or video of a second pool, whose files nobody loads any more, or the front page among others.
  'dead front page'(site, chance) {
    const [target, type] = chance.pick([
      ['/event', 'text/html'],
      ['/event/live.m3u8', 'application/vnd.apple.mpegurl'],
      ['/', 'text/html'],
    ] as const);
    const headers = { 'cache-control': 'public, s-maxage=2', 'content-type': type };
    const page = { target, resource: { workMs: 20, ttlSeconds: 2, headers, ...BREAKS } };
    const subjects = [
      { ...url(target, TRAPPED), pattern: target === '/' ? 'shop.test/ ' : 'event', mustPage: true },
    ];
    if (target === '/') {
      const account = { target: '/account', resource: { workMs: 20 } };
      return { ...site, subjects, visits: changed(site, (i) => (isLone(i) ? page : i % 2 === 0 && account)) };
    }
    const files = site.visits
      .filter(({ atMs }, i) => isLone(i) && atMs < TRAPPED.fromMs)
      .flatMap((visit) =>
        times(60, (i) => ({ ...visit, target: `/event/${wordOf(i % 4)}.jpg`, resource: FOR_AN_HOUR })),
      );
    const visits = [...changed(site, (i) => isLone(i) && page), ...files].sort((a, b) => a.atMs - b.atMs);
    return {
      ...withPool(site, 'event'),
      subjects: subjects.map((one) => ({ ...one, pool: 'event' })),
      visits,
    };
  },

  // It is served stale, or must not be, or was never cached.
  'feed that breaks'(site, chance) {
    const headers = {
      'cache-control': chance.pick(['public, max-age=1', 'public, s-maxage=1', 'no-store']),
      ...FEED,
    };
    const target = chance.pick(['/feed', '/feed?format=rss']);
    const feed = { target, resource: { workMs: 20, ttlSeconds: 1, headers, ...BREAKS } };
    const visits = changed(site, (i) => isLone(i) && feed);
    return { ...site, mustNotPage: true, subjects: [url('/feed', TRAPPED)], visits };
  },

  'checkout beside private pages'(site, chance) {
    const method = chance.pick(['GET', 'POST'] as const);
    const checkout = { method, target: '/checkout', resource: { workMs: 20, ...BREAKS } };
    const account = { target: '/account', resource: { workMs: 20 } };
    return {
      ...site,
      subjects: [{ ...url('/checkout', TRAPPED), mustPage: true }],
      visits: changed(site, (i) => (isLone(i) ? checkout : account)),
    };
  },

  'form that loads, and whose submissions fail'(site, chance) {
    // Telemetry drops the query's values, so it sees one URL.
    const form = { target: '/checkout?step=form', resource: { workMs: 20 } };
    const order = {
      target: '/checkout?step=pay',
      method: 'POST',
      resource: { workMs: 20, ...BREAKS },
    } as const;
    const every = chance.pick([3, 5, 13]);
    return {
      ...site,
      subjects: [{ ...url('/checkout', TRAPPED), mustPage: true }],
      visits: changed(site, (i) =>
        isLone(i) ? order : i % every === 0 ? form : { ...form, target: '/account' },
      ),
    };
  },

  // Each client stays with one backend, so the scanner's may get nothing else.
  scanner(site) {
    const { pools } = site.config;
    const web = { ...pools?.web, strategy: { type: 'consistent-hash' }, affinity: { type: 'none' } } as const;
    return {
      ...site,
      config: { ...site.config, pools: { ...pools, web } },
      visits: changed(site, (i) =>
        i % 3 === 0
          ? { ...failing(`/old-${i}.php`, { ...TRAPPED, fromMs: 0 }, 404), client: 1_000 }
          : i % 3 === 1 && { target: '/account', resource: { workMs: 20 }, client: 0 },
      ),
    };
  },

  // A broken feed gives the pool failures too.
  'maintenance route'(site) {
    const closed = { id: 'closed', match: { paths: ['/store/*'] }, respond: { status: 503 } };
    const feed = { target: '/feed', resource: { workMs: 20, headers: FEED, ...BREAKS } };
    return {
      ...site,
      config: { ...site.config, routes: [closed, ...(site.config.routes ?? [])] },
      ownErrors: { ...TRAPPED, prefix: '/store/' },
      subjects: [{ name: 'closed', pool: 'web', pattern: 'route closed', mustPage: true, ...TRAPPED }],
      visits: changed(site, (i, { atMs }) =>
        isLone(i) ? feed : i % 2 === 0 && atMs >= TRAPPED.fromMs && { target: `/store/${wordOf(i % 5)}` },
      ),
    };
  },

  // The origin sends a 503 with a TTL.
  'cached error'(site) {
    const exception = { ...TRAPPED, status: 503, ttlSeconds: 3_600 };
    const sale = { target: '/sale', resource: { ...FOR_AN_HOUR, exception } };
    return {
      ...site,
      ownErrors: { ...TRAPPED, prefix: '/sale' },
      subjects: [{ name: '/sale', pool: 'web', pattern: 'from the cache', mustPage: true, ...TRAPPED }],
      visits: changed(site, (i, { atMs }) => i % 2 === 0 && atMs >= TRAPPED.fromMs && sale),
    };
  },
};
