// The vantages and checks that `health` defines for a pool. Not in health-schema.ts, so that the callers need not
// load the schema.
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

/** With the values of its secrets. */
export type ResolvedCheck = Omit<ProbeCheck, 'path' | 'headers'> & {
  readonly path: string;
  readonly headers: Readonly<Record<string, string>>;
};

/** The pool's own check first, then its monitors, with fields that they leave out taken from `health`. */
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
