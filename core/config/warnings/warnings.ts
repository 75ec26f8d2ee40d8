// Collects the warnings about a configuration: it is accepted, but may not do what its author wants. Stored
// configurations are parsed again when they are opened, so a check that they may fail cannot be an error of the parser.

import type { Config, ConfigDocument, MergedDocument } from '../schema/schema.ts';
import { warnAtWrittenPaths } from '../validate/route-defaults-rules.ts';
import { warnAboutServerNames } from '../validate/server-name-rules.ts';
import { regionsOfCache, requestedShards, shardsOfNewState } from '../validate/shards-of-state.ts';
import type { FieldError } from '../values/field-error.ts';
import { formatPath } from '../values/field-error.ts';
import { getOwn, isJsonObject, jsonEquals } from '../values/json.ts';
import type { ReportIssue } from '../values/refuse.ts';
import { colocatedRegions, extendedOnContinent } from '../values/regions.ts';
import { warnAboutAffinity } from './affinity-warnings.ts';
import { warnAboutBalancing } from './balancing-warnings.ts';
import { warnAboutBindings, warnAboutSliceStore } from './binding-warnings.ts';
import { warnAboutDiscovery } from './discovery-warnings.ts';
import { warnAboutFailureHandling } from './failure-warnings.ts';
import { warnAboutHosts } from './host-warnings.ts';
import { warnAboutJurisdiction } from './jurisdiction-warnings.ts';
import { warnAboutBackends } from './pool-warnings.ts';
import { warnAboutRefreshTimeouts } from './refresh-warnings.ts';
import { warnAboutRingSizes } from './ring-warnings.ts';
import { warnAboutRoutes } from './route-warnings.ts';
import { warnAboutSecretVariables } from './secret-warnings.ts';
import { warnAboutTelemetry } from './telemetry-warnings.ts';
import { warnAboutUnits } from './unit-warnings.ts';

/** A longer list would not help the reader. */
const WARNINGS_MAX = 50;

/** `document` is what the user wrote, `config` the same with defaults. `env`: the Worker's bindings. */
export function warningsAbout(
  {
    config,
    document,
  }: {
    readonly config: Config;
    readonly document: ConfigDocument;
  },
  env: object = {},
): FieldError[] {
  const warnings: FieldError[] = [];
  let count = 0;
  const warn: ReportIssue = (path, message) => {
    count += 1;
    if (count <= WARNINGS_MAX) warnings.push({ path: formatPath(path), message });
  };
  warnAboutBindings(config, env, warn);
  warnAboutServerNames(config, env, warn);
  warnAboutDiscovery(config, env, warn);
  warnAboutJurisdiction(config, document, env, warn);
  warnAtWrittenPaths(
    { config, document },
    (merged, found) => {
      findWarnings(config, merged, found);
      warnAboutSliceStore(config, env, found);
    },
    warn,
  );
  warnAboutRefreshTimeouts(config, env, warn);
  const last = warnings[WARNINGS_MAX - 1];
  if (last === undefined || count === WARNINGS_MAX) return warnings;
  return warnings.with(-1, {
    ...last,
    message: `${last.message} (${count - WARNINGS_MAX} more warnings are not shown)`,
  });
}

function findWarnings(config: Config, document: MergedDocument, warn: ReportIssue): void {
  const warnAboutRegions = (path: readonly string[], regions: Parameters<typeof colocatedRegions>[0]) => {
    const colocated = colocatedRegions(regions);
    if (colocated.length === 0) return;
    warn(
      path,
      `${colocated.join(' and ')} may be the same location: an outage there would leave no majority`,
    );
  };
  warnAboutRoutes(config, warn);
  warnAboutBackends(config, warn);
  warnAboutHosts(config, document, warn);
  for (const [name, pool] of Object.entries(config.pools)) {
    warnAboutFailureHandling(pool, getOwn(document.pools, name), ['pools', name], warn);
    warnAboutUnits(getOwn(document.pools, name), ['pools', name], warn);
    const { health } = pool;
    if (health) warnAboutRegions(['pools', name, 'health', 'vantages'], health.vantages);
  }
  warnAboutBalancing(config, document, warn);
  warnAboutRingSizes(config, warn);
  warnAboutAffinity(config, warn);
  warnAboutTelemetry(config, warn);
  warnAboutSecretVariables(config, warn);
  warnAboutDisabledFeatures(document, warn);
  const { shards } = config;
  // The default placement gives up the majority in an outage, to stay on its continent.
  const warnAboutShards: typeof warnAboutRegions = (path, regions) => {
    if (!jsonEquals(regions, extendedOnContinent(regions.slice(0, 1), regions.length)))
      warnAboutRegions(path, regions);
  };
  warnAboutShards(['shards', 'regions'], shards.regions);
  // Without `shards.cache`, responses are stored in the regions of `shards.regions`.
  if (shards.cache !== undefined) {
    const { cache } = requestedShards({ cache: shards.cache }, shardsOfNewState(shards));
    if (cache !== undefined && (document.shards?.regions ?? shards.cache.region) !== undefined)
      warnAboutShards(['shards', 'cache', 'region'], regionsOfCache(cache, shards.regions));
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
function warnAboutDisabledFeatures({ pools = {}, routes = [] }: MergedDocument, warn: ReportIssue): void {
  const checkSwitch = (holder: unknown, path: readonly PropertyKey[], name: string, switchField: string) => {
    const settings = getOwn(holder, name);
    // A route can accept PURGE for the routes that cache.
    if (
      !isJsonObject(settings) ||
      Object.keys(settings).every((field) => field === 'purgeMethod' || field === 'purgeAllow')
    )
      return;
    if (getOwn(settings, switchField) !== undefined) return;
    warn(
      [...path, name, switchField],
      `is not set: without it \`${name}\` is off and its other settings have no effect`,
    );
  };
  for (const [pool, document] of Object.entries(pools)) {
    for (const [name, switchField] of Object.entries(SWITCHES_OF_POOL))
      checkSwitch(document, ['pools', pool], name, switchField);
  }
  for (const [index, route] of routes.entries()) checkSwitch(route, ['routes', index], 'cache', 'enabled');
}
