// The product's configuration for a batch of runs. Ejection, retries and timeouts keep their defaults.
import type { ConfigDocument, PoolDocument } from '../../../core/config/schema/schema.ts';
import { BOUND_MS } from '../timeline.ts';
import type { Run } from './types.ts';

export const PROBE_PATH = '/healthz';

/** Only a suspicion triggers a second probe, and no slow machine can fail one. */
const PROBES = { path: PROBE_PATH, intervalMs: 3_600_000, timeoutMs: 60_000, initial: 'healthy' } as const;
/** The default of 20 requests is more than a site gets. */
const CIRCUIT_BREAKER = { enabled: true, minRequests: 2 };

export interface OriginUrls {
  readonly backends: readonly string[];
  readonly fallback: string;
}

export const hostOf = ({ name }: Run): string => `${name}.test`;

export function configOf(runs: readonly Run[], urls: OriginUrls): ConfigDocument {
  return {
    shards: { count: 2, replicas: 1 },
    staleness: { boundMs: BOUND_MS },
    accessLog: { sampleRatio: 1 },
    pools: Object.fromEntries(runs.flatMap((run) => poolsOf(run, urls))),
    routes: runs.map((run) => ({
      id: run.name,
      match: { hosts: [hostOf(run)] },
      pool: run.name,
      cache: run.site.cache,
    })),
  };
}

function poolsOf({ name, site }: Run, urls: OriginUrls): [string, PoolDocument][] {
  const { backends, passHost, hasFallback, hasCircuitBreaker, hasHealthChecks } = site.pool;
  const fallbackPool = `${name}-fallback`;
  const pool: PoolDocument = {
    backends: urls.backends.slice(0, backends).map((url, n) => ({ id: `b${n}`, url })),
    passHost,
    ...(hasFallback && { fallbackPool }),
    ...(hasCircuitBreaker && { circuitBreaker: CIRCUIT_BREAKER }),
    ...(hasHealthChecks && { health: PROBES }),
  };
  const fallback: [string, PoolDocument] = [
    fallbackPool,
    { backends: [{ id: 'sorry', url: urls.fallback }], passHost },
  ];
  return [[name, pool], ...(hasFallback ? [fallback] : [])];
}
