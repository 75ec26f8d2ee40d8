// Warns about configured regions outside the deployment's jurisdiction (ROUNDEL_JURISDICTION, Cloudflare's data
// residency restriction). It is not an error, because a restored export may come from a deployment without one.

import { VANTAGE_DEFAULT } from '../schema/health-checks.ts';
import type { Config, ConfigDocument } from '../schema/schema.ts';
import type { ReportIssue } from '../values/refuse.ts';
import { isJurisdiction, JURISDICTION_REGIONS } from '../values/regions.ts';

/** `env`: the Worker's bindings. O(pools). */
export function warnAboutJurisdiction(
  config: Config,
  { shards }: ConfigDocument,
  env: object,
  warn: ReportIssue,
): void {
  const { ROUNDEL_JURISDICTION: jurisdiction } = env as { readonly ROUNDEL_JURISDICTION?: unknown };
  if (!isJurisdiction(jurisdiction)) return;
  const inside: readonly string[] = JURISDICTION_REGIONS[jurisdiction];
  const check = (path: readonly string[], regions: readonly (string | undefined)[] = []) => {
    const outside = regions.filter((one) => one && one !== VANTAGE_DEFAULT && !inside.includes(one));
    if (outside.length === 0) return;
    warn(
      path,
      `names ${outside.join(' and ')}, but ROUNDEL_JURISDICTION keeps these objects in ${inside.join(' or ')}`,
    );
  };
  check(['shards', 'regions'], shards?.regions);
  check(['shards', 'cache', 'region'], [shards?.cache?.region]);
  for (const [name, { health }] of Object.entries(config.pools))
    check(['pools', name, 'health', 'vantages'], health?.vantages);
}
