// Validates the fields of a pool's `health` (active health checks) against each other: timeouts must fit the interval,
// and some response must be able to pass each check. The checks read the raw document, as cross-field.ts does.
import { INTERVAL_MS_DEFAULT } from '../schema/health-schema.ts';
import type { Config } from '../schema/schema.ts';
import { getOwn, isJsonObject } from '../values/json.ts';
import { type Path, type ReportIssue, refuseRepeatedHeaders } from '../values/refuse.ts';

/** `path` leads to `health`. O(size of it). */
export function checkHealth(health: unknown, path: Path, refuse: ReportIssue): void {
  if (!isJsonObject(health)) return;
  const intervalMs = getOwn(health, 'intervalMs') ?? INTERVAL_MS_DEFAULT;
  refuseLonger(health, path, 'timeoutMs', intervalMs, refuse);
  refuseLonger(health, path, 'fastIntervalMs', intervalMs, refuse);
  checkHealthCheck(health, path, health, refuse);
  refuseRepeatedVantages(getOwn(health, 'vantages'), [...path, 'vantages'], refuse);
  refuseSkippingWithSeveralVantages(health, path, refuse);
  const monitors = getOwn(health, 'monitors');
  if (!Array.isArray(monitors)) return;
  monitors.forEach((monitor: unknown, index) => {
    if (!isJsonObject(monitor)) return;
    const monitorPath = [...path, 'monitors', index];
    if (Object.keys(monitor).length === 0)
      refuse(monitorPath, 'must set at least one field: without any it repeats `health`');
    refuseLonger(monitor, monitorPath, 'timeoutMs', intervalMs, refuse);
    checkHealthCheck(monitor, monitorPath, health, refuse);
  });
}

function refuseRepeatedVantages(vantages: unknown, path: Path, refuse: ReportIssue): void {
  if (!Array.isArray(vantages)) return;
  vantages.forEach((vantage: unknown, index) => {
    if (vantages.indexOf(vantage) < index)
      refuse([...path, index], 'must be listed once: each region has one vote');
  });
}

/**
 * A successful client request shows only that its own edge reaches the backend, not that every probing region (vantage)
 * does.
 */
function refuseSkippingWithSeveralVantages(health: object, path: Path, refuse: ReportIssue): void {
  const vantages = getOwn(health, 'vantages');
  if (getOwn(health, 'skipWhenTrafficProves') !== true || !Array.isArray(vantages) || vantages.length < 2)
    return;
  refuse(
    [...path, 'skipWhenTrafficProves'],
    'must be false with several vantages: client traffic does not show what each region can reach',
  );
}

function refuseLonger(
  holder: object,
  path: Path,
  name: string,
  intervalMs: unknown,
  refuse: ReportIssue,
): void {
  const value = getOwn(holder, name);
  if (typeof value === 'number' && typeof intervalMs === 'number' && value > intervalMs) {
    refuse([...path, name], `must be at most the interval, ${intervalMs} ms`);
  }
}

function checkHealthCheck(check: object, path: Path, health: object, refuse: ReportIssue): void {
  refuseRepeatedHeaders(getOwn(check, 'headers'), [...path, 'headers'], refuse);
  const ownExpect = getOwn(check, 'expect');
  refuseRepeatedHeaders(getOwn(ownExpect, 'header'), [...path, 'expect', 'header'], refuse);
  const isHead = (getOwn(check, 'method') ?? getOwn(health, 'method')) === 'HEAD';
  const expect = ownExpect ?? getOwn(health, 'expect');
  if (isHead && getOwn(expect, 'body') !== undefined) {
    refuse(
      ownExpect === undefined ? [...path, 'method'] : [...path, 'expect', 'body'],
      'must not expect a body: responses to HEAD have none',
    );
  }
}

/** A default timeout longer than the interval is shortened to it. */
export function fillTimeoutDefault<P extends Pick<Config['pools'][string], 'health'>>(pool: P): P {
  const { health } = pool;
  if (health === undefined || health.timeoutMs <= health.intervalMs) return pool;
  return { ...pool, health: { ...health, timeoutMs: health.intervalMs } };
}
