// Crosses the incidents with a pool's options and the layouts of isolates, and builds the site of each cell.
import type { ConfigDocument } from '../../../core/config/schema/schema.ts';
import { seededRandom } from '../../../core/random.ts';
import { Chance } from '../../../tools/simulate/engine/chance.ts';
import { Audience, wordOf } from '../harm/generate/audience.ts';
import { distribute } from '../harm/generate/isolates.ts';
import { times } from '../harm/generate/traits.ts';
import { type Arrival, type Server, type Site, TRIVIAL_MS } from '../harm/model/site.ts';
import { INCIDENTS, type Incident } from './incidents.ts';

/** With `auth`, the backends are those of an auth service, and the site's own server stays well. */
const OPTIONS = [
  'plain',
  'probes',
  'fallback',
  'fallback+probes',
  'standby',
  'affinity+probes',
  'breaker+probes',
  'maxInFlight',
  'maxInFlight+queue',
  'auth+probes',
  'fallback+affinity+breaker+maxInFlight+queue+probes',
];
const LAYOUTS = ['one', 'many', 'brief'] as const;

export interface Cell {
  readonly name: string;
  readonly incident: keyof typeof INCIDENTS;
  readonly options: readonly string[];
  readonly layout: (typeof LAYOUTS)[number];
}

export const CELLS: readonly Cell[] = (Object.keys(INCIDENTS) as Cell['incident'][]).flatMap((incident) =>
  ((INCIDENTS[incident] as Incident).only ?? OPTIONS).flatMap((options) =>
    LAYOUTS.map((layout) => ({
      name: `${incident} ${options} @${layout}`,
      incident,
      options: options.split('+'),
      layout,
    })),
  ),
);

/** Ten requests a second keep the workers of a single server 40 % busy. */
const EVERY_MS = 100;
const WORK_MS = 80;
const WORKERS = 2;
const MAX_IN_FLIGHT = 8;
const MEMBERS = 12;
const OPENS_AT_MS = 3_000;
/** Visitors keep coming for this long after the incident, which shows whether its backends get them again. */
const AFTERMATH_MS = 5_000;

export function siteOf({ name, incident, options, layout }: Cell): Site {
  const { backends, faults = [], pauses = [] }: Incident = INCIDENTS[incident];
  const server = (id: string, role: Server['role']): Server => ({ id: `${id}.test`, role, workers: WORKERS });
  const hasAuth = options.includes('auth');
  const servers = [
    ...[...'ab'.slice(0, backends)].map((id) => server(id, hasAuth ? 'auth' : 'primary')),
    ...(hasAuth ? [server('app', 'primary')] : []),
    ...(options.includes('standby') ? [server('standby', 'standby')] : []),
    ...(options.includes('fallback') ? [server('maintenance', 'maintenance')] : []),
  ];
  const chance = new Chance(seededRandom(1));
  const endsAtMs = Math.max(...[...faults, ...pauses].map(({ untilMs }) => untilMs)) + AFTERMATH_MS;
  return {
    seed: 1,
    summary: name,
    config: configOf(options, servers),
    servers,
    faults,
    pauses,
    purges: [],
    otherWorkMs: TRIVIAL_MS,
    healthyUntilMs: endsAtMs,
    ...distribute(chance, layout, arrivalsUntil(endsAtMs, chance)),
  };
}

function configOf(options: readonly string[], servers: readonly Server[]): ConfigDocument {
  const has = (option: string): boolean => options.includes(option);
  const backendsOf = (...roles: Server['role'][]) =>
    servers
      .filter(({ role }) => roles.includes(role))
      .map(({ id, role }) => ({
        id,
        url: `http://${id}`,
        priority: role === 'standby' ? 1 : 0,
        ...(has('maxInFlight') && role !== 'maintenance' && { maxInFlight: MAX_IN_FLIGHT }),
      }));
  const settings = {
    ...(has('probes') && { health: { path: '/healthz' } }),
    ...(has('fallback') && { fallbackPool: 'maintenance' }),
    ...(has('affinity') && { affinity: { type: 'cookie' as const } }),
    ...(has('breaker') && { circuitBreaker: { enabled: true, minRequests: 10, windowMs: 3_000 } }),
    ...(has('timeout-30s') && { timeouts: { attemptMs: 30_000 } }),
    ...(has('queue') && { queue: { max: 50, timeoutMs: 500 } }),
  };
  return {
    pools: {
      web: { backends: backendsOf('primary', 'standby'), ...settings },
      ...(has('auth') && { auth: { backends: backendsOf('auth'), ...settings } }),
      ...(has('fallback') && { maintenance: { backends: backendsOf('maintenance') } }),
    },
    routes: [
      { id: 'site', pool: 'web', ...(has('auth') && { forwardAuth: { pool: 'auth', path: '/verify' } }) },
    ],
  };
}

function arrivalsUntil(endsAtMs: number, chance: Chance): Arrival[] {
  const audience = new Audience(chance, { session: 'session', scripts: [] }, MEMBERS);
  const resource = { workMs: WORK_MS };
  const signIns = times(MEMBERS, (client) => ({
    ...audience.order(1_000 + EVERY_MS * client, resource),
    client,
    signsIn: true,
  }));
  const visits = times((endsAtMs - OPENS_AT_MS) / EVERY_MS, (i) => {
    const atMs = OPENS_AT_MS + EVERY_MS * i + chance.below(EVERY_MS);
    if (chance.hits(0.2)) return audience.order(atMs, resource);
    const target = `/${wordOf(chance.below(6))}/${wordOf(chance.below(3))}`;
    return chance.hits(0.4)
      ? audience.member(atMs, target, resource)
      : audience.stranger(atMs, target, resource);
  });
  return [...signIns, ...visits];
}
