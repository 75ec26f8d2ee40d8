// The columns of the incidents lab: Roundel as `start --origin`, the guide's example and its recipe for a fast failover
// configure it, and the peers.
import type { ConfigDocument } from '../../../core/config/schema/schema.ts';
import type { ApiClient } from '../../../worker/api/client.ts';
import { type EdgeProcess, startEdgeProcess } from '../harness/edge-process.ts';
import { type Skipped, startNeighbour } from '../harness/neighbours/neighbour.ts';
import { pause } from '../support/until.ts';
import type { AppServer } from './app-server.ts';
import type { Peer } from './peers.ts';
import type { Site } from './site.ts';

export interface Balancer {
  readonly url: string;
  /** A URL that it answers without a backend. */
  readonly pingUrl: string;
  readonly version?: string;
  /** Only Roundel has one. */
  readonly api?: ApiClient;
  stop(): Promise<void>;
}

export interface Contender {
  readonly name: string;
  /** The goals compare `own` with `peer`. Tuned balancers, Roundel among them, and another checkout are only shown. */
  readonly side: 'own' | 'own-tuned' | 'beside' | 'peer' | 'tuned';
  start(site: Site): Promise<Balancer | Skipped>;
}

export const isRoundel = ({ side }: Pick<Contender, 'side'>): boolean => side !== 'peer' && side !== 'tuned';

/** The guide's recipe for a fast failover, which probes as the tuned Caddy does. A test keeps it equal to the guide. */
export const FAST_PROBES = { intervalMs: 1_000, timeoutMs: 1_000, fall: 1 };

/** The default of `staleness.configMs`. Only after that time do all processes have a change. */
const CONFIG_AGE_MS_MAX = 2_000;

const urlOf = ({ address }: AppServer) => `http://${address}`;
const backendsOf = (servers: readonly AppServer[]) =>
  servers.map((one) => ({ id: one.name, url: urlOf(one) }));
const guidePool = (servers: readonly AppServer[]) => ({
  backends: backendsOf(servers),
  health: { path: '/healthz' },
});

/** The first example of docs/load-balancing.md. A test keeps the two equal. */
export const guideConfig = (servers: readonly AppServer[]): ConfigDocument => ({
  pools: { web: guidePool(servers) },
  routes: [{ id: 'site', pool: 'web' }],
});

/** Edits a configuration whose only pool is "web", as its user would. */
function withFeatures(
  config: ConfigDocument,
  { feature, withoutProbes, backups, auth }: Site,
): ConfigDocument {
  const { health, backends = [], ...rest } = config.pools?.web ?? {};
  const standbys = feature === 'standby' ? backendsOf(backups).map((one) => ({ ...one, priority: 1 })) : [];
  return {
    ...config,
    pools: {
      web: {
        ...rest,
        backends: [...backends, ...standbys],
        ...(health && !withoutProbes && { health }),
        ...(feature === 'fallback' && { fallbackPool: 'maintenance' }),
        ...(feature === 'sticky' && { affinity: { type: 'cookie' } }),
      },
      ...(feature === 'fallback' && { maintenance: { backends: backendsOf(backups) } }),
      ...(feature === 'auth' && { auth: guidePool(auth) }),
    },
    routes: (config.routes ?? []).map((route) => ({
      ...route,
      ...(feature === 'auth' && { forwardAuth: { pool: 'auth', path: '/verify' } }),
    })),
  };
}

const withFastProbes = (config: ConfigDocument): ConfigDocument => ({
  ...config,
  pools: Object.fromEntries(
    Object.entries(config.pools ?? {}).map(([id, pool]) => [
      id,
      pool.health ? { ...pool, health: { ...pool.health, ...FAST_PROBES } } : pool,
    ]),
  ),
});

const processOptions = (checkout: string) => ({
  checkout,
  processes: 'as the product chooses' as const,
  env: { ROUNDEL_AFFINITY_SECRET: 'the-affinity-secret-of-the-incidents-lab' },
});

const balancerOf = ({ url, api, stop }: EdgeProcess): Balancer => ({
  url,
  api,
  stop,
  pingUrl: `${url}/_roundel/ready`,
});

export const fastContender = (checkout: string): Contender => ({
  name: 'Roundel fast',
  side: 'own-tuned',
  async start(site) {
    const config = withFastProbes(withFeatures(guideConfig(site.primaries), site));
    return balancerOf(await startEdgeProcess({ ...processOptions(checkout), config }));
  },
});

export function roundelContenders(side: 'own' | 'beside', checkout: string): Contender[] {
  const label = side === 'own' ? 'Roundel' : 'other';
  const common = processOptions(checkout);
  const byFlags = async (site: Site) => {
    const edge = await startEdgeProcess({ ...common, origins: site.primaries.map(urlOf) });
    try {
      if (site.feature || site.withoutProbes) {
        await edge.configure(withFeatures((await edge.api.config()).config, site));
        await pause(CONFIG_AGE_MS_MAX);
      }
    } catch (error) {
      await edge.stop();
      throw error;
    }
    return balancerOf(edge);
  };
  const byGuide = async (site: Site) =>
    balancerOf(
      await startEdgeProcess({ ...common, config: withFeatures(guideConfig(site.primaries), site) }),
    );
  return [
    { name: `${label} --origin`, side, start: byFlags },
    { name: `${label} guide`, side, start: byGuide },
  ];
}

export const peerContender = (peer: Peer): Contender => ({
  name: peer.name,
  side: peer.isTuned ? 'tuned' : 'peer',
  async start(site) {
    if (site.feature && site.feature === peer.lacks)
      return { name: peer.name, reason: `it has no equivalent for the ${site.feature} incidents` };
    const started = await startNeighbour(peer, site);
    if ('reason' in started) return started;
    const url = started.urls.get('proxy') ?? '';
    return { ...started, url, pingUrl: `${url}/0` };
  },
});
