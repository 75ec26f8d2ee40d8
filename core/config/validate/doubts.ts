// Warnings: the configuration is accepted, but may not do what its author wants. A configuration that was accepted
// once stays acceptable, so later insights become warnings, not refusals.

import type { FieldError } from '../schema/field-error.ts';
import { formatPath } from '../schema/field-error.ts';
import { isJsonObject, member } from '../schema/json.ts';
import type { Refuse } from '../schema/refuse.ts';
import { crowdedRegions } from '../schema/regions.ts';
import type { Config, ConfigDocument, MergedDocument } from '../schema/schema.ts';
import { doubtAffinity } from './affinity-doubts.ts';
import { doubtBalancing } from './balancing-doubts.ts';
import { doubtBindings } from './binding-doubts.ts';
import { doubtFailureHandling } from './failure-doubts.ts';
import { doubtJurisdiction } from './jurisdiction-doubts.ts';
import { doubtBackends } from './pool-doubts.ts';
import { doubtRefreshTimeouts } from './refresh-doubts.ts';
import { doubtRingSizes } from './ring-doubts.ts';
import { doubtAsWritten } from './route-defaults-rules.ts';
import { doubtRoutes } from './route-doubts.ts';
import { doubtSecretVariables } from './secret-rules.ts';
import { regionsOfCache, requestedShards, shardsOfNewState } from './shards-of-state.ts';
import { doubtTelemetry } from './telemetry-doubts.ts';

/** A longer list would not help the reader. */
const DOUBTS_MAX = 50;

/** `document` is what the user wrote, `config` the same with defaults. `env`: the Worker's bindings. */
export function doubtsAbout(
  {
    config,
    document,
  }: {
    readonly config: Config;
    readonly document: ConfigDocument;
  },
  env: object = {},
): FieldError[] {
  const doubts: FieldError[] = [];
  let count = 0;
  const doubt: Refuse = (path, message) => {
    count += 1;
    if (count <= DOUBTS_MAX) doubts.push({ path: formatPath(path), message });
  };
  doubtBindings(config, env, doubt);
  doubtJurisdiction(config, document, env, doubt);
  doubtAsWritten({ config, document }, (merged, found) => findDoubts(config, merged, found), doubt);
  doubtRefreshTimeouts(config, env, doubt);
  const last = doubts[DOUBTS_MAX - 1];
  if (last === undefined || count === DOUBTS_MAX) return doubts;
  return doubts.with(-1, {
    ...last,
    message: `${last.message} (${count - DOUBTS_MAX} more warnings are not shown)`,
  });
}

function findDoubts(config: Config, document: MergedDocument, doubt: Refuse): void {
  const doubtRegions = (path: readonly string[], regions: Parameters<typeof crowdedRegions>[0]) => {
    const crowded = crowdedRegions(regions);
    if (crowded.length === 0) return;
    doubt(path, `${crowded.join(' and ')} may be the same location: an outage there would leave no majority`);
  };
  doubtRoutes(config, doubt);
  doubtBackends(config, doubt);
  for (const [name, pool] of Object.entries(config.pools)) {
    doubtFailureHandling(pool, member(document.pools, name), ['pools', name], doubt);
    const { health } = pool;
    if (health) doubtRegions(['pools', name, 'health', 'vantages'], health.vantages);
  }
  doubtBalancing(config, document, doubt);
  doubtRingSizes(config, doubt);
  doubtAffinity(config, doubt);
  doubtTelemetry(config, doubt);
  doubtSecretVariables(config, doubt);
  doubtWhatIsOff(document, doubt);
  const { shards } = config;
  doubtRegions(['shards', 'regions'], shards.regions);
  // Without `shards.cache`, responses are stored in the regions of `shards.regions`.
  if (shards.cache !== undefined) {
    const { cache } = requestedShards({ cache: shards.cache }, shardsOfNewState(shards));
    if (cache !== undefined)
      doubtRegions(['shards', 'cache', 'region'], regionsOfCache(cache, shards.regions));
  }
}

const SWITCHES_OF_POOL = {
  affinity: 'type',
  slowStart: 'windowMs',
  hedge: 'enabled',
  circuitBreaker: 'enabled',
  queue: 'max',
  refusals: 'statuses',
} as const;

/**
 * Finds settings that have no effect because their feature was never turned on. A feature that the document turns off
 * is not reported. O(pools + routes).
 */
function doubtWhatIsOff({ pools = {}, routes = [] }: MergedDocument, doubt: Refuse): void {
  const checkSwitch = (holder: unknown, path: readonly PropertyKey[], name: string, onOff: string) => {
    const settings = member(holder, name);
    // A route can accept PURGE for the routes that cache.
    if (
      !isJsonObject(settings) ||
      Object.keys(settings).every((field) => field === 'purgeMethod' || field === 'purgeAllow')
    )
      return;
    if (member(settings, onOff) !== undefined) return;
    doubt(
      [...path, name, onOff],
      `is not set: without it \`${name}\` is off and its other settings have no effect`,
    );
  };
  for (const [pool, document] of Object.entries(pools)) {
    for (const [name, onOff] of Object.entries(SWITCHES_OF_POOL))
      checkSwitch(document, ['pools', pool], name, onOff);
  }
  for (const [index, route] of routes.entries()) checkSwitch(route, ['routes', index], 'cache', 'enabled');
}
