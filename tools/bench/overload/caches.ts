// The caches that the overload lab compares, behind one interface.

import { type EdgeProcess, startEdgeProcess } from '../harness/edge-process.ts';
import { type Skipped, startNeighbour } from '../harness/neighbours/neighbour.ts';
import { nginx, varnish } from '../harness/neighbours/recipes.ts';
import { childrenRunning } from '../harness/process-usage.ts';
import { FRONT_PROXIES } from './front-proxies.ts';

export interface Cache {
  readonly url: string;
  /** Where responses pass uncached, if not at `url`. Such paths start with `/pass`. */
  readonly passUrl?: string | undefined;
  /** The serving processes. Roundel's first one runs the Durable Objects. */
  readonly pids: readonly number[];
  readonly api?: EdgeProcess['api'];
  /** A proxy in front limits its requests. */
  readonly isLimited?: boolean;
  /** Absent if the cache has no such command. */
  purgeAll?(): Promise<unknown>;
  /** Sends SIGTERM, and waits for the exit. */
  stop(): Promise<void>;
}

export interface Contender {
  readonly name: string;
  start(origin: string, processes: number): Promise<Cache | Skipped>;
}

/** `checkout`: another one than this. */
export const roundelIn = (checkout?: string): Contender => ({
  name: checkout ? 'beside' : 'roundel',
  async start(origin, processes) {
    const backends = [{ id: 'a', url: origin }];
    const config = {
      pools: { web: { backends }, checked: { backends, health: { path: '/health' } } },
      routes: [
        { id: 'pass', match: { paths: ['/pass/*'] }, pool: 'checked', cache: { enabled: false } },
        { id: 'all', pool: 'web', cache: { enabled: true } },
      ],
    };
    const edge = await startEdgeProcess({ config, processes, ...(checkout && { checkout }) });
    const pids = childrenRunning(edge.pid, 'workerd\0serve');
    if (pids.length > 0) return { ...edge, pids, purgeAll: () => edge.api.purge({ all: true }) };
    await edge.stop();
    return { name: 'roundel', reason: "the lab needs Linux's /proc" };
  },
});

export const ROUNDEL = roundelIn();

export const BEHIND_PROXIES = FRONT_PROXIES.map(
  (recipe): Contender => ({
    name: `behind-${recipe.name}`,
    async start(origin, processes) {
      const edge = await ROUNDEL.start(origin, processes);
      if ('reason' in edge) return edge;
      const proxy = await startNeighbour(recipe, edge.url);
      if ('reason' in proxy) return edge.stop().then(() => proxy);
      return {
        ...edge,
        url: proxy.urls.get('proxy') ?? '',
        isLimited: true,
        stop: () => proxy.stop().then(() => edge.stop()),
      };
    },
  }),
);

export const NGINX: Contender = {
  name: 'nginx',
  async start(origin) {
    const started = await startNeighbour(nginx, { proxied: [origin], cached: origin });
    if ('reason' in started) return started;
    return {
      url: started.urls.get('cache') ?? '',
      passUrl: started.urls.get('proxy'),
      pids: [started.pid],
      stop: started.stop,
    };
  },
};

export const VARNISH: Contender = {
  name: 'varnish',
  async start(origin) {
    const started = await startNeighbour(varnish, { proxied: [origin], cached: origin });
    if ('reason' in started) return started;
    const url = started.urls.get('cache') ?? '';
    // The manager process only supervises the one that serves.
    const pids = childrenRunning(started.pid, 'varnishd');
    return { url, pids, purgeAll: () => fetch(url, { method: 'BAN' }), stop: started.stop };
  },
};

export const CONTENDERS = [ROUNDEL, ...BEHIND_PROXIES, NGINX, VARNISH];
