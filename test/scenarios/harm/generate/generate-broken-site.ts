// Generates a site from a seed on which some backends die, freeze, restart or respond with errors, also for only some URLs.
import { seededRandom } from '../../../../core/random.ts';
import { Chance } from '../../../../tools/simulate/engine/chance.ts';
import { type Arrival, type Fault, type Server, type Site, TRIVIAL_MS } from '../model/site.ts';
import { Audience, wordOf } from './audience.ts';
import { drawCookieNames } from './cookies.ts';
import { drawDeployment } from './deployment.ts';
import { BROKEN } from './focus.ts';
import { distribute, ISOLATE_LAYOUTS } from './isolates.ts';
import { drawShape, withShape } from './shape.ts';
import { times } from './traits.ts';

/** With `pages` and `flaky`, the probes pass. */
const INCIDENTS = {
  kill: () => ({ effect: 'killed' }),
  'power-off': () => ({ effect: 'off' }),
  restart: () => ({ effect: 'stopped' }),
  freeze: () => null,
  errors: (chance) => ({ effect: chance.pick([500, 502, 503, 404]) }),
  pages: (chance) => ({ effect: chance.pick([500, 500, 503]), sparesProbes: true }),
  flaky: () => ({ effect: 500, sparesProbes: true, every: 2 }),
} satisfies Record<string, (chance: Chance) => Omit<Fault, 'server' | 'fromMs' | 'untilMs'> | null>;
type Incident = keyof typeof INCIDENTS;

const MEMBERS = 12;
const OPENS_AT_MS = 3_000;
/** Traffic has its full rate for so many requests before the incident and in it. A busier site then thins out, to save time. */
const REQUESTS = { before: 24, during: 100, later: 60 };
/** Visitors keep coming after the incident, which shows whether its backends get them again. */
const AFTERMATH_MS = 10_000;
/** One server can do all the work at this load. */
const LOAD_MAX = 0.5;

export function generateBrokenSite(seed: number, maySpareUrls = true): Site {
  const chance = new Chance(seededRandom(seed));
  const shape = drawShape(chance);
  const { config, servers, summary } = drawDeployment(chance, BROKEN, shape);
  const layout = chance.pick(ISOLATE_LAYOUTS);
  const names = drawCookieNames(chance);
  const audience = new Audience(chance, names, MEMBERS);
  const everyMs = 1_000 / shape.perSecond;

  const incident = chance.pick<Incident>([
    ...(Object.keys(INCIDENTS) as Incident[]),
    'errors',
    'pages',
    'pages',
  ]);
  const fault = INCIDENTS[incident](chance);
  const primaries = servers.filter(({ role }) => role === 'primary');
  const first = chance.pick([0, chance.below(primaries.length)]);
  const victims = primaries.slice(first, first + chance.pick([1, 1, 2, primaries.length]));
  const forMs =
    incident === 'restart'
      ? chance.pick([1_000, 2_000, 4_000])
      : Math.max(chance.pick([5_000, 15_000, 40_000, 80_000]), 1_000 * Math.ceil(20 / shape.perSecond));
  const isRolling = victims.length > 1 && forMs <= 20_000 && chance.hits(0.5);
  const beginsAtMs = OPENS_AT_MS + Math.min(REQUESTS.before * everyMs, 60_000);
  const spans = victims.map(({ id }, turn) => {
    const fromMs = beginsAtMs + (isRolling ? turn * (forMs + 1_000) : 0);
    return { server: id, fromMs, untilMs: fromMs + forMs };
  });

  const endsAtMs = Math.max(...spans.map(({ untilMs }) => untilMs)) + AFTERMATH_MS;
  const thinsAtMs = Math.min(endsAtMs, beginsAtMs + REQUESTS.during * everyMs);
  const { workers } = primaries[0] as Server;
  const resource = { workMs: Math.min(chance.pick([20, 80, 300, 1_500]), LOAD_MAX * workers * everyMs) };
  const orderShare = chance.pick([0, 0.2]);
  const traffic = (fromMs: number, untilMs: number, gapMs: number): Arrival[] =>
    times((untilMs - fromMs) / gapMs, (i) => {
      const atMs = Math.floor(fromMs + gapMs * (i + chance.next()));
      if (chance.hits(orderShare)) return audience.order(atMs, resource);
      const target = `/${wordOf(chance.below(6))}/${wordOf(chance.below(3))}`;
      return audience[chance.hits(0.5) ? 'member' : 'stranger'](atMs, target, resource);
    });
  const arrivals = [
    ...audience.signIns(),
    ...traffic(OPENS_AT_MS, thinsAtMs, everyMs),
    ...traffic(thinsAtMs, endsAtMs, Math.max(everyMs, (endsAtMs - thinsAtMs) / REQUESTS.later)),
  ];
  const visitors = distribute(chance, layout, arrivals);
  const slow = incident === 'pages' && chance.hits(0.25) && { holdMs: 2_000 };
  const what = [isRolling && 'rolling', slow && 'slow', incident, Number(fault?.effect)]
    .filter(Boolean)
    .join('-');
  const site: Site = {
    seed,
    summary: `${layout} ${summary} ${what}(${victims.map(({ id }) => id[0])}) ${forMs / 1_000}s`,
    config,
    servers,
    faults: fault ? spans.map((span) => ({ ...span, ...fault, ...slow })) : [],
    pauses: fault ? [] : spans,
    purges: [],
    otherWorkMs: TRIVIAL_MS,
    healthyUntilMs: beginsAtMs,
    ...visitors,
  };
  const shaped = withShape(site, shape, names.session);
  return maySpareUrls && incident === 'pages' && chance.hits(1 / 3)
    ? withSomeUrlsFailing(shaped, chance)
    : shaped;
}

/** Only the first victim fails, and only one page or the folder around it. */
function withSomeUrlsFailing(site: Site, chance: Chance): Site {
  const [path = '/'] = chance.pick(site.visits.slice(MEMBERS)).target.split('?');
  const prefix = chance.hits(0.5) ? path : path.slice(0, path.lastIndexOf('/') + 1);
  const faults = (site.faults ?? []).slice(0, 1).map((fault) => ({ ...fault, prefix }));
  return { ...site, summary: `${site.summary}, only ${prefix} of the first`, faults };
}
