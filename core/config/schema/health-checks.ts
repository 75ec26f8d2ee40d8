// Derives from a pool's `health` settings its vantages (the regions from which backends are probed) and the requests
// that make up one probe. Not in health-schema.ts, so that the callers need not load the schema.
import type { HealthCheck } from './health-schema.ts';

/** Name of the only vantage if the pool names no regions. */
export const VANTAGE_DEFAULT = 'default';

/** The regions from which a pool is probed, in the order of the configuration. At least one. */
export function vantagesOf({ vantages }: Pick<HealthCheck, 'vantages'>): readonly string[] {
  return vantages.length === 0 ? [VANTAGE_DEFAULT] : vantages;
}

/** One request of a probe, and the response that it expects. */
export type ProbeCheck = Pick<
  HealthCheck,
  'path' | 'method' | 'headers' | 'timeoutMs' | 'expect' | 'followRedirects'
>;

/** A check with the values of its secrets filled in. */
export type ResolvedCheck = Omit<ProbeCheck, 'path' | 'headers'> & {
  readonly path: string;
  readonly headers: Readonly<Record<string, string>>;
};

/**
 * Returns the pool's main check, then its additional checks (`monitors`), whose missing fields are taken from `health`.
 */
export function checksOf(health: HealthCheck): ProbeCheck[] {
  return [
    health,
    ...health.monitors.map((monitor) => ({
      path: monitor.path ?? health.path,
      method: monitor.method ?? health.method,
      headers: monitor.headers ?? health.headers,
      timeoutMs: monitor.timeoutMs ?? health.timeoutMs,
      expect: monitor.expect ?? health.expect,
      followRedirects: monitor.followRedirects ?? health.followRedirects,
    })),
  ];
}
