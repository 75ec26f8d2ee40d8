// The caches that the overload lab compares, behind one interface.

import { type EdgeProcess, startEdgeProcess } from '../harness/edge-process.ts';
import { type Skipped, startNeighbour } from '../harness/neighbours/neighbour.ts';
import { nginx, varnish } from '../harness/neighbours/recipes.ts';
import { childrenRunning } from '../harness/process-usage.ts';

export interface Cache {
  readonly url: string;
  /** The serving processes. Roundel's first one runs the Durable Objects. */
  readonly pids: readonly number[];
  readonly api?: EdgeProcess['api'];
  /** Absent if the cache has no such command. */
  purgeAll?(): Promise<unknown>;
  /** Sends SIGTERM, and waits for the exit. */
  stop(): Promise<void>;
}

export interface Contender {
  readonly name: string;
  start(origin: string, processes: number): Promise<Cache | Skipped>;
}

export const ROUNDEL: Contender = {
  name: 'roundel',
  async start(origin, processes) {
    const config = {
      pools: { web: { backends: [{ id: 'a', url: origin }] } },
      routes: [{ id: 'all', pool: 'web', cache: { enabled: true } }],
    };
    const edge = await startEdgeProcess({ config, processes });
    const pids = childrenRunning(edge.pid, 'workerd\0serve');
    if (pids.length > 0) return { ...edge, pids, purgeAll: () => edge.api.purge({ all: true }) };
    await edge.stop();
    return { name: 'roundel', reason: "the lab needs Linux's /proc" };
  },
};

export const NGINX: Contender = {
  name: 'nginx',
  async start(origin) {
    const started = await startNeighbour(nginx, { proxied: [origin], cached: origin });
    if ('reason' in started) return started;
    return { url: started.urls.get('cache') ?? '', pids: [started.pid], stop: started.stop };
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

export const CONTENDERS = [ROUNDEL, NGINX, VARNISH];
