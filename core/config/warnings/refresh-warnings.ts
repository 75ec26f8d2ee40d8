// Warns about pool timeouts that are longer than Cloudflare lets a background revalidation (stale-while-revalidate)
// run.

import { TIMEOUTS_DEFAULT } from '../schema/attempts-schema.ts';
import type { Config } from '../schema/schema.ts';
import type { ReportIssue } from '../values/refuse.ts';

/** Cloudflare cancels a request's background work this long after its response (workers/platform/limits). */
const BACKGROUND_MS_MAX = 30_000;

/** `env`: the Worker's bindings. A self-hosted edge has no such limit. O(routes + pools). */
export function warnAboutRefreshTimeouts({ routes, pools }: Config, env: object, warn: ReportIssue): void {
  if ('ROUNDEL_ONE_MACHINE' in env) return;
  const refreshed = new Set(
    routes
      .filter(({ cache }) => cache.enabled && cache.staleWhileRevalidateSeconds > 0)
      .flatMap(({ pool, split }) => [pool, ...(split ?? []).map((share) => share.pool)]),
  );
  // The iteration also reaches the pools that it adds.
  for (const name of refreshed) refreshed.add(pools[name ?? '']?.fallbackPool);
  for (const [name, { timeouts }] of Object.entries(pools)) {
    const waitMs = Math.min(timeouts.attemptMs, timeouts.totalMs);
    // Only a raised timeout shows that the operator expects such slow responses.
    if (!refreshed.has(name) || waitMs <= TIMEOUTS_DEFAULT.attemptMs) continue;
    warn(
      ['pools', name, 'timeouts'],
      `allows ${waitMs} ms for a response, but Cloudflare cancels a background refresh after ${BACKGROUND_MS_MAX} ms: ` +
        'a slower response stays stale until `staleWhileRevalidateSeconds` ends',
    );
  }
}
