// The schema of the configuration document. It validates documents, and its types, its JSON Schema and the tables of
// docs/reference/configuration.md are derived from it (npm run docs). Rules between several fields are in cross-field.ts.

import * as z from 'zod';
import { checkedString } from '../values/checked-string.ts';
import {
  CRAWL_THRESHOLD_MAX,
  CRAWL_THRESHOLD_MIN,
  DEFAULT_CRAWL_THRESHOLD,
} from '../values/crawl-threshold.ts';
import * as rules from '../values/field-rules.ts';
import { backendId, poolName, regionName } from '../values/names.ts';
import { originUrlProblem } from '../values/origin-url.ts';
import { decimal, integer } from '../values/ranges.ts';
import { REGION_HOSTING_NOTE, REGIONS } from '../values/regions.ts';
import { DEFAULT_SLICES_BYTES_MAX } from '../values/slices-limit.ts';
import { affinitySchema } from './affinity-schema.ts';
import {
  circuitBreakerSchema,
  hedgeSchema,
  queueSchema,
  retryBudgetSchema,
  retrySchema,
  timeoutsSchema,
} from './attempts-schema.ts';
import { backupSchema } from './backup-schema.ts';
import { discoverySchema } from './discovery-schema.ts';
import { healthSchema } from './health-schema.ts';
import { outlierSchema } from './outlier-schema.ts';
import { redisSchema } from './redis-schema.ts';
import { refusalsSchema } from './refusals-schema.ts';
import { type JsonSchema, ROUTE_DEFAULTS_DESCRIPTION, writtenRouteSchemas } from './route-json-schema.ts';
import { routeSchema } from './route-schema.ts';
import { slowStartSchema, strategySchema } from './strategy-schema.ts';
import { accessLogSchema, alertsSchema } from './telemetry-schema.ts';

export const BACKEND_STATES = ['active', 'draining', 'disabled'] as const;
export const backendSchema = z.strictObject({
  id: backendId.describe(
    'Identifies the backend for hashing, health and statistics. Keep it when the URL changes.',
  ),
  url: checkedString(
    originUrlProblem,
    'HTTP or HTTPS URL of the backend. It may have a base path, but no user name or password.',
  ),
  binding: z
    .string()
    .regex(/^[A-Za-z_$][\w$-]{0,127}$/, 'must be the name of a binding, such as "SHOP"')
    .optional()
    .describe(
      'Name of a service binding or Workers VPC service of the Worker. See [bindings](cloudflare.md#bindings-as-backends).',
    ),
  weight: decimal(0, 1000)
    .default(1)
    .describe(
      'Share of the traffic relative to the other backends. 0 = no traffic. `round-robin` (the default), `random` and `first-available` ignore other weights.',
    ),
  state: z
    .enum(BACKEND_STATES)
    .default('active')
    .describe('`active`: in use. `draining`: only existing sticky sessions. `disabled`: no traffic.'),
  hostHeader: checkedString(
    rules.hostProblem,
    '`Host` header of requests to the backend. Health checks send it too, unless `health.headers` sets a `Host`. Cloudflare [restricts this](reference/operations.md#origins). Default: the host of `url`.',
  ).optional(),
  tlsServerName: checkedString(
    rules.serverNameProblem,
    'Name that is sent as SNI and that the certificate must have, as for a backend given by its address. ' +
      'Default: the host of `url`. Self-hosted only.',
  ).optional(),
  priority: z
    .int()
    .min(0)
    .default(0)
    .describe(
      'Failover priority. The lowest number is the first tier, and `overprovisioning` decides when the ' +
        'next is used.',
    ),
  region: regionName
    .optional()
    .describe(
      'Location of the backend, for `preferRegion`: a region such as `weur`, a continent ' +
        "such as `EU`, or a custom name that matches the edge's `ROUNDEL_REGION`.",
    ),
  maxInFlight: integer(0, 1_000_000)
    .default(0)
    .describe('Concurrency limit: maximum requests in flight to the backend, per isolate. 0 = no limit.'),
  refuses: z
    .boolean()
    .default(true)
    .describe(
      'For pools with `refusals`: false for a backend that never sheds load. It does not get the requests that others shed.',
    ),
});

export const poolSchema = z.strictObject({
  backends: z.array(backendSchema).max(5_000).default([]),
  discovery: discoverySchema.optional(),
  strategy: strategySchema.prefault({}),
  overprovisioning: decimal(1, 10)
    .default(1.4)
    .describe(
      'A tier keeps all traffic while its healthy share (by weight) times this number is at least 1. Below that, the next tiers take the rest.',
    ),
  preferRegion: z
    .boolean()
    .default(false)
    .describe(
      "Among backends of one priority, prefer those nearest to the client. On Cloudflare the client's " +
        'location is used, elsewhere `ROUNDEL_REGION`. If neither is known, regions have no effect.',
    ),
  slowStart: slowStartSchema.prefault({}),
  affinity: affinitySchema.prefault({}),
  passHost: z
    .boolean()
    .default(false)
    .describe(
      "Send the client's `Host` to backends without a `hostHeader`. A canary or fallback pool that runs the same " +
        'application needs the same value as the stable pool. Cloudflare ' +
        '[restricts this](reference/operations.md#origins). Health checks send the `Host` in `health.headers`, ' +
        "or else the backend's `hostHeader`, or else the host of its `url`.",
    ),
  translateRedirects: z
    .boolean()
    .default(true)
    .describe(
      "Rewrite the backend's own address in responses to the one that the client requested: in " +
        '`Location`, `Content-Location`, `Refresh`, and the domains and paths of cookies.',
    ),
  fallbackPool: poolName
    .optional()
    .describe(
      'Failover pool, used while this one has no healthy backend with spare capacity, after `retry.waitMs` if one is restarting. It may have a fallback pool of its own.',
    ),
  timeouts: timeoutsSchema.prefault({}),
  retry: retrySchema.prefault({}),
  retryBudget: retryBudgetSchema.prefault({}),
  hedge: hedgeSchema.prefault({}),
  queue: queueSchema.prefault({}),
  refusals: refusalsSchema.prefault({}),
  circuitBreaker: circuitBreakerSchema.prefault({}),
  health: healthSchema.optional().describe('Active health checks. Without `health` there are none.'),
  outlier: outlierSchema
    .prefault({})
    .describe(
      'Passive health checks (outlier detection): each isolate ' +
        'temporarily ejects backends whose requests fail. On by default.',
    ),
  panic: z
    .strictObject({
      threshold: decimal(0, 1)
        .default(0.5)
        .describe(
          'If the healthy fraction of the backends is below this, unhealthy ones are tried too, after the ' +
            'healthy ones. 0 = never.',
        ),
    })
    .prefault({}),
});

const shardCount = integer(1, 256);
const shardReplicas = z.literal([1, 3, 5]);

export const cacheShardsSchema = z.strictObject({
  count: shardCount.optional().describe('Number of cache shards. Default: `shards.count`.'),
  replicas: shardReplicas
    .optional()
    .describe('Replicas per cache shard. Default: `shards.replicas`. 1 [costs least](cloudflare.md#costs).'),
  region: z
    .enum(REGIONS)
    .optional()
    .describe(
      'Region of the first replica, best near the origin. Default: the first of `shards.regions`. Further replicas are ' +
        'in the other regions of that list.',
    ),
  warmSeconds: integer(0, 86_400)
    .optional()
    .describe(
      'Warm-up time: when the cache shards change, traffic moves to the new, empty ones in 16 steps over ' +
        'this time. Default: one second per ten cached responses, at most 3,600.',
    ),
});

export const shardsSchema = z
  .strictObject({
    count: shardCount
      .default(1)
      .describe(
        'Number of key-value shards. Each has a [throughput limit](reference/limits.md#throughput-and-availability), and costs money while it is in use.',
      ),
    countMax: shardCount
      .optional()
      .describe(
        'Enables automatic growth: `count` doubles, up to this number, when ' +
          'a shard is 60 % full of keys that cannot be evicted.',
      ),
    replicas: shardReplicas
      .default(3)
      .describe(
        'Replicas per shard. Data is safe while a majority of them keep their storage. A [cluster](cluster.md) starts with 1.',
      ),
    regions: z
      .array(z.enum(REGIONS))
      .min(1)
      .max(5)
      .default(['enam', 'wnam', 'wnam'])
      .describe(
        `One region for each replica. The primary is in the first. With \`ROUNDEL_HOME\`, the default is that region and [others on its continent](reference/operations.md#regions). ${REGION_HOSTING_NOTE}`,
      ),
    cache: cacheShardsSchema.optional().describe('The shards that hold cached responses.'),
  })
  .describe(
    'Where data is stored. Changing a field starts [online resharding](backup.md#resharding). ' +
      'Omitted fields keep their current values; the defaults apply to new deployments.',
  );

export const stalenessSchema = z.strictObject({
  boundMs: integer(1_000, 60_000)
    .default(5_000)
    .describe(
      'Maximum staleness in milliseconds of `bounded` and `session` reads, including those served from ' +
        'isolate memory. A lower value takes effect once everything read under the old one has expired.',
    ),
  configMs: integer(2_000, 60_000)
    .default(2_000)
    .meta({
      description:
        'Maximum age in milliseconds of the configuration and health status used for routing. Changes to ' +
        'passwords, access rules and this field can take that long to apply.',
    }),
  keepWarm: z
    .boolean()
    .default(false)
    .describe(
      'On Cloudflare: for about 30 s after a request, its data center keeps checking the configuration ' +
        'and the shard, so that requests need no round trip. The bounds stay the same, and the calls are billed.',
    ),
});

/**
 * An object may store 10 GB. That must also hold SQLite's overhead, the log, unused chunks and, in states of version
 * 0.1.0, key-value data.
 */
const cacheSizeSchema = z.strictObject({
  shardBytesMax: integer(1_048_576, 4_294_967_296)
    .default(2_147_483_648)
    .describe(
      'Cache size in bytes per shard, on each of its replicas. Beyond it responses are evicted. A [cluster](cluster.md#handovers) starts with 256 MiB.',
    ),
  crawlThreshold: z
    .union([z.literal(0), integer(CRAWL_THRESHOLD_MIN, CRAWL_THRESHOLD_MAX)])
    .default(DEFAULT_CRAWL_THRESHOLD)
    .describe(
      'New responses in a row after which a shard may [detect a crawl](reference/caching.md#crawl-detection). 0 = off.',
    ),
  slicesBytesMax: z
    .int()
    .min(0)
    .default(DEFAULT_SLICES_BYTES_MAX)
    .describe(
      'Self-hosted: size in bytes of all slices of large responses on disk. Beyond it the least recently ' +
        'read are deleted.',
    ),
});

/** An isolate has 128 MiB in all. */
export const l1Schema = z.strictObject({
  bytesMax: integer(0, 100_663_296)
    .default(33_554_432)
    .describe(
      "Size of each isolate's in-memory cache. A response is served from it only if its shard confirmed " +
        'it within `staleness.boundMs`. 0 = off.',
    ),
});

/** The schema of the document after `routeDefaults` was merged into its routes. */
export const configSchema = z.strictObject({
  pools: z.record(poolName, poolSchema).default({}),
  routes: z
    .array(routeSchema)
    .max(10_000)
    .default([])
    .describe('The first route that matches a request is used.'),
  shards: shardsSchema.prefault({}),
  staleness: stalenessSchema.prefault({}),
  cache: cacheSizeSchema.prefault({}),
  l1: l1Schema.prefault({}),
  accessLog: accessLogSchema.prefault({}),
  alerts: alertsSchema.default([]),
  backup: backupSchema.optional(),
  redis: redisSchema.optional(),
});

export type MergedDocument = z.input<typeof configSchema>;
type RouteFields = Omit<z.input<typeof routeSchema>, 'id'>;
/** Any field of an object, at any depth, may be missing or `Removal`. */
type Layer<T, Removal> = T extends readonly unknown[]
  ? T
  : { [K in keyof T]?: Layer<T[K], Removal> | Removal };
/** The document as the user wrote it, without built-in defaults. */
export type ConfigDocument = Omit<MergedDocument, 'routes'> & {
  routeDefaults?: Layer<RouteFields, never> | undefined;
  routes?: ({ id: string } & Layer<RouteFields, null>)[] | undefined;
};
export type PoolDocument = z.input<typeof poolSchema>;
export type BackendDocument = z.input<typeof backendSchema>;
/** The validated document with every default filled in. */
export type Config = z.output<typeof configSchema>;
export type Pool = Config['pools'][string];
export type Backend = Pool['backends'][number];
export type BackendState = Backend['state'];
export type Strategy = Pool['strategy'];
export type { HealthCheck } from './health-schema.ts';
export type Route = Config['routes'][number];
export type ShardsConfig = Config['shards'];

/** `parseConfig` takes it out before the schema sees the document. */
const $schema: JsonSchema = {
  type: 'string',
  description:
    'Path or URL of the JSON Schema, for editors: `./node_modules/roundel/dist/config.schema.json`. It is not stored.',
};

/** JSON Schema (draft 2020-12) for the reference: it describes the fields of a route once, as an effective route has them. */
export function configJsonSchema(): Record<string, unknown> {
  const schema = z.toJSONSchema(configSchema, { io: 'input' });
  const routeDefaults = { type: 'object', description: ROUTE_DEFAULTS_DESCRIPTION };
  return { ...schema, properties: { $schema, ...schema.properties, routeDefaults } };
}

/** JSON Schema (draft 2020-12) of the document as users send it. */
export function documentJsonSchema(): JsonSchema {
  const schema = z.toJSONSchema(configSchema, { io: 'input' });
  const { route, defaults } = writtenRouteSchemas();
  const routes = { ...(schema.properties?.routes as JsonSchema), items: route };
  return { ...schema, properties: { $schema, ...schema.properties, routes, routeDefaults: defaults } };
}
