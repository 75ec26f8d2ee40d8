// Draws a site's servers and configuration: one that users are handed, with some of the options that they add to it.
import type { ConfigDocument } from '../../../../core/config/schema/schema.ts';
import { originsConfig } from '../../../../local/start/config/origins-config.ts';
import type { Chance } from '../../../../tools/simulate/engine/chance.ts';
import { configIn, readDoc } from '../../../clients/applications/manual.ts';
import type { Server } from '../model/site.ts';
import type { Focus } from './focus.ts';
import type { Shape } from './shape.ts';

export interface Deployment {
  readonly config: ConfigDocument;
  readonly servers: readonly Server[];
  readonly summary: string;
}

const ORIGINS = { urls: ['http://a.test'] };
const documentIn = (path: string): ConfigDocument => JSON.parse(configIn(readDoc(path)));

const STARTING_POINTS: Readonly<Record<string, ConfigDocument>> = {
  start: originsConfig(ORIGINS, 'site'),
  init: { ...JSON.parse(readDoc('examples/own-worker/roundel.json')), ...originsConfig(ORIGINS, 'site') },
  recipe: documentIn('caching.md'),
  guide: documentIn('load-balancing.md'),
  bare: { routes: [{ id: 'site' }] },
};

const MAINTENANCE: Server = { id: 'maintenance.test', role: 'maintenance', workers: 16 };

export function drawDeployment(chance: Chance, focus: Focus, { strategy, weights }: Shape): Deployment {
  const name = chance.pick(focus.starts ?? ['start', 'init', 'recipe', 'guide']);
  const start = STARTING_POINTS[name] as ConfigDocument;
  const [pool] = Object.values(start.pools ?? {});
  const count = chance.pick(focus.backends ?? [1, 1, 2, 2, 2, 3, 3, 4, 5]);
  const workers = chance.pick(focus.workers ?? [1, 1, 1, 1, 2, 2, 3, 4, 4, 8, 16]);
  const has = {
    fallback: chance.hits(0.4),
    standby: chance.hits(0.25) && count < 5,
    affinity: chance.hits(0.4),
    breaker: chance.hits(0.2),
    maxInFlight: chance.hits(0.2),
    fall: chance.hits(0.25) && pool?.health !== undefined,
    ...focus.options,
  };
  const maxInFlight = workers * chance.pick([2, 4]) + 4;
  const servers = [...'abcde'.slice(0, count)].map(
    (id): Server => ({ id: `${id}.test`, role: 'primary', workers }),
  );
  if (has.standby) servers.push({ id: 'standby.test', role: 'standby', workers });
  const web = {
    ...pool,
    // Another Host needs a socket, and the simulated servers are reached by `fetch`.
    passHost: false,
    strategy: { type: strategy },
    backends: servers.map((server, i) => ({
      ...backendOf(server),
      weight: weights[i % weights.length],
      ...(has.maxInFlight && { maxInFlight }),
    })),
    ...(has.maxInFlight && chance.hits(0.5) && { queue: { max: 100, timeoutMs: 5_000 } }),
    ...(has.fallback && { fallbackPool: 'maintenance' }),
    ...(has.affinity && { affinity: { type: 'cookie' as const } }),
    ...(has.breaker && { circuitBreaker: { enabled: true } }),
    ...(has.fall &&
      pool?.health && { health: { ...pool.health, fall: 10 }, outlier: { maxEjectedRatio: 0 } }),
  };
  const options = Object.entries(has).flatMap(([option, isSet]) => (isSet ? [option] : []));
  return {
    config: {
      ...start,
      pools: { web, ...(has.fallback && { maintenance: { backends: [backendOf(MAINTENANCE)] } }) },
      routes: (start.routes ?? []).map((route) => ({ ...route, pool: 'web' })),
    },
    servers: has.fallback ? [...servers, MAINTENANCE] : servers,
    summary: `${[name, ...options].join('+')} ${count}x${workers}`,
  };
}

const backendOf = ({ id, role }: Server) => ({
  id,
  url: `http://${id}`,
  priority: role === 'standby' ? 1 : 0,
});
